package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.StoreChanges;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.GroupKeys;
import io.herald.persistence.replicated.raft.Proposal;
import io.herald.persistence.replicated.raft.ReplicaGroup;
import io.herald.persistence.replicated.raft.ReplicaStateMachine;
import io.herald.persistence.replicated.raft.StoredIdentity;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Applies a split to one replica, without Raft. */
class SplitEntryTest {
  private static final int PARENT = 3;
  private static final int CHILD = 4;

  @TempDir Path directory;

  @ParameterizedTest
  @CsvSource({"1, true", "3, true", "4, false"})
  void onlyAFailedWriteToItsKeysKeepsTheChildFromStarting(int failedGroup, boolean founds)
      throws Exception {
    List<RaftMember> members =
        IntStream.range(0, 3)
            .mapToObj(i -> new RaftMember("disk" + i, new Endpoint("node" + i, 4550)))
            .toList();
    DiskIdentity own =
        DiskIdentity.of(members.get(0), 1 << 20)
            .in(new DiskIdentity.Cluster("test", CHILD, members, 0));
    var identity = new StoredIdentity(directory, own, () -> {});
    ClusterMap split = identity.map().split(members);
    String id =
        IntStream.range(0, 100)
            .mapToObj(i -> "manifest|orders|1|" + i)
            .filter(each -> split.keys().groupOf(each) == failedGroup)
            .findFirst()
            .orElseThrow();
    var group =
        new ReplicaGroup(
            split.group(PARENT),
            new GroupKeys(identity, PARENT),
            1 << 20,
            Duration.ofSeconds(3),
            () -> {});

    try (Machine node = Machine.alone(directory.resolve("node"))) {
      node.disk().fullAfter(0);
      assertThat(node.store().apply(new StoreChanges(new Random(1)).write(id)))
          .failsWithin(Duration.ofMinutes(1));
      node.disk().fullAfter(Long.MAX_VALUE);
      assertThat(node.store().health().isHealthy()).isFalse();
      apply(new ReplicaStateMachine(node.store(), group, null, failure -> {}), split);
    }
    assertThat(DiskIdentity.read(directory).founds(CHILD)).isEqualTo(founds);
  }

  private static void apply(ReplicaStateMachine machine, ClusterMap map) {
    var change = new Proposal.Change(1, Proposal.mapChange(map), 0, new CompletableFuture<>());
    var content =
        StateMachineLogEntryProto.newBuilder()
            .setLogData(new Proposal(1, List.of(change)).getContent());
    LogEntryProto entry =
        LogEntryProto.newBuilder().setTerm(1).setIndex(1).setStateMachineLogEntry(content).build();
    machine.applyTransaction(machine.startTransaction(entry, RaftPeerRole.FOLLOWER)).join();
  }
}
