package io.herald.broker.delivery;

/** Why the last attempt to deliver a message failed, before it became a dead letter. */
public enum DeadLetterReason {
  TIMED_OUT("timed out"),
  REQUEUED("requeued"),
  LEFT("consumer left"),
  /** The node stopped, or the limit was set after that many attempts. */
  NOT_FINISHED("not finished");

  /** The text in dead letters. */
  final String words;

  DeadLetterReason(String words) {
    this.words = words;
  }
}
