package io.herald.common.text;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Durations in Go's notation, which nsqd's flags and files use: {@code 250ms}, {@code 30s}, {@code
 * 1h30m}, {@code 1.5h}, {@code 0}. Unlike Go, it also accepts days: {@code 7d}.
 */
public final class GoDuration {
  private static final Pattern PART =
      Pattern.compile("(\\d{1,30}(?:\\.\\d{0,30})?|\\.\\d{1,30})(ns|us|µs|μs|ms|s|m|h|d)");
  private static final Map<String, Long> NANOS =
      Map.of(
          "ns", 1L,
          "us", 1_000L,
          "µs", 1_000L, // the micro sign
          "μs", 1_000L, // the Greek letter
          "ms", 1_000_000L,
          "s", 1_000_000_000L,
          "m", 60_000_000_000L,
          "h", 3_600_000_000_000L,
          "d", 86_400_000_000_000L);

  private GoDuration() {}

  /**
   * Parses one or more numbers, each with a unit. A leading plus sign is allowed, but a minus sign
   * is not.
   *
   * @throws IllegalArgumentException with a message that says what the text must be
   */
  public static Duration parse(String text) {
    String rest = text.startsWith("+") ? text.substring(1) : text;
    if (rest.equals("0")) {
      return Duration.ZERO;
    }
    Matcher part = PART.matcher(rest);
    BigInteger nanos = BigInteger.ZERO;
    int end = 0;
    while (part.lookingAt()) {
      BigDecimal unit = BigDecimal.valueOf(NANOS.get(part.group(2)));
      nanos = nanos.add(new BigDecimal(part.group(1)).multiply(unit).toBigInteger());
      end = part.end();
      part.region(end, rest.length());
    }
    if (end == 0 || end != rest.length()) {
      throw new IllegalArgumentException("must be a duration such as 500ms, 90s, 1h30m or 7d");
    } else if (nanos.bitLength() >= Long.SIZE) {
      throw new IllegalArgumentException("must be a duration of at most 292 years");
    }
    return Duration.ofNanos(nanos.longValue());
  }

  /**
   * Formats a duration with as few units as possible, in a form that {@link #parse} accepts: {@code
   * 1h30m}.
   */
  public static String format(Duration duration) {
    if (duration.isZero()) {
      return "0s";
    }
    StringBuilder text = new StringBuilder();
    append(text, duration.toHours(), "h");
    append(text, duration.toMinutesPart(), "m");
    append(text, duration.toSecondsPart(), "s");
    int nanos = duration.toNanosPart();
    append(text, nanos / 1_000_000, "ms");
    append(text, nanos / 1_000 % 1_000, "us");
    append(text, nanos % 1_000, "ns");
    return text.toString();
  }

  private static void append(StringBuilder text, long amount, String unit) {
    if (amount != 0) {
      text.append(amount).append(unit);
    }
  }
}
