package io.herald.apps.cluster;

import akka.actor.ActorSystem;
import akka.actor.ClassicActorSystemProvider;
import akka.actor.ExtendedActorSystem;
import akka.actor.setup.Setup;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.UniqueAddress;
import akka.coordination.lease.LeaseSettings;
import akka.coordination.lease.javadsl.Lease;
import akka.coordination.lease.javadsl.LeaseProvider;
import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.lease.TableLeases;
import java.time.Duration;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Decides which side of a split cluster survives: the one that takes this lease in the store that
 * all nodes share. Akka's split brain resolver asks for it when members have been unreachable for
 * {@code --cluster-stable-after}, and releases it a while later.
 */
public final class ClusterLease extends Lease {
  /** The configuration that names this class. */
  static final String PATH = "herald.cluster-lease";

  /** What the split brain resolver calls it. */
  static final String NAME = "herald-akka-sbr";

  /** How long a node may take from the decision to begin a cluster until it serves. */
  private static final Duration BEGINNING_MAX = Duration.ofSeconds(30);

  /** How long nodes of one side may take to agree on who can be reached. */
  private static final long AGREEMENT_NANOS = TimeUnit.SECONDS.toNanos(3);

  private static final Executor SOON =
      CompletableFuture.delayedExecutor(200, TimeUnit.MILLISECONDS);

  /** Partitions are owned by keys that begin with a topic's name, which is never empty. */
  private static final String KEY_PREFIX = "|";

  private final ActorSystem system;
  private final LeaseSettings settings;
  private final TableLeases leases;
  private final Duration timeout;
  private final Duration kept;
  private volatile Optional<Ownership> held = Optional.empty();
  private volatile long takenNanos;

  /** For Akka, which creates it by the name of its class. */
  public ClusterLease(LeaseSettings settings, ExtendedActorSystem system) {
    this.system = system;
    this.settings = settings;
    this.leases = Leases.of(system).leases;
    this.timeout = settings.leaseConfig().getDuration("acquire-timeout");
    this.kept = settings.leaseConfig().getDuration("kept");
  }

  /** Hands the store's leases to the ActorSystem. */
  public static final class Leases extends Setup {
    private final TableLeases leases;
    private final CompletionStage<?> formerEnded;

    /**
     * {@code formerEnded} completes when the lease session of this node's previous process has
     * ended.
     */
    public Leases(TableLeases leases, CompletionStage<?> formerEnded) {
      this.leases = leases;
      this.formerEnded = formerEnded;
    }

    static Leases of(ActorSystem system) {
      return system
          .settings()
          .setup()
          .get(Leases.class)
          .orElseThrow(() -> new IllegalStateException("the store of this node has no leases"));
    }

    /** Whether the node with this address may begin a cluster now. At most one may at a time. */
    CompletionStage<Boolean> claimBeginning(String endpoint) {
      return leases.claim(KEY_PREFIX + "beginning", endpoint, BEGINNING_MAX);
    }

    /** Withdraws {@link #claimBeginning}. */
    void unclaimBeginning() {
      leases.unclaim();
    }

    /** Addresses of the nodes that serve from the same store, reachable or not. */
    CompletionStage<SortedSet<String>> others() {
      return formerEnded
          .handle((ended, failure) -> leases.others())
          .thenCompose(sessions -> sessions)
          .thenApply(
              sessions ->
                  sessions.stream()
                      .map(ClusterLease::endpoint)
                      .collect(Collectors.toCollection(TreeSet::new)));
    }
  }

  /**
   * Removes an unreachable node at once, if this side is the one that survives. Without the lease,
   * the other side could take it as soon as it reaches the store again, and both would continue.
   *
   * @param isStillLost asked when the lease has been taken, which may take seconds
   * @return whether the node has been removed; not if it can be reached again
   */
  static CompletionStage<Boolean> remove(
      akka.actor.typed.ActorSystem<?> system, Member node, BooleanSupplier isStillLost) {
    Cluster cluster = Cluster.get(system);
    var lease =
        (ClusterLease)
            LeaseProvider.get(system).getLease(NAME, PATH, cluster.selfAddress().hostPort());
    return lease
        .acquire()
        .thenApply(
            isTaken -> {
              if (isTaken) {
                system
                    .scheduler()
                    .scheduleOnce(lease.kept, lease::release, system.executionContext());
              }
              boolean isDue =
                  isTaken
                      && cluster.state().getUnreachable().contains(node)
                      && isStillLost.getAsBoolean();
              if (isDue) {
                cluster.down(node.address());
              }
              return isDue;
            });
  }

  /**
   * Ends the session of a dead or removed node, so that no node waits for it to expire. Only for a
   * store that refuses what former owners write.
   */
  static void endSession(ClassicActorSystemProvider system, Member node) {
    String ending = ending(node.uniqueAddress());
    Leases.of(system.classicSystem()).leases.endOthers(session -> session.endsWith(ending));
  }

  @Override
  public LeaseSettings getSettings() {
    return settings;
  }

  /**
   * Completes with false if the other side has the lease, or if the store does not answer for long:
   * then the nodes of this side end.
   *
   * <p>Each side has one node that asks, and this may be another one than last time. It takes the
   * lease from a node on its side. Therefore the one that has the lease must always ask the store
   * whether it still does.
   */
  @Override
  public CompletionStage<Boolean> acquire() {
    return acquire(System.nanoTime() + AGREEMENT_NANOS);
  }

  private CompletableFuture<Boolean> acquire(long agreedAtNanos) {
    AtomicBoolean isUnclear = new AtomicBoolean();
    return leases
        .acquireUnlessHeld(key(), session -> isOnThisSide(session, isUnclear))
        .toCompletableFuture()
        .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
        .handle(
            (ownership, refusal) -> {
              takenNanos = System.nanoTime();
              held = Optional.ofNullable(ownership);
              return ownership != null;
            })
        .thenCompose(
            isTaken ->
                !isTaken && isUnclear.get() && System.nanoTime() < agreedAtNanos
                    ? CompletableFuture.runAsync(() -> {}, SOON)
                        .thenCompose(pause -> acquire(agreedAtNanos))
                    : CompletableFuture.completedFuture(isTaken));
  }

  /**
   * Nodes of one side agree on who can be reached. That a node can be reached is not enough: it may
   * have removed this one while it could not. Then it ignores this node's gossip.
   *
   * @param isUnclear is set if it can be reached, and may only not have heard the latest yet
   */
  private boolean isOnThisSide(String session, AtomicBoolean isUnclear) {
    ClusterEvent.CurrentClusterState seen = Cluster.get(system).state();
    for (Member member : seen.getMembers()) {
      if (session.endsWith(ending(member.uniqueAddress()))) {
        boolean agrees = seen.getSeenBy().contains(member.address());
        isUnclear.set(!agrees && !seen.getUnreachable().contains(member));
        return agrees;
      }
    }
    return false;
  }

  /** A name for the session of a node, which ends with the node's unique address. */
  public static String session(ClassicActorSystemProvider system) {
    return UUID.randomUUID() + ending(Cluster.get(system).selfUniqueAddress());
  }

  /** The address in the name of a session, {@code host:port}. */
  private static String endpoint(String session) {
    return session.substring(session.lastIndexOf('@') + 1, session.lastIndexOf('#'));
  }

  private static String ending(UniqueAddress node) {
    return "@" + node.address().hostPort() + "#" + node.longUid();
  }

  @Override
  public CompletionStage<Boolean> acquire(Consumer<Optional<Throwable>> whenLost) {
    return acquire()
        .thenApply(
            isTaken -> {
              held.ifPresent(
                  ownership -> ownership.whenLost(() -> whenLost.accept(Optional.empty())));
              return isTaken;
            });
  }

  /** Keeps the lease if it was acquired for another removal since. */
  @Override
  public CompletionStage<Boolean> release() {
    if (System.nanoTime() - takenNanos < kept.toNanos()) {
      return CompletableFuture.completedFuture(false);
    }
    Optional<Ownership> released = held;
    held = Optional.empty();
    return released
        .map(ownership -> leases.release(key(), ownership).thenApply(done -> true))
        .orElseGet(() -> CompletableFuture.completedFuture(true));
  }

  /**
   * Always false, so that Akka asks for the lease again whenever it removes members, and keeps it
   * from then on. If it were told that it still has the lease from the last time, it would give it
   * back too early: a node that was suspended meanwhile could take it when it wakes, remove all the
   * others, and continue alone.
   */
  @Override
  public boolean checkLease() {
    return false;
  }

  private String key() {
    return KEY_PREFIX + settings.leaseName();
  }
}
