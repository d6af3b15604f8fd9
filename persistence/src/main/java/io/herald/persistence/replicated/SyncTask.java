package io.herald.persistence.replicated;

import io.herald.cluster.runtime.TaskThreads;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteBackupPart;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.time.Duration;
import java.util.List;

/**
 * Fsyncs and repairs this node's replicas, purges their Raft logs, and compares the nodes' free
 * space. It has its own thread, which blocks on the disk and on other nodes.
 */
final class SyncTask {
  private static final Duration SYNC_INTERVAL = Duration.ofSeconds(5);
  private static final Duration REPAIR_INTERVAL = Duration.ofMillis(500);

  private final KnownNodes nodes;
  private final LocalReplicas replicas;
  private final StatusReporter reporter;
  private final DiskMonitor disk;
  private final RemoteBackupPart.Source backups;
  private final ReplicaSettings settings;
  private final List<LocalReplica> groups;
  private final PeerStatuses statuses;
  private final DiskSpace space;
  private final TaskThreads thread = TaskThreads.single("herald-replica-sync");

  SyncTask(
      ReplicaSettings settings,
      EmbeddedStore store,
      List<LocalReplica> groups,
      PeerStatuses statuses,
      KnownNodes nodes,
      LocalReplicas replicas,
      StatusReporter reporter,
      DiskMonitor disk,
      RemoteBackupPart.Source backups) {
    this.nodes = nodes;
    this.replicas = replicas;
    this.reporter = reporter;
    this.disk = disk;
    this.backups = backups;
    this.settings = settings;
    this.groups = groups;
    this.statuses = statuses;
    this.space = DiskSpace.of(store);
  }

  void start() {
    thread.repeat(Duration.ZERO, REPAIR_INTERVAL, this::checkDisks);
    thread.repeat(Duration.ofSeconds(1), SYNC_INTERVAL, this::maintainGroups);
  }

  void stop() {
    thread.shutDown();
  }

  /** Fsyncs the store, and checks the peers' free space and entry size limits. */
  private void maintainGroups() {
    backups.endSilent();
    disk.makeDurable();
    if (!groups.isEmpty()) {
      compareDisks();
      replicas.limitChanges(statuses.trusted());
    }
  }

  private void compareDisks() {
    disk.compareWith(settings.self(), space, () -> statuses.fetch(nodes.neighbors()));
  }

  void checkDisks() {
    reporter.measureDisk();
    disk.limitEntries();
    disk.purgeUnreadableLogs();
    disk.repair();
    if (disk.isPeerLowOnSpace()) {
      compareDisks();
    }
  }
}
