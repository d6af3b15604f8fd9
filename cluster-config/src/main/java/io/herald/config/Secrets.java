package io.herald.config;

import io.herald.common.text.Tokens;
import java.util.regex.Pattern;

/** Masks what a reader must not learn: credentials in settings and logs, and paths in errors. */
public final class Secrets {
  static final String MASK = "********";

  /** Replaces the reason why a node is unhealthy, which may name any topic. */
  public static final String HIDDEN_REASON = "see the node's log";

  private static final Pattern LABELED =
      Pattern.compile(
          "(?i)((?:token|secret|password|api[_-]?key)(?:=|%3D)|bearer(?: |\\+|%20)(?=[\\w.-]{16}))[^\\s&;\"]+");
  private static final Pattern USER_INFO = Pattern.compile("(?<!akka)://[^\\s/?@\"]++@");

  /** A JSON escape is a separate word, so that masking never splits it. */
  private static final Pattern WORD = Pattern.compile("\\\\(?:u\\p{XDigit}{4}|.)|[^\\s\"\\\\]+");

  private Secrets() {}

  /** Masks the recognizable credentials in a text for the log. */
  public static String maskCredentials(String text) {
    String labeled = LABELED.matcher(Tokens.mask(text)).replaceAll("$1...");
    return USER_INFO.matcher(labeled).replaceAll("://...@");
  }

  /**
   * Masks the paths, URLs and persistence IDs in an error, which may be JSON. All topics share the
   * store and the archive, so an error of one topic can name the files of another.
   */
  public static String maskPaths(String error) {
    return WORD.matcher(error).replaceAll(word -> isPath(word.group()) ? "..." : "$0");
  }

  /** A single slash inside a word is harmless, as in TOPIC/CHANNEL. */
  private static boolean isPath(String word) {
    int slash = word.indexOf('/');
    return slash == 0 || slash != word.lastIndexOf('/') || word.contains("|");
  }

  /** Masks the password and the query string of an address. */
  public static String maskAddress(String address) {
    return address.replaceFirst("//[^/?]*@", "//...@").replaceFirst("\\?.*", "?...");
  }
}
