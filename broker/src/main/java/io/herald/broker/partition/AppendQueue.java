package io.herald.broker.partition;

import io.herald.broker.connection.ConnectionMessage.AppendReply;
import io.herald.broker.delivery.KeyWindow;
import io.herald.broker.partition.TopicPartition.Append;
import io.herald.config.NodeClock;
import io.herald.persistence.partition.KeyLog;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishKey;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Appends that wait while a batch is being written. All waiting appends form the next batch. An
 * append is never split, so an MPUB is stored completely or not at all. An append with a known
 * publish key is answered when its turn comes, but not written; until then, the first message with
 * that key may still be in progress.
 */
final class AppendQueue {
  private static final long NANOS_PER_MILLI = 1_000_000;

  private final int partition;
  private final int batchBytesMax; // unless a single append is larger
  private final KeyWindow keys;
  private final Deque<Append> waiting = new ArrayDeque<>();
  private long earliestMillis = Long.MAX_VALUE; // the start, or when the clock stepped back
  private Batch writing = new Batch();
  private long waitingSinceNanos; // the first of those waiting
  private long writingSinceNanos; // the first of those being written has waited since

  AppendQueue(int partition, int batchBytesMax, KeyWindow keys) {
    this.partition = partition;
    this.batchBytesMax = batchBytesMax;
    this.keys = keys;
  }

  void add(Append append) {
    if (waiting.isEmpty()) {
      waitingSinceNanos = System.nanoTime();
    }
    waiting.addLast(append);
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** The size that the next batch does not exceed; something must be waiting. */
  long nextBytesMax() {
    return Math.max(batchBytesMax, waiting.getFirst().sizeBytes());
  }

  /** Whether the append has a known publish key and need not be stored. */
  boolean isRepeat(Append append, long nowMillis) {
    return firstOffset(append, nowMillis) != KeyWindow.NONE;
  }

  private long firstOffset(Append append, long nowMillis) {
    return append.metadata().key().isEmpty()
        ? KeyWindow.NONE
        : keys.find(append.metadata().key().get(), nowMillis);
  }

  /** Replaces the known keys; those that a wrong clock has dated ahead count from the start. */
  void recovered(KeyLog stored, long nowMillis) {
    earliestMillis = Math.min(earliestMillis, nowMillis);
    keys.clear();
    for (int n = 0; n < stored.size(); n++) {
      boolean isFuture = NodeClock.isFuture(stored.millis(n), nowMillis);
      keys.remember(stored.key(n), stored.offset(n), isFuture ? earliestMillis : stored.millis(n));
    }
  }

  /**
   * Creates a batch from the waiting appends, up to the size limit but with at least one. Answers
   * repeated publishes.
   *
   * @return null if nothing is to be stored
   */
  MessageBatch nextBatch(long baseOffset, long timestampNanos) {
    long nowMillis = timestampNanos / NANOS_PER_MILLI;
    writingSinceNanos = waitingSinceNanos;
    while (!waiting.isEmpty() && writing.takes(waiting.peekFirst(), batchBytesMax)) {
      Append append = waiting.pollFirst();
      long first = firstOffset(append, nowMillis);
      if (first == KeyWindow.NONE) {
        writing.add(append, append.metadata().key().isPresent() && keys.isOn());
      } else {
        long firstId = MessageId.of(partition, first);
        append.replyTo().tell(new AppendReply.Appended(append.token(), firstId, true));
      }
    }
    waitingSinceNanos = System.nanoTime(); // the rest of a full batch waits from now on
    if (writing.isEmpty()) {
      return null;
    }
    long keptFrom = 0;
    if (writing.hasKeys()) {
      keys.forget(nowMillis);
      keptFrom = keys.keptFrom(baseOffset);
    }
    return writing.stamped(partition, baseOffset, timestampNanos, keptFrom);
  }

  /** How long the first publish of the batch has waited for its answer. */
  long waitedNanos() {
    return System.nanoTime() - writingSinceNanos;
  }

  /** Confirms a stored batch; returns the size of its message bodies. */
  long acknowledge(MessageBatch batch) {
    for (BatchMetadata.PublishKeys.Entry entry : batch.metadata().keys().entries()) {
      keys.remember(entry.key(), entry.offset(), batch.publishedMillis());
    }
    long bodyBytes = writing.acknowledge(partition, batch.baseOffset());
    writing = new Batch();
    return bodyBytes;
  }

  /**
   * Refuses all appends; returns their number of messages. Those that wait are not stored; for
   * those being written it is unknown.
   */
  long reject(String reason) {
    long refused = writing.count + waiting.stream().mapToLong(Append::count).sum();
    answerWriting(append -> append.giveUp(reason));
    answerWaiting(append -> append.refuse(reason));
    return refused;
  }

  /** Refuses the waiting appends, except for repeats; returns their number of messages. */
  long rejectNew(String reason, long nowMillis) {
    long refused = 0;
    for (int left = waiting.size(); left > 0; left--) {
      Append append = waiting.removeFirst();
      if (isRepeat(append, nowMillis)) {
        waiting.addLast(append);
      } else {
        append.refuse(reason);
        refused += append.count();
      }
    }
    return refused;
  }

  /**
   * The partition has stopped. Waiting appends are not stored; for those being written it is
   * unknown.
   */
  void end(String reason) {
    answerWriting(append -> append.giveUp(reason));
    answerWaiting(Append::turnAway);
  }

  /** The topic was deleted; its publishers may use the next topic of that name. */
  void turnAway() {
    answerWriting(Append::turnAway);
    answerWaiting(Append::turnAway);
  }

  private void answerWriting(Consumer<Append> answer) {
    writing.appends.forEach(answer);
    writing.repeats.forEach(answer);
    writing = new Batch();
  }

  private void answerWaiting(Consumer<Append> answer) {
    waiting.forEach(answer);
    waiting.clear();
  }

  /** The appends that form one event, and repeats of them. All have the same audience. */
  private static final class Batch {
    private final List<Append> appends = new ArrayList<>();
    private final BatchMetadata.Publishers.Builder publishers =
        new BatchMetadata.Publishers.Builder();
    private Optional<ChannelName> audience = Optional.empty();
    private Deferrals deferrals = Deferrals.NONE;
    private final Headers.Builder headers = new Headers.Builder();
    private int bytes;
    private int count;

    /** The position of the first message with each key; null if there are no keys. */
    private Map<PublishKey, Integer> keys;

    private List<BatchMetadata.PublishKeys.Entry> entries = List.of(); // offsets from 0
    private List<Append> repeats = List.of();

    boolean isEmpty() {
      return appends.isEmpty();
    }

    boolean hasKeys() {
      return keys != null;
    }

    boolean takes(Append append, int bytesMax) {
      return appends.isEmpty()
          || (bytes + headers.sizeBytes() + append.sizeBytes() <= bytesMax
              && append.metadata().audience().equals(audience));
    }

    /**
     * Adds an append. If the batch already contains its key, it is answered like the first one and
     * not written.
     */
    void add(Append append, boolean hasKey) {
      if (hasKey && !isFirst(append)) {
        repeats.add(append);
        return;
      }
      if (appends.isEmpty()) {
        audience = append.metadata().audience();
      }
      appends.add(append);
      publishers.add(append.metadata().publisher(), append.count());
      deferrals = deferrals.and(append.deferrals().shifted(count));
      headers.add(append.metadata().headers(), count);
      bytes += append.frames().length;
      count += append.count();
    }

    private boolean isFirst(Append append) {
      PublishKey key = append.metadata().key().get();
      if (keys == null) {
        keys = new HashMap<>();
        entries = new ArrayList<>();
        repeats = new ArrayList<>();
      }
      if (keys.putIfAbsent(key, count) != null) {
        return false;
      }
      entries.add(new BatchMetadata.PublishKeys.Entry(count, key));
      return true;
    }

    /**
     * The messages with ids and timestamps.
     *
     * @param keptFrom publish keys of messages below this offset are forgotten
     */
    MessageBatch stamped(int partition, long baseOffset, long timestampNanos, long keptFrom) {
      Deferrals due = deferrals.startingAt(timestampNanos / NANOS_PER_MILLI);
      return MessageBatch.stamped(partition, baseOffset, count, joined(), due, timestampNanos)
          .with(
              new BatchMetadata(
                  publishers.build(),
                  publishKeys(baseOffset, keptFrom),
                  audience,
                  headers.build().shifted(baseOffset)));
    }

    private BatchMetadata.PublishKeys publishKeys(long baseOffset, long keptFrom) {
      if (keys == null) {
        return BatchMetadata.PublishKeys.NONE;
      }
      return new BatchMetadata.PublishKeys(
          entries.stream()
              .map(
                  entry ->
                      new BatchMetadata.PublishKeys.Entry(baseOffset + entry.offset(), entry.key()))
              .toList(),
          keptFrom);
    }

    private byte[] joined() {
      if (appends.size() == 1) {
        return appends.get(0).frames();
      }
      byte[] frames = new byte[bytes];
      int at = 0;
      for (Append append : appends) {
        System.arraycopy(append.frames(), 0, frames, at, append.frames().length);
        at += append.frames().length;
      }
      return frames;
    }

    /** Confirms a stored batch; returns the size of its message bodies. */
    long acknowledge(int partition, long baseOffset) {
      long bodyBytes = 0;
      long offset = baseOffset;
      for (Append append : appends) {
        bodyBytes += append.bodyBytes();
        long firstId = MessageId.of(partition, offset);
        append.replyTo().tell(new AppendReply.Appended(append.token(), firstId, false));
        offset += append.count();
      }
      for (Append repeat : repeats) {
        long first = baseOffset + keys.get(repeat.metadata().key().orElseThrow());
        long firstId = MessageId.of(partition, first);
        repeat.replyTo().tell(new AppendReply.Appended(repeat.token(), firstId, true));
      }
      return bodyBytes;
    }
  }
}
