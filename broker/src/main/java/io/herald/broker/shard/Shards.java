package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.topic.LocalHost;
import io.herald.broker.topic.Topic;
import io.herald.broker.topic.Topics;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.Ownership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.Locator;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.routing.ShardHost;
import io.herald.config.Endpoint;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * This node's access to topics and partitions on any node. It connects the store's {@link
 * Leadership} to the {@link ShardHost}, the {@link TopicLoader} and the {@link TopicGateway}s.
 * Thread-safe.
 *
 * <p>With the embedded store, nothing can move or be lost on the way. Partitions are therefore
 * children of their topic ({@link LocalHost}), and there are no gateways.
 */
public final class Shards implements Topics.Router {
  private static final Duration WAKE_AGAIN = Duration.ofSeconds(3);

  private final ActorSystem<?> system;
  private final TopicContext shared;
  private final Leadership leadership;
  private final Supplier<Optional<String>> storeTrouble;
  private final ActorRef<ShardHost.Command> host;
  private final ActorRef<Locator.Command> locator;
  private final AtomicInteger running = new AtomicInteger(); // partitions
  private final Map<Integer, Set<ActorRef<Object>>> gateways =
      new ConcurrentHashMap<>(); // by shard
  private final Map<Integer, RecoveredShard> recovered = new ConcurrentHashMap<>(); // led ones
  private final IdleTopics idle;
  private final Set<Integer> led = ConcurrentHashMap.newKeySet();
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
                    : leadership.unavailableReason(leadership.shardOf(key)));
    Behavior<ShardHost.Command> behavior = ShardHost.create(leadership, new Factory());
    this.host = NodeActors.start(system, behavior, ShardHost.NAME, Props.empty());
    this.idle = new IdleTopics(system, shared, host, isShared());
    this.locator =
        NodeActors.start(system, Locator.create(leadership, host), "herald-locator", Props.empty());
  }

  /** Whether topics and partitions can run on other nodes. */
  public boolean isShared() {
    return !(leadership instanceof SoleLeader);
  }

  /**
   * Runs the stored topics and partitions of each shard while this node leads it.
   *
   * @param local lists at least the shards that this node leads, without waiting for other nodes
   * @param all lists all shards
   * @return completes when those of the first shard have started, or have failed to
   */
  public CompletionStage<Done> start(
      CurrentPersistenceIdsQuery local, CurrentPersistenceIdsQuery all) {
    var loaded = new CompletableFuture<Done>();
    TopicLoader.Waker waker =
        isShared()
            ? TopicLoader.repeating(this::wake, WAKE_AGAIN)
            : (context, topic, done) ->
                shared.directory().topics().tell(new TopicsProtocol.Load(topic, done));
    ActorRef<TopicLoader.Command> loader =
        NodeActors.start(
            system,
            TopicLoader.create(
                local, leadership::shardOf, waker, idle, loaded, now -> isLoading = now),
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
  public Optional<Behavior<TopicProtocol.Command>> open(
      TopicName name,
      boolean mayCreate,
      TopicSpec newSpec,
      boolean needsSpace,
      ActorRef<TopicsProtocol.Command> users) {
    if (!isShared()) {
      tell(name, new TopicProtocol.Attach(mayCreate, newSpec, system.ignoreRef()));
    } else if (isStarted) {
      return Optional.of(TopicGateway.create(name, mayCreate, newSpec, needsSpace, this, users));
    } else {
      users.tell(new TopicsProtocol.NotCreated(name, startingReason()));
    }
    return Optional.empty();
  }

  /** Throws a {@link BrokerException} before {@link #start}, when the store may appear empty. */
  public void requireStarted() {
    if (isShared() && !isStarted) {
      throw new BrokerException(BrokerException.Reason.NOT_AVAILABLE, startingReason());
    }
  }

  private String startingReason() {
    return storeTrouble().orElse("this node is starting");
  }

  /** The number of partitions on this node, whether running or passivated. */
  public int partitions() {
    return (isShared() ? running.get() : shared.directory().partitions())
        + shared.activity().idle().size();
  }

  /** Notes that a partition runs on this node. */
  void opened() {
    running.incrementAndGet();
  }

  /** Notes that a partition has stopped after {@link #opened}. */
  void closed() {
    running.decrementAndGet();
  }

  /** Selects the event loop of the proxy for a partition on another node. */
  Props proxyProps(TopicName topic, int partition) {
    return shared.propsOf(topic, partition);
  }

  TopicListener listener() {
    return shared.listener();
  }

  /**
   * Starts a topic with all its partitions, and informs {@code replyTo} when the first one runs. It
   * is in the topic's shard, whereas the others may have no leader.
   */
  private void wake(TopicName topic, ActorRef<PartitionReply> replyTo) {
    var ask = new TopicProtocol.Ask(new AwaitPartition(0), replyTo);
    Optional<String> unavailable = shared.directory().unavailableReason(topic);
    if (unavailable.isPresent()) {
      ask.refuse(BrokerException.notStored(unavailable.get()));
    } else {
      tell(topic, TopicProtocol.Wake.INSTANCE);
      tell(topic, ask);
    }
  }

  /** Sends a command to a topic on any node, and starts it if necessary. */
  void tell(TopicName topic, TopicProtocol.Command command) {
    if (command instanceof NodeMessage message) {
      host.tell(new ShardHost.Envelope(TopicOrPartition.of(topic), message, 0));
    } // otherwise it concerned only the topic's previous actor
  }

  /** Sends a command to a partition on any node, and starts it if necessary. */
  <C extends PartitionEntity.Command & NodeMessage> void tell(
      TopicName topic, int partition, C command) {
    host.tell(new ShardHost.Envelope(TopicOrPartition.of(topic, partition), command, 0));
  }

  /** See {@link Topic.Host#reconcile}. */
  CompletionStage<TopicState> reconcile(TopicName topic, TopicState stored) {
    RecoveredShard shard = recovered.get(shardOf(TopicOrPartition.of(topic)));
    return shard == null
        ? CompletableFuture.failedStage(new CancellationException("this node has resigned"))
        : shard.reconcile(topic, stored);
  }

  /** Removes what this node knows of a partition that has moved, failed or been deleted. */
  void forget(TopicOrPartition partition) {
    var topic = new TopicName(partition.topic());
    shared.activity().forget(partition);
    shared
        .stats()
        .removePartition(
            topic,
            partition.partition(),
            channel -> {
              if (channel.isEphemeral()) { // it does not move with the partition
                shared.listener().channelDeleted(topic, channel);
              }
            });
  }

  /** See {@link ShardHost.Hold}. */
  void hold(TopicOrPartition key, Object confirmation) {
    host.tell(new ShardHost.Hold(key, confirmation));
  }

  void resume(TopicOrPartition key) {
    host.tell(new ShardHost.Resume(key));
  }

  /** Called by a topic or partition that is about to stop; later commands start a new one. */
  void passivate(TopicOrPartition key) {
    host.tell(new ShardHost.Passivate(key));
  }

  void locate(Locator.Update update) {
    locator.tell(update);
  }

  /**
   * Sends {@link TopicGateway.LeaderChanged} for the key's shard until {@link #unfollow}.
   *
   * @return whether the gateway did not follow that shard before
   */
  boolean follow(TopicOrPartition key, ActorRef<Object> gateway) {
    int shard = shardOf(key);
    boolean isNew =
        gateways.computeIfAbsent(shard, any -> ConcurrentHashMap.newKeySet()).add(gateway);
    return shard == shardOf(key) ? isNew : follow(key, gateway); // it may have missed a split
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

  public Set<Integer> unavailableShards() {
    return IntStream.range(0, leadership.shards())
        .filter(shard -> unavailableReason(shard).isPresent())
        .boxed()
        .collect(Collectors.toSet());
  }

  /** Whether an actor is on a node that is known not to lead its shard anymore. */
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
    public void elected(int shard, Ownership ownership) {
      led.add(shard);
      if (ownership.recoveredMillis() > 0) {
        recovered.put(
            shard,
            new RecoveredShard(
                system, shared, host, Shards.this::unavailableShards, ownership.recoveredMillis()));
      }
      host.tell(new ShardHost.Elected(shard, ownership));
      loader.tell(new TopicLoader.Leads(shard, true));
      if (ownership.recoveredMillis() > 0) {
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
      return stopped.applyToEither(system.getWhenTerminated(), done -> done);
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
    public Behavior<Object> create(TopicOrPartition key, Ownership ownership) {
      var name = new TopicName(key.topic());
      Behavior<?> entity =
          key.isTopic()
              ? Topic.create(
                  shared,
                  name,
                  ownership,
                  context ->
                      isShared()
                          ? new ShardedHost(context, name, Shards.this)
                          : new LocalHost(context, shared, name, () -> passivate(key)))
              : PartitionEntity.create(shared, name, key.partition(), ownership, Shards.this);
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
    public void failed(TopicOrPartition key) {
      if (!isShared()) { // gateways watch their topic and partitions
        shared.directory().topics().tell(new TopicsProtocol.Failed(new TopicName(key.topic())));
      }
    }

    @Override
    public void released(Predicate<TopicOrPartition> isElsewhere) {
      shared.activity().idle().stream().filter(isElsewhere).toList().forEach(Shards.this::forget);
    }

    @Override
    public void reject(TopicOrPartition key, NodeMessage command, String reason) {
      if (!isShared()) { // there is no gateway that would attach again
        shared
            .directory()
            .topics()
            .tell(new TopicsProtocol.NotCreated(new TopicName(key.topic()), reason));
      }
      UndeliveredResponder.reject(
          command instanceof PartitionEntity.Forward forward ? forward.command() : command, reason);
    }

    @Override
    public Optional<String> storeTrouble() {
      return storeTrouble.get();
    }
  }
}
