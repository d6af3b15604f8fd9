package io.herald.broker.history;

import akka.Done;
import io.herald.broker.archive.NodeArchive;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiPredicate;
import java.util.function.IntFunction;
import java.util.function.Predicate;

/**
 * A point-in-time view of a partition's stored messages. Thread-safe. Finds offsets and times by
 * binary search, first over the segments and then in the index of one segment.
 *
 * <p>Timestamps come from the node that accepted the message. If its clock was set back, messages
 * from that period may be found too early or too late.
 */
public final class PartitionHistory {
  private final ReadReply.Locator locator;
  private final HistoryReader reader;
  private final LogExtent extent;
  private final ManifestState manifest;
  private final long firstOffset;
  private final List<Segment> segments; // those with at least one readable message

  public PartitionHistory(
      ReadReply.Locator locator,
      HistoryReader reader,
      LogExtent extent,
      ManifestState manifest,
      long firstOffset) {
    this.locator = locator;
    this.reader = reader;
    this.extent = extent;
    this.manifest = manifest;
    this.firstOffset = firstOffset;
    this.segments =
        extent.segments().stream()
            .filter(each -> each.endOffset() > Math.max(each.baseOffset(), firstOffset))
            .filter(each -> !each.archived().loss().isTotal())
            .toList();
  }

  /** A view that also includes the older messages kept by compaction, whose offsets have gaps. */
  public PartitionHistory withCompacted() {
    long first =
        extent.segments().stream()
            .filter(Segment::isCompacted)
            .mapToLong(each -> Math.max(each.baseOffset(), manifest.droppedTo()))
            .reduce(firstOffset, Math::min);
    return new PartitionHistory(locator, reader, extent, manifest, first);
  }

  /** The offset after the partition's first {@code messages} messages, including deleted ones. */
  public long offsetAfter(long messages) {
    return manifest.restores().advance(manifest.firstOffset(), messages);
  }

  /** The offset at which the last {@code count} stored messages start. */
  public long offsetOfLast(long count) {
    return Math.max(firstOffset, extent.offsetOfLast(count));
  }

  /** The first stored offset, or the end offset if no message is stored. */
  public long firstOffset() {
    return firstOffset;
  }

  /** The publish time of a message in epoch nanoseconds; empty if it is not stored. */
  public CompletionStage<OptionalLong> nanosAt(long offset) {
    for (Segment segment : segments) {
      if (segment.endOffset() > offset) {
        return first(
                segment,
                segment.index().floorSequenceNr(offset),
                batch -> batch.endOffset() > offset)
            .thenApply(found -> nanosAt(found, offset))
            .exceptionallyCompose(PartitionHistory::emptyIfObjectIsLost);
      }
    }
    return CompletableFuture.completedFuture(OptionalLong.empty());
  }

  /** Like {@link #nanosAt}, but also empty if the archive fails or is slow. */
  public CompletionStage<OptionalLong> nanosIfAvailable(long offset) {
    return ifAvailable(offset, nanosAt(offset));
  }

  /**
   * The first message from {@code offset} on that was published at {@code nanos} or later; the end
   * if there is none. Empty if the archive fails or is slow.
   */
  public CompletionStage<OptionalLong> firstFromIfAvailable(long offset, long nanos) {
    return ifAvailable(
        offset,
        nanosAt(offset)
            .thenCompose(
                first ->
                    first.isPresent() && first.getAsLong() >= nanos
                        ? CompletableFuture.completedFuture(offset)
                        : firstFrom(nanos))
            .thenApply(found -> OptionalLong.of(Math.max(offset, found))));
  }

  private CompletionStage<OptionalLong> ifAvailable(
      long offset, CompletionStage<OptionalLong> read) {
    OptionalLong none = OptionalLong.empty();
    CompletableFuture<OptionalLong> result = NodeArchive.orElse(read, none);
    Segment oldest = manifest.segmentFor(offset);
    return oldest != null && oldest.isEvicted()
        ? NodeRuntime.current().completeAfter(NodeArchive.OPTIONAL_WAIT, result, none)
        : result;
  }

  /**
   * Treats a lost archive object as an empty result instead of an error. A seek must still succeed,
   * because seeking is one way to move a channel past the lost messages.
   */
  private static CompletionStage<OptionalLong> emptyIfObjectIsLost(Throwable failure) {
    return NodeArchive.causeOf(failure)
            .filter(cause -> cause.kind() != Kind.UNAVAILABLE)
            .isPresent()
        ? CompletableFuture.completedStage(OptionalLong.empty())
        : CompletableFuture.failedStage(failure);
  }

  private static OptionalLong nanosAt(Optional<MessageBatch> found, long offset) {
    return found.filter(batch -> batch.contains(offset)).stream()
        .mapToLong(batch -> MessageFrame.timestampNanos(batch.bytes(), batch.position(offset)))
        .findFirst();
  }

  /** The first message published at this time or later; the end if there is none. */
  public CompletionStage<Long> firstFrom(long nanos) {
    IntFunction<CompletionStage<Optional<MessageBatch>>> starts =
        n -> first(segments.get(n), 1, batch -> true);
    int local = localFrom();
    // Search the local segments first, so that finding a recent time does not need the archive.
    return lastBefore(nanos, starts, local, segments.size())
        .thenCompose(
            last ->
                last < local
                    ? lastBefore(nanos, starts, 0, local)
                    : CompletableFuture.completedFuture(last))
        .thenCompose(
            last ->
                last < 0
                    ? CompletableFuture.completedFuture(firstOffset)
                    : firstFrom(segments.get(last), nanos));
  }

  /** The index of the first segment after the last one that exists only in the archive. */
  private int localFrom() {
    int from = segments.size();
    while (from > 0 && !segments.get(from - 1).isEvicted()) {
      from--;
    }
    return from;
  }

  /**
   * Passes batches, starting with the one that contains {@code offset}, to a visitor until it
   * returns false. Does not run on an event loop.
   */
  public CompletionStage<Done> scan(long offset, Predicate<MessageBatch> visitor) {
    return scan(0, offset, visitor);
  }

  private CompletionStage<Done> scan(int from, long offset, Predicate<MessageBatch> visitor) {
    int at = from;
    while (at < segments.size() && segments.get(at).endOffset() <= offset) {
      at++;
    }
    if (at == segments.size()) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    Segment segment = segments.get(at);
    int next = at + 1;
    return reader
        .scanForClient(locator.locate(segment, segment.index().floorSequenceNr(offset)), visitor)
        .thenCompose(
            wantsMore ->
                wantsMore
                    ? scan(next, offset, visitor)
                    : CompletableFuture.completedFuture(Done.getInstance()));
  }

  /**
   * Passes a segment's events with their sequence numbers to a visitor, also those without
   * messages. The result is false if the visitor has returned false.
   */
  public CompletionStage<Boolean> scanEvents(
      Segment segment, long sequenceNr, BiPredicate<Long, MessageBatch> visitor) {
    return reader.scanEvents(locator.locate(segment, sequenceNr), visitor);
  }

  /**
   * An offset about {@code bytes} before {@code end}, rounded to an index entry. The result is in
   * the same segment as the last message before {@code end}; 0 if there is no such message.
   */
  public long startBefore(long end, long bytes) {
    for (int n = segments.size() - 1; n >= 0; n--) {
      Segment segment = segments.get(n);
      if (segment.baseOffset() < end) {
        OffsetIndex index = segment.index();
        int below = index.size();
        while (below > 0 && index.offset(below - 1) >= end) {
          below--;
        }
        long entry = below - Math.max(1, bytes * index.size() / Math.max(1, segment.bytes()));
        return entry <= 0 ? segment.baseOffset() : index.offset((int) entry);
      }
    }
    return 0;
  }

  /** The segment's first offset published at or after {@code nanos}, or else its end offset. */
  private CompletionStage<Long> firstFrom(Segment segment, long nanos) {
    OffsetIndex index = segment.index();
    return lastBefore(
            nanos, n -> first(segment, index.sequenceNr(n), batch -> true), 0, index.size())
        .thenCompose(
            entry ->
                first(
                    segment,
                    entry < 0 ? 1 : index.sequenceNr(entry),
                    batch -> lastNanos(batch) >= nanos))
        .thenApply(
            found -> found.map(batch -> firstFrom(batch, nanos)).orElse(segment.endOffset()));
  }

  /** Finds the offset for a time within a batch, whose timestamps are one nanosecond apart. */
  private static long firstFrom(MessageBatch batch, long nanos) {
    return batch.baseOffset() + Math.max(0, nanos - firstNanos(batch));
  }

  /**
   * Binary search for the last index in {@code [low, high)} whose batch was published before {@code
   * nanos}; {@code low} - 1 if there is none.
   */
  private static CompletionStage<Integer> lastBefore(
      long nanos, IntFunction<CompletionStage<Optional<MessageBatch>>> places, int low, int high) {
    if (low == high) {
      return CompletableFuture.completedFuture(low - 1);
    }
    int middle = (low + high) >>> 1;
    return places
        .apply(middle)
        .thenCompose(
            batch ->
                batch.isEmpty() || firstNanos(batch.get()) < nanos
                    ? lastBefore(nanos, places, middle + 1, high)
                    : lastBefore(nanos, places, low, middle));
  }

  private CompletionStage<Optional<MessageBatch>> first(
      Segment segment, long sequenceNr, Predicate<MessageBatch> wanted) {
    ReadReply.Stored stored = locator.locate(segment, sequenceNr);
    return reader.forClient(stored, reader.readFirst(stored, wanted));
  }

  private static long firstNanos(MessageBatch batch) {
    return MessageFrame.timestampNanos(batch.bytes(), batch.from());
  }

  private static long lastNanos(MessageBatch batch) {
    return firstNanos(batch) + batch.count() - 1;
  }
}
