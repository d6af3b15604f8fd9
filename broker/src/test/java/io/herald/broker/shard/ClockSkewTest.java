package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.SimulatedClock;
import io.herald.cluster.runtime.NodeClock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("replaces the clock of the process")
class ClockSkewTest {
  private static final long DAY = Duration.ofDays(1).toMillis();

  private final SimulatedClock clock = new SimulatedClock();
  private final List<String> warnings = new ArrayList<>();
  private final ClockSkew skew = new ClockSkew(warnings::add);

  @AfterEach
  void stop() {
    clock.close();
  }

  private void hear(String node, long aheadMillis) {
    skew.recordTimestamp(node, NodeClock.millis() + aheadMillis, Math.max(0, -aheadMillis), DAY);
  }

  @Test
  void persistentSkewIsLoggedOnceAndDelayedMessagesAreNot() {
    for (int sample = 0; sample < 20; sample++) {
      hear("ahead", 600_000);
      skew.recordTimestamp("delayed", NodeClock.millis() - 30_000, 0, 0);
      hear("right", 0);
    }
    assertThat(warnings).singleElement().asString().contains("clock of ahead is", "ahead of this");
  }

  @Test
  void aClockIsBehindByWhatItsNodeConfirms() {
    hear("ahead", 600_000);
    skew.recordTimestamp("late", NodeClock.millis() - 50_000, 20_000, 0);

    assertThat(skew.leadMillis("ahead")).isPositive();
    assertThat(skew.leadMillis("late")).isZero();
    assertThat(warnings).last().asString().contains("clock of late is 20s behind");
  }

  @Test
  void aNewNodeExpiresMessagesOnceASteadyClockAgrees() {
    skew.recordTimestamp("also new", NodeClock.millis(), 0, 0);
    hear("ahead", 600_000);
    assertThat(NodeClock.mayExpire(DAY)).isFalse();
    hear("right", 0);
    assertThat(NodeClock.mayExpire(DAY)).isTrue();

    NodeClock.doubt();
    hear("right", 0);
    assertThat(NodeClock.mayExpire(DAY)).isFalse();
  }

  @Test
  void onlyANodeThatDisagreesWithTheMajorityStopsDeletingByAge() {
    clock.pass(Duration.ofHours(2));
    hear("a", 0);
    hear("b", -DAY);
    assertThat(NodeClock.mayExpire(DAY)).isTrue();
    hear("a", -DAY);
    assertThat(NodeClock.mayExpire(DAY)).isFalse();
  }
}
