package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.format.LaterFormatException;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.replica.GroupKeys;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteBackupPart;
import io.herald.persistence.replicated.replica.ReplicaGroup;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one {@link LocalReplica} for each group in the cluster map, and stops them all if this node
 * must no longer replicate. Thread-safe.
 */
final class LocalReplicas {
  private static final Logger LOG = LoggerFactory.getLogger(LocalReplicas.class);

  private final KnownNodes nodes;
  private final RaftNode raft;
  private final TaskThreads calls;
  private final StartupProgress startup;
  private final RemoteBackupPart.Source backups;
  private final List<Path> entriesAtStart; // the initial files in the Raft directory
  private final ReplicaSettings settings;
  private final EmbeddedStore store;
  private final StoredIdentity identity;
  private final List<LocalReplica> groups;
  private final RaftLeadership leadership;
  private final PeerStatuses statuses;
  private final RaftBudget budget;
  private final AtomicReference<String> stopReason = new AtomicReference<>();
  private volatile boolean isClosing;

  LocalReplicas(
      ReplicaSettings settings,
      EmbeddedStore store,
      StoredIdentity identity,
      List<LocalReplica> groups,
      RaftLeadership leadership,
      PeerStatuses statuses,
      KnownNodes nodes,
      RaftNode raft,
      TaskThreads calls,
      StartupProgress startup,
      RemoteBackupPart.Source backups,
      List<Path> entriesAtStart) {
    this.nodes = nodes;
    this.raft = raft;
    this.calls = calls;
    this.startup = startup;
    this.backups = backups;
    this.entriesAtStart = entriesAtStart;
    this.settings = settings;
    this.store = store;
    this.identity = identity;
    this.groups = groups;
    this.leadership = leadership;
    this.statuses = statuses;
    this.budget = new RaftBudget(settings);
  }

  /** Restarts the replicas that are on disk, and starts to accept the calls of other nodes. */
  void start(PeerCalls.Service service) throws IOException {
    DiskIdentity own = identity.current();
    own.map().ifPresent(map -> map.groups().forEach(group -> groups.add(replicaOf(group))));
    raft.start(own.self(), own.changeBytesMax(), this::createMachine, service);
  }

  /**
   * Creates a LocalReplica for each Raft group that is new in the cluster map, and stops
   * replication if this node was removed. Runs as soon as the map changes, because a leader must
   * know about a group split before restarting its topics.
   */
  synchronized void onIdentityChanged() {
    DiskIdentity own = identity.current();
    if (own.map().isEmpty()) {
      return;
    }
    ClusterMap map = own.map().get();
    for (ClusterMap.Group group : map.groups().subList(groups.size(), map.groups().size())) {
      LocalReplica replica = replicaOf(group);
      if (stopReason().isPresent()) {
        replica.withdraw();
      }
      groups.add(replica);
    }
    if (leadership.shards() < groups.size()) {
      if (startup.isAdmitted()) {
        limitChanges(statuses.trusted());
      }
      leadership.track(groups, map.keys());
    }
    for (LocalReplica group : groups) {
      if (startup.isAdmitted()
          && own.founds(group.number())) { // bootstrap now, because clients are waiting
        var unused =
            calls.async(
                () -> {
                  group.bootstrap();
                  return Done.getInstance();
                });
      }
    }
    own.removalReason().ifPresent(startup::fail);
    own.removalReason().ifPresent(this::stopReplication);
  }

  private LocalReplica replicaOf(ClusterMap.Group definition) {
    var group =
        new ReplicaGroup(
            definition,
            new GroupKeys(identity, definition.number()),
            raft.peers(),
            // Until the other nodes report their entry size limits, use one that all accept.
            Math.min(identity.current().changeBytesMax(), ReplicaSettings.CHANGE_BYTES_SAFE),
            settings.failureAfter(),
            this::leaderHasChanged);
    return new LocalReplica(group, store, raft, calls, settings.directory(), entriesAtStart);
  }

  private ReplicaStateMachine createMachine(UUID id) {
    LocalReplica group =
        groups.stream()
            .filter(each -> each.group().definition().id().equals(id))
            .findFirst()
            .orElseThrow();
    var machine =
        new ReplicaStateMachine(
            store, group.group(), group.files(), budget, this::onConflict, this::onLaterFormat);
    group.machine(machine);
    return machine;
  }

  private void leaderHasChanged() {
    leadership.onRaftEvent();
    if (startup.hasStarted() && nodes.haveLeaders()) {
      startup.onLeadersElected();
    }
  }

  /**
   * Admits this node if it has joined its groups, and returns whether that has just happened.
   * Synchronized, so that a group that is added meanwhile is not overlooked.
   */
  synchronized boolean tryAdmit() {
    leaderHasChanged();
    boolean hasJoined =
        !startup.isAdmitted()
            && startup.onGroups(
                groups.stream().map(nodes::progress).toList(), NodeClock.monotonicNanos());
    if (hasJoined) {
      startup.admit();
    }
    return hasJoined;
  }

  /** Limits the size of Raft entries to the largest that every node accepts. */
  void limitChanges(Map<Endpoint, NodeStatus> peers) {
    int bytesMax =
        peers.values().stream()
            .mapToInt(NodeStatus::changeBytesMax)
            .reduce(identity.current().changeBytesMax(), Math::min);
    groups.forEach(group -> group.group().queue().limitEntryBytes(bytesMax));
  }

  /** Polls Raft for what it does not report. May block while the disk is stalled. */
  void watchGroups() {
    for (LocalReplica each : groups) {
      try {
        Optional<ReplicaStateMachine> machine = each.machine();
        if (machine.isPresent() && each.group().refreshLeader()) {
          each.group().cacheLastEntry();
          machine.get().catchUp().resume();
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot check Raft group {}", each.number(), e);
      }
    }
  }

  /** Why this node has stopped replicating until its next restart; empty if it is replicating. */
  Optional<String> stopReason() {
    return Optional.ofNullable(stopReason.get());
  }

  /** Stops replication, because following a leader would discard data that only this node has. */
  void onConflict(String reason) {
    Incident.DISK_DAMAGE.report();
    stopReplication(
        ("this node has stopped replicating because %s. Other disks have lost acknowledged data, and this node may have the only copy. Its data is unchanged;"
                + " see \"A node has stopped replicating\" in docs/guide/replication.md")
            .formatted(reason));
  }

  private void onLaterFormat(LaterFormatException later) {
    stopReplication("this node has stopped replicating because " + later.getMessage());
  }

  /** Stops Raft on this node; the others continue if they form a quorum. */
  private void stopReplication(String message) {
    if (!isClosing && stopReason.compareAndSet(null, message)) {
      LOG.error("{}", message);
      calls.executeUnlessShutDown(this::stop);
    }
  }

  private void stop() {
    // Mark the replicas as withdrawn before clearing their state machines. Otherwise, they
    // would count as lost, and this node would ask to be removed from their groups.
    groups.forEach(LocalReplica::withdraw);
    groups.forEach(group -> group.machine(null));
    leadership.onRaftEvent();
    backups.endAll();
    try {
      raft.stop();
    } catch (IOException e) {
      LOG.debug("Cannot close the Raft server", e);
    }
    groups.forEach(group -> group.group().onLeaderChanged(""));
  }

  /** Records that the node is shutting down, so that errors no longer stop replication. */
  void onClosing() {
    isClosing = true;
  }

  boolean isClosing() {
    return isClosing;
  }
}
