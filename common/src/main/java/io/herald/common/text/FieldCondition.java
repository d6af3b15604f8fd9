package io.herald.common.text;

import java.util.regex.Pattern;

/**
 * A condition on a JSON field as a user writes it: {@code NAME} or {@code NAME=VALUE}.
 *
 * @param value the text that the field must have; null if it only has to exist
 */
public record FieldCondition(JsonPath path, String value) {
  /** The rest of == or =~, quotes or spaces around the value, a list or a wildcard. */
  private static final Pattern SYNTAX =
      Pattern.compile("(?s)[=~<>\\h].*|['\"‘“].*['\"’”]|[\\w.-]++(?:[,|][\\w.-]++)++|[\\w.-]++\\*");

  /** A comparison that would become part of a pointer's last name. */
  private static final Pattern OPERATOR =
      Pattern.compile("(?s)[^=]*(?<!~)(?:[!<>\\h]=.*|[<>]\\h*+\\d[^=]*+)");

  /**
   * Parses a condition. After a JSON Pointer, every {@link SingleValue} is taken literally.
   *
   * @throws IllegalArgumentException if it seems to use an operator or a list, because the literal
   *     text would silently match nothing
   */
  public static FieldCondition parse(String text) {
    String[] parts = text.split("=", 2);
    JsonPath path = pathIn(text);
    String value = parts.length == 1 ? null : SingleValue.parse(parts[0], parts[1]);
    boolean isSyntax = value == null ? text.matches(".*[: ].*") : SYNTAX.matcher(value).matches();
    if (isSyntax && !text.startsWith("/")) {
      throw new IllegalArgumentException(
          ("'%s' is ambiguous: a condition is one NAME=VALUE, without other operators, lists or"
                  + " quotes; to mean this very text, write the name as a JSON Pointer: %s")
              .formatted(Printable.of(text), Printable.of(path.pointer())));
    }
    return new FieldCondition(path, value);
  }

  /** The path before the first =. Throws IllegalArgumentException for any other operator. */
  public static JsonPath pathIn(String condition) {
    JsonPath path = JsonPath.parse(condition.split("=", 2)[0]);
    if (OPERATOR.matcher(condition).matches()) {
      throw new IllegalArgumentException(
          ("'%s' is ambiguous: the only operator is =, without spaces; if a !, <, > or space is"
                  + " part of the name, write ~ before it")
              .formatted(Printable.of(condition)));
    }
    return path;
  }
}
