package io.herald.cluster.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.routing.ShardHost.Request;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Sends this node's routing requests for topics and partitions to the leaders of their shards, and
 * retries each request until it is withdrawn. One {@link LocatorQueue} per shard throttles the
 * requests. Replies go directly to the requesting actor. Nothing is persisted.
 */
public final class Locator extends AbstractOnMessageBehavior<Locator.Command> {
  public sealed interface Command {}

  /**
   * Cancels the {@code withdrawn} routing requests and adds the {@code wanted} ones. Requests are
   * retried, so they must be idempotent.
   *
   * @param isUrgent whether a client is waiting; also raises the priority of a known request
   */
  public record Update(List<Request> withdrawn, List<Request> wanted, boolean isUrgent)
      implements Command {}

  /** The shard has a new leader or has split, so the requests sent to it may have been lost. */
  public record LeaderChanged(int shard) implements Command {}

  private record Accepted(ShardHost.Accepted batch) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  /** Maximum number of concurrent background requests, divided among the shards. */
  private static final int CONCURRENCY_MAX = 48;

  private static final int CONCURRENCY_PER_SHARD_MIN = 2;

  private final TimerScheduler<Command> timers;
  private final Leadership leadership;
  private final ActorRef<ShardHost.Command> host;
  private final Set<Integer> silentShards;
  private final ActorRef<ShardHost.Accepted> replies;
  private final Map<Integer, LocatorQueue> queues = new HashMap<>(); // by shard

  /** The queue that each request is in. After a shard split, its key may map to another queue. */
  private final Map<Request, LocatorQueue> placed = new HashMap<>();

  private Locator(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      Leadership leadership,
      ActorRef<ShardHost.Command> host,
      Set<Integer> silentShards) {
    super(context);
    this.silentShards = silentShards;
    silentShards.clear(); // may have stale entries if this actor has restarted
    this.timers = timers;
    this.leadership = leadership;
    this.host = host;
    this.replies = context.messageAdapter(ShardHost.Accepted.class, Accepted::new);
  }

  /** {@code silentShards} is a thread-safe set, to which the actor adds unresponsive shards. */
  public static Behavior<Command> create(
      Leadership leadership, ActorRef<ShardHost.Command> host, Set<Integer> silentShards) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> new Locator(context, timers, leadership, host, silentShards)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Update update) {
      update.withdrawn().forEach(this::withdraw);
      update.wanted().forEach(request -> queueOf(request).add(request, update.isUrgent()));
    } else if (command instanceof Accepted accepted) {
      queue(accepted.batch().shard()).accepted(accepted.batch().number());
    } else if (command instanceof LeaderChanged changed) {
      queue(changed.shard())
          .clear()
          .forEach(
              (request, isUrgent) -> {
                placed.remove(request);
                queueOf(request).add(request, isUrgent);
              });
    } else if (command == Tick.INSTANCE) {
      queues.values().forEach(LocatorQueue::tick);
    } else {
      throw new AssertionError("unhandled " + command);
    }
    queues.forEach(this::send);
    return this;
  }

  private void withdraw(Request request) {
    LocatorQueue queue = placed.remove(request);
    if (queue != null) {
      queue.remove(request);
    }
  }

  private LocatorQueue queueOf(Request request) {
    return placed.computeIfAbsent(request, any -> queue(leadership.shardOf(request.key())));
  }

  private LocatorQueue queue(int shard) {
    return queues.computeIfAbsent(
        shard,
        any ->
            new LocatorQueue(
                Math.max(
                    CONCURRENCY_PER_SHARD_MIN,
                    CONCURRENCY_MAX / Math.max(1, leadership.shards()))));
  }

  private void send(int shard, LocatorQueue queue) {
    if (queue.isLeaderSilent()) {
      silentShards.add(shard);
    } else {
      silentShards.remove(shard);
    }
    if (queue.isEmpty()) {
      return;
    }
    List<Request> requests = queue.poll();
    if (!requests.isEmpty()) {
      var batch =
          new ShardHost.Batch(
              requests, new ShardHost.Accepted(shard, queue.batchNumber()), replies);
      host.tell(new ShardHost.Envelope(requests.get(0).key(), batch, 0));
    }
    if (!timers.isTimerActive(Tick.INSTANCE)) {
      timers.startSingleTimer(Tick.INSTANCE, LocatorQueue.TICK);
    }
  }
}
