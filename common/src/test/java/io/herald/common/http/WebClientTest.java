package io.herald.common.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a server sees of the client, where the library's defaults are different. */
class WebClientTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final Duration NEVER = LIMIT.multipliedBy(2);
  private static final String OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

  private final WebClient client =
      new WebClient(WebClient.Servers.NODES, null, null, NEVER, Runnable::run);
  private final List<Socket> connections = new ArrayList<>();
  private ServerSocket server;

  @BeforeEach
  void listen() throws IOException {
    server = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
    server.setSoTimeout((int) LIMIT.toMillis());
  }

  @AfterEach
  void close() throws IOException {
    server.close();
    for (Socket connection : connections) {
      connection.close();
    }
  }

  @Test
  void aRequestHasOnlyItsOwnHeaders() throws Exception {
    var first = client.send(request("/"));
    Socket connection = accept();
    readHead(connection);
    write(
        connection,
        "HTTP/1.1 200 OK\r\nSet-Cookie: a=b\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
    assertThat(first).succeedsWithin(LIMIT);

    var unused = client.send(request("//a/../é?b=%2F+#c").header("Host", "virtual"));

    assertThat(readHead(accept()).lines())
        .containsExactlyInAnyOrder(
            "GET //a/../%C3%A9?b=%2F+ HTTP/1.1",
            "Host: virtual", "Connection: keep-alive", "User-Agent: herald", "");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "307 Moved\r\nLocation: /new",
        "503 Busy\r\nRetry-After: 1",
        "401 No\r\nWWW-Authenticate: Basic realm=a",
        "200 OK\r\nContent-Encoding: gzip\r\nContent-Type: text/plain; charset=unknown"
      })
  void aResponseIsReturnedAsItIs(String head) throws Exception {
    var response = client.send(request("/"));
    Socket connection = accept();
    readHead(connection);
    write(connection, "HTTP/1.1 " + head + "\r\nContent-Length: 2\r\n\r\nas");

    assertThat(await(response).status).isEqualTo(Integer.parseInt(head.substring(0, 3)));
    assertThat(await(response).body).asString(UTF_8).isEqualTo("as");
  }

  @Test
  void concurrentRequestsDoNotWaitForEachOther() throws Exception {
    for (int i = 0; i < 40; i++) {
      var unused = client.send(request("/" + i));
      assertThat(readHead(accept())).startsWith("GET /" + i + " ");
    }
  }

  @Test
  void aGetIsSentAgainIfTheServerHangsUp() throws Exception {
    var response = client.send(request("/"));
    try (Socket first = accept()) {
      readHead(first);
    }
    Socket second = accept();
    readHead(second);
    write(second, OK);

    assertThat(await(response).status).isEqualTo(200);
  }

  @Test
  void aPostIsNotSentAgain() throws Exception {
    var response = client.send(request("/").post("text/plain", new byte[1]));
    try (Socket connection = accept()) {
      readHead(connection);
    }

    assertThat(catchThrowable(() -> await(response))).hasCauseExactlyInstanceOf(IOException.class);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\npart"})
  void cancelingClosesTheConnection(String received) throws Exception {
    var response = client.send(request("/"));
    Socket connection = accept();
    readHead(connection);
    write(connection, received);

    response.cancel(true);

    assertClosed(connection);
  }

  /** Resolving the host's name may block. */
  @Test
  void aDirectRequestConnectsOnTheExecutor() throws Exception {
    List<Runnable> tasks = new ArrayList<>();
    var held = new WebClient(WebClient.Servers.NODES, null, null, NEVER, tasks::add);
    var response = held.sendDirectly(request("/"));
    assertThat(tasks).hasSize(1);

    tasks.get(0).run();

    Socket connection = accept();
    readHead(connection);
    write(connection, "HTTP/1.1 204 No Content\r\n\r\n");
    assertThat(await(response).status).isEqualTo(204);
  }

  @Test
  void cancelingEndsATlsHandshake() throws Exception {
    var response = client.send(new WebRequest("https://127.0.0.1:" + server.getLocalPort(), NEVER));
    Socket connection = accept();
    assertThat(connection.getInputStream().read()).isPositive();

    response.cancel(true);

    assertClosed(connection);
  }

  @Test
  void aSilentServerTimesOut() throws Exception {
    var response = client.send(new WebRequest(url("/"), Duration.ofSeconds(1)));

    assertClosed(accept());
    assertThat(catchThrowable(() -> await(response)))
        .hasCauseInstanceOf(HttpTimeoutException.class);
  }

  @Test
  void anErrorWhoseBodyStallsClosesTheConnection() throws Exception {
    var response = client.send(new WebRequest(url("/"), Duration.ofSeconds(1)));
    Socket connection = accept();
    write(connection, "HTTP/1.1 500 Error\r\nContent-Length: 9\r\n\r\npart");

    assertClosed(connection);
    assertThat(response).failsWithin(LIMIT);
  }

  static List<String> unacceptable() {
    return List.of(
        "nonsense\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 900\r\n\r\n" + "x".repeat(101),
        "HTTP/1.1 200 OK\r\nLong: " + "x".repeat(5000),
        "HTTP/1.1 200 OK\r\n" + "Many: x\r\n".repeat(70));
  }

  @ParameterizedTest
  @MethodSource("unacceptable")
  void aMalformedOrOversizedResponseClosesTheConnection(String text) throws Exception {
    var response = client.send(request("/").upTo(100));
    Socket connection = accept();
    readHead(connection);
    write(connection, text);

    assertClosed(connection);
    assertThat(catchThrowable(() -> await(response))).hasCauseExactlyInstanceOf(IOException.class);
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 40_000, 100_000})
  void theStartOfABodyIsKept(int bytes) throws Exception {
    String body = "0123456789".repeat(10_000);
    var response = client.send(request("/").keeping(bytes));
    Socket connection = accept();
    readHead(connection);
    write(connection, "HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n" + body);

    assertThat(await(response).body).asString(UTF_8).isEqualTo(body.substring(0, bytes));
  }

  private String url(String target) {
    return "http://127.0.0.1:" + server.getLocalPort() + target;
  }

  private WebRequest request(String target) {
    return new WebRequest(url(target), NEVER);
  }

  private Socket accept() throws IOException {
    Socket connection = server.accept();
    connections.add(connection);
    connection.setSoTimeout((int) LIMIT.toMillis());
    return connection;
  }

  private static WebResponse await(CompletableFuture<WebResponse> response) throws Exception {
    return response.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
  }

  private static String readHead(Socket connection) throws IOException {
    StringBuilder head = new StringBuilder();
    while (head.indexOf("\r\n\r\n") < 0) {
      int next = connection.getInputStream().read();
      assertThat(next).isNotNegative();
      head.append((char) next);
    }
    return head.toString();
  }

  private static void write(Socket connection, String text) throws IOException {
    connection.getOutputStream().write(text.getBytes(US_ASCII));
  }

  /** A reset counts as closed, but a timeout does not. */
  private static void assertClosed(Socket connection) {
    Throwable failure = catchThrowable(() -> connection.getInputStream().readAllBytes());
    assertThat(failure == null || failure instanceof SocketException).as("%s", failure).isTrue();
  }
}
