package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import io.herald.tools.pipe.PartOptions;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Joining the fragments and stack traces of a container's log neither loses nor adds any text. */
class ContainerLogFuzzTest extends FuzzTarget {
  private static final int BYTES_MAX = 1 << 14;

  private final RecordOptions options = new RecordOptions();
  private final LineLimit.Options limits = new LineLimit.Options();

  ContainerLogFuzzTest() {
    PartOptions.commandLine(options).parseArgs("--multiline");
    PartOptions.commandLine(limits).parseArgs("--long-lines=skip");
  }

  @Override
  protected List<byte[]> samples() {
    return utf8(
        """
        2026-12-20T12:00:00.123456789Z stdout P order 7\s
        2026-12-20T12:00:00.2+01:00 stderr F panic: no stock
        2026-12-20T12:00:01.3Z stdout F failed
        2026-12-20T12:00:01.3Z stdout F\s
        2026-12-20T12:00:01.4Z stdout F java.io.IOException: timeout
        2026-12-20T12:00:09.5Z stderr F goroutine 1 [running]:
        another format
        """,
        """
        {"log":"Traceback (most recent call last):\\n","stream":"stderr","time":"2026-12-20T12:00:00.1Z"}
        {"log":"  File caf\\u00e9","stream":"stderr","time":"2026-12-20T12:00:00.2Z"}
        {"log":".py\\r\\n","stream":"stderr","time":"2026-12-20T12:00:00.3Z"}
        """);
  }

  @Override
  protected boolean check(byte[] input) {
    ContainerLog log = new ContainerLog(new LineLimit(limits, "log"), options, Map.of());
    Map<String, String> written = new TreeMap<>();
    Map<String, String> delivered = new TreeMap<>();
    LineSplitter.Lines records =
        (from, next, record) -> {
          assertThat(next).isBetween(0L, (long) input.length);
          append(delivered, log.headers().getOrDefault("stream", ""), record);
        };
    LineSplitter.Lines lines =
        (from, next, line) -> {
          ContainerLog.Line part = ContainerLog.Line.of(line);
          append(written, part == null ? "" : part.stream(), part == null ? line : part.text());
          log.add(from, next, line, records);
        };
    LineSplitter splitter =
        new LineSplitter(new byte[] {'\n'}, null, new LineBuffer(BYTES_MAX, false), 0);
    splitter.add(input, input.length, lines);
    splitter.end(lines);
    log.end(records);
    assertThat(delivered).isEqualTo(written);
    assertThat(log.isWaiting()).isFalse();
    return delivered.containsKey("stderr");
  }

  private static void append(Map<String, String> byStream, String stream, byte[] text) {
    String withoutLineEnds = new String(text, ISO_8859_1).replace("\n", "").replace("\r", "");
    if (!withoutLineEnds.isEmpty()) {
      byStream.merge(stream, withoutLineEnds, String::concat);
    }
  }
}
