package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.herald.common.file.IoCallable;
import io.herald.config.Endpoint;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.replicated.replica.Proposal;
import io.herald.persistence.replicated.replica.ProposalQueue;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.replicated.status.RaftGroups;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;

/**
 * A model of Raft for the simulation: each group has one log, of which a prefix is committed. Nodes
 * learn of commits and elections late, and not at all while they are frozen or isolated. Above it
 * run the real {@link LeaderRules}, {@link ProposalQueue}, fence and store, and a restarted node
 * replays the log from its last checkpoint.
 */
public final class SimulatedRaft {
  private static final long MILLI = 1_000_000;
  private static final long TICK = 200 * MILLI;

  /** After this long without a majority, a node forgets its leader or steps down. */
  private static final long CUT_OFF = 2_000 * MILLI;

  private static final long UNAVAILABLE = 5_000 * MILLI;

  /** Receives the time at which a group's previous leader was last in contact, at each election. */
  public LongConsumer onElection = sinceNanos -> {};

  /**
   * Receives the last contact of a leader that was replaced, several times a second until it knows.
   */
  public LongConsumer onStaleLeader = sinceNanos -> {};

  private final Host network = Host.running();
  private final Simulation simulation = network.simulation();
  private final Set<Integer> isolated;
  private final List<Group> groups;
  private final Member[] members; // the latest process of each node

  /** The proposal is null in the first entry of a term. */
  private record Entry(long term, Member proposer, Proposal proposal) {}

  /** Creates one group for each node. */
  public SimulatedRaft(int nodes, Set<Integer> isolated) {
    this.isolated = isolated;
    this.members = new Member[nodes];
    this.groups = IntStream.range(0, nodes).mapToObj(Group::new).toList();
    tick();
  }

  /** The cluster address of a node. */
  public static Endpoint endpoint(int node) {
    return new Endpoint("node" + node, 1);
  }

  private void tick() {
    groups.forEach(Group::check);
    network.after(TICK, this::tick);
  }

  private List<Member> majority() {
    List<Member> all = new ArrayList<>();
    for (Member each : members) {
      if (each != null
          && each.store != null
          && each.host.isRunning()
          && !isolated.contains(each.node)) {
        all.add(each);
      }
    }
    return 2 * all.size() > members.length ? all : List.of();
  }

  /** Sets the term of all groups, before their first election. */
  public void startAtTerm(long term) {
    groups.forEach(group -> group.term = term);
  }

  /** Has a group's leader hand over to a random node, as the balancer would. */
  public void transfer(int group) {
    Member leader = groups.get(group % groups.size()).leader;
    if (leader != null) {
      Endpoint to = endpoint(simulation.random().nextInt(members.length));
      leader.thread.execute(
          () -> {
            var unused = leader.transfer(group % groups.size(), to);
          });
    }
  }

  private final class Group {
    final int number;
    final List<Entry> log = new ArrayList<>();
    final int[] checkpoints = new int[members.length]; // the entries that are durable in a store
    int committed;
    long term;
    Member leader; // null = none
    long heardNanos;

    Group(int number) {
      this.number = number;
    }

    void check() {
      List<Member> voters = majority();
      List<Member> candidates = voters.stream().filter(each -> !each.isLeaving).toList();
      if (leader != null && voters.contains(leader)) {
        heardNanos = simulation.nanos();
        commit(term, log.size());
      } else if (!candidates.isEmpty()
          && simulation.nanos() - heardNanos > simulation.oneOf(200, 1500) * MILLI) {
        elect(candidates.get(simulation.random().nextInt(candidates.size())));
      }
      for (Member each : members) {
        Replica replica = each != null && each.host.isAlive() ? each.replicas.get(number) : null;
        if (replica != null
            && replica.leadingTerm != 0
            && replica.leadingTerm < term
            && !voters.contains(each)) {
          onStaleLeader.accept(replica.contactNanos);
        }
      }
      notifyMembers();
    }

    /** The new leader has only some of the uncommitted entries. */
    void elect(Member next) {
      onElection.accept(heardNanos);
      log.subList(simulation.random().nextInt(committed, log.size() + 1), log.size()).clear();
      leader = next;
      heardNanos = simulation.nanos();
      append(new Entry(++term, next, null));
    }

    void append(Entry entry) {
      log.add(entry);
      int end = log.size();
      network.after(simulation.delay(3000), () -> commit(entry.term(), end));
    }

    void commit(long ofTerm, int end) {
      if (ofTerm == term && end > committed && leader != null && majority().contains(leader)) {
        committed = end;
        notifyMembers();
      }
    }

    void notifyMembers() {
      for (Member each : members) {
        if (each != null && each.store != null && each.host.isRunning()) {
          each.thread.execute(each.replicas.get(number)::refresh);
        }
      }
    }
  }

  /** One process of a node. */
  public final class Member implements Leadership, Replication, RaftGroups {
    private final int node;
    private final Host host;
    private final Executor thread;
    private final List<Replica> replicas;
    private final CompletableFuture<Done> caughtUp = new CompletableFuture<>();
    private EmbeddedStore store; // null unless it takes part
    private Listener listener;
    private boolean isLeaving;
    private String proof = "";

    public Member(int node, Host host) {
      this.node = node;
      this.host = host;
      this.thread = host.pool("raft", 1);
      this.replicas = groups.stream().map(group -> new Replica(this, group)).toList();
      members[node] = this;
    }

    /** Joins the groups; completes when the store has what was committed by then. */
    public CompletionStage<Done> start(EmbeddedStore opened) {
      store = opened;
      checkpointLater();
      return caughtUp;
    }

    /** Leaves the groups, before the store closes. */
    public void stop() {
      store = null;
    }

    private void checkpointLater() {
      host.after(
          simulation.oneOf(100, 5000) * MILLI,
          () -> host.lane("main", 2).execute(this::checkpoint));
    }

    private void checkpoint() {
      int[] applied = replicas.stream().mapToInt(each -> each.applied).toArray();
      replicas.stream().map(each -> each.applying).toList().forEach(host::await);
      if (store != null) {
        store.syncAll();
      }
      if (store != null) {
        groups.forEach(group -> group.checkpoints[node] = applied[group.number]);
        checkpointLater();
      }
    }

    @Override
    public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
      Replica replica = replicas.get(shardOf(TopicOrPartition.of(persistenceId)));
      CompletableFuture<Done> outcome = replica.queue.add(change, simulation.nanos());
      thread.execute(replica::propose);
      return outcome;
    }

    @Override
    public List<String> allIds(IoCallable<List<String>> here) throws IOException {
      return here.run();
    }

    @Override
    public int shards() {
      return groups.size();
    }

    @Override
    public int shardOf(TopicOrPartition key) {
      return Math.floorMod(key.shardHash(), groups.size());
    }

    @Override
    public Optional<Leader> leader(int shard) {
      return replicas.get(shard).known;
    }

    @Override
    public Optional<String> unavailableReason(int shard) {
      return replicas.get(shard).isUnavailable
          ? Optional.of("Raft group " + shard + " has no quorum")
          : Optional.empty();
    }

    @Override
    public void listen(Listener only) {
      listener = only;
      thread.execute(() -> replicas.forEach(each -> each.rules.listen(only)));
    }

    @Override
    public CompletionStage<Done> transfer(int shard, Endpoint to) {
      return CompletableFuture.completedFuture(replicas.get(shard))
          .thenComposeAsync(replica -> replica.transfer(to), thread)
          .thenApply(hasMoved -> Done.getInstance());
    }

    @Override
    public CompletionStage<Done> leave() {
      isLeaving = true;
      Endpoint to = endpoint((node + 1) % members.length);
      return CompletableFuture.allOf(
              groups.stream()
                  .map(group -> transfer(group.number, to).toCompletableFuture())
                  .toArray(CompletableFuture<?>[]::new))
          .thenApply(all -> Done.getInstance());
    }

    @Override
    public List<RaftBusyTimes> busyTimes() {
      return List.of();
    }

    @Override
    public boolean isDiskSlow() {
      return false;
    }

    @Override
    public PeerDisks peerDisks() {
      return PeerDisks.NONE;
    }

    @Override
    public PeerArchives peerArchives() {
      return (ownProof, archiveId) -> {
        proof = ownProof;
        Map<Endpoint, String> others = new HashMap<>();
        majority().forEach(other -> others.put(endpoint(other.node), other.proof));
        others.remove(endpoint(node));
        return others;
      };
    }

    @Override
    public Optional<String> clusterId() {
      return Optional.of("simulation");
    }

    @Override
    public long copiedMillis() {
      return 0;
    }

    @Override
    public ReplicaReport compareReplicas(boolean isNew) {
      throw new AssertionError("the model does not compare replicas");
    }
  }

  /** Connects the rules to the model as {@code ReplicaGroup} connects them to Ratis. */
  private final class Replica {
    final Member member;
    final Group group;
    final ProposalQueue queue;
    final LeaderRules rules;
    final int committedAtStart;
    CompletableFuture<?> applying = CompletableFuture.completedFuture(null);
    Optional<Leadership.Leader> known = Optional.empty();
    int applied;
    long leadingTerm; // 0 unless it believes that it leads
    long readyTerm; // the store has all entries before this term
    long contactNanos = simulation.nanos();
    boolean isUnavailable;
    boolean isTransferring;

    Replica(Member member, Group group) {
      this.member = member;
      this.group = group;
      this.queue = new ProposalQueue(group.number, 8 << 20);
      this.rules = new LeaderRules(group.number, queue, () -> 0, member.thread);
      this.applied = group.checkpoints[member.node];
      this.committedAtStart = group.committed;
    }

    void refresh() {
      if (member.store == null) {
        return;
      }
      List<Object> before = List.of(known, isUnavailable);
      long now = simulation.nanos();
      List<Member> majority = majority();
      if (group.leader != null && majority.contains(member) && majority.contains(group.leader)) {
        contactNanos = now;
        leadingTerm = group.leader == member ? group.term : 0;
        known = Optional.of(new Leadership.Leader(endpoint(group.leader.node), group.term));
        rules.update(leadingTerm == readyTerm ? leadingTerm : 0);
        while (applied < group.committed) {
          apply(group.log.get(applied++));
        }
      } else if (now - contactNanos > CUT_OFF) {
        group.leader = group.leader == member ? null : group.leader;
        leadingTerm = 0;
        known = Optional.empty();
        rules.update(0);
      }
      isUnavailable = now - contactNanos > UNAVAILABLE;
      queue.expire(now);
      if (member.listener != null && !before.equals(List.of(known, isUnavailable))) {
        member.listener.leaderChanged(group.number);
      }
      if (member.replicas.stream().allMatch(Replica::hasCaughtUp)) {
        member.caughtUp.complete(Done.getInstance());
      }
    }

    boolean hasCaughtUp() {
      return known.isPresent() && applied >= committedAtStart && applying.isDone();
    }

    private void apply(Entry entry) {
      Proposal proposal = entry.proposal();
      List<CompletableFuture<?>> results =
          proposal == null
              ? List.of()
              : Proposal.apply(entry.term(), proposal.content(), member.store::apply, map -> {});
      for (int i = 0; entry.proposer() == member && i < results.size(); i++) {
        proposal.complete(i, results.get(i));
      }
      CompletableFuture<?> whole =
          CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
              .exceptionally(any -> null);
      applying = CompletableFuture.allOf(applying, whole);
      if (entry.proposer() == member) {
        var unused =
            (proposal == null ? applying : whole)
                .thenRunAsync(() -> onApplied(entry), member.thread);
      }
    }

    private void onApplied(Entry own) {
      if (own.proposal() == null) {
        readyTerm = Math.max(readyTerm, own.term());
        refresh();
      } else {
        queue.ended(own.proposal());
        propose();
      }
    }

    /** A proposal of an earlier term may reach Raft, and then the fence must reject it. */
    void propose() {
      for (Proposal next = queue.next(); next != null; next = queue.next()) {
        if (group.leader == member) { // otherwise it is never committed
          group.append(new Entry(group.term, member, next));
        }
      }
    }

    CompletableFuture<Boolean> transfer(Endpoint to) {
      if (isTransferring || !rules.isLeader()) {
        return CompletableFuture.completedFuture(false);
      }
      isTransferring = true;
      onElection.accept(simulation.nanos()); // the topics stop even if the transfer fails
      CompletableFuture<Void> deadline =
          member.host.completeAfter(Duration.ofSeconds(2), new CompletableFuture<>(), null);
      return rules
          .transfer(deadline, () -> CompletableFuture.completedFuture(handOver(to)))
          .whenComplete((hasMoved, failure) -> isTransferring = false);
    }

    private boolean handOver(Endpoint to) {
      for (Member next : majority()) {
        if (endpoint(next.node).equals(to)
            && next != member
            && group.leader == member
            && majority().contains(member)) {
          leadingTerm = 0;
          group.elect(next);
          return true;
        }
      }
      return false;
    }
  }
}
