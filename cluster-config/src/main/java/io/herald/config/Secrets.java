package io.herald.config;

import io.herald.common.http.HttpUrl;
import io.herald.common.text.Tokens;
import java.util.regex.Matcher;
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

  /**
   * A URL that an error quotes as the value of an option, or whose path has a part that looks
   * random. Herald's own URLs, as in a hint, stay readable.
   */
  private static final Pattern WEBHOOK =
      Pattern.compile(
          "(?<=[='])https?://[^\\s\"',]++"
              + "|https?://(?=[^\\s\"'/]{1,256}+[^\\s\"'?]{0,256}/(?=[a-z_:-]{0,64}[A-Z\\d])[\\w:-]{16})[^\\s\"',]++");

  /** A JSON escape is a separate word, so that masking never splits it. */
  private static final Pattern WORD = Pattern.compile("\\\\(?:u\\p{XDigit}{4}|.)|[^\\s\"\\\\]+");

  private Secrets() {}

  /** Masks the recognizable credentials in a text for the log. */
  public static String maskCredentials(String text) {
    String labeled = LABELED.matcher(Tokens.mask(text)).replaceAll("$1...");
    String withoutPaths =
        WEBHOOK
            .matcher(labeled)
            .replaceAll(url -> Matcher.quoteReplacement(HttpUrl.shown(url.group())));
    return USER_INFO.matcher(withoutPaths).replaceAll("://...@");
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
}
