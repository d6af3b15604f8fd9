package io.herald.broker.inspect;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAccess.NextBatch;
import io.herald.broker.request.ReplyTarget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * Reads individual messages from a partition, batch by batch: the newest from memory, others from
 * the store, where a sparse index points to within 256 KiB of the batch.
 */
public final class MessageReader {
  /** Ascending offsets that are at most this far apart share a read. */
  private static final int GAP_MAX = 64;

  private final PartitionAccess partition;
  private final long[] offsets;
  private final int bodyBytesMax;
  private final long totalBytesMax;
  private final List<StoredMessage> messages = new ArrayList<>();
  private final Map<Long, Long> born = new HashMap<>();
  private final List<Long> lost = new ArrayList<>();
  private final List<Long> unreadable = new ArrayList<>();
  private ObjLongConsumer<MessageBatch> visitor = (found, offset) -> {};
  private final Deque<MessageBatch> following = new ArrayDeque<>();
  private MessageBatch batch;
  private long walkedOffset; // a message of the batch, and the position of its frame
  private int walkedPosition;
  private boolean isArchiveOptional;
  private List<Segment> evicted = List.of();
  private long archiveDueNanos;
  private long bytes;
  private int next;
  private long missingFrom; // the latest run of offsets that was found to be missing
  private long missingTo;

  /** Returns up to {@code bodyBytesMax} of each body, and stops after {@code totalBytesMax}. */
  public MessageReader(
      PartitionAccess partition, long[] offsets, int bodyBytesMax, long totalBytesMax) {
    this.partition = partition;
    this.offsets = offsets;
    this.bodyBytesMax = bodyBytesMax;
    this.totalBytesMax = totalBytesMax;
  }

  /** Also passes the batch and offset of each message to {@code each}. */
  MessageReader visiting(ObjLongConsumer<MessageBatch> each) {
    visitor = each;
    return this;
  }

  /** When the TTL of a message began; Long.MAX_VALUE unless it has been read. */
  long bornMillis(long id) {
    return born.getOrDefault(MessageId.offset(id), Long.MAX_VALUE);
  }

  /** Reports messages as unreadable, instead of failing, if the archive fails or is slow. */
  public MessageReader toleratingOutage() {
    isArchiveOptional = true;
    archiveDueNanos = NodeClock.monotonicNanos() + NodeArchive.OPTIONAL_WAIT.toNanos();
    evicted = partition.extent().segments().stream().filter(Segment::isEvicted).toList();
    return this;
  }

  /** The result of a read; it has no batch if the message is unreadable. */
  private record Read(NextBatch found, boolean isUnreadable) {
    static final Read UNREADABLE = new Read(NextBatch.missingTo(0), true);
  }

  private CompletionStage<Read> read(long offset) {
    Optional<Segment> archived =
        evicted.stream()
            .filter(at -> at.baseOffset() <= offset && offset < at.endOffset())
            .findAny();
    long leftNanos = archiveDueNanos - NodeClock.monotonicNanos();
    if (archived.isPresent() && (leftNanos <= 0 || isAnyUnreadableIn(archived.get()))) {
      return CompletableFuture.completedStage(Read.UNREADABLE);
    }
    CompletionStage<Read> read =
        partition.readFrom(offset, endOfRun()).thenApply(found -> new Read(found, false));
    if (!isArchiveOptional) {
      return read;
    }
    CompletableFuture<Read> optional = NodeArchive.orElse(read, Read.UNREADABLE);
    return archived.isEmpty()
        ? optional
        : NodeRuntime.current()
            .completeAfter(Duration.ofNanos(leftNanos), optional, Read.UNREADABLE);
  }

  /** The end of the offsets that follow the next one closely. */
  private long endOfRun() {
    int last = next;
    while (last + 1 < offsets.length
        && offsets[last + 1] > offsets[last]
        && offsets[last + 1] - offsets[last] <= GAP_MAX) {
      last++;
    }
    return offsets[last] + 1;
  }

  private boolean isAnyUnreadableIn(Segment segment) {
    return unreadable.stream()
        .anyMatch(at -> segment.baseOffset() <= at && at < segment.endOffset());
  }

  /**
   * Reads the messages and runs {@code then} in the partition's actor, or replies with an error.
   */
  public void read(ReplyTarget replyTo, Consumer<MessagesRead> then) {
    while (next < offsets.length && bytes < totalBytesMax) {
      while (!following.isEmpty() && following.peek().baseOffset() <= offsets[next]) {
        use(following.remove());
      }
      boolean isMissing = offsets[next] >= missingFrom && offsets[next] < missingTo;
      if (!isMissing && (batch == null || !batch.contains(offsets[next]))) {
        partition.when(
            read(offsets[next]),
            replyTo,
            result -> {
              NextBatch found = result.found();
              use(found.batch().orElse(null));
              following.clear();
              following.addAll(found.following());
              if (result.isUnreadable()) {
                unreadable.add(offsets[next++]);
              } else {
                missingFrom = offsets[next];
                missingTo = found.missingTo();
                take();
              }
              read(replyTo, then);
            });
        return;
      }
      take();
    }
    then.accept(new MessagesRead(messages, lost, unreadable, next < offsets.length, missingTo));
  }

  private void use(MessageBatch another) {
    batch = another;
    walkedOffset = Long.MAX_VALUE;
  }

  /** Extracts the next message from the batch, or records that it is lost. */
  private void take() {
    long offset = offsets[next++];
    if (batch != null && batch.contains(offset)) {
      walkedPosition =
          offset < walkedOffset
              ? batch.position(offset)
              : batch.skip(walkedPosition, (int) (offset - walkedOffset));
      walkedOffset = offset;
      StoredMessage message = StoredMessage.of(batch, walkedPosition, offset, bodyBytesMax);
      messages.add(message);
      born.put(offset, batch.deliverableMillis(offset));
      visitor.accept(batch, offset);
      bytes += message.shownBytes();
    } else {
      lost.add(offset);
    }
  }

  /**
   * The messages that were read, in the requested order.
   *
   * @param lost the offsets of messages that are no longer stored
   * @param unreadable the offsets of messages that the archive did not return, if that is tolerated
   * @param isTruncated whether further messages were omitted because of their size
   * @param missingTo if the last requested offset is in a gap of the log, the end of that gap
   */
  public record MessagesRead(
      List<StoredMessage> messages,
      List<Long> lost,
      List<Long> unreadable,
      boolean isTruncated,
      long missingTo) {
    public MessagesRead {
      messages = List.copyOf(messages);
      lost = List.copyOf(lost);
      unreadable = List.copyOf(unreadable);
    }
  }
}
