package io.herald.cluster.lease;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.lease.ShardMap.Lease;
import io.herald.cluster.lease.ShardMap.Status;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.Backoff;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Leadership for a store that elects no leaders. A node leads the shards whose leases the {@link
 * ShardMap} grants to its session, for as long as that session is valid ({@link Sessions}). There
 * is no coordinator; every node runs the same loop:
 *
 * <pre>
 * read the map ─► start and stop own shards ─► propose a change, if any ─► compare-and-set
 * </pre>
 *
 * <p>A proposal removes ended sessions, updates this node's status, releases the shards that this
 * node has stopped, and grants all free leases. Reachability only influences where shards go, and
 * is not needed for safety. All state is modified on the thread of the {@link LeaseTime}.
 */
public final class LeaseLeadership implements Leadership {
  private static final Logger LOG = LoggerFactory.getLogger(LeaseLeadership.class);
  private static final double NANOS_PER_SECOND = 1e9;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  private final LeaseTable table;
  private final LeaseTime time;
  private final Endpoint self;
  private final Sessions sessions;
  private final Backoff backoff;
  private final Map<Integer, HeldLease> held = new ConcurrentHashMap<>(); // also read for metrics
  private final Set<Integer> stopping = new HashSet<>();
  private final LongAdder lost = new LongAdder();
  private final CompletableFuture<Done> joined = new CompletableFuture<>();
  private final CompletableFuture<Done> left = new CompletableFuture<>();

  private volatile List<Optional<Leader>> leaders =
      Collections.nCopies(ShardMap.SHARDS, Optional.empty());
  private volatile ShardMap map = ShardMap.empty(0);
  private volatile Status status = Status.ACTIVE;
  private Supplier<Set<Endpoint>> reachableNodes; // null until started
  private Set<Endpoint> reachable = Set.of();
  private Listener listener; // null until listen() is called
  private TransferDamper damper; // null until started
  private boolean isBalancingPostponed;
  private int failures; // consecutive failures of the loop
  private long retryAt;
  private long lostAt;
  private boolean isPolling;
  private boolean isPollDue;
  private boolean isClosed;

  /** A node's cluster address, its name, and how long its session is valid after a renewal. */
  public record LeaseHolder(Endpoint address, String name, Duration lease) {
    /**
     * Builds a session ID. {@code unique} must never repeat, and must have no slash or white space.
     */
    public String session(String unique) {
      return Sessions.id(address, lease, unique);
    }
  }

  /** {@code sessionIds} supplies a new {@link LeaseHolder#session} for each call. */
  public LeaseLeadership(
      LeaseTable table, LeaseTime time, LeaseHolder node, Supplier<String> sessionIds) {
    this.table = table;
    this.time = time;
    this.self = node.address();
    // Cap the retry delay, because each poll also checks for other nodes' expired sessions.
    this.backoff = new Backoff(POLL_INTERVAL, node.lease().dividedBy(Sessions.CHECKS_PER_LEASE));
    this.sessions = new Sessions(table, time, node.lease(), node.name(), sessionIds, this::poll);
  }

  /**
   * Starts a session and joins the nodes that use the same tables. If other nodes have already
   * joined, this node first waits until it has reached one of them, or until their sessions have
   * expired. A node that the others reject therefore never leads a shard.
   *
   * @return completes when this node has joined; never fails
   */
  public CompletionStage<Done> start(
      Supplier<Set<Endpoint>> reachableNodes, TransferDamper damper) {
    time.execute(
        () -> {
          this.reachableNodes = reachableNodes;
          this.damper = damper;
          sessions.begin();
          tick();
        });
    return joined;
  }

  /** Ends the session, so that no node waits for it to expire. All writes must have stopped. */
  public CompletionStage<Done> close() {
    return onLeaseThread(
        () -> {
          isClosed = true;
          return sessions.close();
        });
  }

  /** The cluster addresses of the nodes that have joined and whose sessions have not ended. */
  public List<Endpoint> nodes() {
    return map.nodes().keySet().stream().map(Sessions::node).distinct().toList();
  }

  @Override
  public List<Endpoint> candidates(int shard) {
    return nodes();
  }

  @Override
  public boolean spreadsEmptyShards() {
    return true;
  }

  @Override
  public boolean acceptsShards() {
    return joined.isDone() && status == Status.ACTIVE && sessions.isValid();
  }

  /** Whether this node has released all its shards because of a network partition. */
  public boolean isCutOff() {
    return status == Status.CUT_OFF && held.isEmpty();
  }

  public LeaseMetrics metrics() {
    Sessions.Session session = sessions.own();
    double secondsLeft = session == null ? 0 : session.nanosLeft() / NANOS_PER_SECOND;
    return new LeaseMetrics(held.size(), sessions.failedRenewals(), lost.sum(), secondsLeft);
  }

  @Override
  public int shards() {
    return ShardMap.SHARDS;
  }

  @Override
  public int shardOf(TopicOrPartition key) {
    return Math.floorMod(key.shardHash(), ShardMap.SHARDS);
  }

  @Override
  public Optional<Leader> leader(int shard) {
    return leaders.get(shard);
  }

  @Override
  public void listen(Listener listener) {
    time.execute(
        () -> {
          this.listener = listener;
          poll();
        });
  }

  @Override
  public CompletionStage<Done> transfer(int shard, Endpoint to) {
    return onLeaseThread(
        () -> {
          HeldLease lease = held.get(shard);
          Optional<String> target =
              map.having(Status.ACTIVE).stream()
                  .filter(session -> isReachable(session) && Sessions.node(session).equals(to))
                  .findAny();
          if (lease == null || lease.hasResigned) {
            return CompletableFuture.failedFuture(
                cannotTransfer(shard, "this node is not its leader"));
          } else if (target.isEmpty()) {
            return CompletableFuture.failedFuture(cannotTransfer(shard, to + " cannot take it"));
          }
          lease.target = target.get();
          resign(shard, lease);
          return lease.moved;
        });
  }

  private static IllegalStateException cannotTransfer(int shard, String reason) {
    return new IllegalStateException("cannot transfer shard " + shard + ": " + reason);
  }

  @Override
  public CompletionStage<Done> leave() {
    return onLeaseThread(
        () -> {
          status = Status.LEAVING;
          poll();
          return joined.isDone() ? left : CompletableFuture.completedFuture(Done.getInstance());
        });
  }

  private CompletionStage<Done> onLeaseThread(Supplier<CompletionStage<Done>> task) {
    return CompletableFuture.supplyAsync(task, time).thenCompose(stage -> stage);
  }

  private void tick() {
    if (!isClosed) {
      time.after(POLL_INTERVAL, this::tick);
      if (sessions.hasLapsed()) { // other nodes may have taken over the shards by now
        held.forEach(this::lose);
      }
      if (!isPolling) {
        poll();
      }
    }
  }

  /** Reads the shard map, one request at a time, so that an older map never follows a newer one. */
  private void poll() {
    if (isClosed || listener == null || reachableNodes == null) {
      return;
    }
    isPollDue = isPolling;
    if (!isPolling && (failures == 0 || time.nanoTime() - retryAt >= 0)) {
      request(table::shards, this::onRead);
    }
  }

  private <T> void request(Supplier<CompletionStage<T>> request, Consumer<T> next) {
    isPolling = true;
    time.send(
        request,
        (response, failure) -> {
          isPolling = false;
          if (isClosed) {
            return;
          }
          if (failure == null) {
            next.accept(response);
          } else {
            LOG.debug("Cannot read or change the shard leases; retrying", failure);
            retryAt = time.nanoTime() + backoff.exactDelay(failures++).toNanos();
            if (status == Status.LEAVING && !sessions.isValid()) {
              left.complete(Done.getInstance()); // cannot release the leases; let them expire
            }
          }
          if (isPollDue && !isPolling) {
            poll();
          }
        });
  }

  private void onRead(Optional<ShardMap> stored) {
    reachable = reachableNodes.get();
    sessions.check(stored.orElse(map).nodes().keySet(), this::isReachable);
    if (stored.isEmpty()) {
      createMap();
      return;
    }
    adopt(stored.get());
    ShardMap proposal = sessions.isValid() ? proposal() : map;
    if (proposal.equals(map)) {
      failures = 0;
    } else {
      ShardMap next = proposal.nextVersion();
      request(
          () -> table.replace(next),
          isApplied -> {
            if (isApplied) {
              adopt(next);
            } else {
              poll();
            }
          });
    }
  }

  /**
   * Stores the first shard map. Its version, from which leader epochs derive, is the current time
   * in milliseconds, so that epochs keep increasing even if an earlier map was lost.
   */
  private void createMap() {
    ShardMap first = ShardMap.empty(time.wallMillis());
    request(() -> table.create(first), done -> poll());
  }

  private ShardMap proposal() {
    String own = sessions.own().id;
    ShardMap next = map;
    for (String session : map.nodes().keySet()) {
      next = sessions.hasEnded(session) ? next.without(session) : next;
    }
    Set<String> others = next.nodes().keySet();
    if (!joined.isDone() && !others.isEmpty() && others.stream().noneMatch(this::isReachable)) {
      return next;
    }
    boolean hasJustLost =
        lost.sum() > 0 && time.nanoTime() - lostAt < Timeouts.HEARTBEAT_NEWS.toNanos();
    if (hasJustLost && !others.isEmpty() && !others.contains(own) && !damper.isSettled()) {
      return next; // rejoining now would move the lost shards straight back
    }
    for (String session : others) {
      if (isPredecessor(session)) {
        next = next.with(session, Status.LEAVING);
      }
    }
    next = next.with(own, status);
    for (Map.Entry<Integer, HeldLease> lease : held.entrySet()) {
      if (lease.getValue().hasEnded) {
        next = next.released(lease.getKey(), lease.getValue().target);
      }
    }
    return next.granted(session -> session.equals(own) || isReachable(session));
  }

  private boolean isOwn(String session) {
    Sessions.Session own = sessions.own();
    return own != null && !own.isEnded() && own.id.equals(session);
  }

  /** Whether the session is an earlier one of this node. */
  private boolean isPredecessor(String session) {
    return !isOwn(session) && Sessions.node(session).equals(self);
  }

  private boolean isReachable(String session) {
    Endpoint node = Sessions.node(session);
    return !node.equals(self) && reachable.contains(node);
  }

  private void adopt(ShardMap stored) {
    map = stored;
    updateStatus();
    updateBalancing();
    List<Optional<Leader>> before = leaders;
    leaders = map.leases().stream().map(this::leaderOf).toList();
    for (int shard = 0; shard < ShardMap.SHARDS; shard++) {
      follow(shard, map.leases().get(shard));
      if (!leaders.get(shard).equals(before.get(shard))) {
        listener.leaderChanged(shard);
      }
    }
    if (map.nodes().keySet().stream().anyMatch(this::isOwn)) {
      joined.complete(Done.getInstance());
    }
    if (status == Status.LEAVING && held.values().stream().noneMatch(each -> each.hasResigned)) {
      left.complete(Done.getInstance());
    }
  }

  /** Decides once for all shards whether to postpone balancing, so that they move together. */
  private void updateBalancing() {
    boolean isDue =
        map.leases().stream().anyMatch(lease -> isOwn(lease.session()) && isWantedElsewhere(lease));
    boolean mustWait = isDue && !damper.mayBalance();
    if (isDue && isBalancingPostponed && !mustWait) {
      LOG.info("All nodes have settled; transferring leadership of shards to balance them");
    }
    isBalancingPostponed = mustWait;
  }

  private Optional<Leader> leaderOf(Lease lease) {
    String session = lease.session();
    return session.isEmpty() || isPredecessor(session) || sessions.isPartitionedFrom(session)
        ? Optional.empty()
        : Optional.of(new Leader(Sessions.node(session), lease.epoch()));
  }

  /**
   * Updates this node's status according to which nodes it can reach. In a network partition,
   * shards should move to the larger side, where most clients can use them. If the sides are equal,
   * the side with the lowest address wins. If only the link between two nodes is cut, shards should
   * move to the nodes that reach both.
   */
  private void updateStatus() {
    if (status == Status.LEAVING || !joined.isDone()) {
      return;
    }
    List<String> near = new ArrayList<>(List.of(sessions.own().id));
    List<String> far = new ArrayList<>();
    for (String session : map.nodes().keySet()) {
      if (isReachable(session)) {
        near.add(session);
      } else if (sessions.isPartitionedFrom(session)) {
        far.add(session);
      }
    }
    boolean isCutOff =
        far.size() == near.size()
            ? Collections.min(far).compareTo(Collections.min(near)) < 0
            : far.size() > near.size();
    Status before = status;
    Status connected =
        far.stream().anyMatch(this::servesOutOfReach) ? Status.PARTLY_CONNECTED : Status.ACTIVE;
    status = isCutOff ? Status.CUT_OFF : connected;
    if (before == Status.ACTIVE && status != Status.ACTIVE) {
      damper.onShardLost();
      LOG.warn(
          "This node cannot reach {}, which still renew their leases; moving its topics and"
              + " partitions to better connected nodes until the network heals",
          far.stream().map(Sessions::node).toList());
    } else if (before != Status.ACTIVE && status == Status.ACTIVE) {
      LOG.info("This node is no longer cut off; taking topics and partitions again");
    }
  }

  /** Whether the session's node has long been unreachable from here, but still serves clients. */
  private boolean servesOutOfReach(String session) {
    return sessions.isLongPartitionedFrom(session)
        && map.nodes().get(session).compareTo(Status.CUT_OFF) < 0;
  }

  /** Starts or stops a shard on this node, as its lease requires. */
  private void follow(int shard, Lease lease) {
    boolean isOwn = isOwn(lease.session());
    HeldLease current = held.get(shard);
    if (current != null && !(isOwn && current.epoch == lease.epoch())) {
      drop(shard, current, isOwn);
      current = null;
    }
    if (!isOwn || (current != null && current.hasResigned)) {
      return;
    }
    boolean mustMove =
        map.hasSuccessor(lease.session(), status)
            || (isWantedElsewhere(lease) && (current == null || !isBalancingPostponed));
    if (current != null) {
      if (mustMove) {
        resign(shard, current);
      }
    } else if (mustMove || status == Status.LEAVING) { // give up without starting the shard
      HeldLease unwanted = new HeldLease(sessions.own(), lease.epoch());
      unwanted.hasResigned = true;
      unwanted.end();
      held.put(shard, unwanted);
    } else if (sessions.isValid() && !stopping.contains(shard)) {
      HeldLease granted = new HeldLease(sessions.own(), lease.epoch());
      held.put(shard, granted);
      listener.elected(shard, granted);
    }
  }

  private boolean isWantedElsewhere(Lease lease) {
    return !lease.preferred().equals(lease.session()) && isReachable(lease.preferred());
  }

  /** Forgets a lease that was released, or revoked together with its session. */
  private void drop(int shard, HeldLease lease, boolean isGrantedAgain) {
    held.remove(shard);
    lose(shard, lease);
    if (isGrantedAgain) {
      lease.moved.completeExceptionally(cannotTransfer(shard, "no other node has taken it"));
    } else {
      lease.moved.complete(Done.getInstance());
    }
  }

  private void lose(int shard, HeldLease lease) {
    lease.end();
    if (!lease.hasResigned) {
      lost.increment();
      lostAt = time.nanoTime();
      damper.onShardLost();
      resign(shard, lease);
    }
  }

  /** Stops a shard's topics and partitions. The next poll after that releases the lease. */
  private void resign(int shard, HeldLease lease) {
    lease.hasResigned = true;
    stopping.add(shard);
    time.after(Timeouts.LEASE_FLUSH, lease::end);
    time.send(
        () -> listener.resigned(shard),
        (done, never) -> {
          stopping.remove(shard);
          lease.end();
          poll();
        });
  }

  /** A leader epoch that lasts as long as the node's session, unless it is ended earlier. */
  private static final class HeldLease implements LeaderEpoch {
    private final Sessions.Session session;
    private final long epoch;
    private final CompletableFuture<Done> moved = new CompletableFuture<>();
    private volatile boolean hasEnded;
    private boolean hasResigned;
    private String target; // the session to transfer the shard to; null if any will do

    HeldLease(Sessions.Session session, long epoch) {
      this.session = session;
      this.epoch = epoch;
    }

    void end() {
      hasEnded = true;
    }

    @Override
    public long epoch() {
      return epoch;
    }

    @Override
    public boolean isValid() {
      return !hasEnded && session.isValid();
    }
  }
}
