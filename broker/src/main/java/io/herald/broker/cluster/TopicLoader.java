package io.herald.broker.cluster;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.ClusterEvent.MemberRemoved;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Subscribe;
import akka.pattern.StatusReply;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.javadsl.Sink;
import io.herald.broker.partition.Countdown;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.topic.Topics;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Starts every stored topic on some node of the cluster, because deferred messages must become due
 * and /lookup must return a node even if no client has used the topic. Runs as a cluster singleton,
 * and checks at startup, after a node has left, and periodically.
 *
 * <p>After a restart, thousands of topics may have to load their state, so only a limited number
 * start concurrently. A topic that a client requests bypasses the queue.
 */
final class TopicLoader extends AbstractOnMessageBehavior<TopicLoader.Command> {

  interface Command {}

  /**
   * Stops the singleton so that it can move to another node. The default Akka stop message is a
   * signal, which an {@link AbstractOnMessageBehavior} ignores unless it reports the signal as
   * unhandled.
   */
  enum Stop implements Command {
    INSTANCE
  }

  private enum ListTopics implements Command {
    INSTANCE
  }

  private record Found(List<TopicName> topics) implements Command {}

  /** All partitions of a topic are running, or the topic's startup timed out. */
  private enum Woken implements Command {
    INSTANCE
  }

  private record NotRead(Throwable failure) implements Command {}

  /**
   * Maximum number of topics that start concurrently in the cluster: enough to keep the store busy
   * without delaying the topics that clients are waiting for.
   */
  static final int AT_ONCE = 32;

  /** Time after which the next topic starts even if one has not finished starting. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final Duration CHECK_INTERVAL = Duration.ofMinutes(1);
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(2);

  private final TimerScheduler<Command> timers;
  private final CurrentPersistenceIdsQuery store;

  /** Starts a topic and notifies the given actor when all its partitions are running. */
  private final BiConsumer<TopicName, ActorRef<PartitionReply>> waker;

  private final Set<TopicName> waiting = new LinkedHashSet<>();
  private int starting;
  private boolean isListing;

  private TopicLoader(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      CurrentPersistenceIdsQuery store,
      BiConsumer<TopicName, ActorRef<PartitionReply>> waker) {
    super(context);
    context.setLoggerName(TopicLoader.class);
    this.timers = timers;
    this.store = store;
    this.waker = waker;
    Cluster.get(context.getSystem())
        .subscriptions()
        .tell(
            Subscribe.create(
                context.messageAdapter(MemberRemoved.class, gone -> ListTopics.INSTANCE),
                MemberRemoved.class));
    timers.startTimerWithFixedDelay(ListTopics.INSTANCE, Duration.ZERO, CHECK_INTERVAL);
  }

  static Behavior<Command> create(
      CurrentPersistenceIdsQuery store, BiConsumer<TopicName, ActorRef<PartitionReply>> waker) {
    return Behaviors.setup(
        context -> Behaviors.withTimers(timers -> new TopicLoader(context, timers, store, waker)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command == Stop.INSTANCE) {
      return Behaviors.stopped();
    } else if (command instanceof Found found) {
      isListing = false;
      waiting.addAll(found.topics());
      wakeNext();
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
    } else if (!isListing) {
      listTopics();
    }
    return this;
  }

  private void listTopics() {
    getContext()
        .pipeToSelf(
            store
                .currentPersistenceIds()
                .filter(Topics::isTopic)
                .map(Topics::topicName)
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
      waker.accept(topic, collector(getContext(), TIMEOUT, () -> self.tell(Woken.INSTANCE)));
    }
  }

  /** Runs a task when all partitions of a topic have replied or timed out. */
  static ActorRef<PartitionReply> collector(
      ActorContext<?> parent, Duration timeout, Runnable task) {
    ActorRef<StatusReply<PartitionResults>> woken =
        parent.spawnAnonymous(Countdown.one(reply -> task.run()));
    return parent.spawnAnonymous(ReplyCollector.create(false, timeout, woken));
  }
}
