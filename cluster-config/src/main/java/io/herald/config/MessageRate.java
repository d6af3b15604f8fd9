package io.herald.config;

import java.time.Duration;
import java.util.Locale;

/**
 * The value of a channel's {@code rate-limit} setting, such as {@code 100/m}.
 *
 * @param count the number of messages in each period; 0 = no limit
 */
record MessageRate(int count, Duration period) {
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration HOUR = Duration.ofHours(1);

  static final MessageRate UNLIMITED = new MessageRate(0, SECOND);

  /** Completes "must be ...". */
  static final String FORM =
      "a whole number of messages per second, minute or hour, such as 50, 100/m or 1000/h";

  /** Parses the setting's text; throws IllegalArgumentException if it is invalid. */
  static MessageRate parse(String text) {
    String[] parts = text.toLowerCase(Locale.ROOT).split("/", 2);
    int count = Integer.parseInt(parts[0]);
    Duration period =
        switch (parts.length == 1 ? "s" : parts[1]) {
          case "s" -> SECOND;
          case "m" -> MINUTE;
          case "h" -> HOUR;
          default -> throw new IllegalArgumentException("must be " + FORM);
        };
    if (count < 0) {
      throw new IllegalArgumentException("must be " + FORM);
    }
    return count == 0 ? UNLIMITED : new MessageRate(count, period);
  }

  private boolean isPerSecond() {
    return period.equals(SECOND);
  }

  /** The text of the setting. A rate per second has no unit, so that every release can read it. */
  @Override
  public String toString() {
    return count + (isPerSecond() ? "" : period.equals(MINUTE) ? "/m" : "/h");
  }
}
