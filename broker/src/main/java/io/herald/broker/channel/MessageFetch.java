package io.herald.broker.channel;

import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.protocol.message.MessageBatch;
import java.util.Arrays;
import java.util.List;

/**
 * Rereads individual messages from the partition's cache of recent batches or from the store.
 * Handles one round of offsets at a time; nearby offsets share a read. Runs in its {@link Channel}.
 */
final class MessageFetch {
  private static final long[] NONE = {};

  /** How many bytes of later batches to get from the cache along with a requested message. */
  private static final int AHEAD_BYTES = 64 << 10;

  /** If the next message is more than this many bytes ahead, it is read with a new stream. */
  private static final long SKIPPED_BYTES_MAX = 512 << 10;

  /** Bytes to read past a requested message, to fill the {@link WaitingBatches}. */
  private static final int PREFETCH_BYTES = 256 << 10;

  /** Receives the result for each requested message, through exactly one method. */
  interface Receiver {
    /** The message was read; its frame starts at {@code position}. */
    void take(long offset, MessageBatch batch, int position);

    /**
     * The message is missing from the log. Returns whether the channel skips it for that reason. It
     * may have expired or been discarded during the round, and then deleted by retention.
     */
    boolean lost(long offset);

    /** The message cannot be read at the moment; the other messages are still fetched. */
    void unreadable(long offset);

    /** Like {@link #take}, for a message that needed no read. */
    default void takeCached(long offset, MessageBatch batch, int position) {
      take(offset, batch, position);
    }

    /** The receiver's copy of a message, which saves a read; null if it has none. */
    default MessageCopy copyOf(long offset) {
      return null;
    }

    default void roundEnded() {} // optional; the channel resumes delivery by itself
  }

  private final ChannelContext context;
  private final UnreadableRanges unreadable;
  private final Receiver receiver;
  private final WaitingBatches cache; // null = none

  private long[] offsets = NONE;
  private int next;
  private boolean isBusy;
  private boolean isWaking;
  private long resumedAt; // the channel's work counter when this fetch last resumed
  private long prefetchBytes; // bytes left to prefetch after the last requested message
  private HistoryReader.Reading reading; // null = no stream is open
  private String missedIn; // the segment that lacked the next message, or null

  MessageFetch(ChannelContext context, UnreadableRanges unreadable, Receiver receiver) {
    this(context, unreadable, receiver, null);
  }

  MessageFetch(
      ChannelContext context,
      UnreadableRanges unreadable,
      Receiver receiver,
      WaitingBatches cache) {
    this.context = context;
    this.unreadable = unreadable;
    this.cache = cache;
    this.receiver = receiver;
  }

  boolean isBusy() {
    return isBusy;
  }

  /** Starts reading the messages at these offsets, and passes each to the receiver. */
  void begin(long[] wanted) {
    if (wanted.length == 0) {
      return;
    }
    offsets = wanted;
    Arrays.sort(offsets); // adjacent messages are in the same batch
    if (cache != null) {
      cache.redelivering(offsets[offsets.length - 1]);
    }
    next = 0;
    isBusy = true;
    resume();
    if (!isBusy && !isWaking) { // the fetch has already finished, so wake up the channel
      isWaking = true;
      context.later(() -> isWaking = false);
    }
  }

  void closeStream() {
    if (reading != null) {
      reading.cancel();
      reading = null;
    }
  }

  private void resume() {
    resumedAt = context.work().spent();
    ask();
  }

  /**
   * Whether this fetch has used up its CPU time and must let other work run. Only the work since it
   * last resumed counts, so that it makes progress however busy the channel is.
   */
  private boolean mustYield() {
    return context.work().isOverSince(resumedAt);
  }

  private boolean takesFrom(MessageBatch batch) {
    return next < offsets.length && batch.contains(offsets[next]) && !mustYield();
  }

  private void ask() {
    closeStream();
    takeCached();
    if (next < offsets.length && mustYield()) {
      context.later(this::resume); // let other work run first
    } else if (next < offsets.length) {
      int aheadBytes = next + 1 < offsets.length || isPrefetching() ? AHEAD_BYTES : 0;
      context.read(offsets[next], aheadBytes, this::onAnswer);
    } else {
      isBusy = false;
      offsets = NONE;
      next = 0;
      receiver.roundEnded();
    }
  }

  private void takeCached() {
    while (next < offsets.length && !mustYield()) {
      MessageCopy copy = receiver.copyOf(offsets[next]);
      if (copy != null) {
        receiver.takeCached(offsets[next++], copy.toBatch(), 0);
      } else if (cache == null || !takeFrom(cache.find(offsets[next]))) {
        return;
      }
      missedIn = null;
    }
  }

  private boolean takeFrom(WaitingBatches.Entry cached) {
    while (cached != null && takesFrom(cached.batch)) {
      long offset = offsets[next++];
      receiver.takeCached(offset, cached.batch, cached.position(offset));
    }
    return cached != null;
  }

  private boolean isPrefetching() {
    return cache != null && cache.nextWaiting(offsets[next]) != Long.MAX_VALUE;
  }

  private void onAnswer(ReadReply reply) {
    resumedAt = context.work().spent();
    if (reply instanceof ReadReply.Found found) {
      found.batches().forEach(this::take);
      ask();
    } else if (reply instanceof ReadReply.Stored stored
        && !stored.persistenceId().equals(missedIn)) {
      open(stored);
    } else {
      lose();
    }
  }

  private void open(ReadReply.Stored stored) {
    long readableFrom = unreadable.endOf(stored, offsets[next]);
    if (readableFrom > offsets[next]) {
      missedIn = null;
      while (next < offsets.length && offsets[next] < readableFrom) {
        receiver.unreadable(offsets[next++]);
      }
      ask();
      return;
    }
    long end = isPrefetching() ? Long.MAX_VALUE : offsets[offsets.length - 1] + 1;
    reading = context.history().read(stored.below(end), offsets[next]);
    prefetchBytes = 0;
    pull(stored, next);
  }

  /** Continues the stream that was opened for {@code offsets[first]}. */
  private void pull(ReadReply.Stored stored, int first) {
    long wanted = next < offsets.length ? offsets[next] : stored.endOffset();
    unreadable.await(
        stored,
        wanted,
        reading.pull(),
        batches -> onPulled(stored, first, batches.orElse(List.of())),
        this::resume);
  }

  private void onPulled(ReadReply.Stored stored, int first, List<MessageBatch> batches) {
    resumedAt = context.work().spent();
    batches.forEach(this::take);
    if (next == first) {
      missedIn = stored.persistenceId(); // this segment lacks the message
    }
    takeCached();
    if (!batches.isEmpty()
        && !mustYield()
        && isWorthContinuing(batches.get(batches.size() - 1), stored)) {
      pull(stored, first);
    } else {
      ask();
    }
  }

  private boolean isWorthContinuing(MessageBatch last, ReadReply.Stored stored) {
    return (next < offsets.length && isNear(offsets[next], last, stored))
        || (prefetchBytes > 0 && isNear(cache.nextWaiting(last.endOffset()), last, stored));
  }

  /** Whether a message is reached faster by continuing this stream than by opening a new one. */
  private static boolean isNear(long offset, MessageBatch last, ReadReply.Stored stored) {
    if (offset >= stored.endOffset()) {
      return false;
    }
    long between = offset - last.endOffset();
    // A new stream starts at the preceding index entry, which can be far back in an old segment
    // because its index is coarse. Continuing is then cheaper even across a large gap.
    boolean isNearerThanIndex = between < stored.eventMessagesMax() / 2;
    return between >= 0
        && (isNearerThanIndex || between * last.sizeBytes() <= SKIPPED_BYTES_MAX * last.count());
  }

  private void lose() {
    missedIn = null;
    long offset = offsets[next++];
    if (receiver.lost(offset)) {
      context.reportMissing(1, offset);
    }
    ask();
  }

  private void take(MessageBatch batch) {
    missedIn = null;
    if (cache != null) {
      boolean isWanted = next < offsets.length && batch.contains(offsets[next]);
      long left = isWanted ? PREFETCH_BYTES : prefetchBytes - batch.sizeBytes();
      prefetchBytes = cache.add(batch, true) ? left : 0;
    }
    long walked = batch.baseOffset();
    int position = batch.from();
    while (takesFrom(batch)) {
      position = batch.skip(position, (int) (offsets[next] - walked));
      walked = offsets[next++];
      receiver.take(walked, batch, position);
    }
  }
}
