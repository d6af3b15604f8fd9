package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I3_SETTLED;
import static io.herald.multijvm.faults.history.Invariant.I6_TIMELY;

import io.herald.multijvm.faults.history.Receipt.State;
import java.util.List;

/**
 * Checks when a message may be redelivered (I3, and the attempt counts of I6). Outside a fault,
 * that requires a requeue, a timeout, a closed connection, or a graceful partition handoff, which
 * preserves everything but the in-flight assignments. A fault may only undo replies processed
 * shortly before it started. A reply that the node has not processed yet ({@link Echoes}) may race
 * with a timeout or a move.
 */
final class Redeliveries {
  private final History history;
  private final Limits limits;
  private final Violations violations;
  private final Echoes echoes;
  private long deliveries;
  private long duplicates;
  private long forgotten;

  Redeliveries(History history, Limits limits, Violations violations) {
    this.history = history;
    this.limits = limits;
    this.violations = violations;
    this.echoes = new Echoes(history);
  }

  void check() {
    for (ChannelHistory channel : history.channels()) {
      for (List<Receipt> same : channel.receipts().values()) {
        deliveries += same.size();
        for (int i = 1; i < same.size(); i++) {
          checkAgain(same.get(i - 1), same.get(i));
        }
      }
    }
    if (forgotten > limits.duplicateShare() * deliveries) {
      violations.add(
          I3_SETTLED, forgotten + " of " + deliveries + " deliveries were of finished messages");
    }
  }

  /** Deliveries of messages for which FIN had been sent. */
  long duplicates() {
    return duplicates;
  }

  /** The duplicates whose FIN the channel had processed. */
  long forgotten() {
    return forgotten;
  }

  private void checkAgain(Receipt before, Receipt again) {
    if (isOldNews(before, again) || history.isDoubtful(history.sendOf(again.id()))) {
      return;
    }
    if (before.state() == State.FINISHED) {
      duplicates++;
      forgotten += echoes.heardAt(before) <= again.receivedAt() ? 1 : 0;
      if (isSettled(before, again) && !mayHaveCrossed(before, again)) {
        violations.add(I3_SETTLED, "came again after FIN: " + before + "; then " + again);
      }
    } else if (isUpset(before.receivedAt() - settleMillis(), again.receivedAt())) {
      return; // The consumer's reply may have been undone.
    } else if (isStillHeld(before, again) && !mayHaveCrossed(before, again)) {
      violations.add(I3_SETTLED, "came again while held: " + before + "; then " + again);
    } else if (isTooEarly(before, again) && !mayHaveCrossed(before, again)) {
      violations.add(I6_TIMELY, "came again too early: " + before + "; then " + again);
    } else if (again.attempt() <= before.attempt()) {
      violations.add(I6_TIMELY, "attempts do not rise: " + before + "; then " + again);
    }
  }

  /**
   * Whether a consumer read a buffered delivery after the broker had already redelivered it to
   * another.
   */
  private static boolean isOldNews(Receipt before, Receipt again) {
    return again.attempt() < before.attempt()
        && again.session() != before.session()
        && again.session().openedAt() <= before.receivedAt();
  }

  /** The broker read the FIN, and nothing happened until it was durable. */
  private boolean isSettled(Receipt finished, Receipt again) {
    long durableAt = echoes.after(heardAt(finished) + settleMillis(), finished);
    long until = Math.min(atTheLatest(durableAt, finished), again.receivedAt() + settleMillis());
    return finished.session().closedAt() > until
        && !isUpset(finished.saidAt() - settleMillis(), until);
  }

  /**
   * The message may have timed out, or its partition may have moved, before the reply was
   * processed. If the same consumer holds it again by then, there is no error, because the reply
   * applies to the new delivery.
   */
  private boolean mayHaveCrossed(Receipt before, Receipt again) {
    long heardAt = heardAt(before);
    long timeoutAt = sentAfter(before) + before.session().messageTimeout().toMillis();
    return isHandedOver(before, Math.min(heardAt, again.receivedAt()))
        || (again.receivedAt() < heardAt
            && again.receivedAt() + limits.inexactMillis() >= timeoutAt);
  }

  private long heardAt(Receipt receipt) {
    return atTheLatest(echoes.heardAt(receipt), receipt);
  }

  /** Without publishes there is no echo, but a node that is not stuck has still made progress. */
  private long atTheLatest(long echo, Receipt receipt) {
    return Math.min(echo, receipt.saidAt() + limits.late().toMillis());
  }

  /**
   * The earliest time at which the delivery can have been sent, since its time in buffers is
   * unknown.
   */
  private long sentAfter(Receipt receipt) {
    Send send = history.sendOf(receipt.id());
    return Math.max(receipt.session().openedAt(), Math.max(send.invokedAt(), send.dueAt()));
  }

  private boolean isHandedOver(Receipt receipt, long until) {
    return history.isHandedOver(receipt.session().channel().topic(), sentAfter(receipt), until);
  }

  private boolean isUpset(long from, long to) {
    return history.isFaulty(from, to) || history.isTroubled(from, to);
  }

  /**
   * The broker knows that it is in flight; if it had timed out before TOUCH, there would have been
   * an error.
   */
  private boolean isStillHeld(Receipt before, Receipt again) {
    long time = again.receivedAt();
    long timeoutAt = before.saidAt() + before.session().messageTimeout().toMillis();
    return before.state() == State.HELD
        && !isHandedOver(before, time)
        && before.session().closedAt() > time
        && time + limits.inexactMillis() < timeoutAt;
  }

  private boolean isTooEarly(Receipt before, Receipt again) {
    return before.state() == State.REQUEUED
        && again.receivedAt() + limits.inexactMillis() < before.notBefore()
        && before.session().closedAt() > again.receivedAt();
  }

  private long settleMillis() {
    return limits.settle().toMillis();
  }
}
