package io.herald.persistence.replicated.ratis.transport;

import io.herald.common.file.IoCallable;
import io.herald.persistence.replicated.raft.FollowerPacing;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.leader.LogAppender;

/** Applies {@link FollowerPacing} to the requests of all groups that this node leads. */
final class PacedAppends {
  private record Term(long number, FollowerPacing<RaftPeerId> pacing) {}

  private final Map<RaftGroupId, Term> terms = new ConcurrentHashMap<>();
  private final Set<RaftGroupId> unpaced = ConcurrentHashMap.newKeySet();

  /** Makes an appender's call on its thread, and returns the response when it is due. */
  AppendEntriesReplyProto send(
      LogAppender appender,
      AppendEntriesRequestProto request,
      IoCallable<AppendEntriesReplyProto> call)
      throws IOException {
    FollowerPacing<RaftPeerId> pacing = pacing(appender.getServer(), request.getLeaderTerm());
    RaftPeerId follower = appender.getFollowerId();
    pacing.onSending(follower, System.nanoTime());
    AppendEntriesReplyProto reply = call.run();
    if (reply.getResult() == AppendResult.SUCCESS) {
      pacing.onStored(
          follower, reply.getMatchIndex(), request.getSerializedSize(), System.nanoTime());
      for (long pause;
          (pause = pacing.pauseNanos(follower, voters(appender), System.nanoTime())) > 0; ) {
        LockSupport.parkNanos(pause);
      }
    }
    return reply;
  }

  /** Runs a task that waits for a particular follower. Calls for one group must not overlap. */
  <T> T without(RaftGroupId group, IoCallable<T> task) throws IOException {
    unpaced.add(group);
    try {
      return task.run();
    } finally {
      unpaced.remove(group);
    }
  }

  private FollowerPacing<RaftPeerId> pacing(Division own, long term) {
    return terms
        .compute(
            own.getMemberId().getGroupId(),
            (group, last) ->
                last != null && last.number() == term
                    ? last
                    : new Term(term, new FollowerPacing<>()))
        .pacing();
  }

  /** The followers in the configuration; none while it changes, or while no pause may last. */
  private List<RaftPeerId> voters(LogAppender appender) {
    Division own = appender.getServer();
    RaftConfiguration members = own.getRaftConf();
    List<RaftPeerId> voters = new ArrayList<>();
    for (RaftPeer each : members.getCurrentPeers()) {
      voters.add(each.getId());
    }
    boolean isSteady =
        members.getPreviousPeers().isEmpty()
            && !unpaced.contains(own.getMemberId().getGroupId())
            && !Thread.currentThread().isInterrupted();
    return isSteady && voters.remove(own.getId()) ? voters : List.of();
  }
}
