package io.herald.client;

import io.herald.protocol.message.Headers;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/** An unconfirmed message of a {@link Producer}, and the future that its sender has. */
final class Pending extends CompletableFuture<Producer.PublishResult> {
  /** The approximate memory overhead per message, excluding the body. */
  private static final int OVERHEAD_BYTES = 100;

  record TopicKey(String topic, String partitionKey) {}

  final Publication publication;
  final long deadline;
  final boolean isAwaited; // the sender is blocked on it, and the future is not shared
  final boolean isCancellation; // of its key's deferred messages; the body is not sent
  final TopicKey key; // null without a partition key
  BrokerLink broker; // null while stranded; guarded by the producer's lock
  private final byte[] headers; // as JSON; empty = none

  Pending(Publication publication, long deadline, boolean isAwaited) {
    this(publication, deadline, isAwaited, false);
  }

  static Pending cancellation(String topic, String key, long deadline) {
    return new Pending(Publication.of(topic, new byte[1]).replacing(key), deadline, true, true);
  }

  private Pending(
      Publication publication, long deadline, boolean isAwaited, boolean isCancellation) {
    this.isCancellation = isCancellation;
    this.publication = publication;
    this.deadline = deadline;
    this.isAwaited = isAwaited;
    this.headers = Headers.encode(publication.headers());
    this.key =
        publication.partitionKey().isEmpty()
            ? null
            : new TopicKey(publication.topic(), publication.partitionKey());
  }

  int bytes() {
    return publication.body().length + headers.length + OVERHEAD_BYTES;
  }

  boolean isExpired(long now) {
    return now - deadline > 0;
  }

  /** Moves the expired messages at the head of a queue, and returns their size in bytes. */
  static int moveExpired(Queue<Pending> waiting, long now, List<Pending> expired) {
    int bytes = 0;
    while (!waiting.isEmpty() && waiting.peek().isExpired(now)) {
      Pending message = waiting.remove();
      bytes += message.bytes();
      expired.add(message);
    }
    return bytes;
  }

  boolean hasHeaders() {
    return headers.length > 0;
  }

  boolean hasTimestamp() {
    return publication.timestampNanos() > 0;
  }

  int writtenBytes(boolean isExtended) {
    int body = publication.body().length;
    return isExtended ? Short.BYTES + headers.length + body : body;
  }

  /** Writes the body. In an extended command, the headers and their length come first. */
  void write(CommandBuffer out, boolean isExtended) {
    if (isCancellation) {
      out.int32(0);
      return;
    }
    out.int32(writtenBytes(isExtended));
    if (isExtended) {
      out.int16(headers.length);
      out.bytes(headers);
    }
    out.bytes(publication.body());
  }

  /** A command has low priority only if all its messages do. */
  boolean isLowPriority() {
    return headers.length > 0 && Headers.LOW.equals(publication.headers().get(Headers.PRIORITY));
  }

  /** Whether it must be sent in a separate command. */
  boolean isAlone() {
    return isReminder() || !publication.dedupKey().isEmpty();
  }

  /** Whether it is deferred, or cancels deferred messages. Its key may then not be about order. */
  boolean isReminder() {
    return !publication.delay().isZero()
        || publication.dueAt().isPresent()
        || publication.replaces();
  }

  /** Whether the two messages can be sent in one command. */
  boolean goesWith(Pending other) {
    return !isAlone()
        && !other.isAlone()
        && hasTimestamp() == other.hasTimestamp()
        && isLowPriority() == other.isLowPriority()
        && publication.partitionKey().equals(other.publication.partitionKey());
  }
}
