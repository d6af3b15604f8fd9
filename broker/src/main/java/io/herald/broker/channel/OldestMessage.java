package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.read.ChannelReader;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.Origins.Origin;
import java.util.Arrays;
import java.util.function.LongFunction;
import java.util.stream.IntStream;

/**
 * Keeps {@link Count#OLDEST} up to date: the age of a channel's backlog. The publish times of
 * delivered messages are in memory; for other messages, one batch is read at most once a second.
 * Runs in its {@link Channel}.
 */
final class OldestMessage implements ChannelParts.Part {
  private static final long INTERVAL_MILLIS = 1_000;

  private final ChannelContext context;
  private final ChannelLedger ledger;
  private final ChannelReader reader;
  private final BatchSource batches;
  private final PublishTimes times;
  private final Counts shown; // the metrics in which Count.OLDEST is set
  private long nextMillis;
  private boolean isReading;
  private boolean isLate;
  private boolean isUnreadable;

  OldestMessage(
      ChannelContext context,
      ChannelLedger ledger,
      ChannelReader reader,
      BatchSource batches,
      PublishTimes times,
      Counts shown) {
    this.context = context;
    this.ledger = ledger;
    this.reader = reader;
    this.batches = batches;
    this.times = times;
    this.shown = shown;
  }

  /** Called after every event; {@code isEmpty} is true if no message is waiting or in flight. */
  void update(boolean isEmpty) {
    if (isEmpty) {
      shown.set(Count.OLDEST, 0);
      isUnreadable = false;
      context.hasRead(null);
      isLate = false;
      times.forgetBelow(ledger.readOffset());
      return;
    }
    if (isUnreadable && shown.value(Count.OLDEST) == 0) {
      shown.set(Count.OLDEST, NodeClock.nanos()); // age unknown, so count the lag from now
    }
    long now = NodeClock.millis();
    isLate = isReading || now < nextMillis;
    if (!isLate) {
      nextMillis = now + INTERVAL_MILLIS;
      long oldest = ledger.oldestDue();
      times.forgetBelow(oldest);
      show(oldest < ledger.readOffset() ? oldest : firstUnread());
    }
  }

  /** Makes the next {@link #update} recompute the age, even if less than a second has passed. */
  void expedite() {
    nextMillis = 0;
  }

  /** The offset of the first unread message that is part of the backlog. */
  private long firstUnread() {
    OffsetRanges ready = batches.unreadReady();
    return ready.isEmpty() ? ledger.readOffset() : ready.start(0);
  }

  @Override
  public long nextWakeMillis() {
    return isLate && !isReading ? nextMillis : Long.MAX_VALUE;
  }

  private void show(long offset) {
    long nanos = times.waitingSinceNanos(offset);
    if (nanos != PublishTimes.UNKNOWN) {
      shown.set(Count.OLDEST, nanos);
    } else {
      isReading = true;
      reader.first(offset, this::onRead);
    }
  }

  private void onRead(long offset, MessageBatch batch, Throwable failure) {
    isReading = false;
    isUnreadable = failure != null;
    context.hasRead(failure);
    if (batch != null) {
      times.note(batch);
      show(offset);
    }
  }

  /**
   * Tracks the publish times of messages from their delivery until they are finished, because a FIN
   * does not contain them. One entry per batch is enough, since the timestamps of a batch's
   * messages increase by one nanosecond each.
   */
  static final class PublishTimes {
    static final int ENTRIES_MAX = 8192;

    static final long UNKNOWN = -1;

    private static final int ENTRIES_MIN = 8;
    private static final int ENTRIES_KEPT = 512; // a larger array is released when it is empty
    private static final long NANOS_PER_MILLI = 1_000_000;

    private static final int ENTRY_BYTES = 48;
    private static final int DEFERRAL_BYTES = 16;

    /** The normal memory limit. When it is exceeded, the oldest entries are evicted. */
    private static final int BYTES_MAX = 1 << 20;

    private static final int BYTES_SHORT = 1 << 10;

    /**
     * The publish time and due times of one batch. If the batch has too many due times to keep in
     * memory, only the earliest is kept, in {@code dueMillis}.
     */
    private record Entry(
        long base, long end, long baseNanos, Deferrals deferrals, long dueMillis, Origins origins) {
      long heapBytes() {
        return ENTRY_BYTES + (long) DEFERRAL_BYTES * deferrals.size() + origins.sizeBytes();
      }
    }

    private Entry[] entries = new Entry[ENTRIES_MIN]; // sorted by offset, from head to tail
    private int head;
    private int tail;
    private long bytes;
    private int bytesMax = BYTES_MAX;
    private LongFunction<MessageCopy> copies = offset -> null;

    /** Sets where to look up the messages that are delivered without their batch. */
    void copies(LongFunction<MessageCopy> byOffset) {
      copies = byOffset;
    }

    void limit(boolean isShortOfMemory) {
      bytesMax = isShortOfMemory ? BYTES_SHORT : BYTES_MAX;
    }

    long heapBytes() {
      return bytes + (long) Integer.BYTES * entries.length;
    }

    void note(MessageBatch batch) {
      if (noted(batch.baseOffset()) != null) {
        return;
      }
      while (bytes > bytesMax) {
        forgetFirst();
      }
      if (tail == entries.length) {
        makeRoom();
      }
      int at = indexAfter(batch.baseOffset()); // at the end, except for redeliveries
      System.arraycopy(entries, at, entries, at + 1, tail - at);
      entries[at] = entryOf(batch);
      bytes += entries[at].heapBytes();
      tail++;
    }

    private Entry entryOf(MessageBatch batch) {
      long nanos = MessageFrame.timestampNanos(batch.bytes(), batch.from());
      Deferrals deferrals = batch.deferrals();
      Origins origins = batch.metadata().headers().origins();
      return deferrals.size() <= bytesMax / DEFERRAL_BYTES / 2
          ? new Entry(batch.baseOffset(), batch.endOffset(), nanos, deferrals, 0, origins)
          : new Entry(
              batch.baseOffset(),
              batch.endOffset(),
              nanos,
              Deferrals.NONE,
              deferrals.size() == batch.count() ? earliestDueMillis(deferrals) : 0,
              origins);
    }

    private static long earliestDueMillis(Deferrals deferrals) {
      return IntStream.range(0, deferrals.size()).mapToLong(deferrals::dueMillis).min().orElse(0);
    }

    private void forgetFirst() {
      bytes -= entries[head].heapBytes();
      entries[head++] = null;
    }

    /** The publish time of a message in epoch nanoseconds, or {@link #UNKNOWN}. */
    long publishedNanos(long offset) {
      Entry entry = find(offset);
      return entry == null ? UNKNOWN : entry.baseNanos + offset - entry.base;
    }

    /** Like {@link #publishedNanos}, but returns the due time of deferred messages. */
    long bornNanos(long offset) {
      Entry entry = find(offset);
      if (entry == null) {
        return UNKNOWN;
      }
      long due = Math.max(entry.deferrals.dueMillisOf(offset), entry.dueMillis);
      return Math.max(entry.baseNanos + offset - entry.base, due * NANOS_PER_MILLI);
    }

    /** Like {@link #bornNanos}, but includes the time before the restore of a message. */
    long waitingSinceNanos(long offset) {
      Entry entry = find(offset);
      Origin origin = entry == null ? null : entry.origins.of(offset);
      return origin == null
          ? bornNanos(offset)
          : Math.max(origin.publishedNanos(), origin.ttlFromMillis() * NANOS_PER_MILLI);
    }

    void forgetBelow(long offset) {
      while (head < tail && entries[head].end <= offset) {
        forgetFirst();
      }
      if (head == tail) {
        entries = entries.length > ENTRIES_KEPT ? new Entry[ENTRIES_KEPT] : entries;
        head = 0;
        tail = 0;
      }
    }

    private Entry find(long offset) {
      MessageCopy copy = copies.apply(offset);
      return copy == null ? noted(offset) : entryOf(copy.toBatch());
    }

    private Entry noted(long offset) {
      int at = indexAfter(offset) - 1;
      return at >= head && offset < entries[at].end ? entries[at] : null;
    }

    /** The index of the first entry that starts after an offset. */
    private int indexAfter(long offset) {
      int low = head;
      int high = tail;
      while (low < high) {
        int middle = (low + high) >>> 1;
        if (entries[middle].base <= offset) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }

    private void makeRoom() {
      boolean isFull = tail - head > entries.length / 2;
      while (entries.length == ENTRIES_MAX && tail - head > ENTRIES_MAX / 2) {
        forgetFirst();
      }
      int capacity = isFull ? Math.min(2 * entries.length, ENTRIES_MAX) : entries.length;
      entries = Arrays.copyOf(Arrays.copyOfRange(entries, head, tail), capacity);
      tail -= head;
      head = 0;
    }
  }
}
