package io.herald.broker.shard;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicProtocol.Demand;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.shard.RemotePartition.End;
import io.herald.broker.topic.Topics;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.Locator;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.routing.ShardHost.Request;
import io.herald.config.TopicSettings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/**
 * Represents a topic on a node that uses it, and caches the routes to the topic and its partitions.
 * {@link Topics}, its parent, releases the gateway when no client needs it. Has no durable state.
 *
 * <p>A route is dropped when its shard has a new leader, its actor stops, or its node stops
 * responding. Publishers then use the topic's other partitions. The gateway has no timers: it asks
 * the {@link Locator} for the missing routes, and only while a client needs them.
 */
final class TopicGateway extends AbstractOnMessageBehavior<Object> {
  /** The location of a ready partition; the reply to {@link PartitionEntity.Locate}. */
  record Located(int index, ActorRef<PartitionProtocol.Command> partition) implements NodeMessage {}

  /** A shard that contains this topic or one of its partitions has a new leader, or has split. */
  record LeaderChanged(int shard) {}

  private record TopicEnded(ActorRef<TopicProtocol.Command> topic) {}

  private record PartitionEnded(
      int index, ActorRef<PartitionProtocol.Command> partition, End how) {}

  private record ConsumerEnded(ActorRef<ConnectionMessage> connection) {}

  private enum ProxyEnded {
    INSTANCE
  }

  /**
   * A partition whose location is known.
   *
   * @param actor the partition itself, on any node
   * @param local what this node's clients use: the same actor, or a proxy for it
   */
  private record Route(ActorRef<PartitionProtocol.Command> actor, PartitionRef local) {}

  private final TopicName name;
  private final Shards shards;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final Map<Integer, Route> partitions = new TreeMap<>(); // by index; null = not located
  private final Set<TopicProtocol.Subscribe> unlocated = new LinkedHashSet<>();
  private final AtomicBoolean isDeleted = new AtomicBoolean(); // read by the proxies
  private ActorRef<TopicProtocol.Command> topic; // null while no topic actor is watched
  private TopicProtocol.Attached latest; // null until the topic has responded
  private Demand demand = Demand.WAITING; // how urgently routes are needed; null = none missing
  private Set<Request> requested = Set.of();
  private boolean areRequestsUrgent;
  private Optional<Topics.Creation> creation; // if empty, a missing topic is treated as deleted
  private boolean isOpen; // whether the topic was last reported as open
  private boolean isReleased; // the gateway stops as soon as its proxies have stopped
  private int proxies;

  private TopicGateway(
      ActorContext<Object> context,
      TopicName name,
      Optional<Topics.Creation> creation,
      Shards shards,
      ActorRef<TopicsProtocol.Command> topics) {
    super(context);
    this.name = name;
    this.creation = creation;
    this.shards = shards;
    this.topics = topics;
    shards.follow(TopicOrPartition.of(name), context.getSelf());
    requestMissing();
  }

  static Behavior<TopicProtocol.Command> create(
      TopicName name,
      Optional<Topics.Creation> creation,
      Shards shards,
      ActorRef<TopicsProtocol.Command> topics) {
    return Behaviors.<Object>setup(
            context -> new TopicGateway(context, name, creation, shards, topics))
        .narrow();
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message == TopicProtocol.Gone.INSTANCE || isRecreation(message)) {
      isDeleted.set(true);
      report(new TopicsProtocol.Closed());
      return Behaviors.stopped();
    } else if (message instanceof TopicProtocol.NotCreated rejected && latest == null) {
      report(new TopicsProtocol.NotCreated(rejected.reason()));
      return Behaviors.stopped();
    }
    update(message);
    requestMissing();
    return isReleased && proxies == 0 ? Behaviors.stopped() : this;
  }

  /** Whether the topic was re-created or has lost partitions, so that this gateway must stop. */
  private boolean isRecreation(Object message) {
    return message instanceof TopicProtocol.Attached attached
        && latest != null
        && (attached.incarnation() != latest.incarnation()
            || (attached.revision() > latest.revision()
                && !partitions.keySet().stream().allMatch(attached.spec()::has)));
  }

  private void update(Object message) {
    if (message instanceof TopicProtocol.Attached attached) {
      onAttached(attached);
    } else if (message instanceof TopicProtocol.Rejected rejected) {
      creation = Optional.empty(); // stop asking for the topic to be created
      report(new TopicsProtocol.OpenRejected(rejected.reason()));
    } else if (message instanceof TopicProtocol.NotCreated rejected) {
      report(new TopicsProtocol.OpenRejected(rejected.reason())); // subscriptions stay pending
    } else if (message instanceof Located located) {
      onLocated(located);
    } else if (message instanceof TopicEnded ended) {
      onTopicEnded(ended.topic());
    } else if (message instanceof PartitionEnded ended) {
      onPartitionEnded(ended);
    } else if (message instanceof LeaderChanged changed) {
      onLeaderChanged(changed.shard());
      followSplits();
    } else if (message instanceof ConsumerEnded ended) {
      unlocated.removeIf(each -> each.consumer().connection().equals(ended.connection()));
    } else if (message instanceof Demand more) {
      demand = demand == Demand.WAITING ? Demand.WAITING : more;
    } else if (message instanceof TopicProtocol.Subscribe subscribe) {
      subscribe(subscribe);
    } else if (message == TopicProtocol.Release.INSTANCE) {
      isReleased = true;
      routes().forEach(route -> end(route, End.ORDERLY));
    } else if (message == ProxyEnded.INSTANCE) {
      proxies--;
    } else {
      throw new AssertionError("unhandled " + message);
    }
  }

  /** On stop, cancels all lookups and watches, and rejects the waiting subscriptions. */
  @Override
  public Behavior<Object> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      shards.unfollow(getContext().getSelf());
      request(Set.of(), false);
      if (topic != null) {
        RemoteWatch.unwatch(getContext(), topic);
        confirm(Long.MAX_VALUE);
      }
      routes().forEach(route -> RemoteWatch.unwatch(getContext(), route.actor()));
      for (TopicProtocol.Subscribe each : unlocated) {
        each.consumer()
            .connection()
            .tell(new SubscribeFailed(each.partition(), "to deleted topic/channel", true));
      }
    }
    return Behaviors.unhandled();
  }

  private void requestMissing() {
    Set<Request> missing = missing();
    demand = missing.isEmpty() ? null : demand;
    boolean isNeeded = demand != null || !unlocated.isEmpty() || isOpen;
    request(isNeeded && !isReleased ? missing : Set.of(), demand == Demand.WAITING);
  }

  private Set<Request> missing() {
    Set<Request> missing = new LinkedHashSet<>();
    ActorRef<Object> self = getContext().getSelf();
    if (topic == null) {
      TopicSpec spec = creation.map(Topics.Creation::spec).orElse(TopicSpec.UNSPECIFIED);
      boolean needsSpace = creation.filter(Topics.Creation::needsSpace).isPresent();
      var attach = new TopicProtocol.Attach(creation.isPresent(), spec, self.narrow(), needsSpace);
      missing.add(new Request(TopicOrPartition.of(name), attach));
    }
    partitions.forEach(
        (index, route) -> {
          if (route == null && !awaitsTopic(index)) {
            missing.add(
                new Request(
                    TopicOrPartition.of(name, index),
                    new PartitionEntity.Locate(latest.incarnation(), self.narrow())));
          }
        });
    return missing;
  }

  private void request(Set<Request> wanted, boolean isUrgent) {
    boolean isRaised = isUrgent && !areRequestsUrgent;
    List<Request> withdrawn = requested.stream().filter(each -> !wanted.contains(each)).toList();
    List<Request> added =
        wanted.stream().filter(each -> isRaised || !requested.contains(each)).toList();
    if (!withdrawn.isEmpty() || !added.isEmpty()) {
      shards.locate(new Locator.Update(withdrawn, added, isUrgent));
    }
    requested = wanted;
    areRequestsUrgent = isUrgent;
  }

  /**
   * Whether a partition must not be used until the topic's actor is located. Without that actor,
   * this node would miss changes to the topic. Only partitions in the topic's own shard wait, so
   * that the others stay available while that shard fails over.
   */
  private boolean awaitsTopic(int index) {
    return topic == null && shardOf(index) == shards.shardOf(TopicOrPartition.of(name));
  }

  /**
   * Whether clients can use the topic. To open the topic, all of its partitions in at least one
   * shard must be located, so that publishers do not switch partitions right away. Once the topic
   * is open, one reachable partition is enough.
   */
  private boolean isUsable() {
    Set<Integer> incomplete = new HashSet<>();
    partitions.forEach(
        (index, route) -> {
          if (route == null && !isOpen) {
            incomplete.add(shardOf(index));
          }
        });
    return routes()
        .map(Route::local)
        .filter(each -> !each.isOverflow() && !awaitsTopic(each.index()))
        .anyMatch(each -> !incomplete.contains(shardOf(each.index())));
  }

  private int shardOf(int partition) {
    return shards.shardOf(TopicOrPartition.of(name, partition));
  }

  private Stream<Route> routes() {
    return partitions.values().stream().filter(Objects::nonNull);
  }

  private void onAttached(TopicProtocol.Attached attached) {
    creation = Optional.empty(); // the topic exists now
    if (!attached.topic().equals(topic)) {
      topic = attached.topic();
      RemoteWatch.watchWith(getContext(), topic, new TopicEnded(topic));
    }
    if (latest == null
        || attached.revision() > latest.revision()
        || attached.spec().indexes().length > partitions.size()) {
      latest = attached;
      for (int index : attached.spec().indexes()) {
        partitions.putIfAbsent(index, null);
        shards.follow(TopicOrPartition.of(name, index), getContext().getSelf());
      }
    }
    confirm(latest.revision());
    publish();
  }

  private void confirm(long revision) {
    topic.tell(new TopicProtocol.GatewayConverged(getContext().getSelf().narrow(), revision));
  }

  private void onLocated(Located located) {
    int index = located.index();
    if (isReleased || !partitions.containsKey(index) || partitions.get(index) != null) {
      return;
    }
    ActorRef<PartitionProtocol.Command> actor = located.partition();
    partitions.put(index, new Route(actor, reference(index, actor)));
    RemoteWatch.watchWith(
        getContext(),
        actor,
        new PartitionEnded(index, actor, End.ORDERLY),
        new PartitionEnded(index, actor, End.LOST));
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
                shards.proxyProps(name, index));
    getContext().watchWith(proxy, ProxyEnded.INSTANCE);
    proxies++;
    return new PartitionRef(index, proxy, false);
  }

  private void followSplits() {
    List<TopicOrPartition> keys = new ArrayList<>(List.of(TopicOrPartition.of(name)));
    partitions.keySet().forEach(index -> keys.add(TopicOrPartition.of(name, index)));
    for (TopicOrPartition key : keys) {
      if (shards.follow(key, getContext().getSelf())) {
        onLeaderChanged(shards.shardOf(key));
      }
    }
  }

  /**
   * Rejects the subscriptions that wait for a partition in an unavailable shard. A new client's SUB
   * then fails, whereas an established consumer's connection subscribes again.
   */
  private void rejectSubscriptions(int shard, String reason) {
    for (TopicProtocol.Subscribe each : List.copyOf(unlocated)) {
      if (shardOf(each.partition()) == shard) {
        unlocated.remove(each);
        each.consumer().connection().tell(new SubscribeFailed(each.partition(), reason));
      }
    }
  }

  /** Drops the routes to the former leader immediately, because that node may be dead. */
  private void onLeaderChanged(int shard) {
    for (Route route : routes().toList()) {
      int index = route.local().index();
      if (shardOf(index) == shard && shards.isDeposed(shard, route.actor())) {
        onPartitionEnded(new PartitionEnded(index, route.actor(), End.LOST));
      }
    }
    if (topic != null
        && shards.shardOf(TopicOrPartition.of(name)) == shard
        && shards.isDeposed(shard, topic)) {
      onTopicEnded(topic);
    }
    shards.unavailableReason(shard).ifPresent(reason -> rejectSubscriptions(shard, reason));
  }

  private void onTopicEnded(ActorRef<TopicProtocol.Command> ended) {
    if (ended.equals(topic)) {
      topic = null;
      publish();
    }
  }

  private void onPartitionEnded(PartitionEnded ended) {
    Route route = partitions.get(ended.index());
    if (route != null && route.actor().equals(ended.partition())) {
      partitions.put(ended.index(), null);
      publish();
      end(route, ended.how());
    }
  }

  private static void end(Route route, End how) {
    if (!route.local().isLocal()) {
      route.local().actor().tell(how);
    }
  }

  /** Notifies the topic's users of which partitions are reachable. */
  private void publish() {
    isOpen = isUsable();
    if (isOpen) {
      var open =
          new OpenTopic(
              name,
              latest.spec(),
              latest.ordersByKey(),
              TopicSettings.of(latest.settings().byName()),
              routes().map(Route::local).toList());
      report(new TopicsProtocol.Opened(open));
    } else {
      report(new TopicsProtocol.Unavailable(topic == null));
    }
  }

  private void report(TopicsProtocol.Report event) {
    topics.tell(new TopicsProtocol.FromGateway(name, getContext().getSelf().narrow(), event));
  }

  /** Subscribes a connection now, or as soon as the partition is located. */
  private void subscribe(TopicProtocol.Subscribe subscribe) {
    int index = subscribe.partition();
    if (partitions.get(index) == null) {
      unlocated.add(subscribe); // may wait for hours, so watch for the consumer disconnecting
      ActorRef<ConnectionMessage> connection = subscribe.consumer().connection();
      getContext().watchWith(connection, new ConsumerEnded(connection));
    } else {
      partitions
          .get(index)
          .local()
          .actor()
          .tell(new PartitionProtocol.Subscribe(subscribe.channel(), index, subscribe.consumer()));
    }
  }
}
