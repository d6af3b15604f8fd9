package io.herald.broker.delivery;

/**
 * Counts a message's consecutive deliveries that ended without a response, and decides whether that
 * makes it a <em>suspect</em>: a message that may crash or hang its consumer, and is therefore
 * retried alone ({@link Isolation}).
 *
 * <p>The count is one byte: positive if the last such delivery ended with a disconnect, and
 * negative if with a timeout. It is not stored.
 */
final class Strikes {
  static final byte NONE = 0;

  /** For a recovered message that has failed, because the kind of its failures is unknown. */
  static final byte RECOVERED = -1;

  private static final int SUSPECT_FROM = 2;

  /**
   * A message that keeps timing out does not crash its consumer. Retrying it alone forever would
   * idle a whole connection for one timeout after another.
   */
  private static final int TIMEOUTS_MAX = 5;

  private Strikes() {}

  static byte after(byte strikes, DeadLetterReason ending) {
    int more = Math.abs(strikes) + 1;
    return (byte)
        switch (ending) {
          case LEFT -> Math.min(more, SUSPECT_FROM);
          case TIMED_OUT -> -Math.min(more, TIMEOUTS_MAX);
          case REQUEUED, GAVE_UP -> NONE;
          case NOT_FINISHED -> strikes;
        };
  }

  /**
   * Whether a message should be retried alone.
   *
   * @param attempts its deliveries so far
   * @param isLastAttempt whether the channel dead-letters it if the next delivery fails
   */
  static boolean isSuspect(byte strikes, int attempts, boolean isLastAttempt) {
    int count = Math.abs(strikes);
    return (count >= SUSPECT_FROM && count < TIMEOUTS_MAX)
        || (count > 0 && (isLastAttempt || isLastForClient(attempts)));
  }

  /** Whether a suspect must stay one, because another message could cost it its last attempt. */
  static boolean isAtRisk(byte strikes, int attempts, boolean isLastAttempt) {
    return (strikes != NONE && isLastAttempt) || (strikes > 0 && isLastForClient(attempts));
  }

  static boolean isLastForClient(int attempts) {
    return attempts + 1 == Limits.CLIENT_ATTEMPTS;
  }
}
