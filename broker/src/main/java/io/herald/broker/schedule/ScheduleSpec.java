package io.herald.broker.schedule;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.text.Tokens;
import io.herald.persistence.topic.Schedule;
import java.util.regex.Pattern;

/**
 * What a user specifies about a schedule. Only {@link #of} validates it.
 *
 * @param cron see {@link Cron}
 * @param zone the ID of a time zone
 * @param body the body of each message
 */
public record ScheduleSpec(String cron, String zone, String body) {
  public static final int BODY_BYTES_MAX = 16 << 10;

  private static final String DEFAULT_ZONE = "UTC";
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9._-]{1,64}");
  private static final Pattern SPACES = Pattern.compile("[\\s\\h]+");

  /**
   * Validates and normalizes a schedule; an empty zone is UTC.
   *
   * @throws IllegalArgumentException with a text that starts with the name of the invalid part
   */
  public static ScheduleSpec of(String cron, String zone, String body) {
    String zoneId = normalized(zone);
    var spec = new ScheduleSpec(normalized(cron), zoneId.isEmpty() ? DEFAULT_ZONE : zoneId, body);
    if (Cron.of(spec.cron, spec.zone).next(0) == Cron.NEVER) { // the calendar repeats
      throw new IllegalArgumentException("cron: no date matches \"" + spec.cron + "\"");
    } else if (body.isEmpty() || body.getBytes(UTF_8).length > BODY_BYTES_MAX) {
      throw new IllegalArgumentException("body: must have 1 to " + BODY_BYTES_MAX + " bytes");
    } else if (!UTF_8.newEncoder().canEncode(body)) {
      throw new IllegalArgumentException("body: must be valid Unicode");
    }
    return spec;
  }

  public static ScheduleSpec of(Schedule stored) {
    return new ScheduleSpec(stored.cron(), stored.zone(), stored.body());
  }

  /** Text that is copied from a web page may have no-break spaces. */
  private static String normalized(String text) {
    return SPACES.matcher(text).replaceAll(" ").strip();
  }

  /** Throws IllegalArgumentException unless a schedule may have this name. */
  public static void checkName(String name) {
    if (!NAME.matcher(name).matches() || Tokens.isRandomIn(name)) {
      throw new IllegalArgumentException(
          "name: must have 1 to 64 letters, digits, dots, underscores or hyphens, and no token");
    }
  }
}
