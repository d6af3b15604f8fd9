package io.herald.protocol.text;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;

/**
 * The only way to compile regexes that are not constants, each once. They are Go's (RE2), so a
 * match takes at most one step for each instruction of the compiled program and character of the
 * text. RE2/J limits neither the program nor the time to compile it, so this class does, before it
 * compiles:
 *
 * <ul>
 *   <li>Nested repetitions such as {@code ((a{1000}){1000}){1000}} would fill any heap, and
 *       matching recurses once for each operator that needs no input.
 *   <li>With {@code (?i)}, RE2/J folds a range one character at a time, and loops forever on those
 *       whose case its tables and the JDK's disagree about (U+1C80 to U+1C88).
 * </ul>
 *
 * <p>The estimates may be too large, but never too small. They count characters in a class or
 * behind a backslash as operators, and repetitions in a row as nested.
 */
public final class RegexSet {
  /**
   * Limits that depend on who wrote the regexes.
   *
   * @param charactersMax of all distinct regexes, with repetitions written out
   * @param instructionsMax of one compiled regex; each takes about 15 ns per character of text
   * @param caseFoldedMax the highest code point in a regex that ignores case
   */
  public record Limits(int charactersMax, int instructionsMax, int caseFoldedMax) {}

  /** For regexes from clients and HTTP callers: 1 ms to compile, and 4 µs per character of text. */
  public static final Limits FROM_ANYBODY = new Limits(1024, 256, 0x7F);

  /** For regexes of the operator or of an auth server: 60 MB and 2 s to compile. */
  public static final Limits FROM_OPERATOR = new Limits(1 << 20, Integer.MAX_VALUE, 0xFFF);

  /** Characters of one regex. */
  public static final int LENGTH_MAX = 16 * 1024;

  /** Opening parentheses of one regex. */
  public static final int GROUPS_MAX = 250;

  /** Operators of one regex, repetitions written out. */
  public static final int OPERATORS_MAX = 4096;

  /** Added for each regex, and for each Unicode class. */
  private static final int REGEX_CHARACTERS = 64;

  private static final int UNICODE_CLASS_CHARACTERS = 256;

  // For heapBytes. Characters count because the ranges of a class are not instructions.
  private static final int PATTERN_BYTES = 1 << 10;
  private static final int INSTRUCTION_BYTES = 160;
  private static final int CHARACTER_BYTES = 24;
  private static final int UNICODE_CLASS_BYTES = 6 << 10;

  /** The largest repetition that RE2 accepts. */
  private static final int REPEAT_MAX = 1000;

  /** Flags that may include case-insensitive matching, such as {@code (?i)} or {@code (?si:}. */
  private static final Pattern IGNORES_CASE = Pattern.compile("\\(\\?[msU]*i");

  private final Map<String, Pattern> patterns = new HashMap<>();
  private final Limits limits;
  private long characters;

  /** Creates an empty set with {@link #FROM_ANYBODY} or {@link #FROM_OPERATOR}. */
  public RegexSet(Limits limits) {
    this.limits = limits;
  }

  /**
   * Compiles a regex, unless this set has it already.
   *
   * @throws PatternSyntaxException if it is invalid or exceeds the limits; its description does not
   *     quote the regex
   */
  public Pattern compile(String regex) {
    Pattern known = patterns.get(regex);
    if (known != null) {
      return known;
    }
    reserve(regex);
    Pattern pattern = Pattern.compile(regex);
    if (pattern.programSize() > limits.instructionsMax()) {
      throw refused(
          "too large; it may compile to %d instructions, but needs %d"
              .formatted(limits.instructionsMax(), pattern.programSize()));
    }
    patterns.put(regex, pattern);
    return pattern;
  }

  /**
   * Checks the limits that need no compilation, in time linear in the regex's length.
   *
   * @throws PatternSyntaxException if it exceeds one
   */
  public static void check(String regex, Limits limits) {
    new RegexSet(limits).reserve(regex);
  }

  /** Estimated bytes of heap that a compiled regex keeps, with the state of one matcher. */
  public static long heapBytes(Pattern pattern) {
    String regex = pattern.pattern();
    long bytes = PATTERN_BYTES + (long) INSTRUCTION_BYTES * pattern.programSize();
    for (int at = 0; at < regex.length(); at++) {
      boolean isUnicodeClass = regex.startsWith("\\p", at) || regex.startsWith("\\P", at);
      bytes += isUnicodeClass ? UNICODE_CLASS_BYTES : CHARACTER_BYTES;
    }
    return bytes;
  }

  private void reserve(String regex) {
    if (highestCodePoint(regex) > limits.caseFoldedMax() && IGNORES_CASE.matcher(regex).find()) {
      throw refused(
          "with (?i), it may only have characters up to U+%04X".formatted(limits.caseFoldedMax()));
    }
    if (regex.length() > LENGTH_MAX || !fits(regex)) {
      throw refused(
          "too large; it may have %d characters and %d operators, with repetitions written out"
              .formatted(limits.charactersMax(), Math.min(limits.charactersMax(), OPERATORS_MAX)));
    }
  }

  private static PatternSyntaxException refused(String reason) {
    return new PatternSyntaxException(reason, "");
  }

  /** Includes <code>\x{10FFFF}</code>. Other escapes end at U+01FF, so they are cheap to fold. */
  private static int highestCodePoint(String regex) {
    int highest = regex.codePoints().max().orElse(0);
    for (int open = regex.indexOf("\\x{"); open >= 0; open = regex.indexOf("\\x{", open + 1)) {
      int value = 0;
      for (int at = open + 3; at < regex.length() && HexFormat.isHexDigit(regex.charAt(at)); at++) {
        int digit = HexFormat.fromHexDigit(regex.charAt(at));
        value = Math.min(Character.MAX_CODE_POINT, 16 * value + digit);
      }
      highest = Math.max(highest, value);
    }
    return highest;
  }

  private boolean fits(String regex) {
    long groups = 0;
    long operators = 0;
    long unicodeClasses = 0;
    long factor = 1;
    for (int at = 0; at < regex.length(); at++) {
      char before = at == 0 ? 0 : regex.charAt(at - 1);
      switch (regex.charAt(at)) {
        case '(' -> groups++;
        case '?', '*', '+', '|' -> operators++;
        case 'p', 'P' -> unicodeClasses += before == '\\' ? 1 : 0;
        case '{' -> {
          long repeats = repeats(regex, at);
          if (before == ')' || before == 'E') { // a group, or a group with \Q\E behind it
            factor = Math.min(limits.charactersMax(), factor * repeats);
          } else {
            operators += repeats;
          }
        }
        default -> {} // counts by its length only
      }
    }
    characters +=
        (regex.length() + operators) * factor
            + REGEX_CHARACTERS
            + unicodeClasses * UNICODE_CLASS_CHARACTERS;
    return groups <= GROUPS_MAX
        && operators * factor <= OPERATORS_MAX
        && characters <= limits.charactersMax();
  }

  /** The larger number of <code>{n,m}</code> at {@code open}; 1 if there is none. */
  private static long repeats(String regex, int open) {
    long largest = 1;
    long number = 0;
    for (int at = open + 1; at < regex.length(); at++) {
      char next = regex.charAt(at);
      if (next >= '0' && next <= '9') {
        number = Math.min(REPEAT_MAX + 1, 10 * number + next - '0');
        largest = Math.max(largest, number);
      } else if (next == ',') {
        number = 0;
      } else {
        break;
      }
    }
    return largest;
  }
}
