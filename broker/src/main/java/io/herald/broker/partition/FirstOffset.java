package io.herald.broker.partition;

import io.herald.protocol.message.MessageId;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Calculates the first offset of a new topic, which increases with time. Message IDs contain
 * offsets, and a topic that is deleted and re-created must not reuse IDs, because clients use them
 * to detect duplicates.
 *
 * <pre>
 *  47 46                                 12 11          0
 * ┌──┬─────────────────────────────────────┬─────────────┐
 * │ 0│ 16 ms steps since 2024 (35 bits)    │ 0           │   wraps every 17 years; for topics with
 * └──┴─────────────────────────────────────┴─────────────┘   under 256,000 messages/s on average
 * </pre>
 *
 * <p>Whatever the clock shows, the upper half of the offsets remains for the topic's messages.
 */
final class FirstOffset {
  private static final long EPOCH_MILLIS = 1_704_067_200_000L;

  private static final long FIRST_MAX = MessageId.OFFSET_MAX / 2;

  private static final long BLIND_GAP = 1L << 32;

  private FirstOffset() {}

  /**
   * The first offset of a topic created at {@code millis} (epoch milliseconds). It is random for a
   * time before 2024, because a clock that was never set shows the same times after every boot.
   */
  static long of(long millis) {
    return millis < EPOCH_MILLIS ? ThreadLocalRandom.current().nextLong(FIRST_MAX) : at(millis);
  }

  /**
   * The offset at which a partition continues after a restore. It is higher than all offsets issued
   * since the backup, so that no ID is reused. If the clock is behind, this skips a fixed large
   * gap.
   */
  static long afterRestore(long tail, long nowMillis) {
    return at(nowMillis) > tail ? at(nowMillis) : tail + BLIND_GAP;
  }

  private static long at(long millis) {
    return (Math.max(0, millis - EPOCH_MILLIS) >> 4 << 12) & FIRST_MAX;
  }
}
