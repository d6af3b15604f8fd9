package io.herald.apps;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.broker.LocalBroker;
import io.herald.broker.WarmUpBroker;
import io.herald.broker.tls.KeyMaterial;
import io.herald.broker.tls.ServerTls;
import io.herald.config.Endpoint;
import io.herald.config.HttpSettings;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exercises the client code paths during startup. Otherwise, the first use of each costs up to a
 * second of CPU time for class loading and interpretation. Leaves no trace: messages go to a {@link
 * WarmUpBroker}, and the HTTP requests only read statistics.
 *
 * <pre>
 *   start:    … broker ──► topics ──► HTTP ports ──► lookup port ──► (waits a moment) ──► READY
 *   warm-up:         └───► TCP                 └───► HTTP ──────────┘
 * </pre>
 */
final class WarmUp {
  /**
   * The system property that disables the warm-up; tests start many nodes and send them little
   * traffic.
   */
  static final String ENABLED_PROPERTY = "herald.warm-up";

  private static final Logger LOG = LoggerFactory.getLogger(WarmUp.class);
  private static final TopicName TOPIC = new TopicName("warm-up-topic");
  private static final int TIMEOUT_SECONDS = 10;

  /** How long startup waits for the warm-up, which then continues in the background. */
  private static final Duration STARTUP_DELAY_MAX = Duration.ofMillis(500);

  /**
   * The number of warm-up rounds. With this many, the first real request is about as fast as the
   * second.
   */
  private static final int ROUNDS = 3;

  private final CompletableFuture<Void> tcp;
  private CompletableFuture<Void> http = CompletableFuture.completedFuture(null);

  private WarmUp(CompletableFuture<Void> tcp) {
    this.tcp = tcp;
  }

  /** Starts the TCP warm-up; the node may still be starting. */
  static WarmUp begin(LocalBroker broker, Optional<ServerTls> tls) {
    return new WarmUp(inBackground(() -> useTcp(broker, tls)));
  }

  /**
   * Continues with HTTP, in parallel with the rest of startup; {@code port} is the nsqd API port.
   */
  void startHttp(HttpSettings settings, int port) {
    http = inBackground(() -> useHttp(settings.httpAddress().withPort(port), settings));
  }

  /** Waits briefly for the warm-up to finish. */
  void finish() {
    CompletableFuture.allOf(tcp, http)
        .handle(WarmUp::logOutcome)
        .copy() // the warm-up continues after the timeout
        .completeOnTimeout(null, STARTUP_DELAY_MAX.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  private static Void logOutcome(
      Void done, Throwable failure) { // for example, if the port requires TLS
    if (failure == null) {
      LOG.debug("the warm-up is complete");
    } else {
      LOG.debug("the warm-up failed; the first requests may be slow", failure);
    }
    return null;
  }

  private interface Use {
    void run() throws Exception;
  }

  private static CompletableFuture<Void> inBackground(Use use) {
    if (!Boolean.parseBoolean(System.getProperty(ENABLED_PROPERTY, "true"))) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    Thread thread =
        new Thread(
            () -> {
              try {
                use.run();
                done.complete(null);
              } catch (Exception failure) {
                done.completeExceptionally(failure);
              }
            },
            "warm-up");
    thread.setDaemon(true);
    thread.start();
    return done;
  }

  private static void useTcp(LocalBroker broker, Optional<ServerTls> tls) throws Exception {
    try (WarmUpBroker warmUpBroker =
        broker.startWarmUp(tls).toCompletableFuture().get(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
      Endpoint address = new Endpoint("127.0.0.1", warmUpBroker.port());
      for (int round = 0; round < ROUNDS; round++) {
        TrainingRun.publishAndConsume(address, TOPIC);
      }
      if (tls.isPresent()) {
        encrypt(address);
      }
    }
  }

  /** Performs a TLS handshake with this node, without verifying its certificate. */
  private static void encrypt(Endpoint address) throws IOException {
    SSLContext context = KeyMaterial.context(KeyMaterial.trustAll());
    try (Socket socket =
            TrainingRun.identified(address, "{\"feature_negotiation\":true,\"tls_v1\":true}");
        SSLSocket encrypted =
            (SSLSocket)
                context
                    .getSocketFactory()
                    .createSocket(socket, address.host(), address.port(), true)) {
      encrypted.startHandshake();
      encrypted.getOutputStream().write("NOP\n".getBytes(US_ASCII));
    }
  }

  /**
   * Warms up the HTTP API, avoiding unauthenticated requests that would appear in the audit log.
   */
  private static void useHttp(Endpoint http, HttpSettings settings) throws IOException {
    if (!http.isPath() && settings.httpAuth() == HttpSettings.Auth.NONE) {
      TrainingRun.request(http, "GET /stats", "");
      TrainingRun.request(http, "GET /stats?format=json", "");
    }
  }
}
