package io.herald.cluster.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NodeClockTest {
  private static final long MILLI = Duration.ofMillis(1).toNanos();
  private static final long SECOND = Duration.ofSeconds(1).toNanos();
  private static final long MINUTE = 60 * SECOND;

  private static final long YEAR_SECONDS = 365 * 86_400L;

  private long system = 1_800_000_000 * SECOND;
  private long monotonic = 77;
  private final NodeClock clock = new NodeClock(() -> system, () -> monotonic);

  private void pass(long nanos) {
    system += nanos;
    monotonic += nanos;
  }

  @Test
  void followsTheSystemClockUnlessItIsSetBack() {
    for (int second = 0; second < 1000; second++) {
      pass(SECOND);
      system -= SECOND / 2000; // the most that a clock is slewed
      assertThat(clock.now()).isEqualTo(system);
    }
    system += SECOND;
    pass(MILLI);
    assertThat(clock.now()).isEqualTo(system);
  }

  @Test
  void advancesWithinAMillisecondWithoutReadingTheSystemClock() {
    long before = clock.now();
    monotonic += MILLI - 1;
    assertThat(clock.now()).isEqualTo(before + MILLI - 1);
  }

  @Test
  void aPauseWhileReadingTheSystemClockCausesNoLag() {
    NodeClock paused =
        new NodeClock(
            () -> {
              long read = system;
              pass(9 * MILLI);
              return read;
            },
            () -> monotonic);
    pass(MILLI);
    paused.now();
    long now = system;
    assertThat(paused.now()).isEqualTo(now);
  }

  @Test
  void keepsAdvancingAndConvergesWhenTheClockIsSetBack() {
    long before = clock.now();
    system -= 10 * MINUTE;
    pass(MILLI);
    assertThat(clock.now()).isEqualTo(before + MILLI);
    pass(MINUTE);
    assertThat(clock.now()).isCloseTo(before + MINUTE, within(2 * SECOND));
    long last = clock.now();
    for (int minute = 0; minute < 330; minute++) {
      pass(MINUTE);
      assertThat(clock.now()).isGreaterThan(last);
      last = clock.now();
    }
    assertThat(last).isEqualTo(system);
    pass(SECOND);
    assertThat(clock.now()).isEqualTo(system);
  }

  @Test
  void followsTheSystemClockAfterBeingFarAhead() {
    system -= 61 * MINUTE;
    pass(MILLI);
    clock.now();
    pass(MINUTE);
    assertThat(clock.now()).isEqualTo(system);
    pass(SECOND);
    assertThat(clock.now()).isEqualTo(system);
  }

  @ParameterizedTest
  @ValueSource(longs = {600, YEAR_SECONDS, -YEAR_SECONDS})
  void aJumpIsIgnoredUntilItHasLastedAMinute(long seconds) {
    long right = system;
    for (int twice = 0; twice < 2; twice++) {
      system += seconds * SECOND;
      for (int second = 0; second < 50; second++) {
        pass(SECOND);
        right += SECOND;
        assertThat(clock.now()).isEqualTo(right);
      }
      system -= seconds * SECOND;
      pass(SECOND);
      right += SECOND;
      assertThat(clock.now()).isEqualTo(right);
    }
    system += seconds * SECOND;
    pass(SECOND);
    clock.now();
    pass(MINUTE);
    assertThat(clock.now()).isEqualTo(system);
  }

  @Test
  void twoSetbacksActLikeOne() {
    long before = clock.now();
    system -= 10 * MINUTE;
    pass(MILLI);
    clock.now();
    system -= 10 * MINUTE;
    pass(MINUTE);
    assertThat(clock.now()).isCloseTo(before + MINUTE, within(2 * SECOND));
    system += 20 * MINUTE;
    assertThat(clock.now()).isEqualTo(system);
  }
}
