package io.herald.persistence.replicated.replica;

import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RequestFilter;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The rules that a replica adds to Raft, which assumes that a disk never loses what was fsynced.
 * Thread-safe.
 *
 * <ul>
 *   <li>A replica whose log may have lost acknowledged entries votes only for the candidate with
 *       the most recent log of all members.
 *   <li>A replica never follows a leader that lacks an entry which the replica has applied.
 * </ul>
 */
final class ReplicaGuard implements RequestFilter {
  private static final long NONE = -1;

  private final RunningReplica replica;
  private final ReplicaGroup group;
  private final BooleanSupplier hasRoom;
  private final Consumer<String> onConflict;
  private final AtomicLong unsentIndex = new AtomicLong(NONE);

  /**
   * Creates the guard of a running replica.
   *
   * @param hasRoom whether the Raft log may grow
   * @param onConflict receives the reason why this replica must stop permanently
   */
  ReplicaGuard(RunningReplica replica, BooleanSupplier hasRoom, Consumer<String> onConflict) {
    this.replica = replica;
    this.group = replica.group();
    this.hasRoom = hasRoom;
    this.onConflict = onConflict;
  }

  @Override
  public void checkSend() throws IOException {
    if (group.isSilent()) {
      throw new IOException("this node has stepped down, so that another one is elected");
    }
  }

  @Override
  public void checkCandidate(LogPosition lastEntry) throws IOException {
    if (replica.log().hasSuspectTail() && !group.isMostRecent(lastEntry)) {
      throw new IOException("another member may have entries that this replica has lost");
    }
  }

  @Override
  public void checkAppend(Append request) throws IOException {
    // Read the entry before the term. The leader that committed it then has this term at most, and
    // that leader and all later ones must have the entry (Raft paper, section 5.4).
    LogPosition applied = replica.log().everApplied();
    long term = replica.state().term(); // 0 until Raft has opened the log
    if (term > 0 && request.leaderTerm() >= term) {
      checkAgree(request.positions(), applied);
    }
    if (request.hasEntries() && !hasRoom.getAsBoolean()) {
      throw new IOException("the Raft log cannot grow until this replica has made a checkpoint");
    }
  }

  /** Fails if this replica must not copy the store of a leader that has these first entries. */
  void checkSnapshot(Map<Long, Long> termStarts) throws IOException {
    checkAgree(
        termStarts.entrySet().stream()
            .map(start -> new LogPosition(start.getKey(), start.getValue()))
            .toList(),
        replica.log().everApplied());
  }

  private void checkAgree(List<LogPosition> leaderEntries, LogPosition applied) throws IOException {
    if (leaderEntries.stream().anyMatch(entry -> contradicts(entry, applied))) {
      String reason =
          "the leader of Raft group %d lacks entry %d, which this node has already applied"
              .formatted(group.number(), applied.index());
      onConflict.accept(reason);
      throw new IOException(reason);
    }
  }

  /** Whether no log can contain both entries. In a log, the terms never decrease. */
  static boolean contradicts(LogPosition entry, LogPosition other) {
    return (entry.index() <= other.index() && entry.term() > other.term())
        || (entry.index() >= other.index() && entry.term() < other.term());
  }

  /**
   * The log has all committed entries once it matches the leader's up to the commit index, and up
   * to an entry of the leader's own term.
   */
  @Override
  public void onAppended(Append request) {
    if (replica.log().hasSuspectTail()
        && request.positions().stream()
            .anyMatch(
                each ->
                    each.term() == request.leaderTerm()
                        && each.index() >= request.leaderCommit())) {
      replica.log().trustTail();
    }
  }

  @Override
  public void onSenderFailed(long index) {
    unsentIndex.set(index);
  }

  /** The first index of a request that this leader has failed to build since the last call. */
  OptionalLong takeUnsentIndex() {
    long index = unsentIndex.getAndSet(NONE);
    return index == NONE ? OptionalLong.empty() : OptionalLong.of(index);
  }
}
