package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.util.ArrayList;
import java.util.List;

/** However a file is read, its lines and their offsets are those that a naive parser finds. */
class LineSplitterFuzzTest extends FuzzTarget {
  private static final int BYTES_MAX = 12;

  private record Line(long from, long next, String text) {}

  @Override
  protected List<byte[]> samples() {
    return utf8("one\n\ntwo\r\n\r\nth\rree\r\r\nlast", "twelve bytes\r\nthirteen bytes\nend\r");
  }

  @Override
  protected boolean check(byte[] input) {
    List<Line> lines = new ArrayList<>();
    LineSplitter.Lines collect =
        (from, next, line) ->
            lines.add(new Line(from, next, line == null ? null : new String(line, ISO_8859_1)));
    LineSplitter splitter =
        new LineSplitter(new byte[] {'\n'}, new byte[] {'\r'}, new LineBuffer(BYTES_MAX, false), 0);
    chunks(input).forEach(chunk -> splitter.add(chunk, chunk.length, collect));
    splitter.end(collect);
    assertThat(lines).isEqualTo(naiveLines(new String(input, ISO_8859_1)));
    return !lines.isEmpty();
  }

  private static List<Line> naiveLines(String file) {
    List<Line> lines = new ArrayList<>();
    int from = 0;
    for (String line : file.split("\n", -1)) {
      int next = Math.min(file.length(), from + line.length() + 1);
      String text = line.endsWith("\r") ? line.substring(0, line.length() - 1) : line;
      if (!text.isEmpty()) {
        lines.add(new Line(from, next, text.length() > BYTES_MAX ? null : text));
      }
      from = next;
    }
    return lines;
  }
}
