package io.herald.node;

import akka.actor.typed.ActorSystem;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import io.herald.broker.Broker;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.tls.TrustedClient;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebClient.Servers;
import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.console.ConsoleSite;
import io.herald.http.LookupRoutes;
import io.herald.http.NodeInfo;
import io.herald.http.NodeStatus;
import io.herald.http.NsqdRoutes;
import io.herald.http.ProbeRoutes;
import io.herald.http.cluster.AllNodes;
import io.herald.http.cluster.Forwarding;
import io.herald.http.cluster.Nodes;
import io.herald.http.operation.Operations;
import io.herald.http.route.HttpGate;
import io.herald.http.route.RouteTable;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpListener;
import io.herald.http.server.HttpPort;
import io.herald.http.server.HttpPort.Scheme;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpServer;
import io.herald.http.server.HttpSite;
import io.herald.http.server.Lazy;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP servers of a node: the nsqd API over HTTP and HTTPS, the nsqlookupd API, and the
 * console. See {@link HttpPort} for how each is served.
 */
final class HttpEndpoints {
  private static final Logger LOG = LoggerFactory.getLogger(HttpEndpoints.class);
  private static final Duration LAST_REQUESTS = Duration.ofMillis(500);

  private final Settings settings;
  private final ActorSystem<?> system;
  private final Optional<ServerTls> tls;
  private final HttpGate gate;
  private final Supplier<ClientTls> withoutCertificate;
  private HttpRuntime runtime;
  private HttpServer server;
  private HttpSite nsqd;
  private HttpListener http;
  private HttpListener https;
  private HttpListener lookup;
  private HttpListener console;
  private String withoutConsole = "";

  HttpEndpoints(
      ActorSystem<?> system,
      Settings settings,
      Optional<ServerTls> tls,
      Supplier<ClientTls> withoutCertificate,
      Authenticator authenticator) {
    this.system = system;
    this.settings = settings;
    this.tls = tls;
    this.withoutCertificate = withoutCertificate;
    this.gate = HttpGate.of(system, settings, authenticator, this::httpsPort);
  }

  /** Binds all addresses. If one fails, terminating the ActorSystem closes the others. */
  void bind(
      Broker broker,
      LookupRegistry registry,
      Nsqlookupds lookupds,
      LoadedSettings loaded,
      Supplier<NodeInfo> node,
      Supplier<ProducerInfo> self,
      NodeStatus status)
      throws Exception {
    startServer(broker);
    NsqdRoutes own =
        new NsqdRoutes(runtime, gate, broker, registry, lookupds, loaded, node, status);
    HttpGate lookupGate = lookupGate(registry);
    Lazy<RouteTable> nsqlookupd =
        new Lazy<>(() -> new LookupRoutes(runtime, lookupGate, registry, status).withTopics(nsqd));
    HttpSite lookups = HttpSite.lazy(nsqlookupd::get);
    Lazy<AllNodes> cluster =
        new Lazy<>(
            () ->
                AllNodes.of(
                    runtime,
                    gate,
                    settings,
                    new Nodes.Place(
                        Optional.of(self),
                        own,
                        lookups,
                        new Forwarding(List.of(own::routes, nsqlookupd)),
                        registry,
                        status::cluster,
                        settings.store().store()::isShared),
                    Optional.of(broker),
                    client(Servers.NODES)));
    nsqd =
        AllNodes.besides(withLookup(own, lookups), cluster, topic -> runsElsewhere(broker, topic));
    openPorts(own, nsqlookupd, lookups);
    openConsole(
        HttpSite.lazy(
            () ->
                new ConsoleSite(
                    runtime, gate, settings, cluster.get(), client(Servers.CONFIGURED))));
  }

  private Supplier<WebClient> client(Servers servers) {
    Supplier<ClientTls> trust = () -> tls.map(ServerTls::client).orElseGet(withoutCertificate);
    return new TrustedClient(trust, servers, Nodes.SHORT_TIMEOUT, runtime.executor());
  }

  private void openPorts(NsqdRoutes own, Supplier<RouteTable> nsqlookupd, HttpSite lookups)
      throws Exception {
    Optional<Endpoint> httpsAddress = settings.http().httpsAddress();
    if (HttpPort.NSQD_TLS.requirements(settings).isOpen() && httpsAddress.isPresent()) {
      https = open(HttpPort.NSQD_TLS, httpsAddress.get(), nsqd);
    }
    boolean isRejected = HttpPort.NSQD.requirements(settings).scheme() == Scheme.HTTPS_ELSEWHERE;
    HttpSite plain =
        isRejected ? withLookup(requiringTls(own::routes), requiringTls(nsqlookupd)) : nsqd;
    http = open(HttpPort.NSQD, settings.http().httpAddress(), plain);
    Optional<Endpoint> lookupAddress = settings.lookup().lookupHttpAddress();
    if (lookupAddress.isPresent()) {
      lookup = open(HttpPort.LOOKUP, lookupAddress.get(), lookups);
    }
  }

  private void startServer(Broker broker) {
    if (server == null) {
      runtime = HttpRuntime.of(system);
      server = new HttpServer(runtime, settings, broker.stats().connectionCounters());
    }
  }

  /**
   * Serves only the health probes, until the result is closed. All other requests get 503.
   *
   * @param reason what the node is doing instead
   */
  AutoCloseable bindProbes(Broker broker, NodeStatus status, String reason) throws Exception {
    startServer(broker);
    HttpSite probes = new ProbeRoutes(runtime, gate, status, reason);
    Map<HttpPort, Optional<Endpoint>> addresses =
        Map.of(
            HttpPort.NSQD, Optional.of(settings.http().httpAddress()),
            HttpPort.NSQD_TLS, settings.http().httpsAddress(),
            HttpPort.LOOKUP, settings.lookup().lookupHttpAddress());
    List<HttpListener> listeners = new ArrayList<>();
    for (var each : addresses.entrySet()) {
      if (each.getValue().isPresent() && each.getKey().requirements(settings).isOpen()) {
        listeners.add(open(each.getKey(), each.getValue().get(), probes));
      }
    }
    return () -> {
      for (HttpListener listener : listeners) {
        Steps.await("stopping the health probes", listener.stop(LAST_REQUESTS));
      }
    };
  }

  private HttpGate lookupGate(LookupRegistry registry) {
    return gate.forLookups(
        HttpPort.LOOKUP.requirements(settings).scheme(),
        () -> lookup().orElseGet(this::httpsPort),
        registry::hasNsqdAt);
  }

  /**
   * Forwards lookup and cluster requests on the nsqd port to the lookup endpoints, whose access
   * rules still apply, so that CLI commands need only one address.
   */
  private static HttpSite withLookup(HttpSite nsqd, HttpSite nsqlookupd) {
    return new HttpSite() {
      @Override
      public CompletionStage<HttpResponse> handle(HttpRequest request) {
        return Operations.isRelayed(request.getUri().getPathString())
            ? nsqlookupd.handle(request)
            : nsqd.handle(request);
      }

      @Override
      public Optional<FastPath> fastPath() {
        return nsqd.fastPath();
      }
    };
  }

  private HttpSite requiringTls(Supplier<RouteTable> routes) {
    return HttpSite.lazy(() -> routes.get().requiringTls(this::httpsPort));
  }

  private boolean runsElsewhere(Broker broker, TopicName topic) {
    return settings.store().store().isShared() && !broker.stats().topics().containsKey(topic);
  }

  private HttpListener open(HttpPort port, Endpoint address, HttpSite site) throws Exception {
    Scheme scheme = port.requirements(settings).scheme();
    HttpSite guarded =
        scheme == Scheme.HTTPS_ELSEWHERE ? site : gate.askingAuthServers(site, runtime);
    return Steps.bound(
        port.flag(),
        address,
        free ->
            server.bind(port.label(), free, scheme, () -> tls.orElseThrow().newEngine(), guarded));
  }

  /**
   * Opens the console port. A failure is not fatal, because the console is optional and nsqadmin
   * may be using the port.
   */
  private void openConsole(HttpSite pages) throws Exception {
    Optional<Endpoint> address = settings.console().consoleAddress();
    HttpPort.Requirements required = HttpPort.CONSOLE.requirements(settings);
    if (address.isPresent() && required.isOpen()) {
      try {
        console = open(HttpPort.CONSOLE, address.get(), pages);
      } catch (IllegalStateException taken) {
        withoutConsole =
            "no console at %s (%s); choose another --console-address, or an empty one"
                .formatted(address.get(), taken.getCause().getMessage());
      }
    } else if (address.isPresent()) {
      LOG.warn("no console at {}: {}", address.get(), required.closedBecause());
    }
  }

  /** The port of nsqd's API; -1 for a unix socket. */
  int http() {
    return http.port();
  }

  Optional<Integer> https() {
    return Optional.ofNullable(https).map(HttpListener::port);
  }

  Optional<Integer> lookup() {
    return Optional.ofNullable(lookup).map(HttpListener::port);
  }

  /** The console's port; empty if it is off, or could not be opened. */
  Optional<Integer> console() {
    return Optional.ofNullable(console).map(HttpListener::port);
  }

  /** Why the console is unavailable despite being enabled; at most one line. */
  List<String> consoleWarnings() {
    return withoutConsole.isEmpty() ? List.of() : List.of(withoutConsole);
  }

  void stopNsqd() {
    Steps.await("stopping HTTP", http.stop(LAST_REQUESTS));
    if (https != null) {
      Steps.await("stopping HTTPS", https.stop(LAST_REQUESTS));
    }
  }

  void stopLookup() {
    if (console != null) {
      Steps.await("stopping the console", console.stop(Duration.ZERO));
    }
    if (lookup != null) {
      Steps.await("stopping lookup HTTP", lookup.stop(LAST_REQUESTS));
    }
  }

  private int httpsPort() {
    return https().orElse(0);
  }
}
