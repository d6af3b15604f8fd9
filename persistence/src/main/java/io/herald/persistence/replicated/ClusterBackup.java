package io.herald.persistence.replicated;

import io.herald.common.file.IoCallable;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.Backup;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteBackupPart;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.persistence.replicated.replica.StoredIdentity;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Takes a backup of all groups, from the replicas on this node and on others. Thread-safe; the
 * caller's thread does the work.
 */
final class ClusterBackup {
  private static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final LocalReplicas replicas;
  private final StatusExchange exchange;
  private final StoredIdentity identity;
  private final List<LocalReplica> groups;
  private final RaftLeadership leadership;

  ClusterBackup(GroupMembership members, LocalReplicas replicas, StatusExchange exchange) {
    this.replicas = replicas;
    this.exchange = exchange;
    this.identity = members.identity();
    this.groups = members.groups();
    this.leadership = members.leadership();
  }

  /** See {@link ReplicationService#backup}. */
  Backup of(Collection<String> topics) {
    requireQuorums();
    IoCallable<List<Backup.Part>> attempt =
        () -> {
          requireQuorums();
          return Backup.checkpoint(parts(List.copyOf(topics)));
        };
    Predicate<Exception> isRetryable =
        failure ->
            !(failure instanceof FileSystemException
                || failure instanceof IllegalStateException
                || replicas.isClosing());
    return new Backup(() -> RemoteReplica.withRetries(attempt, RETRY_NANOS, isRetryable));
  }

  private void requireQuorums() {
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
  List<Backup.Part> parts(List<String> topics) throws IOException {
    KeySpace keys = identity.map().keys().at(leadership.shards());
    List<Backup.Part> parts = new ArrayList<>();
    for (int number : IntStream.range(0, keys.groups()).filter(KeySpace::hasMessages).toArray()) {
      LocalReplica group = groups.get(number);
      if (group.isWhole()) {
        parts.add(group.backupPart(topics, keys.groups()));
      } else {
        Endpoint leader =
            group
                .leader()
                .orElseThrow(() -> new IOException("Raft group " + number + " has no leader"))
                .node();
        parts.add(
            new RemoteBackupPart(
                exchange, leader, new RemoteBackupPart.Scope(number, keys.groups(), topics)));
      }
    }
    return parts;
  }
}
