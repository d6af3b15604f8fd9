package io.herald.broker.channel;

import io.herald.broker.read.ChannelReader;
import io.herald.protocol.message.MessageBatch;
import java.util.Arrays;

/**
 * Rereads individual messages from the partition's cache of recent batches or from the store.
 * Handles one round of offsets at a time; nearby offsets share a read. Runs in its {@link Channel}.
 */
final class MessageFetch implements ChannelReader.Visitor {
  private static final long[] NONE = {};

  /** How many bytes of later batches to get from the cache along with a requested message. */
  private static final int AHEAD_BYTES = 64 << 10;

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
    default boolean lost(long offset) {
      return false; // its redelivery skips it
    }

    /** The message cannot be read at the moment; the other messages are still fetched. */
    default void unreadable(long offset) {}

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
  private final ChannelReader reader;
  private final Receiver receiver;
  private final WaitingBatches cache; // null = none

  private long[] offsets = NONE;
  private int next;
  private boolean isBusy;
  private long resumedAt; // the channel's work counter when this fetch last resumed
  private long prefetchBytes; // bytes left to prefetch after the last requested message

  MessageFetch(ChannelContext context, ChannelReader reader, Receiver receiver) {
    this(context, reader, receiver, null);
  }

  MessageFetch(
      ChannelContext context, ChannelReader reader, Receiver receiver, WaitingBatches cache) {
    this.context = context;
    this.reader = reader;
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
    if (!isBusy) {
      context.wake();
    }
  }

  private void resume() {
    resumed();
    reader.scan(this);
  }

  @Override
  public void resumed() {
    resumedAt = context.work().spent();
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

  @Override
  public long next() {
    takeCached();
    return next < offsets.length && !mustYield() ? offsets[next] : ChannelReader.NONE;
  }

  @Override
  public long nextAhead(long from) {
    return prefetchBytes > 0 && !mustYield() ? cache.nextWaiting(from) : ChannelReader.NONE;
  }

  @Override
  public long end() {
    return isPrefetching() ? ChannelReader.NONE : offsets[offsets.length - 1] + 1;
  }

  @Override
  public int aheadBytes() {
    return next + 1 < offsets.length || isPrefetching() ? AHEAD_BYTES : 0;
  }

  @Override
  public void ended() {
    if (next < offsets.length) {
      context.later(this::resume); // let other work run first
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

  @Override
  public void missing(long from, long to) {
    for (long offset = next(); offset >= from && offset < to; offset = next()) {
      if (receiver.lost(offsets[next++])) {
        context.reportMissing(1, offset);
      }
    }
  }

  @Override
  public void unreadable(long from, long to) {
    while (next < offsets.length && offsets[next] < to) {
      receiver.unreadable(offsets[next++]);
    }
  }

  @Override
  public void batch(MessageBatch batch) {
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
