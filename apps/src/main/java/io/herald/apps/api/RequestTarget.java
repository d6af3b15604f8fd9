package io.herald.apps.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The path, the query and the special headers of a request. */
public record RequestTarget(String text, Map<String, String> headers) {
  public static RequestTarget of(String path) {
    return new RequestTarget(path, Map.of());
  }

  /** Adds a parameter, unless its value is null. */
  public RequestTarget with(String name, Object value) {
    if (value == null) {
      return this;
    }
    String separator = text.indexOf('?') < 0 ? "?" : "&";
    return new RequestTarget(
        text
            + separator
            + URLEncoder.encode(name, UTF_8)
            + "="
            + URLEncoder.encode(value.toString(), UTF_8),
        headers);
  }

  /** Adds a header. A node ignores one that it does not know, unlike a parameter. */
  public RequestTarget withHeader(String name, String value) {
    Map<String, String> all = new HashMap<>(headers);
    all.put(name, value);
    return new RequestTarget(text, Map.copyOf(all));
  }

  public RequestTarget withEach(String name, List<String> values) {
    RequestTarget all = this;
    for (String value : values) {
      all = all.with(name, value);
    }
    return all;
  }

  String path() {
    return text.split("\\?", 2)[0];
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
