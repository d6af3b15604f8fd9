package io.herald.multijvm.faults.history;

import java.time.Duration;

/**
 * The tolerances that the checker allows.
 *
 * @param settle the maximum time until a FIN is durable
 * @param late how late a node may read a reply, store a FIN, end a delay or expire a message; this
 *     only detects stuck messages, because nodes on a busy machine may stall for seconds
 * @param recovery how soon publishing and consuming must resume after a fault
 * @param duplicateShare the fraction of a round's deliveries that may be of finished messages,
 *     since a crash can undo the latest FINs
 * @param residentBytes the maximum resident memory of a node
 * @param clocksApart the maximum clock skew. A message deferred by one node and delivered by
 *     another may be early or late by this much
 */
public record Limits(
    Duration settle,
    Duration late,
    Duration recovery,
    double duplicateShare,
    long residentBytes,
    Duration clocksApart) {
  /** Brokers count whole milliseconds. */
  static final long CLOCK_GRAIN_MILLIS = 2;

  public static final Limits DEFAULT =
      new Limits(
          Duration.ofMillis(1500),
          Duration.ofSeconds(30),
          Duration.ofSeconds(30),
          0.05,
          1L << 30,
          Duration.ZERO);

  /** Scales the limits for an idle machine by the given slowdown factor. */
  public Limits slowedBy(double factor) {
    Duration later = Duration.ofMillis((long) (late.toMillis() * factor));
    Duration slower = Duration.ofMillis((long) (recovery.toMillis() * factor));
    return new Limits(settle, later, slower, duplicateShare, residentBytes, clocksApart);
  }

  /** How much earlier than due something may happen. */
  long inexactMillis() {
    return CLOCK_GRAIN_MILLIS + clocksApart.toMillis();
  }
}
