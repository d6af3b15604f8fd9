package io.herald.broker.delivery;

import java.time.Duration;

/**
 * The limits of a channel.
 *
 * @param maxDeferred maximum number of messages deferred by REQ; further deferrals are rejected
 * @param maxMsgTimeoutMillis maximum time in flight, including extensions by TOUCH (NSQ's
 *     max-msg-timeout)
 * @param maxReqTimeoutMillis longer REQ delays are capped at this value (NSQ's max-req-timeout)
 */
public record Limits(
    int maxDeferred, long maxMsgTimeoutMillis, long maxReqTimeoutMillis, Parking parking) {

  /** By default, go-nsq and pynsq give up on a message after this many attempts. */
  public static final int CLIENT_ATTEMPTS = 5;

  /**
   * Limits how many messages published as deferred are kept in memory. The rest are parked, which
   * means that they stay in the log; see {@link ParkedMessages}.
   *
   * @param after once this many are in memory, further messages are parked
   * @param loadedMax parked messages are preloaded until this many are in memory
   * @param spanOffsets how many consecutive offsets are tracked and reread as one unit
   */
  public record Parking(int after, int loadedMax, int spanOffsets) {
    public static final Parking DEFAULT = new Parking(2048, 65_536, 4096);
  }

  public Limits {
    if (maxDeferred < 0 || maxMsgTimeoutMillis <= 0 || maxReqTimeoutMillis < 0) {
      throw new IllegalArgumentException("limits must be positive");
    }
  }

  /**
   * How far ahead a due time can be without indicating a wrong clock, given the longest delay that
   * was accepted. The margin covers clock errors that have gone undetected.
   */
  public static long plausibleDelayMillis(long longestDelayMillis) {
    return longestDelayMillis + Duration.ofDays(30).toMillis();
  }

  public Limits(int maxDeferred, long maxMsgTimeoutMillis, long maxReqTimeoutMillis) {
    this(maxDeferred, maxMsgTimeoutMillis, maxReqTimeoutMillis, Parking.DEFAULT);
  }
}
