package io.herald.apps.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.http.operation.Operation;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A request for an operation, with its path and query as text, and its special headers. */
public record RequestTarget(Operation operation, String text, Map<String, String> headers) {
  public static RequestTarget of(Operation operation) {
    return new RequestTarget(operation, operation.path, Map.of());
  }

  /** Adds a parameter, unless its value is null. */
  public RequestTarget with(String name, Object value) {
    if (value == null) {
      return this;
    }
    String pair = URLEncoder.encode(name, UTF_8) + "=" + URLEncoder.encode(value.toString(), UTF_8);
    return new RequestTarget(operation, text + (text.contains("?") ? "&" : "?") + pair, headers);
  }

  /** Adds a header. A node ignores one that it does not know, unlike a parameter. */
  public RequestTarget withHeader(String name, String value) {
    Map<String, String> all = new HashMap<>(headers);
    all.put(name, value);
    return new RequestTarget(operation, text, Map.copyOf(all));
  }

  public RequestTarget withEach(String name, List<String> values) {
    RequestTarget all = this;
    for (String value : values) {
      all = all.with(name, value);
    }
    return all;
  }

  /** The decoded values of a parameter. */
  List<String> values(String name) {
    return Stream.of(text.split("[?&]", -1))
        .filter(parameter -> parameter.startsWith(name + "="))
        .map(parameter -> URLDecoder.decode(parameter.substring(name.length() + 1), UTF_8))
        .toList();
  }

  @Override
  public String toString() {
    return text;
  }
}
