package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.auth.BearerToken;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connections that never authenticate. */
@Tag("long")
class PendingConnectionsTest {
  private static final String TOKEN = BearerToken.random();
  private static final int LIMIT = 4;

  @TempDir private Path directory;
  private final List<Closeable> opened = new ArrayList<>();
  private NodeUnderTest node;

  private void start(String flags) throws Exception {
    String line = "ops " + BearerToken.hashText(TOKEN) + " admin *\n";
    List<String> all = new ArrayList<>(List.of(flags.split(" ", -1)));
    all.add("--auth=token");
    all.add("--auth-file=" + Files.writeString(directory.resolve("callers"), line));
    node = new NodeUnderTest(directory.resolve("data"), all.toArray(String[]::new));
  }

  @AfterEach
  void stop() throws Exception {
    for (Closeable each : opened) {
      each.close();
    }
    node.stop();
  }

  @Test
  void theyHaveADeadline() throws Exception {
    start("--first-command-timeout=" + Await.scaled(Duration.ofSeconds(3)).toMillis() + "ms");
    NsqConnection known = identified();
    known.auth(TOKEN);
    Socket knownHttp = http(TOKEN, 200);
    NsqConnection unknown = identified();
    Socket unknownHttp = http("wrong", 401);

    assertThatThrownBy(unknown::reply).isInstanceOfAny(EOFException.class, SocketException.class);
    assertThat(unknownHttp.getInputStream().read()).isEqualTo(-1);
    known.pub("t", "x");
    request(knownHttp, TOKEN, 200);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--max-connections=" + LIMIT + " --http-max-connections=" + LIMIT,
        "--max-connections-per-address=" + LIMIT
      })
  void theyGiveWayAtALimit(String flags) throws Exception {
    start("--first-command-timeout=1h " + flags);
    NsqConnection known = identified();
    known.auth(TOKEN);
    Socket knownHttp = http(TOKEN, 200);
    NsqConnection oldest = identified();
    for (int i = 0; i < 2 * LIMIT; i++) {
      identified();
      http("wrong", 401);
    }

    assertThatThrownBy(oldest::reply, "an idle client gets no error")
        .isInstanceOfAny(EOFException.class, SocketException.class);
    identified().auth(TOKEN);
    http(TOKEN, 200);
    known.pub("t", "x");
    request(knownHttp, TOKEN, 200);
  }

  private NsqConnection identified() throws IOException {
    NsqConnection connection = node.connection().readTimeout(Await.scaled(NodeUnderTest.TIMEOUT));
    opened.add(connection);
    assertThat(connection.identify("{\"heartbeat_interval\":-1}")).isEqualTo("OK");
    return connection;
  }

  private Socket http(String token, int status) throws IOException {
    Socket socket = new Socket(node.running().http().host(), node.running().http().port());
    opened.add(socket);
    socket.setSoTimeout(Await.limitMillis());
    request(socket, token, status);
    return socket;
  }

  /** Reads the response up to the end of its JSON, which has no nested object. */
  private static void request(Socket socket, String token, int status) throws IOException {
    String request = "GET /info HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + token + "\r\n\r\n";
    socket.getOutputStream().write(request.getBytes(UTF_8));
    StringBuilder response = new StringBuilder();
    for (int next = 0; next != '}' && next >= 0; response.append((char) next)) {
      next = socket.getInputStream().read();
    }
    assertThat(response).startsWith("HTTP/1.1 " + status);
  }
}
