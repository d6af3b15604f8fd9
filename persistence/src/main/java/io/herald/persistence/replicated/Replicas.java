package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.config.DaemonThread;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.Backup;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.disk.StartupDiskCheck;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LocalReplica;
import io.herald.persistence.replicated.raft.LocalServer;
import io.herald.persistence.replicated.raft.RemoteBackupPart;
import io.herald.persistence.replicated.raft.RemoteReplica;
import io.herald.persistence.replicated.raft.ReplicaComparison;
import io.herald.persistence.replicated.raft.ReplicaGroup;
import io.herald.persistence.replicated.raft.ReplicaStateMachine;
import io.herald.persistence.replicated.raft.SlowDiskDetector;
import io.herald.persistence.replicated.raft.transport.RaftConnections;
import io.herald.persistence.replicated.raft.transport.StatusExchange;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.replicated.status.RaftGroups;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replicas of the store across the cluster, as seen from this node. Topics and partitions are
 * sharded across a few Raft groups, each with its own leader. Only the leader changes a group's
 * data ({@link RaftLeadership}). {@link Placement} determines the members.
 */
public final class Replicas implements Replication, RaftGroups, PeerArchives, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Replicas.class);

  private static final long SYNC_MILLIS = 5000;
  private static final long DAY_MILLIS = TimeUnit.DAYS.toMillis(1);

  private static final long JOIN_MILLIS = 200;

  /** Once admitted, a node checks the groups that it does not replicate only every fifth round. */
  private static final int JOINS_PER_CHECK = 5;

  /** After startup, a leader keeps a group for at least this long before it is balanced. */
  private static final long SETTLED_NANOS = TimeUnit.SECONDS.toNanos(15);

  private static final long LOG_MILLIS = 5000;

  private static final int ENDED_CHECKS_MAX = 10_000 / SlowDiskDetector.CHECK_MILLIS;
  private static final int BUSY_CHECKS = 5000 / SlowDiskDetector.CHECK_MILLIS;
  private static final long REPAIR_MILLIS = 500;

  /** The number of times that slow calls are checked per {@code ReplicaSettings.failureAfter}. */
  private static final int TICKS_PER_FAILURE = 12;

  private final ReplicaSettings settings;
  private final RaftConnections connections;
  private final LocalServer server;
  private final StatusExchange statuses;
  private final List<LocalReplica> groups = new CopyOnWriteArrayList<>();
  private final DiskMonitor disk = new DiskMonitor(groups, this::diskHasFailed);
  private final ReplicaMonitor monitor;
  private final RaftLeadership leadership;
  private final Contacts contacts;
  private final LeaderTransfers transfers;
  private final StartupProgress startup;
  private final CompletableFuture<Done> started = new CompletableFuture<>();
  private final ScheduledExecutorService syncing = thread("herald-replica-sync");
  private final ScheduledExecutorService comparing = thread("herald-replica-compare");
  private final ScheduledExecutorService watching = thread("herald-replica-watch");
  private final ScheduledExecutorService monitoring = thread("herald-replica-monitor");
  private final ArchiveProofs archiveProofs = new ArchiveProofs();
  private volatile String archiveProof = "";
  private volatile DiskIdentity identity;
  private volatile String obstacle = "Waiting for the other nodes";
  private int joins; // sync thread only
  private long watchedNanos = System.nanoTime(); // watcher thread only
  private int busyChecks; // watcher thread only: checks for which this node still counts as busy
  private int endedChecks; // watcher thread only: checks since Ratis closed a group
  private volatile Optional<String> stopReason =
      Optional.empty(); // why this node stopped replicating
  private EmbeddedStore store;
  private DiskSpace space;
  private GroupMembership members;
  private ReplicaComparison comparison;

  private static ScheduledExecutorService thread(String name) {
    return Executors.newSingleThreadScheduledExecutor(new DaemonThread(name));
  }

  /** Creates an instance that is inactive until {@link #start}. */
  public Replicas(ReplicaSettings settings) {
    this.settings = settings;
    this.connections =
        new RaftConnections(settings.self(), settings.tls(), Duration.ofMillis(tickMillis()));
    this.server = new LocalServer(settings, connections, this::status);
    this.statuses = new StatusExchange(connections);
    this.monitor = new ReplicaMonitor(settings.self(), groups);
    this.leadership =
        new RaftLeadership(settings.self(), connections, this::others, this::statusOf);
    this.contacts = new Contacts(settings.self(), node -> connections.async(() -> statusOf(node)));
    this.transfers = new LeaderTransfers(settings.self(), leadership, contacts, connections);
    this.startup = new StartupProgress(settings.failureAfter());
  }

  /** Blocks; empty if the node does not respond or belongs to another cluster. */
  private Optional<NodeStatus> statusOf(Endpoint node) {
    return Optional.ofNullable(peers(statuses.ask(List.of(node))).get(node));
  }

  /**
   * Joins the other nodes; the store must be open.
   *
   * @throws IllegalStateException with a message for the operator, if this node cannot be a member
   */
  public void start(EmbeddedStore opened) throws IOException {
    store = opened;
    space = DiskSpace.of(store);
    identity = new StartupDiskCheck(settings, store, statuses).identify();
    members =
        new GroupMembership(
            identity.self(),
            settings.members(),
            groups,
            leadership,
            this::groupOf,
            new ConcurrentHashMap<>(Map.of(settings.self(), settings.zone())));
    comparison = new ReplicaComparison(settings.self(), groups, comparing);
    identity.cluster().ifPresent(this::createGroups); // Raft resumes the groups that already exist
    server.start(identity, groups, this::createMachine);
    if (identity.cluster().isPresent()) {
      startGroups();
    }
    var unusedReports = store.findMissing();
    repeat(syncing, 0, JOIN_MILLIS, this::joinGroups);
    repeat(syncing, 0, REPAIR_MILLIS, this::checkDisks);
    repeat(syncing, 1000, SYNC_MILLIS, this::maintainGroups);
    repeat(watching, 1000, SlowDiskDetector.CHECK_MILLIS, this::watch);
    repeat(monitoring, 0, Contacts.INTERVAL_MILLIS, this::checkPeers);
    repeat(monitoring, LOG_MILLIS, LOG_MILLIS, this::logObstacle);
    repeat(comparing, DAY_MILLIS, DAY_MILLIS, () -> compareReplicas(true));
  }

  /**
   * Runs a task periodically, even after an exception; otherwise the Raft log would never be purged
   * again.
   */
  static void repeat(
      ScheduledExecutorService thread, long firstMillis, long millis, Runnable task) {
    Runnable guarded =
        () -> {
          try {
            task.run();
          } catch (Throwable e) {
            LOG.warn("Cannot maintain the Raft groups; retrying", e);
          }
        };
    var unused = thread.scheduleWithFixedDelay(guarded, firstMillis, millis, TimeUnit.MILLISECONDS);
  }

  private long tickMillis() {
    return settings.usualSilenceMillis() / TICKS_PER_FAILURE;
  }

  private List<Endpoint> others() {
    return Stream.concat(settings.members().stream(), members.nodes().stream())
        .distinct()
        .filter(each -> !each.equals(settings.self()))
        .toList();
  }

  /**
   * Fails during startup, because the node would appear empty and others could bootstrap a new
   * cluster.
   */
  private NodeStatus status() {
    if (!groups.isEmpty() && !started.isDone()) {
      throw new IllegalStateException("this node has not checked its data yet");
    }
    return identity
        .status(
            settings.cluster(),
            settings.zone(),
            disk.status(space),
            groups.stream().flatMap(group -> group.part().stream()).toList(),
            groups.stream()
                .filter(LocalReplica::isQuarantined)
                .map(LocalReplica::number)
                .collect(Collectors.toSet()))
        .with(leadership.localLeaders(), contacts.count(), contacts.unstable(), archiveProof);
  }

  private void createGroups(Cluster cluster) {
    for (int number = 0; number < cluster.parts(); number++) {
      var group =
          new ReplicaGroup(
              number,
              cluster.group(number),
              // Use a limit that every node accepts until the others' limits are known.
              Math.min(identity.changeBytesMax(), ReplicaSettings.CHANGE_BYTES_SAFE),
              settings.failureAfter(),
              this::leaderHasChanged);
      groups.add(
          new LocalReplica(group, identity.self(), store, isIn(number), settings.directory()));
    }
  }

  private Predicate<String> isIn(int group) {
    return key -> groupOf(key) == group;
  }

  private ReplicaStateMachine createMachine(LocalReplica group) {
    var machine =
        new ReplicaStateMachine(
            store,
            group.group(),
            isIn(group.number()),
            settings.keptLogBytes(),
            identity.begins()
                ? identity.cluster().orElseThrow().founders(group.number())
                : List.of(),
            this::diskHasFailed);
    group.machine(machine);
    return machine;
  }

  private void startGroups() {
    groups.forEach(server::attach);
    leadership.start(groups);
    started.complete(Done.getInstance());
  }

  /** Bootstraps the groups in which this node is an initial member. */
  private void begin(Cluster cluster) throws IOException {
    for (LocalReplica group : groups) {
      List<RaftMember> founders = cluster.founders(group.number());
      if (founders.contains(identity.self()) && !group.isJoined()) {
        group.join(founders);
      }
    }
    DiskIdentity begun = identity.begun();
    begun.write(settings.directory());
    identity = begun;
  }

  /**
   * Does nothing if this node has all of its replicas. If Ratis has closed a group locally, only
   * the other nodes can confirm whether this node is still a member.
   */
  private void joinGroups() {
    if (startup.isBalancing()) {
      balanceAtStart();
    }
    joins++;
    boolean isQuiet = startup.isAdmitted() && (joins % JOINS_PER_CHECK != 0 || isSettled());
    if (isQuiet || startup.isRejected()) {
      return;
    }
    try {
      checkAdmitted(isSettled() ? Optional.empty() : discover());
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot join the Raft groups yet", e);
    }
  }

  private void checkAdmitted(Optional<String> refusal) {
    leaderHasChanged();
    if (startup.onGroups(groups.stream().map(this::progress).toList(), System.nanoTime())) {
      groups.forEach(group -> group.group().admit());
      startup.admit();
    }
    refusal.ifPresent(startup::reject);
  }

  private StartupProgress.Group progress(LocalReplica group) {
    return new StartupProgress.Group(
        group.hasPlace(), group.isMember() || group.isElsewhere(), members.canWait(group));
  }

  /**
   * Whether this node is a member of all groups, in which case it need not poll the other nodes.
   */
  private boolean isSettled() {
    return !groups.isEmpty()
        && !identity.begins()
        && groups.stream().allMatch(group -> group.isMember() && group.hasPlace());
  }

  /**
   * Polls the other nodes and performs the next admission step. Returns the reason if this node is
   * rejected.
   */
  private Optional<String> discover() throws IOException {
    Map<Endpoint, NodeStatus> answers = statuses.pollTransitively(settings.self(), others());
    if (identity.cluster().isEmpty()) {
      Admission.Entry entry =
          Admission.enter(status(), !store.ids().isEmpty(), settings.members(), answers);
      if (entry.cluster().isEmpty()) {
        obstacle = entry.reason();
        return entry.isRefused() ? Optional.of(obstacle) : Optional.empty();
      }
      DiskIdentity inCluster = identity.in(entry.cluster().get());
      inCluster.write(settings.directory());
      identity = inCluster;
      createGroups(entry.cluster().get());
      startGroups();
    }
    if (identity.begins()) {
      begin(identity.cluster().orElseThrow());
    }
    if (Admission.isGone(status(), settings.members(), answers)) {
      return Optional.of(
          "the cluster that this node was about to join no longer exists. Restart" + " this node");
    }
    Map<Endpoint, NodeStatus> peers = peers(answers);
    limitChanges(peers);
    members.update(peers);
    obstacle = members.obstacle(status(), answers); // a node with a new disk is not a peer yet
    return peers.isEmpty() // if there are peers, ignore seeds from another cluster
        ? Admission.otherCluster(settings.cluster(), identity.cluster(), answers)
            .map(Admission.Entry::reason)
        : members.rejectionReason();
  }

  private Map<Endpoint, NodeStatus> peers(Map<Endpoint, NodeStatus> answers) {
    var peers = Admission.peers(settings.cluster(), identity.cluster().orElseThrow(), answers);
    long now = System.nanoTime();
    peers.forEach((node, status) -> archiveProofs.received(node, status.archiveProof(), now));
    return peers;
  }

  private void logObstacle() {
    if (startup.isJoining()) {
      LOG.info("{}{}", obstacle(), Endpoint.unresolvedAmong(settings.members()));
    }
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

  /** A message that explains what is blocking this node's startup. */
  String obstacle() {
    return obstacle
        + connections.misdirected().map(wrong -> ". DNS may be out of date: " + wrong).orElse("");
  }

  /** Syncs the store, balances leadership and removes surplus members. */
  private void maintainGroups() {
    makeDurable();
    if (groups.isEmpty()) {
      return;
    }
    Map<Endpoint, NodeStatus> answers = compareDisks();
    limitChanges(answers);
    members.recordZones(answers);
    Placement placement = members.placement();
    for (LocalReplica group : groups) {
      try {
        if (group.isMember() && placement.isKnown()) {
          if (group.group().hasLedFor(SETTLED_NANOS) && leadership.damper().mayBalance()) {
            var unused = transfers.balance(group, placement);
          }
          members.removeSurplus(group, placement);
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot maintain Raft group {}", group.number(), e);
      }
    }
    members.forgetRemoved(placement);
  }

  private Map<Endpoint, NodeStatus> compareDisks() {
    return disk.compareWith(settings.self(), space, () -> peers(statuses.ask(others())));
  }

  void checkDisks() {
    groups.forEach(transfers::resignIfDamaged);
    disk.repair();
    if (disk.isPeerLowOnSpace()) {
      var unused = compareDisks();
    }
  }

  /** Limits the size of changes to what every node can store. */
  private void limitChanges(Map<Endpoint, NodeStatus> peers) {
    int bytesMax =
        IntStream.concat(
                IntStream.of(identity.changeBytesMax()),
                peers.values().stream().mapToInt(NodeStatus::changeBytesMax))
            .min()
            .getAsInt();
    groups.forEach(group -> group.group().queue().limitEntryBytes(bytesMax));
  }

  /**
   * Checks the leaders and the disk. Runs on a dedicated thread, because the others block on disk
   * I/O.
   */
  private void watch() {
    boolean hasLeft = false;
    boolean isBusy = isBusy();
    groups.forEach(each -> each.group().queue().expire(System.nanoTime()));
    disk.checkPace();
    for (LocalReplica each : groups) {
      ReplicaGroup group = each.group();
      try {
        if (stopReason.isPresent()) {
          return;
        } else if (!group.refreshLeader() && !startup.isJoining() && !each.isInTransition()) {
          if (each.number() == 0 || endedChecks == ENDED_CHECKS_MAX) {
            stopReplication("its Raft server has closed a group", "Restart this node");
            return;
          }
          hasLeft = true; // probably removed from the group, so only delete this replica
          continue;
        }
        group.watchDisk(disk.isFailing(), disk.isSlow(), isBusy);
        transfers.resignIfUnfit(each);
        if (each.machine().isPresent()) {
          each.machine().get().resume();
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot check Raft group {}", each.number(), e);
      }
    }
    endedChecks = hasLeft ? endedChecks + 1 : 0;
    watchedNanos = System.nanoTime();
  }

  /** Whether this node is starting, loading or short of CPU time, which also delays its writes. */
  private boolean isBusy() {
    long sleptMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - watchedNanos);
    boolean isBusy =
        sleptMillis > 2L * SlowDiskDetector.CHECK_MILLIS
            || !startup.isComplete()
            || leadership.damper().isLoading();
    busyChecks = isBusy ? BUSY_CHECKS : Math.max(0, busyChecks - 1);
    return busyChecks > 0;
  }

  /**
   * Balances leadership at startup. When all nodes start together, any of them can win an election.
   * Topics run on their group's leader, so balancing later would move them just as their first
   * messages arrive.
   */
  private void balanceAtStart() {
    boolean isBalanced = false;
    try {
      Placement placement = members.placement();
      isBalanced = placement.isKnown();
      for (LocalReplica group : groups) {
        if (placement.isKnown() && group.leads()) {
          isBalanced &= transfers.balance(group, placement);
        }
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot balance Raft leadership yet", e);
      isBalanced = false;
    }
    startup.onBalancing(isBalanced, System.nanoTime());
  }

  /** Measures the replicas' lag, and transfers groups to a replica that more nodes can reach. */
  private void checkPeers() {
    if (!started.isDone()) {
      return;
    }
    monitor.measure(contacts.takeStatuses());
    boolean isInSync = monitor.statuses().stream().allMatch(ReplicaSummary::inSync);
    List<Endpoint> better =
        contacts.poll(
            others(), connections.takeBroken(), isInSync, leadership.damper().isLoading());
    groups.forEach(group -> transfers.preferConnected(group, better));
  }

  /**
   * Sets the source of the other nodes that this one reaches on the cluster port, and the damper.
   * Until then, this node counts as reaching none.
   */
  public void observe(Supplier<Set<Endpoint>> nodes, TransferDamper damper) {
    leadership.damper(damper);
    contacts.reachable(nodes);
  }

  /** Which node leads each group. It has no shards until this node knows its cluster. */
  public Leadership leadership() {
    return leadership;
  }

  @Override
  public boolean isDiskSlow() {
    return disk.isSlow();
  }

  @Override
  public PeerDisks peerDisks() {
    return disk;
  }

  @Override
  public PeerArchives peerArchives() {
    return this;
  }

  @Override
  public Map<Endpoint, String> exchange(String ownProof) {
    archiveProof = ownProof;
    List<Endpoint> others =
        groups.stream()
            .flatMap(group -> group.nodes().stream())
            .distinct()
            .filter(node -> !node.equals(settings.self()))
            .toList();
    return archiveProofs.of(others, System.nanoTime());
  }

  @Override
  public Collection<Endpoint> replicasOf(String persistenceId) {
    return group(persistenceId).nodes();
  }

  void diskHasFailed(Throwable failure) {
    Throwable cause = failure;
    while (cause.getCause() != null) { // Ratis names only the task that has failed
      cause = cause.getCause();
    }
    stopReplication(
        "its disk is failing (" + cause.getMessage() + ")",
        "Free up space or replace the disk, then restart this node");
  }

  /** Stops Raft on this node; the others continue if they form a quorum. */
  private void stopReplication(String reason, String advice) {
    if (stopReason.isEmpty() && !syncing.isShutdown()) {
      stopReason =
          Optional.of(
              ("this node has stopped replicating because %s. The other nodes stay"
                      + " available if they form a majority. %s")
                  .formatted(reason, advice));
      LOG.error("{}", stopReason.get());
      var unused = CompletableFuture.runAsync(this::stop);
    }
  }

  private void stop() {
    disk.machines().forEach(machine -> machine.backups().endAll());
    groups.forEach(group -> group.machine(null));
    leadership.onRaftEvent();
    try {
      server.close();
    } catch (IOException e) {
      LOG.debug("Cannot close the Raft server", e);
    }
    groups.forEach(LocalReplica::withdraw);
  }

  void makeDurable() {
    disk.makeDurable();
  }

  /**
   * Removes a permanently lost node from all groups so that a new node can replace it.
   *
   * @return completes with false if the node is not a member
   */
  public CompletionStage<Boolean> removeMember(Endpoint gone) {
    return connections.async(() -> admittedMembers().removeMember(gone));
  }

  /**
   * Moves a node's replicas to other nodes, and then removes it from the groups. This continues in
   * the background.
   *
   * @return completes with the number of groups that still have a replica on the node; fails with
   *     an IllegalStateException for the operator if too few nodes would be left
   */
  public CompletionStage<Integer> remove(Endpoint node) {
    return connections.async(() -> admittedMembers().remove(node));
  }

  /** The nodes and groups. Does not block. */
  public io.herald.cluster.membership.ClusterLayout layout() {
    return io.herald.cluster.membership.ClusterLayout.NONE;
  }

  /** Recovers the groups that have lost their quorum. */
  public CompletionStage<io.herald.cluster.membership.RecoveryReport> recover(
      Set<Endpoint> lost, boolean isDryRun) {
    return CompletableFuture.failedFuture(
        new IllegalStateException("recovery is not available yet"));
  }

  private GroupMembership admittedMembers() {
    requireAdmitted();
    return members;
  }

  private void leaderHasChanged() {
    leadership.onRaftEvent();
    if (started.isDone() && members.haveLeaders()) {
      startup.onLeadersElected();
    }
  }

  /**
   * Completes when the groups have leaders and this node has joined all of its groups. Fails with
   * an IllegalStateException for the operator if this node cannot be a member.
   */
  public CompletionStage<Done> whenComplete() {
    return startup.whenComplete();
  }

  /** The replicas that this node has or should have; empty until it knows its cluster. */
  public List<ReplicaSummary> replicaStatuses() {
    return monitor.statuses();
  }

  /**
   * The reason why this node is too far behind to maintain a quorum if another node fails; empty if
   * it is in sync.
   */
  public Optional<String> lagReason() {
    return monitor.lagging();
  }

  /** The reason why this node cannot forward requests to other leaders; empty if it can. */
  public Optional<String> cutOffReason() {
    return contacts.isClusterPortCutOff()
        ? Optional.of(
            "this node reaches other nodes on the Raft port, but none on the cluster port, so it"
                + " cannot use the topics that they lead. Check the firewall")
        : Optional.empty();
  }

  /** All replica nodes, reachable or not. */
  public List<Endpoint> nodes() {
    return started.isDone() ? members.nodes() : List.of();
  }

  /**
   * When the data that bootstrapped this cluster was restored, in epoch milliseconds; 0 if it was
   * not restored.
   */
  public long restoredMillis() {
    return identity.cluster().map(Cluster::restoredMillis).orElse(0L);
  }

  @Override
  public Optional<String> clusterId() {
    return identity.cluster().map(Cluster::id);
  }

  /** Advice for the operator if this node's seed list includes nodes that hold no replicas. */
  public Optional<String> staleSeeds() {
    List<Endpoint> members = nodes();
    return settings.members().containsAll(members)
        ? Optional.empty()
        : Optional.of(
            "the replicas are on "
                + Admission.names(members, " and ")
                + ": list these nodes in --cluster-seed");
  }

  /**
   * The reason why this node has stopped replicating until its next restart; empty if it is
   * replicating.
   */
  public Optional<String> stopReason() {
    return stopReason;
  }

  /** The reason why writes are currently impossible; empty if they are possible. */
  public Optional<String> unavailableReason() {
    if (stopReason.isPresent()) {
      return stopReason;
    }
    if (!startup.isComplete()) {
      return Optional.of(startingReason());
    }
    if (!groups.stream().allMatch(this::isAvailable)) {
      List<Endpoint> silent = leadership.silentNodes();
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

  /** A node whose replica is cut off can still route to a leader that it learns from others. */
  private boolean isAvailable(LocalReplica group) {
    return leadership.leader(group.number()).isPresent()
        || group.hasLeader()
        || members.canWait(group);
  }

  private LocalReplica group(String key) {
    return groups.get(groupOf(key));
  }

  /** The group of a persistence ID. */
  private int groupOf(String id) {
    return Placement.groupOf(TopicOrPartition.of(id).shardHash(), groups.size());
  }

  @Override
  public List<String> allIds(List<String> here) throws IOException {
    return members.allIds(here);
  }

  /**
   * The backup parts for all groups: the local replica where there is one, otherwise the leader's.
   *
   * @param topics the topics to include; all if empty
   */
  public List<Backup.Part> parts(Collection<String> topics) {
    List<Backup.Part> parts = new ArrayList<>();
    for (LocalReplica group : groups) {
      parts.add(
          group.isMember()
              ? machine(group).part(topics)
              : new RemoteBackupPart(
                  new RemoteReplica(group.group(), group.leader().orElseThrow(Replicas::noLeader)),
                  topics));
    }
    return parts;
  }

  private static IllegalStateException noLeader() {
    return new IllegalStateException("a Raft group currently has no leader; try again");
  }

  @Override
  public ReplicaReport compareReplicas(boolean isNew) {
    return comparison.run(isNew);
  }

  @Override
  public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
    return group(persistenceId).group().replicate(change);
  }

  @Override
  public int changeBytesMax(String persistenceId) {
    return group(persistenceId).group().queue().changeBytesMax();
  }

  private static ReplicaStateMachine machine(LocalReplica group) {
    return group
        .machine()
        .orElseThrow(() -> new IllegalStateException("this node has stopped replicating"));
  }

  /** Disconnects from the other nodes. The store must still be open. */
  @Override
  public void close() throws IOException {
    syncing.shutdown();
    leadership.close();
    monitoring.shutdown();
    comparing.shutdownNow();
    watching.shutdownNow();
    for (LocalReplica group : groups) {
      group.group().close();
    }
    try (connections) {
      if (server.hasStarted()) {
        makeDurable();
        server.close();
        groups.forEach(group -> group.group().onLeaderChanged(""));
      }
    }
  }
}
