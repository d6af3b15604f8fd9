package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.file.FileStatus;
import io.herald.common.file.IoCallable;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.Backup;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.disk.ReplicaRestarter;
import io.herald.persistence.replicated.disk.StartupDiskCheck;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.DiskStatus;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeHealth.DiskWait;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.PollSchedule;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.Recovery;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.peer.LinkProbes;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.replica.GroupKeys;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteBackupPart;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.persistence.replicated.replica.ReplicaComparison;
import io.herald.persistence.replicated.replica.ReplicaGroup;
import io.herald.persistence.replicated.replica.ReplicaGroup.PendingIo;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.replicated.status.RaftGroups;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replicas of the store across the cluster, as seen from this node. Topics and partitions are
 * sharded across Raft groups, each with its own leader. Only the leader changes a group's data
 * ({@link RaftLeadership}). {@link Placement} determines the members.
 *
 * <p>Each stateful periodic task is an inner class whose instance is confined to its executor.
 * Tasks share their results with other threads as immutable values.
 */
public final class ReplicationService
    implements Replication, RaftGroups, PeerArchives, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationService.class);

  private static final long SYNC_MILLIS = 5000;
  private static final long DAY_MILLIS = TimeUnit.DAYS.toMillis(1);

  private static final long JOIN_MILLIS = 200;

  /** Once this node has joined its groups, the join task does its work only on every fifth run. */
  private static final int JOINS_PER_CHECK = 5;

  private static final long CONTROL_MILLIS = 1000;
  private static final long LOG_MILLIS = 5000;

  private static final long WATCH_MILLIS = 250;
  private static final long REPAIR_MILLIS = 500;
  private static final long BACKUP_RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final long LISTING_RETRY_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** The cluster that this node is waiting to join. */
  private record Awaited(Optional<String> id, ClusterLayout layout) {}

  private record OwnArchive(String proof, int id) {}

  private final ReplicaSettings settings;
  private final TaskThreads calls = TaskThreads.unbounded("herald-replica-task");
  private final RaftNode raft;
  private final RaftBudget budget;
  private final LinkProbes probes;
  private final StatusExchange exchange;
  private final List<LocalReplica> groups = new CopyOnWriteArrayList<>();
  private final DiskMonitor disk = new DiskMonitor(groups);
  private final ReplicaRestarter restarter;
  private final RemoteBackupPart.Source backups = new RemoteBackupPart.Source(groups, calls);
  private final ReplicaMonitor monitor;
  private final RaftLeadership leadership;
  private final Contacts contacts;
  private final HealthMonitor health;
  private final Standings standings;
  private final LinkReadiness links;
  private final StartupProgress startup;
  private final CompletableFuture<Done> started = new CompletableFuture<>();
  private final TaskThreads syncing = TaskThreads.single("herald-replica-sync");
  private final TaskThreads joining = TaskThreads.single("herald-replica-join");
  private final TaskThreads controlling = TaskThreads.single("herald-replica-controller");
  private final TaskThreads comparing = TaskThreads.single("herald-replica-compare");
  private final TaskThreads watching = TaskThreads.single("herald-replica-watch");
  private final TaskThreads sampling = TaskThreads.single("herald-replica-health");
  private final TaskThreads monitoring = TaskThreads.single("herald-replica-monitor");
  private final ArchiveProofs archiveProofs = new ArchiveProofs();
  private volatile OwnArchive archive = new OwnArchive("", 0);
  private volatile boolean lacksArchive;
  private volatile boolean mayJoin;
  private volatile Awaited awaited = new Awaited(Optional.empty(), ClusterLayout.NONE);
  private volatile Optional<DiskStatus> diskStatus = Optional.empty(); // as last measured
  private volatile String obstacle = "Waiting for the other nodes";
  private final AtomicReference<String> stopReason = new AtomicReference<>();
  private EmbeddedStore store;
  private DiskSpace space;
  private StoredIdentity identity;
  private volatile List<Path> entriesAtStart; // initial files in the Raft directory
  private PeerStatuses statuses;
  private GroupMembership members;
  private Controller controller;
  private volatile OperatorRequests requests; // null until start() is called
  private ReplicaComparison comparison;

  public ReplicationService(ReplicaSettings settings, RaftNode raft) {
    this.settings = settings;
    this.raft = raft;
    this.budget = new RaftBudget(settings);
    this.probes = new LinkProbes(raft.peers(), calls);
    this.exchange = new StatusExchange(settings.self(), raft.peers(), calls);
    this.restarter = new ReplicaRestarter(raft.files());
    this.monitor = new ReplicaMonitor(settings.self(), groups);
    this.contacts =
        new Contacts(settings.self(), () -> requests == null ? Map.of() : statuses.trusted());
    this.health = new HealthMonitor(settings.cooldown());
    this.standings =
        new Standings(settings.self(), probes, health::health, () -> statuses.trusted());
    this.leadership =
        new RaftLeadership(
            settings, calls, contacts, this::survey, standings, new LeadershipEvents());
    this.links = new LinkReadiness(settings.self());
    this.startup = new StartupProgress(settings.failureAfter());
  }

  /**
   * Joins the other nodes; the store must be open.
   *
   * @throws IllegalStateException with a message for the operator, if this node cannot be a member
   */
  public void start(EmbeddedStore opened) throws IOException {
    store = opened;
    space = DiskSpace.of(store);
    DiskIdentity checked =
        new StartupDiskCheck(settings, store, raft.files(), exchange)
            .identify(
                isAble ->
                    startup.mayBootstrap(isAble, settings.seeds(), NodeClock.monotonicNanos()));
    identity = new StoredIdentity(settings.directory(), checked, this::onIdentityChanged);
    for (int group : checked.claims().keySet()) {
      if (checked.superseded(group)) {
        Detachment.release(store, raft.files(), settings.directory(), identity, group);
      }
    }
    entriesAtStart = FileStatus.list(settings.directory());
    statuses = new PeerStatuses(exchange, identity, this::onStatus);
    members =
        new GroupMembership(
            settings, store, raft.files(), identity, groups, leadership, statuses, restarter);
    if (!checked.claims().isEmpty()) { // a restart
      health.coolDown(NodeClock.monotonicNanos());
    }
    controller = new Controller(members, this::survey);
    comparison = new ReplicaComparison(settings.self(), groups, comparing);
    requests =
        new OperatorRequests(members, controller, contacts, exchange, this::survey, this::askSeeds);
    diskStatus = disk.status(space);
    checked.map().ifPresent(map -> map.groups().forEach(group -> groups.add(replicaOf(group))));
    raft.start(checked.self(), checked.changeBytesMax(), this::createMachine, new Service());
    leadership.start(statuses);
    started.complete(Done.getInstance());
    onIdentityChanged();
    var unusedReports = store.findMissing();
    startTasks();
  }

  private void startTasks() {
    joining.repeat(Duration.ZERO, Duration.ofMillis(JOIN_MILLIS), new JoinTask()::run);
    controlling.repeat(Duration.ZERO, Duration.ofMillis(CONTROL_MILLIS), controller::round);
    syncing.repeat(Duration.ZERO, Duration.ofMillis(REPAIR_MILLIS), this::checkDisks);
    syncing.repeat(Duration.ofMillis(1000), Duration.ofMillis(SYNC_MILLIS), this::maintainGroups);
    watching.repeat(Duration.ofMillis(1000), Duration.ofMillis(WATCH_MILLIS), this::watchGroups);
    sampling.repeat(
        Duration.ZERO,
        Duration.ofMillis(1000 / DiskWindow.SAMPLES_PER_SECOND),
        new HealthTask()::run);
    monitoring.repeat(Duration.ZERO, PollSchedule.TICK, new PeerTask()::run);
    monitoring.repeat(
        Duration.ofMillis(LOG_MILLIS), Duration.ofMillis(LOG_MILLIS), this::logObstacle);
    comparing.repeat(
        Duration.ofMillis(DAY_MILLIS), Duration.ofMillis(DAY_MILLIS), () -> compareReplicas(true));
  }

  private List<Endpoint> others() {
    return Stream.concat(settings.seeds().stream(), members.nodes().stream())
        .distinct()
        .filter(each -> !each.equals(settings.self()))
        .toList();
  }

  private final class Service implements PeerCalls.Service {
    @Override
    public ByteBuffer answer(PeerCalls.Kind kind, ByteBuffer request) throws IOException {
      return switch (kind) {
        case STATUS -> json(status(Json.read(request, StatusExchange.Poll.class)));
        case ADMIN -> json(requests.handle(Json.read(request, OperatorRequests.Request.class)));
        case BACKUP -> backups.answer(request);
        case REPLICA -> RemoteReplica.answer(groups, request);
        case PROBE -> probes.answer(request);
      };
    }

    private static ByteBuffer json(Object record) {
      return ByteBuffer.wrap(Json.write(record));
    }

    /**
     * Returns this node's status. Throws until the startup check of its data is complete. The node
     * would otherwise appear empty, and the other nodes could bootstrap a new cluster.
     */
    private StatusExchange.Report status(StatusExchange.Poll poll) throws IOException {
      if (!poll.digest().isEmpty() && identity.current().cluster().isEmpty()) {
        identity.update(own -> own.contacted(List.of(poll.from())));
      }
      if (!started.isDone()) {
        throw new IllegalStateException("this node has not checked its data yet");
      }
      statuses.onPoll(poll);
      NodeStatus own = ownStatus(disk.status(space));
      return exchange.report(
          poll, poll.digest().equals(identity.digest()) ? own.withoutMap() : own);
    }
  }

  private NodeStatus ownStatus(Optional<DiskStatus> ownDisk) {
    List<ReplicaStatus> replicas =
        groups.stream().flatMap(group -> group.status().stream()).toList();
    Set<Integer> quarantined = numbers(LocalReplica::isQuarantined);
    return identity
        .current()
        .status(settings.cluster(), settings.zone(), ownDisk, replicas, quarantined)
        .with(activity());
  }

  private NodeStatus.Activity activity() {
    OwnArchive own = archive;
    return new NodeStatus.Activity(
        leadership.localLeaders(),
        health.health(),
        contacts.unstable(),
        own.proof(),
        own.id(),
        numbers(LocalReplica::hasSuspectTail));
  }

  private Set<Integer> numbers(Predicate<LocalReplica> which) {
    return groups.stream().filter(which).map(LocalReplica::number).collect(Collectors.toSet());
  }

  /** The latest statuses of all nodes, including this one, which must have joined a cluster. */
  private Survey survey() {
    Map<Endpoint, NodeStatus> all = statuses.trusted();
    all.put(settings.self(), ownStatus(diskStatus));
    return new Survey(identity.map(), all);
  }

  private void onStatus(Optional<NodeStatus> status) {
    status.ifPresent(
        its ->
            archiveProofs.received(
                its.self().node(), its.activity().archiveProof(), NodeClock.monotonicNanos()));
    leadership.onRaftEvent();
  }

  /**
   * Creates a LocalReplica for each Raft group that is new in the cluster map, and stops
   * replication if this node was removed. Runs as soon as the map changes, because a leader must
   * know about a group split before restarting its topics.
   */
  private synchronized void onIdentityChanged() {
    DiskIdentity own = identity.current();
    if (!started.isDone() || own.map().isEmpty()) {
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
        new ReplicaStateMachine(store, group.group(), group.files(), budget, this::onConflict);
    group.machine(machine);
    return machine;
  }

  /**
   * Joins the cluster at startup, and then keeps this node in the groups that are assigned to it.
   */
  private final class JoinTask {
    private final LogLimit joinLog = new LogLimit(Duration.ofMinutes(1));
    private int joins;

    void run() {
      if (startup.isBalancing()) {
        balanceAtStart();
      }
      if ((startup.isAdmitted() && ++joins % JOINS_PER_CHECK != 0) || startup.hasFailed()) {
        return;
      }
      try {
        Optional<String> fatalReason = groups.isEmpty() ? enter() : Optional.empty();
        if (!groups.isEmpty()) {
          members.update();
          split();
          fatalReason = startup.isAdmitted() ? Optional.empty() : discover();
        }
        checkAdmitted(fatalReason);
        store.diskTimer().run("storing the membership in", settings.directory(), identity::flush);
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot join the Raft groups yet", e);
        if (e instanceof IOException
            && !joining.isShutDown()
            && joinLog.allows(NodeClock.monotonicNanos())) {
          LOG.warn("Cannot store this node's membership; retrying: {}", e.toString());
        }
      }
    }

    private void split() {
      int next = identity.map().keys().nextToSplit();
      if (identity.map().wantsSplit(next)
          && groups.get(next).leads()
          && !leadership.damper().isLoading()) {
        var unused =
            calls.async(
                () -> {
                  leadership.trySplit(next);
                  return Done.getInstance();
                });
      }
    }

    /** Bootstraps or finds this node's cluster. Returns a reason if the node must not start. */
    private Optional<String> enter() throws IOException {
      if (!mayJoin) {
        return Optional.empty();
      }
      Map<Endpoint, NodeStatus> answers = askSeeds();
      Admission.Entry entry =
          Admission.enter(ownStatus(diskStatus), !store.ids().isEmpty(), settings.seeds(), answers);
      boolean isNew =
          entry.cluster().isPresent()
              && answers.values().stream().allMatch(other -> other.cluster().isEmpty());

      boolean mayBootstrap =
          startup.mayBootstrap(isNew, settings.seeds(), NodeClock.monotonicNanos());
      if (entry.cluster().isEmpty() || (isNew && !mayBootstrap)) {
        Optional<String> id =
            answers.values().stream()
                .flatMap(other -> other.cluster().stream())
                .map(Cluster::id)
                .filter(any -> !entry.isFatal())
                .findFirst();
        awaited = new Awaited(id, Survey.layoutAmong(answers));
        obstacle = isNew ? "Checking that no running cluster includes the seeds" : entry.reason();
        return entry.isFatal() ? Optional.of(obstacle) : Optional.empty();
      }
      identity.update(own -> own.in(entry.cluster().get()).learning(answers.values()));
      var unused = statuses.fetch(answers.keySet());
      statuses.announce();
      return Optional.empty();
    }

    /** Records what this node's startup is waiting for. Returns a reason if it must not start. */
    private Optional<String> discover() {
      statuses.request(members.neighbors());
      Map<Endpoint, NodeStatus> answers =
          statuses.all(); // includes untrusted nodes, such as those with a new disk
      NodeStatus own = ownStatus(diskStatus);
      if (Admission.isGone(own, others(), answers)) {
        return Optional.of(
            "the cluster that this node was about to join no longer exists. Restart this node");
      }
      Map<Endpoint, NodeStatus> peers = statuses.trusted();
      limitChanges(peers);
      obstacle = members.obstacle(own, answers);
      return peers.isEmpty() // a seed from another cluster is fatal only if there are no peers
          ? Admission.otherCluster(settings.cluster(), identity.current().cluster(), answers)
              .map(Admission.Entry::reason)
          : identity.current().removalReason();
    }

    /**
     * Spreads the groups' leaders over the nodes before startup completes, because one node may
     * have won all elections. Balancing later would move topics just as their first messages
     * arrive.
     */
    private void balanceAtStart() {
      boolean isBalanced = false;
      try {
        isBalanced = leadership.spread();
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot balance Raft leadership yet", e);
      }
      startup.onBalancing(isBalanced, NodeClock.monotonicNanos());
    }
  }

  private synchronized void checkAdmitted(Optional<String> fatalReason) {
    leaderHasChanged();
    if (!startup.isAdmitted()
        && startup.onGroups(
            groups.stream().map(members::progress).toList(), NodeClock.monotonicNanos())) {
      startup.admit();
      updateHealth();
    }
    fatalReason.ifPresent(startup::fail);
  }

  private Map<Endpoint, NodeStatus> askSeeds() {
    Map<Endpoint, NodeStatus> answers = exchange.pollTransitively(settings.seeds());
    answers.putAll(
        exchange.pollTransitively(
            Admission.contacts(ownStatus(diskStatus), settings.seeds(), answers)));
    return answers;
  }

  /** Lets this node join or bootstrap a cluster. Call this once its settings have been checked. */
  public void allowJoining() {
    mayJoin = true;
  }

  private void logObstacle() {
    if (startup.isJoining()) {
      LOG.info("{}{}", obstacle(), Endpoint.unresolvedAmong(settings.seeds()));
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

  String obstacle() {
    return obstacle
        + raft.peers().misdirected().map(wrong -> ". DNS may be out of date: " + wrong).orElse("");
  }

  /** Fsyncs the store, and checks the peers' free space and entry size limits. */
  private void maintainGroups() {
    backups.endSilent();
    makeDurable();
    if (!groups.isEmpty()) {
      compareDisks();
      limitChanges(statuses.trusted());
    }
  }

  private void compareDisks() {
    disk.compareWith(settings.self(), space, () -> statuses.fetch(members.neighbors()));
  }

  void checkDisks() {
    diskStatus = disk.status(space);
    disk.purgeUnreadableLogs();
    disk.repair();
    if (disk.isPeerLowOnSpace()) {
      compareDisks();
    }
  }

  /** Limits the size of Raft entries to the largest that every node accepts. */
  private void limitChanges(Map<Endpoint, NodeStatus> peers) {
    int bytesMax =
        peers.values().stream()
            .mapToInt(NodeStatus::changeBytesMax)
            .reduce(identity.current().changeBytesMax(), Math::min);
    groups.forEach(group -> group.group().queue().limitEntryBytes(bytesMax));
  }

  /** Polls Raft for what it does not report. May block while the disk is stalled. */
  private void watchGroups() {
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

  /** Measures this node's health and applies the {@link LeaderPolicy}. Never blocks. */
  private final class HealthTask {
    /** A neighbor's report is fresh if it has arrived within this time. */
    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

    private final Map<LocalReplica, Map<PendingIo, DiskTimer.Operation>> pending = new HashMap<>();

    private int samples;

    void run() {
      long now = NodeClock.monotonicNanos();
      groups.forEach(each -> each.group().queue().expire(now));
      groups.forEach(this::timeRaft);
      Set<Endpoint> neighbors = groups.isEmpty() ? Set.of() : members.neighbors();
      List<DiskWait> others = diskWaits(statuses.trusted(), neighbors);
      boolean areFresh =
          diskWaits(statuses.receivedSince(now - FRESH_NANOS), neighbors).equals(others);
      health.sample(
          TimeUnit.NANOSECONDS.toMillis(store.diskTimer().longestWaitNanos()), others, areFresh);
      updateHealth();
      if (++samples % DiskWindow.SAMPLES_PER_SECOND == 0) {
        standings.round(groups);
        if (health.health().disk().isMuchLongerThan(NodeHealth.INITIAL.disk())) {
          statuses.request(neighbors);
        }
      }
      leadership.review();
    }

    private static List<DiskWait> diskWaits(
        Map<Endpoint, NodeStatus> reports, Set<Endpoint> nodes) {
      return nodes.stream()
          .filter(node -> reports.containsKey(node) && !reports.get(node).isDown())
          .map(node -> reports.get(node).activity().health().disk())
          .toList();
    }

    /** Keeps the operations that Raft is waiting for registered with the {@link DiskTimer}. */
    private void timeRaft(LocalReplica replica) {
      Map<PendingIo, DiskTimer.Operation> ended = pending.getOrDefault(replica, new HashMap<>());
      Map<PendingIo, DiskTimer.Operation> running = new HashMap<>();
      for (PendingIo io : replica.group().pendingIo()) {
        running.put(
            io,
            ended.containsKey(io)
                ? ended.remove(io)
                : store.diskTimer().begin(io.name(), replica.files()));
      }
      ended.values().forEach(DiskTimer.Operation::close);
      pending.put(replica, running);
    }
  }

  /** Collects this node's problems into its health, and tells the other nodes of a change. */
  private void updateHealth() {
    Map<Condition, String> problems = new EnumMap<>(Condition.class);
    synchronized (health) { // so that an older list of problems cannot overwrite a newer one
      monitor.lagging().ifPresent(lag -> problems.put(Condition.CATCHING_UP, lag));
      if (!startup.isAdmitted()) {
        problems.put(Condition.STARTING, NodeHealth.INITIAL.detail());
      }
      if (lacksArchive) {
        problems.put(Condition.LACKS_ARCHIVE, "it has not read the --archive of the other nodes");
      }
      if (disk.hasYielded()) {
        problems.put(Condition.DISK_FULL, "its disk is full");
      }
      if (leadership.isLeaving()) {
        problems.put(Condition.STOPPING, "it is stopping");
      }
      store
          .stall()
          .ifPresent(
              stall -> problems.put(Condition.DISK_STALLED, "its disk is stalled. " + stall));
      restarter
          .failure()
          .or(disk::failure)
          .ifPresent(
              error -> problems.put(Condition.DISK_FAILING, "its disk is failing (" + error + ")"));
      stopReason().ifPresent(reason -> problems.put(Condition.STOPPED, reason));
      if (health.update(problems, contacts.nodes(), NodeClock.monotonicNanos())) {
        statuses.announce();
      }
    }
  }

  private final class LeadershipEvents implements RaftLeadership.Events {
    @Override
    public void onLeaving() {
      if (started.isDone()) {
        updateHealth();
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

  /** Measures the replicas' lag, and keeps the statuses of the other nodes current. */
  private final class PeerTask {
    private final LogLimit archiveLog = new LogLimit(Duration.ofHours(1));
    private long measuredNanos = NodeClock.monotonicNanos();

    void run() {
      if (groups.isEmpty()) {
        return;
      }
      long since = measuredNanos;
      measuredNanos = NodeClock.monotonicNanos();
      monitor.measure(statuses.receivedSince(since), startup.isComplete(), health().condition());
      members.observe();
      Set<Endpoint> neighbors = members.neighbors();
      boolean isController = controller.isActive();
      statuses.poll(
          Stream.concat(others().stream(), neighbors.stream()).toList(),
          node -> isController || neighbors.contains(node));
      if (!monitor.statuses().stream().allMatch(ReplicaSummary::inSync)
          || !contacts.nodes().containsAll(neighbors)) {
        statuses.request(neighbors);
      }
      Map<Endpoint, NodeStatus.Activity> responding =
          new HashMap<>(Map.of(settings.self(), activity()));
      statuses.trusted().forEach((node, status) -> responding.put(node, status.activity()));
      lacksArchive = Survey.withoutArchive(responding).contains(settings.self());
      if (lacksArchive && !contacts.isStarting() && archiveLog.allows(NodeClock.monotonicNanos())) {
        LOG.warn(
            "This node has not read the --archive that the other nodes use,"
                + " so it is transferring leadership of its topics to them");
      }
      // Keep polling unresponsive seeds. A seed that returns with an empty disk then
      // learns of this cluster before it can bootstrap a new one.
      statuses.request(
          settings.seeds().stream().filter(seed -> !responding.containsKey(seed)).toList());
      contacts.update(raft.peers().takeBroken());
      checkLinks(survey());
    }

    private void checkLinks(Survey all) {
      links.update(all.links(), NodeClock.monotonicNanos());
      statuses.request(all.withMissingLinks());
    }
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
    return this;
  }

  @Override
  public Map<Endpoint, String> exchange(String ownProof, int ownArchiveId) {
    archive = new OwnArchive(ownProof, ownArchiveId);
    List<Endpoint> others =
        groups.stream()
            .flatMap(group -> group.nodes().stream())
            .distinct()
            .filter(node -> !node.equals(settings.self()))
            .toList();
    return archiveProofs.of(others, NodeClock.monotonicNanos());
  }

  @Override
  public Collection<Endpoint> replicasOf(String persistenceId) {
    return group(persistenceId).nodes();
  }

  /** Stops replication, because following a leader would discard data that only this node has. */
  void onConflict(String reason) {
    Incident.DISK_DAMAGE.report();
    stopReplication(
        ("this node has stopped replicating because %s. Other disks have lost acknowledged data, and this node may have the only copy. Its data is unchanged;"
                + " see \"A node has stopped replicating\" in docs/guide/replication.md")
            .formatted(reason));
  }

  /** Stops Raft on this node; the others continue if they form a quorum. */
  private void stopReplication(String message) {
    if (!syncing.isShutDown() && stopReason.compareAndSet(null, message)) {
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

  void makeDurable() {
    disk.makeDurable();
  }

  /**
   * Starts to move a node's replicas to other nodes, and to remove the node from its groups. The
   * removal continues in the background.
   *
   * @return fails with an IllegalStateException if too few running nodes would be left, or if one
   *     of the node's groups has no quorum. The exception's message is meant for the operator
   */
  public CompletionStage<ClusterLayout.Removal> remove(Endpoint node) {
    return onceAdmitted(() -> requests.remove(node));
  }

  /** Reports the progress of a removal. Fails with an IllegalStateException if it was canceled. */
  public CompletionStage<ClusterLayout.Removal> removal(RaftMember disk) {
    return onceAdmitted(() -> requests.progress(disk));
  }

  /** Cancels a node's removal. Fails with an IllegalStateException if the node has already left. */
  public CompletionStage<RaftMember> cancelRemoval(Endpoint node) {
    return onceAdmitted(() -> requests.cancelRemoval(node));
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
    return identity.current().map().map(ClusterMap::activeNodes).orElse(Set.of());
  }

  /** The cluster's nodes and groups, as of up to a few seconds ago. Does not block. */
  public ClusterLayout layout() {
    if (leadership.shards() == 0) {
      return awaited.layout();
    }
    Survey all = survey();
    Map<Endpoint, Duration> silences = statuses.silences();
    return new ClusterLayout(
        all.map().nodes().stream()
            .map(node -> all.layout(node, silences.getOrDefault(node.address(), Duration.ZERO)))
            .toList(),
        all.map().groups().stream()
            .map(ClusterMap.Group::number)
            .map(
                group ->
                    all.layout(
                        group,
                        leadership.leader(group).map(Leadership.Leader::node),
                        leadership.unavailableReason(group)))
            .toList(),
        Stream.concat(all.diskProblems().stream(), controller.plan(all).warnings().stream())
            .toList());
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
    return started.thenCompose(done -> calls.async(() -> requests.recover(lost, isDryRun)));
  }

  private void leaderHasChanged() {
    leadership.onRaftEvent();
    if (started.isDone() && members.haveLeaders()) {
      startup.onLeadersElected();
    }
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
    return identity.current().cluster().map(Cluster::restoredMillis).orElse(0L);
  }

  @Override
  public long copiedMillis() {
    return identity.current().copiedMillis();
  }

  /**
   * Records that this data directory is a copy. The cluster then uploads its archive objects under
   * a new key prefix, which separates them from the objects of the original cluster.
   */
  public void markCopied() throws IOException {
    long later = Math.max(NodeClock.millis(), Math.max(copiedMillis(), restoredMillis()) + 1);
    identity.update(own -> own.copiedAt(later));
    statuses.announce();
  }

  @Override
  public Optional<String> clusterId() {
    return identity.current().cluster().map(Cluster::id);
  }

  /** The ID of this node's cluster, or else of the cluster that it is waiting to join. */
  public Optional<String> expectedClusterId() {
    return clusterId().or(() -> awaited.id());
  }

  /** Why this node has stopped replicating until its next restart; empty if it is replicating. */
  private Optional<String> stopReason() {
    return Optional.ofNullable(stopReason.get());
  }

  /** A message if this node was removed from the cluster and must restart to rejoin; else empty. */
  public Optional<String> restartReason() {
    return settings.rejoins() && stopReason().isPresent()
        ? identity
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
    if (members.nodes().size() == 1) {
      return Optional.of(
          "this node is the only one left, and writes need two replicas. Start another node with"
              + " an empty data directory");
    }
    if (groups.stream().noneMatch(this::isAvailable)) {
      Map<Endpoint, Duration> silences = statuses.silences();
      List<Endpoint> silent = members.nodes().stream().filter(silences::containsKey).toList();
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
        () -> members.allIds(here),
        LISTING_RETRY_NANOS,
        failure -> startup.isAdmitted() && !syncing.isShutDown());
  }

  /**
   * Creates a backup of all groups. If a group split, a replica move or an election interrupts the
   * capture of the files, the capture is retried.
   *
   * @param topics the topics to include; all if empty
   * @throws IllegalStateException with a message for the operator, if a group is unavailable
   */
  public Backup backup(Collection<String> topics) {
    requireQuorums();
    IoCallable<List<Backup.Part>> attempt =
        () -> {
          requireQuorums();
          return Backup.checkpoint(parts(List.copyOf(topics)));
        };
    Predicate<Exception> mayPass =
        failure ->
            !(failure instanceof FileSystemException
                || failure instanceof IllegalStateException
                || syncing.isShutDown());
    return new Backup(() -> RemoteReplica.withRetries(attempt, BACKUP_RETRY_NANOS, mayPass));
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

  /** Disconnects from the other nodes. The store must still be open. */
  @Override
  public void close() throws IOException {
    syncing.shutDown();
    joining.shutDown();
    controlling.shutDown();
    leadership.close();
    monitoring.shutDown();
    comparing.shutDownNow();
    watching.shutDownNow();
    sampling.shutDown();
    groups.forEach(group -> group.group().close());
    try (raft) {
      makeDurable();
      raft.stop();
      groups.forEach(group -> group.group().onLeaderChanged(""));
    } finally {
      calls.shutDown();
    }
  }
}
