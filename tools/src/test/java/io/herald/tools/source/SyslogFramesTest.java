package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class SyslogFramesTest {
  private static List<String> read(String stream, int piece, int bytesMax) {
    List<String> messages = new ArrayList<>();
    SyslogFrames frames =
        new SyslogFrames(
            new LineBuffer(bytesMax, true), message -> messages.add(new String(message, UTF_8)));
    byte[] bytes = stream.getBytes(UTF_8);
    for (int from = 0; from < bytes.length; from += piece) {
      byte[] part = Arrays.copyOfRange(bytes, from, Math.min(bytes.length, from + piece));
      frames.add(part, part.length);
    }
    if (frames.isIncomplete()) {
      messages.add("incomplete:");
    }
    frames.end();
    return messages;
  }

  @Test
  void countedMessagesAndLinesMayAlternate() {
    String stream = "9 <1>a\nb\0cd<2>line\n5 <3>xy\n<4>next\r\n\n6 <5>end<6>unfinished";
    for (int piece = 1; piece < 20; piece++) {
      assertThat(read(stream, piece, 100))
          .containsExactly(
              "<1>a\nb\0cd", "<2>line", "<3>xy", "<4>next\r", "<5>end", "<6>unfinished");
    }
  }

  @Test
  void aNulEndsAMessageAsInPython() {
    for (int piece = 1; piece < 20; piece++) {
      assertThat(read("<14>one\0<14>two\n\0<14>three\0", piece, 100))
          .containsExactly("<14>one", "<14>two", "<14>three");
    }
  }

  @Test
  void aNumberIsALengthOnlyBeforeAPriority() {
    List<String> lines =
        List.of(
            "503 Service Unavailable",
            "<14>a",
            "25000000 rows",
            "200: OK",
            "12345678901 <1>x",
            "404 <html>",
            "7 <8",
            "1 <2>",
            "5 ",
            "17");
    for (int piece = 1; piece < 20; piece++) {
      assertThat(read(String.join("\n", lines), piece, 100)).isEqualTo(lines);
    }
  }

  @Test
  void aMessageThatIsShorterThanItsLengthIsIncomplete() {
    assertThat(read("3 <1>4 <2>a20 <3>half", 3, 100))
        .containsExactly("<1>", "<2>a", "incomplete:", "<3>half");
  }

  @Test
  void theMessageAfterOneThatIsTooLongIsFound() {
    assertThat(read("10 <1>3456789<2>longer\n4 <3>c", 4, 5))
        .containsExactly("<1>34", "<2>lo", "<3>c");
  }
}
