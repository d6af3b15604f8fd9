package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.client.TopicReader.Stored;
import io.herald.http.operation.MessageOperations;
import io.herald.http.operation.Operation;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.ResponseBodies.Found;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.Deque;
import java.util.Objects;

/**
 * Reads all retained messages of a partition in order, in bulk with {@code /message/read}. A search
 * supplies what that cannot: copies for one channel, compacted segments, and the partitions of
 * other independent nodes. After a failure, it continues without gaps or duplicates.
 */
final class PartitionReader {
  /** The most messages from searches to buffer across all partitions, and to fetch at once. */
  private static final int SEARCHED_MAX = 1000;

  /** The most bytes from bulk reads to buffer across all partitions. */
  private static final int BULK_BYTES_MAX = 32 << 20;

  /** The approximate heap of a message, besides its frame. */
  private static final int MESSAGE_BYTES = 150;

  private final NodeOptions node;
  private final Subject topic;
  private final Deque<Stored> ready = new ArrayDeque<>();
  private final Deque<Stored> bulk = new ArrayDeque<>(); // its offsets may have gaps
  private Source source;
  private long next; // the first offset after those that are ready
  private long gapEnd; // the bulk read has omitted the offsets from next up to this
  private long end;

  /**
   * Where to read a partition.
   *
   * @param isDirect whether the contacted node can read it without relaying the request
   * @param partitions how many partitions share the buffer
   */
  record Source(String node, int index, boolean isDirect, int partitions) {}

  PartitionReader(NodeOptions node, Subject topic, long from) {
    this.node = node;
    this.topic = topic;
    this.next = from;
  }

  void readFrom(Source current) {
    source = current;
  }

  /** Sets the offset at which to stop. */
  void readTo(long offset) {
    end = offset;
  }

  /** Fetches the next message unless it is buffered; returns whether there is one. */
  boolean hasNext() throws NodeException {
    while (ready.isEmpty() && next < end) {
      if (next < gapEnd) {
        if (!searchGap()) {
          break; // the topic has been replaced by a shorter one
        }
      } else if (bulk.isEmpty()) {
        readBulk();
        gapEnd = bulk.isEmpty() ? end : bulk.element().offset();
      } else {
        next = bulk.element().offset() + 1;
        ready.add(bulk.remove());
        gapEnd = bulk.isEmpty() ? next : bulk.element().offset();
      }
    }
    return !ready.isEmpty();
  }

  /** The timestamp of the message that {@link #hasNext} has found. */
  long nextNanos() {
    return ready.element().timestampNanos();
  }

  Stored next() {
    return ready.remove();
  }

  private RequestTarget at(Operation operation) {
    return topic.at(operation).with("partition", source.index()).with("from", "offset:" + next);
  }

  private void readBulk() throws NodeException {
    if (!source.isDirect()) {
      return;
    }
    ByteBuffer frames =
        ByteBuffer.wrap(node.client().bytes(at(MessageOperations.READ).with("keys", true)));
    int share = BULK_BYTES_MAX / source.partitions();
    while (frames.hasRemaining() && frames.position() + bulk.size() * MESSAGE_BYTES < share) {
      Stored message = Stored.decode(frames);
      if (message.offset() >= end) {
        return;
      }
      bulk.add(message);
    }
  }

  /** Returns whether it has advanced. */
  private boolean searchGap() throws NodeException {
    long limit = Math.min(Math.max(10, SEARCHED_MAX / source.partitions()), gapEnd - next);
    RequestTarget target = at(MessageOperations.SEARCH).with("limit", limit).with("body", "full");
    Found found = node.call(target, source.node()).read(Found.class).get(0);
    for (MessageResponse message : found.messages()) {
      if (message.offset() < gapEnd) {
        ready.add(stored(message));
      }
    }
    long before = next;
    next = Math.min(gapEnd, found.lookedAt().get(0).answer().nextOffset());
    return next > before;
  }

  private static Stored stored(MessageResponse message) {
    byte[] body =
        message.bodyEncoding().equals("base64")
            ? Base64.getDecoder().decode(message.body())
            : message.body().getBytes(UTF_8);
    String key = Objects.requireNonNullElse(message.key(), "");
    return new Stored(
        message.offset(), message.id(), message.timestamp(), key, message.headers(), body);
  }
}
