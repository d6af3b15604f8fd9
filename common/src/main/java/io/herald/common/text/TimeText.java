package io.herald.common.text;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses human-friendly times: {@code now}, {@code 10m} and {@code 2d} (ago), {@code 14:30}, {@code
 * yesterday}, {@code yesterday 14:30}, {@code 2026-12-19}, {@code 2026-12-19T14:30:00Z}, or
 * milliseconds since the epoch. A date without a time means the start of that day.
 */
public final class TimeText {
  /** The accepted forms, for help and error messages. */
  public static final String FORMS = "10m or 2d (ago), 14:30, yesterday, RFC 3339 or unix ms";

  private static final Pattern MILLIS = Pattern.compile("\\d{1,18}");
  private static final Pattern AGO =
      Pattern.compile(
          "(?=.)(?:(\\d{1,5})d)?((?:[\\d.]+[a-zµ]+){0,9})"); // each repetition uses stack
  private static final Pattern LOCAL_TIME =
      Pattern.compile("(?:(.+)[ T])?(\\d{1,2}:\\d\\d[:.\\d]*)");

  private TimeText() {}

  /**
   * Parses a time.
   *
   * @param now the time that "ago" refers to; its zone applies to times without one
   * @throws IllegalArgumentException if the text is not a time
   */
  public static Instant parse(String text, ZonedDateTime now) {
    Matcher ago = AGO.matcher(text);
    Matcher local = LOCAL_TIME.matcher(text);
    try {
      if (text.equals("now")) {
        return now.toInstant();
      } else if (MILLIS.matcher(text).matches()) {
        return Instant.ofEpochMilli(Long.parseLong(text));
      } else if (ago.matches()) {
        int days = ago.group(1) == null ? 0 : Integer.parseInt(ago.group(1));
        String rest = ago.group(2);
        return now.minusDays(days)
            .minus(rest.isEmpty() ? Duration.ZERO : GoDuration.parse(rest))
            .toInstant();
      } else if (local.matches()) {
        String time = local.group(2);
        LocalTime at = LocalTime.parse(time.charAt(1) == ':' ? "0" + time : time);
        return at(date(local.group(1), at, now), at, now);
      } else if (text.indexOf(':') < 0) {
        return at(date(text, LocalTime.MIN, now), LocalTime.MIN, now);
      }
      return OffsetDateTime.parse(text).toInstant();
    } catch (DateTimeException | ArithmeticException none) {
      throw new IllegalArgumentException("not a time", none);
    }
  }

  private static Instant at(LocalDate day, LocalTime time, ZonedDateTime now) {
    return day.atTime(time).atZone(now.getZone()).toInstant();
  }

  /** A time without a date means its most recent occurrence: at 09:00, 14:30 means yesterday. */
  private static LocalDate date(String day, LocalTime time, ZonedDateTime now) {
    LocalDate today = now.toLocalDate();
    if (day == null) {
      return time.isAfter(now.toLocalTime()) ? today.minusDays(1) : today;
    }
    return switch (day) {
      case "today" -> today;
      case "yesterday" -> today.minusDays(1);
      default -> LocalDate.parse(day);
    };
  }
}
