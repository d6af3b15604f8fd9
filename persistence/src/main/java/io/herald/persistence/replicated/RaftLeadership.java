package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.runtime.DaemonThread;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.Backoff;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.KnownLeader;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.raft.LocalReplica;
import io.herald.persistence.replicated.raft.RemoteReplica.Fitness;
import io.herald.persistence.replicated.raft.ReplicaGroup;
import io.herald.persistence.replicated.raft.transport.RaftConnections;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements leadership for the replicated store. A shard is a Raft group. An epoch is a Raft term,
 * adjusted to keep increasing across group splits and disaster recoveries. One thread, which never
 * blocks, runs the {@link LeaderRules} of all groups. If no local replica knows a group's leader,
 * this node learns it from the other nodes' statuses. New leaders announce their election.
 *
 * <p>Every voluntary transfer goes through this class. Even a failed transfer restarts the group's
 * topics, so the target node is checked first.
 */
final class RaftLeadership implements Leadership {
  private static final Logger LOG = LoggerFactory.getLogger(RaftLeadership.class);
  private static final long POLL_MILLIS = 250;

  /** The flush timeout if the disk is failing, in which case the flush may never complete. */
  private static final long FLUSH_MILLIS_FAILING = 100;

  /** For how long a node without a replica keeps asking a group's members for their leader. */
  private static final long SEARCH_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** The pause after a failed transfer. */
  private static final Backoff BACKOFF = new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(2));

  private final Endpoint self;
  private final RaftConnections connections;
  private final Contacts contacts;
  private final Supplier<Survey> survey;
  private final long electionNanos;
  private final List<Shard> shards = new CopyOnWriteArrayList<>();
  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(
          1, new DaemonThread("herald-replica-leader"), new ThreadPoolExecutor.DiscardPolicy());
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
  private volatile PeerStatuses statuses; // null until start() is called
  private volatile KeySpace keys; // maps keys to shards; null until track() is called
  private volatile boolean isLeaving;
  private volatile boolean isSlow;
  private volatile TransferDamper damper = TransferDamper.detached();

  // The following fields are accessed only on the leadership thread.
  private List<Long> announced = List.of(); // each group's last ledConfiguration()
  private Listener listener; // null until listen() is called

  private final class Shard {
    final LocalReplica replica;
    final LeaderRules rules;
    volatile Optional<KnownLeader> local = Optional.empty();
    volatile Optional<Leader> leader = Optional.empty();
    volatile Optional<String> problem = Optional.empty();
    volatile Set<Endpoint> slowerMembers = Set.of();
    long highestEpoch;
    long ledNanos = System.nanoTime(); // when the group last had a known leader
    long certainNanos = ledNanos; // when its leader was last confirmed
    boolean isCertain;

    /** Held during a transfer; guards the backoff. */
    final ReentrantLock transferring = new ReentrantLock();

    volatile CompletableFuture<Done> split = CompletableFuture.completedFuture(Done.getInstance());
    int retries;
    long retryNanos = System.nanoTime();

    Shard(LocalReplica replica) {
      this.replica = replica;
      this.rules =
          new LeaderRules(
              replica.number(),
              replica.group().queue(),
              () -> replica.group().definition().recoveredMillis(),
              thread);
    }
  }

  RaftLeadership(
      ReplicaSettings settings,
      RaftConnections connections,
      Contacts contacts,
      Supplier<Survey> survey) {
    this.self = settings.self();
    this.electionNanos = settings.failureAfter().toNanos();
    this.connections = connections;
    this.contacts = contacts;
    this.survey = survey;
  }

  TransferDamper damper() {
    return damper;
  }

  void damper(TransferDamper ofNode) {
    damper = ofNode;
  }

  void start(PeerStatuses others) {
    statuses = others;
    Replicas.repeat(thread, 0, POLL_MILLIS, this::poll);
  }

  /** Starts tracking any new groups. Raft must have started, and calls must not overlap. */
  void track(List<LocalReplica> groups, KeySpace all) {
    List<Shard> added = groups.stream().skip(shards.size()).map(Shard::new).toList();
    shards.addAll(added);
    keys = all;
    if (isLeaving) {
      added.forEach(shard -> shard.replica.group().retire());
    }
    thread.execute(
        () -> {
          if (listener != null) {
            listener.shardsChanged();
          }
          added.forEach(shard -> shard.rules.listen(listener));
        });
  }

  @Override
  public int shards() {
    return keys == null ? 0 : keys.groups();
  }

  @Override
  public int shardOf(TopicOrPartition key) {
    return keys.groupOf(key.shardHash());
  }

  @Override
  public Optional<Leader> leader(int shard) {
    return shard < shards.size() ? shards.get(shard).leader : Optional.empty();
  }

  @Override
  public Optional<String> unavailableReason(int shard) {
    return shard < shards.size() ? shards.get(shard).problem : Optional.empty();
  }

  @Override
  public boolean mayHaveTopics(int shard) {
    return KeySpace.hasMessages(shard);
  }

  @Override
  public void listen(Listener only) {
    thread.execute(
        () -> {
          listener = only;
          shards.forEach(shard -> shard.rules.listen(only));
        });
  }

  /** Each group's leader, as far as this node's own replica of that group knows it. */
  Map<Integer, KnownLeader> localLeaders() {
    Map<Integer, KnownLeader> all = new HashMap<>();
    shards.forEach(shard -> shard.local.ifPresent(known -> all.put(shard.replica.number(), known)));
    return all;
  }

  /** Reports that the leader or the role of a local replica may have changed. Does not block. */
  void onRaftEvent() {
    thread.execute(this::refresh);
  }

  private void refresh() {
    if (keys == null) {
      return;
    }
    Map<Endpoint, NodeStatus> reports = statuses.trusted();
    for (Shard shard : tracked()) {
      ReplicaGroup group = shard.replica.group();
      boolean isRunning = shard.replica.machine().isPresent() && !closed.isDone();
      if (shard.rules.update(isRunning && !awaitsParent(shard) ? group.leadingEpoch() : 0)
          && group.keys().hasMessages()) {
        damper.onShardLost();
      }
      shard.local = isRunning ? group.knownLeader() : Optional.empty();
      findLeader(shard, reports);
    }
    List<Long> led =
        shards.stream().map(shard -> shard.replica.group().ledConfiguration()).toList();
    if (IntStream.range(0, led.size())
        .anyMatch(i -> led.get(i) != (i < announced.size() ? (long) announced.get(i) : -1L))) {
      statuses.announce();
    }
    announced = led;
  }

  /** The shards that are in use. A group that is still being added is left out. */
  private List<Shard> tracked() {
    return IntStream.range(0, shards()).mapToObj(shards::get).toList();
  }

  /**
   * Whether a newly split group must wait for its parent group's topics to stop. Otherwise a topic
   * that is still stopping would write to the new group.
   */
  private boolean awaitsParent(Shard shard) {
    return !shard.rules.isLeader()
        && keys.parent(shard.replica.number()).stream()
            .anyMatch(parent -> shards.get(parent).rules.isStopping());
  }

  /**
   * Determines and publishes a shard's leader. Uses the other nodes' reports if the local replica
   * knows no leader, or if it has a bad disk and may have missed an election. If the local replica
   * is a voter, reports received before it lost contact with the leader are ignored as stale.
   */
  private void findLeader(Shard shard, Map<Endpoint, NodeStatus> all) {
    ReplicaGroup group = shard.replica.group();
    boolean knows = shard.local.isPresent() && !group.health().hasBadDisk();
    Stream<KnownLeader> reported =
        knows
            ? Stream.empty()
            : (group.isVoter() ? statuses.receivedSince(shard.certainNanos) : all)
                .values().stream()
                    .map(report -> report.activity().leaders().get(group.number()))
                    .filter(Objects::nonNull)
                    .filter(known -> !known.member().node().equals(self));
    long lowest = Math.max(shard.highestEpoch, group.definition().epoch(0));
    Optional<KnownLeader> newest =
        Stream.concat(shard.local.stream(), reported)
            .filter(known -> known.epoch() >= lowest)
            .max(Comparator.comparingLong(KnownLeader::epoch));
    shard.isCertain =
        knows
            || (!group.isVoter()
                && newest.filter(known -> confirms(known, group.number(), all)).isPresent());
    long now = System.nanoTime();
    shard.certainNanos = shard.isCertain ? now : shard.certainNanos;
    // Reset the timeout after which the group is reported as leaderless. Do so while a
    // leader is known, and right after a disaster recovery has replaced the group,
    // when the other nodes' statuses are still stale.
    shard.ledNanos =
        newest.isPresent() || lowest > shard.highestEpoch || shard.replica.isSuperseded()
            ? now
            : shard.ledNanos;
    shard.highestEpoch = newest.map(KnownLeader::epoch).orElse(lowest);
    publish(
        shard,
        newest.map(known -> new Leader(known.member().node(), known.epoch())),
        shard.problem.filter(any -> newest.isEmpty()));
  }

  private boolean confirms(KnownLeader leader, int group, Map<Endpoint, NodeStatus> reports) {
    Endpoint node = leader.member().node();
    return reports.containsKey(node)
        && leader.equals(reports.get(node).activity().leaders().get(group))
        && (contacts.hears(node) || contacts.isStarting());
  }

  private void publish(Shard shard, Optional<Leader> leader, Optional<String> problem) {
    if (leader.equals(shard.leader) && problem.equals(shard.problem)) {
      return;
    }
    if (!problem.equals(shard.problem) && !contacts.isStarting() && !isLeaving) {
      problem.ifPresentOrElse(
          reason -> LOG.warn("{}", reason),
          () -> LOG.info("Raft group {} has a quorum again", shard.replica.number()));
    }
    shard.leader = leader;
    shard.problem = problem;
    if (listener != null) {
      listener.leaderChanged(shard.replica.number());
    }
  }

  /**
   * Polls the members of each group whose leader is uncertain. If a group has had no leader for too
   * long, records and logs why it is unavailable.
   */
  private void poll() {
    refresh(); // Ratis does not report that a follower has lost its leader
    List<Shard> doubtful = tracked().stream().filter(shard -> !shard.isCertain).toList();
    if (doubtful.isEmpty()) {
      return;
    }
    Survey all = survey.get();
    long now = System.nanoTime();
    Set<Endpoint> asked = new HashSet<>();
    for (Shard shard : doubtful) {
      int number = shard.replica.number();
      if (shard.replica.group().isVoter() || now - shard.certainNanos < SEARCH_NANOS) {
        asked.addAll(all.involved(number));
      }
      if (shard.leader.isEmpty() && now - shard.ledNanos >= electionNanos) {
        publish(shard, shard.leader, all.problem(number));
      }
    }
    statuses.request(asked);
  }

  /** Records whether this node has recently been much slower than another member of its groups. */
  void reportSlow(boolean isSlower) {
    isSlow = isSlower;
  }

  /** Records the members of a group that would commit much more slowly than this node. */
  void reportSlowerMembers(int group, Set<Endpoint> members) {
    if (group < shards.size()) {
      shards.get(group).slowerMembers = members;
    }
  }

  @Override
  public boolean acceptsShards() {
    return !isLeaving
        && !isSlow
        && shards.stream()
            .filter(shard -> shard.local.isPresent())
            .allMatch(shard -> shard.replica.group().fitness() == Fitness.FIT);
  }

  /**
   * Infers the group's members from the nodes' statuses, because asking Raft could block. A node
   * counts as a member if its status names a leader for the group, which only members do.
   */
  @Override
  public List<Endpoint> candidates(int shard) {
    ReplicaGroup group = shards.get(shard).replica.group();
    if (!group.keys().hasMessages()) {
      return List.of();
    }
    ClusterMap map = group.keys().identity().map();
    Stream<Endpoint> others =
        statuses.trusted().values().stream()
            .filter(status -> status.activity().leaders().containsKey(shard))
            .map(NodeStatus::self)
            .filter(member -> map.wants(shard, member))
            .map(RaftMember::node)
            .filter(node -> !shards.get(shard).slowerMembers.contains(node))
            .filter(contacts::isAsWellConnected);
    return Stream.concat(Stream.of(self), others).toList();
  }

  @Override
  public CompletionStage<Done> transfer(int shard, Endpoint to) {
    Shard moved = shards.get(shard);
    return connections.async(
        () -> {
          List<RaftMember> target =
              moved.replica.others().stream().filter(other -> other.node().equals(to)).toList();
          // Load balancing is not urgent enough to interrupt a new member's catch-up.
          if (moved.replica.group().isAddingMember() || !transferNow(moved, target, false)) {
            throw new IOException("cannot transfer Raft group %d to %s".formatted(shard, to));
          }
          LOG.info("Transferred leadership of Raft group {} to {} to balance the load", shard, to);
          return Done.getInstance();
        });
  }

  @Override
  public CompletionStage<Done> leave() {
    isLeaving = true;
    shards.forEach(shard -> shard.replica.group().retire());
    return CompletableFuture.allOf(
            shards.stream()
                .map(all -> connections.async(() -> transferNow(all, all.replica.others(), true)))
                .toArray(CompletableFuture<?>[]::new))
        .handle((done, failure) -> Done.getInstance());
  }

  private boolean transferNow(Shard shard, List<RaftMember> targets, boolean acceptsSlow) {
    shard.transferring.lock();
    try {
      return attempt(shard, targets, acceptsSlow);
    } finally {
      shard.transferring.unlock();
    }
  }

  /**
   * Transfers a group that this node leads to the first fit target, unless another transfer is
   * running or has failed recently. Blocks for up to several seconds.
   *
   * @param acceptsSlow whether to fall back to a target whose fitness is {@link Fitness#SLOW}
   * @param reason the text that follows "because" in the log message
   * @return whether leadership has moved
   */
  boolean tryTransfer(int group, List<RaftMember> targets, boolean acceptsSlow, String reason) {
    Shard shard = shards.get(group);
    if (!shard.transferring.tryLock()) {
      return !shard.split.isDone() && abandonSplit(shard.replica.group(), targets);
    }
    try {
      boolean hasMoved =
          System.nanoTime() - shard.retryNanos >= 0 && attempt(shard, targets, acceptsSlow);
      if (hasMoved) {
        LOG.info(
            "Transferred leadership of Raft group {} to another node because {}", group, reason);
      }
      return hasMoved;
    } finally {
      shard.transferring.unlock();
    }
  }

  /**
   * Transfers leadership during the split of a Raft group if this node's disk is failing, because
   * the split would never complete here. The group's topics have already stopped. The next leader
   * will know whether the split was committed.
   */
  private boolean abandonSplit(ReplicaGroup group, List<RaftMember> targets) {
    return group.health().isDiskFailing()
        && group
            .successor(targets, Fitness.FIT)
            .map(target -> transferTo(group, target).get().exceptionally(failure -> false).join())
            .orElse(false);
  }

  private boolean attempt(Shard shard, List<RaftMember> targets, boolean acceptsSlow) {
    ReplicaGroup group = shard.replica.group();
    Optional<RaftMember> target = group.successor(targets, Fitness.FIT);
    if (target.isEmpty() && acceptsSlow) {
      target = group.successor(targets, Fitness.SLOW);
    }
    if (target.isEmpty()) {
      return false;
    }
    boolean hasMoved = resignFor(shard, transferTo(group, target.get()));
    if (hasMoved) {
      shard.retries = 0;
    } else {
      LOG.info(
          "Could not transfer leadership of Raft group {} to {}",
          group.number(),
          target.get().node());
      shard.retryNanos = System.nanoTime() + BACKOFF.delay(shard.retries++).toNanos();
    }
    return hasMoved;
  }

  private void prepareTransfer(int group) {
    CompletableFuture<Done> none = CompletableFuture.completedFuture(Done.getInstance());
    var prepared =
        none.thenComposeAsync(
            any -> listener == null ? none : listener.prepareTransfer(group), thread);
    CompletableFuture.anyOf(prepared, closed).join();
  }

  private Supplier<CompletableFuture<Boolean>> transferTo(ReplicaGroup group, RaftMember target) {
    return () -> connections.async(() -> group.transferLeadership(target));
  }

  /**
   * Splits a group if this node leads it, the controller has requested the split, and all members
   * are in sync. The group's topics are stopped until the outcome of the split is known. Blocks.
   */
  void trySplit(int number) {
    Shard shard = shards.get(number);
    if (!shard.transferring.tryLock()) {
      return;
    }
    try {
      ReplicaGroup group = shard.replica.group();
      long term = group.leadingTerm();
      ClusterMap map = group.keys().identity().map();
      List<RaftMember> members = shard.replica.members();
      if (term > 0
          && map.wantsSplit(number)
          && members.size() >= Placement.REPLICATION_FACTOR
          && group.fitness().countsAsReplica()
          && !group.isAddingMember()
          && shard.replica.others().stream()
              .allMatch(other -> group.successor(List.of(other), Fitness.SLOW).isPresent())) {
        LOG.info("Splitting Raft group {}", number);
        var unused =
            resignFor(
                shard,
                () -> {
                  shard.split = group.commit(term, map.split(members));
                  return shard.split.thenApply(stays -> false);
                });
        statuses.announce();
      }
    } finally {
      shard.transferring.unlock();
    }
  }

  private boolean resignFor(Shard shard, Supplier<CompletableFuture<Boolean>> transfer) {
    ReplicaGroup group = shard.replica.group();
    if (group.fitness() == Fitness.FIT) {
      prepareTransfer(group.number());
    }
    long flushMillis =
        group.health().isDiskFailing() ? FLUSH_MILLIS_FAILING : Timeouts.RAFT_FLUSH.toMillis();
    var deadline =
        new CompletableFuture<Done>()
            .completeOnTimeout(Done.getInstance(), flushMillis, TimeUnit.MILLISECONDS);

    return CompletableFuture.completedFuture(shard.rules)
        .thenComposeAsync(rules -> rules.transfer(deadline, transfer), thread)
        .exceptionally(failure -> false)
        .applyToEither(closed, Function.identity())
        .join();
  }

  /** Stops leading all groups, without waiting for the listener to stop their topics. */
  void close() {
    closed.complete(false);
    onRaftEvent();
    thread.shutdown();
  }
}
