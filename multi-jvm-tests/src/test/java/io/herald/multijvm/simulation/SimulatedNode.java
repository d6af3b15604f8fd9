package io.herald.multijvm.simulation;

import static io.herald.multijvm.simulation.Records.with;

import akka.actor.ActorRef;
import akka.actor.Address;
import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.serialization.Serialization;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import akka.serialization.Serializers;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.Caller;
import io.herald.broker.connection.TcpListener;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.youzan.YouzanCommands;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.DataFormat;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.config.SettingsLoader;
import io.herald.http.LookupRoutes;
import io.herald.http.NodeInfo;
import io.herald.http.NsqdRoutes;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.lookup.announce.Listing;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryRules;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.node.NodeCore;
import io.herald.node.NodePorts;
import io.herald.persistence.journal.EmbeddedStore;
import java.io.IOException;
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
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * One run of a node: the real {@link NodeCore} and HTTP routes on a simulated host. It has no
 * gossip, lookups or HTTP server.
 */
public final class SimulatedNode {
  private static final NodeRuntime.Local<SimulatedNode[]> OF_HOST =
      new NodeRuntime.Local<>(() -> new SimulatedNode[1]);

  /** The server's request timeout, and some more. */
  private static final Duration REQUEST_LIMIT = Duration.ofSeconds(70);

  public final Host host;
  final World world;
  final int index;
  final Address address;
  private final SimulatedDisk disk;
  private final Tuning tuning;
  private final LoadedSettings loaded;
  private final List<CompletableFuture<?>> requests = new ArrayList<>();
  private final CompletableFuture<Void> started;
  private SimulatedSockets sockets;
  private ActorSystem<Void> system;
  private NodeCore core;
  SimulatedHeartbeats heartbeats; // null until it has joined
  private TcpListener tcp;
  private HttpRuntime http;
  private LookupRoutes lookupRoutes;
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
      akka.put(
          store + "commit-log-bytes",
          (isProcess ? random.oneOf(16, 128) : random.oneOf(1, 4, 128)) << 10);
      akka.put(store + "commit-log-buffer-bytes", random.oneOf(1, 64) << 10);
      akka.put(store + "direct-commit-bytes", random.oneOf(2, 256) << 10);
      akka.put(store + "index-interval-bytes", random.oneOf(256, 64 << 10));
      akka.put(store + "roll-deleted-bytes", random.oneOf(1, 256) << 10);
      akka.put(store + "read-chunk-bytes", random.oneOf(4, 256) << 10);
      akka.put(store + "compress-from-bytes", (32 << 10) / world.scale);
      akka.put(store + "open-files-max", random.oneOf(8, 2048));
      akka.put("herald.remote.append-window-count", random.oneOf(2, 16_384));
      akka.put("herald.topic-idle-timeout", random.oneOf(100, 1000, 30_000) + "ms");
      akka.put("akka.actor.default-dispatcher.throughput", random.oneOf(1, 64));
      long keptLogBytes = world.raft.isPresent() ? random.oneOf(4, 16, 64) << 10 : 0;
      Map<String, String> flags =
          Map.of(
              "store",
              world.raft.isPresent() ? "replicated" : "embedded",
              "durability",
              isProcess && world.raft.isEmpty() ? "process" : "power",
              "drain-timeout",
              random.oneOf(1, 3) + "s",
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

    /** Whether a power cut may lose the store's writes of the last sync interval. */
    public boolean acknowledgesBeforeFsync() {
      return flags.containsValue("process") || flags.containsValue("replicated");
    }
  }

  /** Starts a node in the background. */
  public SimulatedNode(World world, int index, SimulatedDisk disk, Tuning tuning) {
    this.world = world;
    this.index = index;
    this.disk = disk;
    this.tuning = tuning;
    this.address = new Address("akka", "herald", World.endpoint(index).host(), 1);
    this.loaded = settings();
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
    sockets = new SimulatedSockets(host, tuning.loops());
    disk.mount(host, this::kill);
    try {
      var environment = new SimulatedEnvironment(this, loaded.settings(), tuning, sockets.loops);
      core = new NodeCore(loaded, environment, new Ports());
      core.start();
    } catch (Exception failure) {
      throw new CompletionException(failure);
    }
  }

  /** Whether it writes the newest format. A new cluster does so after a few heartbeats. */
  public boolean isFormatOn() {
    return FormatInUse.of(system).get() == DataFormat.NEWEST;
  }

  void transfer(int shard, Endpoint to) {
    host.after(
        0,
        () -> {
          var unused = core.store().replication().orElseThrow().leadership().transfer(shard, to);
        });
  }

  private <T> T await(CompletionStage<T> stage) {
    return host.await(stage.toCompletableFuture());
  }

  /** The settings, with the simulated disk and addresses, and a tiny segment size. */
  private LoadedSettings settings() {
    List<String> flags = new ArrayList<>();
    tuning.flags().forEach((name, value) -> flags.add("--" + name + "=" + value));
    world.raft.ifPresent(
        raft -> Stream.of(1, 2, 3).forEach(n -> flags.add("--cluster-seed=127.0.0." + n)));
    LoadedSettings parsed = SettingsLoader.load(flags, Map.of());
    Settings all = parsed.settings();
    long bytes = tuning.flags().containsKey("segment-bytes") ? all.store().segmentBytes() : 1 << 20;
    all = with(all, "store", with(all.store(), "segmentBytes", bytes / world.scale));
    all = with(all, "node", with(all.node(), "dataPath", disk.path()));
    if (world.raft.isPresent()) {
      var own = with(all.cluster(), "clusterAddress", Optional.of(World.endpoint(index)));
      all =
          with(
              all,
              "cluster",
              with(own, "clusterSeed", Stream.of(0, 1, 2).map(World::endpoint).toList()));
    }
    return with(parsed, "settings", all);
  }

  /** The NSQ port and the HTTP routes, without an HTTP server or lookups. */
  private final class Ports implements NodePorts {
    @Override
    public Membership join(ActorSystem<Void> started, SharedState shared) {
      system = started;
      heartbeats = new SimulatedHeartbeats(SimulatedNode.this, shared);
      world.running.add(SimulatedNode.this);
      return heartbeats;
    }

    @Override
    public TopicListener listener(BrokerStore store) {
      return new TopicListener() {};
    }

    @Override
    public KnownChannels knownChannels() {
      return topic -> CompletableFuture.completedFuture(Listing.NONE);
    }

    @Override
    public void attach(LocalBroker broker) {
      broker.servingPeers(heartbeats::reachable);
    }

    @Override
    public void open() {
      LocalBroker broker = core.broker();
      Settings settings = loaded.settings();
      tcp =
          await(
              broker.listen(
                  new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                  HeraldVersion.NSQ_VERSION,
                  () -> core.store().siteId().orElse(""),
                  Optional.empty(),
                  new Authenticator(Optional.empty(), Optional.empty()),
                  new YouzanCommands(broker)));
      http = HttpRuntime.of(system);
      HttpGate gate = HttpGate.open(system, settings);
      LookupRegistry registry = LookupRegistry.start(system, RegistryRules.DEFAULT);
      lookupRoutes = new LookupRoutes(http, gate, registry, core.status());
      routes =
          new NsqdRoutes(
              http,
              gate,
              broker,
              registry,
              new Nsqlookupds(system, List.of(), Nsqlookupds.Timing.of(Duration.ofSeconds(5))),
              loaded,
              () -> new NodeInfo(host.name, 4150, 4151, broker.stats().startedAt()),
              core.status());
    }

    @Override
    public void closeTcp() {
      await(tcp.unbind());
    }

    @Override
    public void closeHttp() {
      routes = null;
    }
  }

  /** What the node uses now. It must have started. */
  public Footprint footprint() {
    List<Object> roots =
        new ArrayList<>(List.of(core, EmbeddedStore.of(system), tcp, http, routes));
    core.store().replication().ifPresent(roots::add);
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
    HttpSite open = request.getUri().path().startsWith("/cluster/") ? lookupRoutes : routes;
    if (routes == null || !host.isAlive()) {
      throw new ConnectException("Connection refused");
    }
    CompletableFuture<HttpResponse> response = new CompletableFuture<>();
    requests.add(response);
    RemoteAddress peer = RemoteAddress.create(InetAddress.getLoopbackAddress());
    http.executor()
        .execute(
            () -> {
              var unused =
                  open.handle(
                          request
                              .addAttribute(AttributeKeys.remoteAddress, peer)
                              .addAttribute(HttpGate.ON_BEHALF, Caller.ANONYMOUS))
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
    return CompletableFuture.runAsync(core::stop, host.lane("main", 2));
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
