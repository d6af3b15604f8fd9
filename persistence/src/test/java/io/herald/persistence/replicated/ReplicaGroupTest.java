package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LeaderInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("fast")
class ReplicaGroupTest {
  private static final RaftPeerId LEADER = RaftPeerId.valueOf("leader");

  private final ReplicaGroup group =
      new ReplicaGroup(0, RaftGroupId.randomId(), 1000, Duration.ofSeconds(1), () -> {});

  /** The change is queued when this node learns that another node has a lower limit. */
  @Test
  void aChangeThatHasBecomeTooLargeDoesNotBlockOthers() {
    CompletableFuture<Object> large = group.replicate("a", ByteBuffer.allocate(500));
    CompletableFuture<Object> small = group.replicate("b", ByteBuffer.allocate(50));
    group.limitEntryBytes(100);
    assertThat(large).isCompletedExceptionally();
    assertThat(small).isNotDone();
  }

  @Test
  void aChangeThatCannotBeSentFailsAfterFortySeconds() {
    long before = System.nanoTime();
    CompletableFuture<Object> change = group.replicate("a", ByteBuffer.allocate(50));
    group.expire(before + Duration.ofSeconds(39).toNanos());
    assertThat(change).isNotDone();
    group.expire(System.nanoTime() + Duration.ofSeconds(41).toNanos());
    assertThat(change).isCompletedExceptionally();
  }

  /** Ratis would wait for it and reject changes in the meantime. */
  @Test
  void aLaggingNodeDoesNotGetLeadership() {
    RaftMember behind = RaftMember.parse("a@10.0.0.1:4550");
    var follower = ServerRpcProto.newBuilder().setId(behind.toPeer().getRaftPeerProto());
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
    assertThat(group.transferLeadershipTo(behind)).isFalse();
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
   * A slow disk does not block the removal of another node; a stalled or failing disk does not
   * count as a replica.
   */
  @ParameterizedTest
  @CsvSource({
    "false, false, false, true, true",
    "false, false, true, true, false",
    "false, true, false, false, true",
    "false, true, true, false, false",
    "true, true, false, false, false"
  })
  void fitnessReflectsTheStateOfTheNode(
      boolean isFailing, boolean isSlow, boolean stops, boolean keepsTopics, boolean isCopy)
      throws IOException {
    startWithEntry(7, new long[] {7, 7});
    group.watchDisk(isFailing, isSlow);
    if (stops) {
      group.retire();
    }
    assertThat(group.fitness().mayKeepTopics()).isEqualTo(keepsTopics);
    assertThat(group.fitness().countsAsReplica()).isEqualTo(isCopy);
  }

  /** Otherwise the leases of all nodes would expire. Without this disk there must be a quorum. */
  @ParameterizedTest
  @CsvSource({"7, 7, true", "7, 6, false", "6, 6, false"})
  void theLeaderOfTheLeasesYieldsIfOnlyItsOwnDiskLacksAnEntry(long one, long other, boolean yields)
      throws IOException {
    startWithEntry(6, new long[] {one, other});
    for (int check = 0; check < 3; check++) {
      assertThat(group.holdsUpOthers()).isFalse();
      group.watchDisk(false, false);
    }
    assertThat(group.holdsUpOthers()).isEqualTo(yields);
    assertThat(group.hasBadDisk()).isFalse();
  }

  /** Starts as the leader, with entry 7 as the last entry. */
  private void startWithEntry(long flushed, long[] confirmed) {
    Map<String, Object> log =
        Map.of("getLastEntryTermIndex", TermIndex.valueOf(1, 7), "getFlushIndex", flushed);
    Map<String, Object> info = Map.of("isLeader", true, "getFollowerMatchIndices", confirmed);
    Map<String, Object> division =
        Map.of("getInfo", stub(DivisionInfo.class, info), "getRaftLog", stub(RaftLog.class, log));
    group.start(
        stub(RaftServer.class, Map.of("getDivision", stub(RaftServer.Division.class, division))),
        null);
  }

  /** Raft stopped on this node before the change could be applied. */
  @Test
  void pendingChangesFailWhenTheNodeStopsReplicating() {
    var own = stub(DivisionInfo.class, Map.of("isLeaderReady", true));
    Map<String, Object> division =
        Map.of("getInfo", own, "submitClientRequestAsync", new CompletableFuture<>());
    Object leading =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {RaftServer.Division.class, RaftClientAsynchronousProtocol.class},
            (stub, method, arguments) -> division.get(method.getName()));
    group.start(stub(RaftServer.class, Map.of("getId", LEADER, "getDivision", leading)), null);
    CompletableFuture<Object> change = group.replicate("a", ByteBuffer.allocate(50));
    Await.until(
        "it is answered",
        () -> {
          group.withdraw();
          return change.isDone();
        });
    assertThat(change).isCompletedExceptionally();
  }

  private static <T> T stub(Class<T> type, Map<String, Object> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (stub, method, arguments) -> answers.get(method.getName())));
  }
}
