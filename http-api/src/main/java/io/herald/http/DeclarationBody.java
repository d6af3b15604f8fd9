package io.herald.http;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import io.herald.broker.inspect.PreviewSettings;
import io.herald.broker.request.DryRun;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.config.RuntimeSettings;
import io.herald.config.SettingException;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The desired state of a topic, as in the body of {@code POST /topic/apply}:
 *
 * <pre>
 * {"partitions": 4, "ordered": true, "retention-age": "168h",
 *  "channels": {"billing": {"max-attempts": 3}, "shipping": {}}}
 * </pre>
 *
 * <p>Every field is optional. Channels without settings may be a list of names, or a
 * comma-separated string. {@link DeclaredSchedules} describes the field {@code schedules}.
 *
 * @param partitions the minimum number of partitions; 0 = any
 */
record DeclarationBody(
    int partitions,
    boolean isOrdered,
    Map<String, String> settings,
    SortedMap<ChannelName, Map<String, String>> channels,
    DeclaredSchedules schedules) {
  private static final String PARTITIONS = "partitions";
  private static final String ORDERED = "ordered";
  private static final String CHANNELS = "channels";

  /** Keeps the digits of a name such as 1.10, and lets no value silently replace another. */
  private static final ObjectReader JSON =
      HeraldJson.MAPPER
          .reader()
          .withFeatures(
              DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS,
              DeserializationFeature.FAIL_ON_READING_DUP_TREE_KEY,
              DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .without(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES);

  /** Heap for a channel or setting, in all copies that exist while a declaration is applied. */
  private static final int ENTRY_BYTES = 400;

  /** Estimates the heap that a declaration uses until it is applied. */
  static long heapBytes(byte[] json) {
    long entries = 1;
    for (byte each : json) {
      entries += each == ',' || each == '{' || each == '\\' ? 1 : 0; // a comma can be escaped
    }
    return entries * ENTRY_BYTES + 4L * json.length;
  }

  private static JsonNode parse(byte[] json) {
    JsonNode wanted;
    try {
      wanted = JSON.readTree(json);
    } catch (MismatchedInputException repeated) {
      throw HttpError.invalid("body: must be one JSON object, without duplicate keys");
    } catch (IOException | NumberFormatException broken) {
      throw notAnObject();
    }
    if (!wanted.isObject() && !isNothing(wanted)) {
      throw notAnObject();
    }
    return wanted;
  }

  /** Parses JSON, or rejects it with a message that says what is wrong. */
  static DeclarationBody read(byte[] json) {
    int partitions = 0;
    boolean isOrdered = false;
    Map<String, String> settings = new TreeMap<>();
    SortedMap<ChannelName, Map<String, String>> channels = new TreeMap<>();
    DeclaredSchedules schedules = DeclaredSchedules.NONE;
    for (Map.Entry<String, JsonNode> each : parse(json).properties()) {
      JsonNode value = each.getValue();
      switch (each.getKey()) {
        case PARTITIONS -> partitions = partitions(value);
        case ORDERED -> isOrdered = isTrue(value);
        case CHANNELS -> addChannels(value, channels);
        case DeclaredSchedules.FIELD ->
            schedules = isNothing(value) ? schedules : DeclaredSchedules.read(value);
        case "schedule" -> throw HttpError.invalid("schedule: unknown; did you mean schedules?");
        default -> settings.put(each.getKey(), text(each.getKey(), value));
      }
    }
    return new DeclarationBody(
        partitions, isOrdered, checked(RuntimeSettings.TOPIC, settings, ""), channels, schedules);
  }

  /** Whether a value is absent, null or blank. As in YAML, a key may have no value. */
  private static boolean isNothing(JsonNode value) {
    boolean isBlank = value.isTextual() && value.asText().isBlank();
    return value.isMissingNode() || value.isNull() || isBlank;
  }

  private static String text(String setting, JsonNode value) {
    if (value.isContainerNode()) {
      throw HttpError.invalid(setting + ": must be a single value");
    }
    return value.isNull() ? "" : value.asText();
  }

  private static HttpError notAnObject() {
    return HttpError.invalid(
        "body: must be a JSON object such as {\"ordered\":true,\"channels\":{\"billing\":{}}}");
  }

  private static int partitions(JsonNode value) {
    int partitions = value.asText().matches("\\d{1,9}(\\.0)?") ? value.asInt() : 0;
    if (partitions < 1 || partitions > NsqdRoutes.PARTITIONS_MAX) {
      throw HttpError.invalid(PARTITIONS + ": must be 1 to " + NsqdRoutes.PARTITIONS_MAX);
    }
    return partitions;
  }

  private static boolean isTrue(JsonNode value) {
    if (!value.asText().matches("true|false")) {
      throw HttpError.invalid(ORDERED + ": must be true or false");
    }
    return value.asBoolean();
  }

  private static void addChannels(JsonNode wanted, Map<ChannelName, Map<String, String>> channels) {
    if (!wanted.isObject()) {
      Stream<String> names =
          wanted.isArray()
              ? wanted.valueStream().map(name -> text("each name in " + CHANNELS, name))
              : Stream.of(wanted.asText("").split(",")).filter(name -> !name.isBlank());
      names.forEach(name -> channels.put(channel(name.strip()), Map.of()));
      return;
    }
    for (Map.Entry<String, JsonNode> each : wanted.properties()) {
      ChannelName channel = channel(each.getKey());
      String where = CHANNELS + "." + channel + ": ";
      if (!each.getValue().isObject() && !isNothing(each.getValue())) {
        throw HttpError.invalid(where + "must be an object of settings");
      }
      Map<String, String> settings = new TreeMap<>();
      for (Map.Entry<String, JsonNode> of : each.getValue().properties()) {
        settings.put(of.getKey(), text(where + of.getKey(), of.getValue()));
      }
      if (channel.isEphemeral() && !settings.isEmpty()) {
        throw HttpError.invalid(where + "ephemeral channels have no settings");
      }
      channels.put(channel, checked(RuntimeSettings.CHANNEL, settings, where));
    }
  }

  private static ChannelName channel(String name) {
    if (!ChannelName.isValid(name)) {
      throw HttpError.invalid(CHANNELS + ": " + name + " is not a valid channel name");
    }
    return new ChannelName(name);
  }

  /** Normalizes the settings; rejects the first unknown or invalid one. */
  static Map<String, String> checked(
      RuntimeSettings known, Map<String, String> given, String where) {
    Map<String, String> checked = new TreeMap<>();
    given.forEach(
        (written, text) -> {
          String name = written.replace('_', '-');
          try {
            if (checked.put(name, known.checkGiven(name, text)) != null) {
              throw HttpError.invalid(where + name + ": must be given at most once");
            }
          } catch (SettingException invalid) {
            throw HttpError.invalid(where + invalid.getMessage());
          }
        });
    return checked;
  }

  DeclareTopic request() {
    return DeclareTopic.of(partitions, settings, channels);
  }

  /** Applies the topic's rules without changing it, and throws what the topic would. */
  void check(Optional<ConfigShown> topic) {
    if (isOrdered && topic.filter(now -> !now.hasOrderedTopic()).isPresent()) {
      throw new HttpError(409, "TOPIC_NOT_ORDERED");
    }
    DeclareTopic declaration = DeclareTopic.of(partitions, settings, configured());
    topic.ifPresentOrElse(
        existing -> DryRun.onExistingTopic(declaration, existing),
        () -> DryRun.onNewTopic(declaration, Math.max(1, partitions), isOrdered));
  }

  /** The part of {@link #check} for a new topic that takes little time even for many channels. */
  void checkEachChannel() {
    configured().forEach(DryRun::onNewChannel);
  }

  private Map<ChannelName, Map<String, String>> configured() {
    Map<ChannelName, Map<String, String>> configured = new TreeMap<>(channels);
    configured.values().removeIf(Map::isEmpty);
    return configured;
  }

  /** The query for the messages that this declaration would discard; a new topic has none. */
  PreviewSettings preview(Optional<ConfigShown> topic) {
    return topic.isEmpty()
        ? new PreviewSettings(Map.of(), Map.of())
        : new PreviewSettings(settings, configured());
  }

  /** Like {@link #changes}, with the partitions that would be added. */
  List<String> dryRun(Optional<ConfigShown> topic) {
    List<String> changes = changes(topic);
    if (topic.filter(now -> now.partitions() < partitions).isPresent()) {
      changes.add(PARTITIONS + "=" + partitions);
    }
    return changes;
  }

  /** The changes that the topic needs; empty if it already matches, ignoring partitions. */
  List<String> changes(Optional<ConfigShown> topic) {
    List<String> changes = new ArrayList<>();
    if (topic.isEmpty()) {
      changes.add("created");
    }
    addChanges("", settings, topic.map(now -> now.values(Optional.empty())), changes);
    channels.forEach(
        (channel, wanted) -> {
          if (topic.isEmpty() || !topic.get().channels().contains(channel)) {
            changes.add("channel " + channel + " created");
          }
          addChanges(
              "channel " + channel + ": ",
              wanted,
              topic.map(now -> now.values(Optional.of(channel))),
              changes);
        });
    return changes;
  }

  private static void addChanges(
      String where,
      Map<String, String> wanted,
      Optional<Map<String, String>> now,
      List<String> changes) {
    wanted.forEach(
        (name, value) -> {
          if (!value.equals(now.orElse(Map.of()).getOrDefault(name, ""))) {
            changes.add(where + name + "=" + value);
          }
        });
  }
}
