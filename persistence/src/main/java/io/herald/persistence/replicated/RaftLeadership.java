package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.config.DaemonThread;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.KnownLeader;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LocalReplica;
import io.herald.persistence.replicated.raft.RemoteReplica.Fitness;
import io.herald.persistence.replicated.raft.ReplicaGroup;
import io.herald.persistence.replicated.raft.transport.RaftConnections;
import io.herald.protocol.retry.Backoff;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The leadership of the replicated store: a shard is a Raft group, and an epoch is its term. One
 * thread, which never blocks, runs the {@link LeaderRules} of all groups. If the local replica does
 * not know a group's leader, or there is none, this node polls the other nodes for it.
 *
 * <p>Every voluntary transfer goes through this class. It restarts the group's topics even if it
 * fails, so the target is checked first.
 */
final class RaftLeadership implements Leadership {
  private static final Logger LOG = LoggerFactory.getLogger(RaftLeadership.class);
  private static final long POLL_MILLIS = 250;

  /** How long topics may flush their cursors before a transfer. */
  private static final long FLUSH_MILLIS = 2000;

  /** The same if the disk is failing, in which case the flush may never complete. */
  private static final long FLUSH_MILLIS_FAILING = 100;

  /** The pause after a failed transfer. */
  private static final Backoff BACKOFF = new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(2));

  private final Endpoint self;
  private final RaftConnections connections;
  private final Supplier<List<Endpoint>> others;
  private final Function<Endpoint, Optional<NodeStatus>> ask;
  private final List<Shard> shards = new CopyOnWriteArrayList<>();
  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(
          1, new DaemonThread("herald-replica-leader"), new ThreadPoolExecutor.DiscardPolicy());
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
  private final Set<Endpoint> silent = ConcurrentHashMap.newKeySet(); // at their last poll
  private volatile TransferDamper damper = TransferDamper.detached();

  // Confined to the thread.
  private final Map<Endpoint, Map<Integer, KnownLeader>> reports = new HashMap<>();
  private final Set<Endpoint> asked = new HashSet<>();
  private Listener listener; // null until there is one

  private final class Shard {
    final LocalReplica replica;
    final LeaderRules rules;
    volatile Optional<KnownLeader> local = Optional.empty();
    volatile Optional<Leader> leader = Optional.empty();
    long highestEpoch;

    /** Held during a transfer; guards the backoff. */
    final ReentrantLock transferring = new ReentrantLock();

    int retries;
    long retryNanos = System.nanoTime();

    Shard(LocalReplica replica) {
      this.replica = replica;
      this.rules = new LeaderRules(replica.number(), replica.group().queue(), thread);
    }
  }

  /**
   * Creates an instance without shards.
   *
   * @param others supplies the other replica nodes
   * @param ask polls a node of this cluster; blocks, and returns empty if it does not respond
   */
  RaftLeadership(
      Endpoint self,
      RaftConnections connections,
      Supplier<List<Endpoint>> others,
      Function<Endpoint, Optional<NodeStatus>> ask) {
    this.self = self;
    this.connections = connections;
    this.others = others;
    this.ask = ask;
  }

  TransferDamper damper() {
    return damper;
  }

  void damper(TransferDamper ofNode) {
    damper = ofNode;
  }

  /** Starts to track the groups, once Raft has started. */
  void start(List<LocalReplica> groups) {
    shards.addAll(groups.stream().map(Shard::new).toList());
    thread.execute(() -> shards.forEach(shard -> shard.rules.listen(listener)));
    Replicas.repeat(thread, 0, POLL_MILLIS, this::poll);
  }

  @Override
  public int shards() {
    return shards.size();
  }

  @Override
  public int shardOf(TopicOrPartition key) {
    return Placement.groupOf(key.shardHash(), shards.size());
  }

  @Override
  public Optional<Leader> leader(int shard) {
    return shards.get(shard).leader;
  }

  @Override
  public void listen(Listener only) {
    thread.execute(
        () -> {
          listener = only;
          shards.forEach(shard -> shard.rules.listen(only));
        });
  }

  /** The leaders that this node's replicas follow or are, by group. */
  Map<Integer, KnownLeader> localLeaders() {
    Map<Integer, KnownLeader> all = new HashMap<>();
    shards.forEach(shard -> shard.local.ifPresent(known -> all.put(shard.replica.number(), known)));
    return all;
  }

  /** The nodes that did not respond when they were last asked for a leader. */
  List<Endpoint> silentNodes() {
    return others.get().stream().filter(silent::contains).toList();
  }

  /** Reports that the leader or the role of a local replica may have changed. Does not block. */
  void onRaftEvent() {
    thread.execute(this::refresh);
  }

  private void refresh() {
    for (Shard shard : shards) {
      ReplicaGroup group = shard.replica.group();
      boolean isRunning = shard.replica.machine().isPresent() && !closed.isDone();
      if (shard.rules.update(isRunning ? group.leadingTerm() : 0)) {
        damper.onShardLost();
      }
      shard.local = isRunning ? group.knownLeader() : Optional.empty();
      Stream<KnownLeader> reported =
          reports.values().stream()
              .map(report -> report.get(group.number()))
              .filter(Objects::nonNull)
              .filter(known -> !known.member().node().equals(self));
      Optional<Leader> newest =
          Stream.concat(shard.local.stream(), reported)
              .filter(known -> known.term() >= shard.highestEpoch)
              .max(Comparator.comparingLong(KnownLeader::term))
              .map(known -> new Leader(known.member().node(), known.term()));
      if (!newest.equals(shard.leader)) {
        shard.leader = newest;
        shard.highestEpoch = newest.map(Leader::epoch).orElse(shard.highestEpoch);
        if (listener != null) {
          listener.leaderChanged(group.number());
        }
      }
    }
  }

  /**
   * Asks each node separately, so that a silent one delays nothing. A replica with a stalled disk
   * cannot store the next term, so it may not see the result of an election either.
   */
  private void poll() {
    refresh(); // Ratis does not report that a follower has lost its leader
    if (shards.stream().noneMatch(any -> any.local.isEmpty() || any.replica.group().hasBadDisk())) {
      reports.clear();
      silent.clear();
      return;
    }
    List<Endpoint> nodes = others.get();
    reports.keySet().retainAll(nodes);
    for (Endpoint node : nodes) {
      if (asked.add(node)) {
        var unused =
            connections
                .async(() -> ask.apply(node))
                .exceptionally(failure -> Optional.empty())
                .thenAcceptAsync(status -> onReport(node, status), thread);
      }
    }
  }

  private void onReport(Endpoint node, Optional<NodeStatus> status) {
    asked.remove(node);
    var unused = status.isEmpty() ? silent.add(node) : silent.remove(node);
    reports.put(node, status.map(NodeStatus::leaders).orElse(Map.of()));
    refresh();
  }

  @Override
  public CompletionStage<Done> transfer(int shard, Endpoint to) {
    Shard moved = shards.get(shard);
    return connections.async(
        () -> {
          if (!transferNow(moved, List.of(moved.replica.member(to)), false)) {
            throw new IOException("cannot transfer Raft group %d to %s".formatted(shard, to));
          }
          return Done.getInstance();
        });
  }

  @Override
  public CompletionStage<Done> leave() {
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
   * @param acceptsSlow whether to fall back to a target with a slow disk
   * @param reason completes "because", for the log
   * @return whether leadership has moved
   */
  boolean tryTransfer(int group, List<RaftMember> targets, boolean acceptsSlow, String reason) {
    Shard shard = shards.get(group);
    if (!shard.transferring.tryLock()) {
      return false;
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

  private boolean attempt(Shard shard, List<RaftMember> targets, boolean acceptsSlow) {
    ReplicaGroup group = shard.replica.group();
    Optional<RaftMember> target = group.successor(targets, Fitness.FIT);
    if (target.isEmpty() && acceptsSlow) {
      target = group.successor(targets, Fitness.SLOW);
    }
    if (target.isEmpty()) {
      return false;
    }
    boolean hasMoved = resignFor(shard, target.get());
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

  private boolean resignFor(Shard shard, RaftMember target) {
    ReplicaGroup group = shard.replica.group();
    if (group.fitness() == Fitness.FIT) {
      prepareTransfer(group.number());
    }
    long flushMillis = group.isDiskFailing() ? FLUSH_MILLIS_FAILING : FLUSH_MILLIS;
    var deadline =
        new CompletableFuture<Done>()
            .completeOnTimeout(Done.getInstance(), flushMillis, TimeUnit.MILLISECONDS);
    Supplier<CompletableFuture<Boolean>> transfer =
        () -> connections.async(() -> group.transferLeadership(target));
    return CompletableFuture.completedFuture(shard.rules)
        .thenComposeAsync(rules -> rules.transfer(deadline, transfer), thread)
        .exceptionally(failure -> false)
        .applyToEither(closed, Function.identity())
        .join();
  }

  /** Ends all ownerships, without waiting for the listener. */
  void close() {
    closed.complete(false);
    onRaftEvent();
    thread.shutdown();
  }
}
