package io.herald.apps;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.broker.LocalBroker;
import io.herald.broker.Rehearsal;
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
 * Does once, while a node starts, what its first clients will do. Otherwise, each first use takes
 * up to a second of CPU time, because Java loads classes and runs them slowly at first. Leaves no
 * trace: messages go to a {@link Rehearsal}, and over HTTP, only figures are read.
 *
 * <pre>
 *   start:    … broker ──► topics ──► HTTP ports ──► lookup port ──► (waits a moment) ──► READY
 *   warm-up:         └───► TCP                 └───► HTTP ──────────┘
 * </pre>
 */
final class WarmUp {
  /** The system property that switches it off: tests start many nodes, and send them little. */
  static final String WANTED = "herald.warm-up";

  private static final Logger LOG = LoggerFactory.getLogger(WarmUp.class);
  private static final TopicName TOPIC = new TopicName("rehearsal");
  private static final int PATIENCE_SECONDS = 10;

  /** How long the start waits for it, which goes on afterwards. */
  private static final Duration HELD_UP_MAX = Duration.ofMillis(500);

  /** After so many rounds, a first use takes about as long as the second. */
  private static final int ROUNDS = 3;

  private final CompletableFuture<Void> tcp;
  private CompletableFuture<Void> http = CompletableFuture.completedFuture(null);

  private WarmUp(CompletableFuture<Void> tcp) {
    this.tcp = tcp;
  }

  /** Begins with what clients do over TCP; the node may still be starting. */
  static WarmUp begin(LocalBroker broker, Optional<ServerTls> tls) {
    return new WarmUp(inBackground(() -> useTcp(broker, tls)));
  }

  /** Goes on with HTTP, beside the rest of the start; {@code port} is that of nsqd's API. */
  void goOn(HttpSettings settings, int port) {
    http = inBackground(() -> useHttp(settings.httpAddress().withPort(port), settings));
  }

  /** Waits for the end of the warm-up, but not for long. */
  void finish() {
    CompletableFuture.allOf(tcp, http)
        .handle(WarmUp::logOutcome)
        .copy() // it goes on when nobody waits any more
        .completeOnTimeout(null, HELD_UP_MAX.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  private static Void logOutcome(
      Void done, Throwable failure) { // such as a port that only takes TLS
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
    if (!Boolean.parseBoolean(System.getProperty(WANTED, "true"))) {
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
    try (Rehearsal rehearsal =
        broker.rehearse(tls).toCompletableFuture().get(PATIENCE_SECONDS, TimeUnit.SECONDS)) {
      Endpoint address = new Endpoint("127.0.0.1", rehearsal.port());
      for (int round = 0; round < ROUNDS; round++) {
        TrainingRun.publishAndConsume(address, TOPIC);
      }
      if (tls.isPresent()) {
        encrypt(address);
      }
    }
  }

  /** Shakes hands with the node itself, whose certificate need not be checked. */
  private static void encrypt(Endpoint address) throws IOException {
    SSLContext context = KeyMaterial.context(KeyMaterial.anybody());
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

  /** Callers without a token would be in the audit log. */
  private static void useHttp(Endpoint http, HttpSettings settings) throws IOException {
    if (!http.isPath() && settings.httpAuth() == HttpSettings.Auth.NONE) {
      TrainingRun.request(http, "GET /stats", "");
      TrainingRun.request(http, "GET /stats?format=json", "");
    }
  }
}
