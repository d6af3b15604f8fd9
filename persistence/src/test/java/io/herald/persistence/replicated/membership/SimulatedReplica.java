package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/** One replica of one Raft group in a {@link ClusterSimulation}, with joint consensus. */
final class SimulatedReplica {
  static final Comparator<SimulatedReplica> RECENCY =
      Comparator.comparingLong(SimulatedReplica::lastTerm).thenComparingInt(own -> own.log.size());

  /**
   * An entry of the Raft log, with the state after it.
   *
   * @param before the old members during a membership change; empty otherwise
   * @param since the index of the last configuration entry; −1 if there is none
   * @param leaving the nodes that are marked for removal
   */
  record Entry(
      long term,
      Set<Integer> messages,
      List<RaftMember> before,
      List<RaftMember> members,
      int since,
      Set<Endpoint> leaving) {}

  private final Entry initial;
  final List<Entry> log = new ArrayList<>();
  int stored; // the number of entries that are in the store alone, because the log is purged
  int committed; // a number of entries
  long term;
  Optional<RaftMember> vote = Optional.empty();
  boolean isDamaged; // ground truth
  boolean looksDamaged; // what its node detects at the next startup

  // Lost when the process stops.
  boolean isRunning; // false until it knows that it is a member
  boolean leads;
  private int firstOfTerm;
  private final Map<RaftMember, Integer> matching = new HashMap<>();
  private List<RaftMember> staged = List.of(); // the next members, while a new one catches up

  SimulatedReplica(List<RaftMember> founders) {
    initial = new Entry(0, Set.of(), List.of(), founders, -1, Set.of());
  }

  /** Creates a backup of a replica. */
  SimulatedReplica(SimulatedReplica original) {
    initial = original.initial;
    log.addAll(original.log);
    stored = original.stored;
    committed = original.committed;
    term = original.term;
    vote = original.vote;
    looksDamaged = original.looksDamaged;
  }

  void start(RaftMember self) {
    committed = Math.min(committed, stored);
    isRunning = members().contains(self) && (before().isEmpty() || before().contains(self));
  }

  private Entry last() {
    return log.isEmpty() ? initial : log.get(log.size() - 1);
  }

  private long lastTerm() {
    return last().term();
  }

  int since() {
    return last().since();
  }

  List<RaftMember> members() {
    return last().members();
  }

  private List<RaftMember> before() {
    return last().before();
  }

  /** The old and the new members. */
  List<RaftMember> all() {
    return Stream.concat(members().stream(), before().stream()).distinct().toList();
  }

  Set<Endpoint> leaving() {
    return committed == 0 ? Set.of() : log.get(committed - 1).leaving();
  }

  Set<Integer> messages() {
    Set<Integer> all = new HashSet<>();
    log.forEach(entry -> all.addAll(entry.messages()));
    return all;
  }

  boolean isStable() {
    return before().isEmpty() && committed > since();
  }

  boolean agree(Collection<RaftMember> some) {
    return isMajority(some, members()) && (before().isEmpty() || isMajority(some, before()));
  }

  private static boolean isMajority(Collection<RaftMember> some, List<RaftMember> all) {
    return 2 * all.stream().filter(some::contains).count() > all.size();
  }

  GroupStatus status(int group, RaftMember self) {
    Map<String, Long> confirmed = new HashMap<>();
    for (RaftMember follower : leads ? followers(self) : List.<RaftMember>of()) {
      confirmed.put(follower.disk(), matching.getOrDefault(follower, 0) - 1L);
    }
    List<RaftMember> joining =
        members().stream().filter(any -> !before().isEmpty() && !before().contains(any)).toList();
    return new GroupStatus(
        group,
        self,
        committed - 1,
        leads && committed > firstOfTerm,
        all(),
        joining,
        since(),
        confirmed);
  }

  // Elections

  void enterTerm(long next) {
    if (next > term) {
      term = next;
      vote = Optional.empty();
      stepDown();
    }
  }

  void stepDown() {
    leads = false;
    matching.clear();
    staged = List.of();
  }

  boolean isBehind(SimulatedReplica other) {
    return RECENCY.compare(this, other) < 0;
  }

  boolean grants(SimulatedReplica candidate, RaftMember name) {
    isRunning |= candidate.term > term;
    enterTerm(candidate.term);
    candidate.enterTerm(term);
    if (candidate.vote.isEmpty()
        || !isRunning
        || candidate.isBehind(this)
        || !vote.orElse(name).equals(name)) {
      return false;
    }
    vote = Optional.of(name);
    return true;
  }

  void becomeLeader() {
    leads = true;
    firstOfTerm = log.size();
    configure(before(), members());
  }

  // As the leader

  /** The log starts with a single node's store. */
  void addStore(Set<Integer> messages) {
    log.add(new Entry(0, messages, List.of(), members(), -1, Set.of()));
    stored = 1;
    committed = 1;
  }

  void addMessage(int message) {
    log.add(new Entry(term, Set.of(message), before(), members(), since(), last().leaving()));
  }

  void addLeaving(Endpoint node) {
    Set<Endpoint> leaving = new HashSet<>(last().leaving());
    if (leads && leaving.add(node)) {
      log.add(new Entry(term, Set.of(), before(), members(), since(), leaving));
    }
  }

  private void configure(List<RaftMember> before, List<RaftMember> members) {
    log.add(new Entry(term, Set.of(), before, members, log.size(), last().leaving()));
  }

  /** Starts a membership change, unless another one is in progress. */
  void propose(List<RaftMember> members) {
    if (leads
        && isStable()
        && staged.isEmpty()
        && !Set.copyOf(members).equals(Set.copyOf(members()))) {
      staged = members;
    }
  }

  List<RaftMember> followers(RaftMember self) {
    return Stream.concat(all().stream(), staged.stream())
        .distinct()
        .filter(member -> !member.equals(self))
        .toList();
  }

  void onSilence(RaftMember follower) {
    if (!all().contains(follower)) {
      staged = List.of();
      matching.remove(follower);
    }
  }

  private int common(SimulatedReplica other) {
    int same = Math.min(log.size(), other.log.size());
    while (same > 0 && !other.log.get(same - 1).equals(log.get(same - 1))) {
      same--;
    }
    return same;
  }

  /** A new replica always catches up from the store first. */
  boolean mustCatchUp(RaftMember follower, SimulatedReplica other) {
    return common(other) < stored || (!all().contains(follower) && other.log.isEmpty());
  }

  void send(RaftMember follower, SimulatedReplica other, Random random) {
    enterTerm(other.term);
    if (!leads) {
      return;
    }
    other.enterTerm(term);
    other.isRunning |= all().contains(follower);
    int same = common(other);
    boolean isCatchUp = mustCatchUp(follower, other);
    int end = isCatchUp ? committed : random.nextInt(same, log.size() + 1);
    if (end > same) {
      other.log.subList(same, other.log.size()).clear();
      other.log.addAll(log.subList(same, end));
    }
    other.committed = Math.max(other.committed, Math.min(committed, end));
    other.stored = Math.max(other.stored, isCatchUp ? end : Math.min(stored, other.committed));
    matching.merge(follower, end, Math::max);
  }

  /** Advances the commit index and a membership change; returns the entries that it commits. */
  List<Entry> commit(RaftMember self, int keptEntries) {
    int before = committed;
    for (int end = log.size(); leads && end > Math.max(committed, firstOfTerm); end--) {
      int entries = end;
      List<RaftMember> having = new ArrayList<>(all());
      having.removeIf(any -> !any.equals(self) && matching.getOrDefault(any, 0) < entries);
      if (agree(having)) {
        committed = end;
        stored = Math.max(stored, end - keptEntries);
      }
    }
    List<Entry> result = List.copyOf(log.subList(before, committed));
    if (!staged.isEmpty()
        && staged.stream()
            .allMatch(any -> all().contains(any) || matching.getOrDefault(any, 0) > since())) {
      configure(members(), staged);
      staged = List.of();
    } else if (leads && !before().isEmpty() && committed > since()) {
      configure(List.of(), members());
      matching.keySet().retainAll(members());
    } else if (isStable() && !members().contains(self)) {
      stepDown();
    }
    return result;
  }

  @Override
  public String toString() {
    return "%s%s%s%d entries (last term %d), %d committed, term %d, members %s, before %s"
        .formatted(
            leads ? "leads, " : "",
            isRunning ? "" : "starting, ",
            isDamaged ? "damaged, " : "",
            log.size(),
            lastTerm(),
            committed,
            term,
            members(),
            before());
  }
}
