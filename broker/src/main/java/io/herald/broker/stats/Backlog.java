package io.herald.broker.stats;

import java.util.List;
import java.util.Optional;

/**
 * The facts, beyond its counters, that help to explain a channel's backlog.
 *
 * @param readyCount the sum of the consumers' ready counts on this node
 * @param isPolled whether an HTTP consumer, which has no lasting connection, has polled recently
 * @param obstacles what prevents delivery, in any partition on this node
 * @param trend empty until the node has sampled the same partitions twice
 */
public record Backlog(
    long readyCount, boolean isPolled, List<Obstacle> obstacles, Optional<Trend> trend) {

  /**
   * How a backlog has developed. The rates are per second, over the last two sampling intervals.
   *
   * @param growthRate the change in waiting and in-flight messages; negative if there are fewer
   * @param isGrowing whether the backlog has grown in each of the last three intervals
   * @param wasEmpty whether no message was waiting at one of the last three samples
   * @param isTimingOut whether more than one message timed out per hundred finished messages. Keeps
   *     its previous value while messages neither finish nor time out, because a message timeout
   *     can be longer than the intervals
   */
  public record Trend(
      double inRate,
      double outRate,
      double requeueRate,
      double growthRate,
      boolean isGrowing,
      boolean wasEmpty,
      boolean isTimingOut) {}
}
