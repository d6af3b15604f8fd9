package io.herald.broker.api;

import com.google.re2j.Pattern;
import io.herald.common.text.RegexSet;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * A consumer's header filter: {@code desired_tag} and {@code ext_filter} in IDENTIFY, from Youzan's
 * NSQ fork.
 *
 * @param tag the value of the header {@value #TAG}; empty = any. A message whose tag matches a
 *     connected consumer is delivered only to consumers with that tag
 * @param conditions empty = none
 * @param isAnyEnough whether one condition is enough; otherwise all must match
 * @param isInverse whether the consumer receives the messages that do not meet the conditions
 */
public record HeaderFilter(
    String tag, List<Condition> conditions, boolean isAnyEnough, boolean isInverse) {
  /** The header that a tag is compared with. */
  public static final String TAG = "##client_dispatch_tag";

  /** Accepts all messages. */
  public static final HeaderFilter NONE = ofTag("");

  /** Estimated memory of a condition's objects, excluding its characters. */
  private static final int CONDITION_BYTES = 256;

  public static HeaderFilter ofTag(String tag) {
    return new HeaderFilter(tag, List.of(), false, false);
  }

  public enum Kind {
    EQUAL,
    REGEX,
    GLOB
  }

  public record Condition(Kind kind, String header, String value) {
    private Compiled compile() {
      if (kind == Kind.EQUAL) {
        return new Compiled(headers -> value.equals(headers.get(header)), 0);
      }
      Pattern pattern = new RegexSet(RegexSet.FROM_CLIENT).compile(regex());
      Predicate<String> test =
          kind == Kind.GLOB ? pattern::matches : text -> pattern.matcher(text).find();
      return new Compiled(
          headers -> headers.containsKey(header) && test.test(headers.get(header)),
          pattern.programSize());
    }

    private String regex() {
      return kind == Kind.GLOB ? regex(value) : value;
    }

    /** Converts a glob with {@code * ? [a-z] {a,b}} to a regex. */
    private static String regex(String glob) {
      StringBuilder regex = new StringBuilder("(?s)"); // wildcards match line breaks
      boolean isInBraces = false;
      for (int at = 0; at < glob.length(); at++) {
        char next = glob.charAt(at);
        switch (next) {
          case '*' -> regex.append(".*");
          case '?' -> regex.append('.');
          case '[', ']' -> regex.append(next);
          case '{' -> regex.append("(?:");
          case '}' -> regex.append(')');
          case ',' -> regex.append(isInBraces ? "|" : ",");
          case '!' -> regex.append(glob.startsWith("[!", at - 1) ? "^" : "!");
          case '-' -> regex.append('-');
          case '\\' ->
              regex.append(
                  at + 1 < glob.length() ? Pattern.quote(glob.substring(++at, at + 1)) : "");
          default -> regex.append(Pattern.quote(String.valueOf(next)));
        }
        isInBraces = next == '{' || (isInBraces && next != '}');
      }
      return regex.toString();
    }
  }

  /**
   * A filter as a function of a message's headers.
   *
   * @param instructions the size of its regexes, which bounds the matching steps per character
   */
  public record Compiled(Predicate<Map<String, String>> predicate, int instructions) {
    public boolean test(Map<String, String> headers) {
      return predicate.test(headers);
    }
  }

  /**
   * Checks the patterns without compiling them, which is safe for unauthenticated clients.
   *
   * @throws com.google.re2j.PatternSyntaxException see {@link RegexSet#check}
   */
  public void check() {
    conditions.stream()
        .filter(condition -> condition.kind() != Kind.EQUAL)
        .forEach(condition -> RegexSet.check(condition.regex(), RegexSet.FROM_CLIENT));
  }

  /** Estimated heap bytes of one uncompiled copy of this filter; 0 for {@link #NONE}. */
  public long textBytes() {
    long bytes = 2L * tag.length();
    for (Condition condition : conditions) {
      bytes += CONDITION_BYTES + 2L * (condition.header().length() + condition.value().length());
    }
    return bytes;
  }

  /**
   * Estimated heap bytes of the patterns in one result of {@link #compile}.
   *
   * @throws com.google.re2j.PatternSyntaxException see {@link RegexSet#compile}
   */
  public long compiledBytes() {
    return conditions.stream()
        .filter(condition -> condition.kind() != Kind.EQUAL)
        .map(condition -> new RegexSet(RegexSet.FROM_CLIENT).compile(condition.regex()))
        .mapToLong(RegexSet::heapBytes)
        .sum();
  }

  /**
   * Compiles the patterns.
   *
   * @throws com.google.re2j.PatternSyntaxException see {@link RegexSet#compile}
   */
  public Compiled compile() {
    List<Compiled> all = conditions.stream().map(Condition::compile).toList();
    return new Compiled(
        headers -> {
          boolean isMet = !isAnyEnough;
          for (int n = 0; n < all.size() && isMet != isAnyEnough; n++) {
            isMet = all.get(n).test(headers);
          }
          return isMet != isInverse && (tag.isEmpty() || tag.equals(headers.get(TAG)));
        },
        all.stream().mapToInt(Compiled::instructions).sum());
  }
}
