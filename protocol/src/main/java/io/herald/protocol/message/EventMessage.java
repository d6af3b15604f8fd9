package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import io.herald.common.text.Printable;
import io.herald.common.text.UntrustedJson;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * A published CloudEvent as an ordinary message. The body is stored as it was sent, and each
 * attribute becomes a header of the same name, so that filters and ordering can use it. One more
 * header tells {@link CloudEvents} how to restore the event:
 *
 * <pre>
 *   herald-event: structured                          the body is the whole event
 *   herald-event: binary specversion id source type   the body is its data, and these headers
 *                                                     are its attributes
 * </pre>
 *
 * <p>If the attributes do not fit in the headers, the body is always the whole event.
 *
 * @param isStructured whether the body is the whole event
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record EventMessage(Map<String, String> attributes, boolean isStructured, byte[] body) {
  static final String MODE = "herald-event";
  private static final String STRUCTURED = "structured";
  static final String BINARY = "binary ";

  private static final Pattern NAME = Pattern.compile("[a-z0-9]+");
  private static final List<String> REQUIRED = List.of("specversion", "id", "source", "type");
  private static final List<String> OPTIONAL =
      List.of("subject", "time", "datacontenttype", "dataschema");
  private static final int SHOWN_MAX = 40;

  /** Bounds the memory of a parsed event. No event of 64 KiB has as many members. */
  private static final int MEMBERS_MAX = 10_000;

  /** RFC 3339 allows leap seconds and any precision, which {@link OffsetDateTime} does not. */
  private static final Pattern SECONDS =
      Pattern.compile("(?<=[Tt]\\d\\d:\\d\\d):(?:[0-5]\\d|60)(?:\\.\\d+)?(?=[-+Zz])");

  /** Numbers are never converted, so their length costs nothing. */
  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .setStreamReadConstraints(
              StreamReadConstraints.builder()
                  .maxNestingDepth(CloudEvents.DEPTH_MAX + 1)
                  .maxNameLength(Integer.MAX_VALUE)
                  .maxNumberLength(Integer.MAX_VALUE)
                  .build());

  /**
   * The form in which an event is stored.
   *
   * @param headers as JSON
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Stored(String headers, byte[] body) {}

  /** An event violates CloudEvents 1.0. The message starts with the name of the invalid part. */
  public static final class Invalid extends Exception {
    private static final long serialVersionUID = 1L;

    public Invalid(String name, String problem) {
      super(Printable.of(name, SHOWN_MAX) + ": " + problem, null, false, false);
    }
  }

  /**
   * Converts an event in binary mode. A message cannot be empty, so one without data is structured.
   */
  public static EventMessage ofBinary(Map<String, String> attributes, byte[] data) throws Invalid {
    check(attributes);
    return data.length == 0
        ? new EventMessage(attributes, true, Headers.encode(attributes))
        : new EventMessage(attributes, false, data);
  }

  /** Converts an event in the structured JSON format. */
  public static EventMessage ofStructured(byte[] json) throws Invalid {
    try (JsonParser parser = JSON.createParser(text(json))) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        throw new Invalid("body", "must be a JSON object");
      }
      Map<String, String> attributes = members(parser);
      if (parser.nextToken() != null) {
        throw new Invalid("body", "must be a single event");
      }
      check(attributes);
      return new EventMessage(attributes, true, json);
    } catch (IOException malformed) {
      throw new Invalid(
          "body", "must be valid JSON in UTF-8, at most " + CloudEvents.DEPTH_MAX + " levels deep");
    }
  }

  /** Decodes strictly. A decoder is slower, so it only checks text with a replacement character. */
  private static String text(byte[] json) throws CharacterCodingException {
    String text = new String(json, UTF_8);
    return text.indexOf('\ufffd') < 0
        ? text
        : UTF_8.newDecoder().decode(ByteBuffer.wrap(json)).toString();
  }

  /** The partition key; empty if there is none. A value that is not a valid key is hashed. */
  public String key() {
    String key = attributes.getOrDefault("partitionkey", "");
    return key.isEmpty() || DedupKey.isValid(key)
        ? key
        : UUID.nameUUIDFromBytes(key.getBytes(UTF_8)).toString();
  }

  /**
   * Converts this event to a message.
   *
   * @param others the headers that the publisher has added, which must agree with the attributes
   * @param bytesMax the maximum size of all headers as JSON
   */
  public Stored store(Map<String, String> others, int bytesMax) throws Invalid {
    Map<String, String> all = new LinkedHashMap<>(attributes);
    all.put(MODE, isStructured ? STRUCTURED : BINARY + String.join(" ", attributes.keySet()));
    for (Map.Entry<String, String> other : others.entrySet()) {
      if (!all.computeIfAbsent(other.getKey(), name -> other.getValue()).equals(other.getValue())) {
        throw new Invalid(other.getKey(), "a message header has this name, but another value");
      }
    }
    byte[] json = Headers.encode(all);
    if (json.length <= bytesMax) {
      return new Stored(new String(json, UTF_8), body);
    }
    return new Stored(
        fitting(others, bytesMax), isStructured ? body : CloudEvents.withData(attributes, body));
  }

  /** The headers with the attributes that fit: the standard ones first, and short before long. */
  private String fitting(Map<String, String> others, int bytesMax) throws Invalid {
    Map<String, String> kept = new LinkedHashMap<>(others);
    kept.put(MODE, STRUCTURED);
    int room = bytesMax - Headers.encode(kept).length;
    if (room < 0) {
      throw new Invalid(MODE, "this header does not fit in --max-header-size");
    }
    List<String> names = new ArrayList<>(attributes.keySet());
    names.sort(
        Comparator.comparing((String name) -> !isStandard(name))
            .thenComparingInt(name -> name.length() + attributes.get(name).length()));
    for (String name : names) {
      int bytes = Headers.encode(Map.of(name, attributes.get(name))).length - 1; // with a comma
      if (bytes <= room && kept.putIfAbsent(name, attributes.get(name)) == null) {
        room -= bytes;
      }
    }
    return Headers.toJson(kept);
  }

  private static boolean isStandard(String name) {
    return REQUIRED.contains(name) || OPTIONAL.contains(name);
  }

  /** Reads the attributes, and checks the data without retaining it. Null means absent. */
  private static Map<String, String> members(JsonParser parser) throws IOException, Invalid {
    Map<String, String> attributes = new LinkedHashMap<>();
    Set<String> names = new HashSet<>();
    JsonToken data = null;
    for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
      JsonToken value = parser.nextToken();
      boolean isData = name.equals("data") || name.equals("data_base64");
      if (names.size() == MEMBERS_MAX) {
        throw new Invalid("body", "must have at most " + MEMBERS_MAX + " attributes");
      }
      if (!names.add(name)) {
        throw new Invalid(name, "appears twice");
      }
      if (value == JsonToken.VALUE_NULL) {
        continue;
      }
      if (!isData) {
        attributes.put(name, text(name, parser));
      } else if (data == null) {
        data = value;
        skipData(name, parser);
      } else {
        throw new Invalid("data_base64", "not allowed together with data");
      }
    }
    String type = attributes.getOrDefault("datacontenttype", "json").toLowerCase(Locale.ROOT);
    if (data != null && data != JsonToken.VALUE_STRING && !type.contains("json")) {
      throw new Invalid("data", "must be a string, because datacontenttype is not JSON");
    }
    return attributes;
  }

  private static String text(String name, JsonParser parser) throws IOException, Invalid {
    boolean isStandard = isStandard(name);
    if (isStandard
        ? !parser.hasToken(JsonToken.VALUE_STRING)
        : !parser.currentToken().isScalarValue()) {
      throw new Invalid(
          name, isStandard ? "must be a string" : "must be a string, number or boolean");
    }
    return parser.getText();
  }

  private static void skipData(String name, JsonParser parser) throws IOException, Invalid {
    if (name.equals("data")) {
      parser.skipChildren();
      return;
    }
    try {
      parser.readBinaryValue(OutputStream.nullOutputStream());
    } catch (IOException | IllegalArgumentException malformed) {
      throw new Invalid(name, "must be a base64 string");
    }
  }

  /** The attributes in the headers that {@link #store} has made. Any client can imitate those. */
  static Map<String, String> attributesIn(Map<String, String> headers) throws Invalid {
    Map<String, String> attributes = new LinkedHashMap<>();
    for (String name : headers.get(MODE).substring(BINARY.length()).split(" ", -1)) {
      if (headers.containsKey(name)) {
        attributes.put(name, headers.get(name));
      }
    }
    check(attributes);
    return attributes;
  }

  private static void check(Map<String, String> attributes) throws Invalid {
    for (String name : REQUIRED) {
      if (attributes.getOrDefault(name, "").isEmpty()) {
        throw new Invalid(name, "missing or empty");
      }
    }
    if (!attributes.get("specversion").equals("1.0")) {
      throw new Invalid("specversion", "must be 1.0");
    }
    for (Map.Entry<String, String> attribute : attributes.entrySet()) {
      String name = attribute.getKey();
      if (!NAME.matcher(name).matches() || name.equals("data")) {
        throw new Invalid(name, "a name must be lowercase letters and digits, and not data");
      }
      if (!isWellFormed(name, attribute.getValue())) {
        throw new Invalid(
            name, name.equals("time") ? "must be an RFC 3339 time" : "must be a URI reference");
      }
    }
  }

  /** Whether a value has the syntax of its attribute's type. */
  public static boolean isWellFormed(String name, String value) {
    try {
      if (name.equals("source") || name.equals("dataschema")) {
        var unused = new URI(value);
      } else if (name.equals("time")) {
        var unused = OffsetDateTime.parse(SECONDS.matcher(value).replaceFirst(""));
      }
      return true;
    } catch (URISyntaxException | DateTimeParseException malformed) {
      return false;
    }
  }
}
