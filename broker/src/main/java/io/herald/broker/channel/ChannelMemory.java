package io.herald.broker.channel;

import io.herald.broker.channel.OldestMessage.PublishTimes;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.MemoryPressure;
import io.herald.config.HeapBudget;
import io.herald.protocol.retry.LogLimit;
import java.time.Duration;

/**
 * Charges a channel's per-message state to {@link HeapBudget#CHANNELS}, limits that state as the
 * budget fills up, and logs when a limit takes effect. Runs in its {@link Channel}.
 */
final class ChannelMemory {
  private static final HeapBudget BUDGET = HeapBudget.CHANNELS;
  private static final LogLimit HELD_LOG = new LogLimit(Duration.ofMinutes(1));
  private static final LogLimit REFUSED_LOG = new LogLimit(Duration.ofMinutes(1));

  /**
   * Allowance for the arrays of an idle channel. They are not charged, so that they do not limit
   * other channels.
   */
  private static final int IDLE_BYTES = 8 << 10;

  /**
   * Ordered channels stop reading ahead at this usage, just before all channels come under
   * pressure.
   */
  private static final long READ_AHEAD_BYTES = BUDGET.bytesMax() / 32 * 15;

  private final ChannelContext context;
  private final ChannelLedger ledger;
  private final DeferredAhead deferred;
  private final PublishTimes times;
  private MemoryPressure pressure = MemoryPressure.NONE;
  private long countedBytes;
  private boolean isHolding;

  ChannelMemory(
      ChannelContext context, ChannelLedger ledger, DeferredAhead deferred, PublishTimes times) {
    this.context = context;
    this.ledger = ledger;
    this.deferred = deferred;
    this.times = times;
  }

  /**
   * Applies the limits for the current budget usage; called before the channel reads more messages.
   */
  void limit() {
    long used = BUDGET.bytes();
    ledger.order().limitMemory(used < READ_AHEAD_BYTES);
    MemoryPressure now = MemoryPressure.of(used, BUDGET.bytesMax());
    if (now != pressure) {
      pressure = now;
      boolean isShort = now != MemoryPressure.NONE;
      ledger.limitMemory(now);
      deferred.limit(isShort ? DeferredAhead.EXACT_MIN : DeferredAhead.EXACT_MAX);
      times.limit(isShort);
    }
  }

  /** Recalculates the channel's memory usage after an event. */
  void recount(boolean hasUnread) {
    long bytes = ledger.heapBytes() + deferred.heapBytes() + times.heapBytes();
    countedBytes = BUDGET.recountChannel(countedBytes, bytes < IDLE_BYTES ? 0 : bytes);
    boolean wasHolding = isHolding;
    isHolding = hasUnread && ledger.isLowOnMemory();
    if (isHolding && !wasHolding) {
      warn(
          HELD_LOG,
          "delivering new messages only as earlier ones are finished. Finish messages sooner,"
              + " lower the consumers' RDY, or give the node a larger heap");
    }
  }

  /**
   * Whether new messages are waiting for memory. The channel is not notified when other channels
   * release it.
   */
  boolean isHolding() {
    return isHolding || ledger.order().isLimitReached();
  }

  /** Records that a REQ with a delay was rejected. */
  void refusedDelay() {
    warn(
        REFUSED_LOG,
        "rejecting REQ with a delay; these messages are redelivered after their"
            + " timeout. Use shorter delays, or raise --max-deferred-per-channel and the"
            + " heap size");
  }

  private void warn(LogLimit limit, String consequence) {
    String ending = limit.suffix(System.nanoTime());
    if (ending != null) {
      context
          .log()
          .warn(
              "{}: {} messages are in flight, {} wait for redelivery and {} are deferred in memory,"
                  + " and the node's channels use {} of their {} MiB; {}{}",
              context.spec(),
              ledger.inFlightCount(),
              ledger.waitingCount(),
              ledger.deferredCount(),
              BUDGET.bytes() >> 20,
              BUDGET.bytesMax() >> 20,
              consequence,
              ending);
    }
  }

  void release() {
    countedBytes = BUDGET.recount(countedBytes, 0);
  }
}
