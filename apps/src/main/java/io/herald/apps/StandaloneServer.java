package io.herald.apps;

import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.cluster.membership.AkkaStartupLog;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.Rejections;
import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.Program;
import io.herald.config.Settings;
import io.herald.config.SocketApi;
import io.herald.console.ConsoleSite;
import io.herald.http.LogLevels;
import io.herald.http.LookupRoutes;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpListener;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpServer;
import io.herald.http.server.HttpSite;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.tcp.LookupListener;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs one component of a node as a standalone nsqlookupd or nsqadmin, without a broker, data
 * directory or cluster.
 */
final class StandaloneServer {
  private static final Duration LAST_REQUESTS = Duration.ofMillis(500);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(10);

  private final Program program;
  private final LoadedSettings loaded;
  private final Settings settings;
  private final EventLoops loops;
  private final ActorSystem<Void> system;
  private final NodeShutdown shutdown;
  private final LookupRegistry lookup;
  private final ClusterView cluster;
  private final List<String> screen = new ArrayList<>();

  private StandaloneServer(Program program, LoadedSettings loaded) {
    this.program = program;
    this.loaded = loaded;
    settings = loaded.settings();
    loops = new EventLoops(1, SocketApi.NIO);
    system = Node.actorSystem(settings, loops, ActorSystemSetup.empty(), ConfigFactory.empty());
    shutdown = new NodeShutdown(system);
    lookup = LookupRegistry.start(system, settings);
    cluster =
        ClusterView.join(
            system, settings, lookup, SharedState.NONE, ClusterTls.gossipSystems(system));
    screen.add(HeraldCommand.versionLine(program));
  }

  /** Starts the server, and blocks until its ports are bound. */
  static StartCommand.RunningServer start(Program program, LoadedSettings loaded) throws Exception {
    StandaloneServer server = new StandaloneServer(program, loaded);
    try {
      if (program == Program.NSQLOOKUPD) {
        server.startLookupd();
      } else {
        server.startAdmin();
      }
    } catch (Exception failure) {
      server.stop();
      throw failure;
    }
    AkkaStartupLog.restorePorts();
    return server.running();
  }

  private void startLookupd() throws Exception {
    Endpoint tcpAddress = required("--tcp-address", settings.lookup().lookupTcpAddress());
    HttpListener http =
        listen(
            required("--http-address", settings.lookup().lookupHttpAddress()),
            runtime -> new LookupRoutes(runtime, open(), lookup, status()));
    LookupListener.Bound tcp =
        Node.listenLookup("--tcp-address", system, settings, lookup, http.port(), new Rejections());
    screen.add(StartScreen.line("TCP", tcpAddress.withPort(tcp.address().getPort())));
    shutdown.drainWith(() -> close(tcp, http));
  }

  private static Endpoint required(String flag, Optional<Endpoint> address) {
    return address.orElseThrow(() -> new IllegalStateException(flag + " cannot be empty"));
  }

  private static void close(LookupListener.Bound tcp, HttpListener http) {
    tcp.close().toCompletableFuture().join();
    http.stop(LAST_REQUESTS).toCompletableFuture().join();
  }

  private void startAdmin() throws Exception {
    if (settings.upstream().upstreamLookupds().isEmpty()
        && settings.upstream().upstreamNsqds().isEmpty()) {
      throw new IllegalStateException("--lookupd-http-address or --nsqd-http-address is required");
    }
    CertificateWatch watch = new CertificateWatch();
    Supplier<ClientTls> tls =
        ClientTls.ofClient(settings.tls(), settings.upstream().upstreamUnverified(), watch);
    watch.start(system, CertificateWatch.INTERVAL);
    listen(
        required("--http-address", settings.console().consoleAddress()),
        runtime -> ConsoleSite.alone(runtime, settings, LogLevels.site(runtime, open()), tls));
  }

  /** A gate without credentials, because nsqlookupd and nsqadmin have no authentication. */
  private HttpGate open() {
    return HttpGate.open(system, settings);
  }

  private LocalNodeStatus status() {
    return new LocalNodeStatus(
        NodeActors.of(system),
        Map.of("drain", shutdown::drainingBecause),
        Map.of(),
        new ClusterAdmin(cluster, Optional.empty(), List::of, Optional::empty, shard -> List.of()),
        Optional.empty(),
        shutdown::request,
        shutdown::request,
        () -> {
          throw NodeBackups.rejection("this node stores nothing");
        },
        Optional::empty,
        () -> settings);
  }

  private HttpListener listen(Endpoint address, Function<HttpRuntime, HttpSite> site)
      throws Exception {
    HttpRuntime runtime = HttpRuntime.of(system);
    HttpServer server = new HttpServer(runtime, settings, new ConnectionCounters(new Rejections()));
    HttpSite made = site.apply(runtime);
    HttpListener listener = Node.bound("--http-address", address, free -> server.bind(free, made));
    screen.add(StartScreen.line("HTTP", address.withPort(listener.port())));
    return listener;
  }

  private StartCommand.RunningServer running() {
    loaded.warnings().forEach(warning -> screen.add(StartScreen.line("warning", warning)));
    screen.add(StartScreen.READY);
    return new StartCommand.RunningServer(screen, this::stop, () -> STOP_LIMIT, shutdown.ended());
  }

  private void stop() {
    try {
      shutdown.run(loops);
    } catch (Exception failure) {
      system.log().error("Shutdown of {} did not complete cleanly", program.word(), failure);
    }
  }
}
