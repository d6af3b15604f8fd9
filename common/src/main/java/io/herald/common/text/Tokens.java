package io.herald.common.text;

import java.util.regex.Pattern;

/** Finds the tokens that {@code herald token} makes, wherever a client has put them. */
public final class Tokens {
  /** A prefix that also lets secret scanners recognize leaked tokens. */
  public static final String PREFIX = "herald_";

  /** The capital letter tells random characters from a long name, such as that of a metric. */
  private static final Pattern TOKEN = Pattern.compile(PREFIX + "(?=[\\w-]{0,42}[A-Z])[\\w-]{43}");

  private static final Pattern STRAY_CAPITAL = Pattern.compile("[A-Z](?![a-z]{2})");
  private static final Pattern SMALL_LETTER = Pattern.compile("[a-z]");
  private static final int MIXED_MIN = 4;

  private static final int LENGTH = PREFIX.length() + 43;

  private Tokens() {}

  /** Whether a text contains a token. Cheap if it does not contain the prefix. */
  public static boolean isIn(String text) {
    return text.length() >= LENGTH && text.contains(PREFIX) && TOKEN.matcher(text).find();
  }

  /**
   * Like {@link #isIn}, but false for a long name that consists of words. Random characters mix the
   * cases, and most of their capitals start no word. Use this where a false match costs more than a
   * masked text.
   */
  public static boolean isRandomIn(String text) {
    return isIn(text)
        && TOKEN
            .matcher(text)
            .results()
            .map(token -> token.group().substring(PREFIX.length()))
            .anyMatch(
                characters ->
                    STRAY_CAPITAL.matcher(characters).results().count() >= MIXED_MIN
                        && SMALL_LETTER.matcher(characters).results().count() >= MIXED_MIN);
  }

  /** Replaces each token with three dots. */
  public static String mask(String text) {
    return isIn(text) ? TOKEN.matcher(text).replaceAll("...") : text;
  }
}
