package io.herald.tools.pipe;

import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A topic name with placeholders in braces: {@code syslog.{app}}. Characters that are invalid in
 * topic names become hyphens, and a field without a value becomes {@code none}.
 */
public final class TopicPattern {
  private static final Pattern FIELD = Pattern.compile("\\{([^{}]+)}");
  private static final Pattern INVALID = Pattern.compile("[^.a-zA-Z0-9_-]");
  private static final int LENGTH_MAX = 64;

  private final String text;
  private final List<String> fields = new ArrayList<>();
  private final List<String> literals = new ArrayList<>(); // one more than there are fields
  private final int room;

  public TopicPattern(String text) {
    this.text = text;
    Matcher field = FIELD.matcher(text);
    int at = 0;
    while (field.find()) {
      literals.add(text.substring(at, field.start()));
      fields.add(field.group(1));
      at = field.end();
    }
    literals.add(text.substring(at));
    String fixed = String.join("", literals);
    room = LENGTH_MAX - fixed.length();
    if (!TopicName.isValid(fields.isEmpty() ? fixed : String.join("x", literals))) {
      throw new IllegalArgumentException(text + " is not a valid topic name");
    }
  }

  public List<String> fields() {
    return fields;
  }

  /** {@code values} returns the value of a field; null or empty if it has none. */
  public String name(UnaryOperator<String> values) {
    if (fields.isEmpty()) {
      return text;
    }
    StringBuilder name = new StringBuilder(literals.get(0));
    int left = room;
    for (int i = 0; i < fields.size(); i++) {
      String value = values.apply(fields.get(i));
      value = value == null || value.isEmpty() ? "none" : INVALID.matcher(value).replaceAll("-");
      int length = Math.min(left, value.length());
      name.append(value, 0, length).append(literals.get(i + 1));
      left -= length;
    }
    return name.toString();
  }

  @Override
  public String toString() {
    return text;
  }
}
