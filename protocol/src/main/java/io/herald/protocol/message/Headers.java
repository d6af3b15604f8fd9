package io.herald.protocol.message;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.protocol.text.UntrustedJson;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Message headers: key-value pairs that accompany the body. A message's headers are a JSON object,
 * which is stored and delivered exactly as published. Most messages have none. Offsets are
 * partition offsets, or zero-based indexes until offsets have been assigned. Immutable.
 *
 * @param jsonByOffset the headers by offset, omitting messages that have none
 * @param sizeBytes approximate memory usage
 */
public record Headers(NavigableMap<Long, String> jsonByOffset, int sizeBytes) {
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
    ALWAYS
  }

  /** Maximum size of a message's headers, because Youzan's clients read a two-byte length. */
  public static final int BYTES_MAX = 0xffff;

  /** Approximate memory for the headers of one message in addition to their text. */
  private static final int OVERHEAD_BYTES = 110;

  private static final byte[] NO_BYTES = {};

  private static final Pattern TRACEPARENT = Pattern.compile("[0-9a-f]{2}-([0-9a-f]{32})-");

  private static final JsonFactory JSON = UntrustedJson.factory();

  private static final ObjectMapper MAPPER =
      new ObjectMapper(JSON).enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  public Headers(NavigableMap<Long, String> jsonByOffset) {
    this(
        jsonByOffset,
        jsonByOffset.values().stream().mapToInt(json -> OVERHEAD_BYTES + json.length()).sum());
  }

  /** The headers of the message at offset 0; none if the JSON is empty. */
  public static Headers ofFirst(String json) {
    return json.isEmpty() ? NONE : new Headers(new TreeMap<>(Map.of(0L, json)));
  }

  public boolean isEmpty() {
    return sizeBytes == 0; // called for every message
  }

  /** The headers of a message as JSON; empty if it has none. */
  public String of(long offset) {
    return isEmpty() ? "" : jsonByOffset.getOrDefault(offset, "");
  }

  /** The headers of the messages in {@code [from, to)}. */
  public Headers within(long from, long to) {
    NavigableMap<Long, String> some = jsonByOffset.subMap(from, true, to, false);
    return some.isEmpty() ? NONE : new Headers(new TreeMap<>(some));
  }

  /** The same headers with {@code distance} added to each offset. */
  public Headers shifted(long distance) {
    if (isEmpty() || distance == 0) {
      return this;
    }
    NavigableMap<Long, String> moved = new TreeMap<>();
    jsonByOffset.forEach((offset, json) -> moved.put(offset + distance, json));
    return new Headers(moved, sizeBytes);
  }

  /** Collects the headers of several messages. */
  public static final class Builder {
    private final NavigableMap<Long, String> jsonByOffset = new TreeMap<>();
    private int sizeBytes;

    /** Adds headers, with {@code distance} added to each offset. */
    public void add(Headers more, long distance) {
      if (!more.isEmpty()) {
        more.jsonByOffset.forEach((offset, json) -> jsonByOffset.put(offset + distance, json));
        sizeBytes += more.sizeBytes();
      }
    }

    public int sizeBytes() {
      return sizeBytes;
    }

    /** The collected headers; the builder must not be used afterward. */
    public Headers build() {
      return sizeBytes == 0 ? NONE : new Headers(jsonByOffset, sizeBytes);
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
    try {
      JsonNode read = MAPPER.readTree(json);
      if (!read.isObject() && !read.isNull()) {
        throw new IllegalArgumentException("headers must be a JSON object");
      }
      for (Map.Entry<String, JsonNode> field : read.properties()) {
        JsonNode value = field.getValue();
        byName.put(field.getKey(), value.isValueNode() ? value.asText() : value.toString());
      }
      return byName;
    } catch (JsonProcessingException broken) {
      throw new IllegalArgumentException("headers must be a JSON object", broken);
    }
  }

  /** The ID of the trace that a message belongs to (W3C Trace Context); empty = none. */
  public static String traceId(Map<String, String> byName) {
    Matcher parent = TRACEPARENT.matcher(byName.getOrDefault("traceparent", ""));
    return parent.lookingAt() ? parent.group(1) : "";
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
