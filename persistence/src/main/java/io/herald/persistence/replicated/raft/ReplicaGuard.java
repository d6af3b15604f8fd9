package io.herald.persistence.replicated.raft;

import io.herald.persistence.replicated.raft.transport.RequestFilter;
import io.herald.persistence.replicated.raft.workarounds.RaftFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.protocol.TermIndex;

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

  private final ReplicaGroup group;
  private final RaftFiles files;
  private final LongSupplier currentTerm;
  private final BooleanSupplier hasRoom;
  private final Consumer<String> onConflict;
  private final AtomicLong unsentIndex = new AtomicLong(NONE);

  /**
   * Creates the guard of a running replica.
   *
   * @param hasRoom whether the Raft log may grow
   * @param onConflict receives the reason why this replica must stop permanently
   */
  ReplicaGuard(
      ReplicaGroup group,
      RaftFiles files,
      LongSupplier currentTerm,
      BooleanSupplier hasRoom,
      Consumer<String> onConflict) {
    this.group = group;
    this.files = files;
    this.currentTerm = currentTerm;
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
  public void checkCandidate(TermIndex lastEntry) throws IOException {
    if (files.hasSuspectTail() && !group.isMostRecent(lastEntry)) {
      throw new IOException("another member may have entries that this replica has lost");
    }
  }

  @Override
  public void checkAppend(AppendEntriesRequestProto request) throws IOException {
    // Read the entry before the term. The leader that committed it then has this term at most, and
    // that leader and all later ones must have the entry (Raft paper, section 5.4).
    TermIndex applied = files.progress().applied();
    long term = currentTerm.getAsLong(); // 0 until Ratis has opened the log
    if (term > 0 && request.getLeaderTerm() >= term) {
      checkAgree(positions(request), applied);
    }
    if (request.getEntriesCount() > 0 && !hasRoom.getAsBoolean()) {
      throw new IOException("the Raft log cannot grow until this replica has been repaired");
    }
  }

  /** Fails if this replica must not copy the store of a leader that has these first entries. */
  void checkSnapshot(Map<Long, Long> termStarts) throws IOException {
    checkAgree(
        termStarts.entrySet().stream()
            .map(start -> TermIndex.valueOf(start.getKey(), start.getValue()))
            .toList(),
        files.progress().applied());
  }

  private void checkAgree(List<TermIndex> leaderEntries, TermIndex applied) throws IOException {
    if (leaderEntries.stream().anyMatch(entry -> contradicts(entry, applied))) {
      String reason =
          "the leader of Raft group %d lacks entry %d, which this node has already applied"
              .formatted(group.number(), applied.getIndex());
      onConflict.accept(reason);
      throw new IOException(reason);
    }
  }

  /** Whether no log can contain both entries. In a log, the terms never decrease. */
  static boolean contradicts(TermIndex entry, TermIndex other) {
    return (entry.getIndex() <= other.getIndex() && entry.getTerm() > other.getTerm())
        || (entry.getIndex() >= other.getIndex() && entry.getTerm() < other.getTerm());
  }

  /** The entries that a request shows to be in the leader's log, in order. */
  private static List<TermIndex> positions(AppendEntriesRequestProto request) {
    List<TermIndex> all = new ArrayList<>();
    if (request.hasPreviousLog()) {
      all.add(TermIndex.valueOf(request.getPreviousLog()));
    }
    request.getEntriesList().forEach(entry -> all.add(TermIndex.valueOf(entry)));
    return all;
  }

  /**
   * The log has all committed entries once it matches the leader's up to the commit index, and up
   * to an entry of the leader's own term.
   */
  @Override
  public void onAppended(AppendEntriesRequestProto request) {
    if (files.hasSuspectTail()
        && positions(request).stream()
            .anyMatch(
                each ->
                    each.getTerm() == request.getLeaderTerm()
                        && each.getIndex() >= request.getLeaderCommit())) {
      files.trustTail();
    }
  }

  @Override
  public void onAppenderFailed(long index) {
    unsentIndex.set(index);
  }

  /** The first index of a request that this leader has failed to build since the last call. */
  OptionalLong takeUnsentIndex() {
    long index = unsentIndex.getAndSet(NONE);
    return index == NONE ? OptionalLong.empty() : OptionalLong.of(index);
  }
}
