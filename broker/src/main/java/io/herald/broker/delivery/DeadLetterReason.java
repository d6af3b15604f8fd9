package io.herald.broker.delivery;

/** Why the last delivery attempt failed before a message was dead-lettered. */
public enum DeadLetterReason {
  TIMED_OUT("timed out"),
  REQUEUED("requeued"),
  LEFT("consumer left"),
  /** The consumer finished the message, but may have reached its own attempt limit. */
  GAVE_UP("client attempt limit"),
  /** The node stopped, or the attempt limit was set after the message had already reached it. */
  NOT_FINISHED("not finished");

  /** The string that is recorded in dead letters. */
  final String words;

  DeadLetterReason(String words) {
    this.words = words;
  }
}
