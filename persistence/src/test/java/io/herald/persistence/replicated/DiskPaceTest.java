package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("fast")
class DiskPaceTest {
  private long now = -5; // System.nanoTime may be negative
  private final DiskPace pace = new DiskPace(now);

  /**
   * Each character is a check. At {@code .} all is on the disk, at {@code L} the disk makes
   * progress but is late, and at {@code _} an entry waits for it without progress.
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "idle, ., 1000, false",
    "late for less than 2 s, L, 7, false",
    "late for 2 s, L, 8, true",
    "late most of the time, LLLL., 5, true",
    "late half of the time, L., 1000, false",
    "a pause of 1.5 s every 5 s, LLLLLL.............., 1000, false",
    "no progress for 2 s, _, 8, false",
    "no progress for longer, _, 9, true",
    "no progress for 2 s again and again, ________., 1000, false",
  })
  void onlyADiskThatStaysBehindIsSlow(String name, String checks, int times, boolean isSlow) {
    assertThat(run(checks.repeat(times))).isEqualTo(isSlow);
  }

  @ParameterizedTest
  @CsvSource({"., 239, true", "., 240, false", "LLLL., 1000, true", "L..., 1000, false"})
  void aSlowDiskHasToBeQuickForAMinute(String checks, int times, boolean isSlow) {
    run("L".repeat(8) + checks.repeat(times));
    assertThat(pace.isSlow(now)).isEqualTo(isSlow);
  }

  /** Returns whether the disk was slow at any time. */
  private boolean run(String checks) {
    boolean wasSlow = false;
    long onDisk = 0;
    for (char check : checks.toCharArray()) {
      now += TimeUnit.MILLISECONDS.toNanos(DiskPace.CHECK_MILLIS);
      onDisk += check == '_' ? 0 : 1;
      pace.check(now, check == '.' ? onDisk : onDisk + 1, onDisk, check == 'L');
      wasSlow |= pace.isSlow(now);
    }
    return wasSlow;
  }
}
