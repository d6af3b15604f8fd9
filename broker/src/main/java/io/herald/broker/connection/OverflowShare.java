package io.herald.broker.connection;

/**
 * The share of deliveries that low-priority messages get while normal messages are waiting. Each
 * normal delivery earns credit for the overflow partition. Once there is enough credit, the
 * overflow gets a <em>turn</em>: a part of the ready count, until the credit is spent. This works
 * even with a ready count of one.
 *
 * <p>Not thread-safe.
 */
final class OverflowShare {
  private static final int ALL = 100;

  private int percent; // 0 to 99
  private long credit; // a low-priority message costs ALL - percent
  private int turn; // the ready count of the current turn; 0 = none

  void percent(int ofDeliveries) {
    percent = ofDeliveries;
  }

  /** The part of the ready count that low-priority messages get now. */
  int readyCount(int ofConsumer) {
    return Math.min(turn, ofConsumer);
  }

  /** Starts a turn of {@code count} messages, regardless of the credit. */
  void grant(int count) {
    turn = count;
    credit = cost(count);
  }

  /** Counts normal messages that were delivered while messages of both priorities waited. */
  void earn(int count, int readyCount) {
    int quota = Math.max(1, (int) ((long) readyCount * percent / ALL));
    credit = Math.min(credit + (long) count * percent, 2 * cost(quota));
    if (turn == 0 && credit >= cost(quota)) {
      turn = quota;
    }
  }

  /**
   * Counts delivered low-priority messages.
   *
   * @param isSpare whether no normal message was waiting, in which case the credit does not go
   *     below zero
   */
  void spend(int count, boolean isSpare, int readyCount) {
    credit = Math.max(credit - cost(count), isSpare ? 0 : -cost(readyCount));
    if (credit < cost(1)) {
      turn = 0;
    }
  }

  /** Ends the current turn, because the overflow partition is not using it. */
  void forfeit() {
    if (turn > 0) {
      grant(0);
    }
  }

  private long cost(int count) {
    return (long) count * (ALL - percent);
  }
}
