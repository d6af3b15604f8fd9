package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I5_WITHHELD;
import static io.herald.multijvm.faults.history.Invariant.I6_TIMELY;

import io.herald.cluster.runtime.NodeClock;
import java.util.List;

/** I5 and I6: when a message must not be delivered, and when it must be. */
final class Timeliness {
  private final ChannelHistory channel;
  private final TopicHistory topic;
  private final History history;
  private final Limits limits;
  private final Violations violations;

  Timeliness(ChannelHistory channel, Limits limits, Violations violations) {
    this.channel = channel;
    this.topic = channel.topic;
    this.history = topic.history;
    this.limits = limits;
    this.violations = violations;
  }

  /** Delays, pauses and TTLs prevent delivery. */
  void checkWithheld() {
    for (Receipt receipt : channel.receipts) {
      Send send = receipt.message.publish;
      long at = receipt.receivedAt;
      if (send.dueAt - at > limits.inexactMillis()) {
        violations.add(I6_TIMELY, (send.dueAt - at) + " ms early: " + receipt + "; " + send);
      }
      if (!channel.isPaused.mayBe(
              false, Math.min(topic.history.knownAt(at), receipt.sentAfter()), at)
          || !(topic.isPaused.mayBe(false, send.begin, at)
              || channel.mayReplayDiscarded(receipt.message, at))) {
        violations.add(I5_WITHHELD, "delivered during a pause: " + receipt);
      }
      String ttl = topic.settings.constant("ttl", send.begin, at);
      if (!ttl.isEmpty() && receipt.isOriginal() && send.isOk()) {
        checkNotExpired(receipt, Settings.millis(ttl));
      }
    }
  }

  private void checkNotExpired(Receipt receipt, long ttl) {
    Send send = receipt.message.publish;
    long at = receipt.receivedAt;
    long sent = receipt.previous == null ? receipt.sentAfter() : receipt.previous.receivedAt;
    long expiry = send.end() + send.delayMillis() + ttl;
    long late = limits.late().toMillis();
    // A skewed clock may have dated the message, and a paused channel expires nothing.
    long ttlAgo = sent - late - Math.min(ttl, NodeClock.ERROR_MAX.toMillis());
    long calm = limits.clocksApart().isZero() ? sent - late : ttlAgo;
    if (channel.mayBeOrdered(ttlAgo - ttl, at)) {
      calm = ttlAgo - ttl; // if a start made it withhold messages, the others' TTL began again
    }
    if (sent > expiry + late
        && !history.isDisrupted(topic, calm, at)
        && !channel.isPaused.mayBe(true, ttlAgo, at)) {
      violations.add(I5_WITHHELD, "expired " + (sent - expiry) + " ms ago: " + receipt);
    }
  }

  /**
   * While consumers keep up, deferred and timed-out messages are late only if a fault excuses it.
   */
  void checkNotLate() {
    if (channel.mayBeOrdered(history.now(), history.now())) {
      return;
    }
    for (Receipt receipt : channel.receipts) {
      Send send = receipt.message.publish;
      List<Receipt> same = channel.receiptsOf(receipt.message);
      long at = receipt.receivedAt;
      if (send.dueAt != 0 && same.get(0) == receipt && !receipt.message.isDoubtful) {
        long due = Math.max(Math.max(send.dueAt, send.begin), channel.sessions.get(0).openedAt);
        if (at > latest(due, at)) {
          violations.add(I6_TIMELY, (at - send.dueAt) + " ms late: " + receipt + "; " + send);
        }
      }
      if (receipt.releasedAt == Long.MAX_VALUE) {
        checkTimesOut(receipt, same);
      }
    }
  }

  private void checkTimesOut(Receipt inFlight, List<Receipt> same) {
    int next = same.indexOf(inFlight) + 1;
    long until =
        Math.min(
            inFlight.session.closedAt,
            next < same.size() ? same.get(next).receivedAt : history.now());
    long from = inFlight.sentAfter() - limits.recovery().toMillis();
    if (until > latest(inFlight.saidAt + inFlight.session.timeoutMillis, until)
        && channel.isUndisturbed(from, until)
        && channel.isOnlyConsumer(inFlight.session, inFlight.saidAt, until, limits)
        && channel.isOwed(inFlight.message, until - 1, until - 1)) {
      violations.add(I6_TIMELY, "did not time out until " + until + ": " + inFlight);
    }
  }

  /**
   * The deadline for a message that arrived at {@code receivedAt}. Messages due soon after a fault
   * may also wait for the backlog that it caused.
   */
  private long latest(long due, long receivedAt) {
    long latest = due + limits.late().plus(limits.clocksApart()).toMillis();
    long recovery = limits.recovery().toMillis();
    for (FaultWindow window : history.windows()) {
      if (window.isHealed() && window.touches(due - recovery, receivedAt)) {
        latest = Math.max(latest, window.healedAt() + recovery);
      }
    }
    return latest;
  }
}
