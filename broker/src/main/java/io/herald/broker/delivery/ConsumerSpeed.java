package io.herald.broker.delivery;

/**
 * Estimates how fast a consumer responds to messages with FIN or REQ. Only the time in which it
 * holds messages counts, so a consumer that receives little does not appear slow.
 *
 * <p>The estimate covers the current and the previous <em>round</em>, in which the consumer
 * responds to about as many messages as it holds. The latency follows from Little's law, so
 * messages need no timestamps.
 *
 * <p>Callers pass a time in milliseconds that never decreases. Not thread-safe.
 */
public final class ConsumerSpeed {
  /** A message that is finished within this time has not waited noticeably. */
  static final long QUICK_MILLIS = 200;

  private static final long BURST_MILLIS = 100;
  private static final long ROUND_MIN_MILLIS = 100;
  private static final long ROUND_MAX_MILLIS = 500;

  /** Lets a count of 1 double despite jitter, and still lets a count of 2 shrink. */
  private static final double ROUNDING = 0.25;

  private final long resolutionMillis;
  private Round round = new Round();
  private Round previous = new Round();
  private int held;
  private long responses;
  private long changedMillis;
  private long silentMillis; // time with messages since the last response, up to changedMillis
  private long silentHeldMillis; // the same time, summed over those messages
  private double serviceMillis;
  private boolean wasIdle; // the next response is to a message that did not queue in the client
  private boolean isOutdated;
  private long activeMillis; // see active
  private long burstEndMillis;
  private int burst;
  private int burstBefore;

  private static final class Round {
    long responses;
    long busyMillis;
    long heldMillis;
  }

  /** Creates an estimate for a clock that advances in steps of this size, at least 1. */
  public ConsumerSpeed(long resolutionMillis) {
    this.resolutionMillis = resolutionMillis;
  }

  /** Counts delivered messages. */
  public void delivered(int count, long now) {
    if (held == 0) {
      wasIdle = true;
      // Otherwise, a consumer that has recovered would need many probes to prove it.
      isOutdated =
          round.busyMillis + previous.busyMillis > ROUND_MAX_MILLIS
              && idleMillis(now) > 4 * Math.max(QUICK_MILLIS, latencyMillis());
      endSilence(now);
    }
    advance(now);
    held += count;
  }

  /** Counts messages that the consumer has finished or requeued, from 1 to {@link #held}. */
  public void responded(int count, long now) {
    advance(now);
    if (silentMillis > 0 || wasIdle) {
      measure();
      endSilence(now);
    }
    if (now >= burstEndMillis) {
      burstEndMillis = now + BURST_MILLIS;
      burstBefore = burst;
      burst = 0;
    }
    burst += count;
    round.responses += count;
    responses += count;
    held -= count;
  }

  /** Counts messages that were taken back without a response, at most {@link #held}. */
  public void withdrawn(int count, long now) {
    advance(now);
    held -= count;
  }

  /** Records that it works on messages that are not counted here, so it does not await a batch. */
  void active(long now) {
    activeMillis = now;
  }

  private void endSilence(long now) {
    changedMillis = now;
    silentMillis = 0;
    silentHeldMillis = 0;
  }

  private void advance(long now) {
    silentMillis = silentMillis(now);
    silentHeldMillis += held * (now - changedMillis);
    changedMillis = now;
  }

  private void measure() {
    if (isOutdated
        || round.busyMillis >= (round.responses >= held ? ROUND_MIN_MILLIS : ROUND_MAX_MILLIS)) {
      serviceMillis = serviceMillis();
      previous = isOutdated ? new Round() : round;
      round = new Round();
    }
    round.busyMillis += silentMillis;
    round.heldMillis += silentHeldMillis;
    serviceMillis = wasIdle ? (double) silentMillis : serviceMillis;
    wasIdle = false;
    isOutdated = false;
  }

  /** The number of messages that await a response. */
  public int held() {
    return held;
  }

  /** The total number of responses. */
  public long responses() {
    return responses;
  }

  /** For how long it has held messages without responding to any. */
  long silentMillis(long now) {
    return held == 0 ? 0 : silentMillis + now - changedMillis;
  }

  /** For how long it has held no message. */
  long idleMillis(long now) {
    return held == 0 ? now - changedMillis : 0;
  }

  /** Responses per millisecond; 0 before the first. */
  double rate() {
    return (double) (round.responses + previous.responses)
        / Math.max(resolutionMillis, round.busyMillis + previous.busyMillis);
  }

  /** The mean time from a delivery to its response; 0 before the first. */
  double latencyMillis() {
    return (double) (round.heldMillis + previous.heldMillis)
        / Math.max(1, round.responses + previous.responses);
  }

  /** The latency of a message that does not queue behind others in the client. */
  double serviceMillis() {
    return Math.min(serviceMillis, latencyMillis());
  }

  /** How many messages it has recently finished almost at once; at least its batch size. */
  int burst() {
    return Math.max(burst, burstBefore);
  }

  /**
   * How many messages it finishes quickly; at least 1. This is at least twice the number that it
   * works on at once, so the result grows until parallel handlers are busy or a batch is full.
   */
  public int quickCount() {
    double steady = rate() * Math.max(QUICK_MILLIS, 2 * serviceMillis());
    return Math.max(1, Math.max((int) (steady + ROUNDING), 2 * burst() - 1));
  }

  /**
   * How many messages to try on a consumer that does not respond, because it may be waiting for a
   * full batch. The result starts at 1 and doubles at the given interval.
   */
  public int trialCount(long doublingMillis, long now) {
    return 1 << Math.min(30, Math.min(silentMillis(now), now - activeMillis) / doublingMillis);
  }
}
