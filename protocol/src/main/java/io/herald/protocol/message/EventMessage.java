package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.herald.protocol.text.Printable;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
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
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record EventMessage(Map<String, String> headers, byte[] body) {
  static final String MODE = "herald-event";
  private static final String STRUCTURED = "structured";
  static final String BINARY = "binary ";

  private static final Pattern NAME = Pattern.compile("[a-z0-9]+");
  private static final List<String> REQUIRED = List.of("specversion", "id", "source", "type");
  private static final List<String> OPTIONAL =
      List.of("subject", "time", "datacontenttype", "dataschema");
  private static final int SHOWN_MAX = 40;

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
        ? of(attributes, STRUCTURED, Headers.encode(attributes))
        : of(attributes, BINARY + String.join(" ", attributes.keySet()), data);
  }

  /** Converts an event in the structured JSON format. */
  public static EventMessage ofStructured(byte[] json) throws Invalid {
    try (JsonParser parser =
        CloudEvents.JSON.createParser(
            new InputStreamReader(new ByteArrayInputStream(json), UTF_8.newDecoder()))) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        throw new Invalid("body", "must be a JSON object");
      }
      Map<String, String> attributes = members(parser);
      if (parser.nextToken() != null) {
        throw new Invalid("body", "must be a single event");
      }
      check(attributes);
      return of(attributes, STRUCTURED, json);
    } catch (IOException malformed) {
      throw new Invalid(
          "body", "must be valid JSON in UTF-8, at most " + CloudEvents.DEPTH_MAX + " levels deep");
    }
  }

  private static EventMessage of(Map<String, String> attributes, String mode, byte[] body) {
    Map<String, String> headers = new LinkedHashMap<>(attributes);
    headers.put(MODE, mode);
    return new EventMessage(headers, body);
  }

  /** Reads the attributes, and checks the data without retaining it. Null means absent. */
  private static Map<String, String> members(JsonParser parser) throws IOException, Invalid {
    Map<String, String> attributes = new LinkedHashMap<>();
    Set<String> names = new HashSet<>();
    JsonToken data = null;
    long length = 0;
    for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
      JsonToken value = parser.nextToken();
      boolean isData = name.equals("data") || name.equals("data_base64");
      length += name.length() + (isData ? 0L : parser.getTextLength());
      if (length > Headers.BYTES_MAX) {
        throw new Invalid("attributes", "larger than --max-header-size");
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
    boolean isStandard = REQUIRED.contains(name) || OPTIONAL.contains(name);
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

  /**
   * The attributes in the headers that {@link #ofBinary} has made. Any client can imitate those.
   */
  static Map<String, String> attributes(Map<String, String> headers) throws Invalid {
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
      try {
        if (isUri(name)) {
          var unused = new URI(attribute.getValue());
        } else if (name.equals("time")) {
          var unused = OffsetDateTime.parse(attribute.getValue());
        }
      } catch (URISyntaxException | DateTimeParseException malformed) {
        throw new Invalid(
            name, isUri(name) ? "must be a URI reference" : "must be an RFC 3339 time");
      }
    }
  }

  /** Whether the attribute with this name is a URI. */
  public static boolean isUri(String name) {
    return name.equals("source") || name.equals("dataschema");
  }
}
