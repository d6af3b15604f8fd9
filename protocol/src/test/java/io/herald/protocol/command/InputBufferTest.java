package io.herald.protocol.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.protocol.error.ProtocolException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class InputBufferTest {
  private final InputBuffer input = new InputBuffer();

  private byte[] feed(String text, int headroom) {
    byte[] chunk = (" ".repeat(headroom) + text).getBytes(StandardCharsets.US_ASCII);
    input.feed(chunk, headroom, chunk.length);
    return chunk;
  }

  @Test
  void retainedBytesSurviveTheReuseOfTheirChunk() {
    byte[] chunk = feed("NOP\nRD", 0);
    input.consumeTo(4);
    input.retain();
    Arrays.fill(chunk, (byte) 0);
    feed("Y 1\n", 0);
    assertThat(input.takeRest()).asString(StandardCharsets.US_ASCII).isEqualTo("RDY 1\n");
  }

  @Test
  void aShortRemainderMovesIntoTheHeadroomOfTheNextChunk() {
    feed("RD", 0);
    input.retain();
    byte[] chunk = feed("Y 1\n", 2);
    assertThat(input.array()).isSameAs(chunk);
    assertThat(input.takeRest()).asString(StandardCharsets.US_ASCII).isEqualTo("RDY 1\n");
  }

  @Test
  void theLineLimitIncludesTheLineFeed() throws ProtocolException {
    feed("NOP\n", 0);
    assertThatThrownBy(() -> input.lineEnd(3)).isInstanceOf(ProtocolException.class);
    assertThat(input.lineEnd(4)).isEqualTo(3);
  }
}
