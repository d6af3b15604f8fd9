package io.herald.persistence.partition;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ManifestEvent.CarryOverStarted;
import io.herald.persistence.partition.ManifestEvent.ChannelClosed;
import io.herald.persistence.partition.ManifestEvent.ChannelOpened;
import io.herald.persistence.partition.ManifestEvent.MessagesDropped;
import io.herald.persistence.partition.ManifestEvent.MessagesHeld;
import io.herald.persistence.partition.ManifestEvent.MessagesReleased;
import io.herald.persistence.partition.ManifestEvent.PartitionCreated;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import io.herald.persistence.partition.ManifestEvent.SegmentDeleted;
import io.herald.persistence.partition.ManifestEvent.SegmentOpened;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * The durable state of a partition: its segments, channels and deduplication keys. Immutable.
 *
 * @param firstOffset the offset of the partition's very first message; −1 before the partition is
 *     created
 * @param segments sorted by offset; only the last may be open
 * @param channels each channel's start offset
 * @param heldFrom messages at or after this offset are withheld from channels; −1 if none are
 * @param keys deduplication keys that are neither in a key block nor only in the open segment
 * @param droppedTo messages below this offset are no longer delivered, whether finished or not; 0
 *     if none were dropped
 * @param replaced obsolete segments whose data has not been deleted yet. An open segment here is
 *     the target of a compaction that may still complete, and must be retained
 * @param everSealedBytes total size of all segments ever sealed, including deleted ones
 * @param revision the topic revision at which a channel was last opened or closed; 0 if unknown
 * @param isUncompressed whether the topic has {@code compression=none}
 * @param closed the start offsets of deleted channels whose cursors may still be in the store
 * @param audiences the messages in sealed segments that are for a single channel
 * @param keyBlocks where the older deduplication keys are; since format 9
 * @param waiting the messages below {@code heldFrom} that wait for a durable channel; since format
 *     6
 * @param marks the markers and the occurrences of schedules in sealed segments; since format 9
 */
public record ManifestState(
    long firstOffset,
    List<Segment> segments,
    Map<ChannelName, Long> channels,
    long heldFrom,
    KeyLog keys,
    long droppedTo,
    List<Segment> replaced,
    long everSealedBytes,
    Restores restores,
    long revision,
    boolean isUncompressed,
    Map<ChannelName, Long> closed,
    Audiences audiences,
    KeyBlocks keyBlocks,
    WaitingBacklog waiting,
    SealedMarks marks) {

  public static final ManifestState EMPTY =
      new ManifestState(
          -1,
          List.of(),
          Map.of(),
          -1,
          KeyLog.EMPTY,
          0,
          List.of(),
          0,
          Restores.NONE,
          0,
          false,
          Map.of(),
          Audiences.NONE,
          KeyBlocks.NONE,
          WaitingBacklog.NONE,
          SealedMarks.NONE);

  /**
   * Only this many of the newest segments keep their full offset index, which takes 4 KiB of heap
   * per 64 MiB of messages. Older segments get a coarser index; otherwise a manifest snapshot with
   * 10,000 segments would not fit in a Raft entry.
   */
  private static final int FULLY_INDEXED_SEGMENTS = 1024;

  /** The number of message bytes between two entries in the offset index of an old segment. */
  private static final long COARSE_INDEX_BYTES = 8L << 20;

  public boolean exists() {
    return firstOffset >= 0;
  }

  /** The segment that is being written, or null. */
  public Segment openSegment() {
    Segment last = segments.isEmpty() ? null : segments.get(segments.size() - 1);
    return last != null && last.isOpen() ? last : null;
  }

  public long nextSegment() {
    return segments.isEmpty() ? 1 : segments.get(segments.size() - 1).number() + 1;
  }

  /** Whether a compaction has started and has neither completed nor been abandoned. */
  public boolean isCompacting() {
    return replaced.stream().anyMatch(Segment::isOpen);
  }

  /** The total size of the messages in sealed segments, including their frame headers. */
  public long sealedBytes() {
    return segments.stream().mapToLong(Segment::bytes).sum();
  }

  /** The offsets that an operator has declared lost, across all of the partition's segments. */
  public OffsetRanges lostOffsets() {
    OffsetRanges lost = OffsetRanges.EMPTY;
    for (Segment each : segments) {
      OffsetRanges more = each.archived().loss().offsets();
      lost = more.isEmpty() ? lost : lost.union(more);
    }
    return lost;
  }

  /** The first segment that contains {@code offset} or a later offset, or null. */
  public Segment segmentFor(long offset) {
    int position = positionFor(offset);
    return position < segments.size() ? segments.get(position) : null;
  }

  /** Looks up a non-empty segment; returns null if it has been deleted or replaced. */
  public Segment find(long number, long baseOffset) {
    Segment found = segmentFor(baseOffset);
    return found != null && found.number() == number ? found : null;
  }

  private int positionFor(long offset) {
    int low = 0;
    int high = segments.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (segments.get(middle).endOffset() <= offset) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  public ManifestState apply(ManifestEvent event) {
    if (event instanceof PartitionCreated created) {
      return with(next -> next.firstOffset = created.firstOffset())
          .with(next -> next.heldFrom = created.firstOffset());
    }
    if (event instanceof ManifestEvent.PartitionRestored restored) {
      // Reset the topic revision, because the restored topic may be at an earlier one.
      return with(next -> next.revision = 0).with(next -> next.restores = restores.with(restored));
    }
    if (event instanceof PublishKeysKept kept) {
      return with(next -> next.keys = kept.keys());
    }
    if (event instanceof ManifestEvent.KeyBlocksChanged changed) {
      return with(next -> next.keyBlocks = changed.blocks());
    }
    if (event instanceof ManifestEvent.BacklogChanged changed) {
      return with(next -> next.waiting = changed.backlog());
    }
    if (event instanceof ChannelOpened opened) {
      return channelOpened(opened);
    }
    if (event instanceof ChannelClosed closing) {
      return channelClosed(closing);
    }
    if (event instanceof MessagesHeld held) {
      return with(next -> next.heldFrom = held.offset());
    }
    if (event == MessagesReleased.INSTANCE) {
      return with(next -> next.heldFrom = -1);
    }
    if (event instanceof MessagesDropped dropped) {
      return with(next -> next.droppedTo = Math.max(droppedTo, dropped.upTo()));
    }
    if (event instanceof ManifestEvent.CompressionChanged changed) {
      return with(next -> next.isUncompressed = changed.isUncompressed());
    }
    return applyToMarks(event);
  }

  private ManifestState applyToMarks(ManifestEvent event) {
    if (event instanceof ManifestEvent.MarksKept kept) {
      return with(next -> next.marks = marks.apply(kept));
    }
    if (event instanceof ManifestEvent.MarkersMoved moved) {
      return with(next -> next.marks = marks.apply(moved));
    }
    return applyToSegments(event);
  }

  private ManifestState applyToSegments(ManifestEvent event) {
    if (event instanceof SegmentOpened opened) {
      List<Segment> more = new ArrayList<>(segments);
      more.add(Segment.open(opened.segment(), opened.baseOffset()));
      return withSegments(more);
    }
    if (event instanceof SegmentSealed sealed) {
      return withSegments(sealed(sealed))
          .with(next -> next.everSealedBytes += sealed.bytes())
          .with(next -> next.audiences = audiences.and(sealed.audiences()));
    }
    if (event instanceof SegmentDeleted deleted) {
      return withSegments(without(segments, deleted), without(replaced, deleted));
    }
    if (event instanceof CarryOverStarted started) {
      return carryOverStarted(started.segment());
    }
    if (event instanceof SegmentsCarriedOver carried) {
      return carriedOver(carried);
    }
    if (event instanceof ManifestEvent.MessagesDiscarded discarded) {
      return withSegments(discarded(discarded));
    }
    return applyToArchivedCopy(event);
  }

  private ManifestState applyToArchivedCopy(ManifestEvent event) {
    if (event instanceof ManifestEvent.SegmentArchived archived) {
      return withCopy(archived.segment(), archived.baseOffset(), old -> archived.copy());
    }
    if (event instanceof ManifestEvent.SegmentEvicted evicted) {
      return withCopy(evicted.segment(), evicted.baseOffset(), ArchivedCopy::evicted);
    }
    if (event instanceof ManifestEvent.SegmentUnarchived lost) {
      return withCopy(
          lost.segment(),
          lost.baseOffset(),
          old -> old.isEvicted() || old.attempt() != lost.attempt() ? old : ArchivedCopy.NONE);
    }
    if (event instanceof ManifestEvent.MessagesLost lost) {
      return withCopy(
          lost.segment(),
          lost.baseOffset(),
          old -> old.attempt() == lost.attempt() ? old.withLoss(lost.loss()) : old);
    }
    throw new AssertionError("unhandled " + event);
  }

  private ManifestState channelOpened(ChannelOpened event) {
    Map<ChannelName, Long> more = new TreeMap<>(channels);
    more.put(event.channel(), event.startOffset());
    Map<ChannelName, Long> stillClosed = new TreeMap<>(closed);
    stillClosed.remove(event.channel()); // a channel reopens only after its old data is purged
    return withChannels(more, stillClosed, Math.max(revision, event.revision()));
  }

  private ManifestState channelClosed(ChannelClosed event) {
    Map<ChannelName, Long> fewer = new TreeMap<>(channels);
    Map<ChannelName, Long> nowClosed = new TreeMap<>(closed);
    Long startOffset = fewer.remove(event.channel());
    if (startOffset != null) {
      nowClosed.put(event.channel(), startOffset);
    } else if (event.equals(ChannelClosed.purged(event.channel()))) {
      nowClosed.remove(event.channel());
    }
    return withChannels(fewer, nowClosed, Math.max(revision, event.revision()));
  }

  private List<Segment> sealed(SegmentSealed event) {
    List<Segment> changed = new ArrayList<>(segments);
    Segment open = changed.remove(changed.size() - 1);
    changed.add(
        new Segment(
            open.number(),
            open.baseOffset(),
            event.endOffset(),
            event.bytes(),
            open.times().sealed(event.writtenMillis(), event.lastDueMillis()),
            event.index()));
    int old = changed.size() - 1 - FULLY_INDEXED_SEGMENTS;
    if (old >= 0) {
      changed.set(old, changed.get(old).withCoarseIndex(COARSE_INDEX_BYTES));
    }
    return changed;
  }

  private List<Segment> discarded(ManifestEvent.MessagesDiscarded event) {
    List<Segment> changed = new ArrayList<>(segments);
    changed
        .subList(positionFor(event.from()), changed.size())
        .replaceAll(each -> each.with(each.times().discarded(event.atMillis())));
    return changed;
  }

  private ManifestState withCopy(long number, long baseOffset, UnaryOperator<ArchivedCopy> change) {
    Segment old = find(number, baseOffset);
    if (old == null) {
      return this;
    }
    List<Segment> changed = new ArrayList<>(segments);
    changed.set(positionFor(baseOffset), old.with(change.apply(old.archived())));
    return withSegments(changed);
  }

  private static List<Segment> without(List<Segment> all, SegmentDeleted deleted) {
    for (int n = 0; n < all.size(); n++) { // the deleted segment is usually the first
      if (all.get(n).number() == deleted.segment()) {
        List<Segment> fewer = new ArrayList<>(all);
        fewer.remove(n);
        return fewer;
      }
    }
    return all;
  }

  private ManifestState carryOverStarted(long target) {
    List<Segment> gone = new ArrayList<>();
    for (Segment each : replaced) {
      gone.add(
          each.isOpen()
              ? new Segment(each.number(), 0, 0, 0, SegmentTimes.NONE, OffsetIndex.EMPTY)
              : each);
    }
    if (target != 0) {
      gone.add(Segment.open(target, 0));
    }
    return withSegments(segments, gone);
  }

  private ManifestState carriedOver(SegmentsCarriedOver event) {
    List<Segment> changed = new ArrayList<>();
    List<Segment> gone = new ArrayList<>(replaced);
    gone.removeIf(each -> each.number() == event.segment());
    for (Segment segment : segments) {
      boolean isReplaced =
          segment.baseOffset() >= event.baseOffset() && segment.endOffset() <= event.endOffset();
      (isReplaced ? gone : changed).add(segment);
    }
    if (event.segment() != 0) {
      int at = 0;
      while (at < changed.size() && changed.get(at).baseOffset() < event.baseOffset()) {
        at++;
      }
      changed.add(
          at,
          new Segment(
              event.segment(),
              event.baseOffset(),
              event.endOffset(),
              event.bytes(),
              segmentFor(event.baseOffset()).times().compacted(event.compactedMillis()),
              event.index(),
              event.count(),
              event.completeFrom(),
              ArchivedCopy.NONE));
    }
    return withSegments(changed, gone);
  }

  private ManifestState withSegments(List<Segment> changed) {
    return withSegments(changed, replaced);
  }

  private ManifestState withSegments(List<Segment> changed, List<Segment> gone) {
    return with(
        next -> {
          next.segments = List.copyOf(changed);
          next.replaced = List.copyOf(gone);
          next.audiences =
              changed.isEmpty() ? audiences : audiences.from(changed.get(0).baseOffset());
        });
  }

  private ManifestState withChannels(
      Map<ChannelName, Long> changed, Map<ChannelName, Long> nowClosed, long newest) {
    return with(
        next -> {
          next.channels = Collections.unmodifiableMap(changed);
          next.closed = nowClosed.isEmpty() ? Map.of() : Collections.unmodifiableMap(nowClosed);
          next.revision = newest;
        });
  }

  private ManifestState with(Consumer<Draft> change) {
    var next = new Draft();
    change.accept(next);
    return new ManifestState(
        next.firstOffset,
        next.segments,
        next.channels,
        next.heldFrom,
        next.keys,
        next.droppedTo,
        next.replaced,
        next.everSealedBytes,
        next.restores,
        next.revision,
        next.isUncompressed,
        next.closed,
        next.audiences,
        next.keyBlocks,
        next.waiting,
        next.marks);
  }

  /** A mutable copy of this state, from which the next state is built. */
  private final class Draft {
    long firstOffset = firstOffset();
    List<Segment> segments = segments();
    Map<ChannelName, Long> channels = channels();
    long heldFrom = heldFrom();
    KeyLog keys = keys();
    long droppedTo = droppedTo();
    List<Segment> replaced = replaced();
    long everSealedBytes = everSealedBytes();
    Restores restores = restores();
    long revision = revision();
    boolean isUncompressed = isUncompressed();
    Map<ChannelName, Long> closed = closed();
    Audiences audiences = audiences();
    KeyBlocks keyBlocks = keyBlocks();
    WaitingBacklog waiting = waiting();
    SealedMarks marks = marks();
  }
}
