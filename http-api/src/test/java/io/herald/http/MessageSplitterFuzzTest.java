package io.herald.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.response.HttpError;
import io.herald.http.route.BodyBuffer;
import io.herald.testkit.fuzz.FuzzTarget;
import java.util.Arrays;
import java.util.List;

/**
 * The messages of an /mpub body do not depend on the chunks. The first byte of an input selects the
 * format, and is a capital letter to skip oversized messages.
 */
class MessageSplitterFuzzTest extends FuzzTarget {
  private static final int MESSAGE_BYTES_MAX = 100;

  @Override
  protected List<byte[]> samples() {
    String event =
        "{\"specversion\":\"1.0\",\"id\":\"\\\"}\",\"source\":\"/a\",\"type\":\"t\",\"data\":{\"a\":1}}";
    String oversized = "x".repeat(MESSAGE_BYTES_MAX + 1);
    return utf8(
        "lone\r\n\ntwo",
        "Lone\n" + oversized + "\ntwo\n",
        "b\0\0\0\2\0\0\0\1a\0\0\0\2bc",
        "B\0\0\0\2\0\0\0" + (char) oversized.length() + oversized + "\0\0\0\2bc",
        "e [" + event + ",\n" + event + "]",
        "E[{\"" + oversized + "\":1}," + event + "]");
  }

  @Override
  protected boolean check(byte[] input) {
    if (input.length == 0) {
      return false;
    }
    byte[] body = Arrays.copyOfRange(input, 1, input.length);
    List<Object> whole = split((char) input[0], List.of(body));
    assertThat(split((char) input[0], chunks(body))).isEqualTo(whole);
    return whole.size() > 1;
  }

  /** The messages and the counts of what was skipped, or else only the error. */
  private static List<Object> split(char format, List<byte[]> chunks) {
    BodyBuffer buffer = new BodyBuffer(0);
    boolean skips = Character.isUpperCase(format);
    MessageSplitter splitter =
        switch (Character.toLowerCase(format)) {
          case 'b' -> new MessageSplitter.Binary(buffer, MESSAGE_BYTES_MAX, 1000, skips);
          case 'e' -> new MessageSplitter.Events(buffer, MESSAGE_BYTES_MAX, skips, "", 200);
          default -> new MessageSplitter.Lines(buffer, MESSAGE_BYTES_MAX, skips);
        };
    try {
      chunks.forEach(chunk -> splitter.feed(chunk, chunk.length));
      splitter.end();
    } catch (HttpError rejection) {
      return List.of(rejection.getMessage());
    }
    List<String> messages =
        buffer.take().stream().map(body -> new String(body, ISO_8859_1)).toList();
    messages.forEach(message -> assertThat(message.length()).isBetween(1, MESSAGE_BYTES_MAX));
    return List.of(
        messages, splitter.skippedPositions, splitter.skippedBytes, splitter.headerBytes);
  }
}
