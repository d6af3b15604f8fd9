package io.herald.apps.text;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;

/** Rounds sizes, durations, times and rates for people; {@code --json} has the exact values. */
public final class Human {
  private static final List<String> UNITS = List.of("KiB", "MiB", "GiB", "TiB", "PiB");

  private Human() {}

  /** Formats a size: "83 B", "2.7 MiB". */
  public static String size(long bytes) {
    if (bytes < 1024) {
      return bytes + " B";
    }
    double value = bytes / 1024.0;
    int unit = 0;
    while (value >= 1023.95 && unit < UNITS.size() - 1) {
      value /= 1024;
      unit++;
    }
    return decimal(value) + " " + UNITS.get(unit);
  }

  /** Formats a duration in its two largest units: "250ms", "3m20s", "2d3h". */
  public static String duration(Duration time) {
    if (time.toSeconds() < 1) {
      return Math.max(0, time.toMillis()) + "ms";
    }
    long[] parts = {time.toDays(), time.toHoursPart(), time.toMinutesPart(), time.toSecondsPart()};
    int first = 0;
    while (parts[first] == 0) {
      first++;
    }
    String text = Long.toString(parts[first]) + "dhms".charAt(first);
    boolean hasSecond = first < parts.length - 1 && parts[first + 1] > 0;
    return hasSecond ? text + parts[first + 1] + "dhms".charAt(first + 1) : text;
  }

  /** Formats a time to the second, in a form that {@code --from} and {@code --to} accept. */
  public static String time(Instant time) {
    return time.truncatedTo(ChronoUnit.SECONDS).toString();
  }

  /** Formats messages per second; NaN means unknown, and is shown as a dash. */
  public static String rate(double perSecond) {
    if (Double.isNaN(perSecond)) {
      return "-";
    }
    return perSecond < 10 ? decimal(perSecond) : Long.toString(Math.round(perSecond));
  }

  private static String decimal(double value) {
    return String.format(Locale.ROOT, "%.1f", value).replaceFirst("\\.0$", "");
  }
}
