package io.herald.common.text;

import java.util.regex.Pattern;

/**
 * A condition on a JSON field as a user writes it: {@code NAME} or {@code NAME=VALUE}.
 *
 * @param value the text that the field must have; null if it only has to exist
 */
public record FieldCondition(JsonPath path, String value) {
  /**
   * The rest of == or =~, quotes or spaces around the value, a list, a wildcard or a second
   * condition.
   */
  private static final Pattern SYNTAX =
      Pattern.compile(
          "(?s)[=~<>\\h].*|['\"‘“].*['\"’”]|[\\w.-]++(?:[,|][\\w.-]++)++|[\\w.-]++\\*"
              + "|[^=]*(?:,|&&|\\|\\|| (?i:and|or) ) ?[\\w.-]++!?=.*");

  /**
   * Parses a condition. After a JSON Pointer, every value is taken literally.
   *
   * @throws IllegalArgumentException if it seems to use an operator or a list, because the literal
   *     text would silently match nothing
   */
  public static FieldCondition parse(String text) {
    String[] parts = text.split("=", 2);
    JsonPath path = JsonPath.parse(parts[0]);
    String value = parts.length == 1 ? null : parts[1];
    boolean isSyntax = value == null ? text.matches(".*[: ].*") : SYNTAX.matcher(value).matches();
    if (isSyntax && !text.startsWith("/")) {
      throw new IllegalArgumentException(
          ("'%s' is ambiguous: a condition is one NAME=VALUE, without other operators, lists or"
                  + " quotes; to mean this very text, write the name as a JSON Pointer: %s")
              .formatted(Printable.of(text), Printable.of(path.pointer())));
    }
    return new FieldCondition(path, value);
  }
}
