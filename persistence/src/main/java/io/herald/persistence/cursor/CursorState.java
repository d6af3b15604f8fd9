package io.herald.persistence.cursor;

import io.herald.persistence.cursor.ChunkTree.Place;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorRewound;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * The durable state of a channel on one partition. Immutable, so that a replay onto {@link
 * #startingAt} always gives the same result. The cost of applying a flush depends on the size of
 * the flush, not on the number of unfinished messages.
 *
 * @param ackFloor every offset below it is finished
 * @param acked finished offsets above {@code ackFloor}, including messages that were canceled
 *     before they were read, and parked ones
 * @param readTo the first offset that had never been read as of the last flush
 * @param pending attempts and due times of unfinished messages below {@code readTo}
 * @param retired messages that count as finished although no client finished them
 * @param replayedTo messages below this offset are replayed, or older than the channel; their age
 *     does not reflect delivery latency
 * @param counters the requeue and timeout counts for {@code /stats}
 * @param parked messages that were published as deferred and have been read, but are not tracked
 *     individually; sorted by offset. They are unfinished, but are included in {@code acked} to
 *     avoid fragmenting it
 * @param flushNumber the highest {@link CursorAdvanced#number} that was applied
 * @param seeks the number of seeks on the channel, and the target of the latest seek
 */
public record CursorState(
    long ackFloor,
    OffsetRanges acked,
    long readTo,
    PendingMessages pending,
    RetiredMessages retired,
    long replayedTo,
    Counters counters,
    List<DeferredSpan> parked,
    long flushNumber,
    Seeks seeks) {

  /**
   * The seeks of a channel, each of which may cause finished messages to be delivered again.
   *
   * @param count the number of seeks. If the channel replays retained messages, the count starts at
   *     the channel's creation time, so that it differs from the count of a deleted channel with
   *     the same name
   * @param lastOffset the target offset of the latest seek
   */
  public record Seeks(long count, long lastOffset) {
    public static final Seeks NONE = new Seeks(0, 0);

    /**
     * The seek generation of the message at this offset. It increases whenever a seek moves the
     * channel to or before the offset, so that the message is read again.
     */
    public long generation(long offset) {
      return offset >= lastOffset ? count : count - 1;
    }
  }

  /**
   * The maximum number of separate ranges of unfinished messages that fits in every kind of store.
   * A snapshot must fit in a Raft entry of 8 MiB. A range takes two or three bytes, unless it has
   * more than 16,383 messages, and 3 MiB are reserved for attempts and due times.
   */
  public static final int RANGES_MAX = 1_500_000;

  /**
   * If a cursor flush was lost, the messages that it covered are marked as never delivered, with
   * one entry each, up to this limit. A limit is needed because billions of offsets may be affected
   * after a restore.
   */
  private static final int UNKNOWN_MAX = 100_000;

  /** Creates a cursor with flush number 0 and no seeks. */
  public CursorState(
      long ackFloor,
      OffsetRanges acked,
      long readTo,
      PendingMessages pending,
      RetiredMessages retired,
      long replayedTo,
      Counters counters,
      List<DeferredSpan> parked) {
    this(ackFloor, acked, readTo, pending, retired, replayedTo, counters, parked, 0, Seeks.NONE);
  }

  /** A cursor with zero counters and no parked messages. */
  public CursorState(
      long ackFloor,
      OffsetRanges acked,
      long readTo,
      PendingMessages pending,
      RetiredMessages retired,
      long replayedTo) {
    this(ackFloor, acked, readTo, pending, retired, replayedTo, Counters.ZERO, List.of());
  }

  /** A cursor without retired messages. */
  public CursorState(long ackFloor, OffsetRanges acked, long readTo, PendingMessages pending) {
    this(ackFloor, acked, readTo, pending, RetiredMessages.NONE, 0);
  }

  public static CursorState startingAt(long offset) {
    return new CursorState(offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY);
  }

  private CursorState replayingTo(long offset) {
    return new CursorState(ackFloor, acked, readTo, pending, retired, Math.max(replayedTo, offset))
        .parking(parked);
  }

  /** Messages that were read and not finished at the last flush, except parked ones. */
  public OffsetRanges unfinished() {
    return acked.gapsWithin(ackFloor, readTo);
  }

  /** The number of ranges, pending messages and spans, which determines the stored size. */
  public long entryCount() {
    return (long) acked.rangeCount() + pending.size() + parked.size();
  }

  public CursorState apply(CursorEvent event) {
    CursorState next = position(event);
    Counters counted =
        event instanceof CursorAdvanced flush ? counters.max(flush.counters()) : counters;
    long number = event instanceof CursorAdvanced flush && !followsLoss(flush) ? flush.number() : 0;
    return new CursorState(
        next.ackFloor,
        next.acked,
        next.readTo,
        next.pending,
        next.retired,
        next.replayedTo,
        counted,
        next.parked,
        Math.max(flushNumber, number),
        seeksAfter(event));
  }

  private Seeks seeksAfter(CursorEvent event) {
    if (event instanceof CursorOpened opened) {
      return new Seeks(opened.seekCount(), 0);
    }
    return event instanceof CursorSeeked seeked
        ? new Seeks(seeks.count() + 1, seeked.offset())
        : seeks;
  }

  private boolean followsLoss(CursorAdvanced flush) {
    return flush.follows() > flushNumber;
  }

  private CursorState parking(List<DeferredSpan> spans) {
    return new CursorState(ackFloor, acked, readTo, pending, retired, replayedTo, counters, spans);
  }

  /** The state after an event, except for the counters and the flush number. */
  private CursorState position(CursorEvent event) {
    if (event instanceof CursorAdvanced advanced) {
      return onAdvanced(advanced);
    }
    if (event instanceof CursorEmptied emptied) {
      return raisedTo(emptied.upTo());
    }
    if (event instanceof CursorRewound rewound) {
      return onRewound(rewound.tail());
    }
    if (event instanceof CursorSeeked seeked) {
      CursorState moved =
          seeked.isRewind() ? onRewound(seeked.offset()) : onSeeked(seeked.offset());
      return moved.replayingTo(Math.max(replayedTo, seeked.replayedTo()));
    }
    if (event instanceof CursorOpened opened) {
      return startingAt(opened.startOffset()).replayingTo(opened.replayedTo());
    }
    throw new AssertionError("unhandled " + event);
  }

  private CursorState onAdvanced(CursorAdvanced event) {
    if (followsLoss(event)) {
      return raisedTo(event.ackFloor());
    }
    return event.readFrom() > readTo ? afterLoss(event) : advanced(event);
  }

  /**
   * Applies a flush when earlier flushes were lost in a power failure. The outcome of the messages
   * that the lost flushes covered is unknown, so they count as never delivered unless they are
   * known to be finished. If there are too many to track individually, only the new flush's ack
   * floor is applied, and the channel reads the messages again.
   */
  private CursorState afterLoss(CursorAdvanced next) {
    long from = Math.max(readTo, next.ackFloor());
    OffsetRanges unknown = acked.union(next.finished()).gapsWithin(from, next.readFrom());
    if (unknown.offsetCount() > UNKNOWN_MAX) {
      return raisedTo(next.ackFloor());
    }
    PendingMessages all = pending.merge(PendingMessages.neverDelivered(unknown), ackFloor, acked);
    return new CursorState(ackFloor, acked, readTo, all, retired, replayedTo)
        .parking(parked)
        .advanced(next);
  }

  private CursorState advanced(CursorAdvanced event) {
    DeferredSpan.Changes spans = event.parked();
    PendingMessages changes = event.pending();
    if (!spans.unfinished().isEmpty()) {
      // These deferred messages used to be summarized in a span and are now tracked
      // individually. The flush that stored their due times may have been lost, so mark them
      // as never delivered, which makes the channel check their due times again.
      OffsetRanges read = spans.unfinished().within(0, readTo);
      OffsetRanges unparked = read.without(read.within(ackFloor, readTo).without(acked));
      changes = PendingMessages.neverDelivered(unparked).overriddenBy(changes);
    }
    OffsetRanges nowFinished = event.finished().union(spans.covered()).without(spans.unfinished());
    OffsetRanges finished = acked.without(spans.unfinished()).union(nowFinished);
    return settled(
        event.ackFloor(),
        finished,
        event.readTo(),
        pending.merge(changes.without(finished), event.ackFloor(), nowFinished),
        retired
            .with(
                event.dead(),
                event.expired(),
                event.skipped(),
                Math.max(ackFloor, event.ackFloor()))
            .withDropped(event.dropped()),
        spans.applyTo(parked));
  }

  private CursorState raisedTo(long floor) {
    return settled(floor, acked, readTo, pending, retired, parked);
  }

  private CursorState onSeeked(long offset) {
    RetiredMessages before = retired.below(offset);
    return new CursorState(
        offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY, before, replayedTo);
  }

  private CursorState onRewound(long tail) {
    long floor = Math.min(ackFloor, tail);
    OffsetRanges finished = acked.within(floor, tail);
    PendingMessages left = pending.within(floor, tail);
    long read = Math.min(readTo, tail);
    long replayed = Math.min(replayedTo, tail);
    return new CursorState(floor, finished, read, left, retired.below(tail), replayed)
        .parking(DeferredSpan.within(parked, floor, tail));
  }

  /**
   * Builds the next cursor state; the ack floor and the read position never decrease. If the
   * offsets directly at the new floor are finished, the floor advances past them, but never past a
   * deferred message that is still waiting in one of the {@code spans}.
   */
  private CursorState settled(
      long newFloor,
      OffsetRanges finished,
      long newReadTo,
      PendingMessages newPending,
      RetiredMessages newRetired,
      List<DeferredSpan> spans) {
    long floor = Math.max(ackFloor, newFloor);
    boolean isAllAbove = spans.isEmpty() || spans.get(0).from() >= floor;
    List<DeferredSpan> left =
        isAllAbove ? spans : DeferredSpan.within(spans, floor, Long.MAX_VALUE);
    OffsetRanges above = finished.within(floor, Long.MAX_VALUE);
    if (!above.isEmpty() && above.start(0) == floor) {
      floor = Math.min(above.end(0), left.isEmpty() ? Long.MAX_VALUE : left.get(0).from());
      above = above.within(floor, Long.MAX_VALUE);
    }
    long read = Math.max(Math.max(readTo, newReadTo), floor);
    PendingMessages unfinished = newPending.within(floor, Long.MAX_VALUE);
    return new CursorState(floor, above, read, unfinished, newRetired, replayedTo).parking(left);
  }

  /**
   * The number of REQ commands and of timeouts since the channel was created. Both are monotonic.
   */
  public record Counters(long requeued, long timedOut) {
    public static final Counters ZERO = new Counters(0, 0);

    Counters max(Counters other) {
      return new Counters(Math.max(requeued, other.requeued), Math.max(timedOut, other.timedOut));
    }
  }

  /**
   * The messages that count as finished although no client finished them.
   *
   * @param dead messages that were moved to the dead-letter topic
   * @param expired messages that had exceeded the topic's TTL when they came up for delivery
   * @param dropped number of messages that were dropped because the topic was full; it never
   *     decreases
   * @param skipped messages that were published for another channel only
   */
  public record RetiredMessages(
      OffsetTally dead, OffsetTally expired, long dropped, OffsetTally skipped) {
    public static final RetiredMessages NONE =
        new RetiredMessages(OffsetTally.EMPTY, OffsetTally.EMPTY, 0, OffsetTally.EMPTY);

    public boolean isEmpty() {
      return dead.isEmpty() && expired.isEmpty() && dropped == 0 && skipped.isEmpty();
    }

    /**
     * Adds dead, expired and skipped messages.
     *
     * @param floor no message below it will be added later
     */
    public RetiredMessages with(
        OffsetRanges moreDead, OffsetRanges moreExpired, OffsetRanges moreSkipped, long floor) {
      return moreDead.isEmpty() && moreExpired.isEmpty() && moreSkipped.isEmpty()
          ? this
          : new RetiredMessages(
              dead.with(moreDead, floor),
              expired.with(moreExpired, floor),
              dropped,
              skipped.with(moreSkipped, floor));
    }

    /** Sets the number of dropped messages, unless the current number is higher. */
    RetiredMessages withDropped(long count) {
      return count <= dropped ? this : new RetiredMessages(dead, expired, count, skipped);
    }

    /**
     * Removes the messages at or above {@code offset}, because they will be redelivered or are
     * lost.
     */
    public RetiredMessages below(long offset) {
      return isEmpty()
          ? this
          : new RetiredMessages(
              dead.below(offset), expired.below(offset), dropped, skipped.below(offset));
    }
  }

  /**
   * The unfinished messages that were delivered more than once, have failed or are deferred: their
   * attempts, failures and due times. Immutable and sorted by offset; versions share their
   * unchanged parts ({@link ChunkTree}).
   *
   * <p>An unfinished message that is not listed was delivered once, has not failed and is not
   * deferred. The most common case therefore uses no space.
   */
  public static final class PendingMessages {
    public static final PendingMessages EMPTY = new PendingMessages(Entries.NONE);

    /** The attempt count of an unfinished message that has no entry. */
    public static final int DEFAULT_ATTEMPTS = 1;

    /**
     * The encoding. Most messages need two or three bytes.
     *
     * <pre>
     *   count { offset - previous offset (from 0)   (failures * 65536 + attempts) * 2 + (1 if due)
     *           [due - previous due (from 0, signed)] }
     * </pre>
     */
    public static final Codec<PendingMessages> CODEC =
        new Codec<>(PendingMessages::write, PendingMessages::read, EMPTY);

    private final ChunkTree<Entries> tree;
    private Place<Entries> recent; // caches the last chunk found; races are harmless

    private PendingMessages(ChunkTree<Entries> tree) {
      this.tree = tree;
    }

    private PendingMessages with(ChunkTree<Entries> changed) {
      if (changed.size == 0) {
        return EMPTY;
      }
      return changed == tree ? this : new PendingMessages(changed);
    }

    private static PendingMessages neverDelivered(OffsetRanges messages) {
      Builder pending = new Builder(messages.rangeCount());
      for (int range = 0; range < messages.rangeCount(); range++) {
        for (long offset = messages.start(range); offset < messages.end(range); offset++) {
          pending.append(offset, 0, 0);
        }
      }
      return pending.build();
    }

    /**
     * These entries, overridden by {@code changes}. Unlike {@link #merge}, this never removes an
     * entry.
     */
    private PendingMessages overriddenBy(PendingMessages changes) {
      return with(tree.edited(new Merging(changes, OffsetRanges.EMPTY, true)));
    }

    private PendingMessages without(OffsetRanges finished) {
      return with(tree.edited(new Merging(EMPTY, finished, true)));
    }

    public int size() {
      return tree.size;
    }

    public boolean isEmpty() {
      return tree.size == 0;
    }

    private Place<Entries> place(int index) {
      Place<Entries> place = recent;
      if (place == null || !place.has(index)) {
        place = tree.place(Objects.checkIndex(index, tree.size));
        recent = place;
      }
      return place;
    }

    public long offset(int index) {
      Place<Entries> place = place(index);
      return place.chunk().offsets[index - place.first()];
    }

    /** The message's due time in epoch milliseconds, or 0 if it is not deferred. */
    public long dueMillis(int index) {
      Place<Entries> place = place(index);
      return place.chunk().dueMillis[index - place.first()];
    }

    /**
     * The number of deliveries so far, 0..65535; 0 if the publisher deferred the message, the
     * message matched no consumer, or the count is unknown.
     */
    public int attempts(int index) {
      Place<Entries> place = place(index);
      return place.chunk().attempts[index - place.first()];
    }

    /** The number of deliveries that count toward max-attempts, 0..65535. */
    public int failures(int index) {
      Place<Entries> place = place(index);
      return place.chunk().failures[index - place.first()];
    }

    /** The index of an offset, or a negative number. */
    public int indexOf(long offset) {
      int index = tree.indexAt(offset);
      return index < size() && offset(index) == offset ? index : -index - 1;
    }

    /**
     * Applies changes and removes entries that are no longer needed: offsets below the floor,
     * finished ones, and those that changed to default values.
     */
    public PendingMessages merge(PendingMessages changes, long floor, OffsetRanges finished) {
      return with(tree.edited(new Merging(changes, finished, false)).within(floor, Long.MAX_VALUE));
    }

    /** The entries with offsets in {@code [from, to)}. */
    public PendingMessages within(long from, long to) {
      return with(tree.within(from, to));
    }

    @Override
    public boolean equals(Object other) {
      if (!(other instanceof PendingMessages pending) || pending.size() != size()) {
        return false;
      }
      for (int i = 0; i < size(); i++) {
        if (offset(i) != pending.offset(i)
            || dueMillis(i) != pending.dueMillis(i)
            || attempts(i) != pending.attempts(i)
            || failures(i) != pending.failures(i)) {
          return false;
        }
      }
      return true;
    }

    @Override
    public int hashCode() {
      return isEmpty() ? 0 : Objects.hash(tree.size, tree.from, tree.to);
    }

    @Override
    public String toString() {
      StringBuilder text = new StringBuilder("{");
      for (int i = 0; i < size(); i++) {
        text.append(i == 0 ? "" : ", ").append(offset(i)).append(" x").append(attempts(i));
        text.append(failures(i) == 0 ? "" : " failed " + failures(i));
        text.append(dueMillis(i) == 0 ? "" : " due " + dueMillis(i));
      }
      return text.append('}').toString();
    }

    private static void write(PendingMessages pending, VarintWriter out) {
      out.unsigned(pending.size());
      long offset = 0;
      long due = 0;
      for (int i = 0; i < pending.size(); i++) {
        boolean isDue = pending.dueMillis(i) != 0;
        out.unsigned(pending.offset(i) - offset);
        long counts = ((long) pending.failures(i) << Character.SIZE) | pending.attempts(i);
        out.unsigned(counts * 2 + (isDue ? 1 : 0));
        offset = pending.offset(i);
        if (isDue) {
          out.signed(pending.dueMillis(i) - due);
          due = pending.dueMillis(i);
        }
      }
    }

    private static PendingMessages read(VarintReader in) {
      int count = in.count(2);
      Builder pending = new Builder(count);
      long offset = 0;
      long due = 0;
      for (int i = 0; i < count; i++) {
        offset += in.unsigned();
        long attemptsAndFlag = in.unsigned();
        boolean isDue = (attemptsAndFlag & 1) != 0;
        due += isDue ? in.signed() : 0;
        long counts = attemptsAndFlag >>> 1;
        pending.append(
            offset, isDue ? due : 0, (char) counts, Math.toIntExact(counts >>> Character.SIZE));
      }
      return pending.build();
    }

    /** Collects entries in ascending offset order. */
    public static final class Builder {
      private ChunkTree<Entries> full = Entries.NONE;
      private long[] offsets; // these arrays contain the chunk being filled
      private long[] dueMillis;
      private char[] attempts;
      private char[] failures;
      private int size;

      public Builder(int sizeExpected) {
        int capacity = Math.min(sizeExpected, ChunkTree.CHUNK_MAX);
        offsets = new long[capacity];
        dueMillis = new long[capacity];
        attempts = new char[capacity];
        failures = new char[capacity];
      }

      /** Adds a message without failures. */
      public void append(long offset, long due, int attemptCount) {
        append(offset, due, attemptCount, 0);
      }

      /**
       * Adds a message; {@code failureCount} is 0 to {@code attemptCount}, which is 0 to 65,535.
       */
      public void append(long offset, long due, int attemptCount, int failureCount) {
        if (size > 0 && offset <= offsets[size - 1]) {
          throw new IllegalArgumentException("offset " + offset + " is out of order");
        }
        if (attemptCount < 0 || attemptCount > Character.MAX_VALUE) {
          throw new IllegalArgumentException("attempts must be in 0..65535, not " + attemptCount);
        }
        if (failureCount < 0 || failureCount > attemptCount) {
          throw new IllegalArgumentException(
              failureCount + " failures in " + attemptCount + " attempts");
        }
        if (size == ChunkTree.CHUNK_MAX) {
          full = tree();
          size = 0;
        } else if (size == offsets.length) {
          int capacity = Math.min(Math.max(8, 2 * size), ChunkTree.CHUNK_MAX);
          offsets = Arrays.copyOf(offsets, capacity);
          dueMillis = Arrays.copyOf(dueMillis, capacity);
          attempts = Arrays.copyOf(attempts, capacity);
          failures = Arrays.copyOf(failures, capacity);
        }
        offsets[size] = offset;
        dueMillis[size] = due;
        attempts[size] = (char) attemptCount;
        failures[size] = (char) failureCount;
        size++;
      }

      public PendingMessages build() {
        return EMPTY.with(tree());
      }

      private ChunkTree<Entries> tree() {
        if (size == 0) {
          return full;
        }
        Entries last =
            new Entries(
                Arrays.copyOf(offsets, size),
                Arrays.copyOf(dueMillis, size),
                Arrays.copyOf(attempts, size),
                Arrays.copyOf(failures, size));
        return ChunkTree.join(full, last);
      }
    }

    /** Overrides entries with {@code changes} and removes the finished ones. */
    private record Merging(PendingMessages changes, OffsetRanges finished, boolean keepsDefaults)
        implements ChunkTree.Edit<Entries> {
      @Override
      public boolean touches(ChunkTree<Entries> part, long low, long high) {
        return (part.size > 0 && finished.overlaps(part.from, part.to))
            || changes.tree.indexAt(low) < changes.tree.indexAt(high);
      }

      @Override
      public ChunkTree<Entries> rewrite(Entries old, long low, long high) {
        int changed = changes.tree.indexAt(low);
        int changedEnd = changes.tree.indexAt(high);
        Builder merged = new Builder(old.size + changedEnd - changed);
        int range = 0; // advances through the finished ranges in step with the offsets
        int own = 0;
        while (own < old.size || changed < changedEnd) {
          long oldOffset = own < old.size ? old.offsets[own] : Long.MAX_VALUE;
          long changedOffset = changed < changedEnd ? changes.offset(changed) : Long.MAX_VALUE;
          long offset = Math.min(oldOffset, changedOffset);
          if (range < finished.rangeCount() && finished.end(range) <= offset) {
            range = finished.rangeAt(offset);
          }
          if (range == finished.rangeCount() || finished.start(range) > offset) {
            if (changedOffset == offset) {
              appendChange(changed, merged);
            } else {
              old.appendTo(merged, own, own + 1);
            }
          }
          own += oldOffset == offset ? 1 : 0;
          changed += changedOffset == offset ? 1 : 0;
        }
        return merged.tree();
      }

      private void appendChange(int index, Builder merged) {
        long due = changes.dueMillis(index);
        int attempts = changes.attempts(index);
        int failures = changes.failures(index);
        if (keepsDefaults || due != 0 || attempts != DEFAULT_ATTEMPTS || failures != 0) {
          merged.append(changes.offset(index), due, attempts, failures);
        }
      }
    }

    /** A chunk of entries, as parallel arrays. */
    private static final class Entries extends ChunkTree.Chunk<Entries> {
      static final Entries NONE = new Entries(new long[0], new long[0], new char[0], new char[0]);

      final long[] offsets;
      final long[] dueMillis;
      final char[] attempts;
      final char[] failures;

      Entries(long[] offsets, long[] dueMillis, char[] attempts, char[] failures) {
        super(
            offsets.length,
            offsets.length == 0 ? 0 : offsets[0],
            offsets.length == 0 ? 0 : offsets[offsets.length - 1] + 1,
            offsets.length);
        this.offsets = offsets;
        this.dueMillis = dueMillis;
        this.attempts = attempts;
        this.failures = failures;
      }

      void appendTo(Builder builder, int first, int end) {
        for (int i = first; i < end; i++) {
          builder.append(offsets[i], dueMillis[i], attempts[i], failures[i]);
        }
      }

      @Override
      Entries self() {
        return this;
      }

      @Override
      int countBelow(long offset) {
        int found = Arrays.binarySearch(offsets, offset);
        return found >= 0 ? found : -found - 1;
      }

      @Override
      ChunkTree<Entries> slice(long low, long high) {
        Builder part = new Builder(size);
        appendTo(part, countBelow(low), countBelow(high));
        return part.tree();
      }

      @Override
      boolean continuesIn(Entries next) {
        return false;
      }

      @Override
      ChunkTree<Entries> followedBy(Entries next) {
        Builder both = new Builder(size + next.size);
        appendTo(both, 0, size);
        next.appendTo(both, 0, next.size);
        return both.tree();
      }
    }
  }
}
