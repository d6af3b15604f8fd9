package io.herald.broker.channel;

import io.herald.broker.channel.OldestMessage.PublishTimes;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.MemoryPressure;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.retry.LogLimit;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Charges a channel's per-message state to {@link HeapBudget#CHANNELS}, limits that state as the
 * budget fills up, and logs when a limit takes effect. Runs in its {@link Channel}.
 */
final class ChannelMemory implements ChannelParts.Part {

  private static final LogLimit THROTTLED_LOG = new LogLimit(Duration.ofMinutes(1));
  private static final LogLimit ORDER_LOG = new LogLimit(Duration.ofMinutes(1));
  private static final LogLimit REJECTED_LOG = new LogLimit(Duration.ofMinutes(1));

  /** A channel that uses less memory than this is not charged, unless it has waiting messages. */
  private static final int IDLE_BYTES = 8 << 10;

  /** The number of waiting messages that fit in {@code IDLE_BYTES}. */
  private static final int IDLE_MESSAGES = 64;

  /**
   * Ordered channels stop reading ahead when this many bytes of the channel memory budget are in
   * use. That is just below the point at which memory pressure starts to limit all channels.
   */
  private final long readAheadBytes = HeapBudget.CHANNELS.bytesMax() / 32 * 15;

  /** The channels that have memory charged, so that a warning can name the largest. */
  private static final NodeRuntime.Local<Set<ChannelMemory>> CHARGED =
      new NodeRuntime.Local<>(ConcurrentHashMap::newKeySet);

  /** What uses most of a channel's memory, with advice on how an operator can free it. */
  private enum Content {
    BLOCKED("blocked keys. Retry or skip their messages with \"herald channel unblock\""),
    WAITING_FOR_KEY(
        "messages that wait for their keys. Find the slow keys with \"herald channel keys\""),
    DEFERRED("deferred messages. Use shorter delays"),
    IN_FLIGHT("messages in flight. Finish them sooner, lower the consumers' RDY"),
    READY("messages that wait for redelivery. Add consumers, empty the channel"),
    DEAD_LETTERS("messages that wait for the dead-letter topic. Check that topic");

    final String advice;

    Content(String advice) {
      this.advice = advice;
    }
  }

  /** One in-flight message uses as much memory as this many that wait for their ordering key. */
  private static final int OFFSETS_PER_MESSAGE = 16;

  private final ChannelContext context;
  private final HeapBudget budget;
  private final ChannelLedger ledger;
  private final DeferredAhead deferred;
  private final PublishTimes times;
  private MemoryPressure pressure = MemoryPressure.NONE;
  private long ledgerBytes;
  private volatile long countedBytes; // includes the unread deferred messages
  private volatile Content content = Content.IN_FLIGHT;
  private boolean isThrottling;
  private boolean isAtOrderLimit;

  ChannelMemory(
      ChannelContext context, ChannelLedger ledger, DeferredAhead deferred, PublishTimes times) {
    this.context = context;
    this.budget = HeapBudget.CHANNELS.of(context.spec().partition().topic());
    this.ledger = ledger;
    this.deferred = deferred;
    this.times = times;
  }

  /** Adjusts the channel's limits to the budget's usage; called before reading more messages. */
  void limit() {
    long used = budget.effectiveBytes(0);
    ledger.order().limitMemory(used < readAheadBytes);
    MemoryPressure now = MemoryPressure.of(used, budget.bytesMax());
    if (now != pressure) {
      pressure = now;
      ledger.limitMemory(now);
      times.limit(now != MemoryPressure.NONE);
    }
  }

  void recount(boolean hasUnread) {
    long bytes = ledger.heapBytes() + times.heapBytes();
    count(bytes < IDLE_BYTES && ledger.isAllInFlight() ? 0 : bytes);
    boolean wasThrottling = isThrottling;
    isThrottling = hasUnread && ledger.isLowOnMemory();
    if (isThrottling && !wasThrottling) {
      warn(THROTTLED_LOG, "delivering new messages only as earlier ones are finished");
    }
    boolean wasAtOrderLimit = isAtOrderLimit;
    isAtOrderLimit = ledger.order().isLimitReached() && budget.effectiveBytes(0) >= readAheadBytes;
    if (isAtOrderLimit && !wasAtOrderLimit) {
      warn(ORDER_LOG, "no more messages can wait for their keys");
    }
  }

  private void count(long bytes) {
    long before = countedBytes;
    ledgerBytes = budget.recountChannel(ledgerBytes, bytes);
    long counted = ledgerBytes + deferred.chargedBytes();
    if (counted > 0) {
      content = content();
    }
    if (counted != before) {
      countedBytes = counted;
      if (counted == 0) {
        CHARGED.get().remove(this);
      } else if (before == 0) {
        CHARGED.get().add(this);
      }
    }
  }

  private Content content() {
    long blocked = ledger.order().blockedCount();
    long waiting = (ledger.order().stalledCount() - blocked) / OFFSETS_PER_MESSAGE;
    long delayed = ledger.deferredCount();
    long ready = ledger.readyCount();
    long dead = ledger.deadLetters().stuckCount();
    long most = Math.max(Math.max(blocked, waiting), Math.max(delayed, Math.max(ready, dead)));
    if (ledger.inFlightCount() > most) {
      return Content.IN_FLIGHT;
    } else if (delayed == most) {
      return Content.DEFERRED;
    } else if (blocked == most) {
      return Content.BLOCKED;
    } else if (waiting == most) {
      return Content.WAITING_FOR_KEY;
    }
    return ready == most ? Content.READY : Content.DEAD_LETTERS;
  }

  /** Whether a memory limit blocks new messages. The channel must then poll for free memory. */
  boolean isThrottling() {
    return isThrottling || ledger.order().isLimitReached();
  }

  /**
   * Whether the channel uses too much memory to be passivated. Passivation releases the channel's
   * share of the budget. Many large channels could then restart at once and exceed the budget.
   */
  @Override
  public boolean mustStayInMemory() {
    return ledger.waitingCount() > IDLE_MESSAGES;
  }

  /** Records that a REQ with a delay was rejected. */
  void rejectedDelay() {
    String consequence =
        "rejecting REQ with a delay, so these messages are redelivered after their timeout";
    if (pressure != MemoryPressure.NONE) {
      warn(REJECTED_LOG, consequence);
    } else if (REJECTED_LOG.allows(NodeClock.monotonicNanos())) {
      context
          .log()
          .warn(
              "{}: {}; {} messages are deferred."
                  + " Use shorter delays, or raise --max-deferred-per-channel",
              context.spec(),
              consequence,
              ledger.deferredCount());
    }
  }

  private void warn(LogLimit limit, String consequence) {
    String ending = limit.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      context
          .log()
          .warn(
              "{}: {}; {}. {}, or raise HERALD_HEAP{}",
              context.spec(),
              consequence,
              budget.describe(),
              advice(budget.largest()),
              ending);
    }
  }

  /** Tells the operator what uses a topic's memory: its channels' state, or else trace events. */
  private static String advice(HeapBudget topic) {
    List<ChannelMemory> channels =
        CHARGED.get().stream().filter(each -> each.budget.owner().equals(topic.owner())).toList();
    if (channels.isEmpty()
        || channels.stream().mapToLong(each -> each.countedBytes).sum() < topic.ownBytes() / 2) {
      return "That topic uses most of its memory for trace events. Trace fewer of its channels";
    }
    ChannelMemory largest =
        Collections.max(channels, Comparator.comparingLong(each -> each.countedBytes));
    return "Its largest channel, %s, uses most of its memory for %s"
        .formatted(largest.context.spec().name(), largest.content.advice);
  }

  @Override
  public void release() {
    deferred.release();
    count(0);
  }
}
