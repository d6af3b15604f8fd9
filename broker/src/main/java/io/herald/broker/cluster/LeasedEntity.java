package io.herald.broker.cluster;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import io.herald.broker.keeper.LeaseLostException;
import io.herald.broker.stats.LogLimit;
import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.lease.Leases;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a child actor only while this node holds the lease of the entity. Earlier commands wait. If
 * the child fails or the lease is lost, the child is started again as soon as this node holds the
 * lease. If the child stops by itself, so does the entity.
 *
 * <pre>
 * acquiring ──► running ──► leaving ──► (lease given back)
 *     ▲            │ child failed, lease lost
 *     └────────────┘
 * </pre>
 *
 * <p>The lease keeper logs leases that are lost permanently, and Akka logs other failures of a
 * child.
 */
final class LeasedEntity<C> extends AbstractOnMessageBehavior<Object> {
  private static final Logger LOG = LoggerFactory.getLogger(LeasedEntity.class);
  private static final LogLimit EXPIRED_LOG = new LogLimit(Duration.ofSeconds(10)); // all at once
  private static final int WAITING_MAX = 10_000;

  /**
   * Time after which a child that does not stop by itself is stopped; longer than any normal write.
   */
  private static final Duration LEAVING_MAX = Duration.ofSeconds(15);

  /** How often a child that leaves is checked for a lease that has run out meanwhile. */
  private static final Duration LEASE_CHECK = Duration.ofMillis(250);

  private record Acquired(Ownership ownership) {}

  private record Lost(Ownership ownership) {}

  private enum Retry {
    INSTANCE
  }

  private enum LeavingTooLong {
    INSTANCE
  }

  private final Leases leases;
  private final String key;
  private final ActorRef<ClusterSharding.ShardCommand> shard;
  private final Function<Ownership, Behavior<C>> work;
  private final C leave;
  private final Queue<C> waiting = new ArrayDeque<>();
  private final AtomicBoolean hasStopped = new AtomicBoolean();

  /** The lease to release. Set by the thread that acquired it, before this actor is informed. */
  private final AtomicReference<Ownership> owned = new AtomicReference<>();

  private final Backoff backoff = new Backoff(new SplittableRandom());

  private CompletionStage<Ownership> acquiring;
  private ActorRef<C> child;
  private boolean isLeaving;
  private boolean isOverflowing;
  private boolean isEnding; // a child whose lease is lost

  private LeasedEntity(
      ActorContext<Object> context,
      Leases leases,
      String key,
      ActorRef<ClusterSharding.ShardCommand> shard,
      Function<Ownership, Behavior<C>> work,
      C leave) {
    super(context);
    context.setLoggerName(LeasedEntity.class);
    this.leases = leases;
    this.key = key;
    this.shard = shard;
    this.work = work;
    this.leave = leave;
    acquire();
  }

  /**
   * Creates an entity.
   *
   * @param key name of the lease
   * @param work creates the child; if the child stops by itself, so does the entity
   * @param leave command that tells entity and child to stop, because another node takes over
   */
  static <C> Behavior<C> create(
      Leases leases,
      String key,
      ActorRef<ClusterSharding.ShardCommand> shard,
      Function<Ownership, Behavior<C>> work,
      C leave) {
    return Behaviors.<Object>setup(
            context -> new LeasedEntity<>(context, leases, key, shard, work, leave))
        .narrow();
  }

  @Override
  public Behavior<Object> onSignal(Signal signal) {
    if (signal instanceof ChildFailed failed) {
      return onChildFailed(failed.cause());
    } else if (signal instanceof Terminated) {
      return onChildStopped();
    } else if (signal == PostStop.instance()) {
      hasStopped.set(true);
      acquiring.toCompletableFuture().cancel(false);
      release();
    }
    return Behaviors.unhandled();
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message instanceof Acquired acquired) {
      startChild(acquired.ownership());
    } else if (message instanceof Lost lost) {
      onLost(lost.ownership());
    } else if (message == Retry.INSTANCE) {
      acquire();
    } else if (message == LeavingTooLong.INSTANCE) {
      LOG.warn(
          "{} did not stop within {} s when it moved to another node; stopping it now",
          key,
          LEAVING_MAX.toSeconds());
      return Behaviors.stopped();
    } else if (message.equals(leave)) {
      return onLeave();
    } else {
      onCommand(message);
    }
    return this;
  }

  /** The cast is safe, because sharding delivers only commands of the entity's type. */
  @SuppressWarnings("unchecked")
  private void onCommand(Object command) {
    if (child != null) {
      child.tell((C) command);
    } else if (waiting.size() < WAITING_MAX) {
      waiting.add((C) command);
    } else if (!isOverflowing) {
      isOverflowing = true;
      LOG.warn(
          "{}: this node does not hold its lease yet and {} commands are waiting; dropping further"
              + " commands, which their senders will retry",
          key,
          WAITING_MAX);
    }
  }

  private void acquire() {
    ActorRef<Object> self = getContext().getSelf();
    acquiring = leases.acquire(key);
    acquiring.thenAccept(
        ownership -> {
          owned.set(ownership);
          self.tell(new Acquired(ownership));
          ownership.whenLost(() -> self.tell(new Lost(ownership)));
          if (hasStopped.get()) {
            release(); // this actor has stopped already
          }
        });
  }

  private void startChild(Ownership ownership) {
    backoff.begun(System.nanoTime());
    child =
        getContext()
            .spawnAnonymous(
                LeaseLostException.expectedBy(work.apply(ownership)),
                DispatcherSelector.sameAsParent());
    getContext().watch(child);
    isOverflowing = false;
    while (!waiting.isEmpty()) {
      child.tell(waiting.remove());
    }
    if (isLeaving) {
      child.tell(leave);
    }
  }

  /** Without a valid lease, nothing that the child could still store would count. */
  private Behavior<Object> onLeave() {
    if (child == null || !owned.get().isValid()) {
      return Behaviors.stopped();
    }
    if (!isLeaving) {
      isLeaving = true;
      child.tell(leave);
      getContext().scheduleOnce(LEAVING_MAX, getContext().getSelf(), LeavingTooLong.INSTANCE);
    }
    getContext().scheduleOnce(LEASE_CHECK, getContext().getSelf(), leave);
    return this;
  }

  /**
   * Restarts the child, because an idle one would not notice the loss and its clients would wait
   * for ever.
   */
  private void onLost(Ownership lost) {
    if (child != null && !isLeaving && owned.compareAndSet(lost, null)) {
      isEnding = true;
      getContext().stop(child);
      child = null;
    }
  }

  private Behavior<Object> onChildFailed(Throwable cause) {
    String ending =
        cause instanceof LeaseLostException ? EXPIRED_LOG.suffix(System.nanoTime()) : null;
    if (ending != null) {
      LOG.warn(
          "Restarting {} from the store because this node could not renew its lease in time."
              + " In-flight messages will be redelivered{}",
          key,
          ending);
    }
    return onChildEnded();
  }

  private Behavior<Object> onChildStopped() {
    if (isEnding) {
      return onChildEnded();
    }
    child = null;
    if (isLeaving) {
      return Behaviors.stopped();
    }
    isLeaving = true;
    shard.tell(new ClusterSharding.Passivate<>(getContext().getSelf()));
    return this;
  }

  private Behavior<Object> onChildEnded() {
    child = null;
    isEnding = false;
    if (isLeaving) {
      return Behaviors.stopped();
    }
    Duration wait = backoff.failed(System.nanoTime());
    getContext().scheduleOnce(wait, getContext().getSelf(), Retry.INSTANCE);
    return this;
  }

  private void release() {
    Ownership ownership = owned.getAndSet(null);
    if (ownership == null) {
      return;
    }
    leases
        .release(key, ownership)
        .whenComplete(
            (Done done, Throwable failure) -> {
              if (failure != null) {
                LOG.warn(
                    "cannot release the lease of {}: {}; it will expire by itself",
                    key,
                    failure.getMessage());
              }
            });
  }

  /**
   * Calculates retry delays: doubled after each failure up to a few seconds, plus up to half at
   * random, so that many retries do not coincide. Starts over after a long enough success.
   */
  static final class Backoff {
    private static final long FIRST_MILLIS = 500;
    private static final long LONGEST_MILLIS = 8_000;
    private static final long RESET_AFTER_NANOS = Duration.ofSeconds(20).toNanos();

    private final SplittableRandom random;
    private long nextMillis = FIRST_MILLIS;
    private long begunAt;

    Backoff(SplittableRandom random) {
      this.random = random;
    }

    /** Notes the start of an attempt, by {@link System#nanoTime}. */
    void begun(long now) {
      begunAt = now;
    }

    /** Notes a failure and returns the delay before the next attempt. */
    Duration failed(long now) {
      if (now - begunAt >= RESET_AFTER_NANOS) {
        nextMillis = FIRST_MILLIS;
      }
      long millis = nextMillis + random.nextLong(nextMillis / 2);
      nextMillis = Math.min(LONGEST_MILLIS, nextMillis * 2);
      return Duration.ofMillis(millis);
    }
  }
}
