package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I3_SETTLED;
import static io.herald.multijvm.faults.history.Invariant.I6_TIMELY;

import io.herald.multijvm.faults.history.Receipt.State;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Checks when a message may be redelivered (I3, and the attempt counts of I6). Outside a fault,
 * that requires a requeue, a timeout, a closed connection, an administrative request, or a graceful
 * partition handoff, which loses the in-flight assignments and the latest attempts. A fault may
 * only undo replies processed shortly before it started. A reply that the node has not processed
 * yet ({@link Echoes}) may race with a timeout or a move.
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

  void check(ChannelHistory channel) {
    deliveries += channel.receipts.size();
    for (Message message : channel.topic.messages) {
      List<Receipt> same = message.isDoubtful ? List.of() : channel.receiptsOf(message);
      for (int i = 1; i < same.size(); i++) {
        Receipt before = same.get(i - 1);
        Receipt again = same.get(i);
        if (before.id == again.id) {
          checkAgain(channel, before, again);
        } else {
          checkCopy(channel, before, again);
        }
        checkMaxAttempts(channel, again);
      }
    }
  }

  /** Even in a fault, few FINs may be undone. */
  void checkShare() {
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

  private void checkAgain(ChannelHistory channel, Receipt before, Receipt again) {
    if (isOldNews(before, again) || channel.isInterrupted(before.sentAfter(), again.receivedAt)) {
      return;
    }
    if (before.state == State.FINISHED) {
      duplicates++;
      forgotten += echoes.heardAt(before) <= again.receivedAt ? 1 : 0;
      if (isSettled(before, again) && !mayHaveCrossed(before, again)) {
        add(I3_SETTLED, "came again after FIN", before, again);
      }
    } else if (history.isUpset(before.receivedAt - settleMillis(), again.receivedAt)) {
      if (before.state == State.REQUEUED
          && again.attempt < before.attempt
          && isSettled(before, again)) {
        add(I6_TIMELY, "a fault undid an old attempt", before, again);
      } else if (isTooEarly(before, again)
          && isSettled(before, again)
          && !mayHaveCrossed(before, again)) {
        add(I6_TIMELY, "a fault shortened an old delay", before, again);
      }
    } else if (isStillInFlight(before, again) && !mayHaveCrossed(before, again)) {
      add(I3_SETTLED, "came again while in flight", before, again);
    } else if (isTooEarly(before, again) && !mayHaveCrossed(before, again)) {
      add(I6_TIMELY, "came again too early", before, again);
    } else if (skipsRetryDelay(before, again)) {
      add(I6_TIMELY, "came again before its retry delay", before, again);
    } else {
      checkAttempt(channel, before, again);
    }
  }

  /**
   * Attempts count failures, but any redelivery is at least the second, and a client may be shown
   * at most five. A message repeats its last attempt if its dead letter is rejected, and may after
   * a move.
   */
  private void checkAttempt(ChannelHistory channel, Receipt before, Receipt again) {
    long at = again.receivedAt;
    boolean mayBeCapped =
        Math.max(before.attempt, again.attempt) >= 5
            && !channel.settings.isUnset("max-attempts", before.sentAfter(), at);
    if (isHandedOver(before, at) || mayBeCapped) {
      return;
    }
    boolean mustRise = before.attempt == 1 || (before.attempt > 2 && before.hasFailed());
    boolean wasAnswered = before.state == State.REQUEUED && !mayHaveCrossed(before, again);
    if (again.attempt < before.attempt + (mustRise && wasAnswered ? 1 : 0)
        && !channel.mayBeDeadLetter(again.message, at)) {
      add(I6_TIMELY, "attempts do not rise", before, again);
    } else if (wasAnswered
        && again.attempt > Math.max(2, before.attempt + (before.isPostponed ? 0 : 1))
        && before.session == again.session
        && channel.isOnlyConsumer(again.session, before.sentAfter(), at, limits)) {
      add(I6_TIMELY, "attempts are skipped", before, again);
    }
  }

  /** A dead letter is redriven once, and only if its message is unfinished. */
  private void checkCopy(ChannelHistory channel, Receipt before, Receipt again) {
    if (before.state == State.FINISHED
        && channel.isUndisturbed(before.message.publish.begin, again.receivedAt)
        && !channel.replays.mayHaveCopied(again.message, again.receivedAt)
        && isSettled(before, again)
        && !mayHaveCrossed(before, again)) {
      add(I3_SETTLED, "came again after FIN", before, again);
    } else if (SharedLosses.wereItsOnlyLosses(again, limits)) {
      add(I3_SETTLED, "was dead-lettered for shared losses", before, again);
    }
  }

  /** A message returns to its channel if a full disk rejects its dead letter. */
  private void checkMaxAttempts(ChannelHistory channel, Receipt receipt) {
    String limit =
        channel.settings.constant("max-attempts", receipt.sentAfter(), receipt.receivedAt);
    if (!limit.isEmpty()
        && Stream.iterate(receipt.previous, Objects::nonNull, each -> each.previous)
                .filter(Receipt::hasFailed)
                .count()
            >= Integer.parseInt(limit)
        && !history.wasDiskSmall
        && channel.isUndisturbed(receipt.sentAfter(), receipt.receivedAt)) {
      violations.add(I3_SETTLED, "exceeds max-attempts: " + receipt);
    }
  }

  private void add(Invariant invariant, String what, Receipt before, Receipt again) {
    violations.add(invariant, what + ": " + before + "; then " + again);
  }

  /**
   * Whether a consumer read a buffered delivery after the broker had already redelivered it to
   * another.
   */
  private static boolean isOldNews(Receipt before, Receipt again) {
    return (again.attempt < before.attempt
            || (again.attempt == before.attempt && again.attempt > 1))
        && again.session != before.session
        && again.session.openedAt <= before.receivedAt;
  }

  /** The broker read the reply, and nothing happened until it was durable. */
  private boolean isSettled(Receipt replied, Receipt again) {
    long durableAt = echoes.after(heardAt(replied) + settleMillis(), replied);
    long until = Math.min(atTheLatest(durableAt, replied), again.receivedAt + settleMillis());
    long unsafeUntil = history.wasDiskSmall ? Math.max(until, again.receivedAt) : until;
    return replied.session.brokenAt() > until
        && !history.isUpset(replied.saidAt - settleMillis(), unsafeUntil);
  }

  /**
   * The message may have timed out, or its partition may have moved, before the reply was
   * processed. If it is in flight to the same consumer again by then, there is no error, because
   * the reply applies to the new delivery.
   */
  private boolean mayHaveCrossed(Receipt before, Receipt again) {
    long heardAt = heardAt(before);
    long timeoutAt = before.timesOutAfter(before.sentAfter(), again.receivedAt);
    return isHandedOver(before, Math.min(heardAt, again.receivedAt))
        || (again.receivedAt < heardAt && again.receivedAt + limits.inexactMillis() >= timeoutAt);
  }

  private long heardAt(Receipt receipt) {
    return atTheLatest(echoes.heardAt(receipt), receipt);
  }

  /** Without publishes there is no echo, but a node that is not stuck has still made progress. */
  private long atTheLatest(long echo, Receipt receipt) {
    return Math.min(echo, receipt.saidAt + limits.late().toMillis());
  }

  private boolean isHandedOver(Receipt receipt, long until) {
    return history.isHandedOver(receipt.message.publish.topic, receipt.sentAfter(), until);
  }

  /**
   * The broker knows that it is in flight; if it had timed out before TOUCH, there would have been
   * an error.
   */
  private boolean isStillInFlight(Receipt before, Receipt again) {
    long time = again.receivedAt;
    long inFlightFrom = before.state == State.TOUCHED ? before.saidAt : before.sentAfter();
    return before.releasedAt == Long.MAX_VALUE
        && !isHandedOver(before, time)
        && before.session.closedAt > time
        && time + limits.inexactMillis() < before.timesOutAfter(inFlightFrom, time);
  }

  private boolean isTooEarly(Receipt before, Receipt again) {
    long at = again.receivedAt;
    return before.state == State.REQUEUED
        && at + limits.inexactMillis() < RetryDelays.requeuedUntil(before, at)
        && before.session.brokenAt() > at;
  }

  /** A delivery without a reply may fail when it times out or its consumer leaves. */
  private boolean skipsRetryDelay(Receipt before, Receipt again) {
    long at = again.receivedAt;
    if (before.releasedAt != Long.MAX_VALUE
        || again.attempt <= before.attempt
        || (again.attempt == 2 && !SharedLosses.isAlone(before, at))
        || before.session.brokenAt() <= at
        || before.previous != null // the reply to that delivery may have applied to this one
        || isHandedOver(before, at)) {
      return false;
    }
    long failedAt = Math.min(before.session.closedAt, before.timesOutAfter(before.sentAfter(), at));
    return at + limits.inexactMillis() < failedAt + RetryDelays.shortest(before, at);
  }

  private long settleMillis() {
    return limits.settle().toMillis();
  }
}
