package io.herald.broker.cluster;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest.AwaitPartitions;
import io.herald.broker.topic.Topic;
import io.herald.broker.topic.TopicContext;
import io.herald.broker.topic.Topics;
import io.herald.broker.topic.UndeliveredResponder;
import io.herald.broker.wire.NodeMessage;
import io.herald.broker.wire.RemoteWatch;
import io.herald.config.Endpoint;
import io.herald.lookup.actor.NodeActors;
import io.herald.persistence.leadership.Leadership;
import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.leadership.TopicOrPartition;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * This node's access to topics and partitions on any node. It connects the store's {@link
 * Leadership} to the {@link ShardHost}, the {@link TopicLoader} and the {@link TopicGateway}s.
 * Thread-safe.
 */
public final class Shards implements Topics.ClusterTopics {
  private static final Duration WAKE_AGAIN = Duration.ofSeconds(3);

  private final ActorSystem<?> system;
  private final TopicContext shared;
  private final Leadership leadership;
  private final Supplier<Optional<String>> storeTrouble;
  private final ActorRef<ShardHost.Command> host;
  private final Map<TopicName, Integer> running = new HashMap<>(); // partitions; guards itself
  private final Map<TopicName, Integer> started = new HashMap<>(); // also unready; same lock
  private final Map<Integer, Set<ActorRef<Object>>> gateways =
      new ConcurrentHashMap<>(); // by shard

  /**
   * Starts to route commands. This node runs no shard until {@link #start}.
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
    Behavior<ShardHost.Command> behavior = ShardHost.create(leadership, new Factory());
    this.host = NodeActors.start(system, behavior, ShardHost.NAME, Props.empty());
  }

  /** Runs the stored topics and partitions of each shard while this node leads it. */
  public void start(CurrentPersistenceIdsQuery store) {
    ActorRef<TopicLoader.Command> loader =
        NodeActors.start(
            system,
            TopicLoader.create(store, leadership::shardOf, this::wake, WAKE_AGAIN),
            "herald-topic-loader",
            Props.empty());
    leadership.listen(
        new Leadership.Listener() {
          @Override
          public void elected(int shard, Ownership ownership) {
            host.tell(new ShardHost.Elected(shard, ownership));
            loader.tell(new TopicLoader.Leads(shard, true));
          }

          @Override
          public CompletionStage<Done> resigned(int shard) {
            var stopped = new CompletableFuture<Done>();
            loader.tell(new TopicLoader.Leads(shard, false));
            host.tell(new ShardHost.Resigned(shard, stopped));
            return stopped.applyToEither(system.getWhenTerminated(), done -> done);
          }

          @Override
          public void leaderChanged(int shard) {
            host.tell(new ShardHost.LeaderChanged(shard));
            var changed = new TopicGateway.LeaderChanged(shard);
            gateways.getOrDefault(shard, Set.of()).forEach(gateway -> gateway.tell(changed));
          }
        });
  }

  /** Stops this node's topics and partitions; completes when they have flushed their state. */
  public CompletionStage<Done> stop() {
    var stopped = new CompletableFuture<Done>();
    host.tell(new ShardHost.Stop(stopped));
    return stopped;
  }

  @Override
  public Behavior<Topic.Command> gateway(
      TopicName name, boolean mayCreate, TopicSpec newSpec, ActorRef<Topics.Command> users) {
    return TopicGateway.create(name, mayCreate, newSpec, this, users);
  }

  /** The number of partitions that run on this node. */
  public int partitions() {
    synchronized (running) {
      return running.values().stream().mapToInt(Integer::intValue).sum();
    }
  }

  /** Notes that a partition is starting. Its channels register the topic before it is ready. */
  void starting(TopicName topic) {
    synchronized (running) {
      started.merge(topic, 1, Integer::sum);
    }
  }

  /**
   * Notes that a partition runs on this node. A topic is registered for /lookup with its first
   * partition and removed with its last, so that consumers connect to the nodes that have messages.
   */
  void opened(TopicName topic) {
    synchronized (running) {
      if (running.merge(topic, 1, Integer::sum) == 1) {
        shared.listener().topicOpened(topic);
      }
    }
  }

  /** Notes that a partition has stopped after {@link #starting}. */
  void closed(TopicName topic, boolean wasOpened) {
    synchronized (running) {
      if (wasOpened) {
        running.compute(topic, (name, count) -> count == 1 ? null : count - 1);
      }
      if (started.compute(topic, (name, count) -> count == 1 ? null : count - 1) == null) {
        shared.listener().topicLeft(topic);
      }
    }
  }

  /** Starts a topic and informs {@code replyTo} when all its partitions run. */
  private void wake(TopicName topic, ActorRef<PartitionReply> replyTo) {
    tell(topic, Topic.Wake.INSTANCE);
    tell(topic, new Topic.Ask(new AwaitPartitions(), replyTo));
  }

  /** Sends a command to a topic on any node, and starts it if necessary. */
  void tell(TopicName topic, Topic.Command command) {
    if (command instanceof NodeMessage message) {
      host.tell(new ShardHost.Envelope(TopicOrPartition.of(topic), message, 0));
    } // otherwise it concerned only the topic's previous actor
  }

  /** Sends a command to a partition on any node, and starts it if necessary. */
  <C extends PartitionEntity.Command & NodeMessage> void tell(
      TopicName topic, int partition, C command) {
    host.tell(new ShardHost.Envelope(TopicOrPartition.of(topic, partition), command, 0));
  }

  /** Called by a topic or partition that is about to stop; later commands start a new one. */
  void passivate(TopicOrPartition key) {
    host.tell(new ShardHost.Passivate(key));
  }

  /** Sends {@link TopicGateway.LeaderChanged} for the key's shard until {@link #unfollow}. */
  void follow(TopicOrPartition key, ActorRef<Object> gateway) {
    gateways.computeIfAbsent(shardOf(key), shard -> ConcurrentHashMap.newKeySet()).add(gateway);
  }

  void unfollow(ActorRef<Object> gateway) {
    gateways.values().forEach(followers -> followers.remove(gateway));
  }

  int shardOf(TopicOrPartition key) {
    return leadership.shardOf(key);
  }

  /** Whether an actor is on another node than the shard's leader, so that it has been replaced. */
  boolean isDeposed(int shard, ActorRef<?> actor) {
    Optional<Endpoint> leader = leadership.leader(shard).map(Leadership.Leader::node);
    return !RemoteWatch.isLocal(actor) // a local actor is stopped when this node resigns
        && leader.isPresent()
        && !NodeActors.address(system.address(), leader.get()).equals(actor.path().address());
  }

  /** Why this node cannot use the store; empty if it can. */
  Optional<String> storeTrouble() {
    return storeTrouble.get();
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
                  TopicSpec.of(1),
                  ownership,
                  context -> new ShardedHost(context, name, Shards.this))
              : PartitionEntity.create(shared, name, key.partition(), ownership, Shards.this);
      return (Behavior<Object>) entity;
    }

    @Override
    public Props props(TopicOrPartition key) {
      return DispatcherSelector.fromConfig(
          EventLoops.dispatcher(shared.loopOf(new TopicName(key.topic()))));
    }

    @Override
    public Object stopCommand(TopicOrPartition key) {
      return key.isTopic() ? Topic.Leave.INSTANCE : PartitionEntity.Leave.INSTANCE;
    }

    @Override
    public void reject(NodeMessage command, String reason) {
      UndeliveredResponder.reject(
          command instanceof PartitionEntity.Forward forward ? forward.command() : command, reason);
    }

    @Override
    public Optional<String> storeTrouble() {
      return storeTrouble.get();
    }
  }
}
