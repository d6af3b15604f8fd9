package io.herald.multijvm.faults.history;

import io.herald.protocol.message.MessageId;

/** One delivery of a message to a consumer, and the consumer's reply. */
public final class Receipt {
  /** The consumer's latest reply. */
  enum State {
    IN_FLIGHT,
    TOUCHED,
    FINISHED,
    REQUEUED,
    /** FIN, REQ or TOUCH was rejected, because the message was no longer in flight. */
    REJECTED
  }

  public final Message message;

  /** The broker's message ID. */
  public final long id;

  /** How often this consumer has received this ID, including this time. */
  public final int count;

  final ConsumerSession session;
  final int attempt;
  public final long receivedAt;

  /** Its index among the deliveries of its channel. */
  final int position;

  /** What the same consumer received with this ID before; null if nothing. */
  final Receipt previous;

  volatile State state = State.IN_FLIGHT;

  /** The time just before its latest reply was sent, or the delivery time if none was. */
  volatile long saidAt;

  /** The time just before FIN was sent, even if that was rejected; the maximum value if never. */
  volatile long finishedAt = Long.MAX_VALUE;

  /** The same for FIN or REQ. */
  volatile long releasedAt = Long.MAX_VALUE;

  /** The earliest time at which a requeued message may be redelivered. */
  volatile long requeuedUntil;

  /** Whether the consumer has asked to dead-letter it, or has given a reason for its failure. */
  volatile boolean isReportedDead;

  /** Whether the consumer has given it back without failing it. */
  volatile boolean isPostponed;

  Receipt(
      ConsumerSession session,
      Message message,
      long id,
      int attempt,
      long receivedAt,
      Receipt previous) {
    this.session = session;
    this.message = message;
    this.id = id;
    this.attempt = attempt;
    this.receivedAt = receivedAt;
    this.previous = previous;
    this.count = previous == null ? 1 : previous.count + 1;
    this.saidAt = receivedAt;
    this.position = session.channel.receipts.size();
  }

  void say(State what, long now) {
    saidAt = now;
    if (what == State.FINISHED) {
      finishedAt = now;
    }
    if (what != State.TOUCHED) {
      releasedAt = Math.min(releasedAt, now);
    }
    state = what;
  }

  /** The broker's message ID as on the wire. */
  public String messageId() {
    return MessageId.toString(id);
  }

  /** Whether its consumer has requeued it as a failure. */
  boolean hasFailed() {
    return state == State.REQUEUED && !isPostponed;
  }

  boolean hasFin() {
    return finishedAt != Long.MAX_VALUE;
  }

  /** Whether it is not a redriven or replayed copy. */
  boolean isOriginal() {
    return id == message.id;
  }

  /** The earliest time at which it can have been sent, since its time in buffers is unknown. */
  long sentAfter() {
    return Math.max(session.openedAt, Math.max(message.publish.begin, message.publish.dueAt));
  }

  /**
   * The earliest time at which it can time out.
   *
   * @param start when its timeout began at the earliest: when it was sent or touched
   * @param until the end of the period whose settings may apply
   */
  long timesOutAfter(long start, long until) {
    Settings settings = session.channel.settings;
    long sent = sentAfter();
    long timeout = session.timeoutMillis;
    if (!session.hasOwnTimeout) {
      Settings flags = session.channel.topic.history.nodeSettings;
      long inherited = flags.shortest("msg-timeout", timeout, sent, until);
      timeout = settings.shortest("msg-timeout", inherited, sent, until);
    }
    long cap = settings.shortest("max-msg-timeout", Integer.MAX_VALUE, sent, until);
    return Math.min(start + timeout, sent + cap);
  }

  @Override
  public String toString() {
    return message
        + " as "
        + messageId()
        + " attempt "
        + attempt
        + " to "
        + session
        + " at "
        + receivedAt
        + ", "
        + state
        + " at "
        + saidAt;
  }
}
