package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** Uses a log that is always being written, in simulated time. */
class FsyncTimerTest {
  private long nowMillis;
  private long fsyncMillis; // 0 while nothing is written

  private final FsyncTimer<String> timer =
      new FsyncTimer<>(
          log -> fsyncMillis == 0 ? OptionalLong.empty() : OptionalLong.of(nowMillis / fsyncMillis),
          millis -> nowMillis += millis);

  private long after(int samples) {
    long result = 0;
    for (int sample = 0; sample < samples; sample++) {
      nowMillis += FsyncTimer.INTERVAL_MILLIS;
      result = timer.sample(List.of("log"));
    }
    return result;
  }

  @Test
  void theResultFollowsTheDisk() {
    assertThat(after(4)).as("idle").isZero();
    fsyncMillis = 5;
    assertThat(after(4)).isEqualTo(10);
    fsyncMillis = 400;
    assertThat(after(8)).isBetween(150L, 400L);
    fsyncMillis = 0;
    assertThat(after(5)).as("idle again").isZero();
  }

  @Test
  void aStalledFsyncAgesUntilItCompletes() {
    fsyncMillis = 100_000;
    assertThat(after(5)).isEqualTo(2250);
    assertThat(timer.pendingMillis()).isEqualTo(2250);
    nowMillis += 60_000; // the process was paused
    assertThat(after(1)).isEqualTo(2750);
    fsyncMillis = 0;
    assertThat(after(1)).isEqualTo(2750);
    assertThat(timer.pendingMillis()).isZero();
  }
}
