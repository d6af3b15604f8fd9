package io.herald.common.text;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A condition on a JSON field as a user writes it: {@code NAME} or {@code NAME=VALUE}.
 *
 * @param value everything after the first =; null if the field only has to exist
 */
public record FieldCondition(JsonPath path, String value) {
  private static final Pattern SYNTAX = Pattern.compile("[,;|&*!<>~'\"]|=.*=|=\\h|^[^=]*[:\\h]");

  /** Throws IllegalArgumentException if the name is not a path, as in {@code level!=info}. */
  public static FieldCondition parse(String text) {
    String[] parts = text.split("=", 2);
    return new FieldCondition(JsonPath.parse(parts[0]), parts.length == 1 ? null : parts[1]);
  }

  /** What to say if a condition has matched nothing; empty unless it looks like other syntax. */
  public static Optional<String> advice(String condition) {
    return Optional.of(Printable.of(condition))
        .filter(SYNTAX.asPredicate())
        .map("nothing matched; '%s' is one NAME=VALUE, not a list or an expression"::formatted);
  }

  @Override
  public String toString() {
    return value == null ? path.toString() : path + "=" + value;
  }
}
