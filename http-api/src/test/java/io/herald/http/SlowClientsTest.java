package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpResponse;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.herald.broker.request.Published;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.config.Endpoint;
import io.herald.testkit.Await;
import io.herald.testkit.tls.KeyKind;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Clients that are slow, or too numerous. */
@Order(1)
class SlowClientsTest {
  private static final String PING = "GET /ping HTTP/1.1\r\nHost: x\r\n\r\n";

  private final long timeoutMillis = Await.shortTimeout().toMillis();
  private final String impatient = "--first-command-timeout=" + timeoutMillis + "ms";

  @TempDir private Path directory;

  @Test
  @Tag("long")
  void aTricklingHeadTimesOut() throws IOException {
    try (TestNode node = TestNode.start(impatient);
        Socket socket = node.probe().connect()) {
      assertThat(trickle(socket, "GET /ping HTTP/1.1\r\nX-Endless: " + "x".repeat(10_000)))
          .as("closed while it sends")
          .isTrue();
      Await.until(
          "the client is counted", () -> rejected(node, Reason.SLOW_REQUEST), count -> count == 1);
      Await.until("a good client is answered", node.probe()::answersPing);
    }
  }

  @Test
  @Tag("long")
  void hundredsOfSilentClientsLeaveNothingBehind() throws IOException {
    List<Socket> silent = new ArrayList<>();
    try (TestNode node = TestNode.start(impatient)) {
      for (int i = 0; i < 300; i++) {
        silent.add(node.probe().connect());
      }
      Await.until(
          "the clients are counted",
          () -> rejected(node, Reason.SLOW_REQUEST),
          count -> count == silent.size());
      Await.until("all connections are closed", () -> open(node), open -> open == 0);
      for (Socket socket : silent) {
        assertThat(socket.getInputStream().read()).isEqualTo(-1);
      }
    } finally {
      for (Socket socket : silent) {
        socket.close();
      }
    }
  }

  @Test
  @Tag("long")
  void aClientMayPauseAfterItsFirstRequest() throws IOException {
    try (TestNode node = TestNode.start(impatient);
        Socket socket = node.probe().connectWith(PING)) {
      long before = rejected(node, Reason.SLOW_REQUEST);
      Await.pass(Duration.ofMillis(2 * timeoutMillis));
      assertThat(ping(socket)).isEqualTo("OK");
      assertThat(rejected(node, Reason.SLOW_REQUEST)).isEqualTo(before);
    }
  }

  @Test
  @Tag("long")
  void anIdleConnectionIsClosedAfterAWhile() throws IOException {
    try (TestNode node =
            TestNode.configured("herald.http.server.idle-timeout = " + timeoutMillis + "ms");
        Socket socket = node.probe().connectWith(PING)) {
      assertThat(ended(socket)).isTrue();
      Await.until("all connections are closed", () -> open(node), open -> open == 0);
    }
  }

  @Test
  @Tag("long")
  void aStalledHandshakeTimesOut() throws IOException {
    Tls tls = new Tls(directory, KeyKind.EC_P256);
    try (TestNode node = TestNode.start(tls.flags(impatient));
        Socket silent = new HttpProbe(node.securePort()).connect();
        Socket half = new HttpProbe(node.securePort()).connect()) {
      half.getOutputStream().write(new byte[] {22, 3, 1, 2, 0, 1});

      Await.until(
          "both clients are counted",
          () -> rejected(node, Reason.TLS_HANDSHAKE),
          count -> count == 2);
      assertThat(silent.getInputStream().read()).isEqualTo(-1);
      assertThat(half.getInputStream().readAllBytes().length).isLessThan(100);
      Await.until("all connections are closed", () -> open(node), open -> open == 0);
      assertThat(rejected(node, Reason.SLOW_REQUEST)).isZero();
      Await.until("a good client is answered", tls.probe(node)::answersPing);
    }
  }

  @Test
  @Tag("long")
  void aClientThatIsSilentAfterItsHandshakeTimesOut() throws IOException {
    Tls tls = new Tls(directory, KeyKind.EC_P256);
    try (TestNode node = TestNode.start(tls.flags(impatient))) {
      // A handshake, above all the first of a JVM, may take longer than this node allows.
      Await.until(
          "a client is counted as slow, and not as a failed handshake",
          () -> {
            long silent = rejected(node, Reason.SLOW_REQUEST);
            long handshakes = rejected(node, Reason.TLS_HANDSHAKE);
            try (Socket socket = tls.probe(node).connect()) {
              assertThat(ended(socket)).isTrue();
            } catch (IOException slowHandshake) {
              return false;
            }
            return rejected(node, Reason.SLOW_REQUEST) == silent + 1
                && rejected(node, Reason.TLS_HANDSHAKE) == handshakes;
          });
    }
  }

  @Test
  @Tag("long")
  void aTricklingBodyTimesOut() throws IOException {
    try (TestNode node = TestNode.start(impatient);
        Socket socket = node.probe().connectWith(PING)) {
      long before = rejected(node, Reason.SLOW_REQUEST);
      send(socket, "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");

      assertThat(trickle(socket, "x".repeat(10_000))).as("closed while it sends").isTrue();
      Await.until(
          "the client is counted",
          () -> rejected(node, Reason.SLOW_REQUEST),
          count -> count == before + 1);
      Await.until("all connections are closed", () -> open(node), open -> open == 0);
      assertThat(node.broker.publishes).isEmpty();
    }
  }

  @Test
  @Tag("long")
  void aBodyThatIsSlowButFastEnoughIsPublished() throws IOException {
    String head = "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n";
    String start = "x".repeat(60); // pays for a stall of a minute
    String rest = "x".repeat((int) (2 * timeoutMillis / 20)); // trickles for twice the timeout
    String requests =
        head.formatted(1) + "x" + head.formatted(start.length() + rest.length()) + start;
    try (TestNode node = TestNode.configured("herald.http.body-rate-min = 1", impatient);
        Socket socket = node.probe().connectWith(requests)) {
      long before = rejected(node, Reason.SLOW_REQUEST);
      assertThat(trickle(socket, rest)).isFalse();
      socket.setSoTimeout(Await.limitMillis());
      assertThat(answer(socket)).isEqualTo("OK");
      assertThat(rejected(node, Reason.SLOW_REQUEST)).isEqualTo(before);
    }
  }

  @Test
  void limitsConnectionsPerAddress() throws IOException {
    try (TestNode node = TestNode.start("--max-connections-per-address=2");
        Socket first = node.probe().connect()) {
      assertThat(ping(first)).isEqualTo("OK");
      try (Socket second = node.probe().connect()) {
        assertThat(ping(second)).isEqualTo("OK"); // or another event loop may admit the third first
        try (Socket third = node.probe().connect()) {
          assertThat(ended(third)).isTrue();
        }
        assertThat(rejected(node, Reason.ADDRESS_LIMIT)).isEqualTo(1);
        assertThat(open(node)).isEqualTo(2);
      }
      Await.until("there is room again", () -> open(node), open -> open == 1);
      assertThat(node.probe().get("/ping").text()).isEqualTo("OK");
    }
  }

  @Test
  void partialRequestsAreEvictedForCompleteOnes() throws IOException {
    String post = "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\n";
    List<String> halves =
        List.of(
            "",
            "GET /ping HTTP/1.1\r\n",
            post + "Content-Length: 1000000\r\n\r\nx",
            post + "Transfer-Encoding: chunked\r\n\r\n",
            PING + "GET");
    List<Socket> sockets = new ArrayList<>();
    try (TestNode node = TestNode.start("--http-max-connections=10")) {
      for (int i = 0; i < 40; i++) {
        Socket socket = node.probe().connect();
        sockets.add(socket);
        send(socket, halves.get(i % halves.size()));
      }
      assertThat(node.probe().get("/ping").text()).isEqualTo("OK");
      assertThat(node.probe().post("/pub?topic=t", "x").text()).isEqualTo("OK");
      assertThat(rejected(node, Reason.CONNECTION_LIMIT)).isGreaterThanOrEqualTo(30);
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  /** They used to reserve the memory for their bodies for 30 s. */
  @Test
  @Tag("long")
  void halfSentPublishesDoNotDelayOthers() throws IOException {
    String half =
        "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab";
    try (TestNode node = TestNode.narrow("");
        Socket first = node.probe().connect();
        Socket second = node.probe().connect();
        Socket third = node.probe().connect()) {
      send(first, half);
      send(second, half);
      send(third, half);
      Await.until("one waits for the memory of the others", node.runtime.memory()::hasWaiters);
      assertThat(node.probe().post("/pub?topic=t", "x").text()).isEqualTo("OK");
      assertThat(node.probe().post("/pub?topic=t", "x".repeat(900_000)).text()).isEqualTo("OK");
      assertThat(rejected(node, Reason.SLOW_REQUEST)).isPositive();
    }
  }

  @Test
  @Tag("long")
  void aClientBeingServedIsNotEvicted() throws IOException {
    try (TestNode node = TestNode.start("--http-max-connections=3")) {
      HttpProbe port = new HttpProbe(boundWithStream(node));
      CompletableFuture<Published> stored = new CompletableFuture<>();
      node.broker.gate.set(stored);
      try (Socket published = port.connect();
          Socket sending = port.connect();
          Socket reading = port.connect()) {
        send(published, "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx");
        Await.until("the broker has the publish", () -> node.broker.gate.get() == null);
        send(reading, "GET /stream HTTP/1.1\r\nHost: x\r\n\r\n");
        assertThat(reading.getInputStream().read()).isEqualTo('H');
        assertThat(ping(sending)).isEqualTo("OK"); // otherwise it could be considered idle
        String piece = "x".repeat(1000);
        send(
            sending,
            "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: 26000\r\n\r\n" + piece);
        try (Socket waiting = port.connect()) {
          send(waiting, PING);
          waiting.setSoTimeout(100);
          for (int i = 0; i < 25; i++) {
            assertThatThrownBy(() -> waiting.getInputStream().read())
                .isInstanceOf(SocketTimeoutException.class);
            send(sending, piece);
          }
          assertThat(answer(sending)).isEqualTo("OK");
          stored.complete(new Published(1, false));
          assertThat(answer(published)).isEqualTo("OK");
          waiting.setSoTimeout(Await.limitMillis());
          assertThat(answer(waiting)).as("when others are idle").isEqualTo("OK");
        }
      }
    }
  }

  /** Binds the node's endpoints and an endless response to another port. */
  private static int boundWithStream(TestNode node) {
    HttpResponse stream =
        HttpResponse.create()
            .withEntity(
                HttpEntities.createChunked(
                    ContentTypes.TEXT_PLAIN_UTF8,
                    Source.single(ByteString.fromString("x")).concat(Source.maybe())));
    return node.server
        .bind(
            new Endpoint("127.0.0.1", 0),
            request ->
                request.getUri().path().equals("/stream")
                    ? CompletableFuture.completedFuture(stream)
                    : node.routes.handle(request))
        .toCompletableFuture()
        .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
        .join()
        .port();
  }

  private static String ping(Socket socket) throws IOException {
    send(socket, PING);
    return answer(socket);
  }

  private static String answer(Socket socket) throws IOException {
    return HttpProbe.parse(HttpProbe.read(socket.getInputStream(), false)).text();
  }

  private static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(UTF_8));
  }

  /** Sends byte by byte, every 20 ms; true if the other side has closed meanwhile. */
  private static boolean trickle(Socket socket, String text) {
    byte[] bytes = text.getBytes(UTF_8);
    for (int i = 0; i < bytes.length; i++) {
      try {
        socket.getOutputStream().write(bytes[i]);
        if (i == bytes.length - 1) {
          break;
        }
        socket.setSoTimeout(20);
        if (socket.getInputStream().read() < 0) {
          return true;
        }
      } catch (SocketTimeoutException stillOpen) {
        // expected
      } catch (IOException closed) {
        return true;
      }
    }
    return false;
  }

  private static boolean ended(Socket socket) {
    try {
      return socket.getInputStream().read() < 0;
    } catch (SocketTimeoutException stillOpen) {
      return false;
    } catch (IOException reset) {
      return true;
    }
  }

  private static long rejected(TestNode node, Reason reason) {
    return node.broker.stats().rejections().total(reason);
  }

  private static long open(TestNode node) {
    return node.broker.stats().connectionCounters().open();
  }
}
