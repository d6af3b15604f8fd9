package io.herald.tools.sink;

import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Map;

/** Formats times in file names as in C: {@code %Y-%m-%d_%H}. Unknown codes are left unchanged. */
final class Strftime {
  private static final Map<Character, String> PATTERNS =
      Map.ofEntries(
          Map.entry('B', "MMMM"),
          Map.entry('b', "MMM"),
          Map.entry('m', "MM"),
          Map.entry('A', "EEEE"),
          Map.entry('a', "EEE"),
          Map.entry('d', "dd"),
          Map.entry('H', "HH"),
          Map.entry('I', "hh"),
          Map.entry('M', "mm"),
          Map.entry('S', "ss"),
          Map.entry('Y', "yyyy"),
          Map.entry('y', "yy"),
          Map.entry('p', "a"),
          Map.entry('Z', "zzz"),
          Map.entry('z', "xx"),
          Map.entry('%', "'%'"));

  private Strftime() {}

  static String format(String format, ZonedDateTime time) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < format.length(); i++) {
      char c = format.charAt(i);
      String pattern = i + 1 < format.length() ? PATTERNS.get(format.charAt(i + 1)) : null;
      if (c == '%' && pattern != null) {
        text.append(DateTimeFormatter.ofPattern(pattern, Locale.US).format(time));
        i++;
      } else {
        text.append(c);
      }
    }
    return text.toString();
  }
}
