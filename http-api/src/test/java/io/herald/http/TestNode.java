package io.herald.http;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.CallerFileException;
import io.herald.broker.connection.CallerFileReloader;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.tls.TlsFileException;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.common.format.DataFormat;
import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.config.SettingsLoader;
import io.herald.config.TlsSettings;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpListener;
import io.herald.http.server.HttpPort;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpServer;
import io.herald.http.server.HttpSite;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryRules;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** The nsqd HTTP API, and HTTPS if configured, on free ports, backed by a {@link MemoryBroker}. */
final class TestNode implements AutoCloseable, AfterAllCallback {
  final MemoryBroker broker = new MemoryBroker();
  final FixedStatus status = new FixedStatus();
  final ActorSystem<Void> system;
  final HttpRuntime runtime;
  final HttpServer server;
  final HttpListener listener;
  final Nsqlookupds lookupds;
  final NsqdRoutes routes;
  final HttpGate gate;
  private final Authenticator authenticator;
  private ServerTls tls;
  private HttpListener secure;

  private TestNode(List<String> flags, int port, String config, long memoryBytes) {
    system =
        ActorSystem.create(
            Behaviors.empty(),
            "http-test",
            ConfigFactory.parseString(config).withFallback(ConfigFactory.load()));
    FormatInUse.of(system).turnOn(DataFormat.NEWEST);
    runtime = HttpRuntime.of(system, new ClientMemory(memoryBytes));
    LoadedSettings loaded = SettingsLoader.load(flags, Map.of());
    Settings settings = loaded.settings();
    server = new HttpServer(runtime, settings, broker.stats().connectionCounters());
    lookupds =
        new Nsqlookupds(
            system,
            settings.lookup().lookupdTcpAddress(),
            Nsqlookupds.Timing.of(Duration.ofSeconds(5)));
    AtomicReference<NodeInfo> info = new AtomicReference<>();
    try {
      authenticator =
          Authenticator.of(settings, ClientTls.watched(settings.tls(), new CertificateWatch()));
      if (!settings.auth().authFile().isEmpty()) { // there is no data directory for an admin token
        CallerFileReloader.start(system, authenticator);
      }
      gate = HttpGate.of(system, settings, authenticator, this::securePort);
      LookupRegistry lookup = LookupRegistry.start(system, RegistryRules.DEFAULT);
      routes = new NsqdRoutes(runtime, gate, broker, lookup, lookupds, loaded, info::get, status);
      if (settings.tls().isEnabled()) {
        tls = ServerTls.start(settings.tls(), new CertificateWatch());
        secure =
            bound(
                server.bind(
                    Port.HTTPS,
                    new Endpoint("127.0.0.1", 0),
                    HttpPort.Scheme.HTTPS,
                    tls::newEngine,
                    routes));
      }
    } catch (CallerFileException | TlsFileException unusable) {
      system.terminate();
      throw new IllegalArgumentException(unusable.getMessage(), unusable);
    }
    HttpSite plain =
        settings.tls().tlsRequired() == TlsSettings.Required.TRUE
            ? routes.routes().requiringTls(this::securePort)
            : routes;
    listener = bound(server.bind(new Endpoint("127.0.0.1", port), plain));
    info.set(new NodeInfo("vm", 4150, port(), broker.startedAt));
  }

  static TestNode start(String... flags) {
    return new TestNode(
        Stream.concat(Stream.of("--broadcast-address=bhost"), Stream.of(flags)).toList(),
        0,
        "",
        Integer.MAX_VALUE);
  }

  /** A node with custom Akka settings. */
  static TestNode configured(String config, String... flags) {
    return new TestNode(List.of(flags), 0, config, Integer.MAX_VALUE);
  }

  /** A node whose client memory budget is barely larger than the maximum message size. */
  static TestNode narrow(String config) {
    return new TestNode(List.of(), 0, config, 1_100_000);
  }

  private static HttpListener bound(CompletionStage<HttpListener> binding) {
    return binding
        .toCompletableFuture()
        .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  int port() {
    return listener.port();
  }

  int securePort() {
    return secure.port();
  }

  HttpProbe probe() {
    return new HttpProbe(port());
  }

  /** When registered as an extension, it is shared by all tests of a class. */
  @Override
  public void afterAll(ExtensionContext context) {
    close();
  }

  @Override
  public void close() {
    authenticator.close();
    if (tls != null) {
      tls.close();
    }
    system.terminate();
    system
        .getWhenTerminated()
        .toCompletableFuture()
        .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  /** Serves until killed, for manual comparison with nsqd. The arguments are a port and flags. */
  public static void main(String[] arguments) {
    TestNode node =
        new TestNode(
            Stream.of(arguments).skip(1).toList(),
            Integer.parseInt(arguments[0]),
            "",
            Integer.MAX_VALUE);
    node.broker.remembers = false;
    System.out.println("serving on " + node.port());
  }
}
