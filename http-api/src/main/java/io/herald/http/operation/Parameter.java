package io.herald.http.operation;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A parameter, header or field. It is declared as one line, {@code NAME: TYPE Description.}, where
 * {@code NAME?} is optional, and {@code TYPE=VALUE} has a default. The types are:
 *
 * <pre>
 * string  boolean  integer  int64  number  time  binary  any  null  or a schema of http-api.yaml
 * 1..1000    a range             enum(a,b)   one of these words
 * TYPE[]     an array            TYPE{}      an object with any keys
 * A|B        either type
 * </pre>
 *
 * <p>The names {@code TOPIC_SETTINGS} and {@code CHANNEL_SETTINGS} stand for all runtime settings.
 *
 * @param fallback the default; null if there is none
 * @param description null if there is none
 */
public record Parameter(
    String name, boolean isRequired, String type, String fallback, String description) {
  private static final Pattern LINE =
      Pattern.compile("(?s)([^ ?]*)(\\?)?: ([^ =]+)(?:=(\\S+))?(?: (.*))?");

  public static Parameter of(String line) {
    Matcher parts = LINE.matcher(line);
    if (!parts.matches()) {
      throw new IllegalArgumentException("not NAME: TYPE Description: " + line);
    }
    return new Parameter(
        parts.group(1), parts.group(2) == null, parts.group(3), parts.group(4), parts.group(5));
  }

  /** The words of an {@code enum(a,b)}. */
  public List<String> words() {
    return List.of(type.substring("enum(".length(), type.length() - 1).split(",", -1));
  }

  /** The lower end of a range. */
  public long min() {
    return Long.parseLong(type.substring(0, type.indexOf("..")));
  }

  public long max() {
    return Long.parseLong(type.substring(type.indexOf("..") + 2));
  }
}
