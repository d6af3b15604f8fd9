package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I3_SETTLED;
import static io.herald.multijvm.faults.history.Invariant.I6_TIMELY;

import io.herald.multijvm.faults.history.Receipt.State;
import java.util.List;

/**
 * I3, and the attempts of I6: when a message may come to a channel again. Without a fault nearby
 * only after a requeue, a timeout, the end of the connection that held it, or when its partition
 * goes to another node in good order, which keeps all but who held what. A fault undoes at most
 * what was heard shortly before it began. What a node has not heard yet ({@link Echoes}) may cross
 * a timeout or a move.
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

  /** Those of them whose FIN the channel had heard. */
  long forgotten() {
    return forgotten;
  }

  private void checkAgain(Receipt before, Receipt again) {
    if (isOldNews(before, again)) {
      return;
    }
    if (before.state() == State.FINISHED) {
      duplicates++;
      forgotten += echoes.heardAt(before) <= again.receivedAt() ? 1 : 0;
      if (isSettled(before, again) && !mayHaveCrossed(before, again)) {
        violations.add(I3_SETTLED, "came again after FIN: " + before + "; then " + again);
      }
    } else if (isUpset(before.receivedAt() - settleMillis(), again.receivedAt())) {
      return; // What was said about it may have been undone.
    } else if (isStillHeld(before, again) && !mayHaveCrossed(before, again)) {
      violations.add(I3_SETTLED, "came again while held: " + before + "; then " + again);
    } else if (isTooEarly(before, again) && !mayHaveCrossed(before, again)) {
      violations.add(I6_TIMELY, "came again too early: " + before + "; then " + again);
    } else if (again.attempt() <= before.attempt()) {
      violations.add(I6_TIMELY, "attempts do not rise: " + before + "; then " + again);
    }
  }

  /** A consumer that found a delivery in its buffer after the broker had given it to another. */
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
   * The message may have timed out, or its partition moved, before the answer was heard. No refusal
   * tells of that if the same consumer has it again by then: the answer counts for that delivery.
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

  /** Where nothing is published, there is no echo; a node that is not stuck has gone on anyway. */
  private long atTheLatest(long echo, Receipt receipt) {
    return Math.min(echo, receipt.saidAt() + limits.late().toMillis());
  }

  /** Nobody knows how long a delivery has waited in buffers; it was not sent before this time. */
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

  /** The broker knows that it is held; had it timed out before TOUCH, a refusal would have come. */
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
