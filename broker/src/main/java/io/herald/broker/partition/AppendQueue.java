package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.delivery.DedupWindow;
import io.herald.broker.publish.AppendSender;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.SendWindow;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Queues appends while a batch is being written. All waiting appends form the next batch. An append
 * is never split, so an MPUB is stored atomically. An append with a known deduplication key is not
 * written, but is acknowledged only when it reaches the head of the queue, because until then the
 * first message with that key may not be stored yet.
 *
 * <p>A partition stores one batch per round trip, so on a high-latency link, a {@link SendWindow}
 * lets batches grow.
 */
final class AppendQueue {
  /** The disk space to allow for a batch's metadata, and for new files. */
  private static final int OVERHEAD_BYTES_MAX = 192 << 10;

  private static final long NANOS_PER_MILLI = 1_000_000;

  private final int partition;
  private final int batchBytesMax; // exceeded by one large append or a larger send window
  private final int grownBytesMax;
  private final SendWindow window;
  private final DedupWindow keys;
  private final Deque<Append> waiting = new ArrayDeque<>();
  private Batch writing = new Batch();
  private long waitingSinceNanos; // when the oldest waiting append arrived
  private long writingSinceNanos; // when the oldest append being written arrived

  AppendQueue(int partition, int batchBytesMax, int grownBytesMax, DedupWindow keys) {
    this.partition = partition;
    this.grownBytesMax = grownBytesMax;
    this.window = new SendWindow(batchBytesMax);
    this.batchBytesMax = batchBytesMax;
    this.keys = keys;
  }

  void add(Append append) {
    if (waiting.isEmpty()) {
      waitingSinceNanos = NodeClock.monotonicNanos();
    }
    waiting.addLast(append);
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** An upper bound for the size of the next batch; the queue must not be empty. */
  long nextBytesMax() {
    long bytes = OVERHEAD_BYTES_MAX;
    long most = grownBytes();
    for (var each = waiting.iterator(); each.hasNext() && bytes < most; ) {
      bytes += each.next().sizeBytes();
    }
    return Math.max(Math.min(bytes, most), waiting.getFirst().sizeBytes());
  }

  private long grownBytes() {
    return Math.min(grownBytesMax, window.bytes());
  }

  Stream<Append> unstored() {
    return Stream.concat(waiting.stream(), writing.appends.stream());
  }

  /** The first append of the next batch; the queue must not be empty. */
  Append next() {
    return waiting.getFirst();
  }

  /** Whether the append has a known deduplication key and need not be stored. */
  boolean isDuplicate(Append append, long nowMillis) {
    return firstOffset(append, nowMillis) != DedupWindow.NONE;
  }

  /** The ID of the first stored message with this key, or {@link MessageId#NONE}. */
  long firstId(DedupKey key, long nowMillis) {
    long offset = keys.isOn() ? keys.find(key, nowMillis) : DedupWindow.NONE;
    return offset == DedupWindow.NONE ? MessageId.NONE : MessageId.of(partition, offset);
  }

  private long firstOffset(Append append, long nowMillis) {
    PublishMetadata metadata = append.metadata();
    if (metadata.key().isPresent()) {
      return keys.isOn() ? keys.find(metadata.key().get(), nowMillis) : DedupWindow.NONE;
    }
    for (int n = 0; n < metadata.messageKeys().size(); n++) {
      long offset = keys.find(metadata.messageKeys().get(n), nowMillis);
      if (offset != DedupWindow.NONE) {
        return offset;
      }
    }
    return DedupWindow.NONE;
  }

  /**
   * Creates a batch from the waiting appends, up to the size limit but with at least one append.
   * Acknowledges duplicates.
   *
   * @return null if there is nothing to store
   */
  MessageBatch nextBatch(long baseOffset, long timestampNanos) {
    long nowMillis = timestampNanos / NANOS_PER_MILLI;
    writingSinceNanos = waitingSinceNanos;
    long grownBytes = grownBytes();
    while (!waiting.isEmpty() && writing.takes(waiting.peekFirst(), batchBytesMax, grownBytes)) {
      Append append = waiting.pollFirst();
      long first = firstOffset(append, nowMillis);
      if (first == DedupWindow.NONE) {
        writing.add(append, append.metadata().key().isPresent() && keys.isOn());
      } else {
        long firstId = MessageId.of(partition, first);
        append.replyTo().tell(new AppendReply.Appended(append.token(), firstId, true));
      }
    }
    waitingSinceNanos = NodeClock.monotonicNanos(); // arrival time of the appends left over
    if (writing.isEmpty()) {
      return null;
    }
    window.update(writing.encodedBytesMax, waitingSinceNanos);
    long keptFrom = 0;
    if (writing.hasKeys()) {
      keys.evict(nowMillis);
      keptFrom = keys.keptFrom(baseOffset);
    }
    return writing.stamped(partition, baseOffset, timestampNanos, keptFrom);
  }

  /** How long the first publish of the batch has waited for its acknowledgment. */
  long waitedNanos() {
    return NodeClock.monotonicNanos() - writingSinceNanos;
  }

  /** Acknowledges a stored batch; returns the size of its message bodies. */
  long acknowledge(MessageBatch batch) {
    for (BatchMetadata.DedupKeys.Entry entry : batch.metadata().keys().entries()) {
      keys.add(entry.key(), entry.offset(), batch.publishedMillis());
    }
    long bodyBytes = writing.acknowledge(partition, batch.baseOffset());
    endWrite();
    return bodyBytes;
  }

  private void endWrite() {
    writing = new Batch();
    window.update(0, NodeClock.monotonicNanos());
  }

  /**
   * Rejects the waiting appends. Appends that are being written fail with an unknown outcome.
   * Returns the total number of messages.
   */
  long reject(String reason) {
    long rejected = writing.count + waiting.stream().mapToLong(Append::count).sum();
    answerWriting(append -> append.failWithUnknownOutcome(reason));
    answerWaiting(append -> append.reject(reason));
    return rejected;
  }

  /** Rejects the waiting appends that fail a test; returns their message count. */
  long rejectUnless(String reason, Predicate<Append> stays) {
    long rejected = 0;
    for (int left = waiting.size(); left > 0; left--) {
      Append append = waiting.removeFirst();
      if (stays.test(append)) {
        waiting.addLast(append);
      } else {
        append.reject(reason);
        rejected += append.count();
      }
    }
    return rejected;
  }

  /**
   * Called when the partition stops. Waiting appends may be resent; others have unknown outcomes.
   */
  void end(String reason) {
    answerWriting(append -> append.failWithUnknownOutcome(reason));
    answerWaiting(Append::redirect);
  }

  /** Tells all publishers to resend, because the topic was deleted and may be re-created. */
  void redirect() {
    answerWriting(Append::redirect);
    answerWaiting(Append::redirect);
  }

  private void answerWriting(Consumer<Append> answer) {
    writing.appends.forEach(answer);
    writing.duplicates.forEach(answer);
    endWrite();
  }

  private void answerWaiting(Consumer<Append> answer) {
    waiting.forEach(answer);
    waiting.clear();
  }

  /**
   * The appends of one write. All have the same audience: every channel, or one specific channel.
   */
  private static final class Batch {
    private final List<Append> appends = new ArrayList<>();
    private final BatchMetadata.Publishers.Builder publishers =
        new BatchMetadata.Publishers.Builder();
    private Optional<ChannelName> audience = Optional.empty();
    private Deferrals deferrals = Deferrals.NONE;
    private final Headers.Builder headers = new Headers.Builder();
    private int bytes;
    private int markBytes;
    private long encodedBytesMax;
    private int count;

    /** The position of the first message with each key; null if there are no keys. */
    private Map<DedupKey, Integer> keys;

    private List<BatchMetadata.DedupKeys.Entry> entries = List.of(); // batch-relative offsets
    private List<Append> duplicates = List.of();

    boolean isEmpty() {
      return appends.isEmpty();
    }

    boolean hasKeys() {
      return keys != null;
    }

    /** An upper bound for an append's stored size. A header character takes up to three bytes. */
    private static long encodedBytesMax(Append append) {
      long headerBytes = (long) append.sizeBytes() - append.frames().length;
      return append.frames().length + 3 * headerBytes + AppendSender.APPEND_BYTES;
    }

    /**
     * Whether an append fits into this batch. Either the estimated batch size must stay within
     * {@code bytesMax}, or the worst-case size within {@code grownBytes}. The worst case is used
     * for {@code grownBytes} because that limit is closer to the largest write that the store
     * accepts.
     */
    boolean takes(Append append, int bytesMax, long grownBytes) {
      boolean fits =
          bytes + headers.sizeBytes() + markBytes + append.sizeBytes() <= bytesMax
              || encodedBytesMax + encodedBytesMax(append) <= grownBytes;
      return appends.isEmpty()
          || (fits
              && append.metadata().audience().equals(audience)
              && append.metadata().messageKeys().isEmpty()); // the batch may already have its keys
    }

    /**
     * Adds an append. If its deduplication key is already in the batch, it is only acknowledged.
     */
    void add(Append append, boolean hasKey) {
      if (hasKey && !addKey(append.metadata().key().orElseThrow(), count)) {
        duplicates.add(append);
        return;
      }
      List<DedupKey> messageKeys = append.metadata().messageKeys();
      for (int n = 0; n < messageKeys.size(); n++) {
        addKey(messageKeys.get(n), count + n);
      }
      if (appends.isEmpty()) {
        audience = append.metadata().audience();
      }
      appends.add(append);
      if (append.count() > 0) {
        publishers.add(append.metadata().publisher(), append.count());
      }
      markBytes += append.metadata().marks().sizeBytes();
      deferrals = deferrals.and(append.deferrals().shifted(count));
      headers.add(append.metadata().headers(), count);
      bytes += append.frames().length;
      encodedBytesMax += encodedBytesMax(append);
      count += append.count();
    }

    /** Returns false if the batch already has this key. */
    private boolean addKey(DedupKey key, int position) {
      if (keys == null) {
        keys = new HashMap<>();
        entries = new ArrayList<>();
        duplicates = new ArrayList<>();
      }
      if (keys.putIfAbsent(key, position) != null) {
        return false;
      }
      entries.add(new BatchMetadata.DedupKeys.Entry(position, key));
      return true;
    }

    /** Assigns IDs and timestamps. Deduplication keys below the offset {@code keptFrom} expire. */
    MessageBatch stamped(int partition, long baseOffset, long timestampNanos, long keptFrom) {
      Deferrals due = deferrals.startingAt(timestampNanos / NANOS_PER_MILLI);
      return MessageBatch.stamped(partition, baseOffset, count, joined(), due, timestampNanos)
          .with(
              new BatchMetadata(
                  publishers.build(),
                  dedupKeys(baseOffset, keptFrom),
                  audience,
                  headers.build().shifted(baseOffset),
                  marks(baseOffset)));
    }

    private Marks marks(long baseOffset) {
      if (markBytes == 0) {
        return Marks.NONE;
      }
      var all = new Marks.Builder();
      long offset = baseOffset;
      for (Append append : appends) {
        all.add(append.metadata().marks(), offset);
        offset += append.count();
      }
      return all.build();
    }

    private BatchMetadata.DedupKeys dedupKeys(long baseOffset, long keptFrom) {
      if (keys == null) {
        return BatchMetadata.DedupKeys.NONE;
      }
      return new BatchMetadata.DedupKeys(
          entries.stream()
              .map(
                  entry ->
                      new BatchMetadata.DedupKeys.Entry(baseOffset + entry.offset(), entry.key()))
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

    /** Acknowledges a stored batch; returns the size of its message bodies. */
    long acknowledge(int partition, long baseOffset) {
      long bodyBytes = 0;
      long offset = baseOffset;
      Map<ActorRef<AppendReply>, List<AppendReply.Appended>> remote = new HashMap<>();
      for (Append append : appends) {
        bodyBytes += append.bodyBytes();
        var reply =
            new AppendReply.Appended(append.token(), MessageId.of(partition, offset), false);
        if (RemoteWatch.isLocal(append.replyTo())) {
          append.replyTo().tell(reply);
        } else {
          remote.computeIfAbsent(append.replyTo(), proxy -> new ArrayList<>()).add(reply);
        }
        offset += append.count();
      }
      remote.forEach((proxy, replies) -> proxy.tell(new AppendReply.AllAppended(replies)));
      for (Append repeat : duplicates) {
        long first = baseOffset + keys.get(repeat.metadata().key().orElseThrow());
        long firstId = MessageId.of(partition, first);
        repeat.replyTo().tell(new AppendReply.Appended(repeat.token(), firstId, true));
      }
      return bodyBytes;
    }
  }
}
