package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I6_TIMELY;

/** I6: a deferred message is never early, and is late only if a fault excuses it. */
final class Timeliness {
  private final History history;
  private final Limits limits;
  private final Violations violations;

  Timeliness(History history, Limits limits, Violations violations) {
    this.history = history;
    this.limits = limits;
    this.violations = violations;
  }

  void check() {
    for (ChannelHistory channel : history.channels()) {
      channel.receipts().values().forEach(same -> checkFirst(same.get(0), channel));
    }
  }

  private void checkFirst(Receipt first, ChannelHistory channel) {
    Send send = history.sendOf(first.id());
    if (send.dueAt() == 0) {
      return;
    }
    long early = send.dueAt() - first.receivedAt();
    if (early > limits.inexactMillis()) {
      violations.add(I6_TIMELY, early + " ms early: " + first + "; " + send);
    }
    if (channel.isOwed(send)
        && !channel.isOrdered
        && !history.isDoubtful(send)
        && first.receivedAt() > latest(send, channel, first.receivedAt())) {
      violations.add(I6_TIMELY, -early + " ms late: " + first + "; " + send);
    }
  }

  /**
   * The deadline for a message that arrived at {@code receivedAt}. Messages due soon after a fault
   * may also wait for the backlog that it caused.
   */
  private long latest(Send send, ChannelHistory channel, long receivedAt) {
    long due = Math.max(Math.max(send.dueAt(), send.invokedAt()), channel.consumedFrom());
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
