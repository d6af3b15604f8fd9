package io.herald.lookup.registry;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.cluster.MemberStatus;
import akka.cluster.ddata.typed.javadsl.DistributedData;
import akka.cluster.ddata.typed.javadsl.Replicator;
import akka.cluster.typed.Cluster;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.ReplicatedPart.PartKey;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.StreamSupport;

/**
 * The lookup registry of this node, for the broker, the HTTP routes and port 4160. Queries read
 * this node's copy directly, without a message to an actor. A change completes when this node can
 * read it, and reaches the other nodes by gossip.
 */
public final class LookupRegistry implements Directory {
  /** The dispatcher of the registry and port 4160, separate from the broker's event loops. */
  public static final String DISPATCHER = "herald.lookup-dispatcher";

  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration LEARN_TIMEOUT = Duration.ofSeconds(15);
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(3);
  private static final int REPLICA_POLLS_MAX = 100;
  private static final Executor SOON = CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS);

  private final ActorSystem<?> system;
  private final ActorRef<Registry.Command> registry;
  private final Registry.Setup shared;

  private final AtomicLong serials = new AtomicLong(ProducerId.OWN_BROKER);

  private LookupRegistry(ActorSystem<?> system, RegistryRules rules, boolean isGossiped) {
    NodeId self = NodeId.of(system);
    RegistryView empty =
        new RegistryView(
            RegistryParts.EMPTY, RegistryMembers.Nodes.only(self), Map.of(), Map.of(), rules);
    this.system = system;
    this.shared =
        new Registry.Setup(
            self,
            rules,
            new AtomicReference<>(empty),
            new AtomicLong(),
            new AtomicReference<>(PartRevisions.NONE),
            isGossiped);
    Props props = Props.empty().withDispatcherFromConfig(DISPATCHER);
    this.registry = NodeActors.start(system, Registry.create(shared), "herald-registry", props);
  }

  /** Starts this node's registry. Call once per actor system, which must be part of a cluster. */
  public static LookupRegistry start(ActorSystem<?> system, RegistryRules rules) {
    return new LookupRegistry(system, rules, true);
  }

  /**
   * Starts the registry of a node that exchanges it with others by {@link #changesSince}, {@link
   * #merge} and {@link #members}, not by the cluster's gossip.
   */
  public static LookupRegistry startApart(ActorSystem<?> system, RegistryRules rules) {
    return new LookupRegistry(system, rules, false);
  }

  /**
   * Reads the registry of the other nodes, for a node that has just joined and accepts no messages
   * yet. Gives up after 15 s, or after one try if a node is known to be unreachable.
   */
  public CompletionStage<Done> learnAll() {
    boolean allCanAnswer = !Cluster.get(system).state().getUnreachable().iterator().hasNext();
    long tries = allCanAnswer ? LEARN_TIMEOUT.dividedBy(READ_TIMEOUT) : 1;
    return awaitReplicas(REPLICA_POLLS_MAX)
        .thenCompose(
            counted ->
                CompletableFuture.allOf(
                    IntStream.range(0, RegistryParts.COUNT)
                        .mapToObj(index -> learn(index, tries))
                        .toArray(CompletableFuture<?>[]::new)))
        .thenCompose(read -> apply(List.of())) // completes when all parts can be read
        .toCompletableFuture()
        .orTimeout(LEARN_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
        .handle((learned, slow) -> Done.getInstance()); // gossip brings the rest
  }

  /** Waits until the replicator knows all members, which it does later than the cluster. */
  private CompletionStage<Void> awaitReplicas(int pollsLeft) {
    long members =
        StreamSupport.stream(Cluster.get(system).state().getMembers().spliterator(), false)
            .filter(member -> member.status() == MemberStatus.up())
            .count();
    return AskPattern.<Replicator.Command, Replicator.ReplicaCount>ask(
            DistributedData.get(system).replicator(),
            Replicator.GetReplicaCount::new,
            LEARN_TIMEOUT,
            system.scheduler())
        .thenCompose(
            known ->
                known.n() >= members || pollsLeft == 0
                    ? CompletableFuture.completedFuture(null)
                    : CompletableFuture.runAsync(() -> {}, SOON)
                        .thenCompose(pause -> awaitReplicas(pollsLeft - 1)));
  }

  /** A read is tried again, because a busy node may answer too late. */
  private CompletableFuture<Void> learn(int index, long tries) {
    return AskPattern.<Replicator.Command, Replicator.GetResponse<ReplicatedPart>>ask(
            DistributedData.get(system).replicator(),
            replyTo ->
                new Replicator.Get<>(
                    PartKey.of(index), new Replicator.ReadAll(READ_TIMEOUT), replyTo),
            LEARN_TIMEOUT,
            system.scheduler())
        .thenCompose(
            response -> {
              if (response instanceof Replicator.GetSuccess<ReplicatedPart> success) {
                RegistryPart part = success.get(PartKey.of(index)).part();
                registry.tell(new Registry.PartRead(index, part));
              }
              return response instanceof Replicator.GetFailure && tries > 1
                  ? learn(index, tries - 1)
                  : CompletableFuture.completedFuture(null);
            })
        .toCompletableFuture();
  }

  /** The revision of this node's registry; rises with every change. */
  public long revision() {
    return shared.revisions().get().latest();
  }

  /** The oldest changes after a revision of this node, until they exceed {@code bytesMax}. */
  public Changes changesSince(long revision, int bytesMax) {
    return shared.revisions().get().since(revision, bytesMax);
  }

  /** Merges parts of another node's registry; completes when this node can read them. */
  public CompletionStage<Done> merge(Map<Integer, byte[]> parts) {
    return ask(replyTo -> new Registry.Merge(parts, replyTo))
        .thenApply(merged -> Done.getInstance());
  }

  /** Sets the nodes whose producers are listed; {@code serving} can be reached now. */
  public void members(Set<NodeId> present, Set<NodeId> serving) {
    registry.tell(new Registry.MembersAre(present, serving));
  }

  /** Announces this node's broker, once its ports are bound; before, its topics are not listed. */
  public void announce(ProducerInfo self) {
    tell(List.of(new RegistryChange.Connect(ProducerId.OWN_BROKER, self)));
  }

  /** Registers a topic of this node's broker, or a channel and its topic. */
  public void registerOwn(Registration registration) {
    tell(List.of(new RegistryChange.Register(ProducerId.OWN_BROKER, registration)));
  }

  /** Rises after each change of the registry, before the change is answered. */
  public LongSupplier version() {
    return shared.version()::get;
  }

  /**
   * Lists a topic of this node's broker again that has taken messages since {@link #deleteTopic}.
   * Cheap for a topic that is listed.
   */
  public void registerPublished(TopicName topic, Supplier<Set<ChannelName>> channels) {
    if (!view().isOwn(topic)) {
      registerOwn(Registration.of(topic));
      channels.get().forEach(channel -> registerOwn(Registration.of(topic, channel)));
    }
  }

  /** Removes a topic of this node's broker with all its channels, or a channel. */
  public void unregisterOwn(Registration registration) {
    tell(List.of(new RegistryChange.Unregister(ProducerId.OWN_BROKER, registration)));
  }

  @Override
  public Optional<TopicAnswer> lookup(String topic) {
    return view().lookup(topic, Instant.now());
  }

  /**
   * {@code GET /lookup?topic=}; empty means 404 TOPIC_NOT_FOUND. Where nodes share their store, it
   * names at least two of them, so that consumers need not ask again when one ends.
   */
  public Optional<TopicAnswer> whereToConsume(String topic) {
    return view().whereToConsume(topic, Instant.now());
  }

  /**
   * {@code GET /lookup?topic=&access=w}: the same for publishers, without producers whose node is
   * down, unreachable or stopping.
   */
  public Optional<TopicAnswer> whereToPublish(String topic) {
    return view().whereToPublish(topic, Instant.now());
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
   * The channels with which a new topic starts on this node, because they exist on others. Leaves
   * out ephemeral channels and those that this node has deleted itself.
   */
  public Set<ChannelName> channelsElsewhere(TopicName topic) {
    return view().channelsElsewhere(topic);
  }

  @Override
  public List<NodeAnswer> nodes() {
    return view().nodes(Instant.now());
  }

  /** {@code GET /nodes?access=w}: those that accept publishes now. */
  public List<NodeAnswer> nodesToPublish() {
    return view().nodesToPublish(Instant.now());
  }

  @Override
  public List<ProducerInfo> producers() {
    return view().producers(Instant.now());
  }

  /** {@code GET /debug}: producers by {@code category:key:subkey}. */
  public NavigableMap<String, List<DebugAnswer>> debug() {
    return view().debug(Instant.now());
  }

  /** {@code POST /topic/create}; false if the registry is full. */
  public CompletionStage<Boolean> createTopic(TopicName topic) {
    return apply(new RegistryChange.Create(Registration.of(topic)));
  }

  /** {@code POST /channel/create}, which creates the topic too; false if the registry is full. */
  public CompletionStage<Boolean> createChannel(TopicName topic, ChannelName channel) {
    return apply(new RegistryChange.Create(Registration.of(topic, channel)));
  }

  /**
   * {@code POST /topic/delete}; ignores an unknown topic. As with nsqlookupd, brokers keep the
   * topic, and it is listed again when one of them registers it again; Herald's do so with the next
   * publish.
   */
  public CompletionStage<Done> deleteTopic(String topic) {
    return apply(new RegistryChange.DeleteTopic(topic)).thenApply(found -> Done.getInstance());
  }

  /** {@code POST /channel/delete}; false means 404 CHANNEL_NOT_FOUND. */
  public CompletionStage<Boolean> deleteChannel(TopicName topic, ChannelName channel) {
    return apply(new RegistryChange.DeleteChannel(topic.value(), channel.value()));
  }

  /** {@code POST /topic/tombstone}; ignores an unknown {@code broadcast_address:http_port}. */
  public CompletionStage<Done> tombstone(String topic, String node) {
    return apply(new RegistryChange.TombstoneTopic(topic, node))
        .thenApply(found -> Done.getInstance());
  }

  /** A new number for a producer that connects to this node. */
  public long nextSerial() {
    return serials.incrementAndGet();
  }

  /** Applies changes in order; completes when this node can read them. */
  public CompletionStage<Registry.Applied> apply(List<RegistryChange> changes) {
    return ask(replyTo -> new Registry.Apply(changes, replyTo));
  }

  private CompletionStage<Registry.Applied> ask(
      Function<ActorRef<Registry.Applied>, Registry.Command> command) {
    return AskPattern.<Registry.Command, Registry.Applied>ask(
            registry, command::apply, ASK_TIMEOUT, system.scheduler())
        .thenApplyAsync(
            Function.identity(), Runnable::run); // else callers go on in Java's common pool
  }

  /** Applies changes in order, without waiting for the result. */
  public void tell(List<RegistryChange> changes) {
    registry.tell(new Registry.Apply(changes, system.ignoreRef()));
  }

  /** Records a PING of a producer that is connected to this node. */
  public void heard(long serial) {
    registry.tell(new Registry.Heard(serial));
  }

  private RegistryView view() {
    return shared.newest().get();
  }

  private CompletionStage<Boolean> apply(RegistryChange change) {
    return apply(List.of(change)).thenApply(applied -> applied.found().get(0));
  }

  /** Changes of a node's registry up to a revision, as parts by number. */
  public record Changes(long upTo, Map<Integer, byte[]> parts) {}

  /** The answer to {@code GET /lookup?topic=}; producers are active and not tombstoned. */
  public record TopicAnswer(List<String> channels, List<ProducerInfo> producers) {}

  /**
   * One producer of {@code GET /nodes}: its topics, and for each whether it is tombstoned there.
   */
  public record NodeAnswer(ProducerInfo producer, List<String> topics, List<Boolean> tombstones) {}

  /**
   * One producer in one row of {@code GET /debug}; the id is the producer's remote address.
   *
   * @param producer the nsqd
   * @param lastUpdate time of the last PING; approximate for producers connected to another node
   * @param tombstonedAt when it was tombstoned in this row, even if the tombstone has expired
   */
  public record DebugAnswer(
      ProducerInfo producer, Instant lastUpdate, Optional<Instant> tombstonedAt) {
    /** Go's zero time in nanoseconds, which nsqlookupd prints for a time that was never set. */
    private static final long GO_ZERO_TIME_NANOS = -6795364578871345152L;

    /** The value of {@code last_update}: nanoseconds since 1970. */
    public long lastUpdateNanos() {
      return nanos(lastUpdate);
    }

    /** The value of {@code tombstoned_at}: nanoseconds since 1970, or Go's zero time if never. */
    public long tombstonedAtNanos() {
      return tombstonedAt.map(DebugAnswer::nanos).orElse(GO_ZERO_TIME_NANOS);
    }

    private static long nanos(Instant instant) {
      return instant.getEpochSecond() * 1_000_000_000L + instant.getNano();
    }
  }
}
