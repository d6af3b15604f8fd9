package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.HttpServer;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.PartitionUnavailable;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.message.DedupKey;
import io.herald.testkit.Await;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a producer with two brokers, one of which rejects a message. */
class RejectedPublishTest {
  record Publish(int broker, String command) {}

  private final List<Publish> publishes = new CopyOnWriteArrayList<>();

  /** Returns where a message is sent after the first broker responds with this error. */
  List<Publish> publishesAfter(String error) throws Exception {
    return publishesAfter(command -> error);
  }

  private List<Publish> publishesAfter(UnaryOperator<String> error) throws Exception {
    return publishes(1, error, Producer::to);
  }

  /** Sends messages to two brokers, one after the other. */
  private List<Publish> publishes(
      int messages, UnaryOperator<String> error, Function<String[], Producer> producers)
      throws Exception {
    List<ServerSocket> brokers = new ArrayList<>();
    for (int index = 0; index < 2; index++) {
      ServerSocket broker = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
      int number = index;
      brokers.add(broker);
      new Thread(() -> serve(broker, number, error)).start();
    }
    String[] addresses =
        brokers.stream().map(broker -> "127.0.0.1:" + broker.getLocalPort()).toArray(String[]::new);
    try (Producer producer = producers.apply(addresses)) {
      Await.until("both are there", producer::stats, stats -> stats.connections() == 2);
      for (int n = 0; n < messages; n++) {
        producer.send("t", "hello".getBytes(UTF_8)).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
    } finally {
      for (ServerSocket broker : brokers) {
        broker.close();
      }
    }
    return publishes;
  }

  private void serve(ServerSocket broker, int number, UnaryOperator<String> error) {
    while (!broker.isClosed()) {
      try (Socket client = broker.accept()) {
        serve(client, number, error);
      } catch (IOException ended) {
        // Closed by the producer or the test.
      }
    }
  }

  /** Responds to IDENTIFY, and fails the very first publish with the error unless it is empty. */
  @SuppressWarnings("deprecation") // readLine: the commands are ASCII
  private void serve(Socket client, int number, UnaryOperator<String> error) throws IOException {
    DataInputStream in = new DataInputStream(client.getInputStream());
    in.readInt(); // the protocol's version
    while (true) {
      String command = in.readLine();
      in.readNBytes(in.readInt());
      if (command.startsWith("IDENTIFY")) {
        client.getOutputStream().write(FrameEncoder.response("{}"));
        continue;
      }
      publishes.add(new Publish(number, command));
      String rejection = error.apply(command);
      if (publishes.size() == 1 && !rejection.isEmpty()) {
        client.getOutputStream().write(FrameEncoder.error(rejection));
        return;
      }
      client.getOutputStream().write(FrameEncoder.response("OK"));
    }
  }

  @Test
  void nsqdGetsADelayForADueTimeAndNothingThatItWouldIgnore() throws Exception {
    try (ServerSocket nsqd = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
        Producer producer = Producer.to("127.0.0.1:" + nsqd.getLocalPort())) {
      new Thread(() -> serve(nsqd, 0, command -> "")).start();
      Publication message = Publication.of("t", "hello".getBytes(UTF_8));
      assertThat(catchThrowable(() -> producer.publish(message.replacing("k"))))
          .hasMessageContaining("cannot replace or cancel");
      assertThat(catchThrowable(() -> producer.cancel("t", "k")))
          .isInstanceOf(BrokerRejectedException.class);
      producer.publish(message.at(Instant.now().plusSeconds(3000)));
      assertThat(producer.stats().pendingBytes()).isZero();
    }
    assertThat(publishes).hasSize(1);
    assertThat(publishes.get(0).command()).matches("DPUB t [23]\\d{6} once=\\S+");
  }

  /** Only this broker knows the key, unless the brokers share a store. */
  @Test
  void aPossiblyStoredMessageIsRetriedOnTheSameBrokerWithTheSameKey() throws Exception {
    List<Publish> sent = publishesAfter("E_PUB_FAILED " + ErrorCode.OUTCOME_UNKNOWN + ": it broke");
    assertThat(sent).hasSize(2);
    assertThat(sent.get(0).command()).startsWith("PUB t once=herald.auto.");
    assertThat(sent.get(1)).isEqualTo(sent.get(0));
  }

  @Test
  void aMessageRejectedByItsPartitionGetsAKeyForAnotherPartition() throws Exception {
    List<Publish> sent =
        publishesAfter(first -> "E_PUB_FAILED " + new PartitionUnavailable(partition(first), 2));
    assertThat(sent).hasSize(2);
    assertThat(partition(sent.get(1).command())).isEqualTo(1 - partition(sent.get(0).command()));
  }

  /** The message's key determines its partition, and its assigned broker may change. */
  @Test
  void aThreadWaitingForItsPartitionDoesNotReadOtherResponses() throws Exception {
    List<ServerSocket> brokers = new ArrayList<>();
    for (int number = 0; number < 2; number++) {
      ServerSocket broker = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
      int index = number;
      brokers.add(broker);
      String rejection =
          "E_PUB_FAILED " + new PartitionUnavailable(DedupKey.of("k").partition(2), 2);
      new Thread(() -> serve(broker, index, command -> rejection)).start();
    }
    String[] addresses =
        brokers.stream().map(broker -> "127.0.0.1:" + broker.getLocalPort()).toArray(String[]::new);
    try (Producer producer = Producer.to(addresses)) {
      Await.until("both are there", producer::stats, stats -> stats.connections() == 2);
      Publication keyed = Publication.of("t", "hello".getBytes(UTF_8)).withDedupKey("k");
      var first = producer.send(keyed);
      Await.until("it was rejected", producer::stats, stats -> stats.connections() == 1);
      Await.until("both are there", producer::stats, stats -> stats.connections() == 2);
      List<CompletableFuture<Void>> published = new ArrayList<>();
      for (int thread = 0; thread < 2; thread++) {
        published.add(
            CompletableFuture.runAsync(
                () -> publish(producer, keyed), task -> new Thread(task).start()));
      }
      first.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      for (CompletableFuture<Void> each : published) {
        each.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
    } finally {
      for (ServerSocket broker : brokers) {
        broker.close();
      }
    }
  }

  /**
   * First publishes another message to each broker, so that this thread reads the following
   * responses.
   */
  private static void publish(Producer producer, Publication message) {
    try {
      for (int n = 0; n < 10; n++) {
        producer.publish("t", "hello".getBytes(UTF_8));
      }
      producer.publish(message);
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** The partition (of two) that the deduplication key maps to. */
  private static int partition(String command) {
    assertThat(command).startsWith("PUB t once=");
    return DedupKey.of(command.substring("PUB t once=".length())).partition(2);
  }

  @ParameterizedTest
  @CsvSource({
    "E_BAD_MESSAGE PUB message too big 5 > 4, true",
    "E_INVALID DPUB timeout 9 out of range 0-8, true",
    "E_UNAUTHORIZED AUTH failed for PUB, false"
  })
  void onlyAnErrorAboutTheMessageIsPermanent(String error, boolean isPermanent) {
    Throwable failure = catchThrowable(() -> publishesAfter(error)).getCause();

    assertThat(failure).hasMessage(error);
    assertThat(BrokerRejectedException.isPermanent(failure)).isEqualTo(isPermanent);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "E_PUB_FAILED topic t is full",
        "E_INVALID cannot PUB in current state (TLS required)",
        "E_AUTH_FIRST AUTH required before PUB",
        "E_AUTH_FAILED AUTH failed",
        "E_BAD_MESSAGE PUB failed to read message body",
        "E_UNHEARD_OF"
      })
  void anUnstoredMessageGoesToAnotherBroker(String error) throws Exception {
    List<Publish> sent = publishesAfter(error);
    assertThat(sent).extracting(Publish::broker).containsExactlyInAnyOrder(0, 1);
  }

  @Test
  void theDiscoveredBrokerThatHostsTheTopicIsPreferred() throws Exception {
    HttpServer lookup =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    try {
      List<Publish> sent =
          publishes(
              10,
              command -> "",
              addresses -> {
                answer(lookup, addresses);
                return Producer.builder()
                    .lookup("127.0.0.1:" + lookup.getAddress().getPort())
                    .start();
              });
      assertThat(sent).extracting(Publish::broker).containsOnly(1).hasSize(10);
    } finally {
      lookup.stop(0);
    }
  }

  /** Only the second broker has the topic; it is tombstoned on the first. */
  private static void answer(HttpServer lookup, String[] addresses) {
    String broker =
        "{\"broadcast_address\":\"127.0.0.1\",\"tcp_port\":%s,"
            + "\"topics\":[\"t\"],\"tombstones\":[%s]}";
    String nodes =
        "{\"producers\":[%s,%s]}"
            .formatted(
                broker.formatted(addresses[0].split(":", 2)[1], true),
                broker.formatted(addresses[1].split(":", 2)[1], false));
    lookup.createContext(
        "/nodes",
        exchange -> {
          exchange.sendResponseHeaders(200, nodes.length());
          exchange.getResponseBody().write(nodes.getBytes(UTF_8));
          exchange.close();
        });
    lookup.start();
  }
}
