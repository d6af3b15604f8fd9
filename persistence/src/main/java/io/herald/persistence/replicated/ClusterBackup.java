package io.herald.persistence.replicated;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.DataFormat;
import io.herald.config.Endpoint;
import io.herald.persistence.backup.BackupPart;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteBackupPart;
import io.herald.persistence.replicated.replica.StoredIdentity;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Takes points from the replicas on this node and on others. Thread-safe and blocking. */
record ClusterBackup(
    StoredIdentity identity,
    List<LocalReplica> groups,
    RaftLeadership leadership,
    KnownNodes nodes,
    LocalReplicas replicas,
    StatusExchange exchange,
    RemoteBackupPart.Source local,
    Runnable requireAdmitted)
    implements BackupSource {
  /** A slow node only makes the capture repeat its steps, so do not wait long for it. */
  private static final Duration HOLD_WAIT = Duration.ofSeconds(1);

  @Override
  public DataFormat format() throws IOException {
    return local.format();
  }

  @Override
  public boolean isRetryable(Exception failure) {
    return !(failure instanceof FileSystemException
        || failure instanceof IllegalStateException
        || replicas.isClosing());
  }

  @Override
  public void hold(long id, boolean isHeld) {
    local.hold(id, isHeld);
    CompletableFuture<Void> told =
        CompletableFuture.allOf(
            nodes.others().stream()
                .map(node -> RemoteBackupPart.hold(exchange, node, id, isHeld))
                .toArray(CompletableFuture<?>[]::new));
    if (isHeld) {
      NodeRuntime.current().await(NodeRuntime.current().completeAfter(HOLD_WAIT, told, null));
    }
  }

  @Override
  public void checkIsAvailable() {
    requireAdmitted.run();
    for (LocalReplica group : groups) {
      Optional<String> problem = leadership.unavailableReason(group.number());
      if (problem.isPresent() && group.group().keys().hasMessages()) {
        throw new IllegalStateException(problem.get());
      }
    }
  }

  /**
   * Creates a backup part for each data group. A part reads from the local replica if that replica
   * is complete, and otherwise from the group's leader.
   */
  @Override
  public List<BackupPart> parts(List<String> topics) throws IOException {
    checkIsAvailable();
    KeySpace keys = identity.map().keys().at(leadership.shards());
    List<BackupPart> parts = new ArrayList<>();
    for (int number : IntStream.range(0, keys.groups()).filter(KeySpace::hasMessages).toArray()) {
      LocalReplica group = groups.get(number);
      var scope = new RemoteBackupPart.Scope(number, keys.groups(), topics);
      if (group.isWhole()) {
        parts.add(local.part(scope));
      } else {
        Endpoint leader =
            group
                .leader()
                .orElseThrow(() -> new IOException("Raft group " + number + " has no leader"))
                .node();
        parts.add(new RemoteBackupPart(exchange, leader, scope, id -> keys.groupOf(id) == number));
      }
    }
    return parts;
  }
}
