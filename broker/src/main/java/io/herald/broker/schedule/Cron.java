package io.herald.broker.schedule;

import com.cronutils.model.CronType;
import com.cronutils.model.definition.CronDefinitionBuilder;
import com.cronutils.model.time.ExecutionTime;
import com.cronutils.parser.CronParser;
import io.herald.common.text.Printable;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.time.zone.ZoneOffsetTransition;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A Unix cron expression in a time zone. Times are epoch milliseconds.
 *
 * <p>The library only matches local times, which it is given as UTC. In a real zone, it would omit
 * a time that a clock change skips, and repeat some of those that occur twice.
 */
public final class Cron {
  /** Stands for the time of an occurrence that does not exist. */
  public static final long NEVER = Long.MAX_VALUE;

  /** Occurrences are at whole minutes. */
  static final long MINUTE_MILLIS = 60_000;

  private static final int LENGTH_MAX = 256;
  private static final int FIELDS = 5;
  private static final int SHOWN_MAX = 160;

  private static final CronParser PARSER =
      new CronParser(CronDefinitionBuilder.instanceDefinitionFor(CronType.UNIX));

  /** The library reads SUN as 7, and would reject a range that begins with it. */
  private static final Pattern FROM_SUNDAY = Pattern.compile("(?i)\\bSUN-(?=\\S*$)");

  private static final Map<String, String> NICKNAMES =
      Map.of(
          "@hourly", "0 * * * *",
          "@daily", "0 0 * * *",
          "@weekly", "0 0 * * 0",
          "@monthly", "0 0 1 * *",
          "@yearly", "0 0 1 1 *");

  private final ExecutionTime localTimes;
  private final boolean isEveryHour;
  private final ZoneId zone;

  private Cron(ExecutionTime localTimes, boolean isEveryHour, ZoneId zone) {
    this.isEveryHour = isEveryHour;
    this.localTimes = localTimes;
    this.zone = zone;
  }

  /**
   * Parses an expression and a zone.
   *
   * @throws IllegalArgumentException with a text that starts with the name of the invalid one
   */
  public static Cron of(String expression, String zone) {
    String fields = NICKNAMES.getOrDefault(expression.toLowerCase(Locale.ROOT), expression);
    ExecutionTime localTimes = parse(fields);
    return new Cron(localTimes, fields.split(" ", -1)[1].equals("*"), zone(zone));
  }

  private static ExecutionTime parse(String fields) {
    if (fields.length() > LENGTH_MAX) {
      throw new IllegalArgumentException("cron: must have at most " + LENGTH_MAX + " characters");
    } else if (fields.split(" ", -1).length != FIELDS || fields.contains("|")) {
      throw new IllegalArgumentException(
          "cron: must have five fields (minute, hour, day of month, month and day of week),"
              + " such as \"30 2 * * *\", or be @hourly, @daily, @weekly, @monthly or @yearly");
    }
    try {
      return ExecutionTime.forCron(PARSER.parse(FROM_SUNDAY.matcher(fields).replaceAll("0-")));
    } catch (RuntimeException invalid) { // the parser does not check all input before it uses it
      String why =
          invalid instanceof IllegalArgumentException
              ? Printable.of(String.valueOf(invalid.getMessage()), SHOWN_MAX)
              : "a field is malformed";
      throw new IllegalArgumentException("cron: " + reworded(why), invalid);
    }
  }

  private static String reworded(String ofLibrary) {
    return ofLibrary
        .replaceFirst("^Failed to parse cron expression. ", "")
        .replaceFirst(
            "^Invalid range! \\[(\\d+),(\\d+)]$",
            "the range $1-$2 must ascend; write two ranges instead, such as 22-23,0-2")
        .replaceFirst("^Period (\\d+) not in range.*", "the step /$1 does not fit its field");
  }

  private static ZoneId zone(String id) {
    try {
      ZoneId zone = ZoneId.of(id);
      if (zone.normalized() instanceof ZoneOffset fixed && fixed.getTotalSeconds() % 60 != 0) {
        throw new IllegalArgumentException("zone: an offset must be whole minutes");
      }
      return zone;
    } catch (DateTimeException unknown) {
      throw new IllegalArgumentException(
          "zone: \"%s\" is unknown; use a name such as Europe/Berlin or UTC"
              .formatted(Printable.of(id, SHOWN_MAX)),
          unknown);
    }
  }

  /** The first occurrence after a time, or {@link #NEVER}. The library searches 100 years. */
  public long next(long afterMillis) {
    Instant after = Instant.ofEpochMilli(afterMillis);
    LocalDateTime local = LocalDateTime.ofInstant(after, zone).truncatedTo(ChronoUnit.MINUTES);
    if (isEveryHour) {
      return nextInBothPasses(after, local);
    }
    for (local = matchAfter(local); local != null; local = matchAfter(local)) {
      long millis = millisOf(local);
      if (millis > afterMillis) { // false only while the clock repeats these local times
        return millis;
      }
    }
    return NEVER;
  }

  /** As in Unix cron, a schedule for every hour does not pause while an hour is repeated. */
  private long nextInBothPasses(Instant after, LocalDateTime local) {
    Instant since = after; // the offset is constant from here to the next change
    for (LocalDateTime match = matchAfter(local); match != null; ) {
      Instant time = match.toInstant(zone.getRules().getOffset(since));
      ZoneOffsetTransition change = zone.getRules().nextTransition(since);
      if (change == null || time.isBefore(change.getInstant())) {
        return time.toEpochMilli();
      } else if (change.isGap() && match.isBefore(change.getDateTimeAfter())) {
        return change.getInstant().toEpochMilli();
      }
      since = change.getInstant();
      match = matchAfter(change.getDateTimeAfter().minusMinutes(1));
    }
    return NEVER;
  }

  /** The next local time that matches the expression, or null. */
  private LocalDateTime matchAfter(LocalDateTime local) {
    return localTimes
        .nextExecution(local.atZone(ZoneOffset.UTC))
        .map(ZonedDateTime::toLocalDateTime)
        .filter(local::isBefore)
        .orElse(null);
  }

  /** A skipped time is at the end of its gap, and a repeated one is in its first pass. */
  private long millisOf(LocalDateTime local) {
    ZoneOffsetTransition change = zone.getRules().getTransition(local);
    Instant instant =
        change != null && change.isGap() ? change.getInstant() : local.atZone(zone).toInstant();
    return instant.toEpochMilli();
  }

  /**
   * The latest occurrence in {@code (afterMillis, nowMillis]} or, if there is none, the next one. A
   * binary search, because a long downtime can miss millions.
   */
  public long due(long afterMillis, long nowMillis) {
    long latest = next(afterMillis);
    long end = nowMillis; // no occurrence is in (end, nowMillis]
    while (latest <= end - MINUTE_MILLIS) {
      long middle = latest + (end - latest) / 2;
      long later = next(middle);
      if (later <= end) {
        latest = later;
      } else {
        end = middle;
      }
    }
    return latest;
  }
}
