package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.StoreChanges;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.replica.GroupKeys;
import io.herald.persistence.replicated.replica.Proposal;
import io.herald.persistence.replicated.replica.ReplicaGroup;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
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
            .in(new DiskIdentity.Cluster("test", CHILD, members, 0, Optional.empty()));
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
            null,
            1 << 20,
            Duration.ofSeconds(3),
            () -> {});

    try (Machine node = Machine.alone(directory.resolve("node"))) {
      node.disk().fullAfter(0);
      assertThat(node.store().apply(new StoreChanges(new Random(1)).write(id)))
          .failsWithin(Duration.ofMinutes(1));
      node.disk().fullAfter(Long.MAX_VALUE);
      assertThat(node.store().health().isHealthy()).isFalse();
      apply(new ReplicaStateMachine(node.store(), group, directory, null, failure -> {}), split);
    }
    assertThat(DiskIdentity.read(directory).founds(CHILD)).isEqualTo(founds);
  }

  private static void apply(ReplicaStateMachine machine, ClusterMap map) {
    var change = new Proposal.Change(1, Proposal.mapChange(map), 0, new CompletableFuture<>());
    machine.apply(new LogPosition(1, 1), new Proposal(1, List.of(change)).content()).join();
  }
}
