package io.herald.protocol.text;

import java.util.HexFormat;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Makes text from outside fit for a log line, an error message or a terminal: it can neither begin
 * a line of its own nor steer a terminal, nor hide or turn around what follows.
 */
public final class Printable {
  /** Whatever some program takes for the end of a line, and tabs. */
  private static final Pattern BREAK = Pattern.compile("[\\t-\\r\\x85\\p{Zl}\\p{Zp}]+");

  /** The other control and format characters, and halves of characters. */
  private static final Pattern UNFIT = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Cs}]");

  /** Control and format characters, except the line ends and tabs of a program's own output. */
  private static final Pattern ESCAPED =
      Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}&&[^\\t\\n\\r]]|\\r(?!\\n)");

  private Printable() {}

  /** The text in one line, with a question mark for each unfit character. */
  public static String of(String text) {
    return UNFIT.matcher(BREAK.matcher(text).replaceAll(" ")).replaceAll("?");
  }

  /**
   * The text with its lines and tabs, and with JSON's escape sequence for each other control or
   * format character. So JSON keeps its meaning.
   */
  public static String escaped(String text) {
    return ESCAPED
        .matcher(text)
        .replaceAll(
            found ->
                found
                    .group()
                    .chars()
                    .mapToObj(unit -> "\\\\u" + HexFormat.of().toHexDigits((char) unit))
                    .collect(Collectors.joining()));
  }

  /** As {@link #of(String)}, cut off behind {@code charactersMax}. */
  public static String of(String text, int charactersMax) {
    return of(text.length() > charactersMax ? text.substring(0, charactersMax) + "…" : text);
  }
}
