package io.herald.persistence.replicated.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.RemoteReplica.Fitness;
import io.herald.persistence.replicated.raft.ReplicaGroup.Health;
import io.herald.persistence.replicated.raft.transport.RaftPeers;
import io.herald.persistence.replicated.raft.transport.RaftTransport;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.LeaderInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReplicaGroupTest {
  private final ReplicaGroup group =
      new ReplicaGroup(
          new ClusterMap.Group(0, UUID.randomUUID(), 0, List.of(), 0),
          null,
          1000,
          Duration.ofSeconds(1),
          () -> {});

  /** Ratis would wait for it and reject changes in the meantime. */
  @Test
  void aLaggingNodeDoesNotGetLeadership() {
    RaftMember behind = RaftMember.parse("a@10.0.0.1:4550");
    var follower = ServerRpcProto.newBuilder().setId(RaftPeers.peer(behind).getRaftPeerProto());
    var leader = LeaderInfoProto.newBuilder().addFollowerInfo(follower);
    Map<String, Object> info =
        Map.of(
            "getRoleInfoProto",
            RoleInfoProto.newBuilder().setLeaderInfo(leader).build(),
            "getFollowerMatchIndices",
            new long[] {8});
    Map<String, Object> division =
        Map.of(
            "getInfo", stub(DivisionInfo.class, info),
            "getRaftLog", stub(RaftLog.class, Map.of("getLastCommittedIndex", 9L)),
            "getCommitInfos", List.of());
    group.start(
        stub(RaftServer.class, Map.of("getDivision", stub(RaftServer.Division.class, division))),
        new RaftTransport(behind.node(), null, null));
    assertThat(group.successor(List.of(behind), Fitness.FIT)).isEmpty();
  }

  /**
   * After an exception, Ratis would never finish the transfer and would reject all further changes.
   */
  @Test
  void anUnreachableSuccessorCountsAsARejection() {
    var to = RaftRpcRequestProto.newBuilder().setReplyId(RaftPeerId.valueOf("gone").toByteString());
    var request = StartLeaderElectionRequestProto.newBuilder().setServerRequest(to).build();
    var reply = new RaftTransport(null, null, null).startLeaderElection(request);
    assertThat(reply.getServerReply().getSuccess()).isFalse();
  }

  /**
   * A full disk does not block the removal of another node; a stalled or failing disk does not
   * count as a replica.
   */
  @ParameterizedTest
  @CsvSource({
    "false, false, false, FIT",
    "false, false, true, UNFIT",
    "false, true, false, SLOW",
    "false, true, true, UNFIT",
    "true, true, false, UNFIT"
  })
  void fitnessReflectsTheStateOfTheNode(
      boolean isFailing, boolean isFull, boolean stops, Fitness expected) throws IOException {
    startAdmitted();
    group.observe(new Health(isFailing, isFull, false));
    if (stops) {
      group.retire();
    }
    assertThat(group.fitness()).isEqualTo(expected);
  }

  private void startAdmitted() {
    group.admit();
    Map<String, Object> division = Map.of("getRaftLog", stub(RaftLog.class, Map.of()));
    group.start(
        stub(RaftServer.class, Map.of("getDivision", stub(RaftServer.Division.class, division))),
        null);
  }

  private static <T> T stub(Class<T> type, Map<String, Object> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (stub, method, arguments) -> answers.get(method.getName())));
  }
}
