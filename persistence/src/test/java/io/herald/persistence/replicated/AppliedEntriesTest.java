package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.format.LaterFormatException;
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
import io.herald.testkit.Await;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Applies entries to one replica, without Raft. */
class AppliedEntriesTest {
  private static final String ID = "segment|orders|1|0|1";
  private static final int EVENT_BYTES = 4 << 20;
  private static final int PARENT = 3;
  private static final int CHILD = 4;
  private static final List<RaftMember> MEMBERS =
      IntStream.range(0, 3)
          .mapToObj(i -> new RaftMember("disk" + i, new Endpoint("node" + i, 4550)))
          .toList();

  @TempDir Path directory;
  private StoredIdentity identity;
  private final List<LaterFormatException> later = new ArrayList<>();

  @BeforeEach
  void joinCluster() {
    var cluster = new DiskIdentity.Cluster("test", CHILD, MEMBERS, 0, Optional.empty());
    identity =
        new StoredIdentity(
            directory,
            DiskIdentity.of(MEMBERS.get(0), 1 << 20, Optional.empty()).in(cluster),
            () -> {});
  }

  @ParameterizedTest
  @CsvSource({"1, true", "3, true", "4, false"})
  void onlyAFailedWriteToItsKeysKeepsTheChildFromStarting(int failedGroup, boolean founds)
      throws Exception {
    ClusterMap split = identity.map().split(MEMBERS);
    String id =
        IntStream.range(0, 100)
            .mapToObj(i -> "manifest|orders|1|" + i)
            .filter(each -> split.keys().groupOf(each) == failedGroup)
            .findFirst()
            .orElseThrow();
    try (Machine node = Machine.alone(directory.resolve("node"))) {
      node.disk().fullAfter(0);
      assertThat(node.store().apply(new StoreChanges(new Random(1)).write(id)))
          .failsWithin(Duration.ofMinutes(1));
      node.disk().fullAfter(Long.MAX_VALUE);
      assertThat(node.store().health().isHealthy()).isFalse();
      apply(machineOf(node, split.group(PARENT)), 1, Proposal.mapChange(split)).join();
    }
    assertThat(DiskIdentity.read(directory).founds(CHILD)).isEqualTo(founds);
  }

  @Test
  void aReplicaDecompressesOnlyAShareOfItsHeapAheadOfItsStore() throws Exception {
    long allowed = Runtime.getRuntime().maxMemory() / 128 / EVENT_BYTES + 1;
    try (Machine node = Machine.alone(directory.resolve("node"))) {
      ReplicaStateMachine machine =
          machineOf(node, identity.map().group(identity.map().keys().groupOf(ID)));
      var applier =
          new Thread(
              () -> {
                for (long index = 1; index <= allowed + 2; index++) {
                  ByteBuffer write = StoreChanges.write(ID, index, new byte[EVENT_BYTES]);
                  var unused = apply(machine, index, write);
                }
              });
      // Writes queue up while their log is being copied. An open log would be written at once.
      var copied = new CompletableFuture<Void>();
      var unusedCopy = node.store().replaceLog(ID, target -> copied.join());
      try {
        applier.start();
        Await.until(
            "it waits", () -> applier.getState() == Thread.State.WAITING || !applier.isAlive());
        assertThat(machine.position().index()).isLessThanOrEqualTo(allowed);
      } finally {
        copied.complete(null);
      }
      Await.until("all is stored", () -> node.store().highestSequenceNr(ID).join() == allowed + 2);
    }
  }

  @Test
  void aReplicaGoesNoFurtherThanAnEntryFromALaterRelease() throws Exception {
    try (Machine node = Machine.alone(directory.resolve("node"))) {
      ReplicaStateMachine machine =
          machineOf(node, identity.map().group(identity.map().keys().groupOf(ID)));
      apply(machine, 1, StoreChanges.write(ID, 1, new byte[1])).join();
      apply(machine, 2, ByteBuffer.wrap(new byte[] {42})).join();
      apply(machine, 3, StoreChanges.write(ID, 2, new byte[1])).join();
      machine.skip(new LogPosition(2, 4));

      assertThat(later).singleElement().asString().contains("unknown kind 42");
      assertThat(machine.position().index()).isEqualTo(1);
      assertThat(node.store().highestSequenceNr(ID).join()).isEqualTo(1);
    }
  }

  private ReplicaStateMachine machineOf(Machine node, ClusterMap.Group definition) {
    var keys = new GroupKeys(identity, definition.number());
    var group = new ReplicaGroup(definition, keys, null, 1 << 20, Duration.ofSeconds(3), () -> {});
    return new ReplicaStateMachine(node.store(), group, directory, null, failure -> {}, later::add);
  }

  private static CompletableFuture<?> apply(
      ReplicaStateMachine machine, long index, ByteBuffer bytes) {
    var change = new Proposal.Change(index, bytes, 0, new CompletableFuture<>());
    return machine.apply(new LogPosition(1, index), new Proposal(1, List.of(change)).content());
  }
}
