package io.herald.persistence.replicated.raft;

import io.herald.cluster.runtime.BusyTime;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.replicated.membership.RaftMember;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The state machine of one run of a replica, as Raft sees it. Raft calls {@link #onOpen} first.
 * After that, one thread at a time calls {@link #apply}, {@link #skip} and {@link #reload}, in log
 * order, and these may block. Any thread may call the other methods.
 */
public interface RaftListener {
  /** Times the operations on the replica's files. */
  DiskTimer diskTimer();

  /** Measures the fsyncs of the replica's log. */
  BusyTime fsyncing();

  /**
   * Called when the replica's files are durable, and before Raft reads its log. Raft then applies
   * the entries after {@link #durable}, as it learns that they are committed.
   */
  void onOpen(RaftGroup group) throws IOException;

  /** The rules that this replica adds to Raft. Called only after {@link #onOpen}. */
  RequestFilter filter();

  /** Whether every replica must close its current log segment before it appends this entry. */
  boolean startsSegment(ByteBuffer entry);

  /**
   * Applies a committed entry. Raft does not wait for the result before it applies the next one. An
   * exception closes the replica.
   */
  CompletableFuture<?> apply(LogPosition position, ByteBuffer entry);

  /**
   * Called instead of {@link #apply} for the entries that Raft writes itself, such as the first of
   * each term.
   */
  void skip(LogPosition position);

  /** The last entry that need not be replayed after a crash. It takes the place of a snapshot. */
  Optional<LogPosition> durable();

  /**
   * Copies the leader's state, because the leader's log no longer has the entries that this replica
   * needs, or because this replica is new. Raft accepts no entries until {@link #reload}, and calls
   * this again after a failure. Must not block.
   *
   * @return the new {@link #durable} position
   */
  CompletableFuture<LogPosition> catchUpFrom(RaftMember leader);

  /** Called after a catch-up. Raft then discards its log and continues after {@link #durable}. */
  void reload() throws IOException;

  /**
   * Reports the disk ID of a new leader. The loss of a leader is not reported. If this replica has
   * won, its vote is durable by now, and it has not accepted a proposal yet.
   */
  void onLeaderChanged(String leader);

  /** Called when this replica leads and has applied the entries of all earlier terms. */
  void onLeaderReady(long term);

  /** Called when this replica stops leading. */
  void onNotLeader();

  /** Reports a failed write to the replica's files, after which it must restart from them. */
  void onDiskError(Throwable error);

  /** Called when the replica stops, before its log is closed. May block for a few seconds. */
  void onClose();
}
