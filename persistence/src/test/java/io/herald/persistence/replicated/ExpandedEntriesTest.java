package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.StoreChanges;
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
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Applies compressed entries to one replica, without Raft. */
class ExpandedEntriesTest {
  private static final String ID = "segment|orders|1|0|1";
  private static final int EVENT_BYTES = 4 << 20;

  @TempDir Path directory;

  @Test
  void aReplicaDecompressesOnlyAShareOfItsHeapAheadOfItsStore() throws Exception {
    long allowed = Runtime.getRuntime().maxMemory() / 128 / EVENT_BYTES + 1;
    try (Machine node = Machine.alone(directory.resolve("node"))) {
      ReplicaStateMachine machine = machineOf(node);
      var applier =
          new Thread(
              () -> {
                for (long index = 1; index <= allowed + 2; index++) {
                  apply(machine, index);
                }
              });
      // Writes queue up while their log is being copied. An open log would be written at once.
      var copied = new CompletableFuture<Void>();
      var unused = node.store().replaceLog(ID, target -> copied.join());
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

  private ReplicaStateMachine machineOf(Machine node) {
    List<RaftMember> members =
        IntStream.range(0, 3)
            .mapToObj(i -> new RaftMember("disk" + i, new Endpoint("node" + i, 4550)))
            .toList();
    DiskIdentity own =
        DiskIdentity.of(members.get(0), 1 << 20)
            .in(new DiskIdentity.Cluster("test", 4, members, 0, Optional.empty()));
    var identity = new StoredIdentity(directory, own, () -> {});
    int number = identity.map().keys().groupOf(ID);
    var keys = new GroupKeys(identity, number);
    var group =
        new ReplicaGroup(
            identity.map().group(number), keys, null, 1 << 20, Duration.ofSeconds(3), () -> {});
    return new ReplicaStateMachine(node.store(), group, directory, null, failure -> {});
  }

  private static void apply(ReplicaStateMachine machine, long index) {
    ByteBuffer write = StoreChanges.write(ID, index, new byte[EVENT_BYTES]);
    var change = new Proposal.Change(index, write, 0, new CompletableFuture<>());
    var unused =
        machine.apply(new LogPosition(1, index), new Proposal(1, List.of(change)).content());
  }
}
