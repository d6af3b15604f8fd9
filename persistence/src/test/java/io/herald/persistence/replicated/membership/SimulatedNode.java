package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission.Step;
import io.herald.persistence.replicated.membership.ClusterSimulation.Fault;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.SimulatedReplica.Change;
import io.herald.persistence.replicated.membership.SimulatedReplica.Entry;
import io.herald.persistence.replicated.membership.SimulatedReplica.Log;
import io.herald.persistence.replicated.membership.SimulatedReplica.MapChange;
import io.herald.persistence.replicated.membership.SimulatedReplica.Write;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * One node of a {@link ClusterSimulation}. It connects the real rules as the classes that the
 * comments name do, and this is where a {@link Fault} disables a safeguard.
 */
final class SimulatedNode {
  static final long DISK_BYTES = 1_000_000;
  static final String RETENTION = "retention-age";
  private static final long RESERVE_BYTES = 10_000;
  private static final int KEPT_ENTRIES = 4;
  private static final int CALM_TICKS = 4;
  private static final Duration REPLACE_AFTER = Duration.ofSeconds(15);

  /** The contents of a data directory. All replicas share its store. */
  static final class Disk {
    DiskIdentity identity;
    final Map<Integer, SimulatedReplica> replicas = new TreeMap<>(); // by group
    final Map<Integer, SimulatedReplica> quarantined = new TreeMap<>();
    Log[] store; // by key
    Log[] synced; // what survives a power failure
    final Set<Endpoint> contactedBy = new HashSet<>(); // ground truth
    DataSettings settings = DataSettings.NONE;

    Disk(RaftMember self, int keys) {
      identity = DiskIdentity.of(self, 0);
      store = new Log[keys];
      Arrays.fill(store, Log.EMPTY);
      sync();
    }

    Disk(Disk original) {
      identity = original.identity;
      original.replicas.forEach((group, own) -> replicas.put(group, new SimulatedReplica(own)));
      quarantined.putAll(original.quarantined);
      settings = original.settings;
      store = original.store.clone();
      sync();
    }

    void sync() {
      synced = store.clone();
    }

    /** The number of stored messages, by group. */
    long[] messages(KeySpace keys) {
      var counts = new long[keys.groups()];
      for (int key = 0; key < store.length; key++) {
        counts[keys.groupOf(key)] += store[key].length();
      }
      return counts;
    }

    boolean hasData() {
      return Arrays.stream(store).anyMatch(log -> !log.equals(Log.EMPTY));
    }
  }

  final Endpoint address;
  final String zone;
  private final ClusterSimulation cluster;
  private final Random random;
  Disk disk;
  Optional<Disk> backup = Optional.empty();
  Optional<String> retention = Optional.empty(); // its flag
  long foreignBytes; // of other files on its disk
  boolean isUp;
  int sentRequests; // for a status

  // Lost when the process stops.
  DiskIdentity identity; // may have a newer map than the disk
  private final Map<Endpoint, NodeStatus> statuses = new LinkedHashMap<>(); // only trusted ones
  private final Map<Endpoint, Integer> silentSince = new HashMap<>(); // in ticks
  private final Set<Endpoint> peers = new LinkedHashSet<>();
  private final Set<Integer> relevant = new TreeSet<>(); // groups that it has or should have
  private final Map<Integer, int[]> keys = new HashMap<>(); // caches keysOf
  private final Set<Endpoint> neighbors = new HashSet<>();
  private int registered; // the number of nodes when the peers were determined
  private PollSchedule schedule = new PollSchedule();
  private boolean hasChanged; // since the peers and the relevant groups were determined
  private boolean hasNews;
  private long controllerEpoch;
  private int calmSince;
  private NodeStatus status;
  private int statusTick = Integer.MIN_VALUE / 2;

  SimulatedNode(ClusterSimulation cluster, Endpoint address, String zone) {
    this.cluster = cluster;
    this.random = cluster.random;
    this.address = address;
    this.zone = zone;
    wipe();
  }

  RaftMember self() {
    return identity.self();
  }

  ClusterMap map() {
    return identity.map().orElseThrow();
  }

  Optional<SimulatedReplica> replica(ClusterMap.Group group) {
    return Optional.ofNullable(disk.replicas.get(group.number()))
        .filter(own -> own.group.id().equals(group.id()));
  }

  /** The keys that its replica of a group has, or would have. */
  int[] keysOf(int group) {
    if (!keys.containsKey(group) || !identity.claims().containsKey(group)) {
      KeySpace space = identity.keysFor(group);
      keys.put(
          group,
          IntStream.range(0, cluster.keys).filter(key -> space.groupOf(key) == group).toArray());
    }
    return keys.get(group);
  }

  private long bytes(int group) {
    return keysOf(group).length * cluster.keyBytes;
  }

  int dataReplicas() {
    return disk.replicas.size() - (disk.replicas.containsKey(KeySpace.METADATA) ? 1 : 0);
  }

  long freeBytes() {
    long free = DISK_BYTES - foreignBytes;
    for (int group : disk.replicas.keySet()) {
      free -= bytes(group);
    }
    return Math.max(0, free);
  }

  /** See {@code StoredIdentity.update}. */
  void persist(DiskIdentity next) {
    if (!next.claims().equals(identity.claims())) {
      cluster.checker.onClaims(next);
      keys.clear();
    }
    adopt(next);
    disk.identity = next;
  }

  private void adopt(DiskIdentity next) {
    boolean removes =
        !next.map().map(ClusterMap::removed).equals(identity.map().map(ClusterMap::removed));
    identity = next;
    hasChanged = true;
    statusTick = cluster.pollTicks == 1 ? -1 : statusTick;
    if (removes) {
      statuses.values().removeIf(other -> !next.trusts(other));
    }
  }

  // The process

  void wipe() {
    isUp = false;
    if (disk != null) {
      cluster.onWipe();
    }
    mount(new Disk(RaftMember.create(address, random), cluster.keys));
  }

  void mount(Disk other) {
    disk = other;
    identity = other.identity;
    keys.clear();
  }

  /** Kills the process, and every second time the power too. */
  void stop() {
    isUp = false;
    identity = disk.identity;
    if (random.nextBoolean()) {
      Arrays.setAll(disk.store, key -> random.nextInt(4) == 0 ? disk.store[key] : disk.synced[key]);
      disk.sync();
    }
    for (SimulatedReplica own : disk.replicas.values()) {
      own.stepDown();
      if (cluster.has(Fault.FORGETS_VOTES)) {
        own.vote = Optional.empty();
      }
    }
    if (backup.filter(old -> old.identity.self().equals(self())).isEmpty()
        && !disk.replicas.isEmpty()) {
      backup = Optional.of(new Disk(disk));
    }
  }

  /** Crashes now and then at a critical point, and returns whether the node still runs. */
  private boolean survives() {
    if (cluster.fails(8)) {
      stop();
    }
    return isUp;
  }

  /** See {@code StartupDiskCheck}. */
  void start() {
    statuses.clear();
    silentSince.clear();
    peers.clear();
    schedule = new PollSchedule();
    Collection<NodeStatus> answers = pollAll().values();
    persist(identity.learning(answers));
    if (identity.removalReason().isPresent()
        || (identity.cluster().isEmpty() && disk.hasData() && !enter())) {
      return;
    }
    disk.replicas.values().removeIf(own -> own.members().isEmpty() && own.log.isEmpty());
    if (identity.cluster().isPresent()
        && !identity.bootstraps()
        && disk.replicas.isEmpty()
        && disk.quarantined.isEmpty()
        && !disk.hasData()
        && !(identity.claims().isEmpty() && map().hasRegistered(self()))) {
      disk.sync();
      persist(identity.alone(random));
    }
    if (identity.cluster().isPresent()) {
      checkReplicas(answers);
      new TreeSet<>(identity.claims().keySet()).forEach(this::releaseIfSuperseded);
    }
    disk.replicas.values().forEach(own -> own.start(self()));
    disk.settings =
        new DataSettings(
            disk.settings.version(),
            disk.settings.agreed(),
            retention.map(age -> Map.of(RETENTION, age)).orElse(Map.of()));
    isUp = true;
    hasNews = true;
  }

  private void checkReplicas(Collection<NodeStatus> answers) {
    boolean isAllLost = false;
    for (ClusterMap.Group group : map().groups()) {
      int number = group.number();
      Optional<SimulatedReplica> own = replica(group);
      if (own.filter(any -> any.looksDamaged).isPresent()) {
        isAllLost |= cluster.has(Fault.DAMAGE_TAKES_THE_WHOLE_DISK);
      } else if (!cluster.has(Fault.BACKUPS_COUNT)
          && !disk.quarantined.containsKey(number)
          && Admission.hasLostEntries(
              self(), group.id()::equals, own.map(any -> any.log.size()).orElse(0) - 1, answers)) {
        isAllLost |= disk.replicas.containsKey(number);
        disk.quarantined.put(number, new SimulatedReplica(group, List.of()));
        persist(identity.bootstrappingNothing().notRecovering(number));
      }
    }
    for (int group : isAllLost ? identity.recovering() : Set.<Integer>of()) {
      persist(identity.notRecovering(group));
    }
    for (int group : List.copyOf(disk.replicas.keySet())) {
      if (isAllLost || disk.replicas.get(group).looksDamaged) {
        disk.quarantined.put(group, disk.replicas.remove(group));
        cluster.count("quarantine");
      }
    }
  }

  /** See {@code ReplicationService.enter}. */
  private boolean enter() {
    List<Endpoint> seeds = new ArrayList<>(cluster.seeds());
    Map<Endpoint, NodeStatus> answers = pollTransitively(seeds);
    answers.putAll(pollTransitively(Admission.contacts(status(), seeds, answers)));
    if (cluster.has(Fault.BEGINS_WITHOUT_ALL)) {
      seeds.removeIf(seed -> !seed.equals(address) && !answers.containsKey(seed));
    }
    Optional<Cluster> found = Admission.enter(status(), disk.hasData(), seeds, answers).cluster();
    if (found.isPresent()) {
      boolean isNew = answers.values().stream().allMatch(other -> other.cluster().isEmpty());
      if (isNew && !disk.hasData() && !cluster.hasContactedTheSeeds()) {
        return false;
      }
      persist(
          identity
              .in(isNew ? cluster.onBootstrap(this, found.get()) : found.get())
              .learning(answers.values()));
      fetch(answers.keySet());
      hasNews = true;
    }
    return found.isPresent();
  }

  /** What the node does in one {@link PollSchedule#TICK}. Any of its threads may be late. */
  void tick() {
    if (identity.cluster().isEmpty() && !(enter() && survives())) {
      return;
    } else if (identity.removalReason().isPresent()
        || (disk.replicas.isEmpty()
            && status().cluster().isEmpty()
            && Admission.isGone(status, cluster.seeds(), pollAll()))) {
      disk.identity = identity;
      stop();
      return;
    }
    review();
    if (cluster.tick % cluster.pollTicks == 0) {
      poll();
    }
    for (int group : List.copyOf(relevant)) {
      if (isUp && !cluster.fails(3)) {
        update(group);
      }
    }
    if (isUp && !cluster.fails(2)) {
      if (cluster.tick % 2 == 0 || cluster.fails(4)) {
        control();
      }
      split();
      disk.identity = identity;
    }
    for (SimulatedReplica own : List.copyOf(disk.replicas.values())) {
      if (isUp && !cluster.fails(4)) {
        replicate(own);
      }
    }
    if (isUp && random.nextInt(10) == 0) {
      makeDurable();
    }
    if (isUp
        && cluster.changesSettings()
        && (disk.settings.version() == 0 || random.nextInt(4) == 0)) {
      compareSettings();
    }
    if (isUp && hasNews && !cluster.fails(2)) {
      announce();
    }
  }

  /** See {@code NodeAgreement}. */
  private void compareSettings() {
    Map<Endpoint, DataSettings> others = new HashMap<>();
    cluster.reachedBy(this).stream()
        .filter(other -> other.identity.cluster().equals(identity.cluster()))
        .forEach(other -> others.put(other.address, other.disk.settings));
    Set<Endpoint> members = map().activeNodes();
    cluster.onComparison(members);
    boolean isEveryone =
        members.contains(address)
            && members.stream()
                .allMatch(
                    node ->
                        node.equals(address)
                            || others.containsKey(node)
                            || cluster.has(Fault.SILENT_NODES_AGREE));
    disk.settings = disk.settings.among(others.values(), isEveryone);
    cluster.checkRetention(disk.settings.inEffect().get(RETENTION));
  }

  /** Spares a large cluster from visiting every group on every node in every tick. */
  private void review() {
    if (!hasChanged) {
      return;
    }
    hasChanged = false;
    ClusterMap map = map();
    if (peers.isEmpty() || registered != map.assignment().nodes().size() || cluster.isSmall()) {
      registered = map.assignment().nodes().size();
      peers.retainAll(statuses.keySet());
      peers.addAll(cluster.seeds());
      map.nodes().forEach(node -> peers.add(node.address()));
      peers.remove(address);
    }
    relevant.clear();
    relevant.addAll(identity.claims().keySet());
    relevant.addAll(identity.recovering());
    relevant.addAll(disk.quarantined.keySet());
    relevant.addAll(cluster.assignedTo(address, map.assignment()));
    for (int group = 0; group < map.groups().size(); group++) {
      if (map.assignment().of(group).isEmpty() && (cluster.isSmall() || map.wants(group, self()))) {
        relevant.add(group);
      }
    }
    findNeighbors();
    for (int key = 0; key < cluster.keys; key++) {
      if (disk.store[key].serial() > 0) {
        relevant.add(map.keys().groupOf(key));
      }
    }
  }

  // Statuses; see PeerStatuses

  NodeStatus status() {
    List<ReplicaStatus> parts = new ArrayList<>();
    disk.replicas.forEach((group, own) -> parts.add(own.status(self(), bytes(group))));
    var space = new DiskStatus(DISK_BYTES, freeBytes(), RESERVE_BYTES, false);
    status =
        identity.status(
            "herald",
            zone,
            Optional.of(space),
            parts,
            disk.quarantined.isEmpty() ? Set.of() : Set.copyOf(disk.quarantined.keySet()));
    statusTick = cluster.tick;
    return status;
  }

  /** See {@code StatusExchange.pollTransitively}. */
  private Map<Endpoint, NodeStatus> pollTransitively(List<Endpoint> first) {
    Map<Endpoint, NodeStatus> answers = new LinkedHashMap<>();
    Set<Endpoint> asked = new HashSet<>(Set.of(address));
    List<Endpoint> next = new ArrayList<>(first);
    for (int i = 0; i < next.size(); i++) {
      Optional<SimulatedNode> other =
          asked.add(next.get(i)) ? cluster.reach(this, next.get(i)) : Optional.empty();
      if (other.isPresent()) {
        NodeStatus answer = statusOf(other.get());
        answers.put(next.get(i), answer);
        next.addAll(answer.nodes().distinct().sorted(Placement.BY_NAME).toList());
      }
    }
    return answers;
  }

  /** Stands for a transitive poll by a node that knows the others. */
  Map<Endpoint, NodeStatus> pollAll() {
    Map<Endpoint, NodeStatus> answers = new LinkedHashMap<>();
    cluster.reachedBy(this).forEach(other -> answers.put(other.address, statusOf(other)));
    return answers;
  }

  private NodeStatus statusOf(SimulatedNode other) {
    sentRequests++;
    return cluster.has(Fault.ANSWERS_TOO_EARLY) && random.nextInt(3) == 0
        ? DiskIdentity.of(other.self(), 0)
            .status("herald", other.zone, Optional.empty(), List.of(), Set.of())
        : other.status();
  }

  private void findNeighbors() {
    neighbors.clear();
    relevant.forEach(group -> neighbors.addAll(map().assignment().of(group)));
    disk.replicas.values().forEach(own -> own.all().forEach(any -> neighbors.add(any.node())));
    neighbors.remove(address);
    peers.addAll(neighbors);
  }

  private void poll() {
    schedule
        .due(peers, isController() ? peers : neighbors, cluster.nanos())
        .forEach(node -> ask(node, false, false));
    cluster.seeds().stream()
        .filter(seed -> !seed.equals(address) && !statuses.containsKey(seed))
        .forEach(seed -> ask(seed, false, false));
  }

  void announce() {
    hasNews = false;
    statusTick = -cluster.pollTicks;
    cluster.count("announcement");
    List.copyOf(peers).forEach(node -> ask(node, false, !cluster.fails(4)));
  }

  void fetch(Collection<Endpoint> nodes) {
    List.copyOf(nodes).stream()
        .filter(node -> !node.equals(address))
        .forEach(node -> ask(node, true, false));
  }

  /** Unless the caller waits for it, a response may be slightly out of date. */
  private void ask(Endpoint node, boolean waits, boolean announces) {
    sentRequests++;
    peers.add(node);
    schedule.onAsked(node, cluster.nanos());
    SimulatedNode other = cluster.reach(this, node).orElse(null);
    if (other == null) {
      onSilence(node);
      return;
    } else if (other.identity.cluster().isEmpty()
        && identity.cluster().isPresent()
        && other.disk.contactedBy.add(address)
        && !cluster.has(Fault.FORGETS_CONTACTS)) {
      other.persist(other.identity.contacted(List.of(address)));
    }
    onStatus(
        node,
        waits || cluster.tick - other.statusTick >= cluster.pollTicks
            ? other.status()
            : other.status);
    if (other.identity.cluster().isPresent() && (announces || !other.peers.contains(address))) {
      other.ask(address, false, false);
    }
  }

  private void onStatus(Endpoint node, NodeStatus answer) {
    if (!identity.trusts(answer)) {
      onSilence(node);
      return;
    }
    if (statuses.put(node, answer) == null) {
      silentSince.remove(node);
      calmSince = cluster.tick;
    }
    learn(answer.map().orElseThrow());
  }

  private void onSilence(Endpoint node) {
    silentSince.putIfAbsent(node, cluster.tick);
    calmSince = statuses.remove(node) == null ? calmSince : cluster.tick;
  }

  private void learn(ClusterMap other) {
    // Cheaper than equals, because groups change only in a split or a recovery.
    boolean isOld =
        cluster.recoveries() == 0
            && other.groups().size() <= map().groups().size()
            && other.assignment().version() <= map().assignment().version()
            && map().removed().containsAll(other.removed());
    if (!isOld && !other.equals(map())) {
      DiskIdentity next = identity.learning(other);
      if (!next.map().equals(identity.map())) {
        adopt(next);
      }
    }
  }

  Survey survey() {
    Map<Endpoint, NodeStatus> all = new LinkedHashMap<>(statuses);
    all.put(address, status());
    return new Survey(map(), all);
  }

  // The controller; see Controller

  private Optional<SimulatedReplica> leading(int group) {
    return identity
        .map()
        .flatMap(map -> replica(map.group(group)))
        .filter(SimulatedReplica::isReady);
  }

  boolean isController() {
    return isUp && leading(KeySpace.METADATA).isPresent();
  }

  Placement.Plan plan(boolean isCalm) {
    Map<Endpoint, Duration> silences = new HashMap<>();
    silentSince.forEach(
        (node, since) -> silences.put(node, PollSchedule.TICK.multipliedBy(cluster.tick - since)));
    Survey survey = survey();
    if (cluster.has(Fault.REPAIRS_DURING_AN_OUTAGE)) { // the rule sees only one silent node
      cluster.nodes.stream()
          .filter(node -> silences.containsKey(node.address) && map().hasRegistered(node.self()))
          .skip(1)
          .forEach(node -> survey.statuses().put(node.address, node.status()));
    }
    return Placement.plan(survey, silences, REPLACE_AFTER, isCalm);
  }

  private void control() {
    decide(
        () -> {
          ClusterMap next = plan(cluster.tick - calmSince >= CALM_TICKS).map();
          if (cluster.has(Fault.BANS_BY_ESTIMATE)) {
            next = next.without(presumedGone(next));
          }
          next.removed().stream()
              .filter(disk -> !map().removed().contains(disk))
              .forEach(cluster.checker::onDiscarded);
          Set<Endpoint> responding = new HashSet<>(statuses.keySet());
          responding.add(address);
          SimulationChecker.onPlan(map(), next, responding);
          return next;
        });
  }

  private List<RaftMember> presumedGone(ClusterMap planned) {
    Survey survey = new Survey(planned, survey().statuses());
    return planned.nodes().stream()
        .filter(node -> node.state() == NodeState.LEAVING && !survey.isUp(node.address()))
        .filter(
            node -> survey.groups().noneMatch(any -> survey.involved(any).contains(node.address())))
        .map(Assignment.Node::member)
        .toList();
  }

  /** Proposes a map if this node is the controller and its last proposal has been applied. */
  void decide(Supplier<ClusterMap> decision) {
    SimulatedReplica own = leading(KeySpace.METADATA).orElse(null);
    if (own == null || own.awaits(MapChange.class::isInstance)) {
      return;
    } else if (controllerEpoch != own.group.epoch(own.term)) {
      controllerEpoch = own.group.epoch(own.term);
      calmSince = cluster.tick;
      fetch(peers);
    }
    ClusterMap next = decision.get();
    if (!next.equals(map())) {
      own.add(new MapChange(next));
    }
  }

  /** See {@code RaftLeadership.trySplit}. */
  private void split() {
    int parent = map().keys().nextToSplit();
    leading(parent)
        .filter(own -> map().wantsSplit(parent) && !own.awaits(MapChange.class::isInstance))
        .filter(own -> own.isStable() && own.all().size() >= Placement.REPLICATION_FACTOR)
        .filter(
            own ->
                own.followers(self()).stream().allMatch(own::isInSync) && areIntact(own, own.all()))
        .ifPresent(
            own -> {
              own.add(new MapChange(map().split(own.all())));
              cluster.onSplitting(own.all());
            });
  }

  // Replicas; see GroupMembership.update and LocalReplica

  private void update(int group) {
    releaseIfSuperseded(group);
    if (identity.recovering().contains(group)) {
      disk.sync();
      persist(identity.claimingRecovered());
    }
    if (identity.founds(group) && survives()) {
      found(map().group(group));
    }
    SimulatedReplica own = disk.replicas.get(group);
    boolean isFollowing =
        own != null
            && own.heardTick >= cluster.tick - 1
            && own.isStable()
            && own.all().contains(self());
    if (isUp && !isFollowing && mayChange(group)) {
      joinOrLeave(map().group(group));
    }
    if (isUp) {
      replica(map().group(group)).ifPresent(this::removeSurplus);
    }
  }

  /** See {@code Detachment.release}. */
  private void releaseIfSuperseded(int group) {
    if (identity.superseded(group)) {
      SimulatedReplica own = disk.replicas.getOrDefault(group, disk.quarantined.get(group));
      if (own != null
          && identity.feedsRecovery(group)
          && !cluster.has(Fault.RECOVERS_WITHOUT_THE_LOG)) {
        for (Entry entry : own.log.subList(own.durable, own.log.size())) {
          entry.change().filter(Write.class::isInstance).ifPresent(write -> apply(own, write));
        }
        disk.sync();
      }
      disk.replicas.remove(group);
      disk.quarantined.remove(group);
      persist(identity.releasing(group));
    } else if (disk.quarantined.containsKey(group)
        && !disk.quarantined.get(group).group.equals(map().group(group))) {
      disk.quarantined.remove(group);
    }
  }

  private void found(ClusterMap.Group group) {
    if (!disk.quarantined.containsKey(group.number())) {
      var own = new SimulatedReplica(group, group.founders());
      if (group.inheritsData()) {
        own.inherit();
      }
      own.start(self());
      disk.replicas.putIfAbsent(group.number(), own);
    }
    persist(identity.founded(group.number()));
  }

  private boolean mayChange(int group) {
    return identity.mayChange(group)
        || (cluster.has(Fault.JOINS_WHILE_COVERED) && identity.covering(group).isPresent());
  }

  private List<ReplicaStatus> others(ClusterMap.Group group) {
    List<ReplicaStatus> others = new ArrayList<>();
    for (NodeStatus node : statuses.values()) {
      for (ReplicaStatus part : node.replicas()) {
        if (part.id().equals(group.id())) {
          others.add(part);
        }
      }
    }
    return others;
  }

  private Step nextStep(ClusterMap.Group group, List<ReplicaStatus> others) {
    return Admission.next(
        self(),
        replica(group).map(own -> own.status(self(), 0)),
        others,
        map().wants(group.number(), self()));
  }

  private boolean changesReplica(int group, Step step) {
    return switch (step) {
      case STAY, WAIT -> false;
      case COPY -> !disk.replicas.containsKey(group);
      case PASS ->
          identity.claim(group).isPresent()
              || disk.quarantined.containsKey(group)
              || Arrays.stream(keysOf(group)).anyMatch(key -> disk.store[key].serial() > 0);
      case RESIGN, LEAVE -> true;
    };
  }

  private void joinOrLeave(ClusterMap.Group group) {
    int number = group.number();
    List<ReplicaStatus> others = others(group);
    Step step = nextStep(group, others);
    if (changesReplica(number, step)) {
      fetch(others.stream().map(part -> part.self().node()).toList());
      others = others(group);
      step =
          mayChange(number) && map().group(number).equals(group)
              ? nextStep(group, others)
              : Step.WAIT;
    }
    if (step == Step.RESIGN) {
      change(
          group, others, members -> members.stream().filter(any -> !any.equals(self())).toList());
    } else if (step == Step.COPY) {
      if (changesReplica(number, step)) {
        disk.quarantined.remove(number);
        persist(identity.joining(group));
        disk.replicas.put(number, new SimulatedReplica(group, List.of()));
      }
      change(group, others, members -> Admission.with(self(), members));
    } else if (changesReplica(number, step)
        || (cluster.has(Fault.LEAVES_TOO_EARLY)
            && step == Step.STAY
            && others.stream().anyMatch(other -> !other.members().contains(self())))) {
      leave(number);
    }
  }

  private void leave(int group) {
    disk.replicas.remove(group);
    disk.quarantined.remove(group);
    for (int key : keysOf(group)) {
      if (!identity.recovers("partition|/" + key)) { // its hash is the key
        disk.store[key] = Log.EMPTY;
      }
    }
    if (survives()) {
      persist(identity.releasing(group));
    }
  }

  /** Asks the leader for other members, unless they have changed since its last status. */
  private void change(
      ClusterMap.Group group, List<ReplicaStatus> others, UnaryOperator<List<RaftMember>> change) {
    ReplicaStatus leader = Admission.leader(others).orElseThrow();
    find(leader.self(), group)
        .filter(its -> its.all().equals(leader.members()))
        .ifPresent(its -> its.propose(change.apply(leader.members())));
  }

  private void removeSurplus(SimulatedReplica own) {
    List<RaftMember> members = own.all();
    List<Endpoint> assigned = map().assignment().of(own.group.number());
    if (members.size() <= assigned.size()) {
      return;
    }
    List<RaftMember> surplus = Admission.surplus(members, assigned);
    List<RaftMember> staying = members.stream().filter(any -> !surplus.contains(any)).toList();
    Optional<RaftMember> leaving =
        surplus.contains(self())
            ? Optional.of(self())
            : surplus.stream()
                .filter(any -> own.leads && find(any, own.group).isEmpty())
                .findFirst();
    if (leaving.isEmpty()
        || !(areIntact(own, staying) || cluster.has(Fault.REMOVES_WITHOUT_CHECKING))) {
      return;
    }
    cluster.onShrinking(own.group, staying);
    if (own.leads && surplus.contains(self())) {
      own.stepDown();
      host(staying.get(random.nextInt(staying.size())))
          .ifPresent(next -> next.replica(own.group).ifPresent(next::elect));
    } else {
      List<RaftMember> rest = members.stream().filter(any -> !any.equals(leaving.get())).toList();
      members.stream()
          .flatMap(any -> find(any, own.group).stream())
          .filter(its -> its.all().equals(members))
          .forEach(its -> its.propose(rest));
    }
  }

  private boolean areIntact(SimulatedReplica own, List<RaftMember> members) {
    return members.stream()
        .allMatch(
            any -> find(any, own.group).isPresent() && host(any).orElseThrow().freeBytes() > 0);
  }

  // The store; see ReplicaStateMachine

  private void applyCommitted(SimulatedReplica own) {
    while (isUp && own.applied < own.committed) {
      Optional<Change> next = own.log.get(own.applied++).change();
      if (own.applied > own.reached
          && next.orElse(null) instanceof Write write
          && owns(own, write)) {
        SimulationChecker.check(
            disk.store[write.key()].equals(write.before()),
            "a replica differs from its leader",
            write);
      }
      own.reached = Math.max(own.reached, own.applied);
      next.ifPresent(change -> apply(own, change));
    }
  }

  private boolean owns(SimulatedReplica own, Write write) {
    return identity.keysFor(own.group.number()).groupOf(write.key()) == own.group.number();
  }

  private void apply(SimulatedReplica own, Change change) {
    int group = own.group.number();
    if (change instanceof Write write) {
      if (owns(own, write) || cluster.has(Fault.APPLIES_FOREIGN_KEYS)) {
        disk.store[write.key()] = write.applyTo(disk.store[write.key()]);
      }
    } else if (change instanceof MapChange next) {
      hasNews |= own.leads;
      if (!identity.splits(group, next.map())) {
        learn(next.map());
        return;
      } else if (!cluster.has(Fault.SPLITS_WITHOUT_SYNC)) {
        disk.sync();
      }
      persist(identity.splitting(group, next.map(), true));
      cluster.count("split");
    }
  }

  private void makeDurable() {
    disk.sync();
    disk.identity = identity;
    for (SimulatedReplica own : disk.replicas.values()) {
      own.durable = cluster.fails(3) ? own.durable : own.applied;
      own.stored = Math.max(own.stored, own.durable - KEPT_ENTRIES);
    }
  }

  /** Copies a leader's store, and returns whether that has completed. */
  private boolean catchUp(SimulatedReplica own, SimulatedNode source, int entries) {
    applyCommitted(own);
    if (entries < own.applied || freeBytes() == 0) {
      return false;
    }
    int group = own.group.number();
    int groups = source.identity.keysFor(group).groups();
    if (source.identity.keysFor(group).hasSplitSince(group, identity.keysFor(group).groups())) {
      cluster.count("skipped split");
      if (cluster.has(Fault.FOUNDS_AFTER_A_SNAPSHOT)) {
        ClusterMap all = source.map();
        persist(
            identity.splitting(
                group,
                new ClusterMap(
                    all.initialGroups(),
                    all.groups().subList(0, groups),
                    all.removed(),
                    all.assignment()),
                true));
      }
    }
    persist(identity.skipping(group, source.map(), groups));
    own.catchUpEnd = entries;
    own.reached = Math.max(own.reached, source.disk.replicas.get(group).reached);
    boolean isInterrupted = cluster.fails(8);
    for (int key : keysOf(group)) {
      disk.store[key] =
          isInterrupted && random.nextBoolean() ? disk.store[key] : source.disk.store[key];
    }
    if (isInterrupted) {
      own.looksDamaged |= cluster.has(Fault.AN_INTERRUPTED_CATCH_UP_IS_DAMAGE);
      stop();
      return false;
    }
    disk.sync();
    own.stored = entries;
    own.durable = entries;
    own.applied = entries;
    cluster.count("catch-up");
    return true;
  }

  // Raft

  private Optional<SimulatedNode> host(RaftMember member) {
    return cluster.reach(this, member.node()).filter(node -> node.self().equals(member));
  }

  /** The replica of a member, if it can be reached. */
  private Optional<SimulatedReplica> find(RaftMember member, ClusterMap.Group group) {
    return host(member).flatMap(node -> node.replica(group));
  }

  private void replicate(SimulatedReplica own) {
    if (!own.leads && (own.heardTick < cluster.tick - 3 || cluster.fails(100))) {
      elect(own);
    }
    if (own.leads) {
      write(own);
      do {
        lead(own);
      } while (own.leads && own.isBusy() && !cluster.fails(2) && random.nextInt(8) > 0);
    }
    if (!cluster.fails(4)) {
      applyCommitted(own);
    }
  }

  private void elect(SimulatedReplica own) {
    boolean isListed = own.members().contains(self());
    if (!own.all().contains(self())
        || (cluster.has(Fault.LEAVING_MEMBERS_DO_NOT_STAND) && !isListed)) {
      return;
    } else if (!own.isRunning && isListed) {
      return; // it does not know that it is a member, and starts when it is asked to vote
    }
    Map<RaftMember, SimulatedReplica> voters = new LinkedHashMap<>();
    for (RaftMember member : own.all()) {
      find(member, own.group)
          .filter(voter -> voter != own && !cluster.fails(8) && mayVote(voter))
          .ifPresent(voter -> voters.put(member, voter));
    }
    voters.forEach((member, voter) -> voter.isRunning |= voter.members().contains(member));
    Set<RaftMember> votes = new HashSet<>(Set.of(self()));
    voters.entrySet().stream()
        .filter(voter -> !own.isBehind(voter.getValue()))
        .forEach(voter -> votes.add(voter.getKey()));
    if (!own.agree(votes)) { // the pre-vote
      return;
    }
    own.enterTerm(own.term + 1);
    own.vote = Optional.of(self());
    voters.forEach(
        (member, voter) -> {
          if (cluster.fails(8) || !voter.grants(own, self())) {
            votes.remove(member);
          }
        });
    if (own.vote.isPresent() && own.agree(votes)) { // unless it has seen a later term
      cluster.checker.onElected(self(), own);
      own.becomeLeader();
      if (votes.size() < own.all().size() && cluster.isSmall() && cluster.fails(12)) {
        own.all().stream()
            .filter(votes::contains)
            .flatMap(voter -> host(voter).stream())
            .forEach(SimulatedNode::stop);
      }
    }
  }

  /** See {@code VoteHandler}. */
  private boolean mayVote(SimulatedReplica voter) {
    boolean hasData = !voter.log.isEmpty();
    return (voter.isRunning || (hasData && !cluster.has(Fault.JOINING_REPLICAS_DO_NOT_VOTE)))
        && (voter.all().contains(self())
            || (hasData && !cluster.has(Fault.UNKNOWN_CANDIDATES_GET_NO_VOTE)));
  }

  /** See {@code ReplicaGroup.leadingEpoch}. */
  private void write(SimulatedReplica own) {
    int[] owned = keysOf(own.group.number());
    if (!cluster.publishes()
        || !own.isReady()
        || owned.length == 0
        || (own.members().size() == 1 && !cluster.has(Fault.ACKNOWLEDGES_ALONE))) {
      return;
    }
    int key = owned[random.nextInt(owned.length)];
    if (!own.awaits(
        change ->
            change instanceof Write write
                ? write.key() == key
                : !cluster.has(Fault.WRITES_DURING_A_SPLIT))) {
      Log before = disk.store[key];
      int serial = ++cluster.serial;
      own.add(
          new Write(
              key, before, random.nextInt(4) == 0 ? new Log(0, serial, 0) : before.append(serial)));
    }
  }

  /** Sends entries to the followers, and commits. */
  private void lead(SimulatedReplica own) {
    own.heardTick = cluster.tick;
    List<RaftMember> reached = new ArrayList<>(List.of(self()));
    for (RaftMember follower : own.followers(self())) {
      Optional<SimulatedReplica> other = find(follower, own.group);
      if (other.isEmpty()) {
        own.onSilence(follower);
        continue;
      }
      reached.add(follower);
      if (!cluster.fails(3) && own.greets(follower, other.get())) {
        send(own, follower, other.get());
      }
    }
    if (!own.agree(reached) && random.nextInt(4) == 0) {
      own.stepDown();
    }
    boolean wasStable = own.isStable();
    own.commit(self());

    hasNews |= own.isStable() != wasStable;
    cluster.checker.onCommit(own);
    if (wasStable && !own.isStable() && cluster.isSmall() && cluster.fails(25)) {
      failDuringChange(own);
    }
  }

  /** The leader's disk is lost while each follower has a different part of a membership change. */
  private void failDuringChange(SimulatedReplica own) {
    write(own);
    for (RaftMember follower : own.followers(self())) {
      find(follower, own.group)
          .filter(other -> own.greets(follower, other) && !own.mustCatchUp(follower, other))
          .ifPresent(other -> own.send(follower, other, own.log.size() - random.nextInt(3)));
    }
    stop();
    wipe();
  }

  private void send(SimulatedReplica own, RaftMember follower, SimulatedReplica other) {
    other.heardTick = cluster.tick;
    if (!own.mustCatchUp(follower, other)) {
      int all = own.log.size();
      own.send(
          follower, other, cluster.fails(3) ? random.nextInt(own.common(other), all + 1) : all);
    } else if (host(follower).orElseThrow().catchUp(other, this, own.applied)) {
      own.send(follower, other, own.applied);
    }
  }

  @Override
  public String toString() {
    var all =
        new StringBuilder(
            "\n  %s %s in %s, %d groups, claims %s, recovering %s, quarantined %s"
                .formatted(
                    self(),
                    isUp ? "up" : "down",
                    zone,
                    identity.map().map(map -> map.groups().size()).orElse(0),
                    new TreeSet<>(identity.claims().keySet()),
                    identity.recovering(),
                    disk.quarantined.keySet()));
    disk.replicas.forEach(
        (group, own) ->
            all.append(
                "\n    %d.%d of %d: %s"
                    .formatted(
                        group, own.group.generation(), identity.keysFor(group).groups(), own)));
    return all
        + (isController() ? "\n    " + plan(true).map().assignment() + plan(true).warnings() : "");
  }
}
