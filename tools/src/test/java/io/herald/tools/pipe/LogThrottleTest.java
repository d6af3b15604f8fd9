package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("fast")
class LogThrottleTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final LogThrottle throttle = new LogThrottle();

  @Test
  void aProblemThatLastsIsLoggedLessAndLessOften() {
    long start = Long.MAX_VALUE - 10 * SECOND; // System.nanoTime may overflow
    List<Integer> logged = new ArrayList<>();
    for (int second = 0; second < 3_600; second++) {
      if (throttle.isDue(start + second * SECOND)) {
        logged.add(second);
      }
    }
    assertThat(logged)
        .containsExactly(0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 1_023, 1_623, 2_223, 2_823, 3_423);
  }

  @Test
  void aProblemAfterAQuietMinuteIsLoggedImmediately() {
    assertThat(throttle.isDue(0)).isTrue();
    assertThat(throttle.isDue(SECOND / 2)).isFalse();
    assertThat(throttle.isDue(70 * SECOND)).isTrue();
  }
}
