package io.herald.multijvm.model;

import io.herald.protocol.message.MessageId;
import java.util.List;

/** A message that the script has tried to publish. */
final class Message {
  /** Every spelling of the JSON path {@code x.y.k}. */
  private static final List<String> KEY_FIELDS =
      List.of(
          "\"x.y.k\":\"%s\"",
          "\"x.y\":{\"k\":\"%s\"}", "\"x\":{\"y.k\":\"%s\"}", "\"x\":{\"y\":{\"k\":\"%s\"}}");

  final int number;
  final Call publish;

  /** Its key for every kind of ordering; empty if it has none. */
  final String key;

  final long delayMillis;

  /** Whether consumers fail to process it. */
  final boolean isPoison;

  private final String payload;

  /** Known from the acknowledgment, or else from its first delivery. */
  volatile long id = MessageId.NONE;

  /** Whether the archive has lost what may have been its only copy. */
  volatile boolean mayBeDestroyed;

  Message(
      int number, Call publish, String key, long delayMillis, boolean isPoison, String payload) {
    this.number = number;
    this.publish = publish;
    this.key = key;
    this.delayMillis = delayMillis;
    this.isPoison = isPoison;
    this.payload = payload;
  }

  /** The part of the body that identifies it, and that an envelope leaves unchanged. */
  String payload() {
    return payload;
  }

  String body() {
    String field = KEY_FIELDS.get(number % KEY_FIELDS.size()).formatted(key);
    return "{%s,\"payload\":\"%s\"}".formatted(field, payload);
  }

  /** Its partition; -1 if unknown. */
  int partition() {
    return id == MessageId.NONE ? -1 : MessageId.partition(id);
  }

  long offset() {
    return MessageId.offset(id);
  }

  /** Whether it was certainly stored before another message. */
  boolean precedes(Message other) {
    return publish == other.publish ? number < other.number : publish.end() < other.publish.begin;
  }

  @Override
  public String toString() {
    return "m%d (%s%sID %016x)"
        .formatted(number, isPoison ? "poison, " : "", key.isEmpty() ? "" : key + ", ", id);
  }
}
