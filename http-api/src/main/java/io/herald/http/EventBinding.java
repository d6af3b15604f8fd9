package io.herald.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.herald.http.response.HttpError;
import io.herald.http.server.EventHeaders;
import io.herald.protocol.message.EventMessage;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The HTTP binding of CloudEvents 1.0, in binary, structured and batched mode. Methods throw {@link
 * HttpError}.
 */
final class EventBinding {
  private static final String STRUCTURED = EventHeaders.MEDIA_TYPE + "+json";
  private static final String BATCH = EventHeaders.MEDIA_TYPE + "-batch+json";

  /** A quoted string of RFC 7230. The quantifiers are possessive, so that they use no stack. */
  private static final Pattern QUOTED = Pattern.compile("(?s)\"(?:[^\"\\\\]++|\\\\.)*+\"");

  private static final Pattern QUOTED_PAIR = Pattern.compile("(?s)\\\\(.)");
  private static final Pattern BAD_ESCAPE = Pattern.compile("%(?!\\p{XDigit}{2})");

  private EventBinding() {}

  /** Whether the body is a JSON array of events. */
  static boolean isBatch(HttpRequest request) {
    return EventHeaders.contentType(request)
        .filter(type -> mediaType(type).equals(BATCH))
        .isPresent();
  }

  /** The event in a request that is not a batch; empty if it is an ordinary publish. */
  static Optional<EventMessage> read(HttpRequest request, byte[] body) {
    return EventHeaders.contentType(request).map(type -> read(request, type, body));
  }

  private static EventMessage read(HttpRequest request, String contentType, byte[] body) {
    String mediaType = mediaType(contentType);
    try {
      if (mediaType.equals(STRUCTURED)) {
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

  private static String mediaType(String contentType) {
    return contentType.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
  }

  /** Rejects an /mpub with a single event, which it would split into lines. */
  static void rejectUnlessBatch(HttpRequest request) {
    if (EventHeaders.contentType(request).isPresent() && !isBatch(request)) {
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
   * Unquotes a value, and percent-decodes it once. Some SDKs do not encode, so a value is not
   * decoded if it has a stray percent sign, or if it is a URI that decoding would break.
   */
  private static String decoded(String name, String sent) throws EventMessage.Invalid {
    String value =
        QUOTED.matcher(sent).matches()
            ? QUOTED_PAIR.matcher(sent.substring(1, sent.length() - 1)).replaceAll("$1")
            : sent;
    if (!value.contains("%") || BAD_ESCAPE.matcher(value).find()) {
      return value;
    }
    String escaped = new String(value.replace("+", "%2B").getBytes(UTF_8), ISO_8859_1);
    byte[] bytes = URLDecoder.decode(escaped, ISO_8859_1).getBytes(ISO_8859_1);
    try {
      String decoded = UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
      return EventMessage.isWellFormed(name, decoded) ? decoded : value;
    } catch (CharacterCodingException binary) {
      throw new EventMessage.Invalid(name, "must be percent-encoded UTF-8");
    }
  }

  static HttpError invalid(String problem) {
    return new HttpError(400, "INVALID_EVENT - " + problem);
  }

  private static HttpError unsupported() {
    return new HttpError(
        415,
        "UNSUPPORTED_EVENT_FORMAT - send an event to /pub in binary mode or as %s, or send %s"
            .formatted(STRUCTURED, BATCH));
  }
}
