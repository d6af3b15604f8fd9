package io.herald.broker.cluster;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.javadsl.Sink;
import io.herald.broker.partition.Countdown;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.topic.Topics;
import io.herald.persistence.leadership.TopicOrPartition;
import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.ToIntFunction;

/**
 * Starts the stored topics and partitions of the shards that this node leads, because deferred
 * messages must become due and /lookup must return a node even if no client has used the topic.
 * Checks after each election, and periodically in case a command was lost.
 *
 * <p>After a restart, thousands of topics may have to load their state, so only a limited number
 * start concurrently. A topic that a client requests bypasses the queue.
 */
final class TopicLoader extends AbstractOnMessageBehavior<TopicLoader.Command> {

  interface Command {}

  /** This node has been elected for a shard, or has resigned. */
  record Leads(int shard, boolean isLeader) implements Command {}

  private enum ListTopics implements Command {
    INSTANCE
  }

  private record Found(List<TopicOrPartition> stored) implements Command {}

  /** All partitions of a topic are running, or the topic's startup timed out. */
  private enum Woken implements Command {
    INSTANCE
  }

  private record NotRead(Throwable failure) implements Command {}

  /**
   * Maximum number of topics that start concurrently for this node: enough to keep the store busy
   * without delaying the topics that clients are waiting for.
   */
  static final int AT_ONCE = 32;

  /** Time after which the next topic starts even if one has not finished starting. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final Duration CHECK_INTERVAL = Duration.ofMinutes(1);
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(2);

  private final TimerScheduler<Command> timers;
  private final CurrentPersistenceIdsQuery store;
  private final ToIntFunction<TopicOrPartition> shardOf;

  /** Starts a topic and notifies the given actor when all its partitions are running. */
  private final BiConsumer<TopicName, ActorRef<PartitionReply>> waker;

  /** A command is lost if a node on its way still takes a dead node for the leader. */
  private final Duration retryInterval;

  private final Set<TopicName> waiting = new LinkedHashSet<>();
  private final Set<Integer> led = new HashSet<>();
  private int starting;
  private boolean isListing;
  private boolean isListStale; // a shard was elected after the listing began

  private TopicLoader(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      CurrentPersistenceIdsQuery store,
      ToIntFunction<TopicOrPartition> shardOf,
      BiConsumer<TopicName, ActorRef<PartitionReply>> waker,
      Duration retryInterval) {
    super(context);
    context.setLoggerName(TopicLoader.class);
    this.timers = timers;
    this.store = store;
    this.waker = waker;
    this.retryInterval = retryInterval;
    this.shardOf = shardOf;
    timers.startTimerWithFixedDelay(ListTopics.INSTANCE, CHECK_INTERVAL);
  }

  static Behavior<Command> create(
      CurrentPersistenceIdsQuery store,
      ToIntFunction<TopicOrPartition> shardOf,
      BiConsumer<TopicName, ActorRef<PartitionReply>> waker,
      Duration retryInterval) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> new TopicLoader(context, timers, store, shardOf, waker, retryInterval)));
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
    if (isListing) {
      isListStale = true;
    } else {
      listTopics();
    }
  }

  /** A partition is started through its topic, which may be on another node. */
  private void onFound(List<TopicOrPartition> stored) {
    isListing = false;
    stored.stream()
        .filter(key -> led.contains(shardOf.applyAsInt(key)))
        .forEach(key -> waiting.add(new TopicName(key.topic())));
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
                .filter(id -> Topics.isTopic(id) || PartitionId.isManifest(id))
                .map(TopicOrPartition::of)
                .runWith(Sink.seq(), getContext().getSystem()),
            (topics, failure) -> failure == null ? new Found(topics) : new NotRead(failure));
    isListing = true;
  }

  private void wakeNext() {
    Iterator<TopicName> next = waiting.iterator();
    while (starting < AT_ONCE && next.hasNext()) {
      TopicName topic = next.next();
      next.remove();
      starting++;
      ActorRef<Command> self = getContext().getSelf();
      waker.accept(topic, collector(topic, () -> self.tell(Woken.INSTANCE)));
    }
  }

  /** Runs a task when all partitions of a topic have replied or timed out. */
  private ActorRef<PartitionReply> collector(TopicName topic, Runnable task) {
    ActorRef<StatusReply<PartitionResults>> woken =
        getContext().spawnAnonymous(Countdown.one(reply -> task.run()));
    var retry = new ReplyCollector.Retry(retryInterval, true, to -> waker.accept(topic, to));
    return getContext()
        .spawnAnonymous(ReplyCollector.create(false, TIMEOUT, Optional.of(retry), woken));
  }
}
