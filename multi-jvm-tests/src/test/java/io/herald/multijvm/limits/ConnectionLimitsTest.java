package io.herald.multijvm.limits;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests {@code --max-connections} and {@code --max-connections-per-address}. An excess connection
 * gets an error, is closed, and is counted.
 */
@HeraldOnly("takes as many connections as there are file descriptors")
@Tag("long")
class ConnectionLimitsTest {
  private static final String PUB = "  V2PUB t#ephemeral\n\0\0\0\1x";

  @RegisterExtension
  static final SharedBroker BROKER =
      SharedBroker.with(
          LaunchOptions.defaults()
              .withHerald("--max-connections", "3")
              .withHerald("--max-connections-per-address", "2"));

  private final List<Socket> sockets = new ArrayList<>();
  private long rejectedBefore;
  private long rejectedPerAddressBefore;

  @BeforeEach
  void count() throws Exception {
    rejectedBefore = counter("rejected_total");
    rejectedPerAddressBefore = counter("rejected_per_address");
  }

  @AfterEach
  void closeAll() throws Exception {
    for (Socket socket : sockets) {
      socket.close();
    }
    Await.until("only the connection that asks is open", () -> counter("open"), open -> open == 1);
  }

  @Test
  void aConnectionOverThePerAddressLimitGetsAnError() throws Exception {
    connected("127.0.0.1");
    Socket second = connected("127.0.0.1");

    assertThat(rejected("127.0.0.1")).isEqualTo("too many connections from this address");
    connected("127.0.0.2");
    assertThat(counter("rejected_per_address") - rejectedPerAddressBefore).isEqualTo(1);
    assertThat(counter("rejected_total") - rejectedBefore).isZero();

    second.close();
    Await.until("there is room for one more", () -> isTaken("127.0.0.1"), isTaken -> isTaken);
  }

  @Test
  void aConnectionOverTheTotalLimitGetsAnError() throws Exception {
    Socket first = connected("127.0.0.1");
    connected("127.0.0.2");
    connected("127.0.0.3");

    assertThat(rejected("127.0.0.4")).isEqualTo("too many connections");
    assertThat(counter("rejected_total") - rejectedBefore).isEqualTo(1);
    assertThat(counter("rejected_per_address") - rejectedPerAddressBefore).isZero();

    first.close();
    Await.until("there is room for one more", () -> isTaken("127.0.0.4"), isTaken -> isTaken);
  }

  @Test
  void aConnectionWithoutACommandIsEvicted() throws Exception {
    Socket silent = connect("127.0.0.2");
    sockets.add(silent);
    Socket half = connect("127.0.0.3");
    sockets.add(half);
    half.getOutputStream().write("  V2PUB t".getBytes(US_ASCII));
    connected("127.0.0.1");

    connected("127.0.0.4");
    assertThat(frame(silent)).isEqualTo("E_TOO_MANY_CONNECTIONS too many connections");
    connected("127.0.0.5");
    assertThat(rejected("127.0.0.6")).isEqualTo("too many connections");
    assertThat(counter("rejected_total") - rejectedBefore).isEqualTo(3);
  }

  @Test
  void manyRejectedConnectionsLeakNothingAndDoNotAffectOtherClients() throws Exception {
    connected("127.0.0.1");
    Socket served = connected("127.0.0.1");
    for (int i = 0; i < 300; i++) {
      rejected("127.0.0.1");
    }

    assertThat(counter("rejected_per_address") - rejectedPerAddressBefore).isEqualTo(300);
    served.getOutputStream().write(PUB.substring(4).getBytes(US_ASCII));
    assertThat(frame(served)).isEqualTo("OK");
    Await.until(
        "two connections and the one that asks are open", () -> counter("open"), open -> open == 3);
    assertThat(BROKER.process().loggedFailures()).isEmpty();
  }

  /** A connection that is known to be accepted, because it has received a response. */
  private Socket connected(String from) throws IOException {
    Socket socket = connect(from);
    sockets.add(socket);
    socket.getOutputStream().write(PUB.getBytes(US_ASCII));
    assertThat(frame(socket)).isEqualTo("OK");
    return socket;
  }

  private static boolean isTaken(String from) throws IOException {
    try (Socket socket = connect(from)) {
      socket.getOutputStream().write(PUB.getBytes(US_ASCII));
      return frame(socket).equals("OK");
    } catch (SocketException e) {
      return false; // rejected, and reset because it had sent something
    }
  }

  /** Sends nothing, because unread data could trigger a reset that discards the response. */
  private static String rejected(String from) throws IOException {
    try (Socket socket = connect(from)) {
      String error = frame(socket);
      assertThat(error).startsWith("E_TOO_MANY_CONNECTIONS ");
      assertThat(socket.getInputStream().read()).as("the end").isEqualTo(-1);
      return error.substring(error.indexOf(' ') + 1);
    }
  }

  private static Socket connect(String from) throws IOException {
    Socket socket = new Socket();
    socket.bind(new InetSocketAddress(InetAddress.getByName(from), 0));
    socket.connect(BROKER.process().tcp());
    socket.setSoTimeout(Await.limitMillis());
    return socket;
  }

  /** The data of the next frame. */
  private static String frame(Socket socket) throws IOException {
    byte[] head = socket.getInputStream().readNBytes(8);
    return new String(socket.getInputStream().readNBytes(head[3] - 4), US_ASCII);
  }

  private static long counter(String name) throws Exception {
    JsonNode counter = counters().path(name);
    assertThat(counter.isNumber()).as(name).isTrue();
    return counter.asLong();
  }

  private static JsonNode counters() {
    try {
      return BROKER.http().get("/stats?format=json").json().path("connections");
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
