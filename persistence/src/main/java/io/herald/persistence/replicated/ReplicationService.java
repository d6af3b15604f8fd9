package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.file.FileStatus;
import io.herald.common.file.IoCallable;
import io.herald.config.Endpoint;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.disk.ReplicaRestarter;
import io.herald.persistence.replicated.disk.StartupDiskCheck;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.Recovery;
import io.herald.persistence.replicated.peer.LinkProbes;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteBackupPart;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.persistence.replicated.replica.ReplicaComparison;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.replicated.status.RaftGroups;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The replicas of the store across the cluster, as seen from this node. Topics and partitions are
 * sharded across Raft groups, each with its own leader. Only the leader changes a group's data
 * ({@link RaftLeadership}). {@link Placement} determines the members.
 *
 * <p>This class is the facade, and wires the parts. Thread-safe. Each task has its own thread, so
 * that one that waits for a disk or another node does not delay the others:
 *
 * <pre>
 * task               what it changes
 * JoinTask           the node's identity; creates, restarts and deletes replicas
 * SyncTask           checkpoints, Raft logs and damaged logs
 * Controller         the assignment of replicas, while this node leads the metadata group
 * RaftLeadership     which topics run here; never blocks
 * HealthTask         the node's health; starts leadership transfers; never blocks
 * PeerTask           the other nodes' statuses, and readiness
 * watchGroups        what is cached from Raft
 * ReplicaComparison  marks logs as incomplete
 * </pre>
 */
public final class ReplicationService implements Replication, RaftGroups, AutoCloseable {
  private static final Duration CONTROL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration WATCH_INTERVAL = Duration.ofMillis(250);
  private static final Duration COMPARISON_INTERVAL = Duration.ofDays(1);
  private static final long LISTING_RETRY_NANOS = TimeUnit.SECONDS.toNanos(15);

  private final ReplicaSettings settings;
  private final RaftNode raft;
  private final TaskThreads calls = TaskThreads.unbounded("herald-replica-task");
  private final List<LocalReplica> groups = new CopyOnWriteArrayList<>();
  private final DiskMonitor disk = new DiskMonitor(groups);
  private final RemoteBackupPart.Source backups = new RemoteBackupPart.Source(groups, calls);
  private final LinkProbes probes;
  private final StatusExchange exchange;
  private final ReplicaMonitor monitor;
  private final Contacts contacts;
  private final HealthMonitor health;
  private final Standings standings;
  private final RaftLeadership leadership;
  private final ArchiveExchange archives;
  private final LinkReadiness links;
  private final StartupProgress startup;
  private final AtomicInteger stops = new AtomicInteger();
  private volatile Components components; // null until start() has checked the disk

  public ReplicationService(ReplicaSettings settings, RaftNode raft) {
    this.settings = settings;
    this.raft = raft;
    this.probes = new LinkProbes(raft.peers(), calls);
    this.exchange = new StatusExchange(settings.self(), raft.peers(), calls);
    this.monitor = new ReplicaMonitor(settings.self(), groups);
    this.contacts = new Contacts(settings.self(), this::peerStatuses);
    this.health = new HealthMonitor(settings.cooldown());
    this.standings = new Standings(settings.self(), probes, health::health, this::peerStatuses);
    this.leadership =
        new RaftLeadership(
            settings,
            calls,
            contacts,
            () -> components.reporter.survey(),
            standings,
            new LeadershipEvents());
    this.archives = new ArchiveExchange(settings.self(), groups, leadership);
    this.links = new LinkReadiness(settings.self());
    this.startup = new StartupProgress(settings.failureAfter());
  }

  private Map<Endpoint, NodeStatus> peerStatuses() {
    return components == null ? Map.of() : components.statuses.trusted();
  }

  /**
   * Joins the other nodes; the store must be open.
   *
   * @throws IllegalStateException with a message for the operator, if this node cannot be a member
   */
  public void start(EmbeddedStore store) throws IOException {
    DiskIdentity checked =
        new StartupDiskCheck(settings, store, raft.files(), exchange)
            .identify(
                isAble ->
                    startup.mayBootstrap(isAble, settings.seeds(), NodeClock.monotonicNanos()));
    var identity = new StoredIdentity(settings.directory(), checked, this::onIdentityChanged);
    for (int group : checked.claims().keySet()) {
      if (checked.superseded(group)) {
        Detachment.release(store, raft.files(), settings.directory(), identity, group);
      }
    }
    if (!checked.claims().isEmpty()) { // a restart
      health.coolDown(NodeClock.monotonicNanos());
    }
    components = new Components(store, identity);
    components.reporter.measureDisk();
    components.replicas.start(components);
    leadership.start(components.statuses);
    startup.onStarted();
    onIdentityChanged();
    var unusedReports = store.findMissing();
    components.startTasks();
  }

  private void onIdentityChanged() {
    if (startup.hasStarted()) {
      components.replicas.onIdentityChanged();
    }
  }

  /** The parts that need the open store and this disk's identity. Serves the other nodes' calls. */
  private final class Components implements PeerCalls.Service {
    final EmbeddedStore store;
    final StoredIdentity identity;
    final PeerStatuses statuses;
    final ReplicaRestarter restarter = new ReplicaRestarter(raft.files());
    final GroupMembership members;
    final KnownNodes nodes;
    final LogListing listing;
    final LocalReplicas replicas;
    final StatusReporter reporter;
    final Controller controller;
    final OperatorRequests requests;
    final ReplicaComparison comparison;
    final ClusterBackup backup;
    final PeerTask peerTask;
    final HealthTask healthTask;
    final JoinTask joinTask;
    final SyncTask syncTask;
    final TaskThreads controlling = TaskThreads.single("herald-replica-controller");
    final TaskThreads comparing = TaskThreads.single("herald-replica-compare");
    final TaskThreads watching = TaskThreads.single("herald-replica-watch");

    Components(EmbeddedStore store, StoredIdentity identity) throws IOException {
      this.store = store;
      this.identity = identity;
      statuses = new PeerStatuses(exchange, identity, this::onStatus);
      nodes = new KnownNodes(settings, identity, groups);
      listing = new LogListing(identity, groups, leadership, statuses, nodes);
      members =
          new GroupMembership(
              settings, store, raft.files(), identity, groups, leadership, statuses, restarter);
      replicas = newLocalReplicas();
      reporter = newStatusReporter();
      controller =
          new Controller(settings, identity, groups, leadership, statuses, nodes, reporter::survey);
      requests = newOperatorRequests();
      comparison = new ReplicaComparison(settings.self(), groups, comparing);
      backup = newClusterBackup();
      peerTask = newPeerTask();
      healthTask = newHealthTask();
      joinTask = newJoinTask();
      syncTask =
          new SyncTask(settings, store, groups, statuses, nodes, replicas, reporter, disk, backups);
    }

    private LocalReplicas newLocalReplicas() throws IOException {
      return new LocalReplicas(
          settings,
          store,
          identity,
          groups,
          leadership,
          statuses,
          nodes,
          raft,
          calls,
          startup,
          backups,
          FileStatus.list(settings.directory()));
    }

    private StatusReporter newStatusReporter() {
      return new StatusReporter(
          settings,
          store,
          identity,
          groups,
          leadership,
          statuses,
          disk,
          health,
          contacts,
          archives,
          startup,
          exchange,
          () -> stops.get() > 0);
    }

    private OperatorRequests newOperatorRequests() {
      return new OperatorRequests(
          settings,
          store,
          identity,
          groups,
          leadership,
          statuses,
          nodes,
          controller,
          contacts,
          exchange,
          reporter::survey,
          reporter::askSeeds);
    }

    private ClusterBackup newClusterBackup() {
      return new ClusterBackup(
          identity,
          groups,
          leadership,
          nodes,
          replicas,
          exchange,
          backups,
          ReplicationService.this::requireAdmitted);
    }

    private PeerTask newPeerTask() {
      return new PeerTask(
          settings,
          identity,
          groups,
          statuses,
          nodes,
          reporter,
          controller,
          monitor,
          links,
          contacts,
          startup,
          raft.peers());
    }

    private HealthTask newHealthTask() {
      return new HealthTask(
          store,
          groups,
          leadership,
          statuses,
          restarter,
          nodes,
          replicas,
          health,
          standings,
          contacts,
          startup,
          disk,
          peerTask);
    }

    private JoinTask newJoinTask() {
      return new JoinTask(
          settings,
          store,
          identity,
          groups,
          leadership,
          statuses,
          nodes,
          members,
          replicas,
          reporter,
          startup,
          healthTask,
          calls);
    }

    private void onStatus(Optional<NodeStatus> status) {
      status.ifPresent(archives::onStatus);
      leadership.onRaftEvent();
      if (startup.isJoining() && controller.isActive() && identity.map().nodes().isEmpty()) {
        controlling.executeUnlessShutDown(controller::round); // all nodes wait to be registered
      }
    }

    void startTasks() {
      joinTask.start();
      syncTask.start();
      healthTask.start();
      peerTask.start();
      controlling.repeat(Duration.ZERO, CONTROL_INTERVAL, controller::round);
      watching.repeat(Duration.ofSeconds(1), WATCH_INTERVAL, replicas::watchGroups);
      comparing.repeat(COMPARISON_INTERVAL, COMPARISON_INTERVAL, () -> comparison.run(true));
    }

    void stopTasks() {
      replicas.onClosing();
      joinTask.stop();
      syncTask.stop();
      healthTask.stop();
      peerTask.stop();
      controlling.shutDown();
      comparing.shutDownNow();
      watching.shutDownNow();
    }

    @Override
    public ByteBuffer answer(PeerCalls.Kind kind, ByteBuffer request) throws IOException {
      return switch (kind) {
        case STATUS -> json(reporter.answer(Json.read(request, StatusExchange.Poll.class)));
        case ADMIN -> json(requests.handle(Json.read(request, OperatorRequests.Request.class)));
        case BACKUP -> backups.answer(request);
        case REPLICA -> RemoteReplica.answer(groups, request);
        case PROBE -> probes.answer(request);
      };
    }

    private static ByteBuffer json(Object record) {
      return ByteBuffer.wrap(Json.write(record));
    }
  }

  /** Lets this node join or bootstrap a cluster. Call this once its settings have been checked. */
  public void allowJoining() {
    startup.allowJoining();
  }

  private String startingReason() {
    return "this node is starting" + (startup.isAdmitted() ? "" : ". " + obstacle());
  }

  /** Throws an IllegalStateException while this node may not know all groups and their data. */
  public void requireAdmitted() {
    if (!startup.isAdmitted()) {
      throw new IllegalStateException(startingReason());
    }
  }

  String obstacle() {
    return startup.obstacle(raft.peers());
  }

  private final class LeadershipEvents implements RaftLeadership.Events {
    @Override
    public void onLeaving() {
      if (startup.hasStarted()) {
        components.healthTask.update();
      }
    }

    @Override
    public void onOutranked() {
      health.coolDown(NodeClock.monotonicNanos());
    }
  }

  /** This node's health, as of a fraction of a second ago. */
  public NodeHealth health() {
    return health.health();
  }

  /**
   * Sets the supplier of the nodes that are reachable on the cluster port. Until then, no node
   * counts as reachable. Also sets {@code damper}, which slows down leadership transfers.
   */
  public void observe(Supplier<Set<Endpoint>> nodes, TransferDamper damper) {
    leadership.damper(damper);
    contacts.reachable(nodes);
  }

  /** Tells which node leads each Raft group. Has no groups until this node knows its cluster. */
  public Leadership leadership() {
    return leadership;
  }

  @Override
  public List<RaftBusyTimes> busyTimes() {
    return groups.stream()
        .filter(each -> each.machine().isPresent())
        .map(each -> each.group().busyTimes())
        .toList();
  }

  @Override
  public boolean isDiskSlow() {
    return health().condition().hasSickDisk();
  }

  @Override
  public PeerDisks peerDisks() {
    return disk;
  }

  @Override
  public PeerArchives peerArchives() {
    return archives;
  }

  /**
   * Starts to move a node's replicas to other nodes, and to remove the node from its groups. The
   * removal continues in the background.
   *
   * @return fails with an IllegalStateException if too few running nodes would be left, or if one
   *     of the node's groups has no quorum. The exception's message is meant for the operator
   */
  public CompletionStage<ClusterLayout.Removal> remove(Endpoint node) {
    return onceAdmitted(() -> components.requests.remove(node));
  }

  /** Reports the progress of a removal. Fails with an IllegalStateException if it was canceled. */
  public CompletionStage<ClusterLayout.Removal> removal(RaftMember disk) {
    return onceAdmitted(() -> components.requests.progress(disk));
  }

  /** Cancels a node's removal. Fails with an IllegalStateException if the node has already left. */
  public CompletionStage<RaftMember> cancelRemoval(Endpoint node) {
    return onceAdmitted(() -> components.requests.cancelRemoval(node));
  }

  /**
   * Keeps other nodes from counting on this one in {@link #stayingNodes}, until it is withdrawn.
   */
  public void announceStop() {
    stops.incrementAndGet();
  }

  public void withdrawStop() {
    stops.decrementAndGet();
  }

  /** Asks the other nodes now, for up to 3 s, and returns those that work and are not stopping. */
  public CompletionStage<Set<Endpoint>> stayingNodes() {
    return calls.async(
        () -> {
          Map<Endpoint, NodeStatus> others =
              components == null ? Map.of() : components.statuses.fetch(registeredNodes());
          return others.keySet().stream()
              .filter(node -> others.get(node).stays())
              .collect(Collectors.toSet());
        });
  }

  private <T> CompletionStage<T> onceAdmitted(IoCallable<T> request) {
    return calls.async(
        () -> {
          requireAdmitted();
          return request.run();
        });
  }

  /** The nodes that are neither leaving nor replaced; empty before joining. Does not block. */
  public Set<Endpoint> activeNodes() {
    return components.identity.current().map().map(ClusterMap::activeNodes).orElse(Set.of());
  }

  /** Like {@link #activeNodes}, with those that are leaving or have been replaced. */
  public Set<Endpoint> registeredNodes() {
    return components.identity.current().map().stream()
        .flatMap(map -> map.nodes().stream())
        .map(Assignment.Node::address)
        .collect(Collectors.toSet());
  }

  /** The cluster's nodes and groups, as of up to a few seconds ago. Does not block. */
  public ClusterLayout layout() {
    return leadership.shards() == 0
        ? startup.awaited().layout()
        : components.reporter.layout(components.controller);
  }

  /**
   * Restarts each group that has no quorum from its best surviving replica ({@link Recovery}). This
   * node need not have a quorum itself.
   *
   * @param lost the nodes that are gone permanently
   * @return completes once the recovery is decided; the groups become available shortly afterward.
   *     If the recovery is rejected, fails with an IllegalStateException that tells the operator
   *     why
   */
  public CompletionStage<RecoveryReport> recover(Set<Endpoint> lost, boolean isDryRun) {
    return startup
        .whenStarted()
        .thenCompose(done -> calls.async(() -> components.requests.recover(lost, isDryRun)));
  }

  /**
   * Completes when the groups have leaders and this node has joined all of its groups. If this node
   * cannot be a member, fails with an IllegalStateException that tells the operator why.
   */
  public CompletionStage<Done> whenComplete() {
    return startup.whenComplete();
  }

  /** The replicas that this node has or should have; empty until it knows its cluster. */
  public List<ReplicaSummary> replicaStatuses() {
    return monitor.statuses();
  }

  /** Why this node has stopped replicating, or what is wrong with its disk; otherwise empty. */
  public Optional<String> healthProblem() {
    return stopReason().or(() -> health().diskProblem().map(problem -> "this node " + problem));
  }

  /** A message if this node lags too far to keep a quorum should another node fail; else empty. */
  public Optional<String> lagReason() {
    return stopReason().isPresent() ? Optional.empty() : monitor.lagging();
  }

  /** Why missing links to other nodes make this node unready; empty if they do not. */
  public Optional<String> cutOffReason() {
    return contacts.isClusterPortCutOff()
        ? Optional.of(
            "this node reaches other nodes on the Raft port, but none on the cluster port, so it"
                + " cannot use the topics that they lead. Check the firewall")
        : links.reason();
  }

  /** When this cluster's data was restored from a backup, in epoch milliseconds; 0 = never. */
  public long restoredMillis() {
    return components.identity.current().cluster().map(Cluster::restoredMillis).orElse(0L);
  }

  @Override
  public long copiedMillis() {
    return components.identity.current().copiedMillis();
  }

  /**
   * Records that this data directory is a copy. The cluster then uploads its archive objects under
   * a new key prefix, which separates them from the objects of the original cluster.
   */
  public void markCopied() throws IOException {
    long later = Math.max(NodeClock.millis(), Math.max(copiedMillis(), restoredMillis()) + 1);
    components.identity.update(own -> own.copiedAt(later));
    components.statuses.announce();
  }

  @Override
  public Optional<String> clusterId() {
    return components.identity.current().cluster().map(Cluster::id);
  }

  /** The ID of this node's cluster, or else of the cluster that it is waiting to join. */
  public Optional<String> expectedClusterId() {
    return clusterId().or(() -> startup.awaited().id());
  }

  /** Why this node has stopped replicating until its next restart; empty if it is replicating. */
  private Optional<String> stopReason() {
    return components == null ? Optional.empty() : components.replicas.stopReason();
  }

  /** A message if this node was removed from the cluster and must restart to rejoin; else empty. */
  public Optional<String> restartReason() {
    return settings.rejoins() && stopReason().isPresent()
        ? components
            .identity
            .current()
            .removalReason()
            .map(any -> "this node has been removed, and must restart to rejoin")
        : Optional.empty();
  }

  /** The reason why writes are currently impossible; empty if they are possible. */
  public Optional<String> unavailableReason() {
    if (stopReason().isPresent()) {
      return stopReason();
    }
    if (!startup.isComplete()) {
      return Optional.of(startingReason());
    }
    if (components.nodes.all().size() == 1) {
      return Optional.of(
          "this node is the only one left, and writes need two replicas. Start another node with"
              + " an empty data directory");
    }
    if (groups.stream().noneMatch(this::isAvailable)) {
      Map<Endpoint, Duration> silences = components.statuses.silences();
      List<Endpoint> silent =
          components.nodes.all().stream().filter(silences::containsKey).toList();
      return Optional.of(
          "this node has no Raft leader: a majority of the replica nodes must be"
              + " running with their data and be reachable"
              + (silent.isEmpty() ? "" : ". No response from " + Admission.names(silent, " and ")));
    }
    return disk.machines().stream().allMatch(ReplicaStateMachine::isIntact)
        ? Optional.empty()
        : Optional.of(
            "this node's replica is damaged; it will be repaired as soon as another"
                + " node sends the data");
  }

  /**
   * Whether this node can serve a group's topics. Even if its own replica is cut off, it can route
   * to a leader that other nodes report.
   */
  private boolean isAvailable(LocalReplica group) {
    return group.group().keys().hasMessages()
        && (leadership.leader(group.number()).isPresent()
            || (group.hasLeader() && group.members().size() > 1));
  }

  private LocalReplica group(String key) {
    return groups.get(leadership.shardOf(TopicOrPartition.of(key)));
  }

  /** Lists the persistence IDs of all groups. Retries during a split, a move or an election. */
  @Override
  public List<String> allIds(IoCallable<List<String>> here) throws IOException {
    return RemoteReplica.withRetries(
        () -> components.listing.allIds(here),
        LISTING_RETRY_NANOS,
        failure -> startup.isAdmitted() && !components.replicas.isClosing());
  }

  /**
   * Lets this node take backups of all groups, and serve its replicas to those of other nodes.
   *
   * @param archive where the evicted segments are
   */
  public BackupSource startBackups(EmbeddedStore store, Optional<SegmentArchive> archive) {
    backups.start(store, archive);
    return components.backup;
  }

  @Override
  public ReplicaReport compareReplicas(boolean isNew) {
    return components.comparison.run(isNew);
  }

  @Override
  public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
    return group(persistenceId).group().replicate(change);
  }

  @Override
  public CompletableFuture<Done> replicateCompressed(String persistenceId, ByteBuffer write) {
    return group(persistenceId).group().replicate(write, true);
  }

  @Override
  public int changeBytesMax(String persistenceId) {
    return group(persistenceId).group().queue().changeBytesMax();
  }

  /** Disconnects from the other nodes. The store must still be open. */
  @Override
  public void close() throws IOException {
    if (components != null) {
      components.stopTasks();
    }
    leadership.close();
    groups.forEach(group -> group.group().close());
    try (raft) {
      disk.makeDurable();
      raft.stop();
      groups.forEach(group -> group.group().onLeaderChanged(""));
    } finally {
      calls.shutDown();
    }
  }

  // The following methods let tests skip the wait for a task or a rare event.

  void checkDisks() {
    components.syncTask.checkDisks();
  }

  void onConflict(String reason) {
    components.replicas.onConflict(reason);
  }

  void makeDurable() {
    disk.makeDurable();
  }
}
