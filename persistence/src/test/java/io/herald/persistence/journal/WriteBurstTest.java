package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WriteBurstTest {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

  private long now = -5000 * MILLI;
  private final WriteBurst burst = new WriteBurst(() -> now);

  private void writeMebibytes(int count, long everyMillis) {
    for (int n = 0; n < count; n++) {
      now += everyMillis * MILLI;
      burst.written(1 << 20);
    }
  }

  @Test
  void aBurstLastsFromFastWritesUntilASecondAfterThem() {
    writeMebibytes(40, 300);
    assertThat(burst.remainingNanos()).isZero();
    writeMebibytes(40, 200);
    assertThat(burst.remainingNanos()).isEqualTo(1000 * MILLI);
    writeMebibytes(4, 300);
    assertThat(burst.remainingNanos()).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "1000, 700, 99, 700",
    "1000, 0, 99, 0", // no burst
    "1000, 700, 100, 0", // no room
    "59900, 700, 99, 100",
    "61000, 700, 99, 0"
  })
  void compressionYieldsForUpToAMinuteWhileTheDiskHasRoom(
      long waitedMillis, long burstMillis, long pendingBytes, long yieldMillis) {
    assertThat(Compressor.yieldNanos(waitedMillis * MILLI, burstMillis * MILLI, pendingBytes, 1000))
        .isEqualTo(yieldMillis * MILLI);
  }
}
