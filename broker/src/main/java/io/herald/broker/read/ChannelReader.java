package io.herald.broker.read;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Reads the log for every part of a channel, except for new messages. Runs in the channel's actor.
 *
 * <ul>
 *   <li>Messages are <em>missing</em> if the partition says so, or if a stream lacks them and their
 *       segment is still in the manifest afterward.
 *   <li>If the segment has been <em>replaced</em> or deleted during a read, the result says
 *       nothing, and the partition is asked again.
 *   <li>If a read fails or the archive is too slow, the range is <em>unreadable</em>. Scans pass it
 *       without waiting, so that it delays no other message, until a probe can read it.
 * </ul>
 */
public final class ChannelReader {
  /** The initial timeout for an archive read. It is raised if the archive is consistently slow. */
  public static final Duration TIMEOUT_MIN = Duration.ofSeconds(1);

  /** An offset after all others, which stands for no message. */
  public static final long NONE = Long.MAX_VALUE;

  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  /** If the next message is more than this many bytes ahead, it is read with a new stream. */
  private static final long SKIPPED_BYTES_MAX = 512 << 10;

  /** The channel's actor, in which all callbacks run. */
  public interface Host {
    HistoryReader history();

    /** Asks the partition where a message is. */
    void locate(long offset, int aheadBytes, Consumer<ReadReply> next);

    <T> void when(CompletionStage<T> stage, BiConsumer<T, Throwable> next);

    void after(Duration pause, Runnable next);

    void logUnreadable(Throwable failure);
  }

  /** Steers a scan, and receives its results. They can include offsets that it did not want. */
  public interface Visitor {
    /** The lowest offset that is still wanted; {@link #NONE} ends the scan. */
    long next();

    void batch(MessageBatch batch);

    void missing(long from, long to);

    void unreadable(long from, long to);

    void ended();

    /** No offset from this one on is wanted, so that the store need not read ahead there. */
    default long end() {
      return NONE;
    }

    /** How many bytes of later batches to take along from the partition's cache. */
    default int aheadBytes() {
      return 256 << 10;
    }

    /** The first offset from {@code from} on that is worth reading only if a stream is near it. */
    default long nextAhead(long from) {
      return NONE;
    }

    /** Whether a stored segment is passed as unreadable, without a read. */
    default boolean skips(Segment segment) {
      return false;
    }

    /** Whether no delivery depends on the scan. Its failures are neither logged nor remembered. */
    default boolean isOptional() {
      return false;
    }

    /** Called before the results of each wait, during which the channel did other work. */
    default void resumed() {}
  }

  /** Receives the result of {@link #first}. */
  public interface First {
    /** {@code batch} contains {@code offset}, or is null if the read failed or found no message. */
    void accept(long offset, MessageBatch batch, Throwable failure);
  }

  private final Host host;
  private final LongSupplier neededFrom;
  private final BiConsumer<Long, Long> onReadable;
  private final List<HistoryReader.Reading> streams = new ArrayList<>(0);
  private final TreeMap<Long, Long> unreadable = new TreeMap<>(); // start offset to end offset
  private Duration timeout = TIMEOUT_MIN;
  private boolean isArchiveDown;
  private boolean isProbing;
  private long probed; // the start of the range that was probed last

  /**
   * Creates the reader of one channel.
   *
   * @param neededFrom the offset below which the channel needs no message
   * @param onReadable receives the start and end of each range that is no longer unreadable
   */
  public ChannelReader(Host host, LongSupplier neededFrom, BiConsumer<Long, Long> onReadable) {
    this.host = host;
    this.neededFrom = neededFrom;
    this.onReadable = onReadable;
  }

  public boolean isAnyUnreadable() {
    return !unreadable.isEmpty();
  }

  /** Closes the open streams, because the channel has stopped. */
  public void release() {
    streams.forEach(HistoryReader.Reading::cancel);
  }

  /** Reads the first message from an offset on. A failure is neither logged nor remembered. */
  public void first(long from, First then) {
    host.locate(
        from,
        0,
        reply -> {
          if (reply instanceof ReadReply.Found found) {
            then.accept(from, found.first(), null);
          } else if (reply instanceof ReadReply.Stored stored) {
            first(stored, from, then);
          } else if (reply instanceof ReadReply.Missing gap && gap.nextOffset() > from) {
            first(gap.nextOffset(), then);
          } else {
            then.accept(from, null, null);
          }
        });
  }

  private void first(ReadReply.Stored stored, long from, First then) {
    host.when(
        host.history().readOne(stored, from),
        (batch, failure) -> {
          if (stored.isReplaced()) {
            first(from, then);
          } else if (failure != null || batch.isEmpty()) {
            then.accept(from, null, failure);
          } else {
            then.accept(Math.max(from, batch.get().baseOffset()), batch.get(), null);
          }
        });
  }

  /** Reads what a visitor wants, in ascending order. Nearby messages share a stream. */
  public void scan(Visitor visitor) {
    long from = visitor.next();
    if (from == NONE) {
      visitor.ended();
    } else {
      host.locate(from, visitor.aheadBytes(), reply -> onLocated(visitor, from, reply));
    }
  }

  private void onLocated(Visitor visitor, long from, ReadReply reply) {
    visitor.resumed();
    if (reply instanceof ReadReply.Found found) {
      found.batches().forEach(visitor::batch);
    } else if (reply instanceof ReadReply.Missing gap) {
      visitor.missing(from, Math.max(gap.nextOffset(), from + 1));
    } else if (reply instanceof ReadReply.Stored stored) {
      long readableFrom = readableFrom(visitor, stored, from);
      if (readableFrom == from) {
        new Stream(visitor, stored, from).pull(from);
        return;
      }
      visitor.unreadable(from, readableFrom);
    }
    scan(visitor);
  }

  private long readableFrom(Visitor visitor, ReadReply.Stored stored, long offset) {
    Segment segment = stored.current().get();
    if (segment != null && visitor.skips(segment)) {
      return Math.max(stored.endOffset(), offset + 1);
    } else if (isArchiveDown && stored.isEvicted() && readableFrom(offset) == offset) {
      markUnreadable(offset, stored.endOffset());
    }
    return readableFrom(offset);
  }

  /** The end of the unreadable range that contains the offset, or else the offset itself. */
  private long readableFrom(long offset) {
    Map.Entry<Long, Long> range = unreadable.floorEntry(offset);
    return range == null ? offset : Math.max(offset, range.getValue());
  }

  /** The part of a scan that reads one segment from the store. */
  private final class Stream {
    private final Visitor visitor;
    private final ReadReply.Stored stored;
    private final long from;
    private final long to;
    private final HistoryReader.Reading reading;
    private long position; // the visitor has the results from "from" up to this offset
    private boolean isClosed;

    Stream(Visitor visitor, ReadReply.Stored stored, long from) {
      this.visitor = visitor;
      this.stored = stored;
      this.from = from;
      this.to = Math.max(Math.min(visitor.end(), stored.endOffset()), from + 1);
      this.reading = host.history().read(stored.below(to), from);
      this.position = from;
      streams.add(reading);
    }

    void pull(long wanted) {
      host.when(reading.pull(), (batches, failure) -> onPulled(wanted, batches, failure));
      if (stored.isArchived() && !visitor.isOptional()) {
        long pulledAt = position;
        host.after(timeout, () -> onTimeout(wanted, pulledAt));
      }
    }

    private void onTimeout(long wanted, long pulledAt) {
      if (!isClosed && position == pulledAt) {
        isArchiveDown = true;
        markUnreadable(wanted, stored.endOffset());
        visitor.resumed();
        close();
      }
    }

    private void onPulled(long wanted, Optional<List<MessageBatch>> batches, Throwable failure) {
      if (isClosed) {
        return;
      }
      visitor.resumed();
      if (stored.isReplaced()) {
        close();
      } else if (failure == null && batches.isPresent()) {
        batches.get().forEach(this::pass);
        proceed(batches.get().get(batches.get().size() - 1));
      } else {
        if (failure != null && visitor.isOptional()) {
          visitor.unreadable(position, to);
        } else if (failure != null) {
          failed(stored, wanted, failure);
        } else if (position == from) { // a stream that ends early is confirmed by another one
          visitor.missing(from, to);
        }
        close();
      }
    }

    private void pass(MessageBatch batch) {
      if (batch.baseOffset() > position) {
        visitor.missing(position, batch.baseOffset());
      }
      position = batch.endOffset();
      visitor.batch(batch);
    }

    private void proceed(MessageBatch last) {
      long next = visitor.next();
      if (isNear(next, last) || isNear(visitor.nextAhead(position), last)) {
        pull(Math.min(next, stored.endOffset()));
      } else {
        close();
      }
    }

    /** Whether a message is reached faster by continuing this stream than by opening a new one. */
    private boolean isNear(long offset, MessageBatch last) {
      long between = offset - position;
      // A new stream starts at the preceding index entry, which can be far back in an old segment
      // because its index is coarse. Continuing is then cheaper even across a large gap.
      return offset < to
          && between >= 0
          && (between < stored.eventMessagesMax() / 2
              || between * last.sizeBytes() <= SKIPPED_BYTES_MAX * last.count());
    }

    private void close() {
      isClosed = true;
      reading.cancel();
      streams.remove(reading);
      scan(visitor);
    }
  }

  private void failed(ReadReply.Stored stored, long offset, Throwable failure) {
    if (unreadable.isEmpty()) {
      host.logUnreadable(failure);
    }
    Optional<ArchiveException> cause = NodeArchive.causeOf(failure);
    isArchiveDown |= cause.isPresent() && cause.get().kind() == ArchiveException.Kind.UNAVAILABLE;
    markUnreadable(offset, cause.isPresent() ? stored.endOffset() : nextIndexed(stored, offset));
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

  private void markUnreadable(long offset, long end) {
    long from = readableFrom(offset);
    if (from < end) {
      SortedMap<Long, Long> covered = unreadable.subMap(from, end);
      long to = covered.isEmpty() ? end : Math.max(end, covered.get(covered.lastKey()));
      covered.clear();
      unreadable.put(from, to);
    }
    if (!isProbing) {
      isProbing = true;
      host.after(RETRY_AFTER, this::probeNext);
    }
  }

  /** Probes the ranges round-robin, because one of them may be permanently unreadable. */
  private void probeNext() {
    if (unreadable.isEmpty()) {
      isProbing = false;
      isArchiveDown = false;
      return;
    }
    Long next = unreadable.higherKey(probed);
    probed = next == null ? unreadable.firstKey() : next;
    long offset = Math.max(probed, neededFrom.getAsLong());
    boolean isNeeded = offset < unreadable.get(probed);
    host.locate(
        offset,
        0,
        reply -> {
          if (isNeeded && reply instanceof ReadReply.Stored stored) {
            probe(stored, offset, null);
          } else {
            endProbe();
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
    host.when(
        host.history().readOne(stored, offset),
        (batch, failure) -> {
          Duration took = Duration.ofNanos(NodeClock.monotonicNanos() - startNanos);
          Duration needed =
              (before != null && before.compareTo(took) < 0 ? before : took).multipliedBy(2);
          boolean isSlow = needed.compareTo(TIMEOUT_MIN) > 0;
          if (failure != null) {
            host.after(RETRY_AFTER, this::probeNext);
          } else if (isSlow && before == null) {
            probe(stored, offset, took);
          } else {
            if (stored.isArchived()) {
              timeout = isSlow ? needed : TIMEOUT_MIN;
              isArchiveDown = false;
            }
            endProbe();
          }
        });
  }

  private void endProbe() {
    Long end = unreadable.remove(probed);
    if (end != null) { // null if the range was merged into a longer one during the probe
      onReadable.accept(probed, end);
    }
    probeNext();
  }
}
