package io.herald.multijvm.simulation;

import akka.actor.ActorRef;
import akka.actor.Address;
import akka.actor.ExtendedActorSystem;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.persistence.query.PersistenceQuery;
import akka.serialization.Serialization;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import akka.serialization.Serializers;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.connection.TcpListener;
import io.herald.broker.imports.ImportService;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.youzan.YouzanCommands;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.DataFormat;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.config.SettingsLoader;
import io.herald.http.NodeInfo;
import io.herald.http.NodeStatus;
import io.herald.http.NsqdRoutes;
import io.herald.http.response.ClusterResponse;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpRuntime;
import io.herald.lookup.announce.Listing;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryRules;
import io.herald.multijvm.raft.RaftNetwork;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.SealedSegments;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.archive.SimulatedArchive;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStoreSetup;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Proxy;
import java.lang.reflect.RecordComponent;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * One run of a node: the real store, replication, broker and HTTP routes on a simulated host, wired
 * as {@code io.herald.node.Node} does. It has no gossip, lookups, balancer or HTTP server.
 */
public final class SimulatedNode {
  private static final NodeRuntime.Local<SimulatedNode[]> OF_HOST =
      new NodeRuntime.Local<>(() -> new SimulatedNode[1]);
  private static final PersistencePlugins PLUGINS =
      new PersistencePlugins(
          "herald.persistence.embedded-journal",
          "herald.persistence.embedded-snapshot-store",
          EmbeddedReadJournal.IDENTIFIER);

  /** The server's request timeout, and some more. */
  private static final Duration REQUEST_LIMIT = Duration.ofSeconds(70);

  /**
   * How long a node that has restarted gets no leaders. Scripts are too short for the real 30 s.
   */
  private static final Duration COOLDOWN = Duration.ofSeconds(2);

  public final Host host;
  final World world;
  final int index;
  final Address address;
  private final SimulatedDisk disk;
  private final Tuning tuning;
  private final List<CompletableFuture<?>> requests = new ArrayList<>();
  private final CompletableFuture<Void> started;
  private SimulatedSockets sockets;
  private ActorSystem<Void> system;
  private EmbeddedStore store;
  private Optional<ReplicationService> replicas = Optional.empty();
  private TransferDamper damper; // null until a replicated node runs topics
  private SimulatedBackups backups;
  private LocalBroker broker;
  private TcpListener tcp;
  private HttpRuntime http;
  private NsqdRoutes routes; // null unless the port is open

  /** The sizes and timeouts that the seed chooses for all nodes, most of them tiny. */
  public record Tuning(
      long heapBytes,
      int loops,
      long keptLogBytes,
      Map<String, String> flags,
      Map<String, Object> akka) {
    public static Tuning of(World world) {
      Simulation random = world.simulation;
      Map<String, Object> akka = new HashMap<>();
      String store = "herald.embedded-store.";
      boolean isProcess = world.raft.isPresent() || random.oneOf(0, 0, 0, 1) == 1;
      akka.put(store + "durability", isProcess ? "process" : "power");
      akka.put(store + "segment-file-bytes", (1 << 20) / world.scale);
      akka.put(
          store + "commit-log-bytes",
          (isProcess ? random.oneOf(16, 128) : random.oneOf(1, 4, 128)) << 10);
      akka.put(store + "commit-log-buffer-bytes", random.oneOf(1, 64) << 10);
      akka.put(store + "direct-commit-bytes", random.oneOf(2, 256) << 10);
      akka.put(store + "index-interval-bytes", random.oneOf(256, 64 << 10));
      akka.put(store + "roll-deleted-bytes", random.oneOf(1, 256) << 10);
      akka.put(store + "read-chunk-bytes", random.oneOf(4, 256) << 10);
      akka.put(store + "open-files-max", random.oneOf(8, 2048));
      akka.put("herald.remote.append-window-count", random.oneOf(2, 16_384));
      akka.put("herald.topic-idle-timeout", random.oneOf(100, 1000, 30_000) + "ms");
      akka.put("akka.actor.default-dispatcher.throughput", random.oneOf(1, 64));
      long keptLogBytes = 0;
      if (world.raft.isPresent()) {
        akka.put(store + "sync-interval", "1m");
        keptLogBytes = random.oneOf(4, 16, 64) << 10;
      }
      Map<String, String> flags =
          Map.of(
              "store",
              world.raft.isPresent() ? "replicated" : "embedded",
              "retention-check-interval",
              random.oneOf(200, 1000) + "ms",
              "min-free-space",
              Integer.toString((16 << 20) / world.scale),
              "broadcast-address",
              "node");
      return new Tuning(
          random.oneOf(16, 128) * (1L << 20), random.oneOf(1, 2), keptLogBytes, flags, akka);
    }

    /** The same with some flags changed. An empty value removes a flag. */
    public Tuning withFlags(Map<String, String> changes) {
      Map<String, String> changed = new TreeMap<>(flags);
      changed.putAll(changes);
      changed.values().removeIf(String::isEmpty);
      return new Tuning(heapBytes, loops, keptLogBytes, changed, akka);
    }

    /** Whether a power cut may lose the messages of the last sync interval. */
    public boolean acknowledgesBeforeFsync() {
      return akka.containsValue("process");
    }
  }

  /** Starts a node in the background. */
  public SimulatedNode(World world, int index, SimulatedDisk disk, Tuning tuning) {
    this.world = world;
    this.index = index;
    this.disk = disk;
    this.tuning = tuning;
    this.address = new Address("akka", "herald", World.endpoint(index).host(), 1);
    this.host = world.simulation.new Host("node" + index, tuning.heapBytes());
    this.started = CompletableFuture.runAsync(this::start, host.lane("main", 2));
  }

  static SimulatedNode starting() {
    return OF_HOST.get()[0];
  }

  /** Completes when the node serves requests. */
  public CompletableFuture<Void> started() {
    return started;
  }

  private void start() {
    OF_HOST.get()[0] = this;
    LoadedSettings loaded = settings();
    Settings settings = loaded.settings();
    sockets = new SimulatedSockets(host, tuning.loops());
    disk.mount(host, this::kill);
    DataDirectory data = openDirectory();
    replicas = world.raft.map(network -> replication(network, settings));
    ActorSystemSetup setup =
        ActorSystemSetup.create(
            SimulatedAkka.setup(tuning.akka()),
            replicas
                .map(each -> new EmbeddedStoreSetup(data, each))
                .orElseGet(() -> new EmbeddedStoreSetup(data)));
    NodeClock.resume(settings.node().clockFile(), line -> {});
    system = ActorSystem.create(Behaviors.empty(), "herald", setup);
    FormatInUse.of(system).turnOn(DataFormat.NEWEST);
    world.running.add(this);
    store = EmbeddedStore.of(system);
    replicas.ifPresent(this::startReplication);
    SealedSegments.compress(store);
    replicas.ifPresent(ReplicationService::allowJoining);
    try {
      broker =
          new LocalBroker(
              system,
              sockets.loops,
              settings,
              () -> settings,
              brokerStore(),
              new TopicListener() {},
              topic -> CompletableFuture.completedFuture(Listing.NONE));
    } catch (Exception unexpected) {
      throw new IllegalStateException(unexpected);
    }
    if (replicas.isPresent()) {
      RemoteWatch.useHeartbeats(system, () -> reachable().map(other -> other.address).toList());
      listen(loaded);
      await(replicas.get().whenComplete());
      damper = new TransferDamper(broker::isLoading, this::areOthersSettled, host::nanos);
      replicas.get().observe(this::reachableEndpoints, damper);
      await(broker.findStoredTopics());
    } else {
      await(store.findMissing());
      await(broker.findStoredTopics());
      listen(loaded);
    }
  }

  /** Every simulated node has this release, so they all write its newest format. */
  private DataDirectory openDirectory() {
    DataDirectory data = DataDirectory.open(disk.path());
    try {
      data.allow(DataFormat.NEWEST);
      return data;
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  private ReplicationService replication(RaftNetwork network, Settings settings) {
    var replica =
        new ReplicaSettings(
            "herald",
            World.endpoint(index),
            "",
            World.endpoint(index),
            Stream.of(0, 1, 2).map(World::endpoint).toList(),
            disk.path().resolve(DataDirectory.RAFT),
            settings.cluster().clusterFailureAfter(),
            settings.cluster().replaceAfter(),
            COOLDOWN,
            false,
            ReplicaSettings.CHANGE_BYTES_SAFE,
            tuning.keptLogBytes(),
            settings.store().catchUpRate(),
            Optional.empty());
    return new ReplicationService(replica, network.node(host, replica));
  }

  private void startReplication(ReplicationService service) {
    system.classicSystem().registerOnTermination(() -> stopReplication(service));
    try {
      service.start(store);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  private static void stopReplication(ReplicationService service) {
    try {
      service.close();
    } catch (IOException failure) {
      LoggerFactory.getLogger(SimulatedNode.class).warn("Raft did not stop cleanly", failure);
    }
  }

  void transfer(int shard, Endpoint to) {
    host.after(
        0,
        () -> {
          var unused = replicas.orElseThrow().leadership().transfer(shard, to);
        });
  }

  private <T> T await(CompletionStage<T> stage) {
    return host.await(stage.toCompletableFuture());
  }

  /** The settings, with the simulated disk and a segment size below the range of its flag. */
  private LoadedSettings settings() {
    List<String> flags = new ArrayList<>();
    tuning.flags().forEach((name, value) -> flags.add("--" + name + "=" + value));
    world.raft.ifPresent(
        raft -> Stream.of(1, 2, 3).forEach(n -> flags.add("--cluster-seed=127.0.0." + n)));
    LoadedSettings loaded = SettingsLoader.load(flags, Map.of());
    long bytes =
        tuning.flags().containsKey("segment-bytes")
            ? loaded.settings().store().segmentBytes()
            : 1 << 20;
    Record small = with(loaded.settings().store(), "segmentBytes", bytes / world.scale);
    Record node = with(loaded.settings().node(), "dataPath", disk.path());
    return with(loaded, "settings", with(with(loaded.settings(), "store", small), "node", node));
  }

  @SuppressWarnings("unchecked") // the constructor is that of the same record
  private static <R extends Record> R with(R record, String component, Object value) {
    try {
      List<Class<?>> types = new ArrayList<>();
      List<Object> values = new ArrayList<>();
      for (RecordComponent each : record.getClass().getRecordComponents()) {
        types.add(each.getType());
        values.add(each.getName().equals(component) ? value : each.getAccessor().invoke(record));
      }
      Constructor<?> all = record.getClass().getConstructor(types.toArray(Class<?>[]::new));
      return (R) all.newInstance(values.toArray());
    } catch (ReflectiveOperationException unexpected) {
      throw new IllegalStateException(unexpected);
    }
  }

  private BrokerStore brokerStore() {
    long restoredMillis = RestoreMark.millis(disk.path());
    ArchiveOwner.CopyListener onCopy =
        replicas.isPresent() ? replicas.get()::markCopied : ArchiveOwner.CopyListener.NONE;
    Optional<SegmentArchive> archive =
        Optional.of(SimulatedArchive.open(system, world.bucket, onCopy));
    BackupSource source =
        replicas
            .map(each -> each.startBackups(store, archive))
            .orElseGet(() -> BackupSource.of(store, archive));
    backups = new SimulatedBackups(SimulatedBackups.slow(source, world));
    return new BrokerStore(
        PLUGINS,
        Optional.of(EventWriter.of(system)),
        store,
        PersistenceQuery.get(system)
            .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER),
        DiskSpace.of(store),
        replicas
            .map(each -> world.leaders.watch(this, each.leadership()))
            .orElse(SoleLeader.INSTANCE),
        replicas.map(each -> each),
        () -> Math.max(restoredMillis, replicas.map(ReplicationService::restoredMillis).orElse(0L)),
        () ->
            replicas
                .flatMap(ReplicationService::healthProblem)
                .or(
                    () ->
                        store.health().isHealthy()
                            ? replicas.flatMap(ReplicationService::unavailableReason)
                            : Optional.of(store.health().reason())),
        archive);
  }

  private Stream<SimulatedNode> reachable() {
    return world.running.stream()
        .filter(other -> other != this && other.host.isRunning())
        .filter(other -> world.carries(this, other) && world.carries(other, this));
  }

  private Set<Endpoint> reachableEndpoints() {
    return reachable().map(other -> World.endpoint(other.index)).collect(Collectors.toSet());
  }

  private boolean areOthersSettled() {
    return reachable().allMatch(other -> other.damper != null && other.damper.isSettled());
  }

  private void listen(LoadedSettings loaded) {
    Settings settings = loaded.settings();
    tcp =
        await(
            broker.listen(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                HeraldVersion.NSQ_VERSION,
                () -> "simulation",
                Optional.empty(),
                Authenticator.none(),
                new YouzanCommands(broker)));
    http = HttpRuntime.of(system);
    routes =
        new NsqdRoutes(
            http,
            HttpGate.open(system, settings),
            broker,
            LookupRegistry.start(system, RegistryRules.DEFAULT),
            new Nsqlookupds(system, List.of(), Nsqlookupds.Timing.of(Duration.ofSeconds(5))),
            loaded,
            () -> new NodeInfo(host.name, 4150, 4151, broker.stats().startedAt()),
            status());
  }

  /** Only the methods that the model's requests reach. */
  private NodeStatus status() {
    return (NodeStatus)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {NodeStatus.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "backups" -> backups;
                  case "cluster" -> new ClusterResponse("herald", host.name, "", List.of());
                  case "store" -> (ImportService.Store) () -> Optional.of("simulated");
                  case "settingsInEffect" -> Optional.empty();
                  default -> throw new AssertionError(method);
                });
  }

  /** What the node uses now. It must have started. */
  public Footprint footprint() {
    List<Object> roots = new ArrayList<>(List.of(system, store, broker, tcp, http, routes));
    replicas.ifPresent(roots::add);
    roots.addAll(Footprint.singletons(host));
    return new Footprint(host, disk.path(), roots);
  }

  public Socket connect() throws IOException {
    if (sockets == null) {
      throw new ConnectException("Connection refused");
    }
    return sockets.connect();
  }

  /**
   * Sends a request from the running host, and returns the response with its whole body.
   *
   * @return empty if there is none in time
   */
  public Optional<HttpResponse> request(HttpRequest request) throws IOException {
    Host client = Host.running();
    client.pause(world.simulation.delay(200));
    NsqdRoutes open = routes;
    if (open == null || !host.isAlive()) {
      throw new ConnectException("Connection refused");
    }
    CompletableFuture<HttpResponse> response = new CompletableFuture<>();
    requests.add(response);
    RemoteAddress peer = RemoteAddress.create(InetAddress.getLoopbackAddress());
    http.executor()
        .execute(
            () -> {
              var unused =
                  open.handle(request.addAttribute(AttributeKeys.remoteAddress, peer))
                      .thenCompose(
                          head ->
                              head.entity()
                                  .toStrict(REQUEST_LIMIT.toMillis(), 1L << 30, http.materializer())
                                  .thenApply(head::withEntity))
                      .whenComplete(
                          (whole, broken) ->
                              client.after(
                                  world.simulation.delay(200), () -> response.complete(whole)));
            });
    boolean isAnswered = client.await(response, REQUEST_LIMIT);
    requests.remove(response);
    if (isAnswered && response.join() == null) {
      throw new SocketException("Connection reset");
    }
    return Optional.ofNullable(response.getNow(null));
  }

  /** Sends a message to an actor on another node, through the real serializers. */
  void send(Address to, String path, Object message) {
    Serialization serialization = SerializationExtension.get(system.classicSystem());
    Serializer serializer = serialization.findSerializerFor(message);
    String manifest = Serializers.manifestFor(serializer, message);
    byte[] bytes = serialization.serialize(message).get();
    world.lateRequests.sendOrDelay(
        message,
        () ->
            world.send(
                this, to, node -> node.receive(path, serializer.identifier(), manifest, bytes)));
  }

  private void receive(String path, int serializer, String manifest, byte[] bytes) {
    ExtendedActorSystem own = (ExtendedActorSystem) system.classicSystem();
    Object message = SerializationExtension.get(own).deserialize(bytes, serializer, manifest).get();
    own.provider().resolveActorRef(path).tell(message, ActorRef.noSender());
  }

  /** Shuts down as after SIGTERM. Completes just before the process would exit. */
  public CompletableFuture<Void> drain() {
    return CompletableFuture.runAsync(
        () -> {
          await(tcp.unbind());
          if (replicas.isPresent() && reachable().findAny().isPresent()) {
            await(broker.prepareHandOff());
            host.await(broker.handOff().toCompletableFuture(), Duration.ofSeconds(1));
          }
          routes = null;
          host.await(
              broker.drain(Duration.ofSeconds(1)).toCompletableFuture(), Duration.ofSeconds(5));
          system.terminate();
          await(system.getWhenTerminated());
        },
        host.lane("main", 2));
  }

  /** Ends the process. If one of its tasks calls this, it never returns. */
  public void kill() {
    if (world.running.remove(this) || host.isAlive()) {
      List.copyOf(requests).forEach(response -> response.complete(null));
      if (sockets != null) {
        sockets.reset();
      }
      disk.unmount();
      world.leaders.onExit(this);
      host.kill();
    }
  }
}
