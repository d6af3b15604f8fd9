package io.herald.persistence.replicated.ratis.workarounds;

import java.io.IOException;
import java.util.Collection;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.util.LifeCycle;

/**
 * Lets a replica vote even if its configuration is out of date. Raft requires this (Ongaro's
 * dissertation, section 4.1); otherwise a group may never elect a leader again after an interrupted
 * membership change. Ratis rejects the request in two cases:
 *
 * <ul>
 *   <li>The voter is joining, and no leader has confirmed its membership yet. When a group grows
 *       from one node to two, the first node cannot be elected without this vote.
 *   <li>The candidate joined while the voter was offline. It may have the longest log.
 * </ul>
 *
 * <p>Ratis still compares the logs and stores the vote, at most one per term.
 */
final class VoteHandler {
  private VoteHandler() {}

  /** Handles a vote request. No other request may change the group's term or log concurrently. */
  static RequestVoteReplyProto answer(Division own, RequestVoteRequestProto request)
      throws IOException {
    TermIndex last = lastEntry(own);
    RaftServerProtocol ratis = RatisInternals.forReplica(own);
    boolean isNewTerm = request.getCandidateTerm() > own.getInfo().getCurrentTerm();
    if (last == null || own.getInfo().isLeader() || !(isNewTerm || request.getPreVote())) {
      return ratis.requestVote(request);
    }
    if (own.getInfo().getLifeCycleState() == LifeCycle.State.STARTING) {
      // A joining replica normally answers a pre-vote without starting. But if it is already
      // a member in its own configuration, start it: it may be the only viable candidate.
      if (request.getPreVote() && !isListed(own.getRaftConf().getCurrentPeers(), own.getId())) {
        return preVote(own, last, request);
      }
      var unused = ratis.appendEntries(heartbeat(own, request.getServerRequest()));
    }
    RaftPeerId candidate = RaftPeerId.valueOf(request.getServerRequest().getRequestorId());
    if (isListed(own.getRaftConf().getAllPeers(), candidate)) {
      return ratis.requestVote(request);
    }
    // Ratis rejects a candidate that is not in this replica's configuration, so have it record
    // the vote as a vote for this replica itself. That still prevents a second vote in this term.
    var forItself =
        request.getServerRequest().toBuilder().setRequestorId(own.getId().toByteString());
    return ratis.requestVote(request.toBuilder().setServerRequest(forItself).build());
  }

  /**
   * The last entry in the Raft log, or else in the snapshot, because the log is empty immediately
   * after a catch-up. Null if this replica has no data: it may have been a member before, and must
   * catch up before its vote counts again.
   */
  private static TermIndex lastEntry(Division own) {
    TermIndex last = own.getRaftLog().getLastEntryTermIndex();
    SnapshotInfo copied = own.getStateMachine().getLatestSnapshot();
    return last == null && copied != null ? copied.getTermIndex() : last;
  }

  private static boolean isListed(Collection<RaftPeer> peers, RaftPeerId id) {
    return peers.stream().anyMatch(peer -> peer.getId().equals(id));
  }

  /** Handles a pre-vote, which changes no state and is not binding. */
  private static RequestVoteReplyProto preVote(
      Division own, TermIndex last, RequestVoteRequestProto request) {
    RaftRpcRequestProto from = request.getServerRequest();
    return RequestVoteReplyProto.newBuilder()
        .setServerReply(
            RaftRpcReplyProto.newBuilder()
                .setRequestorId(from.getRequestorId())
                .setReplyId(from.getReplyId())
                .setRaftGroupId(from.getRaftGroupId())
                .setSuccess(
                    last.compareTo(TermIndex.valueOf(request.getCandidateLastEntry())) <= 0))
        .setTerm(own.getInfo().getCurrentTerm())
        .setLastEntry(last.toProto())
        .build();
  }

  /**
   * A synthetic heartbeat that makes a joining replica start as a follower. It commits nothing. The
   * leader that it names is cleared in the next term or after an election timeout.
   */
  private static AppendEntriesRequestProto heartbeat(Division own, RaftRpcRequestProto candidate) {
    RaftPeerId leader = own.getInfo().getLeaderId();
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(
            leader == null
                ? candidate
                : candidate.toBuilder().setRequestorId(leader.toByteString()).build())
        .setLeaderTerm(own.getInfo().getCurrentTerm())
        .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
        .build();
  }
}
