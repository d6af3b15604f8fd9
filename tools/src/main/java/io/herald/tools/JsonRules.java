package io.herald.tools;

import com.fasterxml.jackson.core.SerializableString;
import com.fasterxml.jackson.core.io.CharacterEscapes;
import com.fasterxml.jackson.core.io.SerializedString;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.UntrustedJson;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.commons.io.function.Uncheck;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Option;

/**
 * Selects the JSON messages that nsq_to_nsq copies, and their fields. Other messages are dropped.
 * As in NSQ, a field is a top-level key, not a path.
 */
final class JsonRules implements Step {
  private static final Logger LOG = LoggerFactory.getLogger(JsonRules.class);
  private static final JsonMapper JSON =
      JsonMapper.builder(UntrustedJson.factory())
          .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
          .build();

  static {
    JSON.getFactory().setCharacterEscapes(new GoEscapes());
  }

  @Option(
      names = "--require-json-field",
      paramLabel = "FIELD",
      defaultValue = "",
      description = "Copy only JSON messages that have this field.")
  private String field;

  @Option(
      names = "--require-json-value",
      paramLabel = "VALUE",
      defaultValue = "",
      description = "Copy only messages in which the field has this value.")
  private String value;

  @Option(
      names = "--whitelist-json-field",
      paramLabel = "FIELD",
      description = "Copy only this field of JSON messages; may be given several times.")
  private final List<String> kept = new ArrayList<>();

  /** Whether all messages pass through unchanged. */
  boolean isEmpty() {
    return field.isEmpty() && kept.isEmpty();
  }

  @Override
  public Optional<Item> apply(Item item) {
    JsonNode json;
    try {
      json = JSON.readTree(item.body());
    } catch (IOException e) {
      json = null;
    }
    if (json == null || !json.isObject()) {
      // The body may have the fields that the whitelist removes.
      LOG.error("Unable to decode json: message {} of topic {}", item.id(), item.topic());
      return Optional.empty();
    }
    if (!field.isEmpty() && !hasValue(json.get(field))) {
      return Optional.empty();
    }
    return Optional.of(kept.isEmpty() ? item : item.withBody(chosen(json)));
  }

  private boolean hasValue(JsonNode found) {
    if (found == null || value.isEmpty()) {
      return found != null;
    }
    if (found.isTextual()) {
      return found.textValue().equals(value);
    }
    try {
      return found.isNumber() && found.doubleValue() == Double.parseDouble(value);
    } catch (NumberFormatException e) {
      return false;
    }
  }

  /** Serializes like Go: keys are sorted, and 3.0 becomes 3. */
  private byte[] chosen(JsonNode json) {
    ObjectNode result = JSON.createObjectNode();
    kept.stream()
        .sorted()
        .filter(json::has)
        .forEach(name -> result.set(name, asInGo(json.get(name))));
    return Uncheck.get(() -> JSON.writeValueAsBytes(result));
  }

  private static JsonNode asInGo(JsonNode node) {
    if (node.isObject()) {
      Map<String, JsonNode> sorted = new TreeMap<>();
      node.properties().forEach(each -> sorted.put(each.getKey(), asInGo(each.getValue())));
      return JSON.createObjectNode().setAll(sorted);
    }
    if (node.isArray()) {
      var items = JSON.createArrayNode();
      node.forEach(each -> items.add(asInGo(each)));
      return items;
    }
    double number = node.isFloatingPointNumber() ? node.doubleValue() : Double.NaN;
    return Double.isFinite(number) && number == Math.rint(number)
        ? JsonNodeFactory.instance.numberNode(new BigDecimal(number).toBigInteger())
        : node;
  }

  /** Go escapes these characters so that JSON can be embedded in HTML. */
  private static final class GoEscapes extends CharacterEscapes {
    private static final long serialVersionUID = 1L;

    @Override
    public int[] getEscapeCodesForAscii() {
      int[] codes = standardAsciiEscapesForJSON();
      for (char each : "<>&\b\f".toCharArray()) {
        codes[each] = ESCAPE_CUSTOM;
      }
      return codes;
    }

    @Override
    public SerializableString getEscapeSequence(int character) {
      boolean isCustom = character < 0x80 || character == 0x2028 || character == 0x2029;
      return isCustom ? new SerializedString("\\u%04x".formatted(character)) : null;
    }
  }
}
