package io.herald.broker;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.Materializer;
import akka.stream.javadsl.Source;
import io.herald.broker.api.ConnectionMessage.CallersReloaded;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.ConnectionMessage.Drain;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.Freeze;
import io.herald.broker.api.OtherNodes;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.archive.Tombstones;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.capacity.DiskKeeper;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.connection.ConnectionContext;
import io.herald.broker.connection.Connections;
import io.herald.broker.connection.PolledConsumer;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.connection.TcpListener;
import io.herald.broker.limit.Waiting;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.PartitionActivity;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.publish.Publisher;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.request.FindDeferred;
import io.herald.broker.request.FindDeferred.DeferredFound;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionRequest.AwaitChannels;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.shard.LoadMeter;
import io.herald.broker.shard.Shards;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.BusyTimes;
import io.herald.broker.stats.MetricsHistory;
import io.herald.broker.stats.MetricsSampler;
import io.herald.broker.stats.TopicStats;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.tls.TlsFileException;
import io.herald.broker.topic.Topics;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.placement.LoadBalancer;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.TlsSettings;
import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.replicated.status.RaftGroups;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.net.SocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's broker: its topics on the event loops, and the TCP port for NSQ clients. This class
 * only wires the components together.
 */
public final class LocalBroker implements Broker {
  private static final Logger LOG = LoggerFactory.getLogger(LocalBroker.class);

  /** The longest that a stats request waits for channels to load their cursors from the store. */
  private static final Duration LOADING_LIMIT = Duration.ofSeconds(1);

  /** The longest that a stats request waits if there are more than AWAITED_TOPICS_MAX topics. */
  private static final Duration MANY_TOPICS_LIMIT = Duration.ofMillis(200);

  /** With at most this many topics, a stats request waits until all of them have loaded. */
  public static final int AWAITED_TOPICS_MAX = 32;

  /** The longest that a stats request waits for up to {@code AWAITED_TOPICS_MAX} topics to load. */
  public static final Duration AWAITED_TOPICS_LIMIT = Duration.ofSeconds(10);

  /**
   * The leftovers of deleted partitions are cleaned up only on every tenth retention check, because
   * finding them lists all persistence IDs.
   */
  private static final int CHECKS_PER_SWEEP = 10;

  private static final Props ON_LOOP = DispatcherSelector.fromConfig(EventLoops.dispatcher(0));

  private static final String STARTING = "this node is starting";

  private final ActorSystem<?> system;
  private final EventLoops loops;
  private final Settings settings;
  private final BrokerStore store;
  private final BrokerStats stats;
  private final TopicContext shared;
  private final TopicDirectory directory = new TopicDirectory();
  private final Connections connections;
  private final Shards shards;
  private final DiskReserve reserve;
  private final LoadMeter meter;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final TopicRequests topicRequests;
  private final PolledConsumer.Shared polls;
  private final ActorRef<Behavior<Object>> pollParent;
  private final Publisher publisher;
  private final Publisher loopPublisher;
  private volatile int storedAtStart; // the number of stored topics
  private volatile Supplier<Set<Endpoint>> servingPeers = Set::of;
  private volatile CompletionStage<Done> recovered =
      CompletableFuture.completedFuture(Done.getInstance());

  /**
   * Starts the broker's actors. Call {@link #findStoredTopics} and {@link #listen} next.
   *
   * @param inEffect the settings with the values that the cluster has agreed on
   * @param listener is notified of new and deleted topics and channels
   * @param knownChannels the channels that a new topic starts with
   * @throws TlsFileException if the CA file for HTTPS auth servers cannot be used
   * @throws IllegalStateException if the address of an auth server is invalid
   */
  public LocalBroker(
      ActorSystem<?> system,
      EventLoops loops,
      Settings settings,
      Supplier<Settings> inEffect,
      BrokerStore store,
      TopicListener listener,
      KnownChannels knownChannels)
      throws TlsFileException {
    this.system = system;
    this.loops = loops;
    this.settings = settings;
    this.stats = new BrokerStats(NodeClock.instant(), settings.broker().memQueueSize());
    this.store = store;
    directory.usesFormat(FormatInUse.of(system));
    this.connections = new Connections(ClientMemory.ofThisProcess());
    this.reserve =
        new DiskReserve(
            store.disk(),
            store.replication().map(RaftGroups::peerDisks).orElse(PeerDisks.NONE),
            settings.store().minFreeSpace());
    addStatsSources();
    shared = topicContext(inEffect, listener, knownChannels);
    startDiskKeeper();
    this.shards = new Shards(system, shared, store.leadership(), store.trouble());
    if (shards.isShared()) {
      RemoteWatch.start(system, settings.cluster().clusterFailureAfter());
    }
    this.meter = loadMeter();
    Behavior<TopicsProtocol.Command> all =
        Topics.create(shared, shards, settings.cluster().defaultPartitions(), connections::tellAll);
    this.topics = NodeActors.start(system, all, "herald-topics", ON_LOOP);
    directory.openedBy(topics);
    this.polls = new PolledConsumer.Shared(settings.broker(), connections, directory, topics);
    this.pollParent = NodeActors.start(system, PolledConsumer.parent(), "herald-polls", ON_LOOP);
    this.topicRequests =
        new TopicRequests(
            system, topics, Timeouts.BROKER_REQUEST, Timeouts.BROKER_CHANGE, this::unhealthyReason);
    NodeActors.start(system, UndeliveredResponder.create(), "herald-lost-letters", ON_LOOP);
    this.publisher = Publisher.start(system, directory, stats.traffic(), topicRequests::change);
    this.loopPublisher =
        Publisher.onLoop(system, directory, stats.traffic(), topicRequests::change);
    startSampling();
    if (shared.archive().isConfigured() || store.replication().isPresent()) {
      sweepLater(new Tombstones(shared.archive(), store.purge()));
    }
  }

  private void addStatsSources() {
    store.replication().map(RaftGroups::peerDisks).ifPresent(stats.disk()::replicatedTo);
    store.replication().ifPresent(groups -> stats.disk().slowness(groups::isDiskSlow));
    stats.busyTimes(this::busyTimes);
  }

  private LoadMeter loadMeter() {
    // Measure twice per rebalance interval, so that every rebalancing sees a fresh load.
    Duration interval = settings.cluster().rebalanceInterval().dividedBy(2);
    int idleLoad = system.settings().config().getInt("herald.placement.idle-load");
    return new LoadMeter(
        stats, store.leadership()::shardOf, idleLoad, interval, NodeClock::monotonicNanos);
  }

  private TopicContext topicContext(
      Supplier<Settings> inEffect, TopicListener listener, KnownChannels knownChannels) {
    return new TopicContext(
        inEffect,
        store.plugins(),
        store.eventWriter(),
        store.purge(),
        directory,
        stats,
        new TopicHeap(stats, HeapBudget.TOPICS, settings.store().store().isShared()),
        new PartitionActivity(),
        HeapBudget.CACHE,
        reserve,
        store.query(CurrentEventsByPersistenceIdQuery.class),
        store.archive().map(this::nodeArchive).orElseGet(() -> NodeArchive.none(stats.archive())),
        listener,
        knownChannels,
        loops.count(),
        () -> Math.max(store.restoredMillis().getAsLong(), store.copiedMillis()));
  }

  private NodeArchive nodeArchive(SegmentArchive objects) {
    PeerArchives peers =
        store.replication().map(RaftGroups::peerArchives).orElse(PeerArchives.NONE);
    return new NodeArchive(
        objects, () -> owner(objects), peers, Materializer.matFromSystem(system), stats.archive());
  }

  /**
   * The owner ID in the keys of archived objects. It identifies the cluster if the store is
   * replicated, and this node otherwise. The cluster ID is already known, because a node joins its
   * cluster before it runs any partition.
   */
  private long owner(SegmentArchive objects) {
    long restoredMillis = store.restoredMillis().getAsLong();
    RaftGroups cluster = store.replication().orElse(null);
    return cluster == null
        ? ObjectKeys.owner(objects.directoryId(), restoredMillis)
        : ObjectKeys.owner(
            cluster.clusterId().orElseThrow(), Math.max(restoredMillis, cluster.copiedMillis()));
  }

  /**
   * Schedules the next sweep, which deletes the archived segments of deleted partitions and then
   * their tombstones. If a sweep fails, the tombstones remain, so the next sweep retries.
   */
  private void sweepLater(Tombstones tombstones) {
    Runnable sweep =
        () -> {
          Freeze.Writer sweeping =
              reply -> reply.accept(Optional.of("the data of deleted topics is being purged"));
          freeze().add(sweeping);
          var unused =
              CompletableFuture.completedStage(tombstones)
                  .thenCompose(
                      any ->
                          freeze().isOn()
                              ? CompletableFuture.completedStage(List.<String>of())
                              : ledPartitionIds())
                  .thenCompose(tombstones::sweep)
                  .whenComplete(
                      (done, failure) -> {
                        freeze().remove(sweeping);
                        sweepLater(tombstones);
                      });
        };
    Duration pause = settings.store().retentionCheckInterval().multipliedBy(CHECKS_PER_SWEEP);
    system.scheduler().scheduleOnce(pause, sweep, system.executionContext());
  }

  /**
   * Lists the persistence IDs for the archive cleanup: all partition manifests on this node, and
   * the tombstones of the shards that it leads. The tombstones of other shards are left out,
   * because a follower's replica may be incomplete.
   */
  private CompletionStage<List<String>> ledPartitionIds() {
    if (!shards.unavailableShards().isEmpty()) { // recovering a shard may need the tombstones
      return CompletableFuture.completedStage(List.of());
    }
    return store
        .localIds()
        .currentPersistenceIds()
        .filter(
            id ->
                PartitionId.isManifest(id)
                    || (PartitionId.isTombstone(id) && shards.leads(TopicOrPartition.of(id))))
        .runWith(akka.stream.javadsl.Sink.seq(), system);
  }

  private BusyTimes busyTimes() {
    return new BusyTimes(
        loops.busyTimes(),
        store.eventWriter().flatMap(EventWriter::commitTime),
        store.replication().map(RaftGroups::busyTimes).orElse(List.of()));
  }

  /** Starts the actor that monitors free disk space. It must run before any partition starts. */
  private void startDiskKeeper() {
    if (store.disk() != DiskSpace.UNLIMITED) {
      stats.disk().compressedBy(store.disk().compression());
      var keeper = DiskKeeper.create(reserve, stats.disk(), directory::localPartitions);
      reserve.keptBy(NodeActors.start(system, keeper, "herald-disk-keeper", ON_LOOP));
    }
  }

  /**
   * Samples the counters at intervals aligned to the wall clock, so that the graphs of different
   * nodes line up. Runs off the event loops, because it can take several milliseconds.
   */
  private void startSampling() {
    stats.metricsHistory(MetricsHistory.open(settings.node().dataPath().resolve("history")));
    NodeClock.save(settings.node().clockFile());
    long interval = MetricsSampler.INTERVAL.toMillis();
    system
        .scheduler()
        .scheduleAtFixedRate(
            Duration.ofMillis(interval - NodeClock.millis() % interval),
            MetricsSampler.INTERVAL,
            this::sample,
            system.dispatchers().lookup(DispatcherSelector.fromConfig(MetricsHistory.DISPATCHER)));
  }

  /**
   * Logs a warning for each of these memory budgets that is exhausted. The other budgets are either
   * logged by the code that uses them, or are caches, which are normally full.
   */
  private void logShortages() {
    logShortage(HeapBudget.CONNECTIONS, "Close some of those connections, disable compression");
    logShortage(HeapBudget.CLIENTS, "Have those clients send fewer or smaller requests at once");
    logShortage(HeapBudget.DELIVERIES, "Check that its consumers read, lower their RDY");
    logShortage(HeapBudget.PUBLISHERS, "Choose a publish-limit-by with fewer distinct values");
  }

  private void logShortage(HeapBudget budget, String remedy) {
    budget
        .takeShortage()
        .ifPresent(shortage -> LOG.warn("{}. {}, or raise HERALD_HEAP", shortage, remedy));
  }

  /**
   * Takes the periodic samples. The metrics history is skipped until the stored topics have loaded,
   * and while the node cannot reach any, so that graphs do not show an empty node.
   */
  private void sample() {
    shared.heap().count(NodeClock.monotonicNanos());
    stats.traffic().sweep(stats.topics()::containsKey);
    Instant now = NodeClock.instant();
    stats.clientConnections().values().forEach(connection -> connection.sample(now));
    logShortages();
    NodeClock.save(settings.node().clockFile());
    boolean isBlind = stats.topics().isEmpty() && incompleteReason(Optional.empty()).isPresent();
    if (recovered.toCompletableFuture().isDone() && !isBlind) {
      stats
          .sampler()
          .sample(NodeClock.monotonicNanos(), NodeClock.instant())
          .ifPresent(step -> stats.metricsHistory().orElseThrow().add(step));
    }
  }

  /** Finds the stored topics and starts to open them; {@link #recovered} completes afterward. */
  public CompletionStage<Done> findStoredTopics() {
    stats.loadsWhile(
        () -> shards.isShared() ? shards.isLoading() : !recovered.toCompletableFuture().isDone());
    if (shards.isShared()) {
      var unused = shards.start(store.localIds(), store.query(CurrentPersistenceIdsQuery.class));
      return recovered;
    }
    return persistenceIds()
        .thenApply(
            ids -> {
              TopicHeap.check(ids, NodeRuntime.current().heapBytes());
              shared.heap().loading(ids);
              List<String> stored = ids.stream().filter(TopicState::isTopic).toList();
              shards.expect(stored.stream().map(TopicState::topicName).toList());
              storedAtStart = stored.size();
              recovered = shards.start(() -> Source.from(stored), store.localIds());
              return Done.getInstance();
            });
  }

  /**
   * Lists the topics of a shared store during startup. Also adds those without a leader to the
   * lookup registry, because normally only a topic's leader registers it.
   */
  public CompletionStage<List<TopicName>> topicsAtStart() {
    return storedTopics()
        .thenApply(
            names -> {
              storedAtStart = names.size();
              shared
                  .listener()
                  .topicsFound(
                      names.stream()
                          .filter(name -> directory.unavailableReason(name).isPresent())
                          .toList());
              return names;
            });
  }

  private CompletionStage<List<TopicName>> storedTopics() {
    return persistenceIds()
        .thenApply(
            ids -> ids.stream().filter(TopicState::isTopic).map(TopicState::topicName).toList());
  }

  private CompletionStage<List<String>> persistenceIds() {
    return store
        .query(CurrentPersistenceIdsQuery.class)
        .currentPersistenceIds()
        .runWith(akka.stream.javadsl.Sink.seq(), system);
  }

  @Override
  public CompletionStage<Set<TopicName>> topics() {
    return CompletableFuture.runAsync(shards::requireStarted, Runnable::run)
        .thenCompose(started -> storedTopics()) // includes remote and unreadable topics
        .thenApply(
            names -> {
              Set<TopicName> all = new HashSet<>(names);
              all.addAll(stats.topics().keySet());
              // The store omits a shard's topics if none of its replicas responds, so
              // add the unavailable topics from the lookup registry.
              shared.listener().announcedTopics().keySet().stream()
                  .filter(name -> directory.unavailableReason(name).isPresent())
                  .forEach(all::add);
              return all;
            });
  }

  @Override
  public CompletionStage<Done> recovered() {
    return recovered;
  }

  @Override
  public CompletionStage<Done> counted(Optional<TopicName> topic) {
    if (topic.isPresent()) {
      return loaded(topic.get()).thenCompose(done -> caughtUp());
    }
    if (Math.max(storedAtStart, stats.isLoading() ? stats.topics().size() : 0)
        > AWAITED_TOPICS_MAX) {
      return within(MANY_TOPICS_LIMIT, caughtUp());
    }
    return within(AWAITED_TOPICS_LIMIT, recovered).thenCompose(done -> caughtUp());
  }

  private CompletionStage<Done> loaded(TopicName topic) {
    return isPending(topic)
        ? within(
            shards.isShared() ? LOADING_LIMIT : Timeouts.BROKER_REQUEST,
            ask(topic, new AwaitChannels()))
        : CompletableFuture.completedFuture(Done.getInstance());
  }

  private boolean isPending(TopicName topic) {
    TopicStats known = stats.topics().get(topic);
    return known == null ? stats.isLoading() : known.isLoading();
  }

  private CompletionStage<Done> caughtUp() {
    return loops
        .caughtUp()
        .thenCompose(ran -> within(LOADING_LIMIT, stats.channelsLoaded()))
        .thenCompose(ran -> NodeActors.of(system).checkHealth()) // refreshes the health status
        .thenApply(asked -> Done.getInstance());
  }

  /** Completes when a stage has completed or failed, or after the limit. */
  private static CompletionStage<Done> within(Duration limit, CompletionStage<?> stage) {
    CompletableFuture<Done> ended =
        stage.toCompletableFuture().handle((result, failure) -> Done.getInstance());
    return NodeRuntime.current().completeAfter(limit, ended, Done.getInstance());
  }

  /** Accepts TCP connections from NSQ clients. */
  public CompletionStage<TcpListener> listen(
      SocketAddress address,
      String version,
      Supplier<String> siteId,
      Optional<ServerTls> tls,
      Authenticator authenticator,
      ConnectionContext.Administration administration) {
    authenticator.addReloadListener(() -> connections.tellAll(CallersReloaded.INSTANCE));
    ConnectionContext context =
        new ConnectionContext(
            settings.broker(),
            version,
            siteId,
            settings.store().store().isShared(),
            directory,
            topics,
            stats,
            connections,
            settings.tls().tlsRequired() != TlsSettings.Required.FALSE,
            tls,
            authenticator,
            administration);
    return TcpListener.bind(system, loops, address, context);
  }

  /** The properties of a topic; fails with a {@link BrokerException} if it does not exist. */
  public CompletionStage<TopicSpec> spec(TopicName topic) {
    return topicRequests.ask(false, replyTo -> new TopicsProtocol.FindSpec(topic, replyTo));
  }

  public int partitions() {
    return shards.partitions();
  }

  /** Whether this node is loading topics after an election; false if it has no topics. */
  public boolean isLoading() {
    return shards.isLoading() && !stats.topics().isEmpty();
  }

  /** The load of this node's partitions in messages per second; see {@link LoadMeter}. */
  public double load() {
    return meter.load();
  }

  /** Starts to balance the leaders of a shared store by their load. */
  public void startBalancing(TransferDamper damper) {
    if (shards.isShared()) {
      LoadBalancer.start(
          system,
          store.leadership(),
          meter::shardLoads,
          damper,
          settings.cluster().rebalanceInterval());
    }
  }

  /** Stops unused topics, so that {@link #handOff} interrupts clients for less time. */
  public CompletionStage<Done> prepareHandOff() {
    return shards.prepareToLeave();
  }

  /** Hands off this node's partitions to other nodes, if any. Clients keep working meanwhile. */
  public CompletionStage<Done> handOff() {
    return store.leadership().leave();
  }

  public Freeze freeze() {
    return directory.freeze();
  }

  /** What the current phase of a freeze waits for on this node; empty if nothing. Never fails. */
  public CompletableFuture<Optional<String>> freezePending() {
    // A topic that has not loaded may have an interrupted change to complete.
    Optional<String> incomplete = incompleteReason(Optional.empty());
    return freeze().pending().thenApply(work -> work.or(() -> incomplete));
  }

  /** Rejects all further publishes to this node's partitions, with a reason for the publishers. */
  public void rejectPublishes(String reason) {
    directory.rejectPublishes(reason);
  }

  /**
   * Shuts down gracefully after the port has been closed: asks clients to disconnect, keeps
   * handling their commands during a grace period, and persists the progress of all channels.
   *
   * @param timeout how long clients have to disconnect
   */
  public CompletionStage<Done> drain(Duration timeout) {
    connections.tellAll(Drain.INSTANCE);
    return connections
        .whenEmpty(system, timeout)
        .thenCompose(
            done -> {
              connections.tellAll(Disconnect.INSTANCE);
              return shared
                  .knownChannels()
                  .otherNodes()
                  .map(this::leaveUnlessDeferred)
                  .orElse(CompletableFuture.completedFuture(null));
            })
        .thenCompose(
            done ->
                AskPattern.ask(
                    topics, TopicsProtocol.Drain::new, Timeouts.BROKER_REQUEST, system.scheduler()))
        .thenCompose(done -> shards.stop());
  }

  /** If in doubt, this node has deferred messages. It does not wake idle topics to find out. */
  private CompletableFuture<Void> leaveUnlessDeferred(OtherNodes others) {
    Set<TopicName> unfinished = Set.copyOf(stats.unfinished());
    CompletionStage<Boolean> mayHaveAny =
        CompletableFuture.completedFuture(!recovered().toCompletableFuture().isDone());
    for (TopicStats topic : stats.topics().values()) {
      CompletionStage<Boolean> its =
          topic.isIdle()
              ? CompletableFuture.completedFuture(unfinished.contains(topic.name()))
              : ask(topic.name(), new FindDeferred()).thenApply(DeferredFound::isInAny);
      mayHaveAny = mayHaveAny.thenCombine(its, Boolean::logicalOr);
    }
    return NodeRuntime.current()
        .completeAfter(
            Timeouts.APPEND_CHECK,
            mayHaveAny.exceptionally(unknown -> true).toCompletableFuture(),
            true)
        .thenAccept(
            isAny -> {
              if (!isAny) {
                others.leaveOnStop();
              }
            });
  }

  @Override
  public CompletionStage<Published> publish(
      TopicName topic,
      String key,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      Cancellation cancellation) {
    if (bodies.isEmpty()) {
      return publishMarker(topic, key, FramedMessages.of(bodies, 0, metadata), cancellation);
    }
    PublishMetadata keyed = metadata.with(metadata.headers().withKey(key, bodies.size()));
    return loopPublisher.publish(
        topic,
        key,
        PartitionChoice.ANY,
        FramedMessages.of(bodies, deferMillis, keyed),
        Waiting.IMPOSSIBLE,
        cancellation);
  }

  /** Unlike a message, a marker does not create its topic: a misspelled name must be noticed. */
  private CompletionStage<Published> publishMarker(
      TopicName topic, String key, FramedMessages marker, Cancellation cancellation) {
    Supplier<CompletionStage<Published>> publish =
        () ->
            publisher.publish(
                topic, key, PartitionChoice.ANY, marker, Waiting.ADMITTED, cancellation);
    return directory.find(topic) != null
        ? publish.get()
        : spec(topic).thenCompose(exists -> publish.get());
  }

  @Override
  public CompletionStage<Published> publish(
      TopicName topic, FramedMessages messages, Cancellation cancellation) {
    return loopPublisher.publish(
        topic, "", PartitionChoice.ANY, messages, Waiting.IMPOSSIBLE, cancellation);
  }

  @Override
  public CompletionStage<Published> publishTo(
      TopicName topic,
      int partition,
      List<byte[]> bodies,
      PublishMetadata metadata,
      Cancellation cancellation) {
    return publisher.publish(
        topic,
        "",
        partition,
        FramedMessages.of(bodies, 0, metadata),
        Waiting.IMPOSSIBLE,
        cancellation);
  }

  @Override
  public CompletionStage<Published> publishRest(
      TopicName topic,
      String key,
      int partition,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      boolean isAdmitted,
      Cancellation cancellation) {
    PublishMetadata keyed = metadata.with(metadata.headers().withKey(key, bodies.size()));
    FramedMessages layout = FramedMessages.of(bodies, deferMillis, keyed);
    Waiting waiting = isAdmitted ? Waiting.ADMITTED : Waiting.TOO_LATE;
    return publisher.publish(topic, key, partition, layout, waiting, cancellation);
  }

  @Override
  public CompletionStage<Published> publishAdmitted(
      TopicName topic, int partition, FramedMessages messages) {
    return publisher.publish(topic, "", partition, messages, Waiting.ADMITTED, Cancellation.NONE);
  }

  @Override
  public CompletionStage<Done> createTopic(TopicName topic, int partitions, boolean isOrdered) {
    TopicSpec spec = new TopicSpec(partitions, isOrdered);
    return topicRequests.change(replyTo -> new TopicsProtocol.CreateTopic(topic, spec, replyTo));
  }

  @Override
  public CompletionStage<Expanded> expandTopic(
      TopicName topic, int partitions, boolean remapsKeys) {
    return new Expansion(this, topic, partitions, remapsKeys).run();
  }

  @Override
  public CompletionStage<Done> deleteTopic(TopicName topic) {
    return deleteTopic(topic, Cancellation.NONE);
  }

  @Override
  public CompletionStage<Done> deleteTopic(TopicName topic, Cancellation cancellation) {
    return topicRequests.changeWhileAwaited(
        cancellation, (step, replyTo) -> new TopicsProtocol.DeleteTopic(topic, step, replyTo));
  }

  @Override
  public CompletionStage<List<Received>> receive(ReceiveRequest request) {
    CompletableFuture<List<Received>> answer = new CompletableFuture<>();
    TopicStats topic = stats.topics().get(request.topic());
    int partitions = topic == null ? 0 : topic.parts().size();
    pollParent.tell(PolledConsumer.create(polls, request, partitions, answer));
    return answer;
  }

  @Override
  public CompletionStage<PartitionResults> ask(
      TopicName topic, TopicRequest request, Cancellation cancellation) {
    if (!directory.has(request.format())) {
      return CompletableFuture.failedFuture(BrokerException.needs(request.format()));
    } else if (request.isConditional()) {
      return topicRequests.changeWhileAwaited(
          cancellation, (step, replyTo) -> new TopicsProtocol.Ask(topic, request, step, replyTo));
    } else if (request.isChange()) {
      return topicRequests.change(replyTo -> new TopicsProtocol.Ask(topic, request, replyTo));
    } else if (cancellation.isCanceled()) {
      return CompletableFuture.failedFuture(Cancellation.error());
    }
    Cancellation step = new Cancellation(); // the caller may reuse its Cancellation
    CompletionStage<PartitionResults> results =
        topicRequests.ask(false, replyTo -> new TopicsProtocol.Ask(topic, request, step, replyTo));
    cancellation.during(results, Signal.CLOSED, step::cancel);
    return results;
  }

  @Override
  public BrokerStats stats() {
    return stats;
  }

  @Override
  public Optional<ReplicaReport> compareReplicas(boolean isNew) {
    shards.requireStarted();
    return store.replication().map(groups -> groups.compareReplicas(isNew));
  }

  @Override
  public Optional<String> unhealthyReason() {
    return writeFailureReason().or(NodeActors.of(system)::lastProblem);
  }

  /** Sets the supplier of the cluster addresses of the other nodes that serve clients. */
  public void servingPeers(Supplier<Set<Endpoint>> source) {
    servingPeers = source;
  }

  @Override
  public Optional<String> rejectionReason() {
    return unhealthyReason()
        .or(() -> Optional.ofNullable(directory.rejection()))
        .or(
            () ->
                shards.isShared() && unserved(shards.all()).size() == shards.all().count()
                    ? Optional.of(shards.isStarted() ? "no topic has a reachable leader" : STARTING)
                    : Optional.empty());
  }

  @Override
  public Optional<String> incompleteReason(Optional<TopicName> topic) {
    if (!shards.isStarted() || shards.all().findAny().isEmpty()) {
      return Optional.of(STARTING);
    }
    return leaderlessReason(topic).or(() -> unloadedReason(topic));
  }

  private Optional<String> leaderlessReason(Optional<TopicName> topic) {
    if (!shards.isShared()) {
      return Optional.empty();
    }
    IntStream needed =
        topic
            .flatMap(name -> shared.listener().announcedSpec(name).map(it -> shards.of(name, it)))
            .orElseGet(shards::all);
    List<Integer> unserved = unserved(needed);
    if (unserved.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        Collections.disjoint(unserved, shards.unavailableShards())
            ? "topics without a reachable leader are missing"
            : "topics without a quorum are missing");
  }

  private List<Integer> unserved(IntStream among) {
    Set<Endpoint> peers = servingPeers.get();
    return among.filter(shard -> !shards.isServed(shard, peers)).boxed().toList();
  }

  private Optional<String> unloadedReason(Optional<TopicName> topic) {
    Set<String> unreadable = shards.unreadableTopics();
    if (topic.map(name -> unreadable.contains(name.value())).orElse(!unreadable.isEmpty())) {
      return Optional.of("topics that cannot be read may be missing");
    }
    if (stats.hasUnreadableChannel(topic)) {
      return Optional.of("the messages of channels that cannot be read are not counted");
    }
    boolean isLoading =
        topic.isPresent()
            ? isPending(topic.get())
            : stats.isLoading() || stats.topics().values().stream().anyMatch(TopicStats::isLoading);
    return isLoading ? Optional.of("topics that are still loading are missing") : Optional.empty();
  }

  /**
   * The reason why clients should use other nodes, or empty. A full disk does not count, because
   * consumers must still connect here to free space. Write failures of the embedded store do not
   * count either, because no other node has this node's messages.
   */
  public Optional<String> unavailableReason() {
    boolean isDiskMissing = reserve.trouble() != null && store.disk().absence().isPresent();
    boolean isShared = !(store.leadership() instanceof SoleLeader);
    return isDiskMissing || (isShared && store.trouble().get().isPresent())
        ? writeFailureReason()
        : Optional.empty();
  }

  /** The reason why messages cannot be stored, or empty if they can. */
  public Optional<String> writeFailureReason() {
    return Stream.of(Optional.ofNullable(reserve.trouble()), store.trouble().get())
        .flatMap(Optional::stream)
        .reduce((full, failed) -> full + ". Also: " + failed);
  }
}
