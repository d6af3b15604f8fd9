package io.herald.persistence.replicated.raft;

import akka.Done;
import io.herald.persistence.replicated.membership.RaftMember;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * A Raft group as one run of its local replica sees it. A restart of the replica creates a new
 * instance. Thread-safe; a method blocks only if it says so.
 */
public interface RaftGroup {
  /**
   * What a leader knows about a member, or about a node that is catching up to become one.
   *
   * @param matchIndex the last entry that it has acknowledged in this term; −1 if there is none
   * @param silence the time since its last response, or since the leader began to contact it
   * @param isRefusing whether its node has refused the last connection
   */
  record Follower(String disk, long matchIndex, Duration silence, boolean isRefusing) {}

  /** The replica is not the leader, or has lost its leadership before it knew the outcome. */
  final class NotLeaderException extends IOException {
    private static final long serialVersionUID = 1L;

    public NotLeaderException() {
      super("this node is not the leader of the Raft group");
    }
  }

  RaftState state();

  RaftLog log();

  /** Empty unless this replica leads. */
  List<Follower> followers();

  /**
   * The commit index of each member by disk ID, as far as this replica has heard. Even a leader's
   * never exceeds what it has fsynced, so a shorter log proves that a disk has lost data.
   */
  Map<String, Long> commitIndexes();

  /**
   * Whether this leader has sent a follower nothing for some time, because reading the log blocks.
   */
  boolean hasBlockedSender(Duration time);

  /**
   * Appends an entry in the leader's current term. Entries are appended in call order. May block
   * while the disk is stalled. The caller must not change the buffer afterward.
   *
   * @return completes with the future of {@link RaftListener#apply}, and may never complete without
   *     a quorum. After any failure, including {@link NotLeaderException}, the entry may still be
   *     committed
   */
  CompletableFuture<Done> propose(ByteBuffer entry);

  /**
   * Completes when this replica has applied everything that was committed before the call (Raft
   * paper, section 8). Works on followers too. Fails after 10 s at the latest. A leader that has
   * been replaced without noticing it yet may still confirm a barrier, for itself and its
   * followers.
   */
  CompletableFuture<Done> readBarrier();

  /**
   * Makes a follower the leader (Ongaro's dissertation, section 3.10), also while a new member is
   * catching up. Blocks for up to {@code Timeouts.RAFT_TRANSFER}; proposals may fail meanwhile.
   *
   * @return whether the target is known to lead. It may still be elected after a failure
   */
  boolean transferTo(RaftMember target) throws IOException;

  /**
   * Makes a follower accept entries again after {@link RaftListener#catchUpFrom} has completed,
   * which otherwise takes another request of the leader. Does nothing while no leader is known, so
   * repeat it until {@link RaftListener#reload} is called. May block.
   */
  void resumeAfter(LogPosition caughtUp) throws IOException;
}
