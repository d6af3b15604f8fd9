package io.herald.broker.channel;

import static io.herald.broker.stats.Count.ACTIVE_KEYS;
import static io.herald.broker.stats.Count.BLOCKED_DEPTH;
import static io.herald.broker.stats.Count.BLOCKED_KEYS;
import static io.herald.broker.stats.Count.ORDER_LIMIT;
import static io.herald.broker.stats.Count.UNKEYED;
import static io.herald.broker.stats.Count.WAITING_FOR_KEY;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.Ordering;
import io.herald.broker.read.ChannelReader;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Counts;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageId;
import java.time.Duration;
import java.util.Arrays;

/**
 * Publishes the ordering gauges of a channel, and logs when keys are blocked or the channel reaches
 * its read-ahead limit. Runs in its {@link Channel}.
 */
final class OrderingMonitor {
  private static final int KEY_LENGTH_MAX = 100;
  private static final Duration QUIET = Duration.ofMinutes(1);

  private static final String AT_LIMIT =
      "{}: too many messages are waiting for their keys, so the channel has stopped reading and"
          + " other keys are delayed too. The longest queue is behind message {}{}."
          + " List the keys with \"herald channel keys {} {}\"";

  private static final String BLOCKED =
      "{}: message {}{} has failed, and blocks the messages behind it."
          + " List the blocked keys with \"herald channel keys {} {}\","
          + " and retry or skip their messages with \"herald channel unblock\"";

  /** Limits log lines for the whole node, in addition to the limit for each channel. */
  private static final LogLimit NODE_LIMIT = new LogLimit(10, QUIET);

  private final ChannelContext context;
  private final ChannelReader reader;
  private final LedgerView view;
  private final ChannelStats channel;
  private final Counts stats;
  private final long earlierUnkeyed; // messages without a key, counted before passivation
  private final LogLimit limitLog = new LogLimit(QUIET);
  private final LogLimit blockedLog = new LogLimit(QUIET);
  private Ordering published; // null until the first update

  OrderingMonitor(
      ChannelContext context, ChannelLedger ledger, ChannelReader reader, ChannelStats channel) {
    this.reader = reader;
    this.context = context;
    this.view = ledger.view();
    this.channel = channel;
    this.stats = channel.partition(context.spec().partition().index());
    this.earlierUnkeyed = stats.value(UNKEYED);
  }

  void update(long depth) {
    stats.set(BLOCKED_DEPTH, view.blockedDepth(depth));
    stats.set(UNKEYED, earlierUnkeyed + view.unkeyedCount());
    Ordering now = view.ordering();
    if (!now.equals(published)) {
      published = now;
      publish(now);
    }
  }

  private void publish(Ordering now) {
    boolean isNewlyAtLimit = now.isLimitReached() && stats.value(ORDER_LIMIT) == 0;
    boolean isNewlyBlocked = now.blockedKeys() > stats.value(BLOCKED_KEYS);
    stats.set(ACTIVE_KEYS, now.activeKeys());
    stats.set(WAITING_FOR_KEY, now.waitingForKey());
    stats.set(BLOCKED_KEYS, now.blockedKeys());
    stats.set(ORDER_LIMIT, now.isLimitReached() ? 1 : 0);
    if (isNewlyAtLimit && mayLog(limitLog)) {
      view.longestQueue().ifPresent(queue -> warn(queue.activeOffset(), AT_LIMIT));
    }
    if (isNewlyBlocked && mayLog(blockedLog)) {
      Arrays.stream(view.blocked(1)).forEach(offset -> warn(offset, BLOCKED));
    }
  }

  private static boolean mayLog(LogLimit own) {
    long now = NodeClock.monotonicNanos();
    return own.allows(now) && NODE_LIMIT.allows(now);
  }

  /** Reads a message to find its key, of which only the hash is in memory, and logs a warning. */
  private void warn(long offset, String format) {
    reader.first(offset, (found, batch, failure) -> warn(offset, format, batch));
  }

  /** Logs the warning, without the key if {@code batch} is null. */
  private void warn(long offset, String format, MessageBatch batch) {
    ChannelSpec spec = context.spec();
    boolean isRead = batch != null && batch.contains(offset);
    String key = isRead ? OrderingKeys.of(channel.orderBy()).text(batch, offset) : "";
    context
        .log()
        .warn(
            format,
            spec,
            MessageId.toString(MessageId.of(spec.partition().index(), offset)),
            key.isEmpty() ? "" : " with key \"" + Printable.of(key, KEY_LENGTH_MAX) + "\"",
            spec.partition().topic(),
            spec.name());
  }
}
