package io.herald.node;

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
import io.herald.node.site.NodeBackups;
import io.herald.node.tls.ClusterTls;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs one component of a node as a standalone nsqlookupd or nsqadmin, without a broker, data
 * directory or cluster.
 */
public final class StandaloneServer {
  private static final Duration LAST_REQUESTS = Duration.ofMillis(500);

  /** How long {@link Running#stop} may take before the process is killed. */
  public static final Duration STOP_LIMIT = Duration.ofSeconds(10);

  /**
   * A started server, with its actual ports.
   *
   * @param tcp where nsqds register; empty for nsqadmin
   * @param ended completes when the server must stop without a signal
   */
  public record Running(
      Endpoint http, Optional<Endpoint> tcp, Runnable stop, CompletionStage<?> ended) {}

  private final Program program;
  private final Settings settings;
  private final EventLoops loops;
  private final ActorSystem<Void> system;
  private final NodeShutdown shutdown;
  private final LookupRegistry lookup;
  private final ClusterView cluster;

  private StandaloneServer(Program program, LoadedSettings loaded) {
    this.program = program;
    settings = loaded.settings();
    loops = new EventLoops(1, SocketApi.NIO);
    system =
        ProcessEnvironment.actorSystem(
            settings, loops, ActorSystemSetup.empty(), ConfigFactory.empty());
    shutdown = new NodeShutdown(system);
    lookup = LookupRegistry.start(system, settings);
    cluster =
        ClusterView.join(
            system, settings, lookup, SharedState.NONE, ClusterTls.gossipSystems(system));
  }

  /** Starts the server, and blocks until its ports are bound. */
  public static Running start(Program program, LoadedSettings loaded) throws Exception {
    StandaloneServer server = new StandaloneServer(program, loaded);
    try {
      Running running = program == Program.NSQLOOKUPD ? server.startLookupd() : server.startAdmin();
      AkkaStartupLog.restorePorts();
      return running;
    } catch (Exception failure) {
      server.stop();
      throw failure;
    }
  }

  private Running startLookupd() throws Exception {
    Endpoint tcpAddress = required("--tcp-address", settings.lookup().lookupTcpAddress());
    Endpoint httpAddress = required("--http-address", settings.lookup().lookupHttpAddress());
    HttpListener http =
        listen(httpAddress, runtime -> new LookupRoutes(runtime, open(), lookup, status()));
    LookupListener.Bound tcp =
        NodeLookups.listen(
            "--tcp-address", system, settings, lookup, http.port(), new Rejections());
    shutdown.drainWith(() -> close(tcp, http));
    return running(
        httpAddress.withPort(http.port()),
        Optional.of(tcpAddress.withPort(tcp.address().getPort())));
  }

  private static Endpoint required(String flag, Optional<Endpoint> address) {
    return address.orElseThrow(() -> new IllegalStateException(flag + " cannot be empty"));
  }

  private static void close(LookupListener.Bound tcp, HttpListener http) {
    tcp.close().toCompletableFuture().join();
    http.stop(LAST_REQUESTS).toCompletableFuture().join();
  }

  private Running startAdmin() throws Exception {
    if (settings.upstream().upstreamLookupds().isEmpty()
        && settings.upstream().upstreamNsqds().isEmpty()) {
      throw new IllegalStateException("--lookupd-http-address or --nsqd-http-address is required");
    }
    CertificateWatch watch = new CertificateWatch();
    Supplier<ClientTls> tls =
        ClientTls.ofClient(settings.tls(), settings.upstream().upstreamUnverified(), watch);
    watch.start(system, CertificateWatch.INTERVAL);
    Endpoint address = required("--http-address", settings.console().consoleAddress());
    HttpListener http =
        listen(
            address,
            runtime -> ConsoleSite.alone(runtime, settings, LogLevels.site(runtime, open()), tls));
    return running(address.withPort(http.port()), Optional.empty());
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
        new ClusterAdmin(
            settings, cluster, Optional.empty(), List::of, Optional::empty, shard -> List.of()),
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
    return Steps.bound("--http-address", address, free -> server.bind(free, made));
  }

  private Running running(Endpoint http, Optional<Endpoint> tcp) {
    return new Running(http, tcp, this::stop, shutdown.ended());
  }

  private void stop() {
    try {
      shutdown.run(loops);
    } catch (Exception failure) {
      system.log().error("Shutdown of {} did not complete cleanly", program.word(), failure);
    }
  }
}
