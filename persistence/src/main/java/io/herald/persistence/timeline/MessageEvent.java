package io.herald.persistence.timeline;

/** The traced lifecycle events of a message in a channel. */
public enum MessageEvent {
  /** It was sent to a client. */
  DELIVERED(1),
  /** The client finished it. */
  FINISHED(2),
  /** The client requeued it, with or without a delay. */
  REQUEUED(3),
  /** The client did not finish it in time. */
  TIMED_OUT(4),
  /** The client disconnected before finishing the message. */
  CLIENT_LEFT(5),
  /** It exceeded the topic's TTL and was not delivered. */
  EXPIRED(6),
  /** It reached the maximum number of attempts and was moved to the dead-letter topic. */
  DEAD_LETTERED(7);

  private final int code;

  MessageEvent(int code) {
    this.code = code;
  }

  int code() {
    return code;
  }

  static MessageEvent of(long code) {
    for (MessageEvent each : values()) {
      if (each.code == code) {
        return each;
      }
    }
    throw new IllegalArgumentException("unknown message event " + code);
  }
}
