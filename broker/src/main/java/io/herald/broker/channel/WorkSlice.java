package io.herald.broker.channel;

/**
 * Splits a channel's work into slices of a few milliseconds, between which {@link
 * io.herald.broker.loop.FairScheduler} can run other topics. Work is estimated instead of timed,
 * which needs no clock read per message. One unit is about the cost of parsing one byte.
 */
final class WorkSlice {
  static final int UNITS = 512 << 10;

  /** The cost of handling a message without looking at its content. */
  static final int MESSAGE_UNITS = 16;

  boolean isWaking; // a message of ChannelContext.wake is in the mailbox
  private long spent;
  private long beganAt;
  private boolean isRenewing;

  void spend(long units) {
    spent += units;
  }

  /** All units that the channel has spent. */
  long spent() {
    return spent;
  }

  boolean isOver() {
    return isOverSince(beganAt);
  }

  /** Whether a whole slice has been spent since {@link #spent} had this value. */
  boolean isOverSince(long earlier) {
    return spent - earlier >= UNITS;
  }

  /**
   * Whether the channel must now send itself a message that calls {@link #renew}. That message
   * queues behind the others in the mailbox, so a busy channel first handles those and frees their
   * batches. It is sent early, so that a channel with a short mailbox never runs out of work units.
   */
  boolean requestRenewal() {
    boolean isDue = !isRenewing && spent - beganAt >= UNITS / 8;
    isRenewing |= isDue;
    return isDue;
  }

  void renew() {
    beganAt = spent;
    isRenewing = false;
  }
}
