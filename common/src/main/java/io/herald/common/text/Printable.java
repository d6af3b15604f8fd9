package io.herald.common.text;

import io.herald.common.concurrent.Failures;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.util.HexFormat;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Sanitizes untrusted text for a log line, an error message or a terminal, so that it cannot start
 * a new line, control the terminal, or hide or reverse the text that follows.
 */
public final class Printable {
  /** Tabs, and any character that some program treats as a line break. */
  private static final Pattern BREAK = Pattern.compile("[\\t-\\r\\x85\\p{Zl}\\p{Zp}]+");

  /** The other control and format characters, and unpaired surrogates. */
  private static final Pattern UNFIT = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Cs}]");

  /** Control and format characters, except the line breaks and tabs in a program's own output. */
  private static final Pattern ESCAPED =
      Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}&&[^\\t\\n\\r]]|\\r(?!\\n)");

  private static final int CAUSE_CHARACTERS_MAX = 500;

  private Printable() {}

  /** The text on one line, with each unsafe character replaced by {@code ?}. */
  public static String of(String text) {
    return UNFIT.matcher(BREAK.matcher(text).replaceAll(" ")).replaceAll("?");
  }

  /**
   * Replaces control and format characters, except line breaks and tabs, with JSON escape
   * sequences. JSON therefore keeps its meaning.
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

  /** Like {@link #of(String)}, but truncated to {@code charactersMax}. */
  public static String of(String text, int charactersMax) {
    return of(text.length() > charactersMax ? text.substring(0, charactersMax) + "…" : text);
  }

  /**
   * The messages of an exception and its root cause, on one line. The text is escaped and
   * truncated, because libraries may quote arbitrary input that they failed to parse.
   */
  public static String cause(Throwable failure) {
    Throwable root = Failures.root(failure);
    String words = failure.getMessage() == null ? root.toString() : failure.getMessage();
    boolean isUnknown =
        root instanceof UnresolvedAddressException || root instanceof UnknownHostException;
    String detail =
        isUnknown ? "unknown host" : root.getMessage(); // the JDK's message is just the host name
    boolean isIncluded = detail == null || words.contains(detail);
    String all = isIncluded ? words : words + ": " + detail;
    return of(all.replaceAll("\\s+", " "), CAUSE_CHARACTERS_MAX);
  }
}
