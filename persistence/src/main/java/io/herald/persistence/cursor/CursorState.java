package io.herald.persistence.cursor;

import io.herald.persistence.cursor.CursorEvent.ChannelPaused;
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

/**
 * The durable state of a channel on one partition. Immutable, so that a replay onto {@link
 * #NEVER_OPENED} always gives the same result.
 *
 * @param ackFloor every offset below it is finished; -1 = the cursor was never opened
 * @param acked finished offsets above {@code ackFloor}, including messages that were canceled
 *     before they were read, and parked ones
 * @param readTo the first offset never read at the last flush
 * @param pending attempts and due times of unfinished messages below {@code readTo}
 * @param paused whether the channel is paused
 * @param retired messages that count as finished although no client finished them
 * @param replayedTo messages below this offset are replayed, or older than the channel; their age
 *     does not reflect delivery latency
 * @param counters for {@code /stats}
 * @param parked messages that were published as deferred and have been read, but are not tracked
 *     individually; sorted by offset. They are unfinished, but are included in {@code acked} to
 *     avoid fragmenting it
 */
public record CursorState(
    long ackFloor,
    OffsetRanges acked,
    long readTo,
    PendingMessages pending,
    boolean paused,
    RetiredMessages retired,
    long replayedTo,
    Counters counters,
    List<DeferredSpan> parked) {

  /**
   * Maximum number of offsets to list after a lost flush. After a restore, the gap may span
   * billions.
   */
  private static final int UNKNOWN_MAX = 100_000;

  public static final CursorState NEVER_OPENED =
      new CursorState(-1, OffsetRanges.EMPTY, -1, PendingMessages.EMPTY, false);

  /** A cursor that starts with the first message of its log. */
  public static final CursorState START = startingAt(0);

  /** A cursor with zero counters and no parked messages. */
  public CursorState(
      long ackFloor,
      OffsetRanges acked,
      long readTo,
      PendingMessages pending,
      boolean paused,
      RetiredMessages retired,
      long replayedTo) {
    this(ackFloor, acked, readTo, pending, paused, retired, replayedTo, Counters.ZERO, List.of());
  }

  /** A cursor without retired messages. */
  public CursorState(
      long ackFloor, OffsetRanges acked, long readTo, PendingMessages pending, boolean paused) {
    this(ackFloor, acked, readTo, pending, paused, RetiredMessages.NONE, 0);
  }

  public static CursorState startingAt(long offset) {
    return new CursorState(offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY, false);
  }

  private CursorState replayingTo(long offset) {
    return new CursorState(
        ackFloor, acked, readTo, pending, paused, retired, Math.max(replayedTo, offset));
  }

  public boolean isOpen() {
    return ackFloor >= 0;
  }

  /** Messages that were read and not finished at the last flush, except parked ones. */
  public OffsetRanges unfinished() {
    return acked.gapsWithin(ackFloor, readTo);
  }

  public CursorState apply(CursorEvent event) {
    CursorState next = position(event);
    Counters counted =
        event instanceof CursorAdvanced flush ? counters.max(flush.counters()) : counters;
    return new CursorState(
        next.ackFloor,
        next.acked,
        next.readTo,
        next.pending,
        next.paused,
        next.retired,
        next.replayedTo,
        counted,
        next.parked);
  }

  private CursorState parking(List<DeferredSpan> spans) {
    return new CursorState(
        ackFloor, acked, readTo, pending, paused, retired, replayedTo, counters, spans);
  }

  /** The state after an event, except for the counters. */
  private CursorState position(CursorEvent event) {
    if (event instanceof CursorAdvanced advanced) {
      return onAdvanced(advanced);
    }
    if (event instanceof ChannelPaused channelPaused) {
      return new CursorState(
              ackFloor, acked, readTo, pending, channelPaused.paused(), retired, replayedTo)
          .parking(parked);
    }
    if (event instanceof CursorEmptied emptied) {
      return settled(emptied.upTo(), acked, emptied.upTo(), PendingMessages.EMPTY, retired, parked);
    }
    if (event instanceof CursorRewound rewound) {
      return onRewound(rewound.tail());
    }
    if (event instanceof CursorSeeked seeked) {
      return onSeeked(seeked.offset()).replayingTo(seeked.replayedTo());
    }
    if (event instanceof CursorOpened opened) {
      return startingAt(opened.startOffset()).replayingTo(opened.replayedTo());
    }
    throw new AssertionError("unhandled " + event);
  }

  private CursorState onAdvanced(CursorAdvanced event) {
    return event.readFrom() > readTo ? afterLoss(event) : advanced(event);
  }

  /**
   * Handles a gap: a power failure lost earlier events, so the outcome of the messages they covered
   * is unknown. Messages not known to be finished count as never delivered. If there are too many
   * to list, only the event's ack floor is applied, and the channel reads them again.
   */
  private CursorState afterLoss(CursorAdvanced next) {
    long from = Math.max(readTo, next.ackFloor());
    OffsetRanges unknown = acked.union(next.finished()).gapsWithin(from, next.readFrom());
    if (unknown.offsetCount() > UNKNOWN_MAX) {
      return settled(next.ackFloor(), acked, readTo, PendingMessages.EMPTY, retired, parked);
    }
    PendingMessages all = pending.merge(PendingMessages.neverDelivered(unknown), ackFloor, acked);
    return new CursorState(ackFloor, acked, readTo, all, paused, retired, replayedTo)
        .parking(parked)
        .advanced(next);
  }

  private CursorState advanced(CursorAdvanced event) {
    DeferredSpan.Changes spans = event.parked();
    PendingMessages changes = event.pending();
    if (!spans.unfinished().isEmpty()) {
      // The event that set their due times may be lost. Treat them as new so they are checked
      // again.
      OffsetRanges unparked = spans.unfinished().without(unfinished()).within(0, readTo);
      changes = PendingMessages.neverDelivered(unparked).overriddenBy(changes);
    }
    return settled(
        event.ackFloor(),
        acked.union(event.finished()).union(spans.covered()).without(spans.unfinished()),
        event.readTo(),
        changes,
        retired
            .with(
                event.dead(),
                event.expired(),
                event.skipped(),
                Math.max(ackFloor, event.ackFloor()))
            .withDropped(event.dropped()),
        spans.applyTo(parked));
  }

  private CursorState onSeeked(long offset) {
    RetiredMessages before = retired.below(offset);
    return new CursorState(
        offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY, paused, before, replayedTo);
  }

  private CursorState onRewound(long tail) {
    long floor = Math.min(ackFloor, tail);
    OffsetRanges finished = acked.within(floor, tail);
    PendingMessages left = pending.within(floor, tail);
    long read = Math.min(readTo, tail);
    long replayed = Math.min(replayedTo, tail);
    return new CursorState(floor, finished, read, left, paused, retired.below(tail), replayed)
        .parking(DeferredSpan.within(parked, floor, tail));
  }

  /**
   * The floor and readTo never decrease. A floor that reaches a finished range advances to the end
   * of that range or to the first parked message.
   */
  private CursorState settled(
      long newFloor,
      OffsetRanges finished,
      long newReadTo,
      PendingMessages changes,
      RetiredMessages newRetired,
      List<DeferredSpan> spans) {
    long floor = Math.max(ackFloor, newFloor);
    List<DeferredSpan> left = DeferredSpan.within(spans, floor, Long.MAX_VALUE);
    OffsetRanges above = finished.within(floor, Long.MAX_VALUE);
    if (!above.isEmpty() && above.start(0) == floor) {
      floor = Math.min(above.end(0), left.isEmpty() ? Long.MAX_VALUE : left.get(0).from());
      above = above.within(floor, Long.MAX_VALUE);
    }
    long read = Math.max(Math.max(readTo, newReadTo), floor);
    PendingMessages merged = pending.merge(changes, floor, above);
    return new CursorState(floor, above, read, merged, paused, newRetired, replayedTo)
        .parking(left);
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
   * attempts, failures and due times. Immutable parallel arrays, sorted by offset.
   *
   * <p>An unfinished message that is not listed was delivered once, has not failed and is not
   * deferred. The most common case therefore uses no space.
   */
  public static final class PendingMessages {
    public static final PendingMessages EMPTY =
        new PendingMessages(new long[0], new long[0], new char[0], new char[0]);

    /** The attempts of an unfinished message that is not listed. */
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

    private final long[] offsets;
    private final long[] dueMillis;
    private final char[] attempts;
    private final char[] failures;

    private PendingMessages(long[] offsets, long[] dueMillis, char[] attempts, char[] failures) {
      this.offsets = offsets;
      this.dueMillis = dueMillis;
      this.attempts = attempts;
      this.failures = failures;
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
      Builder all = new Builder(size() + changes.size());
      int own = 0;
      for (int n = 0; n <= changes.size(); n++) {
        long next = n < changes.size() ? changes.offsets[n] : Long.MAX_VALUE;
        for (; own < size() && offsets[own] <= next; own++) {
          if (offsets[own] < next) {
            all.append(offsets[own], dueMillis[own], attempts[own], failures[own]);
          }
        }
        if (n < changes.size()) {
          all.append(next, changes.dueMillis[n], changes.attempts[n], changes.failures[n]);
        }
      }
      return all.build();
    }

    public int size() {
      return offsets.length;
    }

    public boolean isEmpty() {
      return offsets.length == 0;
    }

    public long offset(int index) {
      return offsets[index];
    }

    /** The message's due time in epoch milliseconds, or 0 if it is not deferred. */
    public long dueMillis(int index) {
      return dueMillis[index];
    }

    /**
     * Deliveries so far, 0..65535; 0 if the publisher deferred it, it matched no consumer, or the
     * count is unknown.
     */
    public int attempts(int index) {
      return attempts[index];
    }

    /** The number of deliveries that count toward max-attempts, 0..65535. */
    public int failures(int index) {
      return failures[index];
    }

    /** The index of an offset, or a negative number. */
    public int indexOf(long offset) {
      return Arrays.binarySearch(offsets, offset);
    }

    /**
     * Applies changes and removes entries that are no longer needed: offsets below the floor,
     * finished ones, and those with default values.
     */
    public PendingMessages merge(PendingMessages changes, long floor, OffsetRanges finished) {
      Builder merged = new Builder(size() + changes.size());
      int range = 0; // advances through the finished ranges in step with the offsets
      int old = 0;
      int changed = 0;
      while (old < size() || changed < changes.size()) {
        long oldOffset = old < size() ? offsets[old] : Long.MAX_VALUE;
        long changedOffset = changed < changes.size() ? changes.offsets[changed] : Long.MAX_VALUE;
        long offset = Math.min(oldOffset, changedOffset);
        PendingMessages from = changedOffset == offset ? changes : this;
        int index = changedOffset == offset ? changed++ : old;
        old += oldOffset == offset ? 1 : 0;
        while (range < finished.rangeCount() && finished.end(range) <= offset) {
          range++;
        }
        boolean isFinished = range < finished.rangeCount() && finished.start(range) <= offset;
        boolean isDefault =
            from.dueMillis[index] == 0
                && from.attempts[index] == DEFAULT_ATTEMPTS
                && from.failures[index] == 0;
        if (offset >= floor && !isFinished && !isDefault) {
          merged.append(offset, from.dueMillis[index], from.attempts[index], from.failures[index]);
        }
      }
      return merged.build();
    }

    /** The entries with offsets in {@code [from, to)}. */
    public PendingMessages within(long from, long to) {
      int first = insertionPoint(from);
      int end = Math.max(first, insertionPoint(to));
      if (first == 0 && end == size()) {
        return this;
      }
      return new PendingMessages(
          Arrays.copyOfRange(offsets, first, end),
          Arrays.copyOfRange(dueMillis, first, end),
          Arrays.copyOfRange(attempts, first, end),
          Arrays.copyOfRange(failures, first, end));
    }

    private int insertionPoint(long offset) {
      int found = indexOf(offset);
      return found >= 0 ? found : -found - 1;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof PendingMessages pending
          && Arrays.equals(offsets, pending.offsets)
          && Arrays.equals(dueMillis, pending.dueMillis)
          && Arrays.equals(attempts, pending.attempts)
          && Arrays.equals(failures, pending.failures);
    }

    @Override
    public int hashCode() {
      return 31 * Arrays.hashCode(offsets) + Arrays.hashCode(dueMillis);
    }

    @Override
    public String toString() {
      StringBuilder text = new StringBuilder("{");
      for (int i = 0; i < size(); i++) {
        text.append(i == 0 ? "" : ", ").append(offsets[i]).append(" x").append((int) attempts[i]);
        text.append(failures[i] == 0 ? "" : " failed " + (int) failures[i]);
        text.append(dueMillis[i] == 0 ? "" : " due " + dueMillis[i]);
      }
      return text.append('}').toString();
    }

    private static void write(PendingMessages pending, VarintWriter out) {
      out.unsigned(pending.size());
      long offset = 0;
      long due = 0;
      for (int i = 0; i < pending.size(); i++) {
        boolean isDue = pending.dueMillis[i] != 0;
        out.unsigned(pending.offsets[i] - offset);
        long counts = ((long) pending.failures[i] << Character.SIZE) | pending.attempts[i];
        out.unsigned(counts * 2 + (isDue ? 1 : 0));
        offset = pending.offsets[i];
        if (isDue) {
          out.signed(pending.dueMillis[i] - due);
          due = pending.dueMillis[i];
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
      private long[] offsets;
      private long[] dueMillis;
      private char[] attempts;
      private char[] failures;
      private int size;

      public Builder(int sizeExpected) {
        offsets = new long[sizeExpected];
        dueMillis = new long[sizeExpected];
        attempts = new char[sizeExpected];
        failures = new char[sizeExpected];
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
        if (size == offsets.length) {
          int capacity = Math.max(8, 2 * size);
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
        return size == 0
            ? EMPTY
            : new PendingMessages(
                Arrays.copyOf(offsets, size),
                Arrays.copyOf(dueMillis, size),
                Arrays.copyOf(attempts, size),
                Arrays.copyOf(failures, size));
      }
    }
  }
}
