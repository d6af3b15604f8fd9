package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class LineSplitterTest {
  private static final byte[] LINE_FEED = {'\n'};

  private final List<String> lines = new ArrayList<>();

  private void split(LineSplitter splitter, String text, int piece) {
    byte[] bytes = text.getBytes(UTF_8);
    for (int from = 0; from < bytes.length; from += piece) {
      byte[] part = Arrays.copyOfRange(bytes, from, Math.min(bytes.length, from + piece));
      splitter.add(part, part.length, this::add);
    }
  }

  private void add(long from, long next, byte[] line) {
    lines.add(from + "-" + next + " " + (line == null ? "rejected" : new String(line, UTF_8)));
  }

  @Test
  void linesDoNotDependOnChunkBoundaries() {
    for (int piece = 1; piece < 12; piece++) {
      lines.clear();
      LineSplitter splitter = new LineSplitter(LINE_FEED, null, new LineBuffer(100, true), 1_000);
      split(splitter, "one\n\ntwo\nunfinished", piece);
      assertThat(lines).containsExactly("1000-1004 one", "1005-1009 two");
      assertThat(splitter.lineFrom()).isEqualTo(1009);

      splitter.end(this::add);
      assertThat(lines).last().isEqualTo("1009-1019 unfinished");
    }
  }

  @Test
  void aLineThatIsTooLongIsTruncatedOrSkipped() {
    split(new LineSplitter(LINE_FEED, null, new LineBuffer(3, true), 0), "abc\nabcdef\nx\n", 2);
    assertThat(lines).containsExactly("0-4 abc", "4-11 abc", "11-13 x");

    lines.clear();
    LineBuffer rejecting = new LineBuffer(3, false);
    split(new LineSplitter(LINE_FEED, null, rejecting, 0), "abc\nabcdef\nx\n", 2);
    assertThat(lines).containsExactly("0-4 abc", "4-11 rejected", "11-13 x");
  }

  @Test
  void onlyTheCarriageReturnAtTheEndOfALineIsRemoved() {
    for (int piece = 1; piece < 12; piece++) {
      lines.clear();
      LineSplitter splitter =
          new LineSplitter(LINE_FEED, new byte[] {'\r'}, new LineBuffer(3, false), 0);
      split(splitter, "one\r\n\r\na\rb\r\nc\n", piece);
      assertThat(lines).containsExactly("0-5 one", "7-12 a\rb", "12-14 c");
    }
  }
}
