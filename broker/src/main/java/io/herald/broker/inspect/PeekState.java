package io.herald.broker.inspect;

/** Which messages of a channel to list. */
public enum PeekState {
  READY,
  INFLIGHT,
  DEFERRED,
  /** The ready messages that wait for an earlier message with the same key. */
  WAITING_FOR_KEY,
  /** The ready messages that have failed, and block their keys until an operator intervenes. */
  BLOCKED,
  /** Recently finished messages that a client probably discarded at its own attempt limit. */
  GAVE_UP
}
