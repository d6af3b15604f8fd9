package io.herald.client;

import static io.herald.client.ClientSettings.DEFAULTS;
import static io.herald.client.ClientSettings.LOOKUPD_POLL_INTERVAL;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("reads or changes the log of the whole JVM")
class DiscoveryTest {
  private static final int TRIES = 20;

  /** A consumer polls once a second until its topic exists. */
  @Test
  void lookingUpAnUnknownTopicLeaksNoConnection() throws Exception {
    Set<InetSocketAddress> connections = ConcurrentHashMap.newKeySet();
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/lookup",
        exchange -> {
          connections.add(exchange.getRemoteAddress());
          answer(exchange, 404, "{\"message\":\"TOPIC_NOT_FOUND\"}");
        });
    server.start();
    try {
      Lookup lookup = new Lookup("127.0.0.1:" + server.getAddress().getPort(), DEFAULTS);
      for (int i = 0; i < TRIES; i++) {
        assertThat(lookup.brokersOf("unknown")).isEmpty();
      }
    } finally {
      server.stop(0);
    }
    assertThat(connections).hasSize(1);
  }

  /** Responds like port 4151 and the console, which are easily mistaken for a lookup. */
  @Test
  void aServerThatIsNotALookupIsAnError() throws Exception {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", exchange -> answer(exchange, 404, "{\"message\":\"NOT_FOUND\"}"));
    server.createContext("/nodes", exchange -> answer(exchange, 200, "<!doctype html>"));
    server.start();
    try {
      Lookup lookup = new Lookup("127.0.0.1:" + server.getAddress().getPort(), DEFAULTS);
      assertThatIOException()
          .isThrownBy(() -> lookup.brokersOf("orders"))
          .withMessageContaining("404 for /lookup?topic=orders")
          .withMessageContaining("check the port");
      assertThatIOException()
          .isThrownBy(lookup::brokersToPublish)
          .withMessageContaining("is not JSON; check the port");
    } finally {
      server.stop(0);
    }
  }

  private static void answer(HttpExchange exchange, int status, String body) throws IOException {
    exchange.sendResponseHeaders(status, body.length());
    exchange.getResponseBody().write(body.getBytes(UTF_8));
    exchange.close();
  }

  /** Any client that can reach nsqlookupd can register such entries. */
  @Test
  void invalidAddressesAndTopicsAreIgnored() throws Exception {
    String answer =
        """
        {"topics": ["good", "no topic", "", "x/../y", "worse\\nthan that"],
         "producers": [
           {"broadcast_address": "10.0.0.9/admin?x=", "tcp_port": 1, "http_port": 1},
           {"broadcast_address": "a\\nforged", "tcp_port": 1, "http_port": 1},
           {"broadcast_address": "h", "tcp_port": 70000, "http_port": 70000},
           {"broadcast_address": "::1", "tcp_port": 1, "http_port": 2}]}
        """;
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", exchange -> answer(exchange, 200, answer));
    server.start();
    try {
      Lookup lookup = new Lookup("127.0.0.1:" + server.getAddress().getPort(), DEFAULTS);
      assertThat(lookup.topics()).containsExactly("good");
      assertThat(lookup.brokersOf("t")).containsExactly("[::1]:1");
      assertThat(lookup.httpAddressesOf("t")).containsExactly("[::1]:2");
      assertThat(lookup.brokersToPublish()).containsOnlyKeys("[::1]:1");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void pollsAtMostOnceASecondHoweverOftenConnectionsFail() throws Exception {
    AtomicInteger asked = new AtomicInteger();
    Discovery discovery =
        new Discovery(
            List.of("127.0.0.1:1"),
            lookup -> {
              asked.incrementAndGet();
              return Set.of("broker:4150");
            },
            DEFAULTS,
            (addresses, isComplete) -> {});
    try {
      long start = System.nanoTime();
      while (asked.get() < 3) {
        discovery.recheck();
        Await.pass(Duration.ofMillis(1));
      }
      assertThat(System.nanoTime() - start).isGreaterThan(Duration.ofSeconds(1).toNanos());
    } finally {
      discovery.stop();
    }
  }

  @Test
  void anUnreachableLookupIsLoggedOnce() throws Exception {
    CapturedLog log = CapturedLog.of(Discovery.class);
    AtomicInteger asked = new AtomicInteger();
    CompletableFuture<Set<String>> found = new CompletableFuture<>();
    Discovery discovery =
        new Discovery(
            List.of("127.0.0.1:1"),
            lookup -> {
              if (asked.incrementAndGet() <= TRIES) {
                throw new IOException("it is away");
              }
              return Set.of("broker:4150");
            },
            DEFAULTS.with(LOOKUPD_POLL_INTERVAL, Duration.ofMillis(10)),
            (addresses, isComplete) -> {
              if (isComplete) {
                found.complete(addresses);
              }
            });
    try {
      assertThat(found.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .containsExactly("broker:4150");
      Await.until("it is asked again", asked::get, count -> count > TRIES + 1);
      assertThat(log.lines())
          .containsExactly(
              "cannot get brokers from lookup http://127.0.0.1:1; retrying: it is away",
              "lookup http://127.0.0.1:1 is reachable again");
    } finally {
      discovery.stop();
      log.close();
    }
  }
}
