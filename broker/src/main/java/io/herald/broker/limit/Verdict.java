package io.herald.broker.limit;

/**
 * What a topic's limit means for one publish.
 *
 * @param waitMillis the estimated time until it would be within the limit; 0 if it is
 * @param reason the error for the publisher, if the publish is rejected; otherwise empty
 */
public record Verdict(Kind kind, long waitMillis, String reason) {
  public static final Verdict ADMIT = new Verdict(Kind.ADMIT, 0, "");

  public enum Kind {
    ADMIT,
    /** Delay the publish, and check the limit again later. */
    WAIT,
    REJECT,
    /** Store the publish in the low-priority overflow partition. */
    OVERFLOW
  }

  /** The time to wait in whole seconds, as in a Retry-After header; at least 1. */
  public long retryAfterSeconds() {
    return seconds(waitMillis);
  }

  static long seconds(long millis) {
    return Math.max(1, (millis + 999) / 1000);
  }
}
