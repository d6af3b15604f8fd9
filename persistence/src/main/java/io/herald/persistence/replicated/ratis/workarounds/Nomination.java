package io.herald.persistence.replicated.ratis.workarounds;

import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Starts an election as soon as a leader has crashed, instead of after one to two election
 * timeouts. Ratis skips the pre-vote for an explicitly requested election, so these steps replace
 * the pre-vote:
 *
 * <ol>
 *   <li>A follower finds that the leader's port is closed. It nominates the other follower by
 *       sending it the term and index of its last log entry.
 *   <li>The nominee checks the port too. A majority of the group has now seen the crash.
 *   <li>Ratis starts an election on the nominee, unless the nominee's log is behind or the leader's
 *       term has ended. Ratis still decides every vote.
 * </ol>
 *
 * <p>A pre-vote from a follower with a shorter log is a nomination too; see {@link #inPreVote}.
 */
public final class Nomination {
  /** Nominations require this group size. In a larger group, two followers are not a majority. */
  private static final int MEMBERS = 3;

  private Nomination() {}

  /**
   * Builds the request that asks the other follower to start an election; empty unless this replica
   * follows {@code leader} in a group of three. The group's log must not change concurrently.
   */
  public static Optional<StartLeaderElectionRequestProto> of(Division own, RaftPeerId leader) {
    Optional<RaftPeerId> other = otherFollower(own, leader);
    if (!leader.equals(own.getInfo().getLeaderId()) || other.isEmpty()) {
      return Optional.empty();
    }
    RaftPeerId nominee = other.orElseThrow();
    var sender = RaftGroupMemberId.valueOf(leader, own.getMemberId().getGroupId());
    return Optional.ofNullable(own.getRaftLog().getLastEntryTermIndex())
        .map(
            last ->
                RatisInternals.electionRequest(
                    sender, nominee, required(last, own.getId(), nominee)));
  }

  /** The third member of a group of three; empty in other groups, and if the leader is null. */
  private static Optional<RaftPeerId> otherFollower(Division own, RaftPeerId leader) {
    List<RaftPeerId> members =
        own.getRaftConf().getAllPeers().stream().map(RaftPeer::getId).toList();
    List<RaftPeerId> others =
        members.stream().filter(id -> !id.equals(own.getId()) && !id.equals(leader)).toList();
    return leader != null && members.size() == MEMBERS && others.size() == 1
        ? Optional.of(others.get(0))
        : Optional.empty();
  }

  /**
   * Builds the request that starts an election on this replica, if the other follower has timed out
   * first but has a shorter log, as a paced one does. Both must have missed the leader for as long
   * as a pre-vote requires. The group would otherwise wait for this replica's timeout too. The
   * group's log must not change concurrently.
   */
  public static Optional<StartLeaderElectionRequestProto> inPreVote(
      Division own, RequestVoteRequestProto request) {
    RaftPeerId leader = own.getInfo().getLeaderId();
    long term = own.getInfo().getCurrentTerm();
    TermIndex last = own.getRaftLog().getLastEntryTermIndex();
    RaftPeerId candidate = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
    if (!request.getPreVote()
        || request.getCandidateTerm() > term
        || last == null
        || last.getTerm() != term
        || last.compareTo(TermIndex.valueOf(request.getCandidateLastEntry())) <= 0
        || !own.getRaftConf().getPreviousPeers().isEmpty()
        || !otherFollower(own, leader).equals(Optional.of(candidate))
        || !missesLeader(own)) {
      return Optional.empty();
    }
    var sender = RaftGroupMemberId.valueOf(leader, own.getMemberId().getGroupId());
    return Optional.of(RatisInternals.electionRequest(sender, own.getId(), last));
  }

  private static boolean missesLeader(Division own) {
    var follower = own.getInfo().getRoleInfoProto().getFollowerInfo(); // zeros in another role
    return follower.getOutstandingOp() == 0
        && follower.getLeaderInfo().getLastRpcElapsedTimeMs() >= own.properties().minRpcTimeoutMs();
  }

  /**
   * Whether this replica's log reaches the entry that the nomination requires of a candidate. Ratis
   * checks this too, but would log a warning if the check failed.
   */
  public static boolean qualifies(Division own, StartLeaderElectionRequestProto nomination) {
    TermIndex last = own.getRaftLog().getLastEntryTermIndex();
    return last != null && last.compareTo(TermIndex.valueOf(nomination.getLeaderLastEntry())) >= 0;
  }

  /**
   * The entry that the nominee's log must reach for it to become a candidate. The two followers
   * nominate each other, but two candidates would split the vote. If their logs are equal, only the
   * follower with the higher ID therefore qualifies.
   */
  static TermIndex required(TermIndex last, RaftPeerId self, RaftPeerId nominee) {
    boolean winsTie = self.toString().compareTo(nominee.toString()) > 0;
    return winsTie ? TermIndex.valueOf(last.getTerm(), last.getIndex() + 1) : last;
  }
}
