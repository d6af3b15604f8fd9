package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.PartitionRequest.AwaitChannels;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.broker.topic.Topic;
import io.herald.broker.topic.Topics;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.Locator;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.routing.ShardHost;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RandomName;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.concurrent.Failures;
import io.herald.config.Endpoint;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * This node's access to topics and partitions on any node. It connects the store's {@link
 * Leadership} to the {@link ShardHost}, the {@link TopicLoader} and the {@link TopicGateway}s.
 * Thread-safe.
 *
 * <p>The embedded store is one shard with a permanent leader. It differs from a shared store only
 * in never having to wait for another node, and this class handles all the resulting differences.
 */
public final class Shards implements Topics.Router, Topic.Host {
  /** Retry interval for requests; longer than partitions usually need to reply. */
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(3);

  private record ReadFailure(TopicOrPartition key, String reason) {
    UnreadableTopic topic() {
      return new UnreadableTopic(key.topic(), reason);
    }
  }

  private final ActorSystem<?> system;
  private final TopicContext shared;
  private final Leadership leadership;
  private final Supplier<Optional<String>> storeTrouble;
  private final ActorRef<ShardHost.Command> host;
  private final ActorRef<Locator.Command> locator;
  private final Map<String, ReadFailure> unreadable = new ConcurrentHashMap<>(); // by topic
  private final Set<TopicName> unloaded = ConcurrentHashMap.newKeySet(); // announced, not loaded
  private final Map<Integer, Set<ActorRef<Object>>> gateways =
      new ConcurrentHashMap<>(); // by shard
  private final Map<Integer, RecoveredShard> recovered = new ConcurrentHashMap<>(); // by shard
  private final IdleTopics idle;
  private final Set<Integer> led = ConcurrentHashMap.newKeySet();
  private final Set<Integer> silent = ConcurrentHashMap.newKeySet(); // leader does not respond
  private volatile boolean isStarted;
  private volatile boolean isLoading;

  /**
   * Starts to route commands. This node runs no shard and opens no topic until {@link #start}.
   *
   * @param storeTrouble supplies the reason why this node cannot use the store; empty if it can
   */
  public Shards(
      ActorSystem<?> system,
      TopicContext shared,
      Leadership leadership,
      Supplier<Optional<String>> storeTrouble) {
    this.system = system;
    this.shared = shared;
    this.leadership = leadership;
    this.storeTrouble = storeTrouble;
    shared
        .directory()
        .unavailableReasons(
            key ->
                leadership.shards() == 0
                    ? Optional.empty()
                    : leadership
                        .unavailableReason(leadership.shardOf(key))
                        .or(() -> silentLeader(leadership.shardOf(key)))
                        .or(
                            () ->
                                Optional.ofNullable(unreadable.get(key.topic()))
                                    // With a shared store, do not fail clients, because
                                    // another leader may be able to read the topic.
                                    .filter(failure -> !isShared())
                                    .map(ReadFailure::reason)));
    shared
        .stats()
        .unreadableTopics(() -> unreadable.values().stream().map(ReadFailure::topic).toList());
    Behavior<ShardHost.Command> behavior = ShardHost.create(leadership, new Factory());
    this.host = NodeActors.start(system, behavior, ShardHost.NAME, Props.empty());
    this.idle = new IdleTopics(system, shared, host, isShared());
    this.locator =
        NodeActors.start(
            system, Locator.create(leadership, host, silent), "herald-locator", Props.empty());
  }

  /** Whether topics and partitions can run on other nodes. */
  public boolean isShared() {
    return !(leadership instanceof SoleLeader);
  }

  /** Registers the stored topics for lookup, so that clients find them while they are loading. */
  public void expect(List<TopicName> stored) {
    unloaded.addAll(stored);
    stored.forEach(shared.listener()::topicOpened);
  }

  /**
   * Runs the stored topics and partitions of each shard while this node leads it.
   *
   * @param local lists the logs of at least this node's shards, without waiting for other nodes
   * @param all lists the logs of all shards
   * @return completes when the topics of the first shard have started, or have failed to start
   */
  public CompletionStage<Done> start(
      CurrentPersistenceIdsQuery local, CurrentPersistenceIdsQuery all) {
    var loaded = new CompletableFuture<Done>();
    ActorRef<TopicLoader.Command> loader =
        NodeActors.start(
            system,
            TopicLoader.create(
                local, leadership::shardOf, this::wake, idle, loaded, now -> isLoading = now),
            "herald-topic-loader",
            Props.empty());
    leadership.listen(new Elections(loader, all));
    isStarted = true;
    return loaded;
  }

  /** Whether this node leads a topic or partition, and therefore has all its data. */
  public boolean leads(TopicOrPartition key) {
    return !led.isEmpty() && led.contains(shardOf(key));
  }

  /** Whether this node is still loading the topics of a shard after an election. */
  public boolean isLoading() {
    return isLoading;
  }

  /** The shards that can contain topics; empty until this node knows its cluster. */
  public IntStream all() {
    return IntStream.range(0, leadership.shards()).filter(leadership::mayHaveTopics);
  }

  /** The shards of a topic's partitions. */
  public IntStream of(TopicName topic, TopicSpec spec) {
    return IntStream.of(spec.indexes()).map(index -> shardOf(TopicOrPartition.of(topic, index)));
  }

  /** Whether this node leads a shard, or one of the given other nodes does. */
  public boolean isServed(int shard, Set<Endpoint> others) {
    return led.contains(shard)
        || leadership.leader(shard).filter(known -> others.contains(known.node())).isPresent();
  }

  public boolean isStarted() {
    return isStarted;
  }

  /** The topics that have failed to load on this node. */
  public Set<String> unreadableTopics() {
    return Set.copyOf(unreadable.keySet());
  }

  /** Stops unused topics before all shards are transferred; completes within seconds. */
  public CompletionStage<Done> prepareToLeave() {
    return idle.prepareTransfer(key -> true);
  }

  /** Stops this node's topics and partitions; completes when they have flushed their state. */
  public CompletionStage<Done> stop() {
    var stopped = new CompletableFuture<Done>();
    host.tell(new ShardHost.Stop(stopped));
    return stopped;
  }

  @Override
  public Behavior<TopicProtocol.Command> gateway(
      TopicName name, Optional<Topics.Creation> creation, ActorRef<TopicsProtocol.Command> topics) {
    requireStarted();
    return TopicGateway.create(name, creation, this, topics);
  }

  @Override
  public ReplyCollector.Retry retry() {
    return new ReplyCollector.Retry(RETRY_INTERVAL, isShared());
  }

  @Override
  public Duration timeout(boolean isChange) {
    return isChange && !isShared() ? Timeouts.DISK_CHANGE : Timeouts.TOPIC_REQUEST;
  }

  /** Rejects requests before {@link #start}, because the store may still appear empty. */
  public void requireStarted() {
    if (!isStarted) {
      throw new BrokerException(
          BrokerException.Reason.NOT_AVAILABLE, storeTrouble().orElse("this node is starting"));
    }
  }

  /** The number of partitions on this node, whether running or passivated. */
  public int partitions() {
    return shared.activity().count();
  }

  /** Selects the event loop of the proxy for a partition on another node. */
  Props proxyProps(TopicName topic, int partition) {
    return shared.propsOf(topic, partition);
  }

  /**
   * Starts a topic with all its partitions. With a shared store, waits only for partition 0, which
   * is in the topic's shard, because the other partitions may have no leader.
   */
  private void wake(
      ActorContext<?> loader, TopicName topic, ActorRef<StatusReply<PartitionResults>> replyTo) {
    TopicRequest request = isShared() ? new AwaitPartition(0) : new AwaitChannels();
    ReplyCollector.Sender sender =
        (collector, anyVersion) -> {
          tell(topic, TopicProtocol.Wake.INSTANCE);
          tell(topic, new TopicProtocol.Ask(request, collector));
        };
    Supplier<Optional<String>> unavailable = () -> shared.directory().unavailableReason(topic);
    unavailable
        .get()
        .ifPresentOrElse(
            reason -> replyTo.tell(StatusReply.error(reason)),
            () ->
                loader.spawnAnonymous(
                    ReplyCollector.create(
                        false,
                        Timeouts.TOPIC_REQUEST,
                        sender,
                        Optional.of(retry()),
                        unavailable,
                        replyTo)));
  }

  @Override
  public void tell(ShardHost.Command command) {
    host.tell(command);
  }

  @Override
  public void tell(TopicName topic, TopicProtocol.Command command) {
    host.tell(new ShardHost.Envelope(TopicOrPartition.of(topic), (NodeMessage) command, 0));
  }

  @Override
  public void tell(PartitionId id, PartitionProtocol.Command command) {
    var forward = new PartitionEntity.Forward(id.incarnation(), command);
    host.tell(new ShardHost.Envelope(TopicOrPartition.of(id.topic(), id.index()), forward, 0));
  }

  @Override
  public CompletionStage<TopicState> repair(
      TopicName topic, TopicState stored, LeaderEpoch leaderEpoch) {
    boolean isListed = unloaded.remove(topic);
    if (!topic.isEphemeral()
        && stored.predates(leaderEpoch.recoveredMillis(), NodeClock.millis())) {
      return reconcile(topic, stored);
    } else if (!isShared() && DamagedTopic.isDamaged(shared, topic, stored)) {
      return DamagedTopic.repair(this, topic, stored)
          .whenComplete(
              (state, failure) ->
                  unreadable(
                      TopicOrPartition.of(topic),
                      Optional.ofNullable(failure).map(it -> Failures.unwrap(it).getMessage())));
    } else if (isListed && stored.phase() == TopicState.Phase.NONE) {
      // A crash has left the topic's event log empty. Re-create the topic, because clients may
      // already have found it through lookup.
      var spec = TopicSpec.of(shared.settings().get().cluster().defaultPartitions());
      return CompletableFuture.completedStage(
          stored.apply(new TopicEvent.TopicCreated(NodeClock.millis(), spec)));
    }
    return CompletableFuture.completedStage(stored);
  }

  private CompletionStage<TopicState> reconcile(TopicName topic, TopicState stored) {
    RecoveredShard shard = recovered.get(shardOf(TopicOrPartition.of(topic)));
    if (shard == null) {
      return CompletableFuture.failedStage(new CancellationException("this node has resigned"));
    }
    return shard
        .reconcile(topic, stored)
        .thenApply(
            merged -> {
              if (!merged.equals(stored)) {
                shared.listener().topicRecovered(topic, merged.channels());
              }
              return merged;
            });
  }

  /** Reads a manifest without starting its partition; fails if it is unreadable. */
  CompletionStage<ManifestState> readManifest(PartitionId id) {
    var result = new CompletableFuture<ManifestState>();
    system.systemActorOf(
        Behaviors.<EventKeeper.Reply<ManifestState>>setup(
            context -> {
              context.spawnAnonymous(
                  EventKeeper.<ManifestEvent, ManifestState>durable(
                      id.manifestPersistenceId(),
                      shared.plugins(),
                      ManifestState.EMPTY,
                      ManifestState::apply,
                      context.getSelf()::tell),
                  DispatcherSelector.sameAsParent());
              return Behaviors.receiveMessage(
                  reply -> {
                    if (reply instanceof EventKeeper.Recovered<ManifestState> read) {
                      result.complete(read.state());
                    } else {
                      result.completeExceptionally(
                          BrokerException.notStored(
                              "the manifest of partition " + id + " is unreadable"));
                    }
                    return Behaviors.stopped();
                  });
            }),
        RandomName.of("herald-manifest-"),
        Props.empty());
    return result;
  }

  @Override
  public void unreadable(TopicOrPartition key, Optional<String> reason) {
    if (reason.isEmpty()) {
      unreadable.computeIfPresent(key.topic(), (any, last) -> last.key().equals(key) ? null : last);
    } else {
      String text = "topic %s cannot be read: %s".formatted(key.topic(), reason.get());
      unreadable.put(key.topic(), new ReadFailure(key, text));
    }
  }

  @Override
  public void announce(TopicName topic, TopicState state) {
    if (isShared() && state.isLive()) {
      shared.listener().topicDefined(topic, state.spec());
    } else if (isShared()) {
      shared.listener().topicAbsent(topic);
    } else if (state.isLive()) {
      shared.stats().traffic().opened(topic, state.settings()); // also for an unused topic
      shared.stats().expectPartitions(topic, state.spec().indexes());
    } else {
      shared.stats().traffic().closed(topic);
    }
  }

  /** Drops a stopped partition's counters if the partition may restart on another node. */
  void left(TopicOrPartition partition) {
    if (isShared()) {
      forget(partition);
    }
  }

  private void forget(TopicOrPartition partition) {
    var topic = new TopicName(partition.topic());
    shared.activity().forget(partition);
    shared
        .stats()
        .removePartition(
            topic,
            partition.partition(),
            channel -> {
              if (channel.isEphemeral()) { // ephemeral channels do not move with the partition
                shared.listener().channelDeleted(topic, channel);
              }
            });
  }

  void locate(Locator.Update update) {
    locator.tell(update);
  }

  /** Subscribes a gateway to leader changes of the key's shard; false if already subscribed. */
  boolean follow(TopicOrPartition key, ActorRef<Object> gateway) {
    int shard = shardOf(key);
    boolean isNew =
        gateways.computeIfAbsent(shard, any -> ConcurrentHashMap.newKeySet()).add(gateway);
    return shard == shardOf(key) ? isNew : follow(key, gateway); // retry after a shard split
  }

  void unfollow(ActorRef<Object> gateway) {
    gateways.values().forEach(followers -> followers.remove(gateway));
  }

  int shardOf(TopicOrPartition key) {
    return leadership.shardOf(key);
  }

  Optional<String> unavailableReason(int shard) {
    return leadership.unavailableReason(shard);
  }

  /** The error for clients if the shard's leader does not respond to this node. */
  private Optional<String> silentLeader(int shard) {
    return silent.contains(shard) && !led.contains(shard)
        ? leadership
            .leader(shard)
            .map(
                leader ->
                    "this node gets no response from the leader, %s. Use another node, and check the network and the firewall for the cluster port"
                        .formatted(leader.node()))
        : Optional.empty();
  }

  public Set<Integer> unavailableShards() {
    return IntStream.range(0, leadership.shards())
        .filter(shard -> unavailableReason(shard).isPresent())
        .boxed()
        .collect(Collectors.toSet());
  }

  /** Whether an actor runs on another node that is known to no longer lead the shard. */
  boolean isDeposed(int shard, ActorRef<?> actor) {
    Optional<Endpoint> leader = leadership.leader(shard).map(Leadership.Leader::node);
    return !RemoteWatch.isLocal(actor) // a local actor is stopped when this node resigns
        && leader
            .map(node -> !NodeActors.address(system.address(), node).equals(actor.path().address()))
            .orElseGet(() -> unavailableReason(shard).isPresent());
  }

  @Override
  public Optional<String> storeTrouble() {
    return storeTrouble.get();
  }

  private final class Elections implements Leadership.Listener {
    private final ActorRef<TopicLoader.Command> loader;
    private final CurrentPersistenceIdsQuery store;

    Elections(ActorRef<TopicLoader.Command> loader, CurrentPersistenceIdsQuery store) {
      this.loader = loader;
      this.store = store;
    }

    @Override
    public void elected(int shard, LeaderEpoch leaderEpoch) {
      isLoading = true; // set early, before the loader learns of the election
      led.add(shard);
      if (leaderEpoch.recoveredMillis() > 0) {
        recovered.put(
            shard,
            new RecoveredShard(
                system,
                shared,
                host,
                Shards.this::unavailableShards,
                leaderEpoch.recoveredMillis()));
      }
      host.tell(new ShardHost.Elected(shard, leaderEpoch));
      loader.tell(new TopicLoader.Leads(shard, true));
      if (leaderEpoch.recoveredMillis() > 0) {
        recovered
            .get(shard)
            .start(
                store,
                key -> shardOf(key) == shard,
                topics -> loader.tell(new TopicLoader.Missing(topics)));
      }
    }

    @Override
    public CompletionStage<Done> resigned(int shard) {
      var stopped = new CompletableFuture<Done>();
      led.remove(shard);
      Optional.ofNullable(recovered.remove(shard)).ifPresent(RecoveredShard::stop);
      loader.tell(new TopicLoader.Leads(shard, false));
      host.tell(new ShardHost.Resigned(shard, stopped));
      return stopped.applyToEither(
          system.getWhenTerminated(),
          done -> {
            unreadable.values().removeIf(failure -> shardOf(failure.key()) == shard);
            return done;
          });
    }

    @Override
    public CompletionStage<Done> prepareTransfer(int shard) {
      return idle.prepareTransfer(key -> shardOf(key) == shard);
    }

    @Override
    public void shardsChanged() {
      host.tell(ShardHost.ShardsChanged.INSTANCE);
      for (int shard = 0; shard < leadership.shards(); shard++) {
        leaderChanged(shard);
      }
    }

    @Override
    public void leaderChanged(int shard) {
      host.tell(new ShardHost.LeaderChanged(shard));
      locator.tell(new Locator.LeaderChanged(shard));
      var changed = new TopicGateway.LeaderChanged(shard);
      gateways.getOrDefault(shard, Set.of()).forEach(gateway -> gateway.tell(changed));
    }
  }

  private final class Factory implements ShardHost.Entities {
    @Override
    @SuppressWarnings("unchecked") // tell sends only commands of the entity's type
    public Behavior<Object> create(TopicOrPartition key, LeaderEpoch leaderEpoch) {
      var name = new TopicName(key.topic());
      Behavior<?> entity =
          key.isTopic()
              ? Topic.create(shared, name, leaderEpoch, Shards.this)
              : PartitionEntity.create(shared, name, key.partition(), leaderEpoch, Shards.this);
      return (Behavior<Object>) entity;
    }

    @Override
    public Props props(TopicOrPartition key) {
      var topic = new TopicName(key.topic());
      long position =
          IntStream.range(0, key.partition())
              .mapToObj(index -> TopicOrPartition.of(topic, index))
              .filter(other -> nodeOf(other).equals(nodeOf(key)))
              .count();
      return shared.propsOf(topic, (int) position);
    }

    private Optional<Endpoint> nodeOf(TopicOrPartition key) {
      return leadership.leader(leadership.shardOf(key)).map(Leadership.Leader::node);
    }

    @Override
    public Object stopCommand(TopicOrPartition key) {
      return key.isTopic() ? TopicProtocol.Leave.INSTANCE : PartitionEntity.Leave.INSTANCE;
    }

    @Override
    public void released(Predicate<TopicOrPartition> isElsewhere) {
      shared.activity().idle().stream().filter(isElsewhere).toList().forEach(Shards.this::forget);
    }

    @Override
    public void reject(TopicOrPartition key, NodeMessage command, String reason) {
      PartitionEntity.reject(command, reason);
    }

    @Override
    public Optional<String> storeTrouble() {
      return storeTrouble.get();
    }
  }
}
