package io.herald.broker.connection;

/**
 * Limits the low-priority messages in flight to one consumer. A client works through its messages
 * in the order of arrival, so whatever it has buffered delays the next normal message.
 *
 * <p>The limit starts at one and is revised after each <em>round</em>, in which the consumer
 * finishes that many low-priority messages:
 *
 * <ul>
 *   <li>It doubles if the consumer has finished twice that many messages within two ticks, as a
 *       fast consumer does, or that many and then paused, as one that finishes in batches does.
 *   <li>Otherwise, it doubles if the larger of the last two limits gave more throughput, as it does
 *       with slow handlers that run in parallel, and is halved if not.
 * </ul>
 *
 * <p>Until the first message is finished, the limit doubles every {@link #SILENT_TICKS}, because
 * the consumer may be waiting for a full batch.
 *
 * <p>This class has no clock; a tick is meant to be 100 ms. Not thread-safe.
 */
final class OverflowWindow {
  static final int SILENT_TICKS = 10;

  /** Shorter rounds do not measure the throughput accurately enough. */
  private static final int ROUND_TICKS_MIN = 5;

  /** The fraction of the ideal gain in throughput that justifies a larger limit. */
  private static final double GAIN_MIN = 0.4;

  private int limit = 1;
  private boolean hasFinished;
  private long deliveredBeforeFinish;
  private int silentTicks;
  private int excess; // messages above a lowered limit, which precede the next round
  private Round round = new Round(limit);
  private Round previous; // null if there is none to compare with

  private static final class Round {
    final int limit;
    int ticks;
    int activeTicks; // ticks in which something was finished
    long finished; // of both priorities
    long finishedLow;
    long inThisTick;
    long inLastTick;
    long burst; // the most finished in two consecutive ticks

    Round(int limit) {
      this.limit = limit;
    }

    void tick() {
      ticks++;
      activeTicks += inThisTick > 0 ? 1 : 0;
      burst = Math.max(burst, inThisTick + inLastTick);
      inLastTick = inThisTick;
      inThisTick = 0;
    }

    boolean isFast() {
      return burst >= limit;
    }

    /**
     * Whether the consumer clearly waited for messages. One that is always busy and needs about two
     * ticks for its limit would only buffer more.
     */
    boolean wasStarved() {
      return burst >= 2L * limit || (isFast() && activeTicks < ticks);
    }

    boolean isComplete() {
      return finishedLow >= limit && (ticks >= ROUND_TICKS_MIN || burst >= 2L * limit);
    }

    /** Whether this round had clearly more throughput than one with a smaller limit. */
    boolean gainsOver(Round smaller) {
      double ideal = (double) finishedLow / ticks * (limit - smaller.limit) / limit;
      double gain = (double) finished / ticks - (double) smaller.finished / smaller.ticks;
      double error = 0.5 / ticks + 0.5 / smaller.ticks; // a round may end within a message
      return gain - error >= GAIN_MIN * ideal;
    }
  }

  /** The most low-priority messages that should be in flight; at least 1. */
  int limit() {
    return limit;
  }

  /** Counts delivered low-priority messages. */
  void delivered(int count) {
    deliveredBeforeFinish += hasFinished ? 0 : count;
  }

  /** Counts messages that the consumer has finished or requeued. */
  void finished(int count, boolean isLow) {
    hasFinished |= isLow && count > 0;
    silentTicks = count > 0 ? 0 : silentTicks;
    if (excess > 0) {
      excess = Math.max(0, excess - (isLow ? count : 0));
      return;
    }
    round.finished += count;
    round.inThisTick += count;
    round.finishedLow += isLow ? count : 0;
  }

  /** Discards the measurements, because there were no ticks for a while. */
  void resume() {
    excess = 0;
    previous = null;
    round = new Round(limit);
  }

  /**
   * Called on each tick while low-priority messages are waiting.
   *
   * @param readyCount the consumer's RDY, at least 1
   */
  void tick(int readyCount) {
    if (limit > readyCount) {
      limit = readyCount;
      resume();
    } else if (!hasFinished) {
      if (deliveredBeforeFinish >= limit && ++silentTicks >= SILENT_TICKS) {
        silentTicks = 0;
        limit = (int) Math.min(2L * limit, readyCount);
      }
      resume();
    } else if (excess == 0) {
      round.tick();
      revise(readyCount);
    }
  }

  private void revise(int readyCount) {
    if (round.isComplete()) {
      boolean grows = round.wasStarved() || isLargerBetter();
      startRound(Math.max(round.burst, grows ? 2L * limit : limit / 2), readyCount);
    } else if (hasSlowedDown()) {
      startRound(round.burst, readyCount);
      previous = null;
    }
  }

  /** A large limit is not refilled for a whole round after the consumer has become slow. */
  private boolean hasSlowedDown() {
    return round.activeTicks >= ROUND_TICKS_MIN
        && !round.isFast()
        && (previous == null || previous.isFast());
  }

  private boolean isLargerBetter() {
    if (previous == null || previous.limit == limit) {
      return false;
    }
    return limit > previous.limit ? round.gainsOver(previous) : previous.gainsOver(round);
  }

  private void startRound(long wanted, int readyCount) {
    int next = (int) Math.max(1, Math.min(wanted, readyCount));
    excess = Math.max(0, limit - next);
    limit = next;
    previous = round;
    round = new Round(next);
  }
}
