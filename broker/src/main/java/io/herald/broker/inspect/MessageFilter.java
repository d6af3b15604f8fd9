package io.herald.broker.inspect;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.herald.protocol.message.Headers;
import io.herald.protocol.text.ByteSearch;
import io.herald.protocol.text.JsonPath;
import io.herald.protocol.text.UntrustedJson;
import java.io.IOException;

/**
 * A condition on messages. Thread-safe.
 *
 * @param contains a string that the body must contain; empty = any
 * @param field a valid {@link JsonPath} in the body; empty = none
 * @param value the value of that field: a string, or a number, true, false or null as written in
 *     the body
 * @param header {@code NAME=VALUE} of a header; empty = any
 */
public record MessageFilter(String contains, String field, String value, String header) {

  private static final JsonFactory JSON = UntrustedJson.factory();
  private static final ByteSearch ESCAPE = new ByteSearch("\\"); // names may contain escapes

  /** Prepares the filter for matching many bodies. */
  Matcher matcher() {
    return new Matcher(this);
  }

  /** The filter with its strings encoded as bytes. Not thread-safe. */
  static final class Matcher {
    private final ByteSearch contained;
    private final JsonPath path; // null = any
    private final ByteSearch requiredName;
    private final String value;
    private final String[] header; // name and value

    private Matcher(MessageFilter filter) {
      contained = new ByteSearch(filter.contains());
      path = filter.field().isEmpty() ? null : JsonPath.parse(filter.field());
      requiredName = new ByteSearch(path == null ? "" : path.requiredName());
      value = filter.value();
      header = filter.header().split("=", 2);
    }

    /** Whether a message matches. {@code headers} holds its headers as JSON. */
    boolean matches(String headers, byte[] bytes, int from, int to) {
      return (header.length < 2 || hasHeader(headers))
          && contained.isIn(bytes, from, to)
          && (path == null || (mayHave(bytes, from, to) && has(bytes, from, to)));
    }

    private boolean hasHeader(String headers) {
      return !headers.isEmpty() && header[1].equals(Headers.parse(headers).get(header[0]));
    }

    /** Quick check: whether the body contains the name of the field at all. */
    private boolean mayHave(byte[] bytes, int from, int to) {
      return requiredName.isIn(bytes, from, to) || ESCAPE.isIn(bytes, from, to);
    }

    private boolean has(byte[] bytes, int from, int to) {
      try (JsonParser json = JSON.createParser(bytes, from, to - from)) {
        JsonToken token = path.seek(json);
        return token != null && token.isScalarValue() && json.getText().equals(value);
      } catch (IOException noJson) {
        return false;
      }
    }
  }
}
