package io.herald.broker.inspect;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.ReplyTarget;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * Reads individual messages from a partition, batch by batch: the newest from memory, others from
 * the store, where a sparse index points to within 256 KiB of the batch.
 */
public final class MessageReader {
  private final PartitionAccess partition;
  private final long[] offsets;
  private final int bodyBytesMax;
  private final long totalBytesMax;
  private final List<StoredMessage> messages = new ArrayList<>();
  private final List<Long> lost = new ArrayList<>();
  private ObjLongConsumer<MessageBatch> visitor = (found, offset) -> {};
  private MessageBatch batch;
  private boolean isArchiveOptional;
  private List<Segment> evicted = List.of();
  private long archiveDueNanos;
  private long bytes;
  private int next;
  private long missingFrom; // the latest run of offsets that was found to be missing
  private long missingTo;

  /**
   * Prepares to read the messages at these offsets.
   *
   * @param bodyBytesMax number of bytes to return of each body
   * @param totalBytesMax total size of the bodies after which reading stops
   */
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

  /** Treats messages as missing if the archive fails or is slow to return them. */
  MessageReader toleratingOutage() {
    isArchiveOptional = true;
    archiveDueNanos = System.nanoTime() + NodeArchive.OPTIONAL_WAIT.toNanos();
    evicted = partition.extent().segments().stream().filter(Segment::isEvicted).toList();
    return this;
  }

  private CompletionStage<Optional<MessageBatch>> batchAt(long offset) {
    if (!isArchiveOptional) {
      return partition.readFrom(offset);
    }
    Optional<MessageBatch> none = Optional.empty();
    if (evicted.stream().noneMatch(at -> at.baseOffset() <= offset && offset < at.endOffset())) {
      return NodeArchive.orElse(partition.readFrom(offset), none);
    }
    long leftNanos = archiveDueNanos - System.nanoTime();
    return leftNanos <= 0
        ? CompletableFuture.completedStage(none)
        : NodeArchive.orElse(partition.readFrom(offset), none)
            .completeOnTimeout(none, leftNanos, TimeUnit.NANOSECONDS);
  }

  /**
   * Reads the remaining messages.
   *
   * @param replyTo receives an error if they cannot be read
   * @param then receives the messages; runs in the partition's actor
   */
  public void read(ReplyTarget replyTo, Consumer<MessagesRead> then) {
    while (next < offsets.length && bytes < totalBytesMax) {
      boolean isMissing = offsets[next] >= missingFrom && offsets[next] < missingTo;
      if (!isMissing && (batch == null || !batch.contains(offsets[next]))) {
        partition.when(
            batchAt(offsets[next]),
            replyTo,
            found -> {
              batch = found.orElse(null);
              missingFrom = offsets[next];
              missingTo =
                  batch == null ? partition.extent().segmentEnd(missingFrom) : batch.baseOffset();
              take();
              read(replyTo, then);
            });
        return;
      }
      take();
    }
    then.accept(new MessagesRead(messages, lost, next < offsets.length, missingTo));
  }

  /** Extracts the next message from the batch, or records that it is lost. */
  private void take() {
    long offset = offsets[next++];
    if (batch != null && batch.contains(offset)) {
      StoredMessage message = StoredMessage.of(batch, batch.position(offset), offset, bodyBytesMax);
      messages.add(message);
      visitor.accept(batch, offset);
      bytes += message.shownBytes();
    } else {
      lost.add(offset);
    }
  }

  /**
   * The messages that were read.
   *
   * @param messages in the requested order, excluding those no longer stored
   * @param lost the offsets of messages that are no longer stored
   * @param isTruncated whether further messages were omitted because of their size
   * @param missingTo if above the last offset that was read, no message is stored between the two
   */
  public record MessagesRead(
      List<StoredMessage> messages, List<Long> lost, boolean isTruncated, long missingTo) {
    public MessagesRead {
      messages = List.copyOf(messages);
      lost = List.copyOf(lost);
    }
  }
}
