package io.herald.broker.delivery;

import io.herald.broker.delivery.Losses.Blame;

/**
 * Compares one consumer's answers (FIN and REQ) with its deliveries, to find what has caused a
 * timeout or disconnect. Clients pass messages to their handlers in the order of delivery, and keep
 * a message that has timed out. Such an <em>overdue</em> message can thus hold up later ones.
 *
 * <p>Deliveries are ordered by their sequence number, which may wrap around, and then by offset.
 */
final class Answers {
  private static final long NO_BLOCKER = -1;
  private static final long UNKNOWN_BLOCKER = -2;

  /** Whether the connection has unanswered deliveries from other partitions. */
  boolean isBusyElsewhere;

  private int sequence; // of the latest delivery
  private int answeredSequence; // with the next field, the latest delivery that was answered
  private long answeredOffset;
  private int overdue; // deliveries that have timed out and are unanswered
  private long blocker = NO_BLOCKER; // the overdue message that may occupy the last free handler
  private int blockedTo; // the latest delivery that has timed out behind the blocker
  private int quietFrom; // the latest delivery when the blocker appeared, or at a later answer

  /** Numbers a delivery of one message, or of several consecutive ones. */
  int delivered() {
    return ++sequence;
  }

  /** Whether an answer for a message in flight cannot belong to an earlier delivery of it. */
  boolean isUnambiguous(int losses) {
    return overdue == 0 || Losses.timeouts(losses) == 0;
  }

  boolean isAnyOverdue() {
    return overdue > 0;
  }

  /** Records that another consumer has finished a message that this one will still answer. */
  void withdrawn() {
    overdue++;
    blocker = UNKNOWN_BLOCKER; // its handler may still be running the message
    blockedTo = sequence;
  }

  /** Records an answer for a message in flight. */
  void answered(int delivery, long offset, int losses) {
    quietFrom = sequence;
    if (isUnambiguous(losses) && !isOvertaken(delivery, offset)) {
      answeredSequence = delivery;
      answeredOffset = offset;
      blocker = delivery - blockedTo > 0 ? NO_BLOCKER : blocker;
    }
  }

  /** Records an answer for a message that is no longer in flight. */
  void answeredLate() {
    quietFrom = sequence;
    overdue = Math.max(0, overdue - 1);
    blocker = overdue == 0 ? NO_BLOCKER : blocker;
  }

  private boolean isOvertaken(int delivery, long offset) {
    return answeredSequence == delivery ? answeredOffset > offset : answeredSequence - delivery > 0;
  }

  /** Whether a new delivery may have to wait behind overdue ones. */
  boolean isBehind() {
    return blocker != NO_BLOCKER;
  }

  /** Records a timeout; {@code inFlight} includes this message. */
  Blame timedOut(int delivery, long offset, int inFlight) {
    overdue++;
    if (isOvertaken(delivery, offset)) {
      return Blame.OWN;
    }
    boolean isAlone = inFlight == 1 && !isBusyElsewhere && (!isBehind() || blocker == offset);
    if (!isBehind()) {
      blocker = isAlone ? offset : UNKNOWN_BLOCKER;
      blockedTo = delivery;
      quietFrom = sequence;
    }
    blockedTo = delivery - blockedTo > 0 ? delivery : blockedTo;
    return isAlone ? Blame.ALONE : delivery - quietFrom > 0 ? Blame.CONSUMER : Blame.SHARED;
  }

  /** Judges a disconnect. An overdue message may still have been running, and have caused it. */
  Blame disconnected(long offset, int inFlight) {
    boolean isAlone = inFlight == 1 && !isBusyElsewhere && (overdue == 0 || blocker == offset);
    return isAlone ? Blame.ALONE : Blame.SHARED;
  }
}
