package io.herald.persistence.serialization;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class Lz4Test {
  private static final byte[] TEXT = "GET /cart 200\n".repeat(100).getBytes(US_ASCII);

  private final byte[] compressed = Lz4.compress(ByteBuffer.wrap(TEXT)).orElseThrow();

  private static List<ByteBuffer> inEveryKindOfBuffer(byte[] bytes) {
    var heap = ByteBuffer.allocate(7 + bytes.length).put(7, bytes).position(2).slice().position(5);
    var direct = ByteBuffer.allocateDirect(7 + bytes.length).put(7, bytes).position(7);
    return List.of(heap, heap.asReadOnlyBuffer(), direct.order(ByteOrder.LITTLE_ENDIAN));
  }

  @Test
  void textShrinksAndIsRestored() {
    for (ByteBuffer payload : inEveryKindOfBuffer(TEXT)) {
      byte[] sent = Lz4.compress(payload).orElseThrow();
      assertThat(payload.remaining()).isEqualTo(TEXT.length);
      assertThat(sent).hasSizeLessThan(100);
      for (ByteBuffer received : inEveryKindOfBuffer(sent)) {
        assertThat(Lz4.decompress(received).array()).isEqualTo(TEXT);
        assertThat(Lz4.payloadBytes(received)).isEqualTo(TEXT.length);
      }
    }
  }

  @Test
  void theBestRatioIsAccepted() {
    byte[] zeros = new byte[8 << 20];
    byte[] sent = Lz4.compress(ByteBuffer.wrap(zeros)).orElseThrow();
    assertThat(Lz4.decompress(ByteBuffer.wrap(sent)).mismatch(ByteBuffer.wrap(zeros))).isNegative();
  }

  @Test
  void theFormatIsThatOfTheFirstRelease() {
    byte[] golden = HexFormat.of().parseHex("ff00000200" + "1f780100ffe8" + "507878787878");
    assertThat(new String(Lz4.decompress(ByteBuffer.wrap(golden)).array(), US_ASCII))
        .isEqualTo("x".repeat(512));
  }

  @Test
  void smallAndIncompressiblePayloadsAreSentAsTheyAre() {
    byte[] noise = new byte[10_000];
    new Random(1).nextBytes(noise);
    Arrays.fill(noise, 0, 1000, (byte) 0); // saves too little
    for (byte[] bytes : List.of(new byte[0], new byte[511], noise)) {
      ByteBuffer payload = ByteBuffer.wrap(bytes);
      assertThat(Lz4.compress(payload)).isEmpty();
      assertThat(Lz4.decompress(payload)).isSameAs(payload);
    }
  }

  @Test
  void aTruncatedBlockOrAWrongLengthIsRejected() {
    for (int bytes = 5; bytes < compressed.length; bytes++) {
      assertRejected(ByteBuffer.wrap(compressed, 0, bytes));
    }
    for (int length : new int[] {-1, 0, TEXT.length - 1, TEXT.length + 1, Integer.MAX_VALUE}) {
      assertRejected(ByteBuffer.wrap(compressed.clone()).putInt(1, length));
    }
  }

  @Test
  void nothingIsAllocatedForAnImplausibleLength() {
    assertThat(Lz4.payloadBytes(ByteBuffer.wrap(compressed).putInt(1, 1 << 20))).isZero();
    ByteBuffer large = ByteBuffer.wrap(Arrays.copyOf(compressed, 1 << 20));
    assertThat(Lz4.payloadBytes(large.putInt(1, (64 << 20) + 1))).isZero();
  }

  private static void assertRejected(ByteBuffer received) {
    assertThatIllegalArgumentException().isThrownBy(() -> Lz4.decompress(received));
  }
}
