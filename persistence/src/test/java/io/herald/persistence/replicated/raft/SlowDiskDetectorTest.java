package io.herald.persistence.replicated.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SlowDiskDetectorTest {
  private final SlowDiskDetector pace = new SlowDiskDetector();
  private long onDisk;
  private boolean isBusy;

  /**
   * Each character is a check. At {@code .} everything is on disk, at {@code L} the disk makes
   * progress but is late, and at {@code _} an entry waits for it without progress.
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "idle, ., 1000, false",
    "late for less than 5 s, L, 19, false",
    "late for 5 s, L, 20, true",
    "late most of the time, LLL., 7, true",
    "late half of the time, LLLL...., 1000, false",
    "late for 3 s in each sync of the store, LLLLLLLLLLLL........, 1000, false",
    "no progress for 2 s, _, 7, true",
    "no progress for less again and again, ______., 1000, false",
  })
  void onlyADiskThatStaysBehindIsSlow(String name, String checks, int times, boolean isSlow) {
    assertThat(run(checks.repeat(times))).isEqualTo(isSlow);
  }

  @ParameterizedTest
  @CsvSource({
    "., 239, true",
    "., 240, false",
    "LLLL., 1000, true",
    "LLLLLLLLLLLL........, 1000, false"
  })
  void aSlowDiskMustBeFastForAMinute(String checks, int times, boolean isSlow) {
    run("L".repeat(20) + checks.repeat(times));
    assertThat(pace.isSlow()).isEqualTo(isSlow);
  }

  @ParameterizedTest
  @CsvSource({
    "_, 20, false",
    "_, 21, true",
    "L, 59, false",
    "L, 60, true",
    "LLLLLLLL.., 15, true",
    "LLLL...., 1000, false"
  })
  void aBusyNodeGetsThreeTimesAsLong(String checks, int times, boolean isSlow) {
    isBusy = true;
    assertThat(run(checks.repeat(times))).isEqualTo(isSlow);
  }

  /** Otherwise topics would move twice for each burst of messages. */
  @Test
  void aDiskThatIsSlowAgainIsAvoidedForLonger() {
    assertThat(Stream.generate(this::minutesOfRecovery).limit(6))
        .containsExactly(1, 2, 4, 8, 16, 16);
    run(".".repeat(16 * 240));
    assertThat(minutesOfRecovery()).isEqualTo(1);
  }

  private int minutesOfRecovery() {
    run("L".repeat(20));
    int minutes = 0;
    for (; pace.isSlow(); minutes++) {
      run(".".repeat(240));
    }
    return minutes;
  }

  /** Returns whether the disk was slow at any time. */
  private boolean run(String checks) {
    boolean wasSlow = false;
    for (int i = 0; i < checks.length(); i++) {
      char check = checks.charAt(i);
      onDisk += check == '_' ? 0 : 1;
      pace.check(check == '.' ? onDisk : onDisk + 1, onDisk, check == 'L', isBusy);
      wasSlow |= pace.isSlow();
    }
    return wasSlow;
  }
}
