package io.herald.common.text;

import java.util.regex.Pattern;

/** Finds the tokens that {@code herald token} makes, wherever a client has put them. */
public final class Tokens {
  /** A prefix that also lets secret scanners recognize leaked tokens. */
  public static final String PREFIX = "herald_";

  /** The capital letter tells random characters from a long name, such as that of a metric. */
  private static final Pattern TOKEN = Pattern.compile(PREFIX + "(?=[\\w-]{0,42}[A-Z])[\\w-]{43}");

  private static final int LENGTH = PREFIX.length() + 43;

  private Tokens() {}

  /** Whether a text contains a token. Cheap if it does not contain the prefix. */
  public static boolean isIn(String text) {
    return text.length() >= LENGTH && text.contains(PREFIX) && TOKEN.matcher(text).find();
  }

  /** Replaces each token with three dots. */
  public static String mask(String text) {
    return isIn(text) ? TOKEN.matcher(text).replaceAll("...") : text;
  }
}
