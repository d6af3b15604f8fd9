package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.frame.FrameEncoder;
import io.herald.testkit.Await;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A producer with two brokers keeps the order of a partition key. The test acts as the brokers. */
class KeyOrderTest {
  private static final int KEYS = 40;

  private final List<AutoCloseable> opened = new ArrayList<>();
  private ServerSocket first;
  private ServerSocket second;
  private Producer producer;

  @BeforeEach
  void start() throws IOException {
    first = listen();
    second = listen();
    ClientSettings settings =
        ClientSettings.DEFAULTS.with("close_timeout", "1ms").with("publish_timeout", "5m");
    producer =
        Producer.builder()
            .brokers("127.0.0.1:" + first.getLocalPort(), "127.0.0.1:" + second.getLocalPort())
            .settings(settings)
            .start();
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable each : opened) {
      each.close();
    }
    producer.close();
  }

  @Test
  void anUnconfirmedKeyDoesNotMoveToABrokerThatJoins() throws Exception {
    Socket old = accept(first, 1);
    send("a");
    var unused = accept(second, 2);
    send("b");
    expect(old, "a");
    expect(old, "b");
  }

  @Test
  void newMessagesDoNotOvertakeThoseThatWaitForAReconnect() throws Exception {
    Socket broken = accept(first, 1);
    send("a");
    expect(broken, "a");
    var unused = accept(second, 2);
    broken.close();
    awaitConnections(1);
    send("b");
    Socket again = accept(first, 2);
    expect(again, "a");
    expect(again, "b");
  }

  @Test
  void aRejectedMessageTakesTheLaterOnesToTheOtherBroker() throws Exception {
    Socket rejecting = accept(first, 1);
    send("a");
    expect(rejecting, "a");
    Socket other = accept(second, 2);
    rejecting.getOutputStream().write(FrameEncoder.error("E_PUB_FAILED the disk is full"));
    send("b");
    expect(other, "a");
    expect(other, "b");
  }

  private ServerSocket listen() throws IOException {
    ServerSocket broker = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
    broker.setSoTimeout(Await.limitMillis());
    opened.add(broker);
    return broker;
  }

  /** Responds to IDENTIFY, and waits until the producer has this many connections. */
  private Socket accept(ServerSocket broker, int connections) throws IOException {
    Socket client = broker.accept();
    opened.add(client);
    client.setSoTimeout(Await.limitMillis());
    var unused = body(client);
    client.getOutputStream().write(FrameEncoder.response("{}"));
    awaitConnections(connections);
    return client;
  }

  private void awaitConnections(int count) {
    Await.until("connections", producer::stats, stats -> stats.connections() == count);
  }

  private void send(String round) {
    for (int key = 0; key < KEYS; key++) {
      Publication message = Publication.of("t", (round + key).getBytes(UTF_8));
      var unused = producer.send(message.withPartitionKey("k" + key));
    }
  }

  private static void expect(Socket client, String round) throws IOException {
    for (int key = 0; key < KEYS; key++) {
      assertThat(body(client)).isEqualTo(round + key);
    }
  }

  private static String body(Socket client) throws IOException {
    DataInputStream in = new DataInputStream(client.getInputStream());
    while (in.readByte() != '\n') {
      // Skips the command line.
    }
    return new String(in.readNBytes(in.readInt()), UTF_8);
  }
}
