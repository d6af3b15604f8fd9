package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.util.ArrayList;
import java.util.List;

/** The messages of a stream do not depend on the chunks, and stay within the limit. */
class SyslogFramesFuzzTest extends FuzzTarget {
  private static final int BYTES_MAX = 30;

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "7 <13>one11 <13>two\nand\n<13>three\0<13>four\r\n404 not found\n12",
        "34 <13>" + "x".repeat(BYTES_MAX) + "<13>next");
  }

  @Override
  protected boolean check(byte[] input) {
    List<String> whole = split(List.of(input));
    assertThat(split(chunks(input))).isEqualTo(whole);
    whole.forEach(message -> assertThat(message.length()).isBetween(1, BYTES_MAX));
    return !whole.isEmpty();
  }

  private static List<String> split(List<byte[]> chunks) {
    List<String> messages = new ArrayList<>();
    SyslogFrames frames =
        new SyslogFrames(
            new LineBuffer(BYTES_MAX, true),
            message -> messages.add(new String(message, ISO_8859_1)));
    chunks.forEach(chunk -> frames.add(chunk, chunk.length));
    frames.end();
    return messages;
  }
}
