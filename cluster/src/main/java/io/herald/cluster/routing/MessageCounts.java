package io.herald.cluster.routing;

import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the actor messages that one end of a subscription has sent and received. Thread-safe.
 *
 * <p>Each end has a balance: messages sent minus messages received. The consumer's end adds a hash
 * of the subscription, and the channel's end subtracts the same hash. The two balances add up to
 * zero, unless a message is lost or in transit, or one end is missing. {@link RemoteWatch} can
 * therefore check all subscriptions between two nodes with a single sum.
 */
public final class MessageCounts {
  private final long base;
  private final AtomicLong sent = new AtomicLong();
  private final AtomicLong received = new AtomicLong();
  private volatile boolean isClosed;

  private MessageCounts(long base) {
    this.base = base;
  }

  /** The consumer's end of its subscription to a partition. */
  public static MessageCounts ofConsumer(long consumer, int partition) {
    return new MessageCounts(hash(consumer, partition));
  }

  /** The channel's end of a consumer's subscription to a partition. */
  public static MessageCounts ofChannel(long consumer, int partition) {
    return new MessageCounts(-hash(consumer, partition));
  }

  private static long hash(long consumer, int partition) {
    return new SplittableRandom(consumer ^ Long.reverse(partition)).nextLong();
  }

  public void onSent() {
    sent.incrementAndGet();
  }

  public void onReceived() {
    received.incrementAndGet();
  }

  public long sent() {
    return sent.get();
  }

  public long received() {
    return received.get();
  }

  /** Marks this end of the subscription as gone, so that the next comparison finds a mismatch. */
  public void close() {
    isClosed = true;
  }

  long balance() {
    return isClosed ? 0 : base + sent.get() - received.get();
  }
}
