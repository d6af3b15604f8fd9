package io.herald.persistence.replicated;

import io.herald.cluster.runtime.NodeClock;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;

/**
 * Decides whether a replica keeps up with its group. Like Kafka's {@code replica.lag.time.max.ms},
 * it measures time rather than entries, so the result does not depend on the load: the lag is the
 * time between an entry's commit and its local application. Times come from {@link
 * NodeClock#monotonicNanos}.
 *
 * <pre>
 *            applied what the leader had committed 3 s ago
 *  lagging ─────────────────────────────────────────────────► caught up
 *  (initial) ◄───────────────────────────────────────────────
 *            has not applied what was committed 10 s ago
 * </pre>
 */
final class ReplicaLag {
  private static final long CAUGHT_UP_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final long LAGGING_NANOS = TimeUnit.SECONDS.toNanos(10);

  private record Commit(long index, boolean isFromLeader, long seenAt) {}

  private final Deque<Commit> unapplied = new ArrayDeque<>(); // oldest first
  private long committed = -1;
  private long applied = -1;
  private boolean isCaughtUp;

  /** Records any replica's commit index. Only the leader's is current; a follower's may be old. */
  void onCommitted(long index, boolean isFromLeader, long now) {
    committed = Math.max(committed, index);
    unapplied.add(new Commit(committed, isFromLeader, now));
  }

  void onApplied(long index, long now) {
    applied = index;
    for (Commit oldest = unapplied.peek(); oldest != null; oldest = unapplied.peek()) {
      long age = now - oldest.seenAt();
      if (oldest.index() <= applied) {
        isCaughtUp |= oldest.isFromLeader() && age <= CAUGHT_UP_NANOS;
      } else if (age > LAGGING_NANOS) {
        isCaughtUp = false;
      } else {
        break;
      }
      unapplied.remove();
    }
  }

  /** Records that the replica is fetching a snapshot, which immediately counts as lagging. */
  void onCopying() {
    isCaughtUp = false;
  }

  boolean isCaughtUp() {
    return isCaughtUp;
  }

  /** The number of entries known to be committed but not yet applied locally. */
  long entries() {
    return Math.max(0, committed - applied);
  }
}
