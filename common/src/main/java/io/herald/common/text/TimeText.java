package io.herald.common.text;

import static java.time.temporal.ChronoField.NANO_OF_SECOND;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.ResolverStyle;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses the times that users give to commands and to the HTTP API, as docs/reference/values.md
 * lists them. Text that could mean two different moments is rejected.
 */
public final class TimeText {
  /** The accepted forms, for help and error messages. */
  public static final String FORMS =
      "10m or 2d (ago), 14:30, yesterday, RFC 3339, or Unix seconds or ms";

  /** The latest time; its nanoseconds since the epoch still fit in a long. */
  public static final Instant LAST = Instant.parse("2262-01-01T00:00:00Z");

  /**
   * From here to {@link #LAST} is less than a factor of 1000, so at most one unit fits a number.
   */
  private static final Instant FIRST_NUMBER = Instant.parse("1990-01-01T00:00:00Z");

  private static final int LENGTH_MAX = 100;
  private static final String TAG = "timestamp:";
  private static final Pattern NUMBER = Pattern.compile("@?(\\d+(?:\\.\\d+)?)");
  private static final Pattern AGO = Pattern.compile("(?:[\\d.]+[a-zµ]+)+");

  /** The year follows the clock in the output of ctime and git, and the zone in that of date. */
  private static final Pattern WITH_CLOCK =
      Pattern.compile(
          "(?i)(?:(?<day>.+?)[ T])??"
              + "(?<clock>\\d\\d?:\\d\\d(?::\\d\\d(?:[.,]\\d+)?)?|(?<=T)\\d\\d)(?: ?(?<half>[AP]M))?"
              + "(?<year> \\d{4})?"
              + "(?: ?(?<zone>[a-z][\\w/+:-]*?|[+-][\\d:]+)(?:(?<=\\d) [a-z]+)?)?"
              + "(?<lateYear> \\d{4})?");

  private static final DateTimeFormatter DAY =
      formatter("[uuuu-MM-dd][EEE[,] ][MMM d[,] uuuu][d MMM uuuu]");
  private static final DateTimeFormatter CLOCK_24 = formatter("H[:mm[:ss]]");
  private static final DateTimeFormatter CLOCK_12 = formatter("ah:mm[:ss]");

  /** The text has the form of a time, but does not identify exactly one moment. */
  public static final class AmbiguousException extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    private AmbiguousException(String problem) {
      super(problem);
    }
  }

  private TimeText() {}

  private static DateTimeFormatter formatter(String pattern) {
    return new DateTimeFormatterBuilder()
        .parseCaseInsensitive()
        .appendPattern(pattern)
        .appendFraction(NANO_OF_SECOND, 0, 9, true)
        .toFormatter(Locale.US)
        .withResolverStyle(ResolverStyle.STRICT);
  }

  /**
   * Parses a time from 1970 to {@link #LAST}, with an optional {@code timestamp:} prefix.
   *
   * @param now the time that "ago" refers to; its zone applies to times without one
   * @throws IllegalArgumentException with the cause, to be shown after the name of the option
   */
  public static Instant parse(String text, ZonedDateTime now) {
    if (text.length() > LENGTH_MAX) {
      throw notATime(null);
    }
    String spaced = text.replaceAll("[\\h\\v]+", " ").strip();
    if (spaced.matches("0|" + TAG + "\\d{1,7}")) { // in any unit, this precedes all messages
      return Instant.ofEpochMilli(Long.parseLong(spaced.replace(TAG, "")));
    }
    try {
      Instant time = moment(spaced.replaceFirst("^" + TAG, ""), now);
      if (time.isBefore(Instant.EPOCH) || time.isAfter(LAST)) {
        throw notATime(null);
      }
      return time;
    } catch (DateTimeException none) {
      throw notATime(none);
    }
  }

  private static IllegalArgumentException notATime(Exception cause) {
    return new IllegalArgumentException("must be a time from 1970 to 2261: " + FORMS, cause);
  }

  private static Instant moment(String text, ZonedDateTime now) {
    Matcher number = NUMBER.matcher(text);
    Matcher withClock = WITH_CLOCK.matcher(text);
    if (text.equals("now")) {
      return now.toInstant();
    } else if (number.matches()) {
      return sinceEpoch(number.group(1), now);
    } else if (AGO.matcher(text).matches()) {
      return now.toInstant().minus(GoDuration.parse(text));
    } else if (withClock.matches()) {
      return withClock(withClock, now);
    }
    return day(text, now).atStartOfDay(now.getZone()).toInstant();
  }

  /** Reads seconds, milliseconds, microseconds or nanoseconds, whichever gives a plausible year. */
  private static Instant sinceEpoch(String digits, ZonedDateTime now) {
    for (int decimals = 0; decimals <= 9 && !digits.startsWith("0"); decimals += 3) {
      BigDecimal seconds = new BigDecimal(digits).movePointLeft(decimals);
      // The digits of a date and an hour, such as 2027010814, are also a far future second.
      Instant last = decimals == 0 ? now.toInstant().plus(Duration.ofDays(366)) : LAST;
      if (seconds.doubleValue() >= FIRST_NUMBER.getEpochSecond()
          && seconds.doubleValue() <= Math.min(last.getEpochSecond(), LAST.getEpochSecond())) {
        return Instant.ofEpochSecond(0, seconds.movePointRight(9).longValue());
      }
    }
    throw new AmbiguousException(
        "this number is ambiguous, because it is no recent Unix time in seconds or milliseconds;"
            + " write a date as 2026-11-26 14:30, an age as 90s, or an offset as offset:N");
  }

  private static Instant withClock(Matcher parts, ZonedDateTime local) {
    String half = part(parts, "half");
    String clock = half + parts.group("clock").replace(',', '.');
    LocalTime time = LocalTime.parse(clock, half.isEmpty() ? CLOCK_24 : CLOCK_12);
    String name = part(parts, "zone").replaceFirst("(?i)^(z|utc|gmt)$", "Z");
    boolean isAbbreviation = name.matches("[A-Za-z]{2,}");
    ZoneId zone = name.isEmpty() || isAbbreviation ? local.getZone() : ZoneId.of(name);
    ZonedDateTime now = local.withZoneSameInstant(zone);
    String day = part(parts, "day") + part(parts, "year") + part(parts, "lateYear");
    if (day.isEmpty()) { // the most recent occurrence: at 09:00, 14:30 means yesterday
      day = time.isAfter(now.toLocalTime()) ? "yesterday" : "today";
    }
    return onlyMoment(day(day, now).atTime(time), zone, isAbbreviation ? name : "");
  }

  private static String part(Matcher parts, String name) {
    return Objects.requireNonNullElse(parts.group(name), "");
  }

  private static LocalDate day(String text, ZonedDateTime now) {
    return switch (text) {
      case "today" -> now.toLocalDate();
      case "yesterday" -> now.toLocalDate().minusDays(1);
      default -> LocalDate.parse(text, DAY);
    };
  }

  /** An abbreviation must be that of {@code zone}, because CST, IST and others name several. */
  private static Instant onlyMoment(LocalDateTime time, ZoneId zone, String abbreviation) {
    List<ZoneOffset> valid = zone.getRules().getValidOffsets(time);
    if (valid.isEmpty()) {
      throw new AmbiguousException(
          "%s does not exist in %s, where the clocks skip it; add an offset such as %s"
              .formatted(time, zone, zone.getRules().getOffset(time)));
    }
    List<ZonedDateTime> moments =
        valid.stream()
            .map(offset -> ZonedDateTime.ofStrict(time, offset, zone))
            .filter(at -> abbreviation.isEmpty() || abbreviation.equalsIgnoreCase(zoneName(at)))
            .toList();
    if (moments.isEmpty()) {
      throw new AmbiguousException(
          ("the time zone %s is ambiguous, because %s does not use it at that time; write an"
                  + " offset such as +01:00, or a name such as Europe/Berlin")
              .formatted(abbreviation, zone));
    } else if (moments.size() > 1) {
      throw new AmbiguousException(
          "%s is ambiguous, because it occurs twice in %s; add %s for the first or %s for the second"
              .formatted(time, zone, valid.get(0), valid.get(1)));
    }
    return moments.get(0).toInstant();
  }

  private static String zoneName(ZonedDateTime time) {
    return DateTimeFormatter.ofPattern("z", Locale.US).format(time);
  }
}
