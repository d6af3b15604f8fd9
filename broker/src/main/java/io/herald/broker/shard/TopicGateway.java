package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.StashBuffer;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.topic.Topics;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.config.TopicSettings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.retry.Backoff;
import io.herald.protocol.retry.LogLimit;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Represents a topic on one node of a cluster with a shared store. It locates the topic's
 * partitions and follows them when they move. {@link Topics}, its parent, uses it like the topic
 * itself; administrative commands are forwarded to the topic.
 *
 * <p>A partition is dropped when its shard has a new leader, its actor stops, or its node stops
 * responding. Until it has been located again, publishers use the topic's other partitions.
 *
 * <pre>
 * ATTACHING ──► SHUT ──► OPEN ──► (deleted)
 *                ▲         │ all partitions lost
 *                └─────────┘
 * </pre>
 */
final class TopicGateway extends AbstractOnMessageBehavior<Object> {

  /** The location of a ready partition; the reply to {@link PartitionEntity.Locate}. */
  record Located(int index, ActorRef<PartitionProtocol.Command> partition) implements NodeMessage {}

  /** The leader of a shard with this topic or one of its partitions has changed. */
  record LeaderChanged(int shard) {}

  private record TopicEnded(ActorRef<TopicProtocol.Command> topic) {}

  private record PartitionEnded(int index, ActorRef<PartitionProtocol.Command> partition) {}

  /** Repeats requests sooner than {@link Check}, because an actor that is stopping loses them. */
  private record Retry(int retries) {}

  /**
   * A located partition.
   *
   * @param actor the partition itself, on any node
   * @param local what this node's clients use: the same actor, or its {@link RemotePartition}
   */
  private record Route(ActorRef<PartitionProtocol.Command> actor, PartitionRef local) {}

  private enum Check {
    INSTANCE
  }

  private enum Phase {
    /** The topic has not responded yet. */
    ATTACHING,
    /** No partition is reachable. */
    SHUT,
    /** At least one partition is reachable. */
    OPEN
  }

  /** Retry interval for pending requests, which can be lost while an actor moves. */
  private static final Duration CHECK = Duration.ofSeconds(1);

  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(100), CHECK);

  /** The number of retries that fit before the first check. */
  private static final int RETRIES_MAX = 3;

  /**
   * Number of checks after which waiting clients are rejected. This outlasts a failover but is
   * shorter than the HTTP request timeout, so that HTTP callers receive the reason.
   */
  private static final int SHUT_CHECKS_MAX = 25;

  /** The limit while the store is unavailable to this node, in which case no topic can start. */
  private static final int SHUT_CHECKS_MAX_WITHOUT_STORE = 3;

  /** Number of checks after which the node logs that clients are waiting. */
  private static final int SHUT_CHECKS_QUIET = 10;

  /**
   * Rate-limits the log, because thousands of topics may be waiting at the same time after a
   * restart.
   */
  private static final LogLimit SHUT_LOG = new LogLimit(Duration.ofSeconds(10));

  /** Maximum number of commands waiting for the topic. Any more are rejected. */
  private static final int STASH_MAX = 10_000;

  private final TopicName name;
  private final Shards shards;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final TopicSpec newSpec;
  private final StashBuffer<Object> early;
  private final Set<TopicProtocol.Subscribe> unlocated = new LinkedHashSet<>();
  private final AtomicBoolean isDeleted = new AtomicBoolean(); // read by the proxies
  private Phase phase = Phase.ATTACHING;
  private boolean mayCreate; // if false, a missing topic is treated as deleted
  private boolean isDeleting;
  private boolean isChecking;
  private int shutChecks;
  private long incarnation;
  private ActorRef<TopicProtocol.Command> topic; // null while no topic actor is watched
  private TopicProtocol.Attached latest; // null until the topic has responded
  private final Map<Integer, Route> partitions = new TreeMap<>(); // by index; null = not located
  private boolean isRetrying;

  private TopicGateway(
      ActorContext<Object> context,
      StashBuffer<Object> early,
      TopicName name,
      boolean mayCreate,
      TopicSpec newSpec,
      Shards shards,
      ActorRef<TopicsProtocol.Command> topics) {
    super(context);
    context.setLoggerName(TopicGateway.class);
    this.early = early;
    this.name = name;
    this.mayCreate = mayCreate;
    this.newSpec = newSpec;
    this.shards = shards;
    this.topics = topics;
    shards.follow(TopicOrPartition.of(name), context.getSelf());
    check();
    retrySoon(0);
  }

  static Behavior<TopicProtocol.Command> create(
      TopicName name,
      boolean mayCreate,
      TopicSpec newSpec,
      Shards shards,
      ActorRef<TopicsProtocol.Command> topics) {
    return Behaviors.<Object>setup(
            context ->
                Behaviors.withStash(
                    STASH_MAX,
                    early ->
                        new TopicGateway(context, early, name, mayCreate, newSpec, shards, topics)))
        .narrow();
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message instanceof TopicProtocol.Attached attached) {
      return onAttached(attached);
    } else if (message instanceof TopicProtocol.Refused refused) {
      mayCreate = false; // the client that wanted to create it was rejected
      topics.tell(new TopicsProtocol.OpenRefused(name, refused.reason()));
    } else if (message instanceof TopicProtocol.NotCreated refused) {
      topics.tell(new TopicsProtocol.NotCreated(name, refused.reason()));
      return Behaviors.stopped();
    } else if (message == TopicProtocol.Gone.INSTANCE) {
      return closed();
    } else if (message instanceof Located located) {
      onLocated(located);
    } else if (message instanceof TopicEnded ended) {
      onTopicEnded(ended.topic());
    } else if (message instanceof PartitionEnded ended) {
      onPartitionEnded(ended.index(), ended.partition());
    } else if (message instanceof LeaderChanged changed) {
      onLeaderChanged(changed.shard());
    } else if (message instanceof Retry retry) {
      isRetrying = false;
      request();
      retrySoon(retry.retries() + 1);
    } else if (message == Check.INSTANCE) {
      isChecking = false;
      check();
    } else if (message instanceof TopicProtocol.Command command) {
      return onCommand(command);
    } else {
      throw new AssertionError("unhandled " + message);
    }
    return this;
  }

  private Behavior<Object> closed() {
    isDeleted.set(true);
    topics.tell(new TopicsProtocol.Closed(name));
    return Behaviors.stopped();
  }

  /** Rejects the waiting commands. */
  @Override
  public Behavior<Object> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      shards.unfollow(getContext().getSelf());
      for (TopicProtocol.Subscribe each : unlocated) {
        each.consumer()
            .connection()
            .tell(new SubscribeFailed(each.partition(), "to deleted topic/channel", true));
      }
      early.forEach(
          command -> {
            if (command instanceof TopicProtocol.Ask asked) {
              asked.refuse(BrokerException.noTopic());
            }
          });
    }
    return Behaviors.unhandled();
  }

  /** Retries pending requests. */
  private void check() {
    request();
    if (topic != null && isDeleting) {
      topic.tell(new TopicProtocol.Delete(incarnation));
    }
    shutChecks = phase == Phase.OPEN ? 0 : shutChecks + 1;
    if (shutChecks == SHUT_CHECKS_QUIET) {
      logShut();
    }
    if (shutChecks >= SHUT_CHECKS_MAX) {
      shutChecks = 0;
      topics.tell(new TopicsProtocol.OpenRefused(name, "no partition of the topic is reachable"));
    } else if (shutChecks >= SHUT_CHECKS_MAX_WITHOUT_STORE) {
      shards
          .storeTrouble()
          .ifPresent(reason -> topics.tell(new TopicsProtocol.OpenRefused(name, reason)));
    }
    if (isDeleting || isIncomplete()) {
      scheduleCheck();
    }
  }

  private void logShut() {
    String ending = SHUT_LOG.suffix(System.nanoTime());
    if (ending != null) {
      getContext()
          .getLog()
          .warn(
              "topic {}: {} for {} s; its clients wait while this node retries{}",
              name,
              phase == Phase.ATTACHING
                  ? "no response from the topic"
                  : "no response from its partitions",
              CHECK.multipliedBy(SHUT_CHECKS_QUIET).toSeconds(),
              ending);
    }
  }

  private void scheduleCheck() {
    if (!isChecking) {
      isChecking = true;
      getContext().scheduleOnce(CHECK, getContext().getSelf(), Check.INSTANCE);
    }
  }

  private boolean isIncomplete() {
    return topic == null || partitions.containsValue(null);
  }

  private void retrySoon(int retries) {
    if (!isRetrying && isIncomplete() && retries < RETRIES_MAX) {
      isRetrying = true;
      getContext().scheduleOnce(BACKOFF.delay(retries), getContext().getSelf(), new Retry(retries));
    }
  }

  /** Asks for the topic and the partitions whose location is unknown. */
  private void request() {
    if (topic == null) {
      attach();
    }
    for (int index : partitions.keySet()) {
      if (partitions.get(index) == null) {
        locate(index);
      }
    }
  }

  private void attach() {
    shards.tell(
        name, new TopicProtocol.Attach(mayCreate, newSpec, getContext().getSelf().narrow()));
  }

  private void locate(int index) {
    shards.tell(
        name, index, new PartitionEntity.Locate(incarnation, getContext().getSelf().narrow()));
  }

  private Behavior<Object> onAttached(TopicProtocol.Attached attached) {
    if (phase != Phase.ATTACHING && attached.incarnation() != incarnation) {
      return closed(); // it was deleted and re-created
    }
    incarnation = attached.incarnation();
    mayCreate = false; // it exists now
    if (!attached.topic().equals(topic)) {
      topic = attached.topic();
      RemoteWatch.watchWith(getContext(), topic, new TopicEnded(topic));
    }
    return begin(attached);
  }

  private Behavior<Object> begin(TopicProtocol.Attached attached) {
    if (attached.spec().indexes().length > partitions.size()) {
      latest = attached;
      for (int index : attached.spec().indexes()) {
        partitions.putIfAbsent(index, null);
        shards.follow(TopicOrPartition.of(name, index), getContext().getSelf());
      }
    } else if (attached.revision() > latest.revision()) { // otherwise it is stale
      latest = attached;
      publish();
    }
    request();
    scheduleCheck();
    if (phase != Phase.ATTACHING) {
      return this;
    }
    phase = Phase.SHUT;
    return early.unstashAll(this);
  }

  private void onLocated(Located located) {
    int index = located.index();
    if (!partitions.containsKey(index) || partitions.get(index) != null) {
      return;
    }
    ActorRef<PartitionProtocol.Command> actor = located.partition();
    partitions.put(index, new Route(actor, reference(index, actor)));
    RemoteWatch.watchWith(getContext(), actor, new PartitionEnded(index, actor));
    publish();
    for (TopicProtocol.Subscribe waiting : List.copyOf(unlocated)) {
      if (waiting.partition() == index) {
        unlocated.remove(waiting);
        subscribe(waiting);
      }
    }
  }

  private PartitionRef reference(int index, ActorRef<PartitionProtocol.Command> actor) {
    if (RemoteWatch.isLocal(actor)) {
      return new PartitionRef(index, actor, true);
    }
    ActorRef<PartitionProtocol.Command> proxy =
        getContext()
            .spawnAnonymous(
                RemotePartition.create(index, actor, isDeleted::get),
                DispatcherSelector.sameAsParent());
    return new PartitionRef(index, proxy, false);
  }

  /** Does not wait for the former leader, which may be dead, and repeats what it may have lost. */
  private void onLeaderChanged(int shard) {
    if (shards.shardOf(TopicOrPartition.of(name)) == shard) {
      if (topic == null) {
        attach();
      } else if (shards.isDeposed(shard, topic)) {
        onTopicEnded(topic);
      }
    }
    for (int index : partitions.keySet()) {
      if (shards.shardOf(TopicOrPartition.of(name, index)) == shard) {
        if (partitions.get(index) == null) {
          locate(index);
        } else if (shards.isDeposed(shard, partitions.get(index).actor())) {
          onPartitionEnded(index, partitions.get(index).actor());
        }
      }
    }
  }

  private void onTopicEnded(ActorRef<TopicProtocol.Command> ended) {
    if (ended.equals(topic)) {
      topic = null;
      attach();
      retrySoon(0);
      scheduleCheck();
    }
  }

  private void onPartitionEnded(int index, ActorRef<PartitionProtocol.Command> ended) {
    Route route = partitions.get(index);
    if (route != null && route.actor().equals(ended)) {
      partitions.put(index, null);
      publish();
      if (!RemoteWatch.isLocal(ended)) {
        route.local().actor().tell(RemotePartition.Gone.INSTANCE);
      }
      locate(index);
      retrySoon(0);
      scheduleCheck();
    }
  }

  /** Notifies the topic's users of which partitions are reachable. */
  private void publish() {
    List<PartitionRef> known =
        partitions.values().stream().filter(Objects::nonNull).map(Route::local).toList();
    if (known.stream().anyMatch(each -> !each.isOverflow())) {
      phase = Phase.OPEN;
      topics.tell(
          new TopicsProtocol.Opened(
              new OpenTopic(
                  name,
                  latest.spec(),
                  latest.ordersByKey(),
                  TopicSettings.of(latest.settings().byName()),
                  known),
              getContext().getSelf().narrow()));
    } else if (phase == Phase.OPEN) {
      phase = Phase.SHUT;
      topics.tell(new TopicsProtocol.Unavailable(name));
    }
  }

  private Behavior<Object> onCommand(TopicProtocol.Command command) {
    if (command instanceof TopicProtocol.Drain drain) {
      drain.replyTo().tell(Done.getInstance()); // this node no longer uses the topic
      return Behaviors.stopped();
    }
    if (command instanceof TopicProtocol.Delete) {
      isDeleting = true;
      scheduleCheck();
    }
    if (phase == Phase.ATTACHING) {
      stash(command);
    } else if (command instanceof TopicProtocol.Subscribe subscribe) {
      subscribe(subscribe);
    } else if (command instanceof TopicProtocol.Delete) {
      shards.tell(name, new TopicProtocol.Delete(incarnation));
    } else {
      shards.tell(name, command);
    }
    return this;
  }

  private void stash(TopicProtocol.Command command) {
    if (!early.isFull()) {
      early.stash(command);
    } else if (command instanceof TopicProtocol.Ask asked) {
      asked.refuse(
          new BrokerException(Reason.NOT_AVAILABLE, "topic " + name + " has not responded yet"));
    }
  }

  /** Subscribes a connection now, or as soon as the partition is located. */
  private void subscribe(TopicProtocol.Subscribe subscribe) {
    int index = subscribe.partition();
    if (partitions.get(index) == null) {
      unlocated.add(subscribe);
    } else {
      partitions
          .get(index)
          .local()
          .actor()
          .tell(new PartitionProtocol.Subscribe(subscribe.channel(), index, subscribe.consumer()));
    }
  }
}
