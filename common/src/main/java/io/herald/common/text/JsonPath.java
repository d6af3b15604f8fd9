package io.herald.common.text;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The path of a field in a JSON message, as docs/reference/json-paths.md defines it. Immutable.
 *
 * <p>A path is a list of steps, and a key with dots covers several of them. The key alone decides
 * how many, so a search visits each value at most once and takes time linear in the message size.
 * The first match in the message wins, which lets a parser stop there.
 */
public final class JsonPath {
  /** Field names and array indexes, without the wildcards and filters of JSONPath. */
  private static final Pattern DOTTED =
      Pattern.compile("(\\.(?!\\*)[^.\\[\\]]++|\\[(0|[1-9]\\d{0,8})])++");

  private static final Pattern EXPRESSION =
      Pattern.compile("[,;|=!<>*{}'\"‘’“”\\p{Cc}\\p{Cf}]|^\\h|[\\h~^]$");

  private static final Pattern INDEX = Pattern.compile("0|[1-9]\\d{0,8}");
  private static final Pattern BAD_ESCAPE = Pattern.compile("~(?![01])");
  private static final int NONE = -1;

  private final String text;
  private final boolean isPointer;
  private final String[] names;
  private final int[] indexes; // NONE for a step that is not a number

  private JsonPath(String text, Stream<String> steps) {
    this.text = text;
    this.isPointer = text.startsWith("/");
    this.names = steps.toArray(String[]::new);
    this.indexes =
        Stream.of(names)
            .mapToInt(name -> INDEX.matcher(name).matches() ? Integer.parseInt(name) : NONE)
            .toArray();
  }

  /**
   * Reads {@code items[0].id}, {@code $.items[0].id} or the JSON Pointer {@code /items/0/id}.
   *
   * @throws IllegalArgumentException if the text has none of these forms. Only a pointer may
   *     contain separators, operators, wildcards and quotes.
   */
  public static JsonPath parse(String text) {
    JsonPath path = parseLiterally(text);
    if (!path.isPointer && EXPRESSION.matcher(text).find()) {
      throw new IllegalArgumentException(
          ("'%s' must name one field, without lists, operators, wildcards or quotes; if the name"
                  + " has such characters, write it as a JSON Pointer: %s")
              .formatted(Printable.of(text), Printable.of(path.pointer())));
    }
    return path;
  }

  /** Like {@link #parse}, but allows any character in a name, as stored settings may have them. */
  public static JsonPath parseLiterally(String text) {
    if (text.startsWith("/") && !BAD_ESCAPE.matcher(text).find()) {
      Stream<String> escaped = Stream.of(text.substring(1).split("/", -1));
      return new JsonPath(text, escaped.map(name -> name.replace("~1", "/").replace("~0", "~")));
    }
    boolean hasRoot = text.equals("$") || text.startsWith("$.") || text.startsWith("$[");
    String steps = hasRoot ? text.substring(1) : text.matches("[.\\[].*") ? text : "." + text;
    if (text.startsWith("/") || !DOTTED.matcher(steps).matches()) {
      throw new IllegalArgumentException(
          "'"
              + Printable.of(text)
              + "' is not a JSON path, such as customer.id, items[0].id or /items/0/id");
    }
    return new JsonPath(text, Stream.of(steps.substring(1).replace("]", "").split("[.\\[]", -1)));
  }

  /** The step that follows those which a key covers from {@code step} on, or {@link #NONE}. */
  private int after(String key, int step) {
    int at = 0;
    for (int next = step; next < names.length && key.startsWith(names[next], at); next++) {
      at += names[next].length();
      if (at == key.length()) {
        return next + 1;
      }
      if (isPointer || key.charAt(at++) != '.') {
        break;
      }
    }
    return NONE;
  }

  /** Whether the path can lead through a key with this name, at any depth. */
  public boolean mayUse(String key) {
    return IntStream.range(0, names.length).anyMatch(step -> after(key, step) != NONE);
  }

  /** Text that a key must contain for the path to match; empty if all steps may be indexes. */
  public String requiredName() {
    for (int step = names.length - 1; step >= 0; step--) {
      if (indexes[step] == NONE) {
        return names[step];
      }
    }
    return "";
  }

  /**
   * Advances a new parser to the field's value, without building a tree.
   *
   * @return the first token of the value; null if the field is missing
   * @throws IOException if the JSON before the value is malformed
   */
  public JsonToken seek(JsonParser parser) throws IOException {
    return parser.nextToken() != null && seek(parser, 0) ? parser.currentToken() : null;
  }

  /** Searches the current value, and consumes it unless it contains the field. */
  private boolean seek(JsonParser parser, int step) throws IOException {
    if (step == names.length) {
      return true;
    } else if (step == NONE) {
      parser.skipChildren();
    } else if (parser.hasToken(JsonToken.START_OBJECT)) {
      for (String key = parser.nextFieldName(); key != null; key = parser.nextFieldName()) {
        parser.nextToken();
        if (seek(parser, after(key, step))) {
          return true;
        }
      }
    } else if (parser.hasToken(JsonToken.START_ARRAY)) {
      for (int index = 0; parser.nextToken() != JsonToken.END_ARRAY; index++) {
        if (seek(parser, index == indexes[step] ? step + 1 : NONE)) {
          return true;
        }
      }
    }
    return false;
  }

  /** The field's value; null if it is missing, or if {@code root} is null. */
  public JsonNode find(JsonNode root) {
    return find(root, 0);
  }

  private JsonNode find(JsonNode node, int step) {
    if (node == null || step == NONE) {
      return null;
    } else if (step == names.length) {
      return node;
    } else if (node.isArray()) {
      return find(node.get(indexes[step]), step + 1);
    }
    for (Map.Entry<String, JsonNode> field : node.properties()) {
      JsonNode found = find(field.getValue(), after(field.getKey(), step));
      if (found != null) {
        return found;
      }
    }
    return null;
  }

  /** The value as text: strings without quotes, objects as JSON; null if it is missing or null. */
  public String text(JsonNode root) {
    JsonNode found = find(root);
    if (found == null || found.isNull()) {
      return null;
    }
    return found.isValueNode() ? found.asText() : found.toString();
  }

  /** Copies the field to the same place in another object, padding arrays with nulls. */
  public void copy(ObjectNode from, ObjectNode to) {
    var unused = merged(from, to, 0);
  }

  /** Returns {@code to}, or a new container, with the field added; null if the field is missing. */
  private JsonNode merged(JsonNode from, JsonNode to, int step) {
    if (step == NONE) {
      return null;
    } else if (step == names.length) {
      return from;
    }
    int index = indexes[step];
    if (from instanceof ArrayNode array && array.has(index)) {
      JsonNode value = merged(array.get(index), to.path(index), step + 1);
      if (value != null) {
        ArrayNode target = to instanceof ArrayNode existing ? existing : array.arrayNode();
        while (target.size() <= index) {
          target.addNull();
        }
        target.set(index, value);
        return target;
      }
    } else if (from instanceof ObjectNode object) {
      for (Map.Entry<String, JsonNode> field : object.properties()) {
        String key = field.getKey();
        JsonNode value = merged(field.getValue(), to.path(key), after(key, step));
        if (value != null) {
          ObjectNode target = to instanceof ObjectNode existing ? existing : object.objectNode();
          return target.set(key, value);
        }
      }
    }
    return null;
  }

  /**
   * Removes all that the path can refer to, because it may be a secret: every match, dotted keys
   * below the field, and matches in each element of an array along the path. An array element
   * becomes null, so that the indexes in other paths stay valid.
   */
  public void remove(ObjectNode root) {
    remove(root, 0);
  }

  private void remove(JsonNode node, int step) {
    if (node instanceof ObjectNode object) {
      object.properties().removeIf(field -> isAtOrBelowField(field.getKey(), step));
      for (Map.Entry<String, JsonNode> field : object.properties()) {
        int next = after(field.getKey(), step);
        if (next != NONE) {
          remove(field.getValue(), next);
        }
      }
    } else if (node instanceof ArrayNode array) {
      int index = indexes[step];
      for (JsonNode element : array) {
        if (index == NONE || element.isObject()) { // a number can also be a key
          remove(element, step);
        }
      }
      if (step + 1 < names.length) {
        remove(array.path(index), step + 1);
      } else if (array.has(index)) {
        array.setNull(index);
      }
    }
  }

  private boolean isAtOrBelowField(String key, int step) {
    int end = -1; // of the remaining steps, joined by dots
    for (int next = step; next < names.length; next++) {
      end += 1 + names[next].length();
    }
    boolean isLonger = !isPointer && key.startsWith(".", end);
    return after(isLonger ? key.substring(0, end) : key, step) == names.length;
  }

  /** The same steps as a JSON Pointer. */
  public String pointer() {
    return Stream.of(names)
        .map(name -> "/" + name.replace("~", "~0").replace("/", "~1"))
        .collect(Collectors.joining());
  }

  /** The path as the user wrote it. */
  @Override
  public String toString() {
    return text;
  }
}
