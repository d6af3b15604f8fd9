package io.herald.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.herald.http.response.HttpError;
import io.herald.http.server.EventHeaders;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.EventMessage;
import io.herald.protocol.message.Headers;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The HTTP binding of CloudEvents 1.0, in binary and structured mode. Methods throw {@link
 * HttpError}.
 */
final class EventBinding {
  /** What no percent-encoded value contains. */
  private static final Pattern UNENCODED = Pattern.compile("[^!#-~]|%(?!\\p{XDigit}{2})");

  private static final Pattern ESCAPE_OF_URI = Pattern.compile("%(?!25)");

  private EventBinding() {}

  /** The event in a request; empty if it is an ordinary publish. */
  static Optional<EventMessage> read(HttpRequest request, byte[] body) {
    return EventHeaders.contentType(request).map(type -> read(request, type, body));
  }

  private static EventMessage read(HttpRequest request, String contentType, byte[] body) {
    String mediaType = contentType.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
    try {
      if (mediaType.equals(EventHeaders.MEDIA_TYPE + "+json")) {
        return EventMessage.ofStructured(body);
      }
      if (mediaType.startsWith(EventHeaders.MEDIA_TYPE)) {
        throw unsupported();
      }
      return EventMessage.ofBinary(attributes(request, contentType), body);
    } catch (EventMessage.Invalid problem) {
      throw invalid(problem.getMessage());
    }
  }

  /** Rejects an /mpub with events, which it would split into lines. */
  static void rejectInBatch(HttpRequest request) {
    if (EventHeaders.contentType(request).isPresent()) {
      throw unsupported();
    }
  }

  private static Map<String, String> attributes(HttpRequest request, String contentType)
      throws EventMessage.Invalid {
    Map<String, String> attributes = new LinkedHashMap<>();
    for (HttpHeader header : request.getHeaders()) {
      if (header.lowercaseName().startsWith(EventHeaders.PREFIX)) {
        String name = header.lowercaseName().substring(EventHeaders.PREFIX.length());
        if (attributes.put(name, decoded(name, intact(name, header.value()))) != null) {
          throw new EventMessage.Invalid(name, "appears twice");
        }
      }
    }
    if (!contentType.isEmpty()) {
      attributes.putIfAbsent("datacontenttype", intact("datacontenttype", contentType));
    }
    return attributes;
  }

  private static String intact(String name, String value) throws EventMessage.Invalid {
    if (!EventHeaders.isIntact(value)) {
      throw new EventMessage.Invalid(name, "must be UTF-8");
    }
    return value;
  }

  /**
   * The binding requires percent-encoding, but the Java SDK does not apply it. A value is therefore
   * decoded only if an encoder can have made it. In a URI, an encoder that leaves slashes alone has
   * only percent signs to encode.
   */
  private static String decoded(String name, String value) throws EventMessage.Invalid {
    boolean isPlainUri =
        EventMessage.isUri(name) && value.contains("/") && ESCAPE_OF_URI.matcher(value).find();
    if (!value.contains("%") || isPlainUri || UNENCODED.matcher(value).find()) {
      return value;
    }
    byte[] bytes = URLDecoder.decode(value.replace("+", "%2B"), ISO_8859_1).getBytes(ISO_8859_1);
    try {
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException binary) {
      throw new EventMessage.Invalid(name, "must be percent-encoded UTF-8");
    }
  }

  /** The partition key in the headers of an event; empty if it has none. */
  static String key(Map<String, String> ofEvent) {
    String key = ofEvent.getOrDefault("partitionkey", "");
    if (!key.isEmpty() && !DedupKey.isValid(key)) {
      throw invalid("partitionkey: must be " + DedupKey.RULE);
    }
    return key;
  }

  /** Rejects message headers, given as JSON, in which the request has overridden an attribute. */
  static void requireUnchanged(Map<String, String> ofEvent, String headers) {
    if (!ofEvent.isEmpty() && !Headers.parse(headers).entrySet().containsAll(ofEvent.entrySet())) {
      throw invalid("a message header has the name of an attribute, but another value");
    }
  }

  private static HttpError invalid(String problem) {
    return new HttpError(400, "INVALID_EVENT - " + problem);
  }

  private static HttpError unsupported() {
    return new HttpError(
        415,
        "UNSUPPORTED_EVENT_FORMAT - send each event to /pub, in binary mode or as application/cloudevents+json");
  }
}
