package io.herald.apps.backup;

import io.herald.apps.text.TextTable;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.ProgressLines;
import io.herald.persistence.backup.Point;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointSink.Progress;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/** The output that the backup, restore and verify commands share. */
final class BackupText {
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'").withZone(ZoneOffset.UTC);

  private static final long LARGE_BYTES = 128 << 20;

  private BackupText() {}

  /** A time with milliseconds, so that passing it to {@code --at} selects exactly that point. */
  static String time(long millis) {
    return TIME.format(Instant.ofEpochMilli(millis));
  }

  static String describe(Point point) {
    if (point.isFileCopy()) {
      return "the backup of format 4 whose newest record is from " + time(point.endedMillis());
    }
    return "the %spoint that began at %s and ended at %s"
        .formatted(
            point.isFinal() ? "final " : "", time(point.beganMillis()), time(point.endedMillis()));
  }

  /** Says that a backup lacks evicted segments, followed by advice; empty if it has them all. */
  static Optional<String> omitted(PointCheck.Result result, String advice) {
    String segments = TextTable.count(result.omitted(), "evicted segment");
    return Optional.of(
            "the backup leaves %s in the original's archive. %s".formatted(segments, advice))
        .filter(any -> result.omitted() > 0);
  }

  /** Prints progress every few seconds. */
  static Progress progress(String action, PrintStream err, LongSupplier nanoTime) {
    var lines = new ProgressLines(err::println, nanoTime);
    return (bytes, total) ->
        lines.show(() -> "%s %d of %d MiB".formatted(action, bytes >> 20, total >> 20));
  }

  static Progress progress(String action, PrintStream err) {
    return progress(action, err, System::nanoTime);
  }

  /** Like {@link #progress}, but silent for the routine points of a command that follows. */
  static Progress progressIfLarge(String action, PrintStream err) {
    Progress shown = progress(action, err);
    return (bytes, total) -> (total < LARGE_BYTES ? Progress.NONE : shown).advanced(bytes, total);
  }

  /** The log of a command that runs unattended. It prints a lasting failure once a minute. */
  static final class Log {
    private final PrintStream err;
    private final LogLimit failures = new LogLimit(Duration.ofMinutes(1));
    private final LogLimit rejections = new LogLimit(Duration.ofMinutes(1));
    private List<String> damage = List.of();
    private boolean needsSuccessLine = true;

    Log(PrintStream err) {
      this.err = err;
    }

    void print(String line) {
      err.println(time(System.currentTimeMillis()) + " " + line);
    }

    void failed(String line) {
      failed(line, false);
    }

    /** A permanent failure needs an operator, so the outage before it must not hide it. */
    void failed(String line, boolean isPermanent) {
      needsSuccessLine = true;
      if ((isPermanent ? rejections : failures).allows(System.nanoTime())) {
        print(line);
      }
    }

    /** Prints the line only for the first success, and for the first after a failure. */
    void succeeded(String line) {
      if (needsSuccessLine) {
        print(line);
        failures.reset();
        rejections.reset();
      }
      needsSuccessLine = false;
    }

    /** Prints the lines that the previous call did not have. */
    void damaged(List<String> lines) {
      lines.stream().filter(line -> !damage.contains(line)).forEach(this::print);
      damage = lines;
    }
  }
}
