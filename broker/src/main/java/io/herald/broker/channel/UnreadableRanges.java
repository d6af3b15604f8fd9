package io.herald.broker.channel;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.history.ReadReply;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Tracks the offset ranges that a channel could not reread, so that one unreadable segment does not
 * delay the messages in other segments. Readers mark the messages in these ranges as unreadable in
 * the ledger. The ranges are probed in the background, one at a time, and the ledger is notified
 * when a range becomes readable. Runs in its {@link Channel}.
 */
final class UnreadableRanges {
  /** The initial timeout for an archive read. It is raised if the archive is consistently slow. */
  static final Duration TIMEOUT_MIN = Duration.ofSeconds(1);

  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  private final ChannelContext context;
  private final ChannelLedger ledger;
  private final TreeMap<Long, Long> ranges = new TreeMap<>(); // start offset to end offset
  private Duration timeout = TIMEOUT_MIN;
  private boolean isArchiveDown;
  private boolean isProbing;
  private long probed; // the start of the range that was probed last

  UnreadableRanges(ChannelContext context, ChannelLedger ledger) {
    this.context = context;
    this.ledger = ledger;
  }

  /** The end of the unreadable range that contains the offset, or else the offset itself. */
  long endOf(ReadReply.Stored segment, long offset) {
    if (isArchiveDown && segment.isEvicted() && endOf(offset) == offset) {
      add(offset, segment.endOffset());
    }
    return endOf(offset);
  }

  boolean isEmpty() {
    return ranges.isEmpty();
  }

  private long endOf(long offset) {
    Map.Entry<Long, Long> range = ranges.floorEntry(offset);
    return range == null ? offset : Math.max(offset, range.getValue());
  }

  /**
   * Continues with the result of a read. If it fails, or the archive is too slow, {@code offset}
   * becomes unreadable and {@code onUnreadable} runs instead.
   */
  <T> void await(
      ReadReply.Stored segment,
      long offset,
      CompletionStage<T> read,
      Consumer<T> onRead,
      Runnable onUnreadable) {
    AtomicBoolean isOver = new AtomicBoolean();
    context.when(
        read,
        (value, failure) -> {
          if (isOver.getAndSet(true)) {
            return;
          } else if (failure == null) {
            onRead.accept(value);
            return;
          }
          failed(segment, offset, failure);
          onUnreadable.run();
        });
    if (segment.isArchived()) {
      context.after(
          timeout,
          () -> {
            if (!isOver.getAndSet(true)) {
              isArchiveDown = true;
              add(offset, segment.endOffset());
              onUnreadable.run();
            }
          });
    }
  }

  private void failed(ReadReply.Stored segment, long offset, Throwable failure) {
    if (ranges.isEmpty()) {
      context.logUnreadable("stored messages", failure);
    }
    Optional<ArchiveException> cause = NodeArchive.causeOf(failure);
    isArchiveDown |= cause.isPresent() && cause.get().kind() == ArchiveException.Kind.UNAVAILABLE;
    add(offset, cause.isPresent() ? segment.endOffset() : nextIndexed(segment, offset));
  }

  /** The offset of the next index entry, where reading can resume past a damaged record. */
  private static long nextIndexed(ReadReply.Stored stored, long offset) {
    Segment segment = stored.current().get();
    OffsetIndex index = segment == null ? OffsetIndex.EMPTY : segment.index();
    for (int n = 0; n < index.size(); n++) {
      if (index.offset(n) > offset) {
        return index.offset(n);
      }
    }
    return stored.endOffset();
  }

  private void add(long offset, long end) {
    long from = endOf(offset);
    if (from < end) {
      SortedMap<Long, Long> covered = ranges.subMap(from, end);
      long to = covered.isEmpty() ? end : Math.max(end, covered.get(covered.lastKey()));
      covered.clear();
      ranges.put(from, to);
    }
    if (!isProbing) {
      isProbing = true;
      context.after(RETRY_AFTER, this::probeNext);
    }
  }

  /** Probes the ranges round-robin, because one of them may be permanently unreadable. */
  private void probeNext() {
    if (ranges.isEmpty()) {
      isProbing = false;
      isArchiveDown = false;
      return;
    }
    Long next = ranges.higherKey(probed);
    probed = next == null ? ranges.firstKey() : next;
    long offset = Math.max(probed, ledger.ackFloor());
    boolean isNeeded = offset < ranges.get(probed);
    context.read(
        offset,
        0,
        reply -> {
          if (isNeeded && reply instanceof ReadReply.Stored stored) {
            probe(stored, offset, null);
          } else {
            release();
          }
        });
  }

  /**
   * Tests an unreadable range by reading one batch, without a timeout. A slow read is repeated,
   * because it may only have been waiting for an outage to end. If the second read is slow too, the
   * timeout for archive reads is raised to match.
   *
   * @param before how long the previous read took; null if this is the first
   */
  private void probe(ReadReply.Stored stored, long offset, Duration before) {
    long startNanos = NodeClock.monotonicNanos();
    context.when(
        context.history().readOne(stored, offset),
        (batch, failure) -> {
          Duration took = Duration.ofNanos(NodeClock.monotonicNanos() - startNanos);
          Duration needed =
              (before != null && before.compareTo(took) < 0 ? before : took).multipliedBy(2);
          boolean isSlow = needed.compareTo(TIMEOUT_MIN) > 0;
          if (failure != null) {
            context.after(RETRY_AFTER, this::probeNext);
          } else if (isSlow && before == null) {
            probe(stored, offset, took);
          } else {
            if (stored.isArchived()) {
              timeout = isSlow ? needed : TIMEOUT_MIN;
              isArchiveDown = false;
            }
            release();
          }
        });
  }

  private void release() {
    Long end = ranges.remove(probed);
    if (end != null) { // null if the range was merged into a longer one during the probe
      ledger.readable(probed, end);
    }
    probeNext();
  }
}
