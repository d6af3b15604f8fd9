package io.herald.broker.channel;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import io.herald.common.text.JsonPath;
import io.herald.common.text.UntrustedJson;
import io.herald.config.OrderBy;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.io.IOException;
import java.lang.ref.WeakReference;

/**
 * Extracts the ordering keys of messages, as a channel's {@code order-by} setting specifies. Not
 * thread-safe: it remembers its position in the last batch.
 *
 * <p>In headers and JSON bodies, a key is a non-empty string, a number or a boolean, compared as
 * text, so {@code 7} and {@code "7"} are one key. Parsing stops at the first matching field. It
 * takes time proportional to the bytes before that field, and builds no tree.
 */
public final class OrderingKeys {
  /** The hash of a message without a key. */
  public static final long NO_KEY = 0;

  /** Longer keys are truncated. At worst, two different keys are then treated as one. */
  static final int KEY_CHARS_MAX = 1024;

  private static final long PARTITION_KEY = 1;

  /** Allows JSON numbers of any length, which is safe because they are only compared as text. */
  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .setStreamReadConstraints(
              StreamReadConstraints.builder().maxNumberLength(Integer.MAX_VALUE).build());

  private final OrderBy orderBy;
  private final JsonPath field; // null unless the key is in the body

  /** The batch that was parsed last; weak, so that it can be freed once the caches drop it. */
  private WeakReference<MessageBatch> lastBatch = new WeakReference<>(null);

  private long lastOffset;
  private int lastPosition;
  private long examinedBytes;

  private OrderingKeys(OrderBy orderBy) {
    this.orderBy = orderBy;
    this.field = orderBy.kind() == OrderBy.Kind.JSON ? orderBy.path() : null;
  }

  public static OrderingKeys of(OrderBy orderBy) {
    return new OrderingKeys(orderBy);
  }

  /**
   * A 64-bit hash of a message's key, or {@link #NO_KEY}. Keys with the same hash are ordered as if
   * they were one key, which is harmless. Fastest when called with ascending offsets of one batch.
   */
  public long hash(MessageBatch batch, long offset) {
    return orderBy.kind() == OrderBy.Kind.PARTITION ? PARTITION_KEY : hash(text(batch, offset));
  }

  /** FNV-1a, followed by a mixing step so that the low bits can index a hash table. */
  static long hash(String key) {
    if (key.isEmpty()) {
      return NO_KEY;
    }
    long hash = 0xcbf29ce484222325L;
    for (int at = 0; at < key.length(); at++) {
      hash = (hash ^ key.charAt(at)) * 0x100000001b3L;
    }
    hash = (hash ^ (hash >>> 32)) * 0x9e3779b97f4a7c15L;
    hash ^= hash >>> 32;
    return hash == NO_KEY ? 1 : hash;
  }

  /** A message's key; empty if it has none, or if the channel is ordered by partition. */
  public String text(MessageBatch batch, long offset) {
    return switch (orderBy.kind()) {
      case NONE, PARTITION -> "";
      case KEY -> batch.metadata().headers().keyOf(offset);
      case HEADER -> inHeaders(batch.metadata().headers().of(offset));
      case JSON -> inBody(batch, offset);
      case PUBLISHER -> publisher(batch, offset);
    };
  }

  private String publisher(MessageBatch batch, long offset) {
    String named = inHeaders(batch.metadata().headers().of(offset));
    return named.isEmpty() ? batch.publisherName(offset) : named;
  }

  /**
   * The headers for a message's dead letter, as JSON. If the channel is ordered by publisher, a
   * header is added that names the original publisher, so that a redrive keeps the ordering key.
   */
  String headersToKeep(MessageBatch batch, long offset) {
    String json = batch.metadata().headers().of(offset);
    return orderBy.kind() == OrderBy.Kind.PUBLISHER
        ? Headers.withPublisher(json, batch.publisherName(offset))
        : json;
  }

  /** The size of all headers and bodies that were searched for keys. */
  long examinedBytes() {
    return examinedBytes;
  }

  private String inHeaders(String json) {
    examinedBytes += json.length();
    boolean isPublisher = orderBy.kind() == OrderBy.Kind.PUBLISHER;
    return truncated(Headers.valueIn(json, isPublisher ? Headers.PUBLISHER : orderBy.name()));
  }

  @SuppressWarnings("ReferenceEquality") // a position is valid only for the same array
  private String inBody(MessageBatch batch, long offset) {
    if (lastBatch.get() != batch) {
      lastBatch = new WeakReference<>(batch);
      lastOffset = Long.MAX_VALUE;
    }
    lastPosition =
        offset < lastOffset
            ? batch.position(offset)
            : batch.skip(lastPosition, (int) (offset - lastOffset));
    lastOffset = offset;
    int from = lastPosition + MessageFrame.HEADER_BYTES;
    int to = MessageFrame.next(batch.bytes(), lastPosition);
    examinedBytes += to - from;
    try (JsonParser parser = JSON.createParser(batch.bytes(), from, to - from)) {
      return find(parser);
    } catch (IOException notJson) {
      return "";
    }
  }

  private String find(JsonParser parser) throws IOException {
    JsonToken token = field.seek(parser);
    if (token == null || !token.isScalarValue() || token == JsonToken.VALUE_NULL) {
      return "";
    }
    return truncated(parser.getText());
  }

  private static String truncated(String key) {
    return key.length() > KEY_CHARS_MAX ? key.substring(0, KEY_CHARS_MAX) : key;
  }
}
