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

  private int percent; // the low-priority share of deliveries, 0 to 99
  private long credit; // a normal delivery adds percent; a low-priority one costs ALL - percent
  private int turn; // ready count currently granted to the overflow partition; 0 = none

  void percent(int ofDeliveries) {
    percent = ofDeliveries;
  }

  /** The part of the consumer's ready count that low-priority messages get now. */
  int readyCount(int ofConsumer) {
    return Math.min(turn, ofConsumer);
  }

  /** Grants this ready count to the overflow partition, even if it has not earned enough credit. */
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

  /** Counts low-priority deliveries. {@code isSpare} means that no normal message was waiting. */
  void spend(int count, boolean isSpare, int readyCount) {
    credit = Math.max(credit - cost(count), isSpare ? 0 : -cost(readyCount));
    if (credit < cost(1)) {
      turn = 0;
    }
  }

  /** Takes back the ready count granted to the overflow partition, which is not using it. */
  void forfeit() {
    if (turn > 0) {
      grant(0);
    }
  }

  private long cost(int count) {
    return (long) count * (ALL - percent);
  }
}
