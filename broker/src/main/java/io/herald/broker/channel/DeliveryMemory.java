package io.herald.broker.channel;

import io.herald.config.HeapBudget;
import java.util.concurrent.TimeUnit;

/**
 * The rules of {@link HeapBudget#DELIVERIES}. A channel counts a message until its consumer's
 * socket has taken it, and a connection counts what it has not sent. Thread-safe.
 *
 * <pre>
 *   0 ─────────────────────── 3/4 ────────────────────────────── all ──────────────────
 *      everything is delivered │ long messages wait; short ones   │ all messages wait
 *                              │ are delivered in small portions  │
 * </pre>
 *
 * <p>While messages wait, consumers that do not read are disconnected.
 */
public final class DeliveryMemory {
  private static final HeapBudget BUDGET = HeapBudget.DELIVERIES;
  private static final long SHORT_BYTES = BUDGET.bytesMax() / 4 * 3;

  /** Longer than the interval in which waiting channels try again. */
  private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static volatile long refusedNanos = System.nanoTime() - RECENT_NANOS;

  private DeliveryMemory() {}

  /** Whether consumers get only small portions. */
  public static boolean isShort() {
    return BUDGET.bytes() > SHORT_BYTES;
  }

  /** Whether messages have recently had to wait for memory. */
  public static boolean isWanted() {
    return isShort() && System.nanoTime() - refusedNanos < RECENT_NANOS;
  }

  /** How many messages of this size a channel may deliver at once; may be 0. */
  static int allowance(long messageBytes) {
    if (!isShort()) {
      return Integer.MAX_VALUE;
    }
    if (messageBytes > HeapBudget.BLOCK_BYTES || BUDGET.isExceeded()) {
      refusedNanos = System.nanoTime();
      return 0;
    }
    return (int) (Subscriber.UNWRITTEN_BYTES_SHORT / messageBytes);
  }

  /** See {@link HeapBudget#recount}. */
  public static long recount(long counted, long held) {
    return BUDGET.recount(counted, held);
  }
}
