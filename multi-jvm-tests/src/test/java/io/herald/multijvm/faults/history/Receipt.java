package io.herald.multijvm.faults.history;

/** One delivery of a message to a consumer, and the consumer's reply. */
public final class Receipt {
  /** The consumer's latest reply. */
  public enum State {
    /** Nothing, or TOUCH. */
    HELD,
    /** FIN. */
    FINISHED,
    /** REQ. */
    REQUEUED,
    /** FIN, REQ or TOUCH was rejected, because the message had timed out. */
    REFUSED
  }

  private final ConsumerSession session;
  private final long id;
  private final String messageId;
  private final int attempt;
  private final long receivedAt;
  private volatile State state = State.HELD;
  private volatile long saidAt;
  private volatile long notBefore;
  private volatile long finishedAt = Long.MAX_VALUE;

  Receipt(ConsumerSession session, long id, String messageId, int attempt, long receivedAt) {
    this.session = session;
    this.id = id;
    this.messageId = messageId;
    this.attempt = attempt;
    this.receivedAt = receivedAt;
    this.saidAt = receivedAt;
  }

  void say(State what, long now, long delayMillis) {
    state = what;
    finishedAt = what == State.FINISHED ? now : finishedAt;
    saidAt = now;
    notBefore = now + delayMillis;
  }

  public ConsumerSession session() {
    return session;
  }

  /** The ID of the {@link StampedMessage}. */
  public long id() {
    return id;
  }

  /** The broker's message ID. A second ID means that the message was stored twice. */
  public String messageId() {
    return messageId;
  }

  public int attempt() {
    return attempt;
  }

  /** The delivery time in epoch milliseconds. */
  public long receivedAt() {
    return receivedAt;
  }

  long finishedAt() {
    return finishedAt;
  }

  public State state() {
    return state;
  }

  /** The time just before FIN, REQ or TOUCH was sent, or the delivery time if none was. */
  long saidAt() {
    return saidAt;
  }

  /** The earliest time at which a requeued message may be redelivered. */
  long notBefore() {
    return notBefore;
  }

  @Override
  public String toString() {
    return StampedMessage.text(id)
        + " attempt "
        + attempt
        + " to consumer "
        + session.number()
        + " at "
        + receivedAt
        + ", "
        + state
        + " at "
        + saidAt;
  }
}
