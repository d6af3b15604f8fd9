package io.herald.multijvm.faults.history;

/** The properties that must hold under any fault, numbered as in docs/reliability.md. */
public enum Invariant {
  /** No acknowledged message is lost, on any channel that existed when it was sent. */
  I1_KEPT,
  /** Only messages that were sent and not removed are delivered, and their bodies are intact. */
  I2_EXPECTED,
  /** Finished and in-flight messages are not redelivered, except for a few during faults. */
  I3_SETTLED,
  /** Messages are stored and delivered in the order that their connection or key requires. */
  I4_ORDERED,
  /** Nothing is delivered during a pause, after its TTL, or beyond a ready count. */
  I5_WITHHELD,
  /** Delays and message timeouts end neither early nor much too late, and attempts are counted. */
  I6_TIMELY,
  /** Once the cluster is idle, no messages are left and the counters match what was stored. */
  I7_BALANCED,
  /** No sequence number has two writers, and epochs increase. */
  I8_FENCED,
  /** Publishing and consuming continue through a majority, and resume soon after a fault. */
  I9_RECOVERED,
  /** Only documented errors on the wire, no stack traces, bounded memory. */
  I10_ORDERLY,
  /** Responses agree with earlier requests: deleted stays deleted, created stays created. */
  I11_REMEMBERED,
  /** A publish is stored at most once, whole or not at all. */
  I12_ATOMIC,
  /** Replicas eventually store the same data. */
  I13_COPIED,
  /** No node exits or restarts by itself, unless its disk fails. */
  I14_UNINTERRUPTED,
  /** A finished or expired message is stored for its retention age, and then deleted. */
  I15_RETAINED,
  /** Every point of a backup restores, and has the state from between its begin and its end. */
  I16_BACKED_UP,
  /** A frozen site acknowledges nothing until it is unfrozen, and its final point lacks nothing. */
  I17_FROZEN
}
