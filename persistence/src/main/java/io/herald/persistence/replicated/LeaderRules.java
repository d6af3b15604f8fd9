package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership.Listener;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.replica.ProposalQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Grants a {@code LeaderEpoch} for each term in which this node leads one Raft group. The group
 * accepts changes only while that leadership lasts. This class uses neither Ratis nor a clock, and
 * all calls must be made on the given executor.
 *
 * <pre>
 *            leads, and topics have stopped             transfer
 *  follower ───────────────────────────────► leader ─────────────► flushing
 *    ▲ ▲                                       │                      │ stopped, deadline or deposed
 *    │ └───────────────────────────────────────┘ deposed              ▼
 *    └─────────────────────────────────────────────────────────── transferring
 *                        the Raft transfer has succeeded or failed
 * </pre>
 */
final class LeaderRules {
  private final int shard;
  private final ProposalQueue queue;
  private final LongSupplier recoveredMillis;
  private final Executor thread;
  private Listener listener; // null until listen() is called
  private long epoch; // 0 unless this node leads
  private Term leaderEpoch; // null while this node accepts no changes for the group
  private boolean isElected; // true between the listener's elected() and resigned()
  private CompletableFuture<?> stopped = CompletableFuture.completedFuture(null);
  private boolean isTransferring;

  private record Term(long epoch, long recoveredMillis, ProposalQueue queue, AtomicBoolean isLost)
      implements LeaderEpoch {
    @Override
    public boolean isFencedByStore() {
      return true;
    }

    @Override
    public boolean isValid() {
      return !isLost.get();
    }

    @Override
    public CompletionStage<Done> awaitWrites() {
      return queue.awaitWrites();
    }
  }

  LeaderRules(int shard, ProposalQueue queue, LongSupplier recoveredMillis, Executor thread) {
    this.recoveredMillis = recoveredMillis;
    this.shard = shard;
    this.queue = queue;
    this.thread = thread;
  }

  boolean isLeader() {
    return leaderEpoch != null;
  }

  /** Whether topics that this node started during its previous leadership may still be running. */
  boolean isStopping() {
    return !stopped.isDone();
  }

  void listen(Listener only) {
    listener = only;
    elect();
  }

  /**
   * Starts or ends this node's leadership to match its Raft replica.
   *
   * @param leadingEpoch the epoch in which the replica leads, once its store has all entries of
   *     earlier terms; otherwise 0
   * @return whether this node has lost the leadership
   */
  boolean update(long leadingEpoch) {
    epoch = leadingEpoch;
    boolean isDeposed = leaderEpoch != null && leaderEpoch.epoch() != epoch;
    if (isDeposed) {
      endEpoch();
      resign();
    }
    elect();
    return isDeposed;
  }

  /**
   * Gives up leadership voluntarily. Only one transfer may run at a time.
   *
   * @param deadline when this completes, leadership ends even if topics are still flushing cursors
   * @param transfer asks Raft for the transfer, and completes with whether it succeeded
   * @return whether the transfer succeeded. If this node is still the Raft leader afterward, the
   *     listener is notified of a new election
   */
  CompletableFuture<Boolean> transfer(
      CompletableFuture<?> deadline, Supplier<CompletableFuture<Boolean>> transfer) {
    isTransferring = true;
    long transferredEpoch = epoch;
    resign();
    return CompletableFuture.anyOf(stopped, deadline)
        .thenComposeAsync(
            flushed -> {
              endEpoch();
              return transfer.get();
            },
            thread)
        .whenCompleteAsync(
            (hasMoved, failure) -> {
              isTransferring = false;
              // After a successful transfer, this node is no longer the leader (epoch 0),
              // unless it has already been reelected in a newer epoch.
              update(failure == null && hasMoved && epoch == transferredEpoch ? 0 : epoch);
            },
            thread);
  }

  private void elect() {
    if (epoch == 0 || isTransferring || !stopped.isDone()) {
      return;
    }
    if (leaderEpoch == null) {
      queue.open(ClusterMap.Group.term(epoch));
      leaderEpoch = new Term(epoch, recoveredMillis.getAsLong(), queue, new AtomicBoolean());
    }
    if (listener != null && !isElected) {
      isElected = true;
      listener.elected(shard, leaderEpoch);
    }
  }

  private void resign() {
    if (isElected) {
      isElected = false;
      stopped = listener.resigned(shard).toCompletableFuture();
      var unused = stopped.thenRunAsync(this::elect, thread);
    }
  }

  /** Invalidates the epoch before closing the queue, so that writers can tell why they failed. */
  private void endEpoch() {
    if (leaderEpoch != null) {
      leaderEpoch.isLost().set(true);
      leaderEpoch = null;
      queue.close();
    }
  }
}
