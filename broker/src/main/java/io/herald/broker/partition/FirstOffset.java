package io.herald.broker.partition;

/**
 * Calculates the first offset of a new topic, which increases with time. Message IDs contain
 * offsets, and a topic that is deleted and re-created must not reuse IDs, because clients use them
 * to detect duplicates.
 *
 * <pre>
 *  47                                 12 11          0
 * ┌─────────────────────────────────────┬─────────────┐
 * │ 16 ms steps since 2024 (36 bits)    │ 0           │   until 2058, for topics with
 * └─────────────────────────────────────┴─────────────┘   under 256,000 messages/s on average
 * </pre>
 */
final class FirstOffset {
  private static final long EPOCH_MILLIS = 1_704_067_200_000L;

  private static final long BLIND_GAP = 1L << 32;

  private FirstOffset() {}

  /** The first offset of a topic created at {@code millis} (epoch milliseconds). */
  static long of(long millis) {
    return Math.max(0, millis - EPOCH_MILLIS) >> 4 << 12;
  }

  /**
   * The offset at which a partition continues after a restore. It is higher than all offsets issued
   * since the backup, so that no ID is reused. If the clock is behind, this skips a fixed large
   * gap.
   */
  static long afterRestore(long tail, long nowMillis) {
    return of(nowMillis) > tail ? of(nowMillis) : tail + BLIND_GAP;
  }
}
