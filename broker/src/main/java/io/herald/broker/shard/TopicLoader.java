package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.javadsl.Sink;
import io.herald.broker.api.Countdown;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ReplyCollector;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;

/**
 * Starts the stored topics and partitions of the shards that this node leads, because deferred
 * messages must become due and /lookup must return a node even if no client has used the topic.
 * Checks after each election and, with a shared store, periodically in case a command was lost.
 *
 * <p>After a restart, thousands of topics may have to load their state, so only a limited number
 * start concurrently. A topic that a client requests bypasses the queue.
 */
final class TopicLoader extends AbstractOnMessageBehavior<TopicLoader.Command> {

  /** Starts a topic, and runs {@code done} on any thread when it is running or has failed to. */
  interface Waker {
    void wake(ActorContext<?> loader, TopicName topic, Runnable done);
  }

  interface Command {}

  /** This node has been elected for a shard, or has resigned. */
  record Leads(int shard, boolean isLeader) implements Command {}

  private enum ListTopics implements Command {
    INSTANCE
  }

  private record Found(List<TopicOrPartition> stored) implements Command {}

  /** A topic is running, or its startup timed out. */
  private enum Woken implements Command {
    INSTANCE
  }

  private record NotRead(Throwable failure) implements Command {}

  /**
   * Maximum number of topics that start concurrently for this node: enough to keep the store busy
   * without delaying the topics that clients are waiting for.
   */
  static final int AT_ONCE = 32;

  /** The limit with the embedded store, which does not wait for other nodes. */
  private static final int AT_ONCE_EMBEDDED = 4;

  /** Time after which the next topic starts even if one has not finished starting. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final Duration CHECK_INTERVAL = Duration.ofMinutes(1);
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(2);

  private final TimerScheduler<Command> timers;
  private final CurrentPersistenceIdsQuery store;
  private final ToIntFunction<TopicOrPartition> shardOf;
  private final Waker waker;
  private final int atOnce;
  private final CompletableFuture<Done> loaded;
  private final Set<TopicName> waiting = new LinkedHashSet<>();
  private final Set<Integer> led = new HashSet<>();
  private final Consumer<Boolean> loading;
  private int starting;
  private boolean isListing;
  private boolean isListStale; // a shard was elected after the listing began

  private TopicLoader(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      CurrentPersistenceIdsQuery store,
      ToIntFunction<TopicOrPartition> shardOf,
      Waker waker,
      boolean isShared,
      CompletableFuture<Done> loaded,
      Consumer<Boolean> loading) {
    super(context);
    context.setLoggerName(TopicLoader.class);
    this.timers = timers;
    this.store = store;
    this.waker = waker;
    this.atOnce = isShared ? AT_ONCE : AT_ONCE_EMBEDDED;
    this.loaded = loaded;
    this.loading = loading;
    this.shardOf = shardOf;
    if (isShared) {
      timers.startTimerWithFixedDelay(ListTopics.INSTANCE, CHECK_INTERVAL);
    }
  }

  /**
   * Creates the actor, which completes {@code loaded} when it first has no topics left to start.
   */
  static Behavior<Command> create(
      CurrentPersistenceIdsQuery store,
      ToIntFunction<TopicOrPartition> shardOf,
      Waker waker,
      boolean isShared,
      CompletableFuture<Done> loaded,
      Consumer<Boolean> loading) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new TopicLoader(
                        context, timers, store, shardOf, waker, isShared, loaded, loading)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Leads leads) {
      onLeads(leads);
    } else if (command instanceof Found found) {
      onFound(found.stored());
    } else if (command == Woken.INSTANCE) {
      starting--;
      wakeNext();
    } else if (command instanceof NotRead notRead) {
      isListing = false;
      getContext()
          .getLog()
          .warn(
              "cannot list the topics in the store, so those without clients do not start;"
                  + " retrying: {}",
              notRead.failure().toString());
      timers.startSingleTimer("again", ListTopics.INSTANCE, AFTER_FAILURE);
    } else if (!isListing && !led.isEmpty()) {
      listTopics();
    }
    return this;
  }

  private void onLeads(Leads leads) {
    if (!leads.isLeader()) {
      led.remove(leads.shard());
      return;
    }
    led.add(leads.shard());
    loading.accept(true);
    if (isListing) {
      isListStale = true;
    } else {
      listTopics();
    }
  }

  /**
   * A partition is started through its topic. Topics of other nodes come last, because each one
   * that is unavailable occupies a slot until it times out.
   */
  private void onFound(List<TopicOrPartition> stored) {
    isListing = false;
    stored.stream()
        .filter(key -> led.contains(shardOf.applyAsInt(key)))
        .forEach(key -> waiting.add(new TopicName(key.topic())));
    for (TopicName topic : List.copyOf(waiting)) {
      if (!led.contains(shardOf.applyAsInt(TopicOrPartition.of(topic)))) {
        waiting.remove(topic);
        waiting.add(topic);
      }
    }
    wakeNext();
    if (isListStale) {
      listTopics();
    }
  }

  private void listTopics() {
    isListStale = false;
    getContext()
        .pipeToSelf(
            store
                .currentPersistenceIds()
                .filter(id -> TopicState.isTopic(id) || PartitionId.isManifest(id))
                .map(TopicOrPartition::of)
                .runWith(Sink.seq(), getContext().getSystem()),
            (topics, failure) -> failure == null ? new Found(topics) : new NotRead(failure));
    isListing = true;
  }

  private void wakeNext() {
    Iterator<TopicName> next = waiting.iterator();
    while (starting < atOnce && next.hasNext()) {
      TopicName topic = next.next();
      next.remove();
      starting++;
      ActorRef<Command> self = getContext().getSelf();
      waker.wake(getContext(), topic, () -> self.tell(Woken.INSTANCE));
    }
    if (starting == 0) {
      loading.accept(false);
      loaded.complete(Done.getInstance());
    }
  }

  /**
   * Wakes topics on any node, until they have replied or timed out.
   *
   * @param interval a command is lost if a node on its way still takes a dead node for the leader
   */
  static Waker repeating(BiConsumer<TopicName, ActorRef<PartitionReply>> ask, Duration interval) {
    return (loader, topic, done) -> {
      ActorRef<StatusReply<PartitionResults>> woken =
          loader.spawnAnonymous(Countdown.one(reply -> done.run()));
      var retry = new ReplyCollector.Retry(interval, true, to -> ask.accept(topic, to));
      var collector = ReplyCollector.create(false, TIMEOUT, Optional.of(retry), woken);
      ask.accept(topic, loader.spawnAnonymous(collector));
    };
  }
}
