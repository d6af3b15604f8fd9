package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import com.fasterxml.jackson.core.JsonPointer;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.net.HostName;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Adds fields such as the host and the time to JSON messages. Existing fields are kept. */
@Command(
    name = "add",
    description =
        "Add fields to JSON messages. Other messages are wrapped in a field named message.")
public final class AddStep implements Step {
  @Option(
      names = "--host",
      paramLabel = "FIELD",
      arity = "0..1",
      fallbackValue = "host",
      description = "Add the host name (default field: host).")
  private String hostField;

  @Option(
      names = "--time",
      paramLabel = "FIELD",
      arity = "0..1",
      fallbackValue = "time",
      description = "Add the time of publishing or reading (default field: time).")
  private String timeField;

  @Option(
      names = "--topic",
      paramLabel = "FIELD",
      arity = "0..1",
      fallbackValue = "topic",
      description = "Add the topic (default field: topic).")
  private String topicField;

  @Option(
      names = "--key",
      paramLabel = "FIELD",
      arity = "0..1",
      fallbackValue = "key",
      description = "Add the partition key, if the message has one (default field: key).")
  private String keyField;

  @Option(
      names = "--field",
      paramLabel = "NAME=VALUE",
      description = "Add a field with a fixed value; repeatable.")
  private final Map<String, String> given = new LinkedHashMap<>();

  private final Map<String, String> fields = new LinkedHashMap<>();

  @Override
  public void start() {
    given.forEach((name, value) -> fields.put(key(name), value));
    if (hostField != null) {
      fields.put(key(hostField), HostName.get());
    }
    timeField = timeField == null ? null : key(timeField);
    topicField = topicField == null ? null : key(topicField);
    keyField = keyField == null ? null : key(keyField);
    require(
        !fields.isEmpty() || timeField != null || topicField != null || keyField != null,
        "add: --host, --time, --topic, --key or --field required");
  }

  /** The top-level key that a name or a JSON Pointer stands for. */
  private static String key(String name) {
    if (name.startsWith("/")) {
      require(name.lastIndexOf('/') == 0, "add: " + name + " is not a top-level field");
      return JsonPointer.compile(name).getMatchingProperty();
    }
    return name;
  }

  @Override
  public Optional<Item> apply(Item item) {
    ObjectNode added = JsonBody.empty();
    if (timeField != null) {
      add(added, timeField, item.at().toString());
    }
    if (topicField != null) {
      add(added, topicField, item.topic());
    }
    if (keyField != null && !item.key().isEmpty()) {
      add(added, keyField, item.key());
    }
    fields.forEach((field, value) -> add(added, field, value));
    ObjectNode object = JsonBody.find(item);
    if (object == null) {
      added.remove(JsonBody.TEXT_FIELD);
      return Optional.of(item.wrappedIn(JsonBody.extended(JsonBody.wrapping(item.body()), added)));
    }
    added.properties().removeIf(field -> object.has(field.getKey()));
    return Optional.of(
        item.withBody(
            JsonBody.isUtf8(item)
                ? JsonBody.bytes(object.setAll(added))
                : JsonBody.extended(item.body(), added)));
  }

  private static void add(ObjectNode object, String field, String value) {
    if (!object.has(field)) {
      object.put(field, value);
    }
  }
}
