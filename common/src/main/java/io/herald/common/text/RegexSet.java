package io.herald.common.text;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;

/**
 * Compiles and caches regexes; all non-constant regexes must go through this class. They use RE2,
 * as in Go, so matching takes at most one step per compiled instruction and input character. RE2/J
 * limits neither program size nor compile time, so this class enforces limits before compiling:
 *
 * <ul>
 *   <li>Nested repetitions such as {@code ((a{1000}){1000}){1000}} would exhaust any heap, and
 *       matching recurses once for each operator that consumes no input.
 *   <li>With {@code (?i)}, RE2/J folds a range one character at a time, and loops forever on
 *       characters whose case differs between its tables and the JDK's (U+1C80 to U+1C88).
 * </ul>
 *
 * <p>The estimates may be too large, but never too small. They count characters in a class or after
 * a backslash as operators, and consecutive repetitions as nested.
 */
public final class RegexSet {
  /**
   * Limits that depend on who wrote the regexes.
   *
   * @param charactersMax total length of all distinct regexes, with repetitions expanded
   * @param instructionsMax the maximum number of instructions per compiled regex; each instruction
   *     takes about 15 ns per input character
   * @param caseFoldedMax the highest code point in a case-insensitive regex
   */
  public record Limits(int charactersMax, int instructionsMax, int caseFoldedMax) {}

  /**
   * The limits for regexes from clients and HTTP callers. Compiling takes at most 1 ms, and
   * matching 4 µs per character.
   */
  public static final Limits FROM_CLIENT = new Limits(1024, 256, 0x7F);

  /**
   * The limits for regexes from the operator or an auth server. Compiling takes at most 60 MB and 2
   * s.
   */
  public static final Limits FROM_OPERATOR = new Limits(1 << 20, Integer.MAX_VALUE, 0xFFF);

  /** Maximum length of one regex. */
  public static final int LENGTH_MAX = 16 * 1024;

  /** Maximum number of opening parentheses in one regex. */
  public static final int GROUPS_MAX = 250;

  /** Maximum number of operators in one regex, with repetitions expanded. */
  public static final int OPERATORS_MAX = 4096;

  /** The fixed overhead, in characters, that is counted for each regex. */
  private static final int REGEX_CHARACTERS = 64;

  private static final int UNICODE_CLASS_CHARACTERS = 256;

  // Constants for heapBytes. Characters are counted too, because the ranges of a character class
  // are not instructions.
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

  /** Creates an empty set with {@link #FROM_CLIENT} or {@link #FROM_OPERATOR}. */
  public RegexSet(Limits limits) {
    this.limits = limits;
  }

  /**
   * Compiles a regex, unless it is already cached.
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
      throw rejected(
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

  /** The estimated heap retained by a compiled regex, including the state of one matcher. */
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
      throw rejected(
          "(?i) supports only characters up to U+%04X".formatted(limits.caseFoldedMax()));
    }
    if (regex.length() > LENGTH_MAX || !fits(regex)) {
      throw rejected(
          "too large; it may have %d characters and %d operators, with repetitions expanded"
              .formatted(limits.charactersMax(), Math.min(limits.charactersMax(), OPERATORS_MAX)));
    }
  }

  /** Whether a regex was rejected for a limit. A syntax error quotes a part of it. */
  public static boolean isOverLimit(PatternSyntaxException rejection) {
    return rejection.getPattern().isEmpty();
  }

  private static PatternSyntaxException rejected(String reason) {
    return new PatternSyntaxException(reason, "");
  }

  /**
   * The highest code point in a regex, including escapes such as <code>\x{10FFFF}</code>. Other
   * escapes end at U+01FF, so they are cheap to fold.
   */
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
          if (before == ')' || before == 'E') { // a group, or a group followed by \Q\E
            factor = Math.min(limits.charactersMax(), factor * repeats);
          } else {
            operators += repeats;
          }
        }
        default -> {} // only its length counts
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
