package io.herald.protocol.deadletter;

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reduces a failure reason to what all failures with the same cause have in common, such as {@code
 * order <*> not found}. The patterns do not backtrack, because consumers choose the reasons.
 */
public final class ReasonShape {
  private static final String ANY = "<*>";

  private static final Pattern DOUBLE_QUOTED =
      Pattern.compile("(?<!\\\\)\"(?:[^\"\\\\]++|\\\\.)*+\"", Pattern.DOTALL);

  /** An apostrophe inside a word neither opens nor closes a value. */
  private static final Pattern OTHERWISE_QUOTED =
      Pattern.compile("(?<![\\w>])'(?:[^']++|(?<=\\w)'(?=\\w))*+'|`[^`]*+`");

  private static final Pattern URL = Pattern.compile("(?<![a-z])[a-z]++://[^\\s\"')]*+");

  /** A word with its inner punctuation. Other scripts may have no spaces between their words. */
  private static final Pattern WORD =
      Pattern.compile("[-/]?+[\\w\\p{IsLatin}]++(?:[-.:/@%+]++[\\w\\p{IsLatin}]++)*+");

  /** The start of {@code order:17}, but not of an IPv6 address. */
  private static final Pattern LABEL = Pattern.compile("(?!\\p{XDigit}{1,4}:)[A-Za-z_]++:");

  private static final Pattern VALUE =
      Pattern.compile(
          "[^0-9@]*+.++|/.++|\\p{XDigit}{6,}+|Mon|Tue|Wed|Thu|Fri|Sat|Sun|[AP]M"
              + "|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec");

  /** An HTTP status is a cause: a redrive helps after a 503, but not after a 400. */
  private static final Pattern STATUS =
      Pattern.compile(
          "(?i)(?:status:|(?<=(?:http|http/1\\.1|status|status.?code)[\":= ]{1,4}))[1-5]\\d\\d|http/1\\.1");

  private static final Pattern LIST = Pattern.compile("<\\*>(?:[ ,]*+<\\*>)++");

  private ReasonShape() {}

  /**
   * Replaces quoted values, URLs, paths, email addresses, dates and all words with a digit, which
   * include numbers, IDs, times and network addresses, but not HTTP statuses. The shape of a shape
   * is the same shape.
   */
  public static String of(String reason) {
    // In a JSON object, the cause is quoted as well.
    String shape = reason.contains("{\"") ? reason : DOUBLE_QUOTED.matcher(reason).replaceAll(ANY);
    shape = OTHERWISE_QUOTED.matcher(shape).replaceAll(ANY);
    shape = URL.matcher(shape).replaceAll(ANY);
    shape = ofWords(shape);
    shape = LIST.matcher(shape).replaceAll(ANY);
    return shape.equals(reason) ? shape : of(shape);
  }

  /**
   * Remembers shapes, because the patterns cost more than reading a dead letter. Reasons that
   * differ only in their digits share an entry. Not thread-safe.
   */
  public static final class Cache {
    private static final int ENTRIES_MAX = 256;

    private final Map<String, String> shapes = new HashMap<>();

    /** The same as {@link ReasonShape#of}. */
    public String of(String reason) {
      String lower = reason.toLowerCase(Locale.ROOT);
      if (lower.contains("http") || lower.contains("status")) { // only here do digits differ
        return cached(reason);
      }
      char[] masked = reason.toCharArray();
      for (int at = 0; at < masked.length; at++) {
        masked[at] = masked[at] >= '0' && masked[at] <= '9' ? '0' : masked[at];
      }
      String shape = cached(new String(masked));
      return shape.indexOf('0') < 0 ? shape : cached(reason);
    }

    private String cached(String reason) {
      if (shapes.size() == ENTRIES_MAX) {
        shapes.clear();
      }
      return shapes.computeIfAbsent(reason, ReasonShape::of);
    }
  }

  private static String ofWords(String text) {
    Matcher status = STATUS.matcher(text).useTransparentBounds(true);
    return WORD.matcher(text)
        .replaceAll(
            word ->
                Character.isDigit(text.charAt(word.end() - 1))
                        && status.region(word.start(), word.end()).matches()
                    ? word.group()
                    : ofWord(word.group()));
  }

  private static String ofWord(String word) {
    if (!VALUE.matcher(word).matches() || word.endsWith("Exception") || word.endsWith("Error")) {
      return word;
    }
    Matcher label = LABEL.matcher(word);
    return label.lookingAt() ? label.group() + ANY : ANY;
  }
}
