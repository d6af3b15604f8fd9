package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.tools.pipe.PartOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which lines {@link RecordJoiner} joins. */
class StackTracesTest {
  private static List<String> join(Predicate<String> first, int linesMax, String text) {
    List<String> records = new ArrayList<>();
    LineSplitter.Lines found =
        (from, next, record) ->
            records.add(
                from + "-" + next + " " + (record == null ? null : new String(record, UTF_8)));
    LineLimit.Options options = new LineLimit.Options();
    PartOptions.commandLine(options).parseArgs("--max-line=1000", "--long-lines=skip");
    RecordJoiner joiner = new RecordJoiner(first, linesMax, new LineLimit(options, "a test"));
    LineSplitter splitter =
        new LineSplitter(new byte[] {'\n'}, null, new LineBuffer(100, false), 0);
    byte[] bytes = text.getBytes(UTF_8);
    splitter.add(bytes, bytes.length, (from, next, line) -> joiner.add(from, next, line, found));
    joiner.end(found);
    return records;
  }

  /** Each with the line that it was logged with, between two others. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        """
        2026-12-20 12:00:00 ERROR order 7 failed
        java.lang.IllegalStateException: no stock
        \tat shop.Stock.take(Stock.java:42)
        \tSuppressed: java.io.IOException: closed
        \t\tat shop.Stock.close(Stock.java:50)
        Caused by: shop.Stock$EmptyException: article 3
        \t... 12 more
        """,
        """
        Exception in thread "main" java.lang.OutOfMemoryError: Java heap space
        \tat shop.Main.main(Main.java:3)
        """,
        """
        ERROR:root:order 7 failed
        Traceback (most recent call last):
          File "shop.py", line 3, in take
            return stock[article]
        KeyError: 3

        During handling of the above exception, another exception occurred:

        Traceback (most recent call last):
          File "shop.py", line 9, in <module>
            take(3)
        shop.OutOfStock: article 3
        """,
        """
        fail: Shop.Orders[0]
              order 7 failed
              System.InvalidOperationException: no stock
         ---> System.IO.IOException: closed
                 at Shop.Stock.Take(Int32 article) in /src/Stock.cs:line 42
        --- End of stack trace from previous location ---
                 at Shop.Main.Run()
        """,
        """
        TypeError: stock is undefined
            at take (/srv/shop.js:42:7)
            at main (/srv/shop.js:50:3)
        """,
        """
        2026/12/20 12:00:00 order 7 failed
        panic: no stock

        goroutine 1 [running]:
        main.take(0x3)
        \t/srv/shop.go:42 +0x1d
        created by main.main
        \t/srv/shop.go:50 +0x2f
        exit status 2
        """
      })
  void aStackTraceBelongsToTheLineThatItWasLoggedWith(String trace) {
    assertThat(join(new StackTraces(), 100, "INFO before\n" + trace + trace + "INFO after\n"))
        .extracting(record -> record.replaceFirst("\\S+ ", ""))
        .containsExactly("INFO before", trace.strip(), trace.strip(), "INFO after");
  }

  @Test
  void ordinaryLinesAreSeparateMessages() {
    String lines = "Error: a\nError: b\nstarted (ok)\nstopped (ok)\n{\"a\":1}\n";
    assertThat(join(new StackTraces(), 100, lines)).hasSize(5);
  }

  @Test
  void recordsHaveTheirPlaceAndTheirLimits() {
    Predicate<String> first = line -> line.startsWith("*");
    assertThat(join(first, 3, "rest\n*1\n2\n\n\n3\n4\n5\n*6\n"))
        .containsExactly("0-5 rest", "5-14 *1\n2\n\n3", "14-18 4\n5", "18-21 *6");
    String line = "x".repeat(99) + "\n";
    assertThat(join(first, 100, "*1\n" + line.repeat(11) + "*2\n*x" + line + "3\n"))
        .containsExactly("0-1103 null", "1103-1106 *2", "1106-1208 null", "1208-1210 3");
  }
}
