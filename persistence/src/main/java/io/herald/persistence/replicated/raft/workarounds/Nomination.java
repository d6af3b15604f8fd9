package io.herald.persistence.replicated.raft.workarounds;

import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Starts an election as soon as a leader has crashed, instead of after one to two election
 * timeouts. An election that is requested from Ratis skips the pre-vote, so a nomination takes the
 * pre-vote's place:
 *
 * <ol>
 *   <li>A follower finds that the leader's port refuses connections, and sends its last log entry
 *       to the other follower.
 *   <li>The other follower checks the port too. The two are then a majority of their group.
 *   <li>Ratis starts an election on the other follower, unless that follower's log is behind or the
 *       leader's term has ended. Ratis still decides every vote.
 * </ol>
 */
public final class Nomination {
  /** Nominations require this group size. In a larger group, two followers are not a majority. */
  private static final int MEMBERS = 3;

  private Nomination() {}

  /**
   * Builds the request that asks the other follower to start an election. No other request may
   * change the group's log concurrently.
   *
   * @return empty unless this replica follows {@code leader} in a group of three
   */
  public static Optional<StartLeaderElectionRequestProto> of(Division own, RaftPeerId leader) {
    List<RaftPeerId> members =
        own.getRaftConf().getAllPeers().stream().map(RaftPeer::getId).toList();
    List<RaftPeerId> others =
        members.stream().filter(id -> !id.equals(own.getId()) && !id.equals(leader)).toList();
    if (!leader.equals(own.getInfo().getLeaderId())
        || members.size() != MEMBERS
        || others.size() != 1) {
      return Optional.empty();
    }
    RaftPeerId nominee = others.get(0);
    var sender = RaftGroupMemberId.valueOf(leader, own.getMemberId().getGroupId());
    return Optional.ofNullable(own.getRaftLog().getLastEntryTermIndex())
        .map(
            last ->
                RatisInternals.electionRequest(
                    sender, nominee, required(last, own.getId(), nominee)));
  }

  /**
   * Whether this replica's log reaches the entry that a nomination requires. Ratis checks this too,
   * but logs a warning if the check fails.
   */
  public static boolean qualifies(Division own, StartLeaderElectionRequestProto nomination) {
    TermIndex last = own.getRaftLog().getLastEntryTermIndex();
    return last != null && last.compareTo(TermIndex.valueOf(nomination.getLeaderLastEntry())) >= 0;
  }

  /**
   * The entry that the nominee's log must reach. Both followers nominate each other, and two
   * candidates would split the vote. If their logs are equal, only the higher ID qualifies.
   */
  static TermIndex required(TermIndex last, RaftPeerId self, RaftPeerId nominee) {
    boolean winsTie = self.toString().compareTo(nominee.toString()) > 0;
    return winsTie ? TermIndex.valueOf(last.getTerm(), last.getIndex() + 1) : last;
  }
}
