package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import akka.persistence.query.PersistenceQuery;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.stream.javadsl.Sink;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.capacity.DiskKeeper;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.history.LogExtent;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.request.Applied;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.DataSettings;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.PersistenceIdPurge;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** One partition and its channels on a real store; closing it simulates a clean node shutdown. */
public final class PartitionWorld implements AutoCloseable {
  public static final Duration TIMEOUT = Duration.ofMinutes(1);

  private static final long INCARNATION = 1_800_000_000_000L;
  private static final String JOURNAL = "herald.persistence.embedded-journal";
  private static final String SNAPSHOTS = "herald.persistence.embedded-snapshot-store";

  public final ActorTestKit kit;
  public TopicContext shared;
  public final PartitionId id;
  public final TestProbe<AppendReply> publisher;
  public final TestProbe<StatusReply<Done>> admin;
  private final TestProbe<TopicProtocol.Command> topic;
  private ActorRef<PartitionProtocol.Command> partition;
  private TopicState state = TopicState.NONE;
  private LeaderEpoch leaderEpoch = SoleLeader.INSTANCE;
  private ActorRef<TopicProtocol.Command> toTopic; // the probe, without reports
  private volatile Set<ChannelName> absent = Set.of();
  private TopicListener listener = new TopicListener() {};
  private KnownChannels known = anyTopic -> CompletableFuture.completedFuture(Listing.NONE);
  private long lastToken;
  private boolean isOrdered;

  /** The number of streams that were opened to read messages from the store. */
  final AtomicInteger storeReads = new AtomicInteger();

  /** Reads from the store skip the batches that begin at these offsets. */
  volatile LongPredicate isLost = offset -> false;

  /** A node's limits, which can be smaller than its settings allow. */
  public record Limits(
      long segmentBytes, long cacheBytes, Duration retentionAge, long retentionBytes) {
    public static final Limits WIDE = new Limits(1 << 26, 1 << 26, Duration.ofDays(1), 0);

    private StoreSettings store(StoreSettings given) {
      return new StoreSettings(
          given.store(),
          given.durability(),
          given.syncInterval(),
          segmentBytes,
          Duration.ofMillis(10),
          retentionAge,
          retentionBytes,
          Duration.ofMillis(50),
          given.minFreeSpace(),
          given.localRetentionAge(),
          given.localRetentionBytes(),
          100 << 20);
    }
  }

  private volatile Settings inEffect;

  /** Changes the node's settings while the partition runs, as a cluster does. */
  void agreeOn(Map<String, String> values) {
    inEffect = DataSettings.apply(values, inEffect);
  }

  /** A node with the embedded store in this directory. */
  public static PartitionWorld embedded(
      Path directory, String topic, Limits limits, String... flags) {
    return embedded(directory, topic, limits, ConfigFactory.empty(), flags);
  }

  /** Like the other overload, with additional ActorSystem configuration. */
  public static PartitionWorld embedded(
      Path directory, String topic, Limits limits, Config more, String... flags) {
    Config config =
        ConfigFactory.parseString(
                "akka { loglevel = WARNING, log-dead-letters = off,"
                    + " actor.allow-java-serialization = off }\n"
                    + "herald.embedded-store { durability = process, dir = \""
                    + directory
                    + "\" }")
            .withFallback(more)
            .withFallback(ConfigFactory.load())
            .resolve();
    ActorTestKit kit = ActorTestKit.create("partition", config);
    PersistencePlugins plugins =
        new PersistencePlugins(JOURNAL, SNAPSHOTS, EmbeddedReadJournal.IDENTIFIER);
    EmbeddedReadJournal history =
        PersistenceQuery.get(kit.system())
            .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER);
    PersistenceIdPurge purge = EmbeddedStore.of(kit.system());
    boolean isShared = Settings.ofFlags(flags).store().store() == StoreSettings.Kind.CASSANDRA;
    Optional<EventWriter> writer =
        isShared ? Optional.empty() : Optional.of(EventWriter.of(kit.system()));
    return new PartitionWorld(kit, plugins, writer, purge, history, topic, limits, flags);
  }

  private volatile CompletableFuture<Done> purgesFrom =
      CompletableFuture.completedFuture(Done.getInstance());

  public PartitionWorld(
      ActorTestKit kit,
      PersistencePlugins plugins,
      Optional<EventWriter> writer,
      PersistenceIdPurge purge,
      CurrentEventsByPersistenceIdQuery history,
      String topicName,
      Limits limits,
      String... flags) {
    Settings given = Settings.ofFlags(flags);
    this.inEffect =
        new Settings(
            given.node(),
            given.broker(),
            given.tls(),
            given.auth(),
            given.statsd(),
            limits.store(given.store()),
            given.archive(),
            given.cassandra(),
            given.http(),
            given.console(),
            given.lookup(),
            given.cluster(),
            given.upstream());
    this.kit = kit;
    this.id = new PartitionId(new TopicName(topicName), INCARNATION, 0);
    this.shared =
        new TopicContext(
            () -> inEffect,
            plugins,
            writer.map(FailingOnce::new),
            log -> purgesFrom.thenCompose(go -> purge.purge(log)),
            new TopicDirectory(),
            new BrokerStats(Instant.EPOCH, 10_000),
            new TopicHeap(
                new BrokerStats(Instant.EPOCH, 10_000), new HeapBudget("topics", 4L << 30), false),
            new PartitionActivity(),
            new HeapBudget("cache", limits.cacheBytes()),
            new DiskReserve(DiskSpace.UNLIMITED, PeerDisks.NONE, 0),
            (log, from, to) -> {
              storeReads.incrementAndGet();
              return history
                  .currentEventsByPersistenceId(log, from, to)
                  .filterNot(
                      event ->
                          isLost.test(((MessagesAppended) event.event()).batch().baseOffset()));
            },
            NodeArchive.none(new ArchiveStats()),
            listener,
            known,
            loops(kit.system().settings().config()),
            () -> 0);
    this.publisher = kit.createTestProbe();
    this.admin = kit.createTestProbe();
    this.topic = kit.createTestProbe();
  }

  private static int loops(Config config) {
    return (int)
        IntStream.iterate(0, loop -> config.hasPath(EventLoops.dispatcher(loop)), loop -> loop + 1)
            .count();
  }

  /** The topic's partitions deliver one message at a time, in order. */
  public PartitionWorld ordered() {
    isOrdered = true;
    return this;
  }

  /** Marks the store as restored from a backup at this time, effective from the next start. */
  void restoredAt(long millis) {
    replace(shared.archive(), () -> millis);
  }

  /** Gives the node an archive, effective from the next start. */
  public void archiveIn(NodeArchive archive) {
    replace(archive, shared.restoredMillis());
  }

  /** Gives the node a lookup registry, effective from the next start. */
  public void listener(TopicListener registry) {
    listener = registry;
    replace(shared.archive(), shared.restoredMillis());
  }

  /** Gives the node other servers to inherit from, effective from the next start. */
  public void inheritFrom(KnownChannels others) {
    known = others;
    replace(shared.archive(), shared.restoredMillis());
  }

  /** Gives the node a disk and its keeper, effective from the next start. */
  public void storeOn(DiskSpace disk) {
    DiskReserve reserve = new DiskReserve(disk, PeerDisks.NONE, 0);
    reserve.keptBy(
        kit.spawn(
            DiskKeeper.create(
                reserve, shared.stats().disk(), shared.directory()::localPartitions)));
    replace(shared.heap(), reserve, shared.archive(), shared.restoredMillis());
  }

  /** Charges the node's topics to this budget, effective from the next start. */
  public void chargeTopicsTo(HeapBudget budget, boolean isShared) {
    var heap = new TopicHeap(shared.stats(), budget, isShared);
    replace(heap, shared.reserve(), shared.archive(), shared.restoredMillis());
  }

  private void replace(NodeArchive archive, LongSupplier restoredMillis) {
    replace(shared.heap(), shared.reserve(), archive, restoredMillis);
  }

  private void replace(
      TopicHeap heap, DiskReserve reserve, NodeArchive archive, LongSupplier restoredMillis) {
    shared =
        new TopicContext(
            shared.settings(),
            shared.plugins(),
            shared.eventWriter(),
            shared.purge(),
            shared.directory(),
            shared.stats(),
            heap,
            shared.activity(),
            shared.cacheBudget(),
            reserve,
            shared.history(),
            archive,
            listener,
            known,
            shared.loops(),
            restoredMillis);
  }

  public PartitionWorld ledIn(LeaderEpoch epoch) {
    leaderEpoch = epoch;
    return this;
  }

  /** Starts the partition with the channels that its topic has. */
  public void start(boolean paused, String... channels) {
    Set<ChannelName> names = Set.copyOf(List.of(channels).stream().map(ChannelName::new).toList());
    start(
        new TopicState(
            TopicState.Phase.LIVE,
            INCARNATION,
            names,
            paused,
            new TopicSpec(1, isOrdered),
            TopicConfig.NONE,
            state.revision() + 1,
            Map.of(),
            state.recoveredMillis()));
  }

  /** Starts the partition with a state of its topic, which may be outdated. */
  void start(TopicState described) {
    state = described.revision() > state.revision() ? described : state;
    toTopic =
        kit.spawn(
            Behaviors.receiveMessage(
                command -> {
                  if (command instanceof TopicProtocol.Converged report) {
                    absent = report.absent();
                  } else {
                    topic.ref().tell(command);
                  }
                  return Behaviors.same();
                }));
    partition = kit.spawn(TopicPartition.create(shared, id, described, leaderEpoch, toTopic));
    topic.expectMessage(TIMEOUT, new TopicProtocol.PartitionReady());
  }

  /** Applies changes to the topic without telling the partition, and returns the topic's state. */
  public TopicState store(TopicRequest... changes) {
    for (TopicRequest change : changes) {
      change.events(state).forEach(event -> state = state.apply(event));
    }
    return state;
  }

  /** Replaces all settings of the topic and its channels, and waits until they apply. */
  public void configure(TopicConfig config) {
    state =
        new TopicState(
            state.phase(),
            INCARNATION,
            state.channels(),
            state.paused(),
            state.spec(),
            config,
            state.revision() + 1,
            state.origins(),
            state.recoveredMillis());
    apply(new PartitionRequest.AwaitPartition(0));
  }

  public ActorRef<PartitionProtocol.Command> partition() {
    return partition;
  }

  public void tell(PartitionProtocol.Command command) {
    partition.tell(command);
  }

  public TestConsumer subscribe(String channel, long timeoutMillis) {
    return TestConsumer.subscribed(kit, partition, channel, timeoutMillis);
  }

  /** Makes the partition's next write fail. */
  void failNextWrite() {
    ((FailingOnce) shared.eventWriter().orElseThrow()).isFailing.set(true);
  }

  /** Makes the partition's next write succeed but return an error. */
  void loseNextAnswer() {
    ((FailingOnce) shared.eventWriter().orElseThrow()).isLosing.set(true);
  }

  /** Sets whether the fsyncs fail that the partition asks for. */
  void failSyncs(boolean fails) {
    ((FailingOnce) shared.eventWriter().orElseThrow()).failsSyncs.set(fails);
  }

  /** How many batches the partition has allowed the store to compress. */
  int compressibleWrites() {
    return ((FailingOnce) shared.eventWriter().orElseThrow()).compressible.get();
  }

  /** Delays the deletion of logs until this completes. */
  public void purgeAfter(CompletableFuture<Done> start) {
    purgesFrom = start;
  }

  /** The persistence IDs in the embedded store. */
  public List<String> storedLogs() throws Exception {
    return PersistenceQuery.get(kit.system())
        .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER)
        .currentPersistenceIds()
        .runWith(Sink.seq(), kit.system())
        .toCompletableFuture()
        .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  /** Waits until the manifest records the evictions, which happens after the files are deleted. */
  void awaitSealedEvicted() {
    Await.until(
        "all sealed segments are evicted",
        TIMEOUT,
        () -> extent().segments().stream().filter(each -> !each.isEvicted()).toList(),
        local -> local.size() <= 1);
  }

  LogExtent extent() {
    var extent = new CompletableFuture<LogExtent>();
    PartitionRequest read =
        (access, replyTo) -> {
          extent.complete(access.extent());
          replyTo.answer(Applied.INSTANCE);
        };
    assertThat(ask(read)).isInstanceOf(PartitionReply.Answered.class);
    return extent.join();
  }

  /** Opens a channel and waits until it is stored. */
  public void open(String channel) {
    apply(new CreateChannel(new ChannelName(channel), List.of()));
  }

  /** Sends a request to the partition and waits until it completes. */
  public void apply(TopicRequest request) {
    assertThat(ask(request)).isEqualTo(new PartitionReply.Answered(0, Applied.INSTANCE));
  }

  /** The partition's next request to its topic. */
  TopicRequest expectAskedOfTopic() {
    return topic.expectMessageClass(TopicProtocol.Ask.class, TIMEOUT).request();
  }

  /** The partition's requests to its topic since the last call. */
  List<TopicRequest> askedOfTopic() {
    toTopic.tell(TopicProtocol.Wake.INSTANCE);
    List<TopicRequest> asked = new ArrayList<>();
    for (var told = topic.receiveMessage(TIMEOUT);
        told != TopicProtocol.Wake.INSTANCE;
        told = topic.receiveMessage(TIMEOUT)) {
      if (told instanceof TopicProtocol.Ask ask) {
        asked.add(ask.request());
      }
    }
    return asked;
  }

  /** The channels that the partition's last report has named as absent or unused. */
  Set<ChannelName> reportedUnused() {
    askedOfTopic();
    return absent;
  }

  /** Runs the partition's periodic work now, and waits until its channels run. */
  void housekeep() {
    tell(TopicPartition.Housekeeping.INSTANCE);
    assertThat(ask(new DescribePartition())).isInstanceOf(PartitionReply.Answered.class);
  }

  /** Sends a request and returns the partition's reply. */
  public PartitionReply ask(TopicRequest request) {
    return send(request).receiveMessage(TIMEOUT);
  }

  /** Sends a request as the topic did at a revision. */
  PartitionReply askAt(long revision, PartitionRequest request) {
    return send(revision, request).receiveMessage(TIMEOUT);
  }

  /** Sends a request without waiting for its reply. */
  public TestProbe<PartitionReply> send(TopicRequest request) {
    tell(new PartitionProtocol.Converge(store(request)));
    return send(state.revision(), request.inPartitions());
  }

  private TestProbe<PartitionReply> send(long revision, PartitionRequest request) {
    TestProbe<PartitionReply> replyTo = kit.createTestProbe();
    tell(new PartitionProtocol.Ask(request, revision, replyTo.ref()));
    return replyTo;
  }

  public void expectDone() {
    admin.expectMessage(TIMEOUT, StatusReply.ack());
  }

  /** Waits until the append is stored. */
  public AppendReply.Appended expectAppended(long token) {
    AppendReply.Appended reply = publisher.expectMessageClass(AppendReply.Appended.class, TIMEOUT);
    assertThat(reply.token()).isEqualTo(token);
    return reply;
  }

  /**
   * Sends an append of these bodies; {@code dueMillis} above 0 defers them until then or a little
   * later.
   */
  public long append(long dueMillis, List<String> bodies) {
    return append(dueMillis, bodies, PublishMetadata.UNKNOWN);
  }

  /** Like the other overload, with metadata. */
  public long append(long dueMillis, List<String> bodies, PublishMetadata metadata) {
    int bytes = bodies.stream().mapToInt(String::length).sum();
    byte[] frames = new byte[bodies.size() * MessageFrame.HEADER_BYTES + bytes];
    long[] offsets = new long[bodies.size()];
    long delay = Math.max(0, dueMillis - NodeClock.millis());
    long[] delays = new long[bodies.size()];
    int at = 0;
    for (int n = 0; n < offsets.length; n++) {
      byte[] body = bodies.get(n).getBytes(StandardCharsets.US_ASCII);
      at = MessageFrame.layOut(frames, at, body, 0, body.length);
      offsets[n] = n;
      delays[n] = delay;
    }
    Deferrals deferrals = dueMillis > 0 ? new Deferrals(offsets, delays) : Deferrals.NONE;
    long token = ++lastToken;
    tell(
        new PartitionProtocol.Append(
            token,
            frames,
            offsets.length,
            bytes,
            deferrals,
            metadata,
            AppendTarget.DIRECT,
            Forwarder.NONE,
            publisher.ref()));
    return token;
  }

  /** Publishes these bodies as one append each and waits until they are stored. */
  public void publish(String... bodies) {
    for (String body : bodies) {
      long token = append(0, List.of(body));
      expectAppended(token);
    }
  }

  public ChannelStats stats(String channel) {
    return shared.stats().topic(id.topic()).channel(new ChannelName(channel));
  }

  /** Drains the partition as a stopping node does, so that the channels' progress is stored. */
  public void drain() {
    TestProbe<Done> drained = kit.createTestProbe();
    tell(new PartitionProtocol.HandOff(drained.ref()));
    drained.expectMessage(TIMEOUT, Done.getInstance());
  }

  /** Stops the partition and its children, as a crash of its node would. */
  public void stop() {
    kit.stop(partition, TIMEOUT);
  }

  @Override
  public void close() {
    kit.shutdownTestKit();
  }

  /** A store with injectable disk failures. */
  private record FailingOnce(
      EventWriter store,
      AtomicBoolean isFailing,
      AtomicBoolean isLosing,
      AtomicBoolean failsSyncs,
      AtomicInteger compressible)
      implements EventWriter {
    FailingOnce(EventWriter store) {
      this(
          store,
          new AtomicBoolean(),
          new AtomicBoolean(),
          new AtomicBoolean(),
          new AtomicInteger());
    }

    @Override
    public CompletableFuture<Done> writeCompressed(
        String persistenceId, long sequenceNr, Object event) {
      compressible.incrementAndGet();
      return write(persistenceId, sequenceNr, event);
    }

    @Override
    public CompletableFuture<Done> write(String persistenceId, long sequenceNr, Object event) {
      if (isFailing.getAndSet(false)) {
        return CompletableFuture.failedFuture(new IOException("no space left on device"));
      }
      CompletableFuture<Done> stored = store.write(persistenceId, sequenceNr, event);
      return isLosing.getAndSet(false)
          ? stored.thenCompose(done -> CompletableFuture.failedFuture(new IOException("EIO")))
          : stored;
    }

    @Override
    public CompletableFuture<Done> saveSnapshot(
        String persistenceId, long sequenceNr, Object state) {
      return store.saveSnapshot(persistenceId, sequenceNr, state);
    }

    @Override
    public int eventBytesMax(String persistenceId) {
      return store.eventBytesMax(persistenceId);
    }

    @Override
    public CompletableFuture<Done> sync() {
      return failsSyncs.get()
          ? CompletableFuture.failedFuture(new IOException("EIO"))
          : store.sync();
    }

    @Override
    public boolean isDamaged(String persistenceId) {
      return store.isDamaged(persistenceId);
    }

    @Override
    public boolean hasSkippedEvents(String persistenceId) {
      return store.hasSkippedEvents(persistenceId);
    }

    @Override
    public boolean lacksFiles(String persistenceId) {
      return store.lacksFiles(persistenceId);
    }

    @Override
    public CompletableFuture<Boolean> reopen(String persistenceId) {
      return store.reopen(persistenceId);
    }
  }
}
