package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import io.herald.broker.request.Published;
import io.herald.config.Endpoint;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A listener: binding, the connection limit, timeouts and shutdown. */
class HttpListenerTest {
  private static final byte[] PING = "GET /ping HTTP/1.1\r\nHost: x\r\n\r\n".getBytes(UTF_8);

  @Test
  void anAddressInUseFailsTheBinding() {
    try (TestNode node = TestNode.start()) {
      assertThatThrownBy(
              () ->
                  node.server
                      .bind(
                          new Endpoint("127.0.0.1", node.port()),
                          request ->
                              node.broker.createTopic(null, 0, false).thenApply(done -> null))
                      .toCompletableFuture()
                      .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
                      .join())
          .isInstanceOf(CompletionException.class)
          .hasMessageContaining("Address already in use");
    }
  }

  /** HAProxy health checks omit the Host header. */
  @Test
  void onlyHttp11NeedsAHostHeader() {
    try (TestNode node = TestNode.start()) {
      HttpProbe http = node.probe();
      String publish = "POST /pub?topic=t HTTP/1.0\r\nContent-Length: 1\r\n\r\nx";
      assertThat(answer(http, "GET /ping HTTP/1.0\r\n\r\n").text()).isEqualTo("OK");
      assertThat(answer(http, publish).text()).isEqualTo("OK");
      assertThat(answer(http, "GET /ping HTTP/1.1\r\n\r\n").code()).isEqualTo(400);
    }
  }

  private static HttpProbe.Reply answer(HttpProbe http, String request) {
    return HttpProbe.parse(http.raw(request.getBytes(UTF_8), false));
  }

  @Test
  void aStoppedListenerAcceptsNoMoreConnections() {
    try (TestNode node = TestNode.start()) {
      assertThat(node.probe().get("/ping").text()).isEqualTo("OK");
      node.listener
          .stop(Duration.ofSeconds(5))
          .toCompletableFuture()
          .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
          .join();

      // The kernel may accept another connection until the event loop has closed the socket.
      Await.until("connections are rejected", () -> isRejected(node.probe()));
    }
  }

  private static boolean isRejected(HttpProbe http) {
    try {
      http.get("/ping");
      return false;
    } catch (AssertionError | RuntimeException failure) {
      return failure.getCause() instanceof ConnectException;
    }
  }

  @Test
  void anInFlightRequestCompletesBeforeTheListenerStops() throws IOException {
    // A connection is notified of the shutdown shortly after the idle one is closed, so a response
    // sent in between does not yet announce the close.
    Await.until(
        "the answer says that the connection closes",
        this::answerWhileStopping,
        answer -> "close".equals(answer.headers().get("connection")));
  }

  private HttpProbe.Reply answerWhileStopping() throws IOException {
    try (TestNode node = TestNode.start();
        Socket idle = connect(node);
        Socket busy = connect(node)) {
      assertThat(ping(idle)).isEqualTo("OK");
      CompletableFuture<Published> stored = new CompletableFuture<>();
      node.broker.gate.set(stored);
      busy.getOutputStream()
          .write(
              "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx"
                  .getBytes(UTF_8));
      Await.until("the broker has the publish", () -> node.broker.gate.get() == null);

      CompletableFuture<Done> stopped =
          node.listener.stop(Duration.ofSeconds(10)).toCompletableFuture();
      assertThat(idle.getInputStream().read()).as("idle ones are closed").isEqualTo(-1);
      assertThat(stopped).isNotDone();
      stored.complete(new Published(1, false));

      HttpProbe.Reply reply = HttpProbe.parse(HttpProbe.read(busy.getInputStream(), false));
      assertThat(reply.text()).isEqualTo("OK");
      assertThat(stopped).succeedsWithin(Duration.ofMillis(Await.limitMillis()));
      return reply;
    }
  }

  @Test
  void aSlowRequestIsAbortedWhenTheListenerStops() throws IOException {
    try (TestNode node = TestNode.start();
        Socket busy = connect(node)) {
      node.broker.silent = true;
      busy.getOutputStream()
          .write(
              "POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx"
                  .getBytes(UTF_8));
      Await.until(
          "the connection is counted",
          () -> node.broker.stats().connectionCounters().open(),
          open -> open == 1);

      assertThat(node.listener.stop(Duration.ofMillis(200)).toCompletableFuture())
          .succeedsWithin(Duration.ofMillis(Await.limitMillis()));
      assertThat(node.broker.stats().connectionCounters().open()).isZero();
    }
  }

  @Test
  void aConnectionBeyondTheLimitReplacesAnIdleOne() throws IOException {
    try (TestNode node = TestNode.start("--http-max-connections=1");
        Socket first = connect(node)) {
      assertThat(ping(first)).isEqualTo("OK");
      assertThat(node.probe().get("/ping").text()).isEqualTo("OK");
      assertThat(first.getInputStream().read()).as("closed").isEqualTo(-1);
    }
  }

  @Test
  void aTimeoutMeansTheOutcomeIsUnknown() {
    try (TestNode node = TestNode.configured("herald.http.server.request-timeout = 200ms")) {
      node.broker.silent = true;

      for (String path : List.of("/pub?topic=t", "/pub?topic=t&defer=1")) { // fast and slow path
        HttpProbe.Reply late = node.probe().post(path, "x");
        assertThat(late.status()).isEqualTo("HTTP/1.1 504 Gateway Timeout");
        assertThat(late.text())
            .isEqualTo(
                "{\"message\":\"it is unknown whether this is stored: the request timed out\"}");
      }
    }
  }

  private static String ping(Socket socket) throws IOException {
    socket.getOutputStream().write(PING);
    return HttpProbe.parse(HttpProbe.read(socket.getInputStream(), false)).text();
  }

  private static Socket connect(TestNode node) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), node.port());
    socket.setSoTimeout(Await.limitMillis());
    return socket;
  }
}
