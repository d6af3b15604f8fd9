package io.herald.common.text;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Sizes in bytes, plain ({@code 1048576}) or with a binary unit ({@code 1MiB}). */
public final class ByteSize {
  /** A fraction has at most two digits, because 1.024 may be a number with a group separator. */
  private static final Pattern SIZE =
      Pattern.compile("(\\d{1,30}(?:\\.\\d{1,2})?)\\h*(?:b|([kmgt])(i?)b?)?");

  private static final long KIB = 1L << 10;
  private static final long MIB = 1L << 20;
  private static final long GIB = 1L << 30;

  private ByteSize() {}

  /**
   * Parses a number with an optional unit, ignoring case: B, KiB, MiB, GiB or TiB, or Ki to Ti as
   * in Kubernetes. The number may have a fraction if the result is a whole number of bytes.
   *
   * @throws IllegalArgumentException with a message that completes "'TEXT' ...", also for MB and M,
   *     which mean 1,000,000 in some programs and 1,048,576 in others
   */
  public static long parse(String text) {
    Matcher size = SIZE.matcher(text.strip().toLowerCase(Locale.ROOT));
    if (!size.matches()) {
      throw new IllegalArgumentException("is not a size such as 1048576, 64KiB or 1GiB");
    }
    String unit = size.group(2);
    if (unit != null && size.group(3).isEmpty()) {
      throw new IllegalArgumentException(
          "has an ambiguous unit; write %s%siB, or a number of bytes"
              .formatted(size.group(1), unit.toUpperCase(Locale.ROOT)));
    }
    long factor = unit == null ? 1 : 1L << (10 * "bkmgt".indexOf(unit));
    try {
      return new BigDecimal(size.group(1)).multiply(BigDecimal.valueOf(factor)).longValueExact();
    } catch (ArithmeticException inexact) {
      throw new IllegalArgumentException("is too large, or not a whole number of bytes", inexact);
    }
  }

  /** Formats a size with the largest unit that divides it evenly: {@code 64KiB}. */
  public static String format(long bytes) {
    if (bytes == 0 || bytes % KIB != 0) {
      return Long.toString(bytes);
    }
    if (bytes % MIB != 0) {
      return bytes / KIB + "KiB";
    }
    return bytes % GIB != 0 ? bytes / MIB + "MiB" : bytes / GIB + "GiB";
  }
}
