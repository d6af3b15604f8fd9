package io.herald.persistence.replicated.membership;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** One replica of one Raft group in a {@link ClusterSimulation}, with joint consensus. */
final class SimulatedReplica {
  static final Comparator<SimulatedReplica> RECENCY =
      Comparator.comparingLong(SimulatedReplica::lastTerm).thenComparingInt(own -> own.log.size());

  /** What a log entry does, other than changing the members. */
  sealed interface Change {}

  record MapChange(ClusterMap map) implements Change {}

  /** Appends a message to a key's log or purges it. The leader's store had {@code before}. */
  record Write(int key, Log before, Log after) implements Change {
    /** Like the real store, this rejects duplicates and gaps, but replays a purge. */
    Log applyTo(Log stored) {
      if (after.length() == 0) {
        return after;
      }
      return stored.length() == before.length() ? stored.append(after.serial()) : stored;
    }
  }

  /** The data of one key in a store. Serial numbers order all writes of a simulation. */
  record Log(int length, int serial, long checksum) {
    static final Log EMPTY = new Log(0, 0, 0);

    Log append(int next) {
      return new Log(length + 1, next, 31 * checksum + next);
    }
  }

  /**
   * A Raft configuration.
   *
   * @param before the old members during a membership change; empty otherwise
   * @param all the old and the new members
   * @param since the index of its entry; −1 if there is none
   */
  record Configuration(
      List<RaftMember> before, List<RaftMember> members, List<RaftMember> all, int since) {
    Configuration(List<RaftMember> before, List<RaftMember> members, int since) {
      this(
          before,
          members,
          Stream.concat(members.stream(), before.stream()).distinct().toList(),
          since);
    }
  }

  /** An entry of the Raft log, with the configuration after it. */
  record Entry(long term, Optional<Change> change, Configuration configuration) {}

  final ClusterMap.Group group;
  private final Entry initial;
  final List<Entry> log = new ArrayList<>();
  int stored; // the number of entries that are in the store alone, because the log is purged
  int durable; // the number of entries that are not replayed after a crash
  int reached; // the store may contain the changes of this many entries
  int catchUpEnd; // the store is incomplete until this many entries are applied
  long term;
  Optional<RaftMember> vote = Optional.empty();
  boolean isDamaged; // ground truth
  boolean looksDamaged; // what its node detects at the next startup

  // Lost when the process stops.
  int committed; // a number of entries
  int applied; // likewise
  int heardTick; // when a leader last reached it
  boolean isRunning; // false until it knows that it is a member
  boolean leads;
  private int firstOfTerm;
  private final Map<RaftMember, Integer> matching = new HashMap<>();
  private List<RaftMember> staged = List.of(); // the next members, while a new one catches up

  SimulatedReplica(ClusterMap.Group group, List<RaftMember> founders) {
    this.group = group;
    initial = new Entry(0, Optional.empty(), new Configuration(List.of(), founders, -1));
  }

  /** Creates a backup of a replica. */
  SimulatedReplica(SimulatedReplica original) {
    group = original.group;
    initial = original.initial;
    log.addAll(original.log);
    stored = original.stored;
    durable = original.durable;
    reached = original.reached;
    catchUpEnd = original.catchUpEnd;
    term = original.term;
    vote = original.vote;
    looksDamaged = original.looksDamaged;
  }

  void start(RaftMember self) {
    committed = durable;
    applied = durable;
    isRunning = members().contains(self) && (before().isEmpty() || before().contains(self));
  }

  private Entry last() {
    return log.isEmpty() ? initial : log.get(log.size() - 1);
  }

  private long lastTerm() {
    return last().term();
  }

  int since() {
    return last().configuration().since();
  }

  List<RaftMember> members() {
    return last().configuration().members();
  }

  private List<RaftMember> before() {
    return last().configuration().before();
  }

  /** The old and the new members. */
  List<RaftMember> all() {
    return last().configuration().all();
  }

  boolean isStable() {
    return before().isEmpty() && committed > since();
  }

  boolean agree(Collection<RaftMember> some) {
    return isMajority(some, members()) && (before().isEmpty() || isMajority(some, before()));
  }

  private static boolean isMajority(Collection<RaftMember> some, List<RaftMember> all) {
    int count = 0;
    for (RaftMember member : all) {
      count += some.contains(member) ? 1 : 0;
    }
    return 2 * count > all.size();
  }

  ReplicaStatus status(RaftMember self, long bytes) {
    Map<String, Long> confirmed = leads ? new HashMap<>() : Map.of();
    for (RaftMember follower : leads ? followers(self) : List.<RaftMember>of()) {
      confirmed.put(follower.disk(), matching.getOrDefault(follower, 0) - 1L);
    }
    int copied = applied < catchUpEnd ? 50 : ReplicaStatus.Content.ALL_COPIED;
    return new ReplicaStatus(
        group.number(),
        group.id(),
        self,
        committed - 1,
        leads && committed > firstOfTerm,
        all(),
        changing(before()),
        changing(members()),
        since(),
        confirmed,
        new ReplicaStatus.Content(lastTerm(), log.size() - 1, bytes, copied, true));
  }

  private List<RaftMember> changing(List<RaftMember> except) {
    return before().isEmpty()
        ? List.of()
        : all().stream().filter(any -> !except.contains(any)).toList();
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

  /** The log starts after the data that is in the store already. */
  void inherit() {
    log.add(initial);
    stored = 1;
    durable = 1;
  }

  void add(Change change) {
    log.add(new Entry(term, Optional.of(change), last().configuration()));
  }

  /** Whether it leads and has applied the entries of earlier terms. */
  boolean isReady() {
    return leads && applied > firstOfTerm;
  }

  /** Whether any change that has not been applied yet matches. */
  boolean awaits(Predicate<Change> test) {
    return log.subList(applied, log.size()).stream()
        .anyMatch(entry -> entry.change().filter(test).isPresent());
  }

  boolean isInSync(RaftMember follower) {
    return matching.getOrDefault(follower, 0) >= committed;
  }

  boolean isBusy() {
    return committed < log.size() || !staged.isEmpty();
  }

  private void configure(List<RaftMember> before, List<RaftMember> members) {
    log.add(new Entry(term, Optional.empty(), new Configuration(before, members, log.size())));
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
    List<RaftMember> followers = new ArrayList<>(all());
    followers.remove(self);
    for (RaftMember member : staged) {
      if (!all().contains(member)) {
        followers.add(member);
      }
    }
    return followers;
  }

  void onSilence(RaftMember follower) {
    if (!all().contains(follower)) {
      staged = List.of();
      matching.remove(follower);
    }
  }

  int common(SimulatedReplica other) {
    int same = Math.min(log.size(), other.log.size());
    while (same > 0 && other.log.get(same - 1).term() != log.get(same - 1).term()) {
      same--;
    }
    return same;
  }

  /** A new replica always catches up from the store first. */
  boolean mustCatchUp(RaftMember follower, SimulatedReplica other) {
    return common(other) < stored || (!all().contains(follower) && other.log.isEmpty());
  }

  /** Exchanges terms with a follower, and returns whether this replica still leads. */
  boolean greets(RaftMember follower, SimulatedReplica other) {
    enterTerm(other.term);
    if (leads) {
      other.enterTerm(term);
      other.isRunning |= all().contains(follower);
    }
    return leads;
  }

  /** Sends the log up to a number of entries. */
  void send(RaftMember follower, SimulatedReplica other, int end) {
    int same = common(other);
    if (end > same) {
      other.log.subList(same, other.log.size()).clear();
      other.log.addAll(log.subList(same, end));
    }
    other.committed = Math.max(other.committed, Math.min(committed, end));
    matching.merge(follower, end, Math::max);
  }

  /** Advances the commit index and a membership change. */
  void commit(RaftMember self) {
    for (int end = log.size(); leads && end > Math.max(committed, firstOfTerm); end--) {
      int entries = end;
      List<RaftMember> having = new ArrayList<>(all());
      having.removeIf(any -> !any.equals(self) && matching.getOrDefault(any, 0) < entries);
      if (agree(having)) {
        committed = end;
      }
    }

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
