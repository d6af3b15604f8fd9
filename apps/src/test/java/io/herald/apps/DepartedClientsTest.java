package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.Collections;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Clients that close or half-close their sockets while a request waits. */
@Tag("long")
class DepartedClientsTest {
  private static NodeUnderTest node;

  /** Unlike io_uring, NIO reports nothing about a socket that is not being read. */
  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    node = new NodeUnderTest(directory, "--transport=nio");
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 150})
  void aHeldPublisherIsNoticedBehindItsUnreadInput(int kibibytes) throws Exception {
    String topic = "held" + kibibytes;
    String stats = "/stats?format=json&topic=" + topic;
    node.post("/topic/create?topic=" + topic);
    node.post("/topic/config?publish-rate=1&when-limited=wait&topic=" + topic);
    Await.until("the limit applies", () -> node.get(stats).has("publish_limits"));
    try (NsqConnection publisher = node.connection()) {
      publisher.mpub(topic, Collections.nCopies(2000, new byte[1]));
      for (int i = 0; i <= kibibytes; i++) {
        publisher.send(CommandBytes.pub(topic, new byte[1024]));
      }
    }
    Await.until("it is disconnected", () -> node.get(stats).findValues("pub_counts").isEmpty());
    assertThat(node.get(stats).at("/topics/0/message_count").asInt()).isEqualTo(2000);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 500})
  void aClosedLongPollLeavesItsChannel(int pipelined) throws Exception {
    String topic = "closed" + pipelined;
    try (Socket client = send("POST /channel/receive?channel=c&wait=50s&topic=" + topic)) {
      Await.until("it waits", () -> consumers(topic) == 1);
      client.getOutputStream().write(head("GET /ping").repeat(pipelined).getBytes(UTF_8));
    }
    Await.until("it has left", () -> consumers(topic) == 0);
  }

  /** The response also shows that the probes, which precede it, do not corrupt it. */
  @Test
  void aHalfClosedLongPollGetsItsResponse() throws Exception {
    try (Socket client = send("POST /channel/receive?channel=c&wait=50s&topic=half")) {
      client.shutdownOutput();
      assertThat(new String(client.getInputStream().readAllBytes(), UTF_8))
          .startsWith("HTTP/1.1 200 OK\r\n")
          .contains("\"messages\":[]");
    }
  }

  private static int consumers(String topic) throws Exception {
    return node.get("/stats?format=json&topic=" + topic)
        .at("/topics/0/channels/0/client_count")
        .asInt();
  }

  private static String head(String request) {
    return request + " HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n";
  }

  private static Socket send(String request) throws Exception {
    Socket client = new Socket(InetAddress.getLoopbackAddress(), node.running().http().port());
    client.setSoTimeout(Await.limitMillis());
    client.getOutputStream().write(head(request).getBytes(UTF_8));
    return client;
  }
}
