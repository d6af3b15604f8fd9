package io.herald.persistence.replicated.membership;

import static io.herald.persistence.replicated.membership.SimulationChecker.check;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.cluster.membership.RecoveryReport.Source;
import io.herald.common.text.GoDuration;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.SimulatedNode.Disk;
import io.herald.persistence.replicated.membership.SimulatedReplica.Log;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A replicated cluster in one thread: the real rules of this package on a model of Raft and of the
 * store. Processes are killed, links fail, disks fill up and are lost, damaged and restored, and an
 * careless operator adds, removes, recovers and detaches nodes, reuses addresses, wipes the seeds
 * and changes settings. A seed reproduces the whole run.
 *
 * <ul>
 *   <li>Safety: a key has one leader, which has all of its acknowledged data unless a recovery has
 *       announced the loss. No disk with a last copy is discarded ({@link SimulationChecker}).
 *   <li>Liveness: when the faults end, the cluster converges. It needs a recovery only for groups
 *       in which no majority has intact data.
 * </ul>
 */
final class ClusterSimulation {
  private static final int NODES_MAX = 7; // that random faults add
  private static final int SMALL_KEYS = 24;
  private static final List<Optional<String>> RETENTIONS =
      List.of(Optional.of("720h"), Optional.of("1h"), Optional.empty());

  /** Past or potential bugs. The simulation must find each of them. */
  enum Fault {
    /** Two empty nodes bootstrap a cluster without the third, which is only offline. */
    BEGINS_WITHOUT_ALL(38),
    /** A node reports its status before checking its disk, as if the disk were empty. */
    ANSWERS_TOO_EARLY(29),
    /** A replica that was stopped during a catch-up counts as damaged. */
    AN_INTERRUPTED_CATCH_UP_IS_DAMAGE(94),
    /** Damage in one group takes all of a node's replicas out of their groups. */
    DAMAGE_TAKES_THE_WHOLE_DISK(3),
    /** The Raft log is truncated at an unreadable entry, and the replica stays a member. */
    DAMAGE_IS_CUT_OFF(7),
    /** A disk that was restored from a backup resumes from the time of the backup. */
    BACKUPS_COUNT(40),
    /** A node leaves before a majority have agreed that it may. */
    LEAVES_TOO_EARLY(2),
    /** A vote does not survive a crash. */
    FORGETS_VOTES(2),
    /** Ratis without {@code VoteHandler}: no vote until a replica learns that it is a member. */
    JOINING_REPLICAS_DO_NOT_VOTE(18),
    /**
     * Ratis without {@code VoteHandler}: no vote for a candidate outside the voter's configuration.
     */
    UNKNOWN_CANDIDATES_GET_NO_VOTE(259),
    /**
     * Actual Ratis behavior, which differs from the model: see "Known gaps" in docs/reliability.md.
     */
    LEAVING_MEMBERS_DO_NOT_STAND(625),
    /** A replica replays changes of keys that a split has passed to another group. */
    APPLIES_FOREIGN_KEYS(80),
    /** A node joins a group whose keys its replica of the parent still has. */
    JOINS_WHILE_COVERED(52),
    /** A replica that has skipped a split through a snapshot bootstraps the child. */
    FOUNDS_AFTER_A_SNAPSHOT(663),
    /** The store is not fsynced before a split. */
    SPLITS_WITHOUT_SYNC(33),
    /** A leader accepts writes while its split is being committed. */
    WRITES_DURING_A_SPLIT(0),
    /** A recovery does not record the lost disks as removed. */
    LOST_DISKS_MAY_RETURN(5),
    /** A group acknowledges writes while it has one member. */
    ACKNOWLEDGES_ALONE(0),
    /** A recovery believes the operator that a responding node is lost. */
    RECOVERS_DESPITE_A_RESPONSE(62),
    /** A recovery starts from the store without applying the rest of the Raft log. */
    RECOVERS_WITHOUT_THE_LOG(0),
    /** Nodes are replaced even if a third of them is silent. */
    REPAIRS_DURING_AN_OUTAGE(28),
    /** A surplus member is removed without checking the replicas that stay. */
    REMOVES_WITHOUT_CHECKING(7),
    /** A silent node is banned if the groups are merely presumed not to need it. */
    BANS_BY_ESTIMATE(112),
    /** A recovery takes an empty replica for fully copied. */
    RECOVERS_FROM_AN_EMPTY_REPLICA(284),
    /** A removal counts a silent node among those that stay. */
    COUNTS_SILENT_NODES(4),
    /** Empty seeds bootstrap although a running cluster has contacted them. */
    FORGETS_CONTACTS(51),
    /** A removal is polled by repeating it, for whichever disk has the address. */
    REMOVES_BY_ADDRESS(46),
    /** A shorter retention applies once the nodes that respond have it. */
    SILENT_NODES_AGREE(17);

    /** The first seed that exposed this fault at the time of writing. */
    final long seed;

    Fault(long seed) {
      this.seed = seed;
    }
  }

  final Random random;
  final int keys;
  final SimulationChecker checker;
  final List<SimulatedNode> nodes = new ArrayList<>(); // excluding lost and removed ones
  long keyBytes = 1000;
  int pollTicks = 1; // between routine polls, and the age that a status may have
  int tick;
  int serial; // of the last write

  private final Set<Fault> faults;
  private final int zones;
  private final Map<Endpoint, SimulatedNode> hosts = new LinkedHashMap<>(); // on the network
  private final List<SimulatedNode> lost = new ArrayList<>();
  private final Set<SimulatedNode> named = new HashSet<>(); // in a recovery or a removal
  private final Map<Endpoint, Optional<RaftMember>> removing = new LinkedHashMap<>(); // once begun
  private final Set<Set<Endpoint>> cut = new HashSet<>(); // pairs of nodes without a link
  private final Map<String, Integer> completed = new TreeMap<>(); // by operation
  private final IdentityHashMap<Assignment, Map<Endpoint, List<Integer>>> indexes =
      new IdentityHashMap<>();
  private Optional<SimulatedNode> victim = Optional.empty();
  private int recoveries;
  private boolean isFaulty;
  private boolean isPublishing = true;
  private int addresses;
  private int replicasMax;
  private String clusterId = "";
  private int seedsMax = 3;
  private boolean changesSettings;
  private Duration acceptedRetention = Duration.ofDays(30); // the shortest that all have had

  private ClusterSimulation(Random random, Set<Fault> faults, int keys, int zones) {
    this.random = random;
    this.faults = faults;
    this.keys = keys;
    this.zones = zones;
    this.checker = new SimulationChecker(keys);
  }

  /** Three to five nodes in up to three zones. */
  static ClusterSimulation small(long seed, Set<Fault> faults) {
    var random = new Random(new Random(seed).nextLong());
    var cluster = new ClusterSimulation(random, faults, SMALL_KEYS, random.nextInt(1, 4));
    cluster.growTo(Math.max(3, random.nextInt(2, 6)));
    cluster.seedsMax = random.nextBoolean() ? 3 : NODES_MAX;
    cluster.changesSettings = random.nextInt(4) == 0;
    cluster.nodes.forEach(node -> node.retention = RETENTIONS.get(0));
    return cluster;
  }

  /** Three nodes in three zones. */
  static ClusterSimulation large(long seed, int keys) {
    var cluster = new ClusterSimulation(new Random(seed), Set.of(), keys, 3);
    cluster.growTo(3);
    return cluster;
  }

  /** How often each operation has completed. */
  Map<String, Integer> completed() {
    completed.put("write", checker.writes());
    return completed;
  }

  /** The most replicas with messages that any node has ever had. */
  int replicasMax() {
    return replicasMax;
  }

  // What the nodes use

  void count(String operation) {
    completed.merge(operation, 1, Integer::sum);
  }

  boolean has(Fault fault) {
    return faults.contains(fault);
  }

  /** True once in so many calls, until the faults end. */
  boolean fails(int oneIn) {
    return isFaulty && random.nextInt(oneIn) == 0;
  }

  int recoveries() {
    return recoveries;
  }

  boolean isSmall() {
    return keys == SMALL_KEYS;
  }

  boolean publishes() {
    return isPublishing && (isSmall() || random.nextInt(4) == 0);
  }

  /** The groups that a node should replicate. All nodes share this index. */
  List<Integer> assignedTo(Endpoint node, Assignment assignment) {
    Map<Endpoint, List<Integer>> index =
        indexes.computeIfAbsent(assignment, any -> new HashMap<>());
    if (index.isEmpty()) {
      for (int group = 0; group < assignment.replicas().size(); group++) {
        for (Endpoint replicaNode : assignment.of(group)) {
          index.computeIfAbsent(replicaNode, any -> new ArrayList<>()).add(group);
        }
      }
    }
    return index.getOrDefault(node, List.of());
  }

  long nanos() {
    return tick * PollSchedule.TICK.toNanos();
  }

  List<Endpoint> seeds() {
    return nodes.stream().limit(seedsMax).map(node -> node.address).toList();
  }

  /**
   * Seeds wait for a running cluster to contact them. If it is cut off from all of them, they
   * cannot know that it exists: see "Known gaps" in docs/reliability.md.
   */
  boolean hasContactedTheSeeds() {
    List<SimulatedNode> seeds = nodes.subList(0, seeds().size());
    return nodes.stream()
        .filter(node -> !seeds.contains(node))
        .filter(node -> node.identity.cluster().isPresent() || node.disk.hasData())
        .allMatch(
            node -> seeds.stream().anyMatch(seed -> seed.disk.contactedBy.contains(node.address)));
  }

  boolean changesSettings() {
    return changesSettings;
  }

  /** The operator accepts a retention by giving it to all members. */
  void onComparison(Set<Endpoint> members) {
    List<Optional<String>> flags =
        members.stream()
            .map(hosts::get)
            .map(node -> node == null ? Optional.of("") : node.retention)
            .distinct()
            .toList();
    if (flags.equals(List.of(RETENTIONS.get(1)))) {
      acceptedRetention = Duration.ofHours(1);
    }
    if (nodes.stream().noneMatch(node -> node.disk.settings.version() > 0)
        && !flags.isEmpty()
        && !flags.equals(List.of(RETENTIONS.get(0)))) { // the nodes have never agreed
      acceptedRetention = Collections.min(List.of(acceptedRetention, Duration.ofDays(3)));
    }
  }

  void checkRetention(String age) {
    check(GoDuration.parse(age).compareTo(acceptedRetention) >= 0, "the retention is cut", age);
  }

  Optional<SimulatedNode> reach(SimulatedNode from, Endpoint address) {
    SimulatedNode to = hosts.get(address);
    return to != null
            && to.isUp
            && (to == from || cut.isEmpty() || !cut.contains(Set.of(from.address, address)))
        ? Optional.of(to)
        : Optional.empty();
  }

  List<SimulatedNode> reachedBy(SimulatedNode from) {
    return hosts.values().stream()
        .filter(to -> to != from && reach(from, to.address).isPresent())
        .toList();
  }

  /**
   * Returns the cluster that a node bootstraps. If all disks are lost, no node can know that data
   * existed.
   */
  Cluster onBootstrap(SimulatedNode first, Cluster cluster) {
    check(
        nodes.stream()
            .allMatch(
                node ->
                    node == first || (!node.disk.hasData() && node.status().cluster().isEmpty())),
        "a second cluster is bootstrapped",
        first.address);
    forgetCluster();
    checker.onBootstrap(cluster, first.disk.store);
    clusterId = cluster.id();
    return cluster;
  }

  private void forgetCluster() {
    hosts.values().retainAll(nodes);
    lost.clear();
    removing.clear();
    checker.onClusterGone();
  }

  /** A node that was named as lost must stay away while others may not know that. */
  void onWipe() {
    hosts.values().retainAll(nodes);
  }

  /** Aims the next fault at a group that is splitting. */
  void onSplitting(List<RaftMember> members) {
    if (fails(2)) {
      victim = Optional.ofNullable(hosts.get(members.get(random.nextInt(members.size())).node()));
      if (fails(2)) {
        victim.ifPresent(this::isolate);
        victim = Optional.empty();
      }
    }
  }

  void onShrinking(ClusterMap.Group group, List<RaftMember> staying) {
    long intact =
        hosts.values().stream()
            .filter(node -> staying.contains(node.self()) && node.replica(group).isPresent())
            .count();
    check(intact >= Placement.REPLICATION_FACTOR, "a move leaves too few replicas", group);
  }

  // Time

  /** Runs without faults and without an operator. */
  void run(int ticks) {
    for (int i = 0; i < ticks; i++) {
      tick++;
      List<SimulatedNode> order = new ArrayList<>(hosts.values());
      Collections.shuffle(order, random);
      for (SimulatedNode node : order) {
        if (node.isUp) {
          node.tick();
          replicasMax = Math.max(replicasMax, node.dataReplicas());
        } else if (!isFaulty || fails(5)) {
          node.start();
          if (named.contains(node) && node.identity.cluster().isEmpty()) {
            shutDown(node.address); // it had no data, and is now a new node
          }
        }
      }
    }
  }

  void runWithFaults(int ticks) {
    isFaulty = true;
    int calm = random.nextInt(2, 10);
    for (int i = 0; i < ticks; i++) {
      if (fails(calm)) {
        disturb(anyNode());
      }
      if (fails(2)) {
        victim.filter(nodes::contains).ifPresent(SimulatedNode::stop);
        victim = Optional.empty();
      }
      if (fails(5)) {
        operate();
      }
      run(1);
    }
    isFaulty = false;
    cut.clear();
    hosts.values().forEach(node -> node.foreignBytes = 0);
    lost.forEach(node -> node.foreignBytes = 0);
  }

  /** Runs without faults until the cluster has converged, and then checks all stores. */
  void settle(int ticksMax) {
    int deadline = tick + ticksMax;
    int firstSerial = serial;
    Optional<String> obstacle;
    do {
      run(8);
      operate();
      obstacle = obstacle(firstSerial);
      check(
          obstacle.isEmpty() || tick < deadline,
          "the cluster does not converge",
          obstacle.orElse(""));
    } while (obstacle.isPresent());
    isPublishing = false;
    run(8);
    isPublishing = true;
    for (int key = 0; key < keys; key++) {
      ClusterMap.Group group = checker.groups().get(checker.keys().groupOf(key));
      for (SimulatedNode node : nodes) {
        if (node.replica(group).isPresent()) {
          checker.checkData(key, node.disk.store[key]);
        } else {
          check(
              node.disk.store[key].equals(Log.EMPTY),
              "a node keeps data without a replica",
              node.address);
        }
      }
    }
  }

  // Faults

  private SimulatedNode anyNode() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  private void disturb(SimulatedNode node) {
    int dice = random.nextInt(isSmall() ? 200 : 130);
    if (dice < 50) {
      cut.clear();
    } else if (dice < 80) {
      cut(node, anyNode());
    } else if (dice < 90) {
      isolate(node);
    } else if (dice < 122) {
      node.stop();
      if (changesSettings) {
        node.retention = RETENTIONS.get(random.nextInt(RETENTIONS.size()));
      }
    } else if (dice < 130) {
      node.foreignBytes = random.nextInt(6) * SimulatedNode.DISK_BYTES / 5;
    } else if (dice < 135) {
      nodes.forEach(SimulatedNode::stop);
    } else if (dice < 136) {
      nodes.subList(0, Math.min(3, nodes.size())).forEach(SimulatedNode::wipe);
    } else if (dice < 138) {
      regret();
    } else if (dice < 150) {
      growTo(Math.min(NODES_MAX, nodes.size() + 1));
    } else if (dice < 155) {
      remove(node);
    } else if (dice < 159) {
      evacuate(node);
    } else if (dice < 160) {
      detach(node);
    } else if (dice < 163) {
      recover(Set.of(node.address, nodes.get((nodes.indexOf(node) + 1) % nodes.size()).address));
    } else if (dice < 168) {
      bringBack();
    } else {
      harmDisk(node, dice - 168);
    }
  }

  private void harmDisk(SimulatedNode node, int dice) {
    int size = nodes.size();
    if (dice < 10) {
      damage(node);
    } else if (dice < 15) {
      node.wipe();
    } else if (dice < 23) {
      restore(node);
    } else {
      lose(node);
      if (dice > 27) {
        lose(anyNode());
      }
      growTo(size);
    }
  }

  private void isolate(SimulatedNode node) {
    hosts.values().forEach(other -> cut(node, other));
  }

  private void cut(SimulatedNode one, SimulatedNode other) {
    if (one != other) {
      cut.add(Set.of(one.address, other.address));
    }
  }

  /** Makes entries that other members rely on unreadable. */
  private void damage(SimulatedNode node) {
    SimulatedReplica own = node.disk.replicas.get(random.nextInt(1 + checker.groups().size()));
    // Damage to the replica that a recovery has chosen is a loss beyond its dry run.
    if (own != null && own.log.size() > own.durable && node.identity.recovering().isEmpty()) {
      node.stop();
      own.log.subList(random.nextInt(own.durable, own.log.size()), own.log.size()).clear();
      own.isDamaged = true;
      own.looksDamaged = !has(Fault.DAMAGE_IS_CUT_OFF);
    }
  }

  /** Only while a leader can detect it: see "Known gaps" in docs/reliability.md. */
  private void restore(SimulatedNode node) {
    Optional<Disk> backup = node.backup.filter(old -> old.identity.self().equals(node.self()));
    Collection<NodeStatus> others = node.pollAll().values();
    if (backup.stream()
        .flatMap(old -> old.replicas.values().stream())
        .anyMatch(
            old ->
                checker.isCurrent(old.group)
                    && !old.looksDamaged
                    && !old.members().isEmpty()
                    && Admission.hasLostEntries(
                        node.self(), old.group.id()::equals, old.log.size() - 1, others))) {
      node.stop();
      node.mount(new Disk(backup.orElseThrow()));
      node.disk.replicas.values().forEach(own -> own.isDamaged = true);
      node.start();
      count("restore");
    }
  }

  /** Takes a node away until {@link #bringBack}. */
  void lose(SimulatedNode node) {
    node.stop();
    nodes.remove(node);
    hosts.remove(node.address);
    lost.add(node);
  }

  /** Starts the lost nodes again. Those that were named in a recovery get some time alone first. */
  void bringBack() {
    for (SimulatedNode node : List.copyOf(lost)) {
      if (!named.contains(node)) {
        // A detached node must remain a seed.
        nodes.add(
            node.identity.cluster().isEmpty() && node.disk.hasData() ? 0 : nodes.size(), node);
        lost.remove(node);
        hosts.put(node.address, node);
        count("return");
      } else if (has(Fault.LOST_DISKS_MAY_RETURN)
          || nodes.stream()
              .allMatch(
                  any ->
                      any.disk
                          .identity
                          .map()
                          .filter(map -> map.removed().contains(node.self()))
                          .isPresent())) {
        nodes.stream().filter(any -> isFaulty).forEach(other -> cut(node, other));
        hosts.put(node.address, node);
      }
    }
  }

  // The operator

  void growTo(int size) {
    while (nodes.size() < size) {
      var address = new Endpoint("n" + ++addresses, 4550);
      var node =
          new SimulatedNode(
              this, address, "zone" + (isSmall() ? random.nextInt(zones) : addresses % zones));
      nodes.add(node);
      hosts.put(address, node);
    }
  }

  Optional<SimulatedNode> controller() {
    return nodes.stream().filter(SimulatedNode::isController).findFirst();
  }

  /** {@code herald cluster remove}, which waits until the node can be shut down. */
  void remove(SimulatedNode node) {
    removing.putIfAbsent(node.address, Optional.empty());
  }

  /** Cancels a removal, or starts a new node at the address of one that is being removed. */
  private void regret() {
    SimulatedNode node =
        nodes.stream().filter(any -> removing.containsKey(any.address)).findFirst().orElse(null);
    if (node != null && random.nextBoolean()) {
      node.wipe();
    } else if (node != null) {
      controller()
          .filter(controller -> controller.map().hasRegistered(node.self()))
          .ifPresent(
              controller -> controller.decide(() -> Removal.cancel(controller.map(), node.self())));
    }
  }

  /** Moves to new machines: removes all members of one of a node's groups at once. */
  private void evacuate(SimulatedNode node) {
    List<SimulatedReplica> own = List.copyOf(node.disk.replicas.values());
    if (!own.isEmpty()) {
      List<RaftMember> members = own.get(random.nextInt(own.size())).all();
      nodes.stream().filter(any -> members.contains(any.self())).forEach(this::remove);
      growTo(Math.min(NODES_MAX, nodes.size() + members.size()));
    }
  }

  /** Aims a fault at the replicas of a group that are all about to leave it. */
  private void silenceLeavingGroup(SimulatedNode controller) {
    for (ClusterMap.Group group : checker.groups()) {
      List<SimulatedNode> replicaNodes =
          nodes.stream().filter(node -> node.replica(group).isPresent()).toList();
      if (!replicaNodes.isEmpty()
          && !replicaNodes.contains(controller)
          && removing.containsKey(replicaNodes.get(0).address)
          && fails(2)) {
        replicaNodes.forEach(this::isolate);
      }
    }
  }

  /** Follows the advice that Herald gives. */
  private void operate() {
    for (SimulatedNode node : List.copyOf(hosts.values())) {
      if (node.disk.identity.removalReason().isPresent()) {
        shutDown(node.address);
        count("rejection");
      } else if (node.identity.cluster().filter(own -> !own.id().equals(clusterId)).isPresent()) {
        node.wipe(); // it had no data when its cluster was abandoned
      }
    }
    if (!isFaulty && nodes.stream().allMatch(node -> node.status().cluster().isEmpty())) {
      abandon();
    }
    recover(Set.of());
    controller()
        .ifPresent(
            controller -> {
              if (!lost.isEmpty() && !isFaulty && !controller.plan(false).warnings().isEmpty()) {
                lost.stream()
                    .filter(
                        node ->
                            controller
                                .map()
                                .node(node.address)
                                .filter(any -> any.state() != NodeState.LEAVING)
                                .isPresent())
                    .forEach(this::remove);
              }
              for (Endpoint node : List.copyOf(removing.keySet())) {
                controller.decide(() -> continueRemoval(controller, node));
              }
              silenceLeavingGroup(controller);
              long leaving =
                  nodes.stream()
                      .flatMap(node -> controller.map().node(node.address).stream())
                      .filter(node -> node.state() == NodeState.LEAVING)
                      .count();
              growTo((int) leaving + Math.max(3, (checker.groups().size() + 3) / 4));
            });
    growTo(Placement.REPLICATION_FACTOR);
  }

  /** All replicas are gone, but some nodes are still waiting for them. */
  private void abandon() {
    for (SimulatedNode node : nodes) {
      if (node.identity.cluster().isPresent()
          || (!node.disk.hasData() && node.identity.contactedBy().isPresent())) {
        node.wipe();
      }
    }
  }

  private ClusterMap continueRemoval(SimulatedNode controller, Endpoint node) {
    Survey survey = controller.survey();
    try {
      Optional<RaftMember> disk = removing.get(node);
      if (disk.isEmpty() || has(Fault.REMOVES_BY_ADDRESS)) {
        RaftMember current = Removal.diskAt(survey.map(), node);
        ClusterMap next = startRemoval(survey, current);
        if (!next.equals(survey.map())) {
          check(disk.orElse(current).equals(current), "a node's successor is removed", current);
          return next;
        }
        disk = disk.or(() -> Optional.of(current));
        removing.put(node, disk);
      }
      var noObstacles = new Placement.Plan(survey.map(), List.of(), Map.of());
      if (Removal.progress(survey, disk.orElseThrow(), noObstacles).remainingReplicas() == 0) {
        onRemoved(survey.map(), disk.orElseThrow());
      }
    } catch (IllegalStateException rejectedOrCanceled) {
      removing.remove(node);
    }
    return survey.map();
  }

  private ClusterMap startRemoval(Survey survey, RaftMember disk) {
    Set<Endpoint> responding = Set.copyOf(survey.statuses().keySet());
    if (has(Fault.COUNTS_SILENT_NODES)) {
      nodes.forEach(any -> survey.statuses().putIfAbsent(any.address, any.status()));
    }
    ClusterMap next = Removal.start(survey, disk);
    if (survey.isUp(disk.node())) {
      SimulationChecker.onRemoval(survey.map(), next, responding);
    }
    return next;
  }

  private void onRemoved(ClusterMap map, RaftMember disk) {
    if (!map.removed().contains(disk)) {
      checker.onDiscarded(disk);
    }
    removing.remove(disk.node());
    if (map.node(disk.node()).filter(other -> !other.member().equals(disk)).isEmpty()) {
      shutDown(disk.node());
    }
    count("removal");
  }

  private void shutDown(Endpoint address) {
    removing.remove(address);
    SimulatedNode node = hosts.remove(address);
    if (nodes.contains(node)) {
      lose(node);
      named.add(node);
    }
  }

  /**
   * {@code herald cluster recover}; see {@code OperatorRequests.coordinate}.
   *
   * @param mistaken nodes that the operator names although they are running
   */
  private void recover(Set<Endpoint> mistaken) {
    SimulatedNode coordinator =
        nodes.stream()
            .filter(node -> node.isUp && node.status().cluster().isPresent())
            .findFirst()
            .orElse(null);
    if (coordinator == null
        || (mistaken.isEmpty()
            && checker.groups().stream().allMatch(group -> leader(group).isPresent()))
        || !nodes.stream()
            .allMatch(
                node -> reach(coordinator, node.address).isPresent() && !isAboutToEnter(node))) {
      return;
    }
    coordinator.fetch(
        Stream.concat(nodes.stream(), lost.stream()).map(node -> node.address).toList());
    Map<Endpoint, NodeStatus> statuses = coordinator.survey().statuses();
    Set<Endpoint> responding = new HashSet<>(coordinator.pollAll().keySet());
    responding.add(coordinator.address);
    if (has(Fault.RECOVERS_DESPITE_A_RESPONSE) && !mistaken.contains(coordinator.address)) {
      responding.removeAll(mistaken);
      statuses.keySet().removeAll(mistaken);
    }
    var survey = new Survey(coordinator.map(), statuses);
    Set<Endpoint> names = new HashSet<>(mistaken);
    lost.stream()
        .map(node -> node.address)
        .filter(
            node ->
                survey.map().node(node).isPresent()
                    || survey
                        .groups()
                        .anyMatch(group -> survey.presumedNodes(group).contains(node)))
        .forEach(names::add);
    if (statuses.values().stream()
        .allMatch(node -> node.map().equals(coordinator.identity.map()))) {
      try {
        execute(coordinator, survey, Recovery.of(survey, names, responding, stored(survey), tick));
      } catch (IllegalStateException rejected) {
        count("rejected recovery");
      }
    }
  }

  private Map<Endpoint, long[]> stored(Survey survey) {
    Map<Endpoint, long[]> all = new HashMap<>();
    for (Endpoint address : survey.statuses().keySet()) {
      long[] bytes = hosts.get(address).disk.messages(survey.map().keys());
      for (ReplicaStatus part : survey.statuses().get(address).replicas()) {
        if (has(Fault.RECOVERS_FROM_AN_EMPTY_REPLICA) && part.content().lastIndex() < 0) {
          bytes[part.number()] = Long.MAX_VALUE;
        }
      }
      all.put(address, bytes);
    }
    return all;
  }

  private void execute(SimulatedNode coordinator, Survey survey, Recovery recovery) {
    List<SimulatedReplica> survivors = new ArrayList<>();
    for (Recovery.Restart restart : recovery.restarts()) {
      ClusterMap.Group group = survey.map().group(restart.group());
      check(!hasIntactMajority(group), "a group with an intact majority is recovered", group);
      ToLongFunction<Endpoint> messages =
          node -> hosts.get(node).disk.messages(survey.map().keys())[group.number()];
      check(
          restart.source() == Source.COMPLETE
              || messages.applyAsLong(restart.founder().node()) > 0
              || survey.statuses().keySet().stream().mapToLong(messages).sum() == 0,
          "a recovery prefers an empty replica to the last copy",
          restart);
      nodes.stream()
          .filter(node -> survey.presumedMembers(group.number()).contains(node.self()))
          .flatMap(node -> node.replica(group).stream())
          .filter(own -> own.applied >= own.catchUpEnd)
          .forEach(survivors::add);
    }
    checker.onRecovery(recovery, survivors);
    named.addAll(lost);
    recoveries++;
    ClusterMap map = recovery.map();
    if (has(Fault.LOST_DISKS_MAY_RETURN)) {
      map =
          new ClusterMap(
              map.initialGroups(), map.groups(), survey.map().removed(), map.assignment());
    }
    coordinator.persist(coordinator.identity.learning(map));
    // The announcement arrives before the next fault: see "Known gaps" in docs/reliability.md.
    for (Endpoint address : survey.statuses().keySet()) {
      SimulatedNode node = hosts.get(address);
      node.fetch(List.of(coordinator.address));
      node.persist(node.identity);
    }
    count("recovery");
  }

  /** {@code herald cluster recover --standalone}, after which the node bootstraps a new cluster. */
  private void detach(SimulatedNode node) {
    if (checker.writes() > 0) {
      Collections.swap(nodes, 0, nodes.indexOf(node)); // it must be a seed
      nodes.forEach(SimulatedNode::wipe);
      Arrays.setAll(node.disk.store, checker::acknowledged);
      node.disk.sync();
      forgetCluster();
      count("detach");
    }
  }

  // Ground truth

  private Optional<SimulatedReplica> leader(ClusterMap.Group group) {
    for (SimulatedNode node : nodes) {
      Optional<SimulatedReplica> own = node.replica(group).filter(SimulatedReplica::isReady);
      if (own.isPresent()) {
        return own;
      }
    }
    return Optional.empty();
  }

  /** Why the cluster has not converged; empty if it has. */
  private Optional<String> obstacle(int firstSerial) {
    Optional<ClusterMap> planned = controller().map(node -> node.plan(true).map());
    if (hosts.size() > nodes.size()) {
      return Optional.of("a removed disk is taking part again");
    } else if (planned.isEmpty()
        || !removing.isEmpty()
        || !nodes.stream()
            .allMatch(
                node ->
                    node.identity.map().equals(planned)
                        && planned.get().hasRegistered(node.self()))) {
      return Optional.of("the nodes or their maps are changing");
    }
    ClusterMap map = planned.get();
    if (!map.groups().equals(checker.groups()) || map.assignment().groups() > map.groups().size()) {
      return Optional.of("a split is incomplete");
    }
    Set<Integer> written =
        IntStream.range(0, keys)
            .filter(key -> checker.acknowledged(key).serial() > firstSerial)
            .mapToObj(map.keys()::groupOf)
            .collect(Collectors.toSet());
    return map.groups().stream()
        .filter(
            group ->
                !isPlaced(group, map.assignment().of(group.number()))
                    || (hasKeys(map.keys(), group.number()) && !written.contains(group.number())))
        .findFirst()
        .map(group -> "group " + group.number() + " is incomplete");
  }

  private boolean hasKeys(KeySpace space, int group) {
    return IntStream.range(0, keys).anyMatch(key -> space.groupOf(key) == group);
  }

  private boolean isPlaced(ClusterMap.Group group, List<Endpoint> assigned) {
    List<RaftMember> replicaNodes =
        nodes.stream()
            .filter(node -> node.replica(group).isPresent())
            .map(SimulatedNode::self)
            .toList();
    return (replicaNodes.size() == Placement.REPLICATION_FACTOR
            || (group.number() == KeySpace.METADATA
                && replicaNodes.size() == Placement.METADATA_VOTERS_MAX))
        && replicaNodes.stream()
            .map(RaftMember::node)
            .collect(Collectors.toSet())
            .equals(Set.copyOf(assigned))
        && leader(group)
            .filter(
                own -> own.isStable() && Set.copyOf(own.members()).equals(Set.copyOf(replicaNodes)))
            .isPresent();
  }

  /**
   * Whether a majority of a group's members have intact data, even if a bug has quarantined it. The
   * members are those of the most recent log; during a membership change, Raft needs a majority of
   * the old and of the new ones.
   */
  private boolean hasIntactMajority(ClusterMap.Group group) {
    Map<RaftMember, SimulatedReplica> intact = new LinkedHashMap<>();
    for (SimulatedNode node : nodes) {
      node.replica(group)
          .or(() -> Optional.ofNullable(node.disk.quarantined.get(group.number())))
          .or(
              () ->
                  node.identity
                      .claim(group.number())
                      .filter(claim -> claim.founds() && claim.id().equals(group.id()))
                      .map(any -> new SimulatedReplica(group, group.founders())))
          .filter(own -> own.group.equals(group) && !own.isDamaged && !own.members().isEmpty())
          .ifPresent(own -> intact.put(node.self(), own));
    }
    Optional<RaftMember> latest =
        intact.keySet().stream().max(Comparator.comparing(intact::get, SimulatedReplica.RECENCY));
    // A founder that has never received an entry votes only for other founders.
    intact
        .values()
        .removeIf(own -> own.log.isEmpty() && !own.members().contains(latest.orElseThrow()));
    // The rules expect Ratis, in which a leaving member cannot be elected.
    return latest
        .filter(
            any ->
                intact.get(any).members().contains(any) || has(Fault.LEAVING_MEMBERS_DO_NOT_STAND))
        .map(intact::get)
        .filter(own -> own.agree(intact.keySet()))
        .isPresent();
  }

  /** Whether a node is an initial member of the cluster, but does not know it yet. */
  private boolean isAboutToEnter(SimulatedNode node) {
    return node.identity.cluster().isEmpty()
        && checker.groups().stream().anyMatch(group -> group.founders().contains(node.self()));
  }

  @Override
  public String toString() {
    return "tick %d, %s, removing %s, lost %s%s"
        .formatted(
            tick,
            completed,
            removing,
            lost.stream().map(SimulatedNode::self).toList(),
            hosts.values());
  }
}
