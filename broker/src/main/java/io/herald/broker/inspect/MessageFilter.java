package io.herald.broker.inspect;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.herald.common.text.ByteSearch;
import io.herald.common.text.Excerpt;
import io.herald.common.text.JsonPath;
import io.herald.common.text.UntrustedJson;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.io.IOException;
import java.util.Optional;

/**
 * A condition on messages. Thread-safe.
 *
 * @param contains a string that the body must contain, ignoring case; empty = any
 * @param field a valid {@link JsonPath} in the body; empty = none
 * @param value the value of that field: a string, or a number, true, false or null as written in
 *     the body
 * @param header {@code NAME=VALUE} of a header; empty = any
 * @param key the partition key; empty = any
 * @param dedupKey the deduplication key; empty = any. Only searches apply it
 */
public record MessageFilter(
    String contains,
    String field,
    String value,
    String header,
    Optional<String> key,
    Optional<DedupKey> dedupKey) {
  public static final MessageFilter ANY = containing("");

  private static final JsonFactory JSON = UntrustedJson.factory();
  private static final ByteSearch ESCAPE = new ByteSearch("\\");

  public MessageFilter(
      String contains, String field, String value, String header, Optional<String> key) {
    this(contains, field, value, header, key, Optional.empty());
  }

  /** A filter for the message that was stored with this deduplication key. */
  public static MessageFilter storedWith(DedupKey dedupKey) {
    return new MessageFilter("", "", "", "", Optional.empty(), Optional.of(dedupKey));
  }

  public static MessageFilter containing(String text) {
    return new MessageFilter(text, "", "", "", Optional.empty());
  }

  public Matcher matcher() {
    return new Matcher(this);
  }

  /** The filter in a form that is quick to apply. Immutable. */
  public static final class Matcher {
    private final ByteSearch contained;
    private final JsonPath path; // null = any
    private final ByteSearch requiredName;
    private final String value;
    private final String[] header; // name and value
    private final Optional<String> key;
    private final Optional<DedupKey> dedupKey;
    private final boolean needsBodies;

    private Matcher(MessageFilter filter) {
      contained = new ByteSearch(filter.contains());
      path = filter.field().isEmpty() ? null : JsonPath.parseLiterally(filter.field());
      requiredName = new ByteSearch(path == null ? "" : path.requiredName());
      value = filter.value();
      key = filter.key();
      dedupKey = filter.dedupKey();
      header = filter.header().split("=", 2);
      needsBodies = !filter.contains().isEmpty() || path != null;
    }

    /** Whether the result depends on a message's body. */
    public boolean needsBodies() {
      return needsBodies;
    }

    /** Whether a message with its whole body matches. */
    public boolean matches(StoredMessage whole) {
      return matches(whole.key(), whole.headers(), whole.body(), 0, whole.body().length);
    }

    /** Truncates a matching message to {@code bodyBytesMax}, and adds an excerpt of the match. */
    public StoredMessage shown(StoredMessage whole, int bodyBytesMax) {
      return whole.shown(bodyBytesMax, match(whole.body(), 0, whole.body().length));
    }

    /** The message whose frame starts at {@code at}, with a truncated body; empty if no match. */
    Optional<StoredMessage> select(MessageBatch batch, int at, long offset, int bodyBytesMax) {
      byte[] bytes = batch.bytes();
      int from = at + MessageFrame.HEADER_BYTES;
      int to = MessageFrame.next(bytes, at);
      Headers headers = batch.metadata().headers();
      if ((dedupKey.isPresent() && !batch.metadata().keys().has(offset, dedupKey.get()))
          || !matches(headers.keyOf(offset), headers.of(offset), bytes, from, to)) {
        return Optional.empty();
      }
      StoredMessage hit = StoredMessage.of(batch, at, offset, bodyBytesMax);
      return Optional.of(hit.shown(bodyBytesMax, match(bytes, from, to)));
    }

    private Optional<Excerpt> match(byte[] bytes, int from, int to) {
      return contained
          .find(bytes, from, to)
          .or(() -> path == null ? Optional.empty() : field(bytes, from, to));
    }

    /** The value of the field; empty if the body is not in UTF-8. */
    private Optional<Excerpt> field(byte[] bytes, int from, int to) {
      String body = new String(bytes, from, to - from, UTF_8); // for character offsets
      try (JsonParser json = JSON.createParser(body)) {
        JsonToken token = path.seek(json);
        if (token == null) {
          return Optional.empty();
        }
        int start = (int) json.currentTokenLocation().getCharOffset();
        int length = json.getText().length();
        int end =
            token == JsonToken.VALUE_STRING
                ? (int) json.currentLocation().getCharOffset()
                : start + length;
        return Optional.of(Excerpt.of(body, start, end));
      } catch (IOException noJson) {
        return Optional.empty();
      }
    }

    private boolean matches(String itsKey, String headers, byte[] bytes, int from, int to) {
      return (key.isEmpty() || key.get().equals(itsKey))
          && (header.length < 2 || hasHeader(headers))
          && contained.isIn(bytes, from, to)
          && (path == null || (mayHave(bytes, from, to) && has(bytes, from, to)));
    }

    private boolean hasHeader(String headers) {
      return !headers.isEmpty() && header[1].equals(Headers.parse(headers).get(header[0]));
    }

    /** Quick check: whether the body has the field's name, or a JSON escape that could hide it. */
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
