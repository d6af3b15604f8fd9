package io.herald.protocol.message;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.text.UntrustedJson;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What accompanies the bodies of some messages: their headers, partition keys and timestamps. A
 * message's headers are a JSON object, which is stored and delivered exactly as published. Most
 * messages have none of these. Offsets are partition offsets, or zero-based indexes until offsets
 * have been assigned. Immutable.
 *
 * @param jsonByOffset the headers by offset, omitting messages that have none
 * @param keys the partition keys that the publishers specified
 * @param timestamps the timestamps that the publishers specified
 * @param origins the publish times and attempts of restored messages
 * @param sizeBytes approximate memory usage
 */
public record Headers(
    NavigableMap<Long, String> jsonByOffset,
    PartitionKeys keys,
    Timestamps timestamps,
    Origins origins,
    int sizeBytes) {
  public static final Headers NONE = new Headers(Collections.emptyNavigableMap());

  /** The form in which a consumer receives headers. */
  public enum Layout {
    NONE,
    /**
     * Only messages that have headers include a header field (Herald, {@code headers} in IDENTIFY).
     */
    IF_ANY,
    /**
     * Every message has a field for headers, which may be empty (Youzan's NSQ, {@code
     * extend_support}).
     */
    ALWAYS,
    /** Like {@link #IF_ANY}, with the partition key, if any (Herald, {@code partition_keys}). */
    WITH_KEY,
    /** No headers, and a binary ID that ends with the trace ID (Youzan's NSQ). */
    BINARY,
    /** Like {@link #BINARY}, with the field of {@link #ALWAYS}. */
    BINARY_HEADERS,
    /** Like {@link #BINARY}, with the message's position before its body. */
    POSITION,
    /** Like {@link #POSITION}, with the field of {@link #ALWAYS} before the position. */
    POSITION_HEADERS;

    /** The layout for Youzan's forms of SUB, for a client that has negotiated this one. */
    public Layout binary(boolean withPosition) {
      if (this == NONE) {
        return withPosition ? POSITION : BINARY;
      }
      return withPosition ? POSITION_HEADERS : BINARY_HEADERS;
    }

    boolean hasHeaders() {
      return this != NONE && this != BINARY && this != POSITION;
    }

    boolean hasBinaryId() {
      return this == BINARY || this == BINARY_HEADERS || hasPosition();
    }

    boolean hasPosition() {
      return this == POSITION || this == POSITION_HEADERS;
    }
  }

  /** The header in which Youzan's clients send a trace ID, as an unsigned decimal number. */
  public static final String YOUZAN_TRACE_ID = "##trace_id";

  /** The header that names a message's publisher, in place of the client that sent it. */
  public static final String PUBLISHER = "herald-publisher";

  /** The header with the time of a schedule's occurrence, in UTC and RFC 3339. */
  public static final String SCHEDULED_AT = "herald-scheduled-at";

  /** The header that sends a message to its topic's overflow, if its value is {@link #LOW}. */
  public static final String PRIORITY = "priority";

  public static final String LOW = "low";

  /** Maximum size of a message's headers, because Youzan's clients read a two-byte length. */
  public static final int BYTES_MAX = 0xffff;

  /** Approximate memory for the headers of one message in addition to their text. */
  private static final int OVERHEAD_BYTES = 110;

  private static final byte[] NO_BYTES = {};

  private static final Pattern TRACEPARENT = Pattern.compile("[0-9a-f]{2}-([0-9a-f]{32})-");

  private static final JsonFactory JSON = UntrustedJson.factory();

  private static final ObjectMapper MAPPER = new ObjectMapper(JSON);

  /** Headers of messages without partition keys. */
  public Headers(NavigableMap<Long, String> jsonByOffset) {
    this(jsonByOffset, PartitionKeys.NONE);
  }

  public Headers(NavigableMap<Long, String> jsonByOffset, PartitionKeys keys) {
    this(
        jsonByOffset,
        keys,
        Timestamps.NONE,
        Origins.NONE,
        jsonByOffset.values().stream().mapToInt(json -> OVERHEAD_BYTES + json.length()).sum()
            + keys.sizeBytes());
  }

  /** The headers of the message at offset 0; none if the JSON is empty. */
  public static Headers ofFirst(String json) {
    return ofAll(json, 1);
  }

  /** The same headers for the first {@code count} messages; none if the JSON is empty. */
  public static Headers ofAll(String json, int count) {
    if (json.isEmpty()) {
      return NONE;
    }
    NavigableMap<Long, String> all = new TreeMap<>();
    for (long offset = 0; offset < count; offset++) {
      all.put(offset, json);
    }
    return new Headers(all);
  }

  /**
   * These headers, with one partition key for the first {@code count} messages, unless it is empty
   * or the messages have their own.
   */
  public Headers withKey(String key, int count) {
    if (key.isEmpty() || !keys.isEmpty()) {
      return this;
    }
    PartitionKeys all = new PartitionKeys(List.of(new PartitionKeys.Run(0, count, key)));
    return new Headers(jsonByOffset, all, timestamps, origins, sizeBytes + all.sizeBytes());
  }

  /** These headers and keys, with other timestamps. */
  public Headers with(Timestamps all) {
    return all.isEmpty() && timestamps.isEmpty()
        ? this
        : new Headers(
            jsonByOffset, keys, all, origins, sizeBytes - timestamps.sizeBytes() + all.sizeBytes());
  }

  /** These headers, keys and timestamps, with other origins. */
  public Headers with(Origins all) {
    return all.isEmpty() && origins.isEmpty()
        ? this
        : new Headers(
            jsonByOffset, keys, timestamps, all, sizeBytes - origins.sizeBytes() + all.sizeBytes());
  }

  /** Whether no message has headers, a partition key, its own timestamp or an origin. */
  public boolean isEmpty() {
    return sizeBytes == 0; // called for every message
  }

  /** The headers of a message as JSON; empty if it has none. */
  public String of(long offset) {
    return jsonByOffset.isEmpty() ? "" : jsonByOffset.getOrDefault(offset, "");
  }

  /** The partition key of a message; empty if it has none. */
  public String keyOf(long offset) {
    return keys.of(offset);
  }

  /** The headers and keys of the messages in {@code [from, to)}. */
  public Headers within(long from, long to) {
    if (isEmpty()) {
      return NONE;
    }
    PartitionKeys someKeys = keys.within(from, to);
    Headers some =
        jsonByOffset.isEmpty()
            ? new Headers(
                jsonByOffset, someKeys, Timestamps.NONE, Origins.NONE, someKeys.sizeBytes())
            : new Headers(new TreeMap<>(jsonByOffset.subMap(from, true, to, false)), someKeys);
    some = some.with(timestamps.within(from, to)).with(origins.within(from, to));
    return some.isEmpty() ? NONE : some;
  }

  /** The same headers and keys with {@code distance} added to each offset. */
  public Headers shifted(long distance) {
    if (isEmpty() || distance == 0) {
      return this;
    }
    Builder moved = new Builder();
    moved.add(this, distance);
    return moved.build();
  }

  /** Collects the headers and keys of several messages, in the order of their offsets. */
  public static final class Builder {
    private final NavigableMap<Long, String> jsonByOffset = new TreeMap<>();
    private PartitionKeys.Builder keys; // null until a message has a key
    private Timestamps.Builder timestamps; // null until a message has one
    private Origins.Builder origins; // null until a message has one
    private int jsonBytes;

    /** Adds headers and keys, with {@code distance} added to each offset. */
    public void add(Headers more, long distance) {
      if (more.isEmpty()) {
        return;
      }
      more.jsonByOffset.forEach((offset, json) -> jsonByOffset.put(offset + distance, json));
      jsonBytes +=
          more.sizeBytes
              - more.keys.sizeBytes()
              - more.timestamps.sizeBytes()
              - more.origins.sizeBytes();
      for (PartitionKeys.Run run : more.keys.runs()) {
        keys = keys == null ? new PartitionKeys.Builder() : keys;
        keys.add(run.from() + distance, run.to() + distance, run.key());
      }
      for (Timestamps.Run run : more.timestamps.runs()) {
        timestamps = timestamps == null ? new Timestamps.Builder() : timestamps;
        timestamps.add(run.from() + distance, run.to() + distance, run.firstNanos());
      }
      if (!more.origins.isEmpty()) {
        origins = origins == null ? new Origins.Builder() : origins;
        more.origins
            .runs()
            .forEach(run -> origins.add(run.from() + distance, run.to() + distance, run.first()));
      }
    }

    public int sizeBytes() {
      return jsonBytes
          + (keys == null ? 0 : keys.sizeBytes())
          + (timestamps == null ? 0 : timestamps.sizeBytes())
          + (origins == null ? 0 : origins.sizeBytes());
    }

    /** The collected headers and keys; the builder must not be used afterward. */
    public Headers build() {
      int sizeBytes = sizeBytes();
      return sizeBytes == 0
          ? NONE
          : new Headers(
              jsonByOffset,
              keys == null ? PartitionKeys.NONE : keys.build(),
              timestamps == null ? Timestamps.NONE : timestamps.build(),
              origins == null ? Origins.NONE : origins.build(),
              sizeBytes);
    }
  }

  /**
   * Whether a message's JSON contains any headers. Faster than {@link #parse}.
   *
   * @throws IllegalArgumentException if this is not a JSON object
   */
  public static boolean isAny(String json) {
    try (JsonParser parser = JSON.createParser(json)) {
      JsonToken first = parser.nextToken();
      boolean isAny = first == JsonToken.START_OBJECT && parser.nextToken() != JsonToken.END_OBJECT;
      while (!parser.getParsingContext().inRoot()) {
        parser.nextToken();
      }
      boolean isObject = first == JsonToken.START_OBJECT || first == JsonToken.VALUE_NULL;
      if ((first != null && !isObject) || parser.nextToken() != null) {
        throw new IllegalArgumentException("headers must be a JSON object");
      }
      return isAny;
    } catch (IOException broken) {
      throw new IllegalArgumentException("headers must be a JSON object", broken);
    }
  }

  /**
   * Parses a message's headers into key-value pairs. Non-string values are converted to strings.
   *
   * @throws IllegalArgumentException if this is not a JSON object
   */
  public static Map<String, String> parse(String json) {
    Map<String, String> byName = new LinkedHashMap<>();
    if (json.isEmpty()) {
      return byName;
    }
    try (JsonParser parser = JSON.createParser(json)) {
      JsonToken first = parser.nextToken();
      while (first == JsonToken.START_OBJECT && parser.nextToken() == JsonToken.FIELD_NAME) {
        String name = parser.currentName();
        boolean isString = parser.nextToken() == JsonToken.VALUE_STRING;
        byName.put(name, isString ? parser.getText() : asText(MAPPER.readTree(parser)));
      }
      boolean isObject = first == JsonToken.START_OBJECT || first == JsonToken.VALUE_NULL;
      if (!isObject || parser.nextToken() != null) {
        throw new IllegalArgumentException("headers must be a JSON object");
      }
      return byName;
    } catch (IOException broken) {
      throw new IllegalArgumentException("headers must be a JSON object", broken);
    }
  }

  private static String asText(JsonNode value) {
    return value.isValueNode() ? value.asText() : value.toString();
  }

  /**
   * The value of one header as text; empty unless it is a string, a number or a boolean. Faster
   * than {@link #parse}.
   */
  public static String valueIn(String json, String name) {
    if (json.isEmpty()) {
      return "";
    }
    try (JsonParser parser = JSON.createParser(json)) {
      boolean isObject = parser.nextToken() == JsonToken.START_OBJECT;
      while (isObject && parser.nextToken() == JsonToken.FIELD_NAME) {
        boolean isWanted = parser.currentName().equals(name);
        JsonToken value = parser.nextToken();
        if (isWanted) {
          return value.isScalarValue() && value != JsonToken.VALUE_NULL ? parser.getText() : "";
        }
        parser.skipChildren();
      }
      return "";
    } catch (IOException notJson) {
      return "";
    }
  }

  /** Adds {@link #PUBLISHER} to a message's headers, unless they have it or lack the room. */
  public static String withPublisher(String json, String name) {
    if (name.isEmpty() || !valueIn(json, PUBLISHER).isEmpty()) {
      return json;
    }
    String named = toJson(Map.of(PUBLISHER, name));
    if (isAny(json)) { // the other headers stay exactly as they were published
      named = named.substring(0, named.length() - 1) + "," + json.substring(json.indexOf('{') + 1);
    }
    return named.getBytes(StandardCharsets.UTF_8).length <= BYTES_MAX ? named : json;
  }

  /** Whether a message's headers include {@code priority=low}. */
  private static boolean isLowPriority(String json) {
    return json.contains(PRIORITY) && valueIn(json, PRIORITY).equals(LOW);
  }

  /** Whether all of the {@code count} messages have the header {@code priority=low}. */
  public boolean areLowPriority(int count) {
    if (jsonByOffset.size() < count) {
      return false;
    }
    String checked = null; // neighbors usually have the same headers
    for (String json : jsonByOffset.values()) {
      if (!json.equals(checked) && !isLowPriority(json)) {
        return false;
      }
      checked = json;
    }
    return true;
  }

  /** The ID of the trace that a message belongs to (W3C Trace Context); empty = none. */
  public static String traceId(Map<String, String> byName) {
    Matcher parent = TRACEPARENT.matcher(byName.getOrDefault("traceparent", ""));
    return parent.lookingAt() ? parent.group(1) : "";
  }

  /** The value of {@link #YOUZAN_TRACE_ID} in a message's headers; empty if there is none. */
  public static OptionalLong youzanTraceId(String json) {
    if (!json.contains(YOUZAN_TRACE_ID)) { // the common case
      return OptionalLong.empty();
    }
    try {
      return OptionalLong.of(Long.parseUnsignedLong(parse(json).getOrDefault(YOUZAN_TRACE_ID, "")));
    } catch (IllegalArgumentException noNumber) {
      return OptionalLong.empty();
    }
  }

  /** Serializes key-value pairs as JSON; empty if there are none. */
  public static String toJson(Map<String, String> byName) {
    return new String(encode(byName), StandardCharsets.UTF_8);
  }

  public static byte[] encode(Map<String, String> byName) {
    try {
      return byName.isEmpty() ? NO_BYTES : MAPPER.writeValueAsBytes(byName);
    } catch (JsonProcessingException impossible) {
      throw new IllegalStateException(impossible);
    }
  }
}
