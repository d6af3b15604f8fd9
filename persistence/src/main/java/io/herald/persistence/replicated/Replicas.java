package io.herald.persistence.replicated;

import akka.Done;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.Backup;
import io.herald.persistence.journal.DaemonThread;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.lease.LeaseTable;
import io.herald.persistence.lease.NodeCalls;
import io.herald.persistence.lease.OtherDisks;
import io.herald.persistence.lease.StoreParts;
import io.herald.persistence.replicated.Identity.Cluster;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.function.CheckedConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copies of the store on the nodes of a cluster, as this node sees them. Topics and partitions
 * are shared out among a few Raft groups, each with a leader of its own. Every member can propose
 * changes, but the leader saves a round trip. {@link Placement} says who is a member.
 */
public final class Replicas implements Replication, StoreParts, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Replicas.class);

  private static final long SYNC_MILLIS = 5000;
  private static final long DAY_MILLIS = TimeUnit.DAYS.toMillis(1);

  private static final long JOIN_MILLIS = 200;

  /** Once admitted, a node checks groups of which it has no replica only in every fifth round. */
  private static final int JOINS_PER_CHECK = 5;

  /** A group that has no leader by then does not keep a node from starting. */
  private static final int LEADERS_LATE = 10;

  /** A node that cannot transfer a leadership within this time starts nevertheless. */
  private static final long BALANCING_NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

  private static final long LOG_SECONDS = 5;

  private static final int ENDED_CHECKS_MAX = 10_000 / DiskPace.CHECK_MILLIS;
  private static final long REPAIR_MILLIS = 500;

  /** How often calls and leaders are checked within {@link ReplicaSettings#failureAfter}. */
  private static final int TICKS_PER_FAILURE = 12;

  private static final int SUCCESSION_ATTEMPTS = 4;
  private static final long SUCCESSION_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final ReplicaSettings settings;
  private final RaftConnections connections;
  private final RaftTransport transport;
  private final StatusExchange statuses;
  private final List<Membership> groups = new CopyOnWriteArrayList<>();
  private final DiskWatch disk = new DiskWatch(groups, this::diskHasFailed);
  private final ReplicaMonitor monitor;
  private final CompletableFuture<Done> started = new CompletableFuture<>();
  private final CompletableFuture<Done> placed = new CompletableFuture<>();
  private final CompletableFuture<Done> admitted = new CompletableFuture<>();
  private final CompletableFuture<Done> led = new CompletableFuture<>();
  private final CompletableFuture<Done> balanced = new CompletableFuture<>();
  private final ScheduledExecutorService syncing = thread("herald-replica-sync");
  private final ScheduledExecutorService comparing = thread("herald-replica-compare");
  private final ScheduledExecutorService watching = thread("herald-replica-watch");
  private final ScheduledExecutorService electing = thread("herald-replica-elect");
  private final ScheduledExecutorService monitoring = thread("herald-replica-monitor");
  private volatile Consumer<Endpoint> whenEnded = node -> {};
  private volatile Identity identity;
  private volatile String obstacle = "Waiting for the other nodes";
  private int joins; // for the syncing thread, like the next two
  private long firstLedNanos; // since when the first group has had a leader
  private long balancingSince; // 0: not yet
  private int endedChecks; // for the watching thread: since Raft has ended a group
  private long leadersCheckedNanos; // for the electing thread
  private volatile Optional<String> stopReason = Optional.empty(); // why this node has given up
  private EmbeddedStore store;
  private DiskSpace space;
  private RaftServer server;
  private Members members;
  private Comparison comparison;

  private static ScheduledExecutorService thread(String name) {
    return Executors.newSingleThreadScheduledExecutor(new DaemonThread(name));
  }

  /** Does nothing before {@link #start}. */
  public Replicas(ReplicaSettings settings) {
    this.settings = settings;
    this.connections =
        new RaftConnections(settings.self(), settings.tls(), Duration.ofMillis(tickMillis()));
    this.transport =
        new RaftTransport(
            settings.listen(), connections, () -> StatusExchange.answer(status()), this::onEnded);
    this.statuses = new StatusExchange(connections);
    this.monitor =
        new ReplicaMonitor(
            settings.self(), groups, nodes -> connections.async(() -> peers(statuses.ask(nodes))));
  }

  /**
   * Joins the other nodes; the store must be open.
   *
   * @throws IllegalStateException with a reason for the operator, if this node cannot be a member
   */
  public void start(EmbeddedStore opened) throws IOException {
    store = opened;
    space = DiskSpace.of(store.dataDirectory());
    identity = new OwnDisk(settings, store, statuses).identify();
    members =
        new Members(
            identity.self(),
            settings.members(),
            groups,
            leaseTable(),
            this::partOf,
            new ConcurrentHashMap<>(Map.of(settings.self(), settings.zone())));
    comparison = new Comparison(members, comparing);
    identity.cluster().ifPresent(this::createGroups); // Raft goes on with those that are there
    server =
        RaftServer.newBuilder()
            .setServerId(identity.self().id())
            .setProperties(settings.properties(identity.changeBytesMax()))
            .setParameters(transport.parameters())
            .setOption(RaftStorage.StartupOption.RECOVER)
            .setStateMachineRegistry(this::createMachine)
            .build();
    for (RaftGroupId id : server.getGroupIds()) {
      checkLog(id);
    }
    server.start();
    if (identity.cluster().isPresent()) {
      startGroups();
    }
    for (ReplicaMachine machine : disk.machines()) {
      machine.appliedBefore(
          server.getDivision(machine.getGroupId()).getRaftLog().getNextIndex() - 1);
    }
    var unusedReports = store.findMissing();
    firstLedNanos = System.nanoTime(); // at the earliest
    repeat(syncing, 0, JOIN_MILLIS, this::joinGroups);
    repeat(syncing, 0, REPAIR_MILLIS, this::checkDisks);
    repeat(syncing, 1000, SYNC_MILLIS, this::maintainGroups);
    repeat(watching, 1000, DiskPace.CHECK_MILLIS, this::watch);
    repeat(electing, 0, tickMillis(), this::replaceSilentLeaders);
    repeat(monitoring, 0, ReplicaMonitor.INTERVAL_MILLIS, monitor::measure);
    repeat(comparing, DAY_MILLIS, DAY_MILLIS, () -> compareCopies(true));
  }

  /** Repeats a task even after an exception; otherwise Raft's log would never be purged again. */
  private static void repeat(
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

  /** Fails while this node starts: it would seem empty, and others could found a new cluster. */
  private NodeStatus status() {
    if (!groups.isEmpty() && !started.isDone()) {
      throw new IllegalStateException("this node does not know yet what it has");
    }
    return identity.status(
        settings.cluster(),
        settings.zone(),
        disk.status(space),
        groups.stream().flatMap(group -> group.part().stream()).toList(),
        groups.stream()
            .filter(Membership::isQuarantined)
            .map(Membership::number)
            .collect(Collectors.toSet()));
  }

  private void createGroups(Cluster cluster) {
    for (int number = 0; number < cluster.parts(); number++) {
      var group =
          new ReplicaGroup(
              number,
              cluster.group(number),
              // What any node can take, until this one knows the others.
              Math.min(identity.changeBytesMax(), ReplicaSettings.CHANGE_BYTES_SAFE),
              settings.failureAfter(),
              this::leaderHasChanged);
      groups.add(new Membership(group, identity.self(), store, isIn(number), settings.directory()));
    }
  }

  private Predicate<String> isIn(int group) {
    return key -> partOf(key) == group;
  }

  private ReplicaMachine createMachine(RaftGroupId id) {
    Membership group =
        groups.stream().filter(each -> each.group().id().equals(id)).findFirst().orElseThrow();
    var machine =
        new ReplicaMachine(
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
    groups.forEach(group -> group.start(server, transport));
    started.complete(Done.getInstance());
  }

  /** Begins the groups of which this disk is one of the first members. */
  private void begin(Cluster cluster) throws IOException {
    for (Membership group : groups) {
      List<Member> founders = cluster.founders(group.number());
      if (founders.contains(identity.self()) && !group.isJoined()) {
        group.join(founders);
      }
    }
    Identity begun = identity.begun();
    begun.write(settings.directory());
    identity = begun;
  }

  private void checkLog(RaftGroupId id) throws IOException {
    try {
      var unused = server.getDivision(id);
    } catch (IOException damaged) {
      server.close();
      throw new IOException("Raft cannot read its files in " + id, damaged);
    }
  }

  /**
   * Does nothing when this node has all copies that it should have. If Raft has ended a group here,
   * only the others know whether this node is still a member.
   */
  private void joinGroups() {
    if (admitted.isDone() && led.isDone() && !balanced.isDone()) {
      balanceAtStart();
    }
    joins++;
    boolean isQuiet = admitted.isDone() && (joins % JOINS_PER_CHECK != 0 || isSettled());
    if (isQuiet || placed.isCompletedExceptionally()) {
      return;
    }
    try {
      checkAdmitted(isSettled() ? Optional.empty() : discover());
    } catch (IOException | RuntimeException e) {
      LOG.debug("cannot take part yet", e);
    }
  }

  private void checkAdmitted(Optional<String> refusal) {
    leaderHasChanged();
    long now = System.nanoTime();
    if (groups.isEmpty() || !groups.get(0).hasPlace()) {
      firstLedNanos = now;
    }
    boolean isLate = now - firstLedNanos > LEADERS_LATE * settings.failureAfter().toNanos();
    List<Membership> needed = // most members of the others may be gone for good
        groups.stream().filter(group -> !isLate || !members.canWait(group)).toList();
    boolean hasPlace = !needed.isEmpty() && needed.stream().allMatch(Membership::hasPlace);
    if (hasPlace) {
      placed.complete(Done.getInstance());
    }
    if (hasPlace && needed.stream().allMatch(each -> each.isMember() || each.isElsewhere())) {
      admitted.complete(Done.getInstance());
    }
    refusal.ifPresent(reason -> placed.completeExceptionally(new IllegalStateException(reason)));
  }

  /** Whether this node is a member of all groups, so that it need not poll the other nodes. */
  private boolean isSettled() {
    return !groups.isEmpty()
        && !identity.begins()
        && groups.stream().allMatch(group -> group.isMember() && group.hasPlace());
  }

  /** Polls the other nodes and takes the next step; returns the reason if this node is refused. */
  private Optional<String> discover() throws IOException {
    Map<Endpoint, NodeStatus> answers = statuses.askAround(settings.self(), others());
    if (identity.cluster().isEmpty()) {
      Admission.Entry entry =
          Admission.enter(status(), !store.ids().isEmpty(), settings.members(), answers);
      if (entry.cluster().isEmpty()) {
        obstacle = entry.reason();
        return entry.isRefused() ? Optional.of(obstacle) : Optional.empty();
      }
      Identity inCluster = identity.in(entry.cluster().get());
      inCluster.write(settings.directory());
      identity = inCluster;
      createGroups(entry.cluster().get());
      startGroups();
    }
    if (identity.begins()) {
      begin(identity.cluster().orElseThrow());
    }
    if (Admission.isGone(status(), settings.members(), answers)) {
      return Optional.of("the cluster that this node was about to join is gone. Start it again");
    }
    Map<Endpoint, NodeStatus> peers = peers(answers);
    limitChanges(peers);
    members.update(peers);
    obstacle = members.obstacle(status(), answers); // a new disk is no peer yet
    return peers.isEmpty() // else they go on, whoever else answers at a seed's address
        ? Admission.otherCluster(settings.cluster(), identity.cluster(), answers)
            .map(Admission.Entry::reason)
        : members.refusal();
  }

  private Map<Endpoint, NodeStatus> peers(Map<Endpoint, NodeStatus> answers) {
    return Admission.peers(settings.cluster(), identity.cluster().orElseThrow(), answers);
  }

  /**
   * Waits until the groups that this node needs have a leader and more than one member.
   *
   * @throws IllegalStateException with a reason for the operator, if it cannot be
   */
  public void awaitQuorum() throws InterruptedException {
    while (true) {
      try {
        placed.get(LOG_SECONDS, TimeUnit.SECONDS);
        return;
      } catch (TimeoutException notYet) {
        LOG.info("{}{}", obstacle(), Endpoint.unknownAmong(settings.members()));
      } catch (ExecutionException refused) {
        throw new IllegalStateException(refused.getCause().getMessage(), refused);
      }
    }
  }

  /** What keeps this node from starting, in a sentence. */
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
    members.noteZones(answers);
    Placement placement = members.placement();
    for (Membership group : groups) {
      try {
        if (group.isMember() && placement.isKnown()) {
          balanceLeadership(group, placement.preferredLeader(group.number()));
          members.removeSurplus(group, placement);
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("cannot maintain group {}", group.number(), e);
      }
    }
    members.forgetRemoved(placement);
  }

  private Map<Endpoint, NodeStatus> compareDisks() {
    return disk.compareWith(settings.self(), space, () -> peers(statuses.ask(others())));
  }

  private void checkDisks() {
    disk.repair();
    if (disk.isOtherShort()) {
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
    groups.forEach(group -> group.group().limitEntryBytes(bytesMax));
  }

  /** Checks leaders and the disk; on a thread of its own, because the others block on the disk. */
  private void watch() {
    boolean hasLeft = false;
    groups.forEach(each -> each.group().expire(System.nanoTime()));
    disk.checkPace();
    for (Membership each : groups) {
      ReplicaGroup group = each.group();
      try {
        if (stopReason.isPresent()) {
          return;
        } else if (!group.refreshLeader() && placed.isDone() && !each.isInTransition()) {
          if (each.number() == 0 || endedChecks == ENDED_CHECKS_MAX) {
            stopReplication("its Raft server has closed a group", "Restart this node");
            return;
          }
          hasLeft = true; // most probably: then this copy is to be deleted, and nothing else
          continue;
        }
        group.watchDisk(disk.isFailing(), disk.isSlow());
        if (group.holdsUpOthers() && each.leads()) {
          // Takes seconds if the disk hangs, and this thread must see the leader change.
          var unused = connections.async(() -> group.yieldLeadership(each.others()));
        }
        if (each.machine().isPresent()) {
          each.machine().get().resume();
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("cannot watch group {}", each.number(), e);
      }
    }
    endedChecks = hasLeft ? endedChecks + 1 : 0;
  }

  /**
   * When all nodes start at once, any of them can be elected. Topics run where their group is led,
   * and would soon have to move under their first messages.
   */
  private void balanceAtStart() {
    boolean isBalanced = false;
    try {
      Placement placement = members.placement();
      isBalanced = placement.isKnown();
      for (Membership group : groups) {
        if (placement.isKnown() && group.leads()) {
          Member preferred = group.member(placement.preferredLeader(group.number()));
          isBalanced &=
              preferred.node().equals(settings.self())
                  || group.group().transferLeadershipTo(preferred)
                  || !group.group().isResponsive(preferred);
        }
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("cannot balance the leadership of groups yet", e);
      isBalanced = false;
    }
    balancingSince = balancingSince == 0 ? System.nanoTime() : balancingSince;
    if (isBalanced || System.nanoTime() - balancingSince > BALANCING_NANOS_MAX) {
      balanced.complete(Done.getInstance());
    }
  }

  /** Transfers the leadership to the group's preferred leader. */
  private void balanceLeadership(Membership group, Endpoint preferred) {
    if (group.group().isStableLeader() && !preferred.equals(settings.self())) {
      var unused = group.group().transferLeadershipTo(group.member(preferred));
    }
  }

  @Override
  public NodeCalls calls() {
    return connections;
  }

  @Override
  public boolean isDiskSlow() {
    return disk.isSlow();
  }

  @Override
  public OtherDisks otherDisks() {
    return disk;
  }

  @Override
  public CompletionStage<Done> leave() {
    return CompletableFuture.supplyAsync(
        () -> {
          groups.forEach(group -> group.group().retire());
          transferLeaderships();
          return Done.getInstance();
        });
  }

  void transferLeaderships() {
    for (Membership group : groups) {
      var unused = group.group().transferLeadershipToAny(group.others());
    }
  }

  void diskHasFailed(Throwable failure) {
    Throwable cause = failure;
    while (cause.getCause() != null) { // Ratis names only the task that has failed
      cause = cause.getCause();
    }
    stopReplication(
        "its disk fails (" + cause.getMessage() + ")",
        "Make room or replace the disk, then restart this node");
  }

  /** Stops Raft on this node; the others continue if they are a quorum. */
  private void stopReplication(String reason, String advice) {
    if (stopReason.isEmpty() && !syncing.isShutdown()) {
      stopReason =
          Optional.of(
              ("this node has stopped keeping copies, because %s. The other nodes continue if"
                      + " they are a majority. %s")
                  .formatted(reason, advice));
      LOG.error("{}", stopReason.get());
      var unused = CompletableFuture.runAsync(this::stop);
    }
  }

  private void stop() {
    disk.machines().forEach(machine -> machine.backups().endAll());
    groups.forEach(group -> group.machine(null));
    try {
      server.close();
    } catch (IOException e) {
      LOG.debug("closing Raft", e);
    }
    groups.forEach(Membership::withdraw);
  }

  void makeDurable() {
    disk.makeDurable();
  }

  /**
   * Removes a node that is gone for good from all groups, so that a new one can replace it.
   *
   * @return completes with false if that node is no member
   */
  public CompletionStage<Boolean> free(Endpoint gone) {
    return connections.async(() -> members.free(gone));
  }

  /**
   * Moves a node's replicas to other nodes, and then removes it from the groups. This continues in
   * the background.
   *
   * @return completes with the number of groups of which it still has copies; fails with an
   *     IllegalStateException for the operator if too few nodes would be left
   */
  public CompletionStage<Integer> remove(Endpoint node) {
    return CompletableFuture.supplyAsync(() -> members.remove(node), syncing)
        .thenCompose(Function.identity());
  }

  /**
   * Whether there is a quorum without a node that has fallen silent. True on one node at most: the
   * leader of the group that has the leases.
   */
  public boolean hasQuorumWithout(Endpoint silent) {
    try {
      return groups.get(0).group().hasQuorumWithout(groups.get(0).member(silent));
    } catch (IOException | NoSuchElementException e) {
      LOG.debug("this node does not know about {}: {}", silent, e.toString());
      return false;
    }
  }

  /**
   * Reports nodes whose process seems to have ended, on a thread that may block. That can be wrong:
   * a node that has stopped keeping copies looks the same, and so does a firewall that refuses.
   */
  public void whenEnded(Consumer<Endpoint> listener) {
    whenEnded = listener;
  }

  /** Elects new leaders at once, instead of waiting until the old one has been silent for long. */
  private void onEnded(Endpoint node) {
    whenEnded.accept(node);
    for (int attempt = 0; attempt < SUCCESSION_ATTEMPTS; attempt++) {
      standForElection(group -> transport.succeed(group, node));
      LockSupport.parkNanos(SUCCESSION_PAUSE_NANOS); // the last entries may still be arriving
    }
  }

  /** Skips a turn after this process has been paused: the leader's requests may only be waiting. */
  private void replaceSilentLeaders() {
    long before = leadersCheckedNanos;
    leadersCheckedNanos = System.nanoTime();
    if (TimeUnit.NANOSECONDS.toMillis(leadersCheckedNanos - before) <= 2 * tickMillis()) {
      standForElection(transport::succeedIfSilent);
    }
  }

  private void standForElection(CheckedConsumer<RaftGroupId, IOException> attempt) {
    for (Membership group : groups) {
      try {
        if (group.machine().isPresent()) {
          attempt.accept(group.group().id());
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("cannot stand for election in group {}", group.number(), e);
      }
    }
  }

  private void leaderHasChanged() {
    if (started.isDone() && members.haveLeaders()) {
      led.complete(Done.getInstance());
    }
  }

  /** Completes when the groups have leaders and this node is a member of all that it should be. */
  public CompletionStage<Done> whenComplete() {
    return admitted.thenCombine(balanced, (done, too) -> done);
  }

  /** The replicas that this node has or should have; empty until it knows its cluster. */
  public List<ReplicaStatus> replicaStatuses() {
    return monitor.statuses();
  }

  /** Why this node would not count towards a quorum if another one stopped; empty if it would. */
  public Optional<String> laggingBecause() {
    return monitor.lagging();
  }

  /** All nodes that keep copies, reachable or not. */
  public List<Endpoint> nodes() {
    return started.isDone() ? members.nodes() : List.of();
  }

  /** When the data that this cluster was founded with was restored, since 1970; otherwise 0. */
  public long restoredMillis() {
    return identity.cluster().map(Cluster::restoredMillis).orElse(0L);
  }

  /** What to change in the settings of this node if they name nodes that have no copy. */
  public Optional<String> staleSeeds() {
    List<Endpoint> members = nodes();
    return settings.members().containsAll(members)
        ? Optional.empty()
        : Optional.of(
            "the copies are kept by "
                + Admission.names(members, " and ")
                + ": name these nodes as --cluster-seed");
  }

  /** Why this node keeps no copies until it is restarted; empty if it does. */
  public Optional<String> stopReason() {
    return stopReason;
  }

  /** Why nothing can be stored; empty if it can. */
  public Optional<String> trouble() {
    if (stopReason.isPresent()) {
      return stopReason;
    }
    if (!members.haveLeaders()) {
      return Optional.of(
          "this node knows no leader: a majority of the nodes that keep copies must be running"
              + " with their data, and be reachable");
    }
    return disk.machines().stream().allMatch(ReplicaMachine::isIntact)
        ? Optional.empty()
        : Optional.of(
            "this node's copy is damaged; it is repaired as soon as another node sends the data");
  }

  private Membership group(String key) {
    return groups.get(partOf(key));
  }

  /**
   * What belongs to a partition is in one group, and partitions of a topic are in several. Takes
   * persistence ids as well.
   */
  @Override
  public int partOf(String key) {
    return TopicOrPartition.of(key).group(groups.size());
  }

  @Override
  public Optional<String> home(int part) {
    Membership group = groups.get(part);
    // A disk that hangs cannot store the next term, so this node does not hear who has won it.
    return group
        .leader()
        .or(() -> group.others().stream().filter(any -> group.group().hasBadDisk()).findFirst())
        .map(leader -> leader.node().toString());
  }

  @Override
  public List<String> users(int part) {
    return groups.get(part).users().stream().map(Endpoint::toString).toList();
  }

  @Override
  public CompletionStage<Boolean> isFit(String node, int part) {
    Membership group = groups.get(part);
    Endpoint asked = Endpoint.parse(node);
    return connections
        .async(
            () ->
                asked.equals(settings.self()) // it may not reach its own announced address
                    ? machine(group).fitness()
                    : new RemoteReplica(group.group(), group.member(asked)).fitness())
        .thenApply(RemoteReplica.Fitness::mayKeepTopics)
        .orTimeout(1, TimeUnit.SECONDS)
        .exceptionally(noAnswer -> false);
  }

  @Override
  public List<String> allIds(List<String> here) throws IOException {
    return members.allIds(here);
  }

  /**
   * All groups for a backup: the replicas on this node, and of other groups those of the leaders.
   *
   * @param topics only these; all if there are none
   */
  public List<Backup.Part> parts(Collection<String> topics) {
    List<Backup.Part> parts = new ArrayList<>();
    for (Membership group : groups) {
      parts.add(
          group.isMember()
              ? machine(group).part(topics)
              : new RemotePart(
                  new RemoteReplica(group.group(), group.leader().orElseThrow(Replicas::noLeader)),
                  topics));
    }
    return parts;
  }

  private static IllegalStateException noLeader() {
    return new IllegalStateException("a part of the store has no leader now; try again");
  }

  @Override
  public CopyComparison compareCopies(boolean isNew) {
    return comparison.run(isNew);
  }

  @Override
  public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
    return group(persistenceId)
        .group()
        .replicate(persistenceId, change)
        .thenApply(made -> Done.getInstance());
  }

  @Override
  public int changeBytesMax(String persistenceId) {
    return group(persistenceId).group().changeBytesMax();
  }

  /**
   * Makes this node the only writer of a topic or partition, until another node calls this. Late
   * writes of the former owner are rejected on all nodes.
   *
   * @param lease its name
   * @param epoch of this node's ownership; without effect if a later one has been here
   * @return the latest epoch, once this node has applied everything that was stored before
   */
  CompletableFuture<Long> fence(String lease, long epoch) {
    Membership group = group(lease);
    return group
        .group()
        .replicate("", LeaseRows.writerOf(lease, epoch))
        .thenCompose(latest -> machine(group).applied().thenApply(done -> (Long) latest));
  }

  /** The tables of leases, which all nodes have. Requests wait until {@link #start}. */
  public LeaseTable leaseTable() {
    return new LeaseRows.Table(
        change -> started.thenCompose(done -> groups.get(0).group().replicate("", change)),
        question ->
            started
                .thenCompose(done -> groups.get(0).group().catchUp())
                .thenApply(done -> machine(groups.get(0)).answer(question)),
        question -> started.thenApply(done -> machine(groups.get(0)).answer(question)));
  }

  private static ReplicaMachine machine(Membership group) {
    return group
        .machine()
        .orElseThrow(() -> new IllegalStateException("this node keeps no copies any more"));
  }

  /** Leaves the other nodes; the store must still be open. */
  @Override
  public void close() throws IOException {
    syncing.shutdown();
    electing.shutdown();
    monitoring.shutdown();
    comparing.shutdownNow();
    watching.shutdownNow();
    for (Membership group : groups) {
      group.group().close();
    }
    try (connections) {
      if (server != null) {
        makeDurable();
        server.close();
        groups.forEach(group -> group.group().withdraw());
      }
    }
  }
}
