package io.herald.http;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.http.javadsl.model.HttpResponse;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.CallerFileException;
import io.herald.broker.connection.CallerFileReloader;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.TlsFileException;
import io.herald.cluster.node.Rejections;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpListener;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpServer;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryRules;
import io.herald.testkit.Await;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** The nsqlookupd HTTP API on a free port, backed by a single-node registry. */
final class TestLookup implements AutoCloseable, AfterAllCallback {
  final LookupRegistry lookup;
  final LookupRoutes routes;
  final HttpListener listener;
  final FixedStatus status = new FixedStatus();
  final ActorSystem<Void> system;
  private final HttpGate gate;
  private final Authenticator authenticator;

  private TestLookup(Settings settings) {
    system = ActorSystem.create(Behaviors.empty(), "lookup-test", config());
    lookup = LookupRegistry.start(system, RegistryRules.DEFAULT);
    try {
      authenticator =
          Authenticator.of(settings, ClientTls.watched(settings.tls(), new CertificateWatch()));
      if (!settings.auth().authFile().isEmpty()) { // there is no data directory for an admin token
        CallerFileReloader.start(system, authenticator);
      }
      gate = HttpGate.of(system, settings, authenticator, () -> 0);
    } catch (TlsFileException | CallerFileException unusable) {
      system.terminate();
      throw new IllegalArgumentException(unusable);
    }
    HttpRuntime runtime = HttpRuntime.of(system);
    routes =
        new LookupRoutes(runtime, gate, lookup, status)
            .withTopics(request -> CompletableFuture.completedFuture(HttpResponse.create()));
    listener =
        new HttpServer(runtime, settings, new ConnectionCounters(new Rejections()))
            .bind(new Endpoint("127.0.0.1", 0), routes)
            .toCompletableFuture()
            .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
            .join();
  }

  static TestLookup start(String... flags) {
    return new TestLookup(Settings.ofFlags(flags));
  }

  HttpProbe probe() {
    return new HttpProbe(listener.port());
  }

  /** When registered as an extension, it is shared by all tests of a class. */
  @Override
  public void afterAll(ExtensionContext context) {
    close();
  }

  @Override
  public void close() {
    authenticator.close();
    system.terminate();
    system
        .getWhenTerminated()
        .toCompletableFuture()
        .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  private static Config config() {
    return ConfigFactory.parseString(
            """
            akka.loglevel = WARNING
            akka.log-dead-letters = off
            akka.log-dead-letters-during-shutdown = off
            """)
        .withFallback(ConfigFactory.load());
  }
}
