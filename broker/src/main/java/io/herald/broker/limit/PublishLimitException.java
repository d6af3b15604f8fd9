package io.herald.broker.limit;

/** A publish was above its topic's limit, and nothing was stored. Has no stack trace. */
public final class PublishLimitException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final long retryAfterSeconds;

  public PublishLimitException(Verdict rejection) {
    super(rejection.reason(), null, false, false);
    this.retryAfterSeconds = rejection.retryAfterSeconds();
  }

  /** The seconds to wait before a retry; at least 1. */
  public long retryAfterSeconds() {
    return retryAfterSeconds;
  }
}
