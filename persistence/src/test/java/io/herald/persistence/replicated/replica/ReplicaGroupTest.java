package io.herald.persistence.replicated.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.replicated.raft.RaftState.Phase;
import io.herald.persistence.replicated.raft.RaftState.Role;
import io.herald.persistence.replicated.ratis.transport.RaftTransport;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReplicaGroupTest {
  private final ReplicaGroup group =
      new ReplicaGroup(
          new ClusterMap.Group(0, UUID.randomUUID(), 0, List.of(), 0),
          null,
          null,
          1000,
          Duration.ofSeconds(1),
          () -> {});

  /** Ratis would wait for it and reject changes in the meantime. */
  @Test
  void aLaggingNodeDoesNotGetLeadership() {
    RaftMember behind = RaftMember.parse("a@10.0.0.1:4550");
    var state =
        new RaftState(
            Phase.RUNNING,
            Role.LEADER,
            1,
            1,
            Optional.of("b"),
            true,
            RaftState.LOADING.configuration(),
            9,
            9,
            9);
    var follower = new RaftGroup.Follower("a", 8, Duration.ZERO, false);
    group.onStarted(
        stub(
            RaftGroup.class,
            Map.of("state", state, "followers", List.of(follower), "commitIndexes", Map.of())));

    assertThat(group.isInSync(behind)).isFalse();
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

  @ParameterizedTest
  @CsvSource({
    // the term and index of a leader's entry; whether it rules out entry 10 of term 3
    "3, 10, false",
    "3, 9, false",
    "2, 9, false",
    "3, 11, false",
    "4, 11, false",
    "4, 10, true",
    "2, 10, true",
    "4, 9, true",
    "2, 11, true"
  })
  void anEntryContradictsAnotherIfNoLogCanHaveBoth(long term, long index, boolean expected) {
    assertThat(ReplicaGuard.contradicts(new LogPosition(term, index), new LogPosition(3, 10)))
        .isEqualTo(expected);
  }

  private static <T> T stub(Class<T> type, Map<String, Object> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (stub, method, arguments) -> answers.get(method.getName())));
  }
}
