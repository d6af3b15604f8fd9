package io.herald.multijvm.faults.history;

/**
 * One PUB, DPUB or MPUB: messages {@code firstId} to {@code firstId + count - 1}. Its outcome is
 * unknown until a response arrives.
 */
public final class Send {
  /** What the publisher knows. */
  public enum Outcome {
    /** No response, or an inconclusive error: it may have been stored, but at most once. */
    UNKNOWN,
    /** OK: it is stored. */
    OK,
    /** Any other error frame: it is not stored. */
    FAILED
  }

  private final long firstId;
  private final int count;
  private final String topic;
  private final long dueAt;
  private final String key;
  private final long invokedAt;
  private volatile Outcome outcome = Outcome.UNKNOWN;
  private volatile long endedAt = Long.MAX_VALUE;

  Send(long firstId, int count, String topic, long dueAt, String key, long invokedAt) {
    this.firstId = firstId;
    this.count = count;
    this.topic = topic;
    this.dueAt = dueAt;
    this.key = key;
    this.invokedAt = invokedAt;
  }

  void end(Outcome how, long now) {
    endedAt = now;
    outcome = how;
  }

  public long firstId() {
    return firstId;
  }

  /** The first ID after its messages. */
  public long endId() {
    return firstId + count;
  }

  /** How many messages it carries. */
  public int count() {
    return count;
  }

  public String topic() {
    return topic;
  }

  /** The earliest delivery time in epoch milliseconds; 0 for immediate delivery. */
  public long dueAt() {
    return dueAt;
  }

  /** Its ordering key; empty if it has none. */
  String key() {
    return key;
  }

  /** The time just before it was sent, in epoch milliseconds. */
  public long invokedAt() {
    return invokedAt;
  }

  /** When its response arrived or it was abandoned; the maximum value until then. */
  public long endedAt() {
    return endedAt;
  }

  public Outcome outcome() {
    return outcome;
  }

  public boolean isAcknowledged() {
    return outcome == Outcome.OK;
  }

  @Override
  public String toString() {
    String ids = StampedMessage.text(firstId) + (count > 1 ? "+" + (count - 1) : "");
    return outcome + " " + ids + " to " + topic + " at " + invokedAt;
  }
}
