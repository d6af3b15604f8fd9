package io.herald.client;

/**
 * Thrown by a handler when a message can never be processed. The message is dead-lettered
 * immediately, with the exception message as the reason, and the consumer does not back off.
 */
public class NotRetryableException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a human-readable reason, which is stored with the dead letter. */
  public NotRetryableException(String reason) {
    super(reason);
  }

  /** Creates an exception with a reason and a cause. */
  public NotRetryableException(String reason, Throwable cause) {
    super(reason, cause);
  }
}
