package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.JsonPath;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The fields of {@code keep} or {@code drop}, separated by commas. A JSON Pointer may contain a
 * comma too, so {@code /password,card} is one key in a message that has it, and otherwise two.
 */
final class FieldList {
  /** A path, and the fields that it lists if it has separators. */
  private record Field(JsonPath whole, List<JsonPath> parts) {}

  private final List<Field> fields = new ArrayList<>();

  /** Throws IllegalArgumentException for what would silently leave a field in the message. */
  FieldList(List<String> words) {
    for (String word : words) {
      split(word, word.startsWith("/") ? ", *(?=/|$)" : " *, *").forEach(this::add);
    }
    require(!fields.isEmpty(), "keep and drop need at least one field");
  }

  private static Stream<String> split(String text, String separator) {
    return Stream.of(text.split(separator, -1)).filter(name -> !name.isEmpty());
  }

  private void add(String name) {
    JsonPath path = JsonPath.parse(name);
    require(
        name.startsWith("/") || !name.matches(".*\\h.*"),
        "'%s' has a space: separate fields with commas, or write '%s' for one field"
            .formatted(name, path.pointer()));
    require(!name.matches(".*/\\*+(/.*)?"), "'" + name + "': keep and drop have no wildcards");
    Stream<String> parts = split(name, " *[,;|] *| +(?=/)").filter(part -> !part.equals(name));
    fields.add(new Field(path, parts.map(FieldList::part).toList()));
  }

  /** A part that is no path by itself, such as the end of {@code /size[w,h]}, is a plain key. */
  private static JsonPath part(String text) {
    try {
      return JsonPath.parseLiterally(text);
    } catch (IllegalArgumentException notAPath) {
      return JsonPath.parseLiterally("/" + text);
    }
  }

  /** The paths that apply to a message; all that may apply if it is null. */
  List<JsonPath> pathsIn(ObjectNode object) {
    List<JsonPath> paths = new ArrayList<>();
    for (Field field : fields) {
      paths.add(field.whole());
      if (!field.parts().isEmpty() && field.whole().find(object) == null) {
        paths.addAll(field.parts());
      }
    }
    return paths;
  }
}
