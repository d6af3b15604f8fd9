package io.herald.broker.partition;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.partition.SegmentState;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** Decides when the open segment's state needs a snapshot, so that its recovery stays short. */
final class SegmentSnapshots {
  /**
   * With the replicated store, the open segment's state is snapshotted after this many events.
   * After a failover, publishers must wait while the new leader replays the later events.
   */
  private static final int EVENTS_PER_SNAPSHOT = 500;

  /** The snapshot interval grows by one event per this many deduplication keys in the snapshot. */
  private static final int KEYS_PER_EVENT = 8;

  /**
   * The minimum time between two snapshots of open segments, across all partitions of this node.
   * Each snapshot needs an fsync, which delays Raft writes.
   */
  private static final long SNAPSHOT_PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  private static final NodeRuntime.Local<AtomicLong> NEXT_SNAPSHOT_NANOS =
      new NodeRuntime.Local<>(() -> new AtomicLong(NodeClock.monotonicNanos()));

  /** The last event in the latest snapshot; 0 if the open segment has had none since startup. */
  long sequenceNr;

  boolean hasLongReplay(SegmentState state) {
    return state.lastSequenceNr() - sequenceNr >= EVENTS_PER_SNAPSHOT;
  }

  /** Whether to take a snapshot for a quicker failover. If so, other partitions must wait. */
  boolean takesTurn(long lastSequenceNr, int keyCount) {
    if (lastSequenceNr - sequenceNr < EVENTS_PER_SNAPSHOT + keyCount / KEYS_PER_EVENT) {
      return false;
    }
    long now = NodeClock.monotonicNanos();
    long next = NEXT_SNAPSHOT_NANOS.get().get();
    return now - next >= 0
        && NEXT_SNAPSHOT_NANOS.get().compareAndSet(next, now + SNAPSHOT_PAUSE_NANOS);
  }
}
