package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.benchmarks.FleetCase.Event;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class FleetBenchTest {
  @Test
  void casesAreSelectedByPatterns() {
    assertThat(FleetCase.selected(List.of())).map(FleetCase::name).doesNotHaveDuplicates();
    assertThat(FleetCase.selected(List.of("crash-w2.*r1$", "hung-w8-h20-r40")))
        .map(FleetCase::name)
        .containsExactly("crash-w2-h1-r1", "hung-w8-h20-r40");
    assertThatThrownBy(() -> FleetCase.selected(List.of("w3"))).hasMessageContaining("no case");
  }

  @Test
  void anUndisturbedWorkerHasNoTimeouts() {
    assertThat(FleetCase.selected(List.of()))
        .allMatch(each -> each.ready() * each.jobMillis() / each.handlers() < each.timeoutMillis());
  }

  @Test
  void onlyJobsThatCannotSucceedAreUnhealthy() {
    for (FleetCase each : FleetCase.selected(List.of())) {
      int slow = each.event() == Event.SLOW_ALWAYS ? each.jobs() / 200 : 0;
      assertThat(IntStream.range(0, each.jobs()).filter(job -> !each.isHealthy(job)))
          .hasSize(each.event() == Event.CRASH ? 1 : slow);
    }
  }

  @Test
  void aCaseFailsIfItIsSlowerOrHarmsAJob() {
    FleetOutcome reference = outcome(10, 3, 0);
    assertThat(reference).hasToString(" 10.0 s until empty, 3 lost");
    assertThat(outcome(11.9, 0, 0).fails(reference)).isFalse();
    assertThat(outcome(12.1, 0, 0).fails(reference)).isTrue();
    assertThat(outcome(5, 1, 0).fails(reference)).isTrue();
    assertThat(outcome(5, 0, 1).fails(reference)).isTrue();

    FleetOutcome cutOff = new FleetOutcome(90, true, -1, 7, 0, 0, 0, 0);
    assertThat(cutOff.ratio(reference)).isEqualTo(">9.00");
    assertThat(cutOff.fails(cutOff)).isTrue();
  }

  @Test
  void theMedianDoesNotHideADeadLetter() {
    List<FleetOutcome> rounds = List.of(outcome(3, 0, 1), outcome(1, 0, 0), outcome(2, 0, 0));
    assertThat(FleetOutcome.representative(rounds, false)).isEqualTo(outcome(2, 0, 0));
    assertThat(FleetOutcome.representative(rounds, true)).isEqualTo(outcome(3, 0, 1));
  }

  private static FleetOutcome outcome(double seconds, int lost, int dead) {
    return new FleetOutcome(seconds, false, seconds, 0, lost, dead, 0, 0);
  }
}
