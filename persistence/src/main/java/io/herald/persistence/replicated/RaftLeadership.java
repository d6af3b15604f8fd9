package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.Backoff;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.LeaderPolicy.Reason;
import io.herald.persistence.replicated.LeaderPolicy.Transfer;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.KnownLeader;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.ReplicaGroup;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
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
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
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
 * <p>This class carries out the transfers that the {@link LeaderPolicy} decides. Even a failed
 * transfer restarts the group's topics, so the target is checked first.
 */
final class RaftLeadership implements Leadership {
  private static final Logger LOG = LoggerFactory.getLogger(RaftLeadership.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  /**
   * The flush timeout if the disk is stalled or failing, in which case the flush may never
   * complete.
   */
  private static final long FLUSH_MILLIS_FAILING = 100;

  /** For how long a node without a replica keeps asking a group's members for their leader. */
  private static final long SEARCH_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** How often a transfer checks whether the group has a new leader. */
  private static final long TRANSFER_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /** A leader that steps down stays silent for this many failure detection timeouts. */
  private static final int SILENT_TIMEOUTS = 3;

  /** The pause after a failed transfer. */
  private static final Backoff BACKOFF = new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(2));

  private final Endpoint self;
  private final TaskThreads calls;
  private final Contacts contacts;
  private final Supplier<Survey> survey;
  private final Standings standings;
  private final Events events;
  private final long electionNanos;
  private final List<Shard> shards = new CopyOnWriteArrayList<>();
  private final TaskThreads ownThread = TaskThreads.single("herald-replica-leader");
  private final Executor thread = ownThread::executeUnlessShutDown;
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
  private volatile PeerStatuses statuses; // null until start() is called
  private volatile KeySpace keys; // maps keys to shards; null until track() is called
  private volatile boolean isLeaving;
  private volatile TransferDamper damper = TransferDamper.detached();

  // The following fields are accessed only on the leadership thread.
  private List<Long> announced = List.of(); // each group's last ledConfiguration()
  private Listener listener; // null until listen() is called

  /** Receives the events that change this node's health. Its methods must not block. */
  interface Events {
    /** This node has begun to shut down. */
    void onLeaving();

    /** This node has transferred a group because of its links. */
    void onOutranked();
  }

  private final class Shard {
    final LocalReplica replica;
    final LeaderRules rules;
    volatile Optional<KnownLeader> local = Optional.empty();
    volatile Optional<Leader> leader = Optional.empty();
    volatile Optional<String> problem = Optional.empty();
    long highestEpoch;
    long ledNanos = NodeClock.monotonicNanos(); // when the group last had a known leader
    long certainNanos = ledNanos; // when its leader was last confirmed
    boolean isCertain;

    /** Held during a transfer or a split. */
    final ReentrantLock transferring = new ReentrantLock();

    volatile CompletableFuture<Done> split = CompletableFuture.completedFuture(Done.getInstance());
    final AtomicInteger retries = new AtomicInteger();
    volatile long retryNanos = NodeClock.monotonicNanos();

    Shard(LocalReplica replica) {
      this.replica = replica;
      this.rules =
          new LeaderRules(
              replica.number(),
              replica.group().queue(),
              () -> replica.group().definition().recoveredMillis(),
              thread);
    }

    void backOff() {
      retryNanos = NodeClock.monotonicNanos() + BACKOFF.delay(retries.getAndIncrement()).toNanos();
    }
  }

  RaftLeadership(
      ReplicaSettings settings,
      TaskThreads calls,
      Contacts contacts,
      Supplier<Survey> survey,
      Standings standings,
      Events events) {
    this.standings = standings;
    this.events = events;
    this.self = settings.self();
    this.electionNanos = settings.failureAfter().toNanos();
    this.calls = calls;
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
    ownThread.repeat(Duration.ZERO, POLL_INTERVAL, this::poll);
  }

  /** Starts tracking any new groups. Raft must have started, and calls must not overlap. */
  void track(List<LocalReplica> groups, KeySpace all) {
    List<Shard> added = groups.stream().skip(shards.size()).map(Shard::new).toList();
    shards.addAll(added);
    keys = all;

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
      long epoch = isRunning && !awaitsParent(shard) ? group.leadingEpoch() : 0;
      // A replica that is blocked by its disk may not notice that it has been replaced.
      if (shard.rules.update(epoch >= shard.highestEpoch ? epoch : 0)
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
    boolean knows = shard.local.isPresent() && !condition().hasBadDisk();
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
    long now = NodeClock.monotonicNanos();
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
    refresh(); // Raft does not report that a follower has lost its leader
    List<Shard> doubtful = tracked().stream().filter(shard -> !shard.isCertain).toList();
    if (doubtful.isEmpty()) {
      return;
    }
    Survey all = survey.get();
    long now = NodeClock.monotonicNanos();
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

  private Condition condition() {
    return standings.ownHealth().condition();
  }

  boolean isLeaving() {
    return isLeaving;
  }

  /** Whether the local replica of a group is complete, and its disk works. */
  boolean canLead(LocalReplica replica) {
    return standings.ownHealthIn(replica).condition().canLead();
  }

  @Override
  public boolean acceptsShards() {
    return condition().isFit();
  }

  @Override
  public List<Endpoint> candidates(int shard) {
    LocalReplica replica = shards.get(shard).replica;
    return replica.group().keys().hasMessages()
        ? replica.nodes().stream()
            .filter(
                node ->
                    node.equals(self) || decide(replica, Set.of(), Optional.of(node)).isPresent())
            .toList()
        : List.of();
  }

  private Optional<Transfer> decide(
      LocalReplica replica, Set<Endpoint> lagging, Optional<Endpoint> proposed) {
    return standings
        .of(replica, damper.isLoading())
        .flatMap(group -> LeaderPolicy.decide(group, lagging, proposed));
  }

  /** Starts the transfers that the policy requires for this node's groups. Does not block. */
  void review() {
    for (Shard shard : tracked()) {
      if (shard.replica.leads()
          && NodeClock.monotonicNanos() - shard.retryNanos >= 0
          && decide(shard.replica, Set.of(), Optional.empty()).isPresent()) {
        var unused = calls.async(() -> transferUnlessBusy(shard));
      }
    }
  }

  @Override
  public CompletionStage<Done> transfer(int shard, Endpoint to) {
    return calls.async(
        () -> {
          if (!transferNow(shards.get(shard), Optional.of(to))) {
            throw new IOException("cannot transfer Raft group %d to %s".formatted(shard, to));
          }
          return Done.getInstance();
        });
  }

  /**
   * Spreads the groups that this node leads over their members, before the load balancer runs.
   * Blocks, and returns false if the caller should try again.
   */
  boolean spread() throws IOException {
    List<Shard> all = tracked();
    List<RaftMember> leaders = new ArrayList<>(); // the same on all nodes
    boolean isSpread = all.stream().noneMatch(shard -> shard.replica.members().isEmpty());
    for (int number = isSpread ? all.size() - 1 : -1; number >= 0; number--) {
      LocalReplica replica = all.get(number).replica;
      RaftMember preferred =
          Collections.min(
              replica.members(),
              Comparator.comparingInt(member -> Collections.frequency(leaders, member)));
      leaders.add(preferred);
      if (replica.leads()
          && replica.group().keys().hasMessages()
          && !preferred.node().equals(self)) {
        isSpread &=
            transferNow(all.get(number), Optional.of(preferred.node()))
                || !replica.group().isResponsive(preferred);
      }
    }
    return isSpread;
  }

  @Override
  public CompletionStage<Done> leave() {
    isLeaving = true;
    events.onLeaving();
    return CompletableFuture.allOf(
            shards.stream()
                .map(shard -> calls.async(() -> transferNow(shard, Optional.empty())))
                .toArray(CompletableFuture<?>[]::new))
        .handle((done, failure) -> Done.getInstance());
  }

  /** Waits for a transfer that is running, and then makes the one that the policy returns. */
  private boolean transferNow(Shard shard, Optional<Endpoint> proposed) throws IOException {
    shard.transferring.lock();
    try {
      return attempt(shard, proposed);
    } finally {
      shard.transferring.unlock();
    }
  }

  private boolean transferUnlessBusy(Shard shard) throws IOException {
    if (!shard.transferring.tryLock()) {
      return !shard.split.isDone() && abandonSplit(shard);
    }
    try {
      return attempt(shard, Optional.empty());
    } finally {
      shard.transferring.unlock();
    }
  }

  /**
   * Transfers leadership during the split of a Raft group if this node's disk is sick, because the
   * split may never complete here. The group's topics have already stopped. The next leader will
   * know whether the split was committed.
   */
  private boolean abandonSplit(Shard shard) throws IOException {
    Optional<Transfer> forced = confirm(shard, Optional.empty()).filter(Transfer::isForced);
    if (forced.isPresent()) {
      shard.backOff();
    }
    return forced.isPresent() && handOver(shard, forced.get());
  }

  /** Makes the transfer that the policy returns, if any. Returns whether leadership has moved. */
  private boolean attempt(Shard shard, Optional<Endpoint> proposed) throws IOException {
    Optional<Transfer> confirmed = confirm(shard, proposed);
    if (confirmed.isEmpty()) {
      return false;
    }
    Transfer transfer = confirmed.get();
    String reason = describe(transfer.reason(), shard.replica);
    int number = shard.replica.number();
    if (!resignFor(shard, () -> calls.async(() -> handOver(shard, transfer)))) {
      LOG.info("Could not transfer leadership of Raft group {} to {}", number, transfer.to());
      shard.backOff();
      return false;
    }
    LOG.info("Transferred leadership of Raft group {} to another node because {}", number, reason);
    shard.retries.set(0);
    if (EnumSet.of(Reason.CONTACTS, Reason.LATENCY).contains(transfer.reason())
        && !contacts.isStarting()) {
      damper.onShardLost();
      events.onOutranked();
    }
    return true;
  }

  private String describe(Reason reason, LocalReplica replica) {
    return switch (reason) {
      case CONDITION -> "this node cannot lead well: " + standings.ownHealthIn(replica).detail();
      case CONTACTS ->
          contacts.isStarting()
              ? "this node is still starting"
              : "that node has contact with more nodes than this one";
      case LATENCY -> "that node commits much faster than this one";
      case REPLICA_MOVE -> "its replica is moving";
      case BALANCE -> "that balances the leaders";
    };
  }

  /**
   * Asks the policy until its target has all committed entries, and has just reported its health.
   * Blocks for the target's response.
   */
  private Optional<Transfer> confirm(Shard shard, Optional<Endpoint> proposed) throws IOException {
    LocalReplica replica = shard.replica;
    ReplicaGroup group = replica.group();
    Set<Endpoint> lagging = new HashSet<>();
    Set<Endpoint> confirmed = new HashSet<>();
    Optional<Transfer> next = decide(replica, lagging, proposed);
    for (;
        next.isPresent() && !confirmed.contains(next.get().to());
        next = decide(replica, lagging, proposed)) {
      Endpoint target = next.get().to();
      if (group.isInSync(replica.member(target))) {
        var unused = statuses.fetch(List.of(target));
        confirmed.add(target);
      } else {
        lagging.add(target);
      }
    }
    // Raft rejects a transfer during a membership change. Balancing is not urgent enough to
    // interrupt a new member's catch-up either.
    return next.filter(
        transfer ->
            transfer.isForced()
                || (group.isStable() && (proposed.isEmpty() || !group.isAddingMember())));
  }

  /**
   * Asks Raft for a transfer, and steps down if a forced one fails. Blocks, and returns whether
   * another node leads. The other nodes' reports count too, because a replica with a stalled disk
   * cannot store the new term.
   */
  private boolean handOver(Shard shard, Transfer transfer) {
    ReplicaGroup group = shard.replica.group();
    RaftMember target = shard.replica.member(transfer.to());
    BooleanSupplier isReplaced =
        () -> shard.leader.filter(known -> !known.node().equals(self)).isPresent();
    CompletableFuture<Boolean> asked =
        calls.async(() -> group.transferLeadership(target)).exceptionally(failure -> false);
    await(() -> asked.isDone() || isReplaced.getAsBoolean(), Timeouts.RAFT_TRANSFER.toNanos());
    if (asked.getNow(false) || isReplaced.getAsBoolean()) {
      return true;
    } else if (transfer.isForced()) {
      LOG.info("Cannot transfer leadership of Raft group {}; stepping down", group.number());
      group.fallSilent(Duration.ofNanos(SILENT_TIMEOUTS * electionNanos));
      await(isReplaced, SILENT_TIMEOUTS * electionNanos);
    }
    return isReplaced.getAsBoolean();
  }

  private void await(BooleanSupplier condition, long timeoutNanos) {
    long begun = NodeClock.monotonicNanos();
    while (!condition.getAsBoolean()
        && !closed.isDone()
        && NodeClock.monotonicNanos() - begun < timeoutNanos) {
      NodeRuntime.current().pause(TRANSFER_POLL_NANOS);
    }
  }

  private void prepareTransfer(int group) {
    CompletableFuture<Done> none = CompletableFuture.completedFuture(Done.getInstance());
    var prepared =
        none.thenComposeAsync(
            any -> listener == null ? none : listener.prepareTransfer(group), thread);
    NodeRuntime.current().await(CompletableFuture.anyOf(prepared, closed));
  }

  /**
   * Splits a group if this node leads it, the controller has requested the split, and all members
   * are in sync. The group's topics are stopped until the outcome of the split is known. Blocks.
   */
  void trySplit(int number) throws IOException {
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
          && group.isStable()
          && !group.isAddingMember()
          && canAllLead(shard.replica)) {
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

  private boolean canAllLead(LocalReplica replica) throws IOException {
    for (RaftMember other : replica.others()) {
      if (!replica.group().isInSync(other)) {
        return false;
      }
    }
    var unused = statuses.fetch(replica.nodes());
    return standings
        .of(replica, false)
        .filter(
            group ->
                group.now().values().stream().filter(each -> each.condition().canLead()).count()
                    == group.size())
        .isPresent();
  }

  private boolean resignFor(Shard shard, Supplier<CompletableFuture<Boolean>> transfer) {
    ReplicaGroup group = shard.replica.group();
    if (condition().isFit()) {
      prepareTransfer(group.number());
    }
    boolean isDiskUnusable = condition().hasSickDisk() && !condition().canLead();
    long flushMillis = isDiskUnusable ? FLUSH_MILLIS_FAILING : Timeouts.RAFT_FLUSH.toMillis();
    NodeRuntime runtime = NodeRuntime.current();
    CompletableFuture<Done> deadline =
        runtime.completeAfter(
            Duration.ofMillis(flushMillis), new CompletableFuture<>(), Done.getInstance());
    return runtime.await(
        CompletableFuture.completedFuture(shard.rules)
            .thenComposeAsync(rules -> rules.transfer(deadline, transfer), thread)
            .exceptionally(failure -> false)
            .applyToEither(closed, Function.identity()));
  }

  /** Stops leading all groups, without waiting for the listener to stop their topics. */
  void close() {
    closed.complete(false);
    onRaftEvent();
    ownThread.shutDown();
  }
}
