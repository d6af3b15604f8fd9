package io.herald.broker.api;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.protocol.name.TopicName;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits deliveries as the memory budget {@link HeapBudget#DELIVERIES} fills up. A channel charges
 * a message to this budget until it is written to the consumer's socket, and a connection charges
 * its unsent bytes. Thread-safe.
 *
 * <pre>
 *   0 ─────────────────────── 3/4 ────────────────────────────── all ──────────────────
 *      everything is delivered │ large messages wait; small ones  │ all messages wait
 *                              │ are delivered in small batches   │
 * </pre>
 *
 * <p>While messages are waiting for memory, consumers that do not read are disconnected.
 */
public final class DeliveryMemory {

  private final long smallBytes = HeapBudget.DELIVERIES.bytesMax() / 4 * 3;

  private static final long RECENT_NANOS = Timeouts.MEMORY_WANTED.toNanos();

  private static final NodeRuntime.Local<AtomicLong> SHORTAGE_NANOS =
      new NodeRuntime.Local<>(() -> new AtomicLong(NodeClock.monotonicNanos() - RECENT_NANOS));

  private final HeapBudget budget;

  public DeliveryMemory(TopicName topic) {
    this.budget = HeapBudget.DELIVERIES.of(topic);
  }

  /** Whether memory is low, so that consumers receive only small batches. */
  public boolean isLow() {
    return budget.effectiveBytes(0) > smallBytes;
  }

  /**
   * Whether the topic uses no more delivery memory than every topic is guaranteed. Only then may
   * the flow-control windows of its consumers on other nodes grow.
   */
  public boolean isWithinMinimum() {
    return budget.isGuaranteed(0);
  }

  /** Whether messages have recently had to wait for memory. */
  public boolean isWanted() {
    if (!isLow()) {
      return false;
    }
    long shortageNanos = SHORTAGE_NANOS.get().get(); // before the clock, as this may initialize it
    return NodeClock.monotonicNanos() - shortageNanos < RECENT_NANOS;
  }

  /** How many messages of this size a channel may deliver in one batch; may be 0. */
  public int allowance(long messageBytes) {
    if (!isLow()) {
      return Integer.MAX_VALUE;
    }
    if (messageBytes > HeapBudget.BLOCK_BYTES || !budget.fits(0)) {
      SHORTAGE_NANOS.get().set(NodeClock.monotonicNanos());
      budget.reportShortage();
      return 0;
    }
    return (int) (Subscriber.UNWRITTEN_BYTES_SHORT / messageBytes);
  }

  /** See {@link HeapBudget#recount}. */
  public long recount(long counted, long actual) {
    return budget.recount(counted, actual);
  }
}
