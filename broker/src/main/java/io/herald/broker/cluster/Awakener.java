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
import io.herald.broker.request.AnswerCollector;
import io.herald.broker.request.PartitionAnswers;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.topic.Topics;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Starts every stored topic somewhere in the cluster, because deferred messages become due and
 * /lookup must name a node even if no client has used the topic. A singleton; it checks at its
 * start, after a node has left, and periodically.
 *
 * <p>After a restart, thousands of topics may have to load their state, so only a limited number
 * start at the same time. A topic that a client uses does not wait for its turn.
 */
final class Awakener extends AbstractOnMessageBehavior<Awakener.Command> {

  interface Command {}

  /**
   * Another node takes over. Akka's own stop message is a signal, which an {@link
   * AbstractOnMessageBehavior} ignores unless it says that it does not handle it.
   */
  enum Stop implements Command {
    INSTANCE
  }

  private enum ListTopics implements Command {
    INSTANCE
  }

  private record Found(List<TopicName> topics) implements Command {}

  /** All partitions of a topic run, or it did not start in time. */
  private enum Woken implements Command {
    INSTANCE
  }

  private record NotRead(Throwable failure) implements Command {}

  /**
   * Maximum number of topics that start at the same time in the cluster: enough to keep the store
   * busy, but few enough for topics that clients are waiting for.
   */
  static final int AT_ONCE = 32;

  /** Time after which the next topic starts even if one has not finished starting. */
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration CHECK_INTERVAL = Duration.ofMinutes(1);
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(2);

  private final TimerScheduler<Command> timers;
  private final CurrentPersistenceIdsQuery store;

  /** Starts a topic, and informs the actor when all its partitions run. */
  private final BiConsumer<TopicName, ActorRef<PartitionReply>> waker;

  private final Set<TopicName> waiting = new LinkedHashSet<>();
  private int starting;
  private boolean isListing;

  private Awakener(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      CurrentPersistenceIdsQuery store,
      BiConsumer<TopicName, ActorRef<PartitionReply>> waker) {
    super(context);
    context.setLoggerName(Awakener.class);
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
        context -> Behaviors.withTimers(timers -> new Awakener(context, timers, store, waker)));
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
      waker.accept(topic, collector(getContext(), PATIENCE, () -> self.tell(Woken.INSTANCE)));
    }
  }

  /** Runs a task when all partitions of a topic have answered, or have not in time. */
  static ActorRef<PartitionReply> collector(
      ActorContext<?> parent, Duration patience, Runnable task) {
    ActorRef<StatusReply<PartitionAnswers>> woken =
        parent.spawnAnonymous(Countdown.one(reply -> task.run()));
    return parent.spawnAnonymous(AnswerCollector.create(false, patience, woken));
  }
}
