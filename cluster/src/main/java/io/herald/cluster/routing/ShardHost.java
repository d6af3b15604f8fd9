package io.herald.cluster.routing;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.PostStop;
import akka.actor.typed.Props;
import akka.actor.typed.Signal;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the topics and partitions (the entities) of the shards that this node leads, and forwards
 * commands for all other entities to their shard's leader. Messages do not pass through this actor.
 *
 * <pre>
 * following ──elected──► leading ──resigned──► stopping ──all entities stopped──► following
 * </pre>
 *
 * <p>An entity starts with its first command, and is restarted from the store if it fails. Entities
 * stash nothing. Instead, this actor buffers commands for a limited time, while their shard has no
 * leader and until their entity sends {@link Resume}. Delivery is at most once, so senders retry.
 *
 * <p>An entity belongs to the shard in which it started. If a split moves its key to another shard,
 * the new entity starts only after the old one has stopped.
 */
public final class ShardHost extends AbstractOnMessageBehavior<ShardHost.Command> {
  public static final String NAME = "herald-shards";

  private static final Logger LOG = LoggerFactory.getLogger(ShardHost.class);
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofMillis(500), Duration.ofSeconds(10));

  /** The restart backoff is reset once a topic or partition has run for this long. */
  private static final Duration BACKOFF_RESET = Duration.ofSeconds(20);

  /**
   * Maximum number of commands that this node buffers; any more are rejected. They must fit into
   * the outbound queue of Akka remoting, because an election can cause all of them to be forwarded.
   */
  public static final int WAITING_MAX = 10_000;

  /** Each queue accepts this many commands even if the node-wide {@code WAITING_MAX} is reached. */
  private static final int WAITING_MIN = 16;

  /** How long a command may wait while the store is known to be unavailable to this node. */
  private static final Duration WAIT_MAX_WITHOUT_STORE = Duration.ofSeconds(3);

  /** Time for stopping topics and partitions to flush their state; longer than any normal write. */
  private static final Duration STOPPING_MAX = Duration.ofSeconds(15);

  private static final Duration TICK = Duration.ofMillis(250);

  /** Creates the topic and partition actors (entities), and knows their command types. */
  public interface Entities {
    Behavior<Object> create(TopicOrPartition key, LeaderEpoch leaderEpoch);

    Props props(TopicOrPartition key);

    /** The command that makes an entity flush its state and stop. */
    Object stopCommand(TopicOrPartition key);

    /** Reports which topics or partitions have moved away. Use the predicate only in this call. */
    void released(Predicate<TopicOrPartition> isElsewhere);

    /** Replies to a command that will not be delivered. */
    void reject(TopicOrPartition key, NodeMessage command, String reason);

    /** Why this node cannot use the store; empty if it can. */
    Optional<String> storeTrouble();
  }

  public sealed interface Command {}

  /**
   * A command for an entity on any node.
   *
   * @param epoch the leader epoch that the sender knew when it routed the command here; 0 on the
   *     originating node. A command is forwarded only to a leader with a higher epoch, so it cannot
   *     loop. If the receiver knows no such leader, the command waits until it learns of one.
   */
  public record Envelope(TopicOrPartition key, NodeMessage command, long epoch)
      implements Command, NodeMessage {}

  /** A command for an entity, as part of a {@link Batch}. */
  public record Request(TopicOrPartition key, NodeMessage command) {}

  /** Requests for one shard in one {@link Envelope}. The leader acknowledges with the reply. */
  public record Batch(List<Request> requests, Accepted reply, ActorRef<Accepted> replyTo)
      implements NodeMessage {}

  /** Confirms that a {@link Batch} has reached the node that is running its shard. */
  public record Accepted(int shard, long number) implements NodeMessage {}

  public record Elected(int shard, LeaderEpoch leaderEpoch) implements Command {}

  public record Resigned(int shard, CompletableFuture<Done> stopped) implements Command {}

  public record LeaderChanged(int shard) implements Command {}

  /** A shard has split. */
  public enum ShardsChanged implements Command {
    INSTANCE
  }

  /** Stops all entities permanently, because the node is shutting down. */
  public record Stop(CompletableFuture<Done> stopped) implements Command {}

  /** A command that is delivered at once, even while its topic or partition is still starting. */
  public interface Urgent extends NodeMessage {}

  /**
   * Starts buffering the commands for a topic or partition, and then sends {@code confirmation} to
   * its actor. That actor must either send {@link Resume} or stop. If it stops, the next actor for
   * the same topic or partition receives the buffered commands.
   */
  public record Suspend(TopicOrPartition key, Object confirmation) implements Command {}

  /** Sent by a topic or partition that is ready for commands, after its start or a Suspend. */
  public record Resume(TopicOrPartition key) implements Command {}

  /** Passes each buffered command to {@code reply}, because its topic or partition cannot start. */
  public record Discard(TopicOrPartition key, Consumer<NodeMessage> reply) implements Command {}

  private record MayStart(Entity entity) implements Command {}

  private record Restart(Entity entity) implements Command {}

  private enum Tick implements Command {
    INSTANCE
  }

  private record Waiting(Envelope envelope, long sinceNanos) {}

  /** A shard that this node leads, or whose entities it is still stopping. */
  private static final class Shard {
    final int number;
    final LeaderEpoch leaderEpoch;
    final Set<Entity> entities = new HashSet<>();
    final CompletableFuture<Done> stopped = new CompletableFuture<>();
    boolean isStopping;
    long stoppingSinceNanos;

    Shard(int number, LeaderEpoch leaderEpoch) {
      this.number = number;
      this.leaderEpoch = leaderEpoch;
    }
  }

  private static final class Entity {
    final Shard shard;
    final TopicOrPartition key;
    final Queue<Waiting> waiting = new ArrayDeque<>(1);
    ActorRef<Object> actor; // null before the start, and between a failure and the restart
    boolean isSuspended;
    long startedNanos;
    int restarts;

    Entity(Shard shard, TopicOrPartition key) {
      this.shard = shard;
      this.key = key;
    }
  }

  private final TimerScheduler<Command> timers;
  private final Leadership leadership;
  private final Entities factory;
  private final Map<Integer, Shard> shards = new HashMap<>();
  private final Map<TopicOrPartition, Entity> byKey = new HashMap<>();
  private final Map<ActorRef<?>, Entity> byActor = new HashMap<>();

  /** Commands for shards whose leader is unknown, or is not ready; by shard. */
  private final Map<Integer, Queue<Waiting>> unrouted = new HashMap<>();

  /** All waiting commands, so that a retry of one of them can be recognized and dropped. */
  private final Set<Envelope> buffered = new HashSet<>();

  private final LogLimit restartLog = new LogLimit(Duration.ofSeconds(10));
  private boolean isShuttingDown;

  private ShardHost(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      Leadership leadership,
      Entities factory) {
    super(context);
    context.setLoggerName(ShardHost.class);
    this.timers = timers;
    this.leadership = leadership;
    this.factory = factory;
  }

  public static Behavior<Command> create(Leadership leadership, Entities factory) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(timers -> new ShardHost(context, timers, leadership, factory)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Envelope envelope) {
      route(new Waiting(envelope, NodeClock.monotonicNanos()));
    } else if (command instanceof MayStart may) {
      onMayStart(may.entity());
    } else if (command instanceof Restart restart) {
      awaitWrites(restart.entity());
    } else if (command instanceof Discard discard) {
      running(discard.key()).stream()
          .flatMap(entity -> take(entity.waiting).stream())
          .forEach(each -> discard.reply().accept(each.envelope().command()));
    } else if (command instanceof Suspend suspend) {
      running(suspend.key()).ifPresent(entity -> onSuspend(entity, suspend.confirmation()));
    } else if (command instanceof Resume resume) {
      running(resume.key()).ifPresent(this::onResume);
    } else if (command instanceof Elected elected) {
      onElected(elected);
    } else if (command instanceof Resigned resigned) {
      whenDone(stop(shards.get(resigned.shard())), resigned.stopped());
    } else if (command instanceof LeaderChanged changed) {
      reroute(unrouted.remove(changed.shard()));
    } else if (command == ShardsChanged.INSTANCE) {
      onShardsChanged();
    } else if (command instanceof Stop stop) {
      onStop(stop);
    } else if (command == Tick.INSTANCE) {
      onTick();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal instanceof Terminated terminated) {
      Entity entity = byActor.remove(terminated.getRef());
      onTerminated(entity, signal instanceof ChildFailed failed ? failed.cause() : null);
    } else if (signal == PostStop.instance()) {
      shards.values().forEach(shard -> shard.stopped.complete(Done.getInstance()));
    }
    return this;
  }

  // ---- routing

  private void route(Waiting command) {
    Envelope envelope = command.envelope();
    if (leadership.shards() == 0) { // the sender does not know that this node has restarted
      reject(command, "its node is starting");
      return;
    }
    int number = leadership.shardOf(envelope.key());
    Shard shard = shards.get(number);
    if (shard != null && !shard.isStopping) {
      deliver(shard, command);
      return;
    }
    Optional<Leadership.Leader> leader =
        leadership
            .leader(number)
            .filter(known -> known.epoch() > envelope.epoch())
            .filter(
                known ->
                    !address(known.node()).equals(getContext().getSystem().address().toString()));
    Optional<String> unavailable = leadership.unavailableReason(number);
    if (unavailable.isPresent()) {
      reject(command, unavailable.get());
    } else if (leader.isPresent()) {
      NodeActors.on(getContext().getSystem(), address(leader.get().node()), NAME)
          .tell(new Envelope(envelope.key(), envelope.command(), leader.get().epoch()));
    } else {
      buffer(unrouted.computeIfAbsent(number, key -> new ArrayDeque<>()), command);
    }
  }

  private String address(Endpoint node) {
    return NodeActors.address(getContext().getSystem().address(), node).toString();
  }

  private void deliver(Shard shard, Waiting command) {
    if (command.envelope().command() instanceof Batch batch) {
      batch.replyTo().tell(batch.reply());
      for (Request each : batch.requests()) {
        route(new Waiting(new Envelope(each.key(), each.command(), 0), NodeClock.monotonicNanos()));
      }
      return;
    }
    TopicOrPartition key = command.envelope().key();
    Entity entity = byKey.get(key);
    if (entity == null) {
      entity = new Entity(shard, key);
      shard.entities.add(entity);
      byKey.put(key, entity);
      buffer(entity.waiting, command);
      awaitWrites(entity);
    } else if (entity.actor == null
        || (entity.isSuspended && !(command.envelope().command() instanceof Urgent))
        || entity.shard != shard) {
      buffer(entity.waiting, command);
    } else {
      entity.actor.tell(command.envelope().command());
    }
  }

  private void buffer(Queue<Waiting> queue, Waiting command) {
    if (buffered.size() >= WAITING_MAX
        && queue.size() >= WAITING_MIN
        && !buffered.contains(command.envelope())) {
      reject(command, "too many requests are waiting for a leader");
    } else if (buffered.add(command.envelope())) {
      queue.add(command);
      startTicking();
    }
  }

  /** Routes waiting commands again; {@code queue} may be null. */
  private void reroute(Queue<Waiting> queue) {
    if (queue != null) {
      take(queue).forEach(this::route);
    }
  }

  private List<Waiting> take(Queue<Waiting> queue) {
    List<Waiting> commands = new ArrayList<>(queue);
    queue.clear();
    commands.forEach(command -> buffered.remove(command.envelope()));
    return commands;
  }

  private void reject(Waiting command, String reason) {
    TopicOrPartition key = command.envelope().key();
    factory.reject(key, command.envelope().command(), key + ": " + reason);
  }

  // ---- entities

  private void awaitWrites(Entity entity) {
    ActorRef<Command> self = getContext().getSelf();
    CompletableFuture<Done> written = entity.shard.leaderEpoch.awaitWrites().toCompletableFuture();
    if (written.isDone()) {
      onMayStart(entity);
    } else {
      var unused = written.thenRun(() -> self.tell(new MayStart(entity)));
    }
  }

  private void onMayStart(Entity entity) {
    Shard shard = entity.shard;
    if (!shard.entities.contains(entity)) {
      return;
    } else if (!shard.leaderEpoch.isValid()) { // retry, because the lease may still be renewed
      getContext().scheduleOnce(TICK, getContext().getSelf(), new Restart(entity));
      return;
    }
    Behavior<Object> behavior =
        LeadershipLostException.expectedBy(factory.create(entity.key, shard.leaderEpoch));
    entity.actor = getContext().spawnAnonymous(behavior, factory.props(entity.key));
    getContext().watch(entity.actor);
    byActor.put(entity.actor, entity);
    entity.startedNanos = NodeClock.monotonicNanos();
    entity.isSuspended = true;
    reroute(entity.waiting); // delivers only the urgent commands
  }

  private Optional<Entity> running(TopicOrPartition key) {
    return Optional.ofNullable(byKey.get(key)).filter(entity -> entity.actor != null);
  }

  private static void onSuspend(Entity entity, Object confirmation) {
    entity.isSuspended = true;
    entity.actor.tell(confirmation);
  }

  private void onResume(Entity entity) {
    entity.isSuspended = false;
    reroute(entity.waiting);
  }

  /** Handles the end of an entity's actor; {@code failure} is null if it stopped normally. */
  private void onTerminated(Entity entity, Throwable failure) {
    Shard shard = entity.shard;
    entity.actor = null;
    if (failure == null || shard.isStopping || hasMoved(entity)) {
      remove(entity);
      finishStopping(shard);
      return;
    }
    long now = NodeClock.monotonicNanos();
    String ending = failure instanceof LeadershipLostException ? restartLog.suffix(now) : null;
    if (ending != null) { // Akka itself logs all other exceptions
      LOG.warn(
          "{}: stopped because this node may no longer lead shard {}; it restarts from the store on"
              + " the shard's leader, and in-flight messages are redelivered{}",
          entity.key,
          shard.number,
          ending);
    }
    if (now - entity.startedNanos >= BACKOFF_RESET.toNanos()) {
      entity.restarts = 0;
    }
    Duration wait = BACKOFF.delay(entity.restarts++);
    getContext().scheduleOnce(wait, getContext().getSelf(), new Restart(entity));
  }

  private boolean hasMoved(Entity entity) {
    return leadership.shardOf(entity.key) != entity.shard.number;
  }

  private void remove(Entity entity) {
    entity.shard.entities.remove(entity);
    byKey.remove(entity.key);
    reroute(entity.waiting);
  }

  // ---- shards

  /**
   * Stops the topics and partitions that a split has moved to another shard. A leader normally
   * resigns before a split, so this matters only on a node that has lost leadership without
   * noticing.
   */
  private void onShardsChanged() {
    for (Entity entity : List.copyOf(byKey.values())) {
      if (!entity.shard.isStopping && hasMoved(entity)) {
        if (entity.actor == null) {
          remove(entity);
        } else {
          getContext().stop(entity.actor);
        }
      }
    }
    List.copyOf(unrouted.keySet()).forEach(number -> reroute(unrouted.remove(number)));
    reportReleased();
  }

  private void reportReleased() {
    if (!isShuttingDown) {
      factory.released(key -> !shards.containsKey(leadership.shardOf(key)));
    }
  }

  private void onElected(Elected elected) {
    if (!isShuttingDown) {
      var shard = new Shard(elected.shard(), elected.leaderEpoch());
      shards.put(shard.number, shard);
      reroute(unrouted.remove(shard.number));
    }
  }

  private void onStop(Stop stop) {
    isShuttingDown = true;
    CompletableFuture<?>[] all =
        List.copyOf(shards.values()).stream().map(this::stop).toArray(CompletableFuture<?>[]::new);
    whenDone(CompletableFuture.allOf(all), stop.stopped());
  }

  private static void whenDone(CompletableFuture<?> stage, CompletableFuture<Done> done) {
    var unused = stage.thenRun(() -> done.complete(Done.getInstance()));
  }

  /** Stops the entities of a shard. {@code shard} is null if they have already stopped. */
  private CompletableFuture<Done> stop(Shard shard) {
    if (shard == null) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    if (!shard.isStopping) {
      shard.isStopping = true;
      shard.stoppingSinceNanos = NodeClock.monotonicNanos();
      for (Entity entity : List.copyOf(shard.entities)) {
        reroute(entity.waiting);
        if (entity.actor == null) {
          remove(entity);
        } else if (shard.leaderEpoch.isValid()) {
          entity.actor.tell(factory.stopCommand(entity.key));
        } else {
          getContext().stop(entity.actor);
        }
      }
      startTicking();
      finishStopping(shard);
    }
    return shard.stopped;
  }

  private void finishStopping(Shard shard) {
    if (shard.isStopping && shard.entities.isEmpty()) {
      shards.remove(shard.number);
      reportReleased();
      shard.stopped.complete(Done.getInstance());
    }
  }

  // ---- timeouts

  private void startTicking() {
    if (!timers.isTimerActive(Tick.INSTANCE)) {
      timers.startTimerWithFixedDelay(Tick.INSTANCE, TICK);
    }
  }

  private void onTick() {
    long now = NodeClock.monotonicNanos();
    List<Queue<Waiting>> queues = new ArrayList<>(unrouted.values());
    boolean isAnyStopping = false;
    for (Shard shard : shards.values()) {
      isAnyStopping |= shard.isStopping;
      // Once leadership is lost, there is no point in waiting for entities to flush.
      boolean isOverdue =
          shard.isStopping
              && (!shard.leaderEpoch.isValid()
                  || now - shard.stoppingSinceNanos > STOPPING_MAX.toNanos());
      for (Entity entity : shard.entities) {
        if (isOverdue) {
          getContext().stop(entity.actor);
        } else if (!entity.waiting.isEmpty()) {
          queues.add(entity.waiting);
        }
      }
    }
    if (!buffered.isEmpty()) {
      expire(queues, now);
    } else if (!isAnyStopping) {
      timers.cancel(Tick.INSTANCE);
    }
  }

  private void expire(List<Queue<Waiting>> queues, long now) {
    Optional<String> trouble = factory.storeTrouble();
    long limit = (trouble.isPresent() ? WAIT_MAX_WITHOUT_STORE : Timeouts.LEADER_WAIT).toNanos();
    for (Queue<Waiting> queue : queues) {
      while (!queue.isEmpty() && now - queue.element().sinceNanos() > limit) {
        buffered.remove(queue.element().envelope());
        reject(queue.remove(), trouble.orElse("it is not running on any reachable node"));
      }
    }
  }
}
