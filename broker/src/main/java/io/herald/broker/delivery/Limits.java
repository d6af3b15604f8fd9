package io.herald.broker.delivery;

/**
 * The limits of a channel, and whether it delivers in order.
 *
 * @param maxDeferred largest number of messages that are deferred by REQ; more are refused
 * @param maxMsgTimeoutMillis longest time in flight that TOUCH can achieve (NSQ's max-msg-timeout)
 * @param maxReqTimeoutMillis longer delays of REQ are reduced to this (NSQ's max-req-timeout)
 * @param isOrdered whether a message is delivered only after the previous one is finished
 */
public record Limits(
    int maxDeferred,
    long maxMsgTimeoutMillis,
    long maxReqTimeoutMillis,
    boolean isOrdered,
    Parking parking) {

  /**
   * How many messages that were published as deferred are in memory; see {@link ParkedMessages}.
   *
   * @param after with this many in memory, further ones are parked
   * @param loadedMax parked ones are loaded ahead of their time until this many are in memory
   * @param spanOffsets offsets in one span, all of which are read again to load some of them
   */
  public record Parking(int after, int loadedMax, int spanOffsets) {
    public static final Parking DEFAULT = new Parking(2048, 65_536, 4096);
  }

  public Limits {
    if (maxDeferred < 0 || maxMsgTimeoutMillis <= 0 || maxReqTimeoutMillis < 0) {
      throw new IllegalArgumentException("limits must be positive");
    }
  }

  /** Limits with {@link Parking#DEFAULT}. */
  public Limits(
      int maxDeferred, long maxMsgTimeoutMillis, long maxReqTimeoutMillis, boolean isOrdered) {
    this(maxDeferred, maxMsgTimeoutMillis, maxReqTimeoutMillis, isOrdered, Parking.DEFAULT);
  }
}
