package io.herald.http.stats;

import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.INHERITED;
import static io.herald.broker.stats.Count.MESSAGES;

import io.herald.broker.stats.Counts;
import java.util.Collection;
import java.util.function.ToDoubleFunction;

/**
 * Rates in messages per second. A rate is computed for each node from what that node has counted
 * itself, and only then summed. Neither a missing node nor a moving partition can therefore look
 * like traffic.
 */
public final class Rates {
  /** A rate that is not known yet, because there is no comparable earlier reading. */
  public static final double UNKNOWN = -1;

  private Rates() {}

  /** The sum is unknown if a part is, because the other part alone would look like a drop. */
  public static double add(double one, double other) {
    return one < 0 || other < 0 ? UNKNOWN : one + other;
  }

  public static <T> double sum(Collection<T> parts, ToDoubleFunction<T> rate) {
    return parts.stream().mapToDouble(rate).reduce(0, Rates::add);
  }

  /**
   * Whether a node has counted the same partitions of a topic between two readings. Otherwise, some
   * of the traffic in between was counted on another node, or before a restart.
   *
   * @param before null if the node did not have the topic
   */
  static boolean areComparable(TopicPart now, TopicPart before) {
    return before == null
        ? now.counts().value(INHERITED) == 0
        : now.partitions() == before.partitions() && own(now.counts()) >= own(before.counts());
  }

  static double received(Counts now, Counts before, double seconds) {
    return of(own(now) - own(before), seconds);
  }

  static double finished(Counts now, Counts before, double seconds) {
    return of(now.value(FINISHED) - before.value(FINISHED), seconds);
  }

  private static long own(Counts counts) {
    return counts.value(MESSAGES) - counts.value(INHERITED);
  }

  /** A channel's counter decreases if the channel is created again. */
  private static double of(long increase, double seconds) {
    return seconds <= 0 ? UNKNOWN : Math.max(0, increase) / seconds;
  }
}
