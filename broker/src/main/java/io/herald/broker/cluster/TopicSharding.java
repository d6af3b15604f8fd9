package io.herald.broker.cluster;

import akka.Done;
import akka.actor.PoisonPill;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.ClusterEvent.MemberRemoved;
import akka.cluster.Member;
import akka.cluster.sharding.ShardCoordinator.ShardAllocationStrategy;
import akka.cluster.sharding.ShardRegion;
import akka.cluster.sharding.typed.ClusterShardingSettings;
import akka.cluster.sharding.typed.HashCodeMessageExtractor;
import akka.cluster.sharding.typed.ShardingEnvelope;
import akka.cluster.sharding.typed.ShardingMessageExtractor;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import akka.cluster.sharding.typed.javadsl.Entity;
import akka.cluster.sharding.typed.javadsl.EntityContext;
import akka.cluster.sharding.typed.javadsl.EntityTypeKey;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.ClusterSingleton;
import akka.cluster.typed.SingletonActor;
import akka.cluster.typed.Subscribe;
import akka.pattern.Patterns;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import io.herald.broker.partition.Countdown;
import io.herald.broker.placement.LoadMeter;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest.AwaitPartitions;
import io.herald.broker.topic.Topic;
import io.herald.broker.topic.TopicContext;
import io.herald.broker.topic.Topics;
import io.herald.broker.wire.NodeMessage;
import io.herald.lookup.actor.NodeActors;
import io.herald.persistence.lease.Leases;
import io.herald.persistence.lease.RaftGroups;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;

/**
 * Runs topics and partitions as entities of Akka Cluster Sharding: each runs on one node and is
 * started on another if that node stops. Sharding alone cannot exclude that an entity runs twice
 * during a network partition; the lease ({@link LeasedEntity}) does.
 */
public final class TopicSharding implements Topics.ClusterTopics {
  private static final EntityTypeKey<Topic.Command> TOPIC =
      EntityTypeKey.create(Topic.Command.class, "topic");
  private static final EntityTypeKey<PartitionEntity.Command> PARTITION =
      EntityTypeKey.create(PartitionEntity.Command.class, "partition");
  private static final String TOPIC_LEASE = "topic|";
  private static final String PARTITION_LEASE = "partition|";

  /** The actor on each node that answers {@link WhatRuns}. */
  private static final String HOSTED = "herald-hosted";

  /** Asks a node for its partitions of a topic; there is one answer for each partition. */
  record WhatRuns(TopicName topic, ActorRef<TopicGateway.Hosted> replyTo) implements NodeMessage {}

  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** When all nodes stop together, topics start nowhere. */
  private static final Duration ARRIVAL_MAX = Duration.ofSeconds(1);

  private static final String COORDINATORS = "/system/sharding/*Coordinator/singleton/coordinator";
  private static final String INITIALIZED =
      "akka.cluster.sharding.ShardCoordinator$Internal$StateInitialized$"; // Java cannot name it
  private static final Duration HURRY_INTERVAL = Duration.ofMillis(20);
  private static final int HURRY_TICKS = 50;

  private final ActorSystem<?> system;
  private final TopicContext shared;
  private final Leases leases;
  private final Supplier<Optional<String>> storeTrouble;
  private final Map<TopicName, Set<TopicGateway.Hosted>> hosted = new HashMap<>(); // guards itself
  private final LoadPlacement placement;
  private final Optional<AppendCalls> calls;
  private final EntityRoute<Topic.Command> topics;
  private final EntityRoute<PartitionEntity.Command> partitions;

  private TopicSharding(
      ActorSystem<?> system,
      TopicContext shared,
      Leases leases,
      Optional<RaftGroups> parts,
      Supplier<Optional<String>> storeTrouble) {
    this.system = system;
    this.shared = shared;
    this.leases = leases;
    this.storeTrouble = storeTrouble;
    this.placement = LoadPlacement.start(system, shared.stats());
    this.calls = parts.map(each -> AppendCalls.start(system, each.calls(), System::nanoTime));
    int shards = ClusterShardingSettings.create(system).numberOfShards();
    this.topics =
        new EntityRoute<>(
            system,
            TOPIC,
            parts.isPresent()
                ? new ShardExtractor<>(id -> parts.get().groupOf(TOPIC_LEASE + id))
                : new HashCodeMessageExtractor<>(shards));
    this.partitions =
        new EntityRoute<>(
            system,
            PARTITION,
            parts.isPresent()
                ? new ShardExtractor<>(id -> parts.get().groupOf(PARTITION_LEASE + id))
                : placement.extractor());
  }

  /**
   * Starts to accept topics and partitions on this node.
   *
   * @param parts the parts of the store, if some are nearer to this node than others
   * @param storeTrouble supplies the reason why this node cannot use the store; empty if it can
   */
  public static TopicSharding start(
      ActorSystem<?> system,
      TopicContext shared,
      Leases leases,
      Optional<RaftGroups> parts,
      Supplier<Optional<String>> storeTrouble) {
    TopicSharding started = new TopicSharding(system, shared, leases, parts, storeTrouble);
    Function<Duration, Optional<ShardAllocationStrategy>> atHome =
        awayMax ->
            parts.map(
                each ->
                    new HomeAllocation(
                        Cluster.get(system).selfMember().address(),
                        each,
                        awayMax,
                        System::nanoTime));
    started.topics.open(
        started::topicEntity, Topic.Leave.INSTANCE, atHome.apply(HomeAllocation.TOPICS_AWAY_MAX));
    started.partitions.open(
        started::partitionEntity,
        PartitionEntity.Leave.INSTANCE,
        atHome
            .apply(HomeAllocation.PARTITIONS_AWAY_MAX)
            .or(() -> Optional.of(started.placement.strategy())));
    NodeActors.start(system, hurryCoordinators(), "herald-coordinator-pace", Props.empty());
    NodeActors.start(
        system,
        Behaviors.<WhatRuns>receiveMessage(
            query -> {
              started.hosted(query.topic()).forEach(query.replyTo()::tell);
              return Behaviors.same();
            }),
        HOSTED,
        Props.empty());
    return started;
  }

  /**
   * When the oldest node has gone, Akka starts the coordinators that place entities on the next
   * one, where they wait half a second for news of ended regions. The removal of the node is that
   * news, so this actor ends the wait. The message is internal to Akka, and ignored at all other
   * times.
   */
  private static Behavior<Object> hurryCoordinators() {
    return Behaviors.setup(
        context -> {
          ActorSystem<?> system = context.getSystem();
          Object initialized = Class.forName(INITIALIZED).getField("MODULE$").get(null);
          Cluster.get(system)
              .subscriptions()
              .tell(Subscribe.create(context.getSelf().narrow(), MemberRemoved.class));
          return Behaviors.receiveMessage(
              message -> {
                int left = message instanceof Integer ticks ? ticks : HURRY_TICKS;
                system.classicSystem().actorSelection(COORDINATORS).tell(initialized, null);
                if (left > 0) {
                  context.scheduleOnce(HURRY_INTERVAL, context.getSelf(), left - 1);
                }
                return Behaviors.same();
              });
        });
  }

  private Behavior<Topic.Command> topicEntity(EntityContext<Topic.Command> entity) {
    TopicName name = new TopicName(entity.getEntityId());
    return LeasedEntity.create(
        leases,
        TOPIC_LEASE + name,
        entity.getShard(),
        ownership ->
            Topic.create(
                shared,
                name,
                TopicSpec.of(1),
                ownership,
                context -> new ShardedHost(context, name, this)),
        Topic.Leave.INSTANCE);
  }

  private Behavior<PartitionEntity.Command> partitionEntity(
      EntityContext<PartitionEntity.Command> entity) {
    PartitionKey key = PartitionKey.parse(entity.getEntityId());
    return LeasedEntity.create(
        leases,
        PARTITION_LEASE + entity.getEntityId(),
        entity.getShard(),
        ownership -> PartitionEntity.create(shared, key.topic(), key.index(), ownership, this),
        PartitionEntity.Leave.INSTANCE);
  }

  /** Starts the singleton that starts all stored topics. */
  public void awaken(CurrentPersistenceIdsQuery store) {
    ClusterSingleton.get(system)
        .init(
            SingletonActor.of(
                    NodeActors.supervised(TopicLoader.create(store, this::wake)), "herald-awakener")
                .withStopMessage(TopicLoader.Stop.INSTANCE));
  }

  /**
   * Moves this node's topics and partitions to other nodes; completes when none is left, and they
   * have had a moment to start there. Clients connected to this node continue to use them.
   *
   * <p>Topics go first. Clients wait only while their partition moves, and a partition cannot start
   * without its topic.
   *
   * @param headStart how long the partitions wait for the topics at most
   */
  public CompletionStage<Done> handOver(Duration headStart) {
    List<TopicName> moving;
    synchronized (hosted) {
      moving = hosted.keySet().stream().limit(TopicLoader.AT_ONCE).toList();
    }
    partitions.bypassRegion();
    topics.bypassRegion();
    CompletionStage<Boolean> topicsGone = topics.stopRegion();
    return topicsGone
        .thenCompose(gone -> awaitArrival(moving, "herald-topics-arrive"))
        .toCompletableFuture()
        .completeOnTimeout(Done.getInstance(), headStart.toMillis(), TimeUnit.MILLISECONDS)
        .thenCompose(done -> partitions.stopRegion())
        .thenCombine(topicsGone, Boolean::logicalAnd)
        .thenCompose(gone -> awaitArrival(moving, "herald-partitions-arrive"));
  }

  /**
   * Waits until topics run with all their partitions. Once this node leaves the cluster, the others
   * have much else to do, and if it was the oldest one, nothing can start until its coordinators
   * have moved.
   */
  private CompletionStage<Done> awaitArrival(List<TopicName> moved, String name) {
    CompletableFuture<Done> done = new CompletableFuture<>();
    Behavior<Done> waiting =
        Behaviors.setup(
            context -> {
              ActorRef<Done> count =
                  context.spawnAnonymous(Countdown.create(moved.size(), context.getSelf()));
              Runnable arrived = () -> count.tell(Done.getInstance());
              moved.forEach(
                  topic -> wake(topic, TopicLoader.collector(context, ARRIVAL_MAX, arrived)));
              return Countdown.one(done::complete);
            });
    system.systemActorOf(waiting, name, Props.empty());
    return done;
  }

  /**
   * Stops the regions as soon as they have no topics and partitions. A region that has messages for
   * a partition that no node takes any more, because all are stopping, would wait for a new owner
   * until the limit of its shutdown.
   */
  public void stopRegionsWhenEmpty() {
    for (EntityRoute<?> route : List.of(partitions, topics)) {
      for (akka.actor.ActorRef region : route.regions()) {
        system.systemActorOf(
            stopWhenEmpty(region), "herald-end-of-" + region.path().name(), Props.empty());
      }
    }
  }

  private static Behavior<Object> stopWhenEmpty(akka.actor.ActorRef region) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> {
                  timers.startTimerWithFixedDelay(
                      ShardRegion.getShardRegionStateInstance(), POLL_INTERVAL);
                  context.watch(Adapter.<Object>toTyped(region));
                  return Behaviors.receive(Object.class)
                      .onMessage(
                          ShardRegion.CurrentShardRegionState.class,
                          state -> {
                            if (state.getShards().isEmpty() && state.getFailed().isEmpty()) {
                              region.tell(PoisonPill.getInstance(), akka.actor.ActorRef.noSender());
                            }
                            return Behaviors.same();
                          })
                      .onAnyMessage(
                          query -> {
                            region.tell(query, Adapter.toClassic(context.getSelf()));
                            return Behaviors.same();
                          })
                      .onSignal(Terminated.class, ended -> Behaviors.stopped())
                      .build();
                }));
  }

  @Override
  public Behavior<Topic.Command> gateway(
      TopicName name, boolean mayCreate, TopicSpec newSpec, ActorRef<Topics.Command> users) {
    return TopicGateway.create(name, mayCreate, newSpec, this, users);
  }

  /**
   * Notes that a partition runs on this node. A topic is registered for /lookup with its first
   * partition and removed with its last, so that consumers connect to the nodes that have messages.
   */
  void opened(TopicName topic, TopicGateway.Hosted partition) {
    synchronized (hosted) {
      boolean isFirst = !hosted.containsKey(topic);
      hosted.computeIfAbsent(topic, first -> new HashSet<>()).add(partition);
      if (isFirst) {
        shared.listener().topicOpened(topic);
      }
    }
  }

  /** Notes that a partition no longer runs on this node. */
  void closed(TopicName topic, TopicGateway.Hosted partition) {
    synchronized (hosted) {
      Set<TopicGateway.Hosted> here = hosted.get(topic);
      here.remove(partition);
      if (here.isEmpty()) {
        hosted.remove(topic);
        shared.listener().topicLeft(topic);
      }
    }
  }

  private Set<TopicGateway.Hosted> hosted(TopicName topic) {
    synchronized (hosted) {
      return Set.copyOf(hosted.getOrDefault(topic, Set.of()));
    }
  }

  /** Asks all nodes that can be reached, this one too, which partitions of a topic they run. */
  void askAllNodes(TopicName topic, ActorRef<TopicGateway.Hosted> replyTo) {
    CurrentClusterState state = Cluster.get(system).state();
    for (Member member : state.getMembers()) {
      if (!state.getUnreachable().contains(member)) {
        NodeActors.on(system, member.address().toString(), HOSTED)
            .tell(new WhatRuns(topic, replyTo));
      }
    }
  }

  public int partitions() {
    synchronized (hosted) {
      return hosted.values().stream().mapToInt(Set::size).sum();
    }
  }

  public LoadMeter meter() {
    return placement.meter();
  }

  /** Starts a topic and informs {@code replyTo} when all its partitions run. */
  private void wake(TopicName topic, ActorRef<PartitionReply> replyTo) {
    tell(topic, Topic.Wake.INSTANCE);
    tell(topic, new Topic.Ask(new AwaitPartitions(), replyTo));
  }

  /** Sends a command to a topic on any node. */
  void tell(TopicName topic, Topic.Command command) {
    topics.tell(topic.value(), command);
  }

  /** Sends a command to a partition on any node, and starts it if necessary. */
  void tell(TopicName topic, int partition, PartitionEntity.Command command) {
    partitions.tell(new PartitionKey(topic, partition).toString(), command);
  }

  /** Discards the leases of a deleted topic. */
  void forget(TopicName topic, int partitions) {
    leases.forget(TOPIC_LEASE + topic);
    for (int index = 0; index < partitions; index++) {
      leases.forget(PARTITION_LEASE + new PartitionKey(topic, index));
    }
  }

  /** Why this node cannot use the store; empty if it can. */
  Optional<String> storeTrouble() {
    return storeTrouble.get();
  }

  /** Empty unless the store has connections between the nodes. */
  Optional<AppendCalls> calls() {
    return calls;
  }

  boolean isLocal(ActorRef<?> actor) {
    return actor.path().address().hasLocalScope()
        || actor.path().address().equals(Cluster.get(system).selfMember().address());
  }

  /**
   * Route to all entities of one type in the cluster: this node's shard region or, after the node
   * has moved its entities away and stopped its region, a proxy for the regions of other nodes.
   *
   * @param <C> commands of the entities
   */
  private static final class EntityRoute<C> {
    private final ActorSystem<?> system;
    private final EntityTypeKey<C> type;
    private final ShardingMessageExtractor<ShardingEnvelope<C>, C> shards;
    private volatile ActorRef<ShardingEnvelope<C>> region;
    private volatile ActorRef<ShardingEnvelope<C>> entry;

    EntityRoute(
        ActorSystem<?> system,
        EntityTypeKey<C> type,
        ShardingMessageExtractor<ShardingEnvelope<C>, C> shards) {
      this.system = system;
      this.type = type;
      this.shards = shards;
    }

    /** Starts to accept entities on this node. Must be called before the first command is sent. */
    void open(
        Function<EntityContext<C>, Behavior<C>> entity,
        C stopMessage,
        Optional<ShardAllocationStrategy> placement) {
      Entity<C, ShardingEnvelope<C>> accepted =
          Entity.of(type, entity::apply).withStopMessage(stopMessage).withMessageExtractor(shards);
      if (placement.filter(HomeAllocation.class::isInstance).isPresent()) {
        accepted = accepted.withSettings(HomeAllocation.settings(system));
      }
      region =
          ClusterSharding.get(system)
              .init(placement.map(accepted::withAllocationStrategy).orElse(accepted));
      entry = region;
    }

    /** This node's region, and the proxy if there is one. */
    Set<akka.actor.ActorRef> regions() {
      return Set.copyOf(List.of(Adapter.toClassic(region), Adapter.toClassic(entry)));
    }

    /** Lets this node's region move its entities to other nodes; completes when it has ended. */
    CompletionStage<Boolean> stopRegion() {
      return Patterns.gracefulStop(
          Adapter.toClassic(region), Duration.ofDays(1), ShardRegion.gracefulShutdownInstance());
    }

    /** Switches to the proxy before the region stops, so that commands still reach the entities. */
    void bypassRegion() {
      entry =
          Adapter.toTyped(
              akka.cluster.sharding.ClusterSharding.get(Adapter.toClassic(system))
                  .startProxy(type.name(), Optional.empty(), classic(shards)));
    }

    void tell(String entityId, C command) {
      entry.tell(new ShardingEnvelope<>(entityId, command));
    }

    private static <C> ShardRegion.MessageExtractor classic(
        ShardingMessageExtractor<ShardingEnvelope<C>, C> typed) {
      return new ShardRegion.MessageExtractor() {
        @Override
        public String entityId(Object message) {
          return message instanceof ShardingEnvelope<?> envelope ? envelope.entityId() : null;
        }

        @Override
        public Object entityMessage(Object message) {
          return message instanceof ShardingEnvelope<?> envelope ? envelope.message() : message;
        }

        @Override
        public String shardId(Object message) {
          return message instanceof ShardRegion.StartEntity start
              ? typed.shardId(start.entityId())
              : typed.shardId(entityId(message));
        }
      };
    }
  }

  /**
   * Identifies a partition in the cluster.
   *
   * @param index from 0
   */
  public record PartitionKey(TopicName topic, int index) {

    /** Parses the output of {@link #toString}. */
    public static PartitionKey parse(String text) {
      int slash = text.lastIndexOf('/');
      return new PartitionKey(
          new TopicName(text.substring(0, slash)), Integer.parseInt(text.substring(slash + 1)));
    }

    /**
     * Returns {@code TOPIC/INDEX}, the entity id. It is also part of the lease's name, which is
     * stored.
     */
    @Override
    public String toString() {
      return topic.value() + "/" + index;
    }
  }

  /**
   * Finds the shard of an entity by its id.
   *
   * @param <C> commands of the entities
   */
  static final class ShardExtractor<C> extends ShardingMessageExtractor<ShardingEnvelope<C>, C> {
    private final ToIntFunction<String> shardOf;

    ShardExtractor(ToIntFunction<String> shardOf) {
      this.shardOf = shardOf;
    }

    @Override
    public String entityId(ShardingEnvelope<C> envelope) {
      return envelope.entityId();
    }

    @Override
    public String shardId(String entityId) {
      return Integer.toString(shardOf.applyAsInt(entityId));
    }

    @Override
    public C unwrapMessage(ShardingEnvelope<C> envelope) {
      return envelope.message();
    }
  }
}
