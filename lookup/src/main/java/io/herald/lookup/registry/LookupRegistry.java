package io.herald.lookup.registry;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.ddata.typed.javadsl.DistributedData;
import akka.cluster.ddata.typed.javadsl.Replicator;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.membership.ReplicatedRegistry;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeId;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.LookupSettings;
import io.herald.config.Settings;
import io.herald.lookup.registry.PartitionMap.Partitions;
import io.herald.lookup.registry.ReplicatedPart.PartKey;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * This node's lookup registry, used by the broker, the HTTP routes and port 4160. Queries read the
 * local replica directly, without messaging an actor. A change completes when it is visible on this
 * node, and reaches the other nodes by gossip.
 */
public final class LookupRegistry implements Directory, ReplicatedRegistry {
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(10);

  /** Timeout for other nodes during a request. NSQ clients wait 2 s for a lookup. */
  private static final Duration NODE_TIMEOUT = Duration.ofSeconds(1);

  /** The time in which a node must confirm that it accepts clients, or a lookup omits it. */
  private static final Duration PROBE_LIMIT = Duration.ofMillis(100);

  /** How long lookups omit a node that has not responded, before they probe it again. */
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  private static final Duration REPLICATOR_TIMEOUT = NODE_TIMEOUT.multipliedBy(3);

  /** The window in which a repeated deletion succeeds; see {@link #isJustDeleted}. */
  private static final Duration REPEATED_DELETION = Duration.ofSeconds(10);

  /** An actor that exists until its node stops accepting clients, for other nodes to probe. */
  private static final String ACCEPTING = "herald-accepting";

  private final ActorSystem<?> system;
  private final ActorRef<Registry.Command> registry;
  private final Registry.Setup shared;
  private final ActorRef<Done> accepting;
  private final PartitionQueries partitions;
  private final Map<NodeId, CompletableFuture<Boolean>> probes = new ConcurrentHashMap<>();
  private volatile BooleanSupplier isStoreUsable = () -> true;
  private volatile boolean isStarting;
  private volatile boolean isWithdrawn;

  private final AtomicLong serials = new AtomicLong(ProducerId.OWN_BROKER);

  private LookupRegistry(ActorSystem<?> system, RegistryRules rules) {
    NodeId self = NodeId.of(system);
    ShardLeaders leaders = new ShardLeaders(system.address());
    RegistryView empty =
        new RegistryView(
            RegistryParts.EMPTY, RegistryMembers.Nodes.only(self), Map.of(), rules, leaders::of);
    this.system = system;
    this.shared =
        new Registry.Setup(
            self,
            rules,
            leaders,
            new AtomicReference<>(empty),
            new AtomicLong(),
            new AtomicReference<>(Optional.empty()));
    Props props = Props.empty().withDispatcherFromConfig(NodeActors.DISPATCHER);
    this.registry = NodeActors.start(system, Registry.create(shared), "herald-registry", props);
    this.accepting =
        system.systemActorOf(
            Behaviors.receiveMessage(end -> Behaviors.stopped()), ACCEPTING, props);
    this.partitions = new PartitionQueries(system, props, NODE_TIMEOUT);
  }

  /** Starts a registry, which is local until {@link #attach}. Call once per actor system. */
  public static LookupRegistry start(ActorSystem<?> system, RegistryRules rules) {
    return new LookupRegistry(system, rules);
  }

  /** Starts a registry with the rules for these settings. */
  public static LookupRegistry start(ActorSystem<?> system, Settings settings) {
    LookupSettings timeouts = settings.lookup();
    var rules = RegistryRules.of(timeouts.inactiveProducerTimeout(), timeouts.tombstoneLifetime());
    return start(system, settings.store().store().isShared() ? rules.withSharedStore() : rules);
  }

  @Override
  public void attach(ActorSystem<?> gossip) {
    shared.replicator().set(Optional.of(DistributedData.get(gossip).replicator()));
    registry.tell(Registry.ReplicatorChanged.INSTANCE);
  }

  @Override
  public void detach() {
    shared.replicator().set(Optional.empty());
    registry.tell(Registry.ReplicatorChanged.INSTANCE);
  }

  @Override
  public List<Long> checksums() {
    return view().parts().checksums();
  }

  @Override
  public void members(Set<NodeId> present, Set<NodeId> serving) {
    registry.tell(new Registry.MembersAre(present, serving));
  }

  /**
   * Announces this node's broker once its ports are bound. Its topics are not listed until then.
   */
  public void announce(ProducerInfo self) {
    tell(List.of(new RegistryChange.Connect(ProducerId.OWN_BROKER, self)));
  }

  /**
   * Lists the topics of a shared store at the leaders of their partitions from now on.
   *
   * @param canUseStore while it is false, this node lists another one instead of itself
   */
  public void follow(Leadership leadership, BooleanSupplier canUseStore) {
    shared.leaders().follow(leadership);
    isStoreUsable = canUseStore;
    isStarting = true;
  }

  /** Ends {@link #isStarting}; completes when all earlier changes are visible. */
  public CompletionStage<?> started() {
    return apply(List.of())
        .handle(
            (applied, slow) -> {
              isStarting = false;
              return Done.getInstance();
            });
  }

  /** Whether topics of the shared store, or this node itself, may not be listed yet. */
  public boolean isStarting() {
    return isStarting;
  }

  /** Starts to track the topics of a shared store that this node leads. */
  public LedTopics ledTopics() {
    return new LedTopics(
        shared.self(),
        () -> view().parts(),
        shared.leaders()::ledShards,
        shared.leaders()::shardCount,
        shared.leaders()::shardOf);
  }

  /** The listed topics of a shared store that have a partition in a shard, sorted. */
  public List<String> topicsOf(int shard) {
    ShardLeaders leaders = shared.leaders();
    return shard >= leaders.shardCount()
        ? List.of()
        : topics().stream()
            .filter(
                topic ->
                    layout(topic).stream()
                        .flatMap(layout -> layout.keys(topic))
                        .anyMatch(key -> leaders.shardOf(key) == shard))
            .toList();
  }

  /** The partitions of a topic; empty unless it is listed as a topic of the shared store. */
  public Optional<TopicLayout> layout(String topic) {
    return Optional.of(view().parts().topic(topic))
        .filter(TopicRows::isStored)
        .map(TopicRows::layout);
  }

  /**
   * Lets all nodes ask this node's broker about its partitions, for {@link #partitionMap}.
   *
   * @param broker returns {@link Partitions#NONE} for an unknown topic
   */
  public void describeWith(Function<TopicName, CompletionStage<Partitions>> broker) {
    partitions.answerWith(broker);
  }

  /**
   * Called when this node stops accepting clients. With a shared store, lookups then return another
   * node.
   */
  public void withdraw() {
    isWithdrawn = true;
    partitions.stopAnswering();
    accepting.tell(Done.getInstance());
  }

  /**
   * Registers a topic of this node's broker, or a channel and its topic. Names in a shared store
   * belong to no node, so nothing is replicated when the next leader registers them again.
   */
  public void registerOwn(Registration registration) {
    tell(
        List.of(
            isStoreShared() && !registration.isEphemeral()
                ? new RegistryChange.Store(registration, TopicLayout.UNKNOWN)
                : new RegistryChange.Register(ProducerId.OWN_BROKER, registration)));
  }

  /** A counter that increases after each registry change, before the change is acknowledged. */
  public LongSupplier version() {
    return shared.version()::get;
  }

  /**
   * Re-registers a local topic that has received messages since {@link #deleteTopic}. Cheap if the
   * topic is already listed.
   */
  public void registerPublished(TopicName topic, Supplier<Set<ChannelName>> channels) {
    if (!view().isOwn(topic)) {
      registerOwn(Registration.of(topic));
      channels.get().forEach(channel -> registerOwn(Registration.of(topic, channel)));
    }
  }

  /**
   * Unregisters a channel, or a topic and all its channels, after this node's broker has deleted
   * it.
   */
  public void unregisterOwn(Registration registration) {
    boolean isEverywhere = // an ephemeral channel is removed from each partition separately
        isStoreShared()
            && !(registration.isChannel()
                && TopicRows.isEphemeral(registration.topic(), registration.channel()));
    tell(
        isEverywhere
            ? List.of(
                new RegistryChange.Unregister(ProducerId.OWN_BROKER, registration),
                new RegistryChange.Purge(registration))
            : List.of(new RegistryChange.Retire(registration)));
  }

  /**
   * Removes an ephemeral topic that no longer runs on this node. A stopping node stays registered,
   * so that consumers that look up the topic before the next leader is listed are directed to a
   * standby.
   */
  public void unregisterMoved(TopicName topic) {
    if (!isWithdrawn) {
      tell(List.of(new RegistryChange.Unregister(ProducerId.OWN_BROKER, Registration.of(topic))));
    }
  }

  private boolean isStoreShared() {
    return shared.rules().everyNodeServes();
  }

  @Override
  public Optional<TopicResponse> lookup(String topic) {
    return view().lookup(topic, NodeClock.instant());
  }

  /**
   * {@code GET /lookup?topic=}; empty means 404 TOPIC_NOT_FOUND. With a shared store, a leader that
   * does not confirm within 100 ms that it accepts clients is replaced by another node. This
   * matters because go-nsq looks up a topic as soon as its connection closes, before the cluster
   * has detected the failure, and then waits a minute before the next lookup.
   *
   * @param withStandby whether to always return at least two nodes
   */
  public CompletionStage<Optional<TopicResponse>> whereToConsume(
      String topic, boolean withStandby) {
    int wanted = withStandby ? RegistryView.WITH_STANDBY : 1;
    return unavailable(topic, wanted, Set.of())
        .thenApply(
            unavailable -> view().whereToConsume(topic, NodeClock.instant(), unavailable, wanted));
  }

  /**
   * {@code GET /lookup?metainfo=true}: a node for each partition; empty means 404 TOPIC_NOT_FOUND.
   * Unless the registry has the topic's layout, asks the listed nodes, and waits at most a second
   * for them.
   */
  public CompletionStage<Optional<PartitionMap>> partitionMap(String topic, boolean isToPublish) {
    Function<PartitionMap.Listing, PartitionMap> toMap =
        listing ->
            isToPublish ? listing.toPublish(isStoreShared()) : listing.toConsume(isStoreShared());
    return (isToPublish ? whereToPublish(topic) : whereToConsume(topic, false))
        .thenCompose(
            found ->
                found.isEmpty()
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : listing(topic, found.get()).thenApply(toMap).thenApply(Optional::of));
  }

  private CompletionStage<PartitionMap.Listing> listing(String topic, TopicResponse found) {
    RegistryView view = view();
    Map<ProducerInfo, NodeId> nodes = new HashMap<>();
    for (ProducerInfo producer : found.producers()) {
      view.nodeOf(producer).ifPresent(node -> nodes.put(producer, node));
    }
    Map<ProducerInfo, Partitions> known = new HashMap<>();
    nodes.forEach(
        (producer, node) ->
            view.partitions(topic, node).ifPresent(its -> known.put(producer, its)));
    return (known.isEmpty()
            ? partitions.ask(topic, nodes)
            : CompletableFuture.completedStage(known))
        .thenApply(answers -> new PartitionMap.Listing(topic, found, nodes.keySet(), answers));
  }

  /** Probes the nodes that a lookup would list, and then the replacements of those that fail. */
  private CompletionStage<Set<NodeId>> unavailable(String topic, int wanted, Set<NodeId> known) {
    if (!isStoreShared()) {
      return CompletableFuture.completedFuture(known);
    }
    Set<NodeId> unavailable = ConcurrentHashMap.newKeySet();
    unavailable.addAll(known);
    return CompletableFuture.allOf(
            view().brokers(topic, NodeClock.instant(), known, wanted).stream()
                .map(ProducerId::owner)
                .filter(node -> !known.contains(node))
                .map(
                    node ->
                        accepts(node)
                            .thenAccept(
                                yes -> {
                                  if (!yes) {
                                    unavailable.add(node);
                                  }
                                }))
                .toArray(CompletableFuture<?>[]::new))
        .thenCompose(
            probed ->
                unavailable.equals(known)
                    ? CompletableFuture.completedFuture(known)
                    : unavailable(topic, wanted, unavailable));
  }

  /** Lookups share a node's outstanding probe, so they do not wait once it is overdue. */
  private CompletableFuture<Boolean> accepts(NodeId node) {
    if (node.equals(shared.self())) {
      return CompletableFuture.completedFuture(!isWithdrawn && isStoreUsable.getAsBoolean());
    }
    CompletableFuture<Boolean> probe = new CompletableFuture<>();
    CompletableFuture<Boolean> outstanding = probes.putIfAbsent(node, probe);
    if (outstanding != null) {
      return outstanding;
    }
    var unused =
        system
            .classicSystem()
            .actorSelection(node.address() + "/system/" + ACCEPTING)
            .resolveOne(PROBE_TIMEOUT)
            .whenCompleteAsync(
                (actor, failure) -> {
                  probes.remove(node);
                  probe.complete(failure == null);
                },
                Runnable::run); // otherwise it runs in the common pool
    return probe.completeOnTimeout(false, PROBE_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
  }

  /**
   * Completes when queries reflect every change to a topic that the lookup port of any reachable
   * node has acknowledged. Does not query other nodes and never fails.
   */
  public CompletionStage<Done> refresh(String topic) {
    return shared.replicator().get().isEmpty()
        ? CompletableFuture.completedFuture(Done.getInstance())
        : readGossiped(RegistryParts.index(topic))
            .thenCompose(read -> apply(List.of()))
            .handle((applied, slow) -> Done.getInstance());
  }

  /** Passes the local replicator's version of a part to the registry, ahead of its notification. */
  private CompletionStage<Void> readGossiped(int index) {
    return this.<Replicator.GetResponse<ReplicatedPart>>askReplicator(
            replyTo -> new Replicator.Get<>(PartKey.of(index), Replicator.readLocal(), replyTo))
        .thenAccept(
            response -> {
              if (response instanceof Replicator.GetSuccess<ReplicatedPart> success) {
                registry.tell(new Registry.PartRead(index, success.get(PartKey.of(index)).part()));
              }
            });
  }

  /**
   * With a shared store, whether this node is tombstoned for a topic. nsqadmin removes a topic from
   * one node by sending a tombstone and then a deletion, which would otherwise delete it from all
   * nodes.
   */
  public boolean isRemovedFromThisNode(TopicName topic) {
    ProducerId own = ProducerId.broker(shared.self());
    return isStoreShared() && view().hasTombstone(topic.value(), own, NodeClock.instant());
  }

  /**
   * With a shared store, whether a topic or channel was deleted in the last ten seconds. nsqadmin
   * sends a deletion to each node, and expects all of them to succeed.
   */
  public boolean isJustDeleted(Registration registration) {
    return isStoreShared()
        && view().isRemovedSince(registration, NodeClock.instant().minus(REPEATED_DELETION));
  }

  /**
   * {@code GET /lookup?topic=&access=w}: the lookup for publishers. Excludes producers whose node
   * is down, unreachable or stopping.
   */
  public CompletionStage<Optional<TopicResponse>> whereToPublish(String topic) {
    return unavailable(topic, RegistryView.WITH_STANDBY, Set.of())
        .thenApply(unavailable -> view().whereToPublish(topic, NodeClock.instant(), unavailable));
  }

  @Override
  public List<String> topics() {
    return view().topics();
  }

  @Override
  public List<String> channels(String topic) {
    return view().channels(topic);
  }

  /**
   * The topic's channels on other nodes, which are also created when the topic is created on this
   * node. Excludes ephemeral channels and deleted channels.
   */
  public Set<ChannelName> channelsElsewhere(TopicName topic) {
    return view().channelsElsewhere(topic);
  }

  /** The Akka addresses of the other independent nodes that have the topic, reachable or not. */
  public List<String> otherNodesWith(TopicName topic) {
    return isStoreShared() ? List.of() : view().otherNodesWith(topic);
  }

  @Override
  public List<NodeResponse> nodes() {
    return view().nodes(NodeClock.instant());
  }

  /** {@code GET /nodes?access=w}: the nodes that currently accept publishes. */
  public List<NodeResponse> nodesToPublish() {
    return view().nodesToPublish(NodeClock.instant());
  }

  /** Tests whether a listed producer is a node of this cluster, rather than a registered nsqd. */
  public Predicate<ProducerInfo> isNode() {
    return view().isNode();
  }

  @Override
  public List<ProducerInfo> producers() {
    return view().producers(NodeClock.instant());
  }

  /**
   * Whether an nsqd at this IP address is registered with this node. All addresses of this machine
   * count as one, because a local nsqd may register through the loopback interface and then send
   * its queries to the broadcast address.
   */
  public boolean hasNsqdAt(InetAddress address) {
    Set<String> nsqds = view().nsqdAddresses();
    String asking = NetUtil.toAddressString(address);
    if (nsqds.isEmpty() || nsqds.contains(asking)) {
      return !nsqds.isEmpty();
    }
    Set<String> own = ownAddresses();
    return own.contains(asking) && !Collections.disjoint(own, nsqds);
  }

  private static Set<String> ownAddresses() {
    try {
      return NetworkInterface.networkInterfaces()
          .flatMap(NetworkInterface::inetAddresses)
          .map(NetUtil::toAddressString)
          .collect(Collectors.toSet());
    } catch (SocketException unknown) {
      return Set.of(); // then only the exact address matches
    }
  }

  /** {@code GET /debug}: producers by {@code category:key:subkey}. */
  public NavigableMap<String, List<DebugResponse>> debug() {
    return view().debug(NodeClock.instant());
  }

  /** {@code POST /topic/create}; false if the registry is full. */
  public CompletionStage<Boolean> createTopic(TopicName topic) {
    return apply(topic.value(), new RegistryChange.Create(Registration.of(topic)));
  }

  /** {@code POST /channel/create}, which also creates the topic; false if the registry is full. */
  public CompletionStage<Boolean> createChannel(TopicName topic, ChannelName channel) {
    return apply(topic.value(), new RegistryChange.Create(Registration.of(topic, channel)));
  }

  /**
   * {@code POST /topic/delete}; ignores an unknown topic. As with nsqlookupd, brokers keep the
   * topic, and it reappears when one of them re-registers it. Herald brokers do that on the next
   * publish.
   */
  public CompletionStage<Done> deleteTopic(String topic) {
    return apply(topic, new RegistryChange.DeleteTopic(topic))
        .thenApply(found -> Done.getInstance());
  }

  /** {@code POST /channel/delete}; false means 404 CHANNEL_NOT_FOUND. */
  public CompletionStage<Boolean> deleteChannel(TopicName topic, ChannelName channel) {
    return apply(topic.value(), new RegistryChange.DeleteChannel(topic.value(), channel.value()))
        .thenApply(found -> found || isJustDeleted(Registration.of(topic, channel)));
  }

  /**
   * {@code POST /topic/tombstone}; false if the registry is full. Ignores an unknown {@code
   * broadcast_address:http_port}.
   */
  public CompletionStage<Boolean> tombstone(String topic, String node) {
    return apply(topic, new RegistryChange.TombstoneTopic(topic, node));
  }

  /** A new serial number for a producer that connects to this node. */
  public long nextSerial() {
    return serials.incrementAndGet();
  }

  /** Applies changes in order. Completes when they are visible on this node. */
  public CompletionStage<Registry.Applied> apply(List<RegistryChange> changes) {
    OptionalLong deadline = OptionalLong.of(System.nanoTime() + ASK_TIMEOUT.toNanos());
    return AskPattern.<Registry.Command, Registry.Applied>ask(
            registry,
            replyTo -> new Registry.Apply(changes, deadline, replyTo),
            ASK_TIMEOUT,
            system.scheduler())
        .thenApplyAsync(
            Function.identity(), Runnable::run); // otherwise callers continue in the common pool
  }

  /** Applies changes in order, without waiting for the result. */
  public void tell(List<RegistryChange> changes) {
    registry.tell(new Registry.Apply(changes, OptionalLong.empty(), system.ignoreRef()));
  }

  /** Records a PING from a producer that is connected to this node. */
  public void heard(long serial) {
    registry.tell(new Registry.Heard(serial));
  }

  private RegistryView view() {
    return shared.newest().get();
  }

  /** Applies an operator's change to a topic. The operator's next request may go to any node. */
  private CompletionStage<Boolean> apply(String topic, RegistryChange change) {
    return refresh(topic)
        .thenCompose(fresh -> apply(List.of(change)))
        .thenCompose(applied -> spread(topic).thenApply(sent -> applied.found().get(0)));
  }

  /**
   * Sends a topic's part to the Akka cluster. Nodes that do not confirm in time receive it later.
   */
  private CompletionStage<?> spread(String topic) {
    return this.<Replicator.UpdateResponse<ReplicatedPart>>askReplicator(
            replyTo ->
                new Replicator.Update<>(
                    PartKey.of(RegistryParts.index(topic)),
                    ReplicatedPart.EMPTY,
                    new Replicator.WriteAll(NODE_TIMEOUT),
                    replyTo,
                    part -> part))
        .handle((response, noReplicator) -> Done.getInstance());
  }

  /**
   * Fails if there is no replicator, or if it stops. The timeout of the ask is not enough, because
   * it runs on the scheduler of the gossip system.
   */
  private <R> CompletionStage<R> askReplicator(Function<ActorRef<R>, Replicator.Command> command) {
    return CompletableFuture.completedFuture(shared.replicator().get())
        .thenCompose(
            replicator ->
                AskPattern.<Replicator.Command, R>ask(
                    replicator.orElseThrow(),
                    command::apply,
                    REPLICATOR_TIMEOUT,
                    system.scheduler()))
        .orTimeout(REPLICATOR_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
  }
}
