package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.Admission.Step;
import io.herald.persistence.replicated.Identity.Cluster;
import io.herald.persistence.replicated.StatusExchange.GroupStatus;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Nodes that keep copies, in one thread: the rules of {@link Admission} on top of a plain model of
 * Raft, in a world where processes are killed, links fail, disks vanish and rot, and operators
 * replace machines. Every step happens at a random moment, and a seed repeats all of them.
 *
 * <p>After each step, whoever leads must have everything that was ever acknowledged. In the end,
 * when nothing fails any more, all nodes serve again, unless too many disks are gone.
 */
final class ClusterSimulation {
  private static final int KEPT_ENTRIES = 4;
  private static final int SETTLING_STEPS = 10_000;

  /** What was wrong before, or could be: the simulation must find each of these. */
  enum Fault {
    /** Two empty nodes begin a cluster without the third, which is only away. */
    BEGINS_WITHOUT_ALL(1),
    /** A node answers before it has looked at its disk, as if that were empty. */
    ANSWERS_TOO_EARLY(4),
    /** A disk answers for the one that was there before. */
    ANSWERS_FOR_ANOTHER_DISK(344),
    /** A machine that has lost its disk has its old name. */
    LOST_DISK_KEEPS_ITS_NAME(1),
    /** A node that was stopped while it copied goes on with what it has. */
    HALF_A_COPY_COUNTS(4),
    /** What cannot be read in Raft's log is cut off, and the node goes on. */
    DAMAGE_IS_CUT_OFF(4),
    /** A damaged copy is given up although nobody else leads. */
    DAMAGE_IS_FORGOTTEN_AT_ONCE(457),
    /** A disk that was restored from a backup goes on where that was made. */
    BACKUPS_COUNT(297),
    /** A node leaves before most members have agreed that it may. */
    LEAVES_TOO_EARLY(19),
    /** A vote does not survive a crash. */
    FORGETS_VOTES(108);

    /** The first cluster in which it has consequences, when this was written. */
    final long seed;

    Fault(long seed) {
      this.seed = seed;
    }
  }

  /**
   * An entry of Raft's log: a message, or who the members are from then on.
   *
   * @param since the last entry up to this one that says who the members are; −1 = none
   */
  private record Entry(
      long term, int message, List<Member> before, List<Member> members, int since) {
    boolean isConfiguration() {
      return !members.isEmpty();
    }
  }

  /** What a disk has. */
  private static final class Disk {
    private Identity identity;
    private Copy copy; // null: none

    Disk(Endpoint node, Random random) {
      identity = new Identity(Member.create(node, random), 0, Optional.empty(), false);
    }

    Disk(Disk original) {
      identity = original.identity;
      copy = original.copy == null ? null : new Copy(original.copy);
    }
  }

  private static final class Copy {
    private final List<Member> founders;
    private final List<Entry> log = new ArrayList<>(); // the first ones are in the store alone
    private int stored; // entries that are in the store, and no more in the log
    private int committed; // as far as this node knows
    private long term;
    private Optional<Member> vote = Optional.empty();
    private boolean isHalf; // the store is being copied from another node

    Copy(List<Member> founders) {
      this.founders = founders;
    }

    Copy(Copy original) {
      founders = original.founders;
      log.addAll(original.log);
      stored = original.stored;
      committed = original.committed;
      term = original.term;
      vote = original.vote;
      isHalf = original.isHalf;
    }

    void add(int message) {
      log.add(new Entry(term, message, List.of(), List.of(), since()));
    }

    void add(List<Member> before, List<Member> members) {
      log.add(new Entry(term, -1, before, members, log.size()));
    }

    int since() {
      return log.isEmpty() ? -1 : log.get(log.size() - 1).since();
    }

    List<Member> members() {
      return since() < 0 ? founders : log.get(since()).members();
    }

    List<Member> before() {
      return since() < 0 ? List.of() : log.get(since()).before();
    }

    boolean agree(Collection<Member> members) {
      return isMajority(members, members())
          && (before().isEmpty() || isMajority(members, before()));
    }

    private static boolean isMajority(Collection<Member> some, List<Member> all) {
      return 2 * all.stream().filter(some::contains).count() > all.size();
    }

    long lastTerm() {
      return log.isEmpty() ? 0 : log.get(log.size() - 1).term();
    }
  }

  private static final class Node {
    private final Endpoint address;
    private Disk disk;
    private Optional<Disk> backup = Optional.empty();
    private boolean isUp;
    private boolean isWaiting; // with a damaged copy, until others lead
    private boolean leads;
    private final Map<Member, Integer> matching = new HashMap<>(); // as a leader
    private Optional<Member> joining = Optional.empty(); // as a leader

    Node(Endpoint address, Random random) {
      this.address = address;
      this.disk = new Disk(address, random);
    }

    Member self() {
      return disk.identity.self();
    }

    void stepDown() {
      leads = false;
      matching.clear();
      joining = Optional.empty();
    }
  }

  private final Random random;
  private final Set<Fault> faults;
  private final List<Node> nodes = new ArrayList<>();
  private final List<Endpoint> seeds;
  private final Set<Integer> acknowledged = new HashSet<>();
  private final Map<String, Member> leaders = new HashMap<>(); // by cluster and term
  private final Set<Set<Endpoint>> cut = new HashSet<>(); // pairs of nodes without a link
  private int messages;
  private int addresses;

  ClusterSimulation(long seed, Set<Fault> faults) {
    this.random = new Random(seed);
    this.faults = faults.isEmpty() ? EnumSet.noneOf(Fault.class) : EnumSet.copyOf(faults);
    for (int i = 0; i < 3 + 2 * random.nextInt(2); i++) {
      nodes.add(new Node(address(), random));
    }
    this.seeds = new ArrayList<>(nodes.stream().map(node -> node.address).toList());
  }

  private Endpoint address() {
    return new Endpoint("10.0.0." + ++addresses, 4550);
  }

  /** How many messages have been acknowledged. */
  int acknowledged() {
    return acknowledged.size();
  }

  /** Lives through some steps with failures, and then until everything is as it should be. */
  void run(int steps) {
    for (int i = 0; i < steps; i++) {
      step(true);
    }
    cut.clear();
    for (int i = 0; i < SETTLING_STEPS && (i % 20 > 0 || !isSettled()); i++) {
      step(false);
    }
    if (!isSettled() && canSettle()) {
      throw new AssertionError("the cluster does not serve again: " + this);
    }
  }

  private void step(boolean mayFail) {
    Node node = nodes.get(random.nextInt(nodes.size()));
    int dice = random.nextInt(mayFail ? 100 : 90);
    if (!node.isUp) {
      if (dice < 30) {
        start(node);
      } else if (dice >= 97) {
        loseDisk(node);
      } else if (dice >= 94) {
        restore(node);
      }
    } else if (node.isWaiting) {
      start(node);
    } else if (dice < 25) {
      look(node);
    } else if (dice < 30) {
      if (mayFail || others(node).noneMatch(other -> other.leads)) { // else it would hear of one
        elect(node);
      }
    } else if (dice < 85) {
      lead(node);
    } else if (dice < 90) {
      cut.clear();
    } else if (dice < 94) {
      cutOff(node);
    } else if (dice < 98) {
      stop(node);
    } else {
      replace(node);
    }
  }

  private void cutOff(Node node) {
    Node other = nodes.get(random.nextInt(nodes.size()));
    if (other != node) {
      cut.add(Set.of(node.address, other.address));
    }
  }

  private boolean reaches(Node one, Node other) {
    return one != other
        && other.isUp
        && !other.isWaiting
        && !cut.contains(Set.of(one.address, other.address));
  }

  private Stream<Node> others(Node node) {
    return nodes.stream().filter(other -> reaches(node, other));
  }

  // Processes and disks

  private void stop(Node node) {
    node.isUp = false;
    node.isWaiting = false;
    node.stepDown();
    Copy copy = node.disk.copy;
    if (copy != null && random.nextInt(10) == 0) {
      damage(copy);
    }
    if (copy != null && faults.contains(Fault.FORGETS_VOTES)) {
      copy.vote = Optional.empty();
    }
    if (node.backup.filter(old -> old.identity.self().equals(node.self())).isEmpty()) {
      node.backup = Optional.of(new Disk(node.disk));
    }
  }

  /** An operator should not do that, but the one that leads can tell. */
  private void restore(Node node) {
    boolean isKnown =
        others(node).anyMatch(other -> other.leads && other.matching.containsKey(node.self()));
    if (isKnown && node.backup.filter(old -> old.identity.self().equals(node.self())).isPresent()) {
      node.disk = new Disk(node.backup.get());
      start(node);
    }
  }

  /** Entries that others count on cannot be read any more. */
  private void damage(Copy copy) {
    if (copy.log.size() > copy.stored) {
      int left = copy.stored + random.nextInt(copy.log.size() - copy.stored);
      copy.log.subList(left, copy.log.size()).clear();
      copy.committed = Math.min(copy.committed, left);
      copy.isHalf |= !faults.contains(Fault.DAMAGE_IS_CUT_OFF);
    }
  }

  private void loseDisk(Node node) {
    Member before = node.self();
    node.disk = new Disk(node.address, random);
    if (faults.contains(Fault.LOST_DISK_KEEPS_ITS_NAME)) {
      node.disk.identity = new Identity(before, 0, Optional.empty(), false);
    }
  }

  /** See {@code Replicas.identify}. */
  private void start(Node node) {
    node.isUp = true;
    Identity own = node.disk.identity;
    Copy copy = node.disk.copy;
    node.isWaiting = false;
    Collection<NodeStatus> others = statuses(node).values();
    boolean hasLostEntries =
        !faults.contains(Fault.BACKUPS_COUNT)
            && Admission.hasLostEntries(
                own.self(), 0, copy == null ? -1 : copy.log.size() - 1, others);
    if (hasLostEntries && own.begins() && copy == null) {
      copy = new Copy(List.of());
      node.disk.copy = copy;
    }
    if (copy != null) {
      copy.isHalf |= hasLostEntries;
    }
    if (!own.begins() && (copy == null || copy.members().isEmpty())) {
      node.disk.identity = own.cluster().isPresent() || hasLostEntries ? own.alone(random) : own;
      node.disk.copy = null;
    } else if (copy != null && copy.isHalf) {
      if (faults.contains(Fault.HALF_A_COPY_COUNTS)) {
        copy.isHalf = false;
      } else if (faults.contains(Fault.DAMAGE_IS_FORGOTTEN_AT_ONCE)
          || Admission.hasQuorumWithout(own.self(), own.cluster().orElseThrow(), others)) {
        node.disk.identity = own.renewed(random);
        node.disk.copy = null;
      } else {
        node.isWaiting = true;
      }
    }
  }

  private static boolean hasSomething(Node node) {
    return node.disk.copy != null && !node.disk.copy.log.isEmpty();
  }

  /** A machine is gone for good, and another one gets its place. */
  private void replace(Node gone) {
    Optional<Node> leader = nodes.stream().filter(node -> node.leads && node != gone).findAny();
    if (leader.isPresent() && isStable(leader.get().disk.copy) && nodes.size() < 7) {
      List<Member> left =
          leader.get().disk.copy.members().stream()
              .filter(member -> !member.node().equals(gone.address))
              .toList();
      if (left.size() >= 2) {
        configure(leader.get(), left);
        Node next = new Node(address(), random);
        nodes.add(next);
        seeds.set(seeds.indexOf(gone.address) < 0 ? 0 : seeds.indexOf(gone.address), next.address);
      }
    }
  }

  // What the nodes decide

  private NodeStatus status(Node node) {
    Copy copy = node.disk.copy;
    return node.disk.identity.status(
        "herald",
        Optional.empty(),
        copy == null
            ? List.of()
            : IntStream.range(0, node.disk.identity.cluster().orElseThrow().parts())
                .mapToObj(number -> part(node, copy, number))
                .toList());
  }

  private static GroupStatus part(Node node, Copy copy, int number) {
    Map<String, Long> confirmed = new HashMap<>();
    node.matching.forEach((member, entries) -> confirmed.put(member.disk(), entries - 1L));
    return new GroupStatus(
        number,
        node.self(),
        copy.committed - 1,
        node.leads,
        List.copyOf(all(copy)),
        copy.since(),
        confirmed);
  }

  private Map<Endpoint, NodeStatus> statuses(Node node) {
    Map<Endpoint, NodeStatus> answers = new HashMap<>();
    others(node)
        .forEach(
            other ->
                answers.put(
                    other.address,
                    faults.contains(Fault.ANSWERS_TOO_EARLY) && random.nextInt(10) == 0
                        ? other.disk.identity.status("herald", Optional.empty(), List.of())
                        : status(other)));
    return answers;
  }

  /** See {@code Replicas.discover} and {@code Membership.look}. */
  private void look(Node node) {
    Map<Endpoint, NodeStatus> answers = statuses(node);
    Disk disk = node.disk;
    if (disk.identity.cluster().isEmpty()) {
      List<Endpoint> known = seeds;
      if (faults.contains(Fault.BEGINS_WITHOUT_ALL) && !answers.isEmpty()) {
        known = new ArrayList<>(answers.keySet());
        known.add(node.address);
      }
      Optional<Cluster> cluster = Admission.enter(status(node), false, known, answers).cluster();
      if (cluster.isEmpty()) {
        return;
      }
      disk.identity = disk.identity.in(cluster.get());
      if (nodes.stream().noneMatch(each -> seeds.contains(each.address) && hasSomething(each))) {
        acknowledged.clear(); // all disks are lost, and nobody can know that there was something
      }
      if (random.nextInt(10) == 0) {
        stop(node); // before it has done more than that
        return;
      }
    }
    Cluster cluster = disk.identity.cluster().orElseThrow();
    if (Admission.isGone(status(node), seeds, answers)) {
      stop(node);
      return;
    }
    if (disk.identity.begins() && disk.copy == null) {
      disk.copy = new Copy(cluster.founders());
    }
    disk.identity = disk.identity.begun();
    List<GroupStatus> parts =
        Admission.peers("herald", cluster, answers).values().stream()
            .flatMap(answer -> answer.parts().stream())
            .filter(part -> part.number() == 0)
            .toList();
    Optional<GroupStatus> own = Optional.ofNullable(disk.copy).map(copy -> part(node, copy, 0));
    Step step = Admission.next(node.self(), own, parts, true);
    if (faults.contains(Fault.LEAVES_TOO_EARLY)
        && own.isPresent()
        && parts.stream().anyMatch(part -> !part.members().contains(node.self()))) {
      step = Step.LEAVE;
    }
    if (step == Step.LEAVE) {
      disk.copy = null;
      node.stepDown();
    } else if (step == Step.COPY) {
      if (disk.copy == null) {
        disk.copy = new Copy(List.of());
      }
      Member leader = Admission.leader(parts).orElseThrow().self();
      others(node)
          .filter(other -> other.self().equals(leader) && other.leads && other.joining.isEmpty())
          .forEach(other -> other.joining = Optional.of(node.self()));
    }
  }

  // Raft

  private Optional<Node> find(Node from, Member member) {
    return others(from)
        .filter(node -> node.address.equals(member.node()))
        .filter(
            node -> node.self().equals(member) || faults.contains(Fault.ANSWERS_FOR_ANOTHER_DISK))
        .filter(node -> node.disk.copy != null && !node.disk.copy.isHalf)
        .filter(node -> node.disk.identity.cluster().equals(from.disk.identity.cluster()))
        .findAny();
  }

  private static Set<Member> all(Copy copy) {
    Set<Member> all = new HashSet<>(copy.members());
    all.addAll(copy.before());
    return all;
  }

  private void elect(Node node) {
    Copy own = node.disk.copy;
    if (own == null || own.isHalf || node.leads || !all(own).contains(node.self())) {
      return;
    }
    own.term++;
    own.vote = Optional.of(node.self());
    Set<Member> votes = new HashSet<>(Set.of(node.self()));
    for (Member member : all(own)) {
      Optional<Node> voter = find(node, member).filter(reached -> random.nextInt(4) > 0);
      if (voter.isPresent() && voter.get().disk.copy.term < own.term) {
        voter.get().stepDown();
      }
      if (voter.isPresent() && grants(voter.get().disk.copy, own, node.self())) {
        votes.add(member);
      }
    }
    if (own.agree(votes)) {
      node.leads = true;
      String term = node.disk.identity.cluster().orElseThrow().id() + " " + own.term;
      if (!node.self().equals(leaders.computeIfAbsent(term, first -> node.self()))) {
        throw new AssertionError("two nodes have led in term " + term + ": " + this);
      }
      own.add(own.before(), own.members());
      checkHasAll(node, own);
    }
  }

  private static boolean grants(Copy voter, Copy candidate, Member name) {
    if (candidate.term < voter.term || !all(voter).contains(name)) {
      return false;
    } else if (candidate.term > voter.term) {
      voter.term = candidate.term;
      voter.vote = Optional.empty();
    }
    boolean isBehind =
        candidate.lastTerm() < voter.lastTerm()
            || (candidate.lastTerm() == voter.lastTerm()
                && candidate.log.size() < voter.log.size());
    if (isBehind || !voter.vote.orElse(name).equals(name)) {
      return false;
    }
    voter.vote = Optional.of(name);
    return true;
  }

  private void checkHasAll(Node node, Copy copy) {
    Set<Integer> there = new HashSet<>();
    copy.log.forEach(entry -> there.add(entry.message()));
    if (!there.containsAll(acknowledged)) {
      Set<Integer> lost = new HashSet<>(acknowledged);
      lost.removeAll(there);
      throw new AssertionError(node.address + " leads without messages " + lost + ": " + this);
    }
  }

  /** Stores a message, or sends some entries to a member. */
  private void lead(Node node) {
    if (!node.leads) {
      return;
    }
    Copy own = node.disk.copy;
    if (random.nextInt(4) == 0) {
      own.add(messages++);
    }
    List<Member> followers = new ArrayList<>(all(own));
    node.joining.ifPresent(followers::add);
    followers.remove(node.self());
    if (!followers.isEmpty()) {
      Member follower = followers.get(random.nextInt(followers.size()));
      find(node, follower).ifPresent(other -> send(node, own, follower, other));
    }
    node.joining
        .filter(member -> node.matching.getOrDefault(member, -1) >= own.committed && isStable(own))
        .ifPresent(
            member -> {
              node.joining = Optional.empty();
              configure(node, Admission.with(member, own.members()));
            });
    commit(node, own);
  }

  private static boolean isStable(Copy copy) {
    return copy.before().isEmpty() && copy.committed > copy.since();
  }

  private void configure(Node leader, List<Member> members) {
    Copy copy = leader.disk.copy;
    copy.add(copy.members(), members);
  }

  private void send(Node leader, Copy own, Member follower, Node other) {
    Copy copy = other.disk.copy;
    if (copy.term > own.term) {
      leader.stepDown();
      return;
    } else if (copy.term < own.term) {
      copy.term = own.term;
      copy.vote = Optional.empty();
    }
    other.stepDown();
    int same = 0;
    while (same < Math.min(copy.log.size(), own.log.size())
        && copy.log.get(same).equals(own.log.get(same))) {
      same++;
    }
    copy.log.subList(same, copy.log.size()).clear();
    if (same < own.stored) { // the leader's log begins behind that: its store is copied
      copy.log.addAll(own.log.subList(same, same + random.nextInt(own.stored - same + 1)));
      copy.isHalf = copy.log.size() < own.stored;
      copy.stored = copy.log.size();
      copy.committed = Math.min(copy.committed, copy.stored);
      if (copy.isHalf && random.nextInt(3) == 0) {
        stop(other);
        return;
      }
      copy.log.addAll(own.log.subList(copy.log.size(), own.stored));
      copy.stored = own.stored;
      copy.isHalf = false;
    } else {
      copy.log.addAll(own.log.subList(same, same + random.nextInt(own.log.size() - same + 1)));
    }
    copy.committed = Math.max(copy.committed, Math.min(own.committed, copy.log.size()));
    leader.matching.put(follower, copy.log.size());
  }

  private void commit(Node node, Copy own) {
    for (int end = own.log.size(); end > own.committed; end--) {
      int entries = end;
      Set<Member> having = new HashSet<>(Set.of(node.self()));
      node.matching.forEach(
          (member, matching) -> {
            if (matching >= entries) {
              having.add(member);
            }
          });
      if (own.log.get(end - 1).term() == own.term && own.agree(having)) {
        own.log.subList(own.committed, end).stream()
            .filter(entry -> !entry.isConfiguration())
            .forEach(entry -> acknowledged.add(entry.message()));
        own.committed = end;
        own.stored = Math.max(own.stored, end - KEPT_ENTRIES);
      }
    }
    if (!own.before().isEmpty() && own.committed > own.since()) {
      own.add(List.of(), own.members());
    } else if (own.committed > own.since() && !own.members().contains(node.self())) {
      node.stepDown();
    }
  }

  // The end

  private boolean isSettled() {
    return nodes.stream()
        .anyMatch(
            node ->
                node.leads
                    && isStable(node.disk.copy)
                    && node.disk.copy.members().size() >= 3
                    && node.disk.copy.members().stream()
                        .allMatch(
                            member ->
                                member.equals(node.self())
                                    || node.matching.getOrDefault(member, 0)
                                        >= node.disk.copy.committed));
  }

  /** Whether most members that anybody counts on still have what they had. */
  private boolean canSettle() {
    Set<Member> there = new HashSet<>();
    for (Node node : nodes) {
      if (node.disk.copy != null && !node.disk.copy.isHalf) {
        there.add(node.self());
      }
    }
    return nodes.stream().allMatch(node -> node.disk.copy == null || node.disk.copy.agree(there));
  }

  @Override
  public String toString() {
    StringBuilder all = new StringBuilder();
    for (Node node : nodes) {
      Copy copy = node.disk.copy;
      all.append("\n  ")
          .append(node.self())
          .append(node.isUp ? node.leads ? " leads" : " up" : " down")
          .append(node.isWaiting ? ", waits" : "")
          .append(node.disk.identity.cluster().map(cluster -> " in " + cluster.id()).orElse(""))
          .append(
              copy == null
                  ? " without a copy"
                  : " with %d entries, %d committed, term %d, members %s%s"
                      .formatted(
                          copy.log.size(),
                          copy.committed,
                          copy.term,
                          copy.members(),
                          copy.isHalf ? ", incomplete" : ""));
    }
    return all.toString();
  }
}
