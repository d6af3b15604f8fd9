package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.StreamReadConstraints;
import io.herald.common.text.UntrustedJson;
import io.herald.protocol.name.TopicName;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.regex.Pattern;

/**
 * Wraps the messages of a topic in CloudEvents 1.0 events, in the structured JSON format, so that
 * clients without header support can read headers and keys. Thread-safe.
 *
 * <pre>
 *   {"specversion":"1.0","id":"000015c579c3f000","source":"/topics/orders",
 *    "type":"io.herald.message","time":"2026-11-26T13:00:00.123Z","partitionkey":"alice",
 *    "tenant":"shop","datacontenttype":"application/json","data":{"order":17}}
 * </pre>
 *
 * <p>A header becomes an attribute of the same name, without the characters that CloudEvents does
 * not allow. If any header is renamed or cannot be an attribute, {@code headers} has all of them as
 * JSON text. The data is at most a third larger than the body, unless the body is short.
 *
 * <p>An {@link EventMessage} is not wrapped, but delivered as the event that was published.
 */
public final class CloudEvents {
  private static final String TYPE = "io.herald.message";

  /** Generous size of the attributes of a message without headers. */
  private static final int ATTRIBUTES_BYTES = 320;

  private static final int NAME_LENGTH_MAX = 20;
  private static final Pattern NOT_IN_NAME = Pattern.compile("[^a-z0-9]");

  /**
   * Names that a header must not take. The last five would break the JavaScript SDK, which copies
   * attributes onto its event object.
   */
  private static final Set<String> RESERVED =
      Set.of(
          ("specversion id source time datacontenttype dataschema data partitionkey headers"
                  + " schemaurl datacontentencoding validate emit constructor")
              .split(" ", -1));

  /** Text up to this size is never base64-encoded, however much escaping it needs. */
  private static final int SHORT_BYTES = 1024;

  /** Deeper JSON is sent as text, because it would overflow the stack of a consumer's parser. */
  static final int DEPTH_MAX = 200;

  /** The types that all SDKs read as JSON. The Java SDK fails on a {@code vnd.api+json} object. */
  private static final Pattern JSON_TYPE =
      Pattern.compile("(application|text)/([a-z]+\\+)?json(;.*)?");

  private static final Pattern TEXT_TYPE =
      Pattern.compile("(?i)(?!.*json)(text/[^;]+|[^;]+[/+]xml)(; *charset=\"?utf-8\"?)?");

  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .setStreamReadConstraints(
              StreamReadConstraints.builder().maxNestingDepth(DEPTH_MAX).build());

  private final String source;

  public CloudEvents(TopicName topic) {
    this.source = "/topics/" + topic.value();
  }

  /** Estimates the size of an event, given the bytes of the message's frame and headers. */
  public static long estimateBytes(long messageBytes) {
    return ATTRIBUTES_BYTES + 2 * messageBytes;
  }

  /**
   * Copies frames, replacing each body with its event.
   *
   * @param firstOffset the offset of the message whose frame is at {@code from}
   * @param isDeadLetter by offset. A dead letter has the headers of its message, but another body
   */
  public byte[] wrap(
      byte[] frames,
      int from,
      int count,
      long firstOffset,
      Headers headers,
      LongPredicate isDeadLetter) {
    byte[][] events = new byte[count][];
    int size = 0;
    for (int n = 0, at = from; n < count; n++, at = MessageFrame.next(frames, at)) {
      long offset = firstOffset + n;
      Map<String, String> byName = Headers.parse(headers.of(offset));
      byte[] published =
          byName.containsKey(EventMessage.MODE) && !isDeadLetter.test(offset)
              ? published(frames, at, byName)
              : null;
      events[n] = published != null ? published : event(frames, at, byName, headers.keyOf(offset));
      size += MessageFrame.HEADER_BYTES + events[n].length;
    }
    ByteBuffer wrapped = ByteBuffer.allocate(size);
    for (int n = 0, at = from; n < count; n++, at = MessageFrame.next(frames, at)) {
      int rest = MessageFrame.HEADER_BYTES - Integer.BYTES; // the frame's head after its size
      wrapped.putInt(rest + events[n].length).put(frames, at + Integer.BYTES, rest).put(events[n]);
    }
    return wrapped.array();
  }

  /** Restores a published event; null if the message only claims to be one. */
  private static byte[] published(byte[] frames, int at, Map<String, String> headers) {
    byte[] body =
        Arrays.copyOfRange(frames, at + MessageFrame.HEADER_BYTES, MessageFrame.next(frames, at));
    try {
      return headers.get(EventMessage.MODE).startsWith(EventMessage.BINARY)
          ? withData(EventMessage.attributesIn(headers), body)
          : EventMessage.ofStructured(body).body();
    } catch (EventMessage.Invalid imitation) {
      return null;
    }
  }

  /** An event in the JSON format, given the parts of one in binary mode. */
  static byte[] withData(Map<String, String> attributes, byte[] data) {
    byte[] head = members(attributes, false).append(',').toString().getBytes(UTF_8);
    CharBuffer text = decode(data, 0, data.length);
    boolean isJson = text != null && isJson(text);
    if (isJson && Arrays.mismatch(head, data) == head.length) {
      return data; // a pipe has copied it, with its headers, from a channel with an envelope
    }
    // Data without a type is base64, because a reader would otherwise add application/json.
    String type = attributes.getOrDefault("datacontenttype", "");
    ByteArrayOutputStream out = new ByteArrayOutputStream(head.length + data.length);
    out.writeBytes(head);
    if (isJson && JSON_TYPE.matcher(type).matches()) {
      writeJson(data, 0, data.length, out);
    } else if (isCompactText(text, data.length) && TEXT_TYPE.matcher(type).matches()) {
      writeText(text, out);
    } else {
      writeBase64(data, 0, data.length, out);
    }
    out.write('}');
    return out.toByteArray();
  }

  private byte[] event(byte[] frames, int at, Map<String, String> headers, String key) {
    Map<String, String> attributes = new LinkedHashMap<>();
    attributes.put("specversion", "1.0");
    attributes.put("id", MessageId.toString(MessageFrame.id(frames, at)));
    attributes.put("source", source);
    attributes.put("type", TYPE);
    attributes.put(
        "time", Instant.ofEpochSecond(0, MessageFrame.timestampNanos(frames, at)).toString());
    if (!key.isEmpty()) {
      attributes.put("partitionkey", key);
    }
    if (!headers.isEmpty()) {
      attributes.putAll(attributesOf(headers));
    }
    int from = at + MessageFrame.HEADER_BYTES;
    int length = MessageFrame.next(frames, at) - from;
    ByteArrayOutputStream out = new ByteArrayOutputStream(ATTRIBUTES_BYTES + length);
    out.writeBytes(members(attributes, false).append(',').toString().getBytes(UTF_8));
    writeData(frames, from, length, out);
    out.write('}');
    return out.toByteArray();
  }

  /** Converts headers to attributes. A header that keeps its name takes precedence. */
  private static Map<String, String> attributesOf(Map<String, String> headers) {
    Map<String, String> attributes = new LinkedHashMap<>();
    headers.forEach(
        (original, value) -> {
          String name = NOT_IN_NAME.matcher(original.toLowerCase(Locale.ROOT)).replaceAll("");
          if (isAllowed(name, value) && (name.equals(original) || !attributes.containsKey(name))) {
            attributes.put(name, value);
          }
        });
    if (!attributes.equals(headers)) {
      attributes.put("headers", members(headers, true).append('}').toString());
    }
    return attributes;
  }

  private static boolean isAllowed(String name, String value) {
    boolean needsValue = name.equals("type") || name.equals("subject");
    return !name.isEmpty()
        && name.length() <= NAME_LENGTH_MAX
        && !RESERVED.contains(name)
        && !(needsValue && value.isBlank())
        && value.codePoints().noneMatch(CloudEvents::isForbidden);
  }

  /** Whether CloudEvents forbids a character in attributes: controls and noncharacters. */
  private static boolean isForbidden(int point) {
    return Character.isISOControl(point)
        || Character.getType(point) == Character.SURROGATE
        || (point >= 0xfdd0 && point <= 0xfdef)
        || (point & 0xfffe) == 0xfffe;
  }

  /** Writes a JSON object without its closing brace. */
  private static StringBuilder members(Map<String, String> values, boolean isAscii) {
    StringBuilder json = new StringBuilder(ATTRIBUTES_BYTES).append('{');
    values.forEach(
        (name, value) -> {
          quote(name, isAscii, json.length() > 1 ? json.append(',') : json);
          quote(value, isAscii, json.append(':'));
        });
    return json;
  }

  private static void quote(CharSequence text, boolean isAscii, StringBuilder json) {
    json.append('"');
    for (int n = 0; n < text.length(); n++) {
      char each = text.charAt(n);
      if (each == '"' || each == '\\') {
        json.append('\\').append(each);
      } else if (each == '\n' || each == '\r' || each == '\t') {
        json.append(each == '\n' ? "\\n" : each == '\r' ? "\\r" : "\\t");
      } else if (each < ' ' || (isAscii && each > '~')) {
        json.append("\\u").append(HexFormat.of().toHexDigits(each));
      } else {
        json.append(each);
      }
    }
    json.append('"');
  }

  private static void writeData(byte[] array, int from, int length, ByteArrayOutputStream out) {
    CharBuffer text = decode(array, from, length);
    if (text != null && isJson(text)) {
      out.writeBytes("\"datacontenttype\":\"application/json\",".getBytes(UTF_8));
      writeJson(array, from, length, out);
    } else if (isCompactText(text, length)) {
      out.writeBytes("\"datacontenttype\":\"text/plain\",".getBytes(UTF_8));
      writeText(text, out);
    } else {
      out.writeBytes("\"datacontenttype\":\"application/octet-stream\",".getBytes(UTF_8));
      writeBase64(array, from, length, out);
    }
  }

  private static boolean isCompactText(CharBuffer text, int bytes) {
    return text != null && (bytes <= SHORT_BYTES || escapeBytes(text) <= bytes / 3);
  }

  private static void writeJson(byte[] array, int from, int length, ByteArrayOutputStream out) {
    out.writeBytes("\"data\":".getBytes(UTF_8));
    out.write(array, from, length);
  }

  private static void writeText(CharBuffer text, ByteArrayOutputStream out) {
    StringBuilder json = new StringBuilder("\"data\":");
    quote(text, false, json);
    out.writeBytes(json.toString().getBytes(UTF_8));
  }

  private static void writeBase64(byte[] array, int from, int length, ByteArrayOutputStream out) {
    out.writeBytes("\"data_base64\":\"".getBytes(UTF_8));
    ByteBuffer encoded = Base64.getEncoder().encode(ByteBuffer.wrap(array, from, length));
    out.write(encoded.array(), encoded.arrayOffset(), encoded.limit());
    out.write('"');
  }

  /** The body as text; null if it is not UTF-8. */
  private static CharBuffer decode(byte[] array, int from, int length) {
    try {
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(array, from, length));
    } catch (CharacterCodingException binary) {
      return null;
    }
  }

  /** Whether the text is exactly one JSON value, so that it cannot escape from {@code data}. */
  private static boolean isJson(CharBuffer text) {
    if (!mayBeJson(text)) {
      return false;
    }
    try (JsonParser parser = JSON.createParser(text.array(), 0, text.limit())) {
      boolean hasValue = parser.nextToken() != null;
      parser.skipChildren();
      return hasValue && parser.nextToken() == null;
    } catch (IOException notJson) {
      return false;
    }
  }

  /** Rules out most plain text by its first character, which is much cheaper than an exception. */
  private static boolean mayBeJson(CharBuffer text) {
    return text.length() > 0 && "{[\"-0123456789tfn \t\r\n".indexOf(text.charAt(0)) >= 0;
  }

  /** How many bytes {@link #quote} adds. */
  private static long escapeBytes(CharSequence text) {
    return text.chars()
        .mapToLong(each -> "\"\\\n\r\t".indexOf(each) >= 0 ? 1 : each < ' ' ? 5 : 0)
        .sum();
  }
}
