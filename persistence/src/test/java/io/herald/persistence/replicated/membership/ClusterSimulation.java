package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission.Step;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.SimulatedReplica.Entry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A replicated cluster in one thread: the real {@link Admission} and {@link Placement} on a model
 * of Raft with one replica per group. Processes are killed, links fail, disks are lost, damaged and
 * restored, and an operator adds, removes, replaces and detaches nodes. Every step happens at a
 * random moment, and a seed reproduces the whole run.
 *
 * <ul>
 *   <li>Safety: a leader has every acknowledged message of its group, and a term has one leader.
 *   <li>Liveness: when the faults end and a majority of each group's members have intact data,
 *       every group commits again, has all its replicas, and every removal completes.
 * </ul>
 */
final class ClusterSimulation {
  private static final int KEPT_ENTRIES = 4;
  private static final int SETTLING_STEPS = 30_000;
  private static final int NODES_MAX = 6;

  /** Past or potential bugs. The simulation must find each of them. */
  enum Fault {
    /** Two empty nodes bootstrap a cluster without the third, which is only offline. */
    BEGINS_WITHOUT_ALL(6),
    /** A node reports its status before checking its disk, as if the disk were empty. */
    ANSWERS_TOO_EARLY(5),
    /** A replica that was stopped during a catch-up counts as damaged. */
    AN_INTERRUPTED_CATCH_UP_IS_DAMAGE(73),
    /** Damage in one group takes all of a node's replicas out of their groups. */
    DAMAGE_TAKES_THE_WHOLE_DISK(4),
    /** The Raft log is truncated at an unreadable entry, and the replica stays a member. */
    DAMAGE_IS_CUT_OFF(4),
    /** A disk that was restored from a backup resumes from the time of the backup. */
    BACKUPS_COUNT(20),
    /** A node leaves before a majority have agreed that it may. */
    LEAVES_TOO_EARLY(0),
    /** A vote does not survive a crash. */
    FORGETS_VOTES(6),
    /** Ratis without {@code VoteHandler}: no vote until a replica learns that it is a member. */
    JOINING_REPLICAS_DO_NOT_VOTE(1),
    /**
     * Ratis without {@code VoteHandler}: no vote for a candidate outside the voter's configuration.
     */
    UNKNOWN_CANDIDATES_GET_NO_VOTE(56),
    /**
     * Actual Ratis behavior, which differs from the model: see "Known gaps" in docs/reliability.md.
     */
    LEAVING_MEMBERS_DO_NOT_STAND(17);

    /** The first seed that exposed this fault at the time of writing. */
    final long seed;

    Fault(long seed) {
      this.seed = seed;
    }
  }

  /** The contents of a data directory. */
  private static final class Disk {
    private DiskIdentity identity;
    private final Map<Integer, SimulatedReplica> replicas = new TreeMap<>(); // by group
    private final Set<Integer> quarantined = new TreeSet<>();
    private Set<Integer> store = Set.of(); // messages from its time as a single node

    Disk(Endpoint node, Random random) {
      identity = new DiskIdentity(RaftMember.create(node, random), 0, Optional.empty(), false);
    }

    Disk(Disk original) {
      identity = original.identity;
      original.replicas.forEach((group, own) -> replicas.put(group, new SimulatedReplica(own)));
      quarantined.addAll(original.quarantined);
      store = original.store;
    }
  }

  private static final class Node {
    private final Endpoint address;
    private final String zone;
    private Disk disk;
    private Optional<Disk> backup = Optional.empty();
    private boolean isUp;

    Node(Endpoint address, String zone, Random random) {
      this.address = address;
      this.zone = zone;
      this.disk = new Disk(address, random);
    }

    RaftMember self() {
      return disk.identity.self();
    }

    Optional<SimulatedReplica> replica(int group) {
      return Optional.ofNullable(disk.replicas.get(group));
    }

    boolean leads(int group) {
      return replica(group).filter(own -> own.leads).isPresent();
    }
  }

  private final Random random;
  private final Set<Fault> faults;
  private final int zones;
  private final List<Node> nodes = new ArrayList<>(); // excluding nodes that are shut down
  private final Set<Endpoint> removing = new TreeSet<>(Comparator.comparing(Endpoint::toString));
  private final List<Endpoint> replacing = new ArrayList<>();
  private final Set<Integer> acknowledged = new HashSet<>();
  private final Map<String, RaftMember> leaders = new HashMap<>(); // by cluster, group and term
  private final Set<Set<Endpoint>> cut = new HashSet<>(); // pairs of nodes without a link
  private final Map<String, Integer> completed = new TreeMap<>(); // by operation
  private final Map<List<?>, SimulatedReplica> wronglyQuarantined = new HashMap<>();
  private int messages;
  private int addresses;

  ClusterSimulation(long seed, Set<Fault> faults) {
    this.random = new Random(new Random(seed).nextLong());
    this.faults = faults;
    this.zones = random.nextInt(1, 4);
    IntStream.range(0, random.nextInt(3, 6)).forEach(any -> add());
  }

  /** How often each operation has completed, and how many messages have been acknowledged. */
  Map<String, Integer> completed() {
    return completed;
  }

  private void count(String operation) {
    completed.merge(operation, 1, Integer::sum);
  }

  /** Runs some steps with faults, and then without any until the cluster has recovered. */
  void run(int steps) {
    int calm = random.nextInt(10, 100);
    for (int i = 0; i < steps; i++) {
      if (random.nextInt(calm) == 0) {
        disturb(anyNode());
      } else {
        step(anyNode(), true);
      }
    }
    cut.clear();
    nodes.stream().filter(node -> !node.isUp).forEach(this::start);
    int first = messages;
    for (int i = 0; i % 100 > 0 || !hasRecovered(first); i++) {
      if (i % 100 == 0 && !hasIntactMajorities()) {
        count("lost majority");
        return;
      } else if (i == SETTLING_STEPS) {
        throw new AssertionError("the cluster does not recover: " + this);
      }
      step(anyNode(), false);
    }
    count("recovery");
  }

  private Node anyNode() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  private void step(Node node, boolean mayFail) {
    int dice = random.nextInt(100);
    int group = random.nextInt(groups(node));
    if (!node.isUp) {
      if (dice < 10) {
        start(node);
      }
    } else if (dice < 10) {
      discover(node);
    } else if (dice < 12) {
      repeatCommands(node);
    } else if (dice < 30) {
      boolean hearsLeader = others(node).anyMatch(other -> other.leads(group));
      if (!hearsLeader || (mayFail && dice == 12)) {
        elect(node, group);
      }
    } else {
      for (int each = 0; each < groups(node); each++) {
        if (node.leads(each) && random.nextBoolean()) {
          lead(node, each, mayFail);
        }
      }
    }
  }

  private static int groups(Node node) {
    return node.disk.identity.cluster().map(Cluster::parts).orElse(1);
  }

  private void disturb(Node node) {
    int dice = random.nextInt(200);
    if (dice < 70) {
      cut.clear();
    } else if (dice < 115) {
      Node other = anyNode();
      if (other != node) {
        cut.add(Set.of(node.address, other.address));
      }
    } else if (dice < 150) {
      stop(node);
    } else if (dice < 155) {
      nodes.forEach(this::stop);
    } else if (dice < 162) {
      if (nodes.size() < NODES_MAX) {
        add();
      }
    } else if (dice < 170) {
      remove(node);
    } else if (dice < 172) {
      detach(node);
    } else if (dice < 182) {
      damage(node, random.nextInt(groups(node)));
    } else if (mayLose(List.copyOf(node.disk.replicas.values()))) {
      if (dice < 187) {
        stop(node);
        node.disk = new Disk(node.address, random);
      } else if (dice < 194) {
        restore(node);
      } else {
        replace(node);
      }
    }
  }

  /**
   * Most losses must leave the majorities intact; otherwise few clusters would be checked for
   * liveness.
   */
  private boolean mayLose(List<SimulatedReplica> replicas) {
    List<SimulatedReplica> intact = replicas.stream().filter(own -> !own.isDamaged).toList();
    intact.forEach(own -> own.isDamaged = true);
    boolean survives = hasIntactMajorities();
    intact.forEach(own -> own.isDamaged = false);
    return survives || random.nextInt(10) == 0;
  }

  private Stream<Node> others(Node node) {
    return nodes.stream()
        .filter(other -> other != node && other.isUp)
        .filter(other -> cut.isEmpty() || !cut.contains(Set.of(node.address, other.address)));
  }

  // Processes and disks

  private void stop(Node node) {
    node.isUp = false;
    for (SimulatedReplica own : node.disk.replicas.values()) {
      own.stepDown();
      if (faults.contains(Fault.FORGETS_VOTES)) {
        own.vote = Optional.empty();
      }
    }
    if (node.backup.filter(old -> old.identity.self().equals(node.self())).isEmpty()
        && !node.disk.replicas.isEmpty()) {
      node.backup = Optional.of(new Disk(node.disk));
    }
  }

  /** Makes entries that other members rely on unreadable. */
  private void damage(Node node, int group) {
    node.replica(group)
        .filter(own -> own.log.size() > own.stored && mayLose(List.of(own)))
        .ifPresent(
            own -> {
              stop(node);
              own.log.subList(random.nextInt(own.stored, own.log.size()), own.log.size()).clear();
              own.committed = Math.min(own.committed, own.log.size());
              own.isDamaged = true;
              own.looksDamaged = !faults.contains(Fault.DAMAGE_IS_CUT_OFF);
            });
  }

  /** Only while a leader can detect it: see "Known gaps" in docs/reliability.md. */
  private void restore(Node node) {
    Optional<Disk> backup = node.backup.filter(old -> old.identity.self().equals(node.self()));
    if (backup.isPresent()
        && backup.get().replicas.entrySet().stream()
            .anyMatch(
                old ->
                    Admission.hasLostEntries(
                        node.self(),
                        old.getKey(),
                        old.getValue().log.size() - 1,
                        statuses(node).values()))) {
      node.disk = new Disk(backup.get());
      node.disk.replicas.values().forEach(own -> own.isDamaged = true);
      start(node);
    }
  }

  /** See {@code StartupDiskCheck}. */
  private void start(Node node) {
    node.isUp = true;
    Disk disk = node.disk;
    var answers = others(node).map(this::status).toList();
    if (!disk.store.isEmpty() && disk.identity.cluster().isEmpty()) {
      node.isUp = enter(node, seeds());
    }
    disk.replicas.values().removeIf(own -> own.members().isEmpty());
    if (!disk.identity.begins()
        && disk.replicas.isEmpty()
        && disk.quarantined.isEmpty()
        && disk.identity.cluster().isPresent()) {
      disk.identity = disk.identity.alone(random);
    }
    boolean isAllLost =
        disk.replicas.entrySet().stream()
            .anyMatch(
                own ->
                    own.getValue().looksDamaged
                        ? faults.contains(Fault.DAMAGE_TAKES_THE_WHOLE_DISK)
                        : !faults.contains(Fault.BACKUPS_COUNT)
                            && Admission.hasLostEntries(
                                node.self(), own.getKey(), own.getValue().log.size() - 1, answers));
    for (int group : List.copyOf(disk.replicas.keySet())) {
      SimulatedReplica own = disk.replicas.get(group);
      own.start(node.self());
      if (isAllLost || own.looksDamaged) {
        disk.replicas.remove(group);
        disk.quarantined.add(group);
        disk.identity = disk.identity.begun();
        count("quarantine");
        if (!own.isDamaged) { // caused by a bug in the rules, so it still counts as intact
          wronglyQuarantined.put(List.of(node.self(), group), own);
        }
      }
    }
  }

  // The operator

  private void add() {
    var address = new Endpoint("10.0.0." + ++addresses, 4550);
    nodes.add(new Node(address, "zone" + random.nextInt(zones), random));
  }

  /** {@code herald cluster remove}, which is repeated until the node can be shut down. */
  private void remove(Node node) {
    int staying = nodes.size() - removing.size() - 1;
    if (staying >= Placement.REPLICATION_FACTOR
        && Placement.keepsQuorum(staying, nodes.size())
        && isListed(node.address)) {
      removing.add(node.address);
    }
  }

  private boolean isListed(Endpoint node) {
    return nodes.stream()
        .filter(any -> any.leads(0))
        .flatMap(leader -> leader.disk.replicas.get(0).members().stream())
        .anyMatch(member -> member.node().equals(node));
  }

  /** A node is lost permanently, and {@code herald cluster replace} makes room for a new one. */
  private void replace(Node gone) {
    if (isListed(gone.address) && !removing.contains(gone.address)) {
      nodes.remove(gone);
      replacing.add(gone.address);
      add();
    }
  }

  /**
   * {@code herald cluster detach} of a node that is in sync, which then bootstraps a new cluster.
   */
  private void detach(Node node) {
    Set<Integer> store = new HashSet<>();
    node.disk.replicas.values().forEach(own -> store.addAll(own.messages()));
    if (!acknowledged.isEmpty() && store.containsAll(acknowledged)) {
      for (Node each : nodes) {
        stop(each);
        each.disk = new Disk(each.address, random);
      }
      node.disk.store = store;
      removing.clear();
      replacing.clear();
      count("detach");
    }
  }

  /** The operator's commands are retried against arbitrary nodes. See {@code GroupMembership}. */
  private void repeatCommands(Node node) {
    if (node.replica(0).isEmpty()) {
      return;
    }
    Map<Endpoint, NodeStatus> peers = peers(node);
    List<Optional<GroupStatus>> led =
        IntStream.range(0, groups(node)).mapToObj(group -> leader(node, group, peers)).toList();
    if (led.stream().anyMatch(Optional::isEmpty)) {
      return;
    }
    List<GroupStatus> groups = led.stream().map(Optional::get).toList();
    for (Endpoint gone : List.copyOf(replacing)) {
      Optional<GroupStatus> last = groups.stream().filter(has(gone)).reduce((one, next) -> next);
      last.ifPresent(leader -> change(node, leader, without(gone, leader.members())));
      if (last.isEmpty() && groups.stream().allMatch(any -> any.since() <= any.committed())) {
        replacing.remove(gone);
        count("replace");
      }
    }
    for (Endpoint leaving : List.copyOf(removing)) {
      if (!node.disk.replicas.get(0).leaving().contains(leaving)) {
        find(node, groups.get(0).self(), 0).ifPresent(own -> own.addLeaving(leaving));
      } else if (groups.stream().skip(1).noneMatch(has(leaving))) {
        nodes.removeIf(any -> any.address.equals(leaving));
        removing.remove(leaving);
        count("remove");
      }
    }
  }

  private static Predicate<GroupStatus> has(Endpoint node) {
    return group -> group.members().stream().anyMatch(member -> member.node().equals(node));
  }

  private static List<RaftMember> without(Endpoint node, List<RaftMember> members) {
    return members.stream().filter(member -> !member.node().equals(node)).toList();
  }

  // Node decisions

  private NodeStatus status(Node node) {
    List<GroupStatus> parts = new ArrayList<>();
    node.disk.replicas.forEach((group, own) -> parts.add(own.status(group, node.self())));
    return node.disk.identity.status(
        "herald", node.zone, Optional.empty(), parts, node.disk.quarantined);
  }

  private Map<Endpoint, NodeStatus> statuses(Node node) {
    Map<Endpoint, NodeStatus> answers = new LinkedHashMap<>();
    others(node)
        .forEach(
            other ->
                answers.put(
                    other.address,
                    faults.contains(Fault.ANSWERS_TOO_EARLY) && random.nextInt(3) == 0
                        ? other.disk.identity.status(
                            "herald", other.zone, Optional.empty(), List.of(), Set.of())
                        : status(other)));
    return answers;
  }

  private Map<Endpoint, NodeStatus> peers(Node node) {
    Map<Endpoint, NodeStatus> answers = statuses(node); // keeps its order, unlike the result below
    answers
        .keySet()
        .retainAll(
            Admission.peers("herald", node.disk.identity.cluster().orElseThrow(), answers)
                .keySet());
    return answers;
  }

  private static Optional<GroupStatus> leader(
      Node node, int group, Map<Endpoint, NodeStatus> peers) {
    return node.replica(group)
        .map(own -> own.status(group, node.self()))
        .filter(GroupStatus::leads)
        .or(() -> Admission.leader(NodeStatus.parts(peers, group)));
  }

  /** See {@code Replicas.discover} and {@code GroupMembership.update}. */
  private void discover(Node node) {
    Disk disk = node.disk;
    List<Endpoint> seeds = seeds();
    if (disk.identity.cluster().isEmpty() && !enter(node, seeds)) {
      return;
    }
    Cluster cluster = disk.identity.cluster().orElseThrow();
    for (int group = 0; group < cluster.parts() && disk.identity.begins(); group++) {
      if (cluster.founders(group).contains(node.self())) {
        disk.replicas.putIfAbsent(group, found(node, cluster, group));
      }
    }
    disk.identity = disk.identity.begun();
    if (Admission.isGone(status(node), seeds, statuses(node))) {
      stop(node);
      return;
    }
    Map<Endpoint, NodeStatus> peers = peers(node);
    Placement placement = placement(node, peers, seeds);
    Set<Integer> wanted = placement.wanted(node.address);
    for (int group = 0; group < cluster.parts(); group++) {
      update(node, group, NodeStatus.parts(peers, group), wanted.contains(group));
      removeSurplus(node, group, placement, leader(node, group, peers));
    }
  }

  private List<Endpoint> seeds() {
    return nodes.stream().map(each -> each.address).toList();
  }

  private boolean enter(Node node, List<Endpoint> seeds) {
    Map<Endpoint, NodeStatus> answers = statuses(node);
    List<Endpoint> known = new ArrayList<>(seeds);
    if (faults.contains(Fault.BEGINS_WITHOUT_ALL) && !answers.isEmpty()) {
      known.removeIf(seed -> !seed.equals(node.address) && !answers.containsKey(seed));
    }
    Optional<Cluster> cluster =
        Admission.enter(status(node), !node.disk.store.isEmpty(), known, answers).cluster();
    if (cluster.isEmpty()) {
      return false;
    }
    if (nodes.stream()
        .allMatch(each -> each.disk.store.isEmpty() && status(each).cluster().isEmpty())) {
      acknowledged.clear(); // all disks are lost, so no node can know that data existed
      removing.clear();
      replacing.clear();
    }
    node.disk.identity = node.disk.identity.in(cluster.get());
    if (random.nextInt(10) == 0) {
      stop(node); // before it has done more than that
    }
    return node.isUp;
  }

  private static SimulatedReplica found(Node node, Cluster cluster, int group) {
    var own = new SimulatedReplica(cluster.founders(group));
    if (!node.disk.store.isEmpty()) {
      own.addStore(node.disk.store);
    }
    own.start(node.self());
    return own;
  }

  private Placement placement(Node node, Map<Endpoint, NodeStatus> peers, List<Endpoint> seeds) {
    List<Set<Endpoint>> members = new ArrayList<>();
    for (int number = 0; number < groups(node); number++) {
      int group = number;
      members.add(
          node
              .replica(group)
              .map(own -> own.status(group, node.self()))
              .filter(own -> own.hasMember(node.self()))
              .or(() -> leader(node, group, peers))
              .stream()
              .flatMap(status -> status.members().stream().map(RaftMember::node))
              .collect(Collectors.toSet()));
    }
    Map<Endpoint, String> reachable = new HashMap<>(Map.of(node.address, node.zone));
    peers.forEach((address, status) -> reachable.put(address, status.zone()));
    return new Placement(
        members,
        node.replica(0).map(SimulatedReplica::leaving).orElse(Set.of()),
        members.get(0).contains(node.address) ? Set.of() : Set.copyOf(seeds),
        reachable);
  }

  /** See {@code LocalReplica.update}. */
  private void update(Node node, int group, List<GroupStatus> others, boolean isWanted) {
    Disk disk = node.disk;
    Optional<GroupStatus> own = node.replica(group).map(any -> any.status(group, node.self()));
    Step step =
        Admission.next(node.self(), own, others, isWanted || disk.quarantined.contains(group));
    if (faults.contains(Fault.LEAVES_TOO_EARLY)
        && own.filter(any -> any.hasMember(node.self())).isPresent()
        && others.stream().anyMatch(other -> !other.members().contains(node.self()))) {
      disk.replicas.put(group, new SimulatedReplica(own.get().members()));
      disk.replicas.get(group).start(node.self());
    } else if (step == Step.LEAVE) {
      disk.replicas.remove(group);
    } else if (step == Step.RESIGN) {
      GroupStatus leader = Admission.leader(others).orElseThrow();
      change(node, leader, without(node.address, leader.members()));
    } else if (step == Step.COPY) {
      disk.quarantined.remove(group);
      wronglyQuarantined.remove(List.of(node.self(), group));
      disk.replicas.putIfAbsent(group, new SimulatedReplica(List.of()));
      GroupStatus leader = Admission.leader(others).orElseThrow();
      change(node, leader, Admission.with(node.self(), leader.members()));
    }
  }

  /** See {@code GroupMembership.removeSurplus}. */
  private void removeSurplus(
      Node node, int group, Placement placement, Optional<GroupStatus> leader) {
    Optional<Endpoint> surplus = placement.surplus(group);
    if (surplus.isEmpty() || leader.isEmpty() || !has(node.address).test(leader.get())) {
      return;
    }
    List<RaftMember> staying = without(surplus.get(), leader.get().members());
    if (!staying.stream()
        .allMatch(
            member ->
                placement.leaving().contains(member.node())
                    || find(node, member, group).isPresent())) {
      return;
    }
    boolean isOwn = surplus.get().equals(node.address);
    if (isOwn && group > 0 && node.leads(group)) {
      node.disk.replicas.get(group).stepDown();
    } else if (isOwn
        ? group > 0
        : node.leads(group)
            && placement.leaving().contains(surplus.get())
            && nodes.stream().noneMatch(any -> any.address.equals(surplus.get()))) {
      change(node, leader.get(), staying);
    }
  }

  private void change(Node from, GroupStatus leader, List<RaftMember> members) {
    find(from, leader.self(), leader.number()).ifPresent(own -> own.propose(members));
  }

  // Raft

  /** The replica of a member, if it can be reached. */
  private Optional<SimulatedReplica> find(Node from, RaftMember member, int group) {
    return host(from, member).flatMap(node -> node.replica(group));
  }

  private Optional<Node> host(Node from, RaftMember member) {
    return Stream.concat(Stream.of(from), others(from))
        .filter(node -> node.self().equals(member))
        .filter(node -> node.disk.identity.cluster().equals(from.disk.identity.cluster()))
        .findAny();
  }

  private void elect(Node node, int group) {
    SimulatedReplica own = node.disk.replicas.get(group);
    if (own == null || own.leads || !own.all().contains(node.self())) {
      return;
    } else if (faults.contains(Fault.LEAVING_MEMBERS_DO_NOT_STAND)
        && !own.members().contains(node.self())) {
      return;
    } else if (!own.isRunning && own.members().contains(node.self())) {
      return; // it does not know that it is a member, and starts when it is asked to vote
    }
    Map<RaftMember, SimulatedReplica> voters = new LinkedHashMap<>();
    for (RaftMember member : own.all()) {
      find(node, member, group)
          .filter(voter -> voter != own && random.nextInt(8) > 0 && mayVote(voter, node.self()))
          .ifPresent(voter -> voters.put(member, voter));
    }
    voters.forEach((member, voter) -> voter.isRunning |= voter.members().contains(member));
    Set<RaftMember> votes = new HashSet<>(Set.of(node.self()));
    voters.entrySet().stream()
        .filter(voter -> !own.isBehind(voter.getValue()))
        .forEach(voter -> votes.add(voter.getKey()));
    if (!own.agree(votes)) { // the pre-vote
      return;
    }
    own.enterTerm(own.term + 1);
    own.vote = Optional.of(node.self());
    voters.forEach(
        (member, voter) -> {
          if (random.nextInt(8) == 0 || !voter.grants(own, node.self())) {
            votes.remove(member);
          }
        });
    if (own.vote.isPresent() && own.agree(votes)) { // unless it has seen a later term
      onElected(node, group, own);
    }
  }

  /** See {@code VoteHandler}. */
  private boolean mayVote(SimulatedReplica voter, RaftMember candidate) {
    boolean hasData = !voter.log.isEmpty();
    return (voter.isRunning || (hasData && !faults.contains(Fault.JOINING_REPLICAS_DO_NOT_VOTE)))
        && (voter.all().contains(candidate)
            || (hasData && !faults.contains(Fault.UNKNOWN_CANDIDATES_GET_NO_VOTE)));
  }

  private void onElected(Node node, int group, SimulatedReplica own) {
    String term = node.disk.identity.cluster().orElseThrow().id() + "/" + group + " " + own.term;
    if (!node.self().equals(leaders.computeIfAbsent(term, first -> node.self()))) {
      throw new AssertionError("two nodes have led in term " + term + ": " + this);
    }
    own.becomeLeader();
    Set<Integer> lost = new TreeSet<>(acknowledged);
    lost.removeIf(message -> Placement.groupOf(message, groups(node)) != group);
    lost.removeAll(own.messages());
    if (!lost.isEmpty()) {
      throw new AssertionError(node.address + " leads without messages " + lost + ": " + this);
    }
  }

  /** Stores a message, sends entries to a follower, and commits. */
  private void lead(Node node, int group, boolean mayFail) {
    SimulatedReplica own = node.disk.replicas.get(group);
    if (random.nextInt(4) == 0 && Placement.hasMessages(group, groups(node))) {
      do {
        messages++;
      } while (Placement.groupOf(messages, groups(node)) != group);
      own.addMessage(messages);
    }
    List<RaftMember> followers = own.followers(node.self());
    if (!followers.isEmpty()) {
      RaftMember follower = followers.get(random.nextInt(followers.size()));
      Optional<SimulatedReplica> reached = find(node, follower, group);
      if (reached.isEmpty()) {
        own.onSilence(follower);
      } else if (mayFail && own.mustCatchUp(follower, reached.get()) && random.nextInt(6) == 0) {
        reached.get().looksDamaged |= faults.contains(Fault.AN_INTERRUPTED_CATCH_UP_IS_DAMAGE);
        stop(host(node, follower).orElseThrow());
      } else {
        own.send(follower, reached.get(), random);
      }
    }
    Set<RaftMember> reachable = new HashSet<>(own.all());
    reachable.removeIf(member -> find(node, member, group).isEmpty());
    if (own.leads && !own.agree(reachable) && random.nextInt(4) == 0) {
      own.stepDown();
    }
    for (Entry entry : own.commit(node.self(), KEPT_ENTRIES)) {
      acknowledged.addAll(entry.messages());
      count("commit");
    }
  }

  // The end

  /** Whether each group has stored a message since the faults, on all replicas it should have. */
  private boolean hasRecovered(int firstMessage) {
    int groups = nodes.stream().mapToInt(ClusterSimulation::groups).max().orElseThrow();
    return removing.isEmpty()
        && replacing.isEmpty()
        && IntStream.range(0, groups)
            .allMatch(
                group ->
                    nodes.stream()
                        .filter(node -> node.leads(group))
                        .anyMatch(node -> hasRecovered(node, group, firstMessage)));
  }

  private boolean hasRecovered(Node leader, int group, int firstMessage) {
    SimulatedReplica own = leader.disk.replicas.get(group);
    return own.isStable()
        && own.members().size() == (group == 0 ? nodes.size() : Placement.REPLICATION_FACTOR)
        && own.members().stream()
            .allMatch(
                member ->
                    find(leader, member, group)
                        .filter(other -> other.committed > own.since())
                        .isPresent())
        && (!Placement.hasMessages(group, groups(leader))
            || own.messages().stream()
                .anyMatch(message -> message > firstMessage && acknowledged.contains(message)));
  }

  /**
   * Whether a majority of each group's members have intact data. The members are those of the most
   * recent log; during a membership change, Raft needs a majority of the old and of the new ones.
   */
  private boolean hasIntactMajorities() {
    for (int number = 0; number <= NODES_MAX; number++) {
      int group = number;
      Map<RaftMember, SimulatedReplica> intact = new LinkedHashMap<>();
      boolean exists = false;
      for (Node node : nodes) {
        Optional<Cluster> cluster = status(node).cluster().filter(any -> group < any.parts());
        exists |= cluster.isPresent();
        node.replica(group)
            .or(() -> Optional.ofNullable(wronglyQuarantined.get(List.of(node.self(), group))))
            .or(
                () ->
                    cluster
                        .or(() -> foundedWith(node))
                        .filter(any -> group < any.parts())
                        .filter(any -> isAboutToFound(node, any, group))
                        .map(any -> found(node, any, group)))
            .filter(own -> !own.isDamaged && !own.members().isEmpty())
            .ifPresent(own -> intact.put(node.self(), own));
      }
      Optional<SimulatedReplica> latest = intact.values().stream().max(SimulatedReplica.RECENCY);
      if (exists && latest.filter(own -> own.agree(intact.keySet())).isEmpty()) {
        return false;
      }
    }
    return true;
  }

  /** The cluster that lists a node as an initial member, although the node does not know it yet. */
  private Optional<Cluster> foundedWith(Node node) {
    return nodes.stream()
        .flatMap(any -> status(any).cluster().stream())
        .filter(any -> any.founders().contains(node.self()))
        .findFirst();
  }

  private static boolean isAboutToFound(Node node, Cluster cluster, int group) {
    DiskIdentity own = node.disk.identity;
    return (own.begins() || own.cluster().isEmpty())
        && cluster.founders(group).contains(own.self());
  }

  @Override
  public String toString() {
    var all = new StringBuilder("removing " + removing + ", replacing " + replacing);
    for (Node node : nodes) {
      all.append("\n  " + node.self() + (node.isUp ? " up" : " down") + " in " + node.zone)
          .append(node.disk.identity.cluster().map(cluster -> ", " + cluster.id()).orElse(""))
          .append(", quarantined " + node.disk.quarantined);
      node.disk.replicas.forEach((group, own) -> all.append("\n    " + group + ": " + own));
    }
    return all.toString();
  }
}
