package io.herald.http.stats;

import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.INHERITED;
import static io.herald.broker.stats.Count.MESSAGES;

import io.herald.broker.stats.Counts;

/**
 * Rates in messages per second. A rate is computed for each node from what that node has counted
 * itself, and only then summed. Neither a missing node nor a moving partition can therefore look
 * like traffic.
 */
public final class Rates {
  /** A rate that is not known yet, because there is no earlier reading. */
  public static final double UNKNOWN = -1;

  private Rates() {}

  /** The sum of the known rates. */
  public static double add(double one, double other) {
    return one < 0 ? other : other < 0 ? one : one + other;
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

  /** A counter decreases if its node restarts or a partition leaves. */
  private static double of(long increase, double seconds) {
    return seconds <= 0 ? UNKNOWN : Math.max(0, increase) / seconds;
  }
}
