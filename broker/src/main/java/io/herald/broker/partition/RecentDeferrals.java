package io.herald.broker.partition;

import io.herald.broker.channel.DeferredAhead;
import io.herald.broker.delivery.Limits;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.TopicName;
import java.util.List;

/** The deferred messages that a partition has stored since it started, for channels that open. */
final class RecentDeferrals {
  /** Limits the deferred messages that are tracked individually for the channels' metrics. */
  private static final int DEFERRALS_MAX = 32;

  private final DeferredAhead deferrals;
  private long longestDelayMillis;
  private long firstOffset = Long.MAX_VALUE;

  RecentDeferrals(TopicName topic) {
    deferrals = new DeferredAhead(DEFERRALS_MAX, HeapBudget.CHANNELS.of(topic));
  }

  /** The first offset that was stored since the start; Long.MAX_VALUE if there is none. */
  long firstOffset() {
    return firstOffset;
  }

  void add(MessageBatch batch) {
    firstOffset = Math.min(firstOffset, batch.baseOffset());
    if (batch.deferrals().size() > 0 && batch.metadata().audience().isEmpty()) {
      deferrals.add(batch.deferrals(), NodeClock.millis());
      long delay = batch.deferrals().latestDueMillis() - batch.publishedMillis();
      longestDelayMillis = Math.max(longestDelayMillis, delay);
    }
  }

  /** Omits due times that only a wrong clock can explain. */
  List<DeferredSpan> spans() {
    long now = NodeClock.millis();
    long latest = now + Limits.plausibleDelayMillis(longestDelayMillis);
    return deferrals.spans(0, now).stream().filter(span -> span.lastDueMillis() <= latest).toList();
  }

  /** Stops tracking the messages that are due, and those below an offset. */
  void forget(long belowOffset) {
    deferrals.discard(belowOffset, NodeClock.millis());
  }

  void release() {
    deferrals.release();
  }
}
