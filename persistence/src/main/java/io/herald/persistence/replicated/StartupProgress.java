package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.raft.PeerCalls;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * Tracks this node's progress in joining its Raft groups at startup. Reads no clock: callers pass
 * monotonic nanoseconds. Only one thread may report on the groups and the balancing; the other
 * methods are thread-safe.
 *
 * <pre>
 * started ──► joining ──► placed ──► admitted ── the groups have leaders ──► balancing ──► complete
 *                └──► failed
 * </pre>
 */
final class StartupProgress {

  /** After this many failure detection timeouts, startup stops waiting for a leaderless group. */
  static final int LEADERS_LATE = 10;

  /** A node that cannot transfer leadership within this time starts anyway. */
  static final long BALANCING_NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

  /**
   * How long a node waits to be contacted by a running cluster before it bootstraps a new one. A
   * running node may first have to wait for its previous status request to this node to time out.
   */
  private static final Duration LISTENING = Timeouts.RAFT_CALL;

  /** The wait before bootstrapping if seeds have DNS names, whose changes take time to spread. */
  private static final Duration LISTENING_WITH_DNS = Duration.ofSeconds(15);

  /**
   * This node's view of one Raft group.
   *
   * @param hasPlace whether the group has a leader and more than one member
   * @param isJoined whether this node is a member, or need not be one
   * @param canWait whether this node may start without the group
   */
  record Group(boolean hasPlace, boolean isJoined, boolean canWait) {}

  /** The cluster that this node is waiting to join. */
  record Awaited(Optional<String> id, ClusterLayout layout) {}

  private final long lateNanos;
  private final CompletableFuture<Done> started = new CompletableFuture<>();
  private final CompletableFuture<Done> placed = new CompletableFuture<>();
  private final CompletableFuture<Done> balanced = new CompletableFuture<>();
  private OptionalLong listeningSinceNanos = OptionalLong.empty();
  private volatile boolean mayJoin;
  private volatile Awaited awaited = new Awaited(Optional.empty(), ClusterLayout.NONE);
  private volatile String obstacle = "Waiting for the other nodes";
  private volatile boolean isAdmitted;
  private volatile boolean hasLeaders;
  private OptionalLong firstLedNanos = OptionalLong.empty(); // when any group first had a leader
  private OptionalLong balancingSinceNanos = OptionalLong.empty();

  StartupProgress(Duration failureAfter) {
    this.lateNanos = LEADERS_LATE * failureAfter.toNanos();
  }

  /** Records that this node has checked its data, and that Raft runs. */
  void onStarted() {
    started.complete(Done.getInstance());
  }

  boolean hasStarted() {
    return started.isDone();
  }

  CompletionStage<Done> whenStarted() {
    return started;
  }

  void allowJoining() {
    mayJoin = true;
  }

  boolean mayJoin() {
    return mayJoin;
  }

  Awaited awaited() {
    return awaited;
  }

  void awaited(Awaited cluster) {
    awaited = cluster;
  }

  /** What the startup is waiting for, as a sentence for the operator. */
  String obstacle(PeerCalls links) {
    return obstacle
        + links.misdirected().map(wrong -> ". DNS may be out of date: " + wrong).orElse("");
  }

  void obstacle(String sentence) {
    obstacle = sentence;
  }

  /**
   * Whether this node may bootstrap a cluster. {@code isAble} must have been true continuously for
   * a waiting period, during which an existing cluster would have contacted one of the seeds.
   */
  boolean mayBootstrap(boolean isAble, List<Endpoint> seeds, long nanos) {
    boolean hasNames =
        seeds.stream().anyMatch(seed -> !seed.host().matches("[0-9.]+|.*:.*|localhost"));
    long since = listeningSinceNanos.orElse(nanos);
    listeningSinceNanos = isAble ? OptionalLong.of(since) : OptionalLong.empty();
    return isAble && nanos - since >= (hasNames ? LISTENING_WITH_DNS : LISTENING).toNanos();
  }

  /**
   * Records this node's progress in each group, in order of group number. Returns whether the node
   * has joined all the groups that it needs to start.
   */
  boolean onGroups(List<Group> groups, long nanos) {
    if (firstLedNanos.isEmpty() || groups.stream().noneMatch(Group::hasPlace)) {
      firstLedNanos = OptionalLong.of(nanos);
    }
    boolean isLate = nanos - firstLedNanos.getAsLong() > lateNanos;
    List<Group> needed = // stop waiting for groups that may never have a leader again
        groups.stream().filter(group -> !isLate || !group.canWait()).toList();
    if (needed.isEmpty() || !needed.stream().allMatch(Group::hasPlace)) {
      return false;
    }
    placed.complete(Done.getInstance());
    return needed.stream().allMatch(Group::isJoined);
  }

  void admit() {
    isAdmitted = true;
  }

  /**
   * Fails the startup, unless this node has already found a leader for each group that it needs.
   */
  void fail(String reason) {
    placed.completeExceptionally(new IllegalStateException(reason));
  }

  void onLeadersElected() {
    hasLeaders = true;
  }

  void onBalancing(boolean isBalanced, long nanos) {
    long since = balancingSinceNanos.orElse(nanos);
    balancingSinceNanos = OptionalLong.of(since);
    if (isBalanced || nanos - since > BALANCING_NANOS_MAX) {
      balanced.complete(Done.getInstance());
    }
  }

  boolean isJoining() {
    return !placed.isDone();
  }

  boolean hasFailed() {
    return placed.isCompletedExceptionally();
  }

  boolean isAdmitted() {
    return isAdmitted;
  }

  boolean isBalancing() {
    return isAdmitted && hasLeaders && !isComplete();
  }

  boolean isComplete() {
    return balanced.isDone();
  }

  CompletionStage<Done> whenComplete() {
    return placed.thenCompose(done -> balanced);
  }
}
