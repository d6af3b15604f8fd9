package io.herald.common.text;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The value of an option that takes one {@code NAME=VALUE}, where users often write several. */
public final class SingleValue {
  /** The first = of a value follows a separator and a name, and is not within parentheses. */
  private static final Pattern SECOND_PAIR =
      Pattern.compile(
          "(?s)(?![^=]*\\([^=()]*+=)"
              + "([^=]*(?:[,|]|&&| (?i:and|or) ) *+[\\w./@-]++ *+[!<>~]?)(\\\\*+)=.*");

  private SingleValue() {}

  /**
   * Returns the value. In one such as {@code x,b\=y}, the backslash marks the = as text, and is
   * removed.
   *
   * @throws IllegalArgumentException for one such as {@code x,b=y}; the message does not quote it,
   *     because it may be a secret
   */
  public static String parse(String name, String value) {
    Matcher second = SECOND_PAIR.matcher(value);
    if (!second.matches()) {
      return value;
    } else if (second.group(2).isEmpty()) {
      throw new IllegalArgumentException(
          ("the value of '%s' is ambiguous, because it seems to include a second NAME=VALUE; give"
                  + " each in a separate option, or write '\\=' in quotes if the = is part of the value")
              .formatted(Printable.of(name)));
    }
    return second.group(1) + value.substring(second.end(1) + 1);
  }
}
