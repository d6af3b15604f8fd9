package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step.RejectedException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The fields of {@code keep} or {@code drop}. Commas separate them, except within a JSON Pointer,
 * which ends only at the next one. The author of {@code /password,card} may still have meant two
 * fields, so a message that has either of them, and not the key with the comma, is rejected.
 */
final class FieldList {
  private static final Pattern SEPARATOR = Pattern.compile("(?<!~)[,;|]");

  /** A key in a pointer, and the keys that it would mean as a list. */
  private record Doubt(String pointer, String key, List<String> parts) {}

  private final List<JsonPath> paths = new ArrayList<>();
  private final List<Doubt> doubts = new ArrayList<>();

  /** Throws IllegalArgumentException if a word is ambiguous whatever the messages are. */
  FieldList(List<String> words) {
    for (String word : words) {
      for (String name : word.split(word.startsWith("/") ? "(?<!~), *(?=/|$)" : " *, *", -1)) {
        if (!name.isEmpty()) {
          add(name);
        }
      }
    }
    require(!paths.isEmpty(), "keep and drop need at least one field");
  }

  private void add(String name) {
    JsonPath path = JsonPath.parse(name);
    require(
        name.startsWith("/") || !name.matches(".*\\h.*"),
        "'%s' is ambiguous: separate fields with commas, or write '%s' for one field"
            .formatted(name, path.pointer()));
    paths.add(path);
    for (String step : name.split("/", -1)) {
      if (SEPARATOR.matcher(step).find()) {
        String key = JsonPath.parse("/" + step).requiredName();
        // A part such as user.email may be one key or two.
        Stream<String> parts =
            Stream.of("[,;|]", "[,;|.\\[]").flatMap(between -> Stream.of(key.split(between)));
        doubts.add(new Doubt(name, key, parts.map(String::strip).distinct().toList()));
      }
    }
  }

  List<JsonPath> paths() {
    return paths;
  }

  /** The message's object, if it is clear which of its fields are meant. */
  ObjectNode objectIn(Item item) throws RejectedException {
    ObjectNode object = JsonBody.require(item);
    for (Doubt doubt : doubts) {
      if (object.findValue(doubt.key()) == null
          && doubt.parts().stream().anyMatch(part -> object.findValue(part) != null)) {
        throw new RejectedException(
            "'%s' is ambiguous: give each field as a separate word, or write '%s' for one field"
                .formatted(doubt.pointer(), SEPARATOR.matcher(doubt.pointer()).replaceAll("~$0")));
      }
    }
    return object;
  }
}
