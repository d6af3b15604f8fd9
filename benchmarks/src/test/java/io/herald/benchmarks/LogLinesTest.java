package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import com.github.luben.zstd.Zstd;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class LogLinesTest {
  private final LogLines lines = new LogLines();

  @Test
  void everyLineFitsInABodyAndCarriesItsNumber() {
    ByteBuffer body = ByteBuffer.allocate(NumberedMessages.BODY_BYTES);
    for (long number = 5_000_000_000L; number < 5_000_070_000L; number++) {
      lines.write(body.clear(), number);
      assertThat(lines.numberOf(body, 0, body.position())).isEqualTo(number);
    }
  }

  @Test
  void aChangedByteOrLengthIsDetected() {
    ByteBuffer body = ByteBuffer.allocate(1000);
    lines.write(body, 17);
    int length = body.position();
    for (int other : new int[] {3, length - 1, length + 1, 1000}) {
      assertThatIllegalStateException().isThrownBy(() -> lines.numberOf(body, 0, other));
    }
    for (int at = 0; at < length; at++) {
      ByteBuffer changed = ByteBuffer.wrap(body.array().clone()).put(at, (byte) '~');
      assertThatIllegalStateException().isThrownBy(() -> lines.numberOf(changed, 0, length));
    }
  }

  /** Public log samples compress 9 to 1 with this level and block size. */
  @Test
  void theLinesCompressNoBetterThanRealOnes() {
    assertThat(ratio(lines)).isBetween(6.0, 9.0);
    assertThat(ratio(FixedLogLines.INSTANCE)).isBetween(5.0, 9.0);
  }

  private static double ratio(Bodies bodies) {
    int blockBytes = 64 << 10;
    ByteBuffer text = ByteBuffer.allocate(blockBytes + NumberedMessages.BODY_BYTES);
    for (long number = 0; text.position() < blockBytes; number++) {
      bodies.write(text, number);
    }
    byte[] compressed = Zstd.compress(Arrays.copyOf(text.array(), blockBytes), 1);
    return (double) blockBytes / compressed.length;
  }
}
