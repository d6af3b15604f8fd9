package io.herald.tools.step;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step.RejectedException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** Reads and writes bodies as JSON objects. Numbers keep all their digits. */
public final class JsonBody {
  /** The field for a body that is not a JSON object. */
  static final String TEXT_FIELD = "message";

  /** Matches the start of an object, even after a byte order mark or in UTF-16. */
  private static final Pattern OBJECT_START =
      Pattern.compile("[\\x00-\\x20\\uFEFF\\uFFFD]*+\\{[\\x00-\\x20]*+\"");

  /** A token takes up to 50 bytes of heap, so a large message of tiny objects could fill it. */
  private static final int TOKENS_MAX = 1 << 20;

  /** Escaping can make a string up to six times as long. */
  private static final int BYTES_MAX = 32 << 20;

  private static final ObjectMapper JSON =
      JsonMapper.builder(
              JsonFactory.builder()
                  .streamReadConstraints(
                      StreamReadConstraints.builder().maxTokenCount(TOKENS_MAX).build())
                  .build())
          .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .disable(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES)
          .build();

  private static final ObjectReader LENIENT = JSON.readerFor(JsonNode.class);
  private static final ObjectReader STRICT =
      LENIENT.with(DeserializationFeature.FAIL_ON_READING_DUP_TREE_KEY);

  private JsonBody() {}

  /**
   * The object, or null if the body is something else. Bytes that are not UTF-8 are read as U+FFFD,
   * so the object may replace the body only if {@link #isUtf8}.
   */
  public static ObjectNode find(Item item) {
    return find(item, LENIENT);
  }

  private static ObjectNode find(Item item, ObjectReader reader) {
    byte[] body = item.body();
    int at = 0;
    while (at < body.length && body[at] <= ' ' && body[at] >= 0) {
      at++;
    }
    if (at == body.length || body[at] != '{') {
      return null; // avoids an exception for plain text lines
    }
    try {
      JsonNode node = isUtf8(item) ? reader.readValue(body) : reader.readValue(item.text());
      return node instanceof ObjectNode object ? object : null;
    } catch (IOException e) {
      return null;
    }
  }

  /**
   * Returns the object for steps that remove fields, which must not forward content that they
   * cannot inspect.
   */
  static ObjectNode require(Item item) throws RejectedException {
    requireUtf8(item);
    ObjectNode object = item.isWrapped() ? null : find(item);
    if (object == null) {
      throw new RejectedException("the message is not a JSON object");
    }
    return object;
  }

  /**
   * Returns the object for steps that filter messages by their fields; null for plain text.
   *
   * @param paths the fields that the step looks at
   * @throws RejectedException if the message is malformed JSON, or has two values for a key on a
   *     path
   */
  static ObjectNode unambiguous(Item item, List<JsonPath> paths) throws RejectedException {
    ObjectNode unique = find(item, STRICT); // so most messages are parsed once
    ObjectNode object = unique == null ? find(item) : unique;
    if (object == null || item.isWrapped()) {
      String text = object == null ? item.text() : object.path(TEXT_FIELD).asText();
      if (OBJECT_START.matcher(text).lookingAt()) {
        throw new RejectedException("the message is not valid JSON");
      }
    } else if (unique == null && repeatsAny(item.text(), paths)) {
      throw new RejectedException("the message has two values for a field of the filter");
    }
    return object;
  }

  private static boolean repeatsAny(String body, List<JsonPath> paths) {
    Set<String> seen = new HashSet<>();
    try (JsonParser parser = JSON.createParser(body)) {
      for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
        String key = parser.currentName();
        if (token == JsonToken.FIELD_NAME
            && paths.stream().anyMatch(path -> path.mayUse(key))
            && !seen.add(parser.getParsingContext().pathAsPointer().toString())) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Whether decoding the body replaces none of its bytes. */
  public static boolean isUtf8(Item item) {
    String text = item.text();
    return text.indexOf('\uFFFD') < 0 || Arrays.equals(text.getBytes(UTF_8), item.body());
  }

  static void requireUtf8(Item item) throws RejectedException {
    if (!isUtf8(item)) {
      throw new RejectedException("the message is not UTF-8; set the --encoding of its input");
    }
  }

  /**
   * An object with this text in its {@link #TEXT_FIELD}, where bytes above 127 stay as they are.
   */
  static byte[] wrapping(byte[] text) {
    byte[] json = bytes(Map.of(TEXT_FIELD, new String(text, ISO_8859_1)));
    return new String(json, UTF_8).getBytes(ISO_8859_1);
  }

  /** Appends fields to the bytes of an object that is not empty, without decoding them. */
  static byte[] extended(byte[] object, ObjectNode fields) {
    if (fields.isEmpty()) {
      return object;
    }
    int end = object.length - 1;
    while (object[end] != '}') {
      end--;
    }
    byte[] more = bytes(fields);
    more[0] = ',';
    return ByteBuffer.allocate(end + more.length).put(object, 0, end).put(more).array();
  }

  static ObjectNode empty() {
    return JSON.createObjectNode();
  }

  /**
   * Writes JSON.
   *
   * @throws IllegalArgumentException if the result exceeds 32 MiB
   */
  public static byte[] bytes(Object object) {
    ByteArrayOutputStream json =
        new ByteArrayOutputStream() {
          @Override
          public synchronized void write(byte[] bytes, int from, int length) {
            if (length > BYTES_MAX - count) {
              throw new IllegalArgumentException("the JSON is larger than 32 MiB");
            }
            super.write(bytes, from, length);
          }
        };
    try {
      JSON.writeValue(json, object);
      return json.toByteArray();
    } catch (IOException e) {
      // Omit the cause, because the pipe treats an IOException as an unreachable destination.
      throw new IllegalArgumentException("cannot write JSON: " + e.getMessage());
    }
  }
}
