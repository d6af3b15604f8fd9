package io.herald.broker.auth;

import static io.herald.broker.auth.TestAuthServer.ANYTHING;
import static io.herald.broker.auth.TestAuthServer.answering;
import static io.herald.broker.auth.TestAuthServer.saying;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpHandler;
import io.herald.broker.auth.AuthServers.AuthFailure;
import io.herald.broker.auth.AuthServers.AuthQuery;
import io.herald.broker.auth.TestAuthServer.Request;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.TlsFileException;
import io.herald.config.Settings;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The requests sent to auth servers. Only a valid response admits a client. */
@Timeout(60)
@Isolated("reads or changes the log of the whole JVM")
class AuthServersTest {
  private static final long TIMEOUT_SECONDS = 30;

  /** Flags are separated by spaces. A timeout that they do not set outlasts a stalled machine. */
  static AuthServers asking(String flag, String... addresses) {
    Stream<String> servers = Stream.of(addresses).map(each -> "--auth-http-address=" + each);
    Stream<String> others =
        Stream.concat(
            Stream.of(flag.split(" ", -1)),
            Stream.of("--http-client-connect-timeout", "--http-client-request-timeout")
                .filter(name -> !flag.contains(name))
                .map(name -> name + "=20s"));
    String[] flags = Stream.concat(servers, others).toArray(String[]::new);
    Settings settings = Settings.ofFlags(flags);
    try {
      return new AuthServers(
          settings.auth(), ClientTls.watched(settings.tls(), new CertificateWatch()));
    } catch (TlsFileException unreadable) {
      throw new AssertionError(unreadable);
    }
  }

  static AuthQuery query(String secret) {
    return new AuthQuery("10.1.2.3", true, "ann & bob", secret.getBytes(UTF_8));
  }

  static <T> T answer(CompletableFuture<T> pending)
      throws ExecutionException, InterruptedException, TimeoutException {
    Duration timeout = Await.scaled(Duration.ofSeconds(TIMEOUT_SECONDS));
    return pending.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  static String failure(CompletableFuture<AuthGrant> pending) {
    var thrown = org.assertj.core.api.Assertions.catchThrowable(() -> answer(pending));
    assertThat(thrown).isInstanceOf(ExecutionException.class);
    assertThat(thrown.getCause()).isInstanceOf(AuthFailure.class).hasNoCause();
    return thrown.getCause().getMessage();
  }

  /** An address with no listener. */
  static String closedAddress() {
    return FreePort.address();
  }

  @ParameterizedTest
  @ValueSource(strings = {"s", "a b+c&d=e%f?#/\\\"'", "ünï ☃ \uD83D\uDE00", "\n\r\0\t\u007f"})
  void getSendsAQueryString(String secret) throws Exception {
    try (TestAuthServer server = answering(ANYTHING);
        AuthServers servers = asking("--auth-http-request-method=get", server.address())) {
      AuthGrant grant = answer(servers.query(query(secret)));
      assertThat(grant.caller().name()).isEqualTo("ann");
      Request request = server.requests().get(0);
      assertThat(request.method()).isEqualTo("GET");
      assertThat(request.path()).isEqualTo("/auth");
      assertThat(request.headers().getFirst("Accept"))
          .isEqualTo("application/vnd.nsq; version=1.0");
      assertThat(request.form().keySet())
          .containsExactly("common_name", "remote_ip", "secret", "tls");
      assertThat(request.form())
          .containsEntry("common_name", "ann & bob")
          .containsEntry("remote_ip", "10.1.2.3")
          .containsEntry("secret", new String(secret.getBytes(UTF_8), ISO_8859_1))
          .containsEntry("tls", "true");
    }
  }

  @Test
  void aSecretMayBeBinary() throws Exception {
    byte[] all = new byte[256];
    IntStream.range(0, 256).forEach(n -> all[n] = (byte) n);
    try (TestAuthServer server = answering(ANYTHING);
        AuthServers servers = asking("--auth-http-request-method=get", server.address())) {
      answer(servers.query(new AuthQuery("::1", false, "", all)));
      assertThat(server.requests().get(0).form())
          .containsEntry("common_name", "")
          .containsEntry("remote_ip", "::1")
          .containsEntry("secret", new String(all, ISO_8859_1))
          .containsEntry("tls", "false");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"s", "a b+c&d=e%f?#/\\\"'", "ünï ☃ \uD83D\uDE00", "\n\r\0\t\u007f"})
  void postSendsAJsonObjectOfArrays(String secret) throws Exception {
    try (TestAuthServer server = answering(ANYTHING);
        AuthServers servers = asking("--auth-http-request-method=post", server.address())) {
      assertThat(answer(servers.query(query(secret))).caller().permissions()).hasSize(1);
      Request request = server.requests().get(0);
      assertThat(request.method()).isEqualTo("POST");
      assertThat(request.path()).isEqualTo("/auth");
      assertThat(request.query()).isNull();
      assertThat(request.headers().getFirst("Content-Type")).isEqualTo("application/json");
      JsonNode body = new ObjectMapper().readTree(request.body());
      assertThat(body.size()).isEqualTo(4);
      assertThat(body.at("/common_name/0").textValue()).isEqualTo("ann & bob");
      assertThat(body.at("/remote_ip/0").textValue()).isEqualTo("10.1.2.3");
      assertThat(body.at("/secret/0").textValue()).isEqualTo(secret);
      assertThat(body.at("/tls/0").textValue()).isEqualTo("true");
      assertThat(body.findValues("secret").get(0).size()).isEqualTo(1);
    }
  }

  @Test
  void aUrlMayHaveAUserAPathAndAQuery() throws Exception {
    try (TestAuthServer server = answering(ANYTHING)) {
      String url = "http://me:p%40ss@" + server.address() + "/who/may?realm=a%20b#part";
      try (AuthServers get = asking("--auth-http-request-method=get", url);
          AuthServers post = asking("--auth-http-request-method=post", url)) {
        answer(get.query(query("s")));
        answer(post.query(query("s")));
      }
      for (Request request : server.requests()) {
        assertThat(request.path()).isEqualTo("/who/may");
        assertThat(request.headers().getFirst("Authorization")).isEqualTo("Basic bWU6cEBzcw==");
      }
      assertThat(server.requests().get(0).query())
          .isEqualTo("realm=a%20b&common_name=ann+%26+bob&remote_ip=10.1.2.3&secret=s&tls=true");
      assertThat(server.requests().get(1).query()).isEqualTo("realm=a%20b");
    }
  }

  /**
   * Like {@code my_auth_1}, this name is rejected by {@code URI}, but it resolves on every machine.
   */
  @Test
  void aServerMayHaveAHostnameThatTheJdkRejects() throws Exception {
    try (TestAuthServer server = answering(ANYTHING);
        AuthServers servers =
            asking("--node-id=1", server.address().replace("127.0.0.1", "127.1"))) {
      assertThat(answer(servers.query(query("s"))).caller().name()).isEqualTo("ann");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "ftp://secret@host/",
        "http://",
        "host:secret",
        "my secret host:4181",
        "host:99999",
        "https://my_secret_host/"
      })
  void anInvalidAddressIsRejectedWithoutBeingEchoed(String address) {
    assertThatThrownBy(() -> asking("--node-id=1", address))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageStartingWith("--auth-http-address: ")
        .hasMessageNotContaining("secret")
        .hasNoCause();
  }

  @ParameterizedTest
  @ValueSource(ints = {201, 204, 301, 400, 401, 403, 404, 500, 503})
  void onlyStatus200AdmitsAClient(int status) throws Exception {
    String body = status == 204 ? "" : ANYTHING;
    try (TestAuthServer server = new TestAuthServer(saying(status, body));
        AuthServers servers = asking("--auth-http-request-method=get", server.address())) {
      assertThat(failure(servers.query(query("s")))).isEqualTo("returned status " + status);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"get", "post"})
  void redirectsAreNotFollowed(String method) throws Exception {
    try (TestAuthServer other = answering(ANYTHING);
        TestAuthServer server =
            new TestAuthServer(
                exchange -> {
                  exchange
                      .getResponseHeaders()
                      .set("Location", "http://" + other.address() + "/auth");
                  exchange.sendResponseHeaders(307, -1);
                });
        AuthServers servers = asking("--auth-http-request-method=" + method, server.address())) {
      assertThat(failure(servers.query(query("s")))).isEqualTo("returned status 307");
      assertThat(other.requests()).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "x", "{\"ttl\":0}", "{\"ttl\":1,\"authorizations\":[{\"topic\":\"(\"}]}"})
  void anInvalidResponseIsAFailure(String json) throws Exception {
    try (TestAuthServer server = answering(json);
        AuthServers servers = asking("--auth-http-request-method=get", server.address())) {
      assertThat(failure(servers.query(query("s")))).startsWith("returned ");
    }
  }

  @Test
  void theResponseSizeIsLimited() throws Exception {
    String padding = " ".repeat(AuthServers.RESPONSE_BYTES_MAX - ANYTHING.length());
    CountDownLatch ended = new CountDownLatch(1);
    try (TestAuthServer server = answering(ANYTHING + padding);
        AuthServers servers = asking("--auth-http-request-method=get", server.address())) {
      assertThat(answer(servers.query(query("s"))).caller().permissions()).hasSize(1);
      server.responds(saying(200, ANYTHING + padding + " "));
      assertThat(failure(servers.query(query("s")))).isEqualTo("returned more than 1048576 bytes");
      server.responds(endless(0, ended));
      assertThat(failure(servers.query(query("s")))).isEqualTo("returned more than 1048576 bytes");
      assertThat(ended.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)).as("connection closed").isTrue();
    }
  }

  /** An endless body. Counts down {@code ended} when the client stops reading. */
  private static HttpHandler endless(int pauseMillis, CountDownLatch ended) {
    CountDownLatch never = new CountDownLatch(1);
    return exchange -> {
      exchange.sendResponseHeaders(200, 0);
      try {
        byte[] spaces = " ".repeat(pauseMillis > 0 ? 1 : 65_536).getBytes(UTF_8);
        while (pauseMillis == 0 || !never.await(pauseMillis, TimeUnit.MILLISECONDS)) {
          exchange.getResponseBody().write(spaces);
          exchange.getResponseBody().flush();
        }
      } catch (IOException | InterruptedException closed) {
        ended.countDown();
      }
    };
  }

  @Test
  void slowHeadersTimeOut() throws Exception {
    CountDownLatch released = new CountDownLatch(1);
    try (TestAuthServer server = new TestAuthServer(after(released));
        AuthServers servers = asking("--http-client-request-timeout=300ms", server.address())) {
      assertThat(failure(servers.query(query("s")))).isEqualTo("no response within 300 ms");
      released.countDown();
    }
  }

  private static HttpHandler after(CountDownLatch released) {
    return exchange -> {
      try {
        released.await();
      } catch (InterruptedException closed) {
        return;
      }
      saying(200, ANYTHING).handle(exchange);
    };
  }

  @Test
  void aSlowBodyTimesOut() throws Exception {
    CountDownLatch ended = new CountDownLatch(1);
    try (TestAuthServer server = new TestAuthServer(endless(20, ended));
        AuthServers servers = asking("--http-client-request-timeout=300ms", server.address())) {
      // A query may time out before it reaches the server.
      Await.until(
          "the server sees its connection closed",
          () -> {
            assertThat(failure(servers.query(query("s")))).isEqualTo("no response within 300 ms");
            return ended.await(1, TimeUnit.SECONDS);
          });
    }
  }

  @Test
  void anUnreachableServerDeniesAccess() throws Exception {
    try (AuthServers servers = asking("--auth-http-request-method=get", closedAddress())) {
      assertThat(failure(servers.query(query("s")))).isEqualTo("cannot connect");
    }
    try (AuthServers servers = asking("--auth-http-request-method=get", "no-such-host.invalid")) {
      assertThat(failure(servers.query(query("s")))).isEqualTo("cannot connect");
    }
  }

  /** Any client that can reach the port can send invalid secrets at any rate. */
  @Test
  void failuresDoNotFloodTheLog() throws Exception {
    CapturedLog log = CapturedLog.of(AuthServers.class);
    long start = System.nanoTime();
    try (log;
        AuthServers servers = asking("--auth-http-request-method=get", closedAddress())) {
      for (int n = 0; n < 200; n++) {
        assertThat(failure(servers.query(query("s")))).isEqualTo("cannot connect");
      }
    }
    long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);
    assertThat(log.lines()).hasSizeBetween(1, (int) seconds + 1);
  }

  @Test
  void oneWorkingServerIsEnough() throws Exception {
    try (TestAuthServer broken = new TestAuthServer(saying(500, ANYTHING));
        TestAuthServer invalid = answering("{}");
        TestAuthServer good = answering(ANYTHING);
        AuthServers servers =
            asking(
                "--auth-http-request-method=post",
                broken.address(),
                closedAddress(),
                good.address(),
                invalid.address())) {
      for (int n = 1; n <= 40; n++) {
        assertThat(answer(servers.query(query("s"))).caller().permissions()).hasSize(1);
        assertThat(good.requests()).hasSize(n);
      }
      assertThat(broken.requests().size()).as("random start").isBetween(1, 39);
      assertThat(invalid.requests().size()).as("random start").isBetween(1, 39);
    }
  }

  @Test
  void aDenialIsNotRetriedOnAnotherServer() throws Exception {
    try (TestAuthServer one = answering("{\"ttl\":1}");
        TestAuthServer two = answering("{\"ttl\":1}");
        AuthServers servers =
            asking("--auth-http-request-method=get", one.address(), two.address())) {
      for (int n = 1; n <= 60; n++) {
        assertThat(answer(servers.query(query("s"))).caller().permissions()).isEmpty();
        assertThat(one.requests().size() + two.requests().size()).isEqualTo(n);
      }
      assertThat(one.requests().size()).as("random start").isBetween(1, 59);
    }
  }

  @Test
  void concurrentQueriesAreLimited() throws Exception {
    CountDownLatch released = new CountDownLatch(1);
    CountDownLatch full = new CountDownLatch(AuthServers.QUERIES_MAX);
    HttpHandler delayed = after(released);
    try (TestAuthServer server =
            new TestAuthServer(
                exchange -> {
                  full.countDown();
                  delayed.handle(exchange);
                });
        AuthServers servers = asking("--http-client-request-timeout=30s", server.address())) {
      List<CompletableFuture<AuthGrant>> queries = new ArrayList<>();
      for (int n = 0; n < 3 * AuthServers.QUERIES_MAX; n++) {
        queries.add(servers.query(query("s" + n)));
      }
      assertThat(full.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isTrue();
      assertThat(server.requests().size()).isEqualTo(AuthServers.QUERIES_MAX);
      int canceled = 10;
      List<CompletableFuture<AuthGrant>> waiting =
          queries.subList(AuthServers.QUERIES_MAX, queries.size());
      waiting.subList(0, canceled).forEach(each -> each.cancel(false));
      released.countDown();
      for (CompletableFuture<AuthGrant> pending : waiting.subList(canceled, waiting.size())) {
        assertThat(answer(pending).caller().permissions()).hasSize(1);
      }
      assertThat(server.requests().size()).isEqualTo(queries.size() - canceled);
    }
  }

  @Test
  void aCanceledQueryFreesItsSecretWhileItIsQueued() throws Exception {
    CountDownLatch released = new CountDownLatch(1);
    try (TestAuthServer server = new TestAuthServer(after(released));
        AuthServers servers = asking("--http-client-request-timeout=10m", server.address())) {
      for (int n = 0; n < AuthServers.QUERIES_MAX; n++) {
        var unused = servers.query(query("s"));
      }
      WeakReference<byte[]> secret = cancelQuery(servers);
      try {
        Await.until(
            "the secret is collected",
            () -> {
              System.gc();
              return secret.refersTo(null);
            });
      } finally {
        released.countDown();
      }
    }
  }

  private static WeakReference<byte[]> cancelQuery(AuthServers servers) {
    AuthQuery query = query("s");
    servers.query(query).cancel(false);
    return new WeakReference<>(query.secret());
  }

  @Test
  void aCanceledQueryFreesItsSlot() throws Exception {
    CountDownLatch released = new CountDownLatch(1);
    CountDownLatch full = new CountDownLatch(AuthServers.QUERIES_MAX);
    HttpHandler delayed = after(released);
    try (TestAuthServer server =
            new TestAuthServer(
                exchange -> {
                  full.countDown();
                  delayed.handle(exchange);
                });
        AuthServers servers = asking("--http-client-request-timeout=30s", server.address())) {
      List<CompletableFuture<AuthGrant>> queries =
          IntStream.range(0, AuthServers.QUERIES_MAX)
              .mapToObj(n -> servers.query(query("s")))
              .toList();
      assertThat(full.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isTrue();
      server.responds(saying(200, ANYTHING));
      CompletableFuture<AuthGrant> next = servers.query(query("s"));
      queries.get(0).cancel(false);
      assertThat(answer(next).caller().permissions()).hasSize(1);
      released.countDown();
    }
  }

  @Test
  void aClientThatWaitsTooLongIsRejected() throws Exception {
    CountDownLatch released = new CountDownLatch(1);
    try (TestAuthServer server = new TestAuthServer(after(released));
        AuthServers servers = asking("--http-client-request-timeout=200ms", server.address())) {
      List<CompletableFuture<AuthGrant>> queries =
          IntStream.range(0, 4 * AuthServers.QUERIES_MAX)
              .mapToObj(n -> servers.query(query("s")))
              .toList();
      for (CompletableFuture<AuthGrant> pending : queries) {
        assertThat(failure(pending)).isIn("no response within 200 ms", "the auth servers are busy");
      }
      assertThat(server.requests().size()).isLessThan(queries.size());
      released.countDown();
    }
  }

  @Test
  void closingFailsPendingAndFutureQueries() throws Exception {
    CountDownLatch released = new CountDownLatch(1);
    try (TestAuthServer server = new TestAuthServer(after(released))) {
      AuthServers servers = asking("--http-client-request-timeout=30s", server.address());
      List<CompletableFuture<AuthGrant>> queries =
          IntStream.range(0, 2 * AuthServers.QUERIES_MAX)
              .mapToObj(n -> servers.query(query("s")))
              .toList();
      servers.close();
      for (CompletableFuture<AuthGrant> pending : queries) {
        assertThat(failure(pending)).isEqualTo("the node is stopping");
      }
      assertThat(failure(servers.query(query("s")))).isEqualTo("the node is stopping");
      released.countDown();
    }
  }
}
