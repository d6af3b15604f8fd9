package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** SUB, RDY and CLS: states, checks and the ready count (nsq-facts 1.2, 1.4). */
abstract class ProtocolV2SubscribeScenario extends ClientScenario {
  private static final Duration QUIET = Duration.ofMillis(200);
  private static final int COMING_AND_GOING = 12;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "RDY 1\n",
        "FIN 0000000000000000\n",
        "REQ 0000000000000000 0\n",
        "TOUCH 0000000000000000\n",
        "CLS\n",
        "FIN\n",
        "SUB\n",
        "SUB topic\n"
      })
  void commandsThatRequireSubAreInvalidBeforeIt(String line) throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.send(line);
      Expect.fatal(connection, "E_INVALID");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"IDENTIFY\n", "SUB topic channel\n", "SUB\n", "AUTH\n"})
  void setupCommandsAreInvalidAfterSub(String line) throws IOException {
    try (NsqConnection connection = subscribed(broker.idleTopic())) {
      connection.send(line);
      Expect.fatal(connection, "E_INVALID");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"CLS\n", "SUB topic channel\n", "IDENTIFY\n"})
  void someCommandsAreInvalidAfterCls(String line) throws IOException {
    try (NsqConnection connection = subscribed(broker.idleTopic())) {
      connection.cls();
      connection.send(line);
      Expect.fatal(connection, "E_INVALID");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"AUTH surplus\n", "AUTH\n\0\0\0\0", "AUTH\n\0\0\0\6secret"})
  void authErrorsAreCheckedInTheSameOrderAsNsqd(String command) throws IOException {
    String code =
        command.contains("surplus")
            ? "E_INVALID"
            : command.contains("secret") ? "E_AUTH_DISABLED" : "E_BAD_BODY";
    try (NsqConnection connection = broker.connect()) {
      connection.send(command);
      Expect.fatal(connection, code);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "bad$topic, bad$channel, E_BAD_TOPIC",
    "'', channel, E_BAD_TOPIC",
    "topic, bad$channel, E_BAD_CHANNEL",
    "topic, '', E_BAD_CHANNEL",
    "topic, channel#temporary, E_BAD_CHANNEL"
  })
  void badNamesAreRejectedTopicFirst(String topic, String channel, String code) throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.send(CommandBytes.sub(topic, channel));
      Expect.fatal(connection, code);
    }
  }

  @Test
  void subCreatesTopicAndChannel() throws Exception {
    try (NsqConnection connection = subscribed(topic)) {
      JsonNode channel = broker.http().channelStats(topic, "channel");
      assertThat(channel.path("client_count").asInt()).isEqualTo(1);
      assertThat(channel.at("/clients/0/state").asInt()).isEqualTo(3);
      connection.cls();
      boolean isAtLeader = broker.process().equals(broker.leader()); // other nodes do not see CLS
      assertThat(broker.http().channelStats(topic, "channel").at("/clients/0/state").asInt())
          .isEqualTo(isAtLeader ? 4 : 3);
    }
  }

  /**
   * The topic is deleted when its last consumer leaves, and re-created by the next. The invalid
   * command closes connections while their SUB is still in progress.
   */
  @Test
  @Tag("long")
  void consumersMayJoinAnEphemeralTopicWhileItIsBeingDeleted() throws Exception {
    topic = broker.ephemeralTopic();
    int times = broker.nodes().size() == 1 ? 60 : 4; // a cluster takes a second to re-create it
    ExecutorService threads = Executors.newFixedThreadPool(COMING_AND_GOING);
    try {
      List<Future<?>> consumers = new ArrayList<>();
      for (int i = 0; i < COMING_AND_GOING; i++) {
        consumers.add(
            threads.submit(
                () -> {
                  for (int time = 0; time < times; time++) {
                    try (NsqConnection connection = broker.connect()) {
                      connection.readTimeout(Duration.ofSeconds(30));
                      connection.send(CommandBytes.sub(topic, "channel#ephemeral"));
                      connection.send(CommandBytes.pub(topic, new byte[] {'x'}));
                      connection.send("NONSENSE\n");
                      connection.shutdownOutput();
                      while (true) {
                        connection.read();
                      }
                    } catch (EOFException | SocketException end) {
                      // The broker has responded and closed the connection.
                    }
                  }
                  return null;
                }));
      }
      for (Future<?> consumer : consumers) {
        consumer.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"RDY 2501\n", "RDY -1\n", "RDY x\n", "RDY 1.0\n", "RDY +1\n", "RDY 99999999999\n"})
  void aReadyCountOutOfRangeIsInvalid(String line) throws IOException {
    try (NsqConnection connection = subscribed(broker.idleTopic())) {
      connection.send(line);
      Expect.fatal(connection, "E_INVALID");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"RDY 0\n", "RDY 2500\n", "RDY 007\n", "RDY\n", "RDY 1 surplus\n"})
  void aReadyCountInRangeHasNoResponse(String line) throws IOException {
    try (NsqConnection connection = subscribed(broker.idleTopic())) {
      connection.send(line);
      Expect.open(connection);
    }
  }

  @Test
  void beforeTheFirstRdyNothingIsDelivered() throws IOException {
    try (NsqConnection connection = subscribed(topic)) {
      connection.pub(topic, "x");
      assertThat(connection.delivery(QUIET)).isEmpty();
      connection.send("RDY\n");
      connection.delivery();
    }
  }

  @Test
  void theReadyCountLimitsMessagesInFlight() throws IOException {
    try (NsqConnection connection = subscribed(topic)) {
      connection.mpub(topic, List.of(new byte[] {1}, new byte[] {2}, new byte[] {3}));
      connection.rdy(2);
      ReceivedMessage first = connection.delivery();
      ReceivedMessage second = connection.delivery();
      assertThat(connection.delivery(QUIET)).as("a third while two are in flight").isEmpty();

      connection.fin(first.id());
      ReceivedMessage third = connection.delivery();
      connection.fin(second.id());
      connection.fin(third.id());
      Expect.open(connection);
    }
  }

  @Test
  void readyZeroStopsTheFlow() throws Exception {
    try (NsqConnection connection = subscribed(topic)) {
      connection.rdy(5);
      connection.pub(topic, "first");
      connection.fin(connection.delivery().id());
      connection.rdy(0);
      awaitChannel("channel", "/clients/0/ready_count", 0);
      connection.pub(topic, "second");
      assertThat(connection.delivery(QUIET)).isEmpty();
      connection.rdy(1);
      assertThat(connection.delivery().text()).isEqualTo("second");
    }
  }

  @Test
  void aMessageIsInFlightToOneConsumerOfTheChannel() throws IOException {
    try (NsqConnection one = subscribed(topic);
        NsqConnection other = subscribed(topic)) {
      one.rdy(10);
      other.rdy(10);
      one.pub(topic, "x");
      Await.until(
          "one of them has it",
          () -> one.delivery(QUIET).isPresent() || other.delivery(QUIET).isPresent());

      assertThat(one.delivery(QUIET)).isEmpty();
      assertThat(other.delivery(QUIET)).isEmpty();
    }
  }

  @Test
  void aMessageArrivesLongBeforeAHighReadyCountIsFilled() throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.identify("{\"output_buffer_size\":65536}");
      connection.sub(topic, "channel");
      connection.rdy(2500);
      connection.pub(topic, "alone");
      assertThat(connection.delivery().text()).isEqualTo("alone");
    }
  }

  @Test
  @HeraldOnly("keeps it in the buffer until the output timeout that the client asked for")
  void aLongOutputTimeoutDoesNotDelayASingleMessage() throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.identify("{\"output_buffer_size\":65536,\"output_buffer_timeout\":30000}");
      connection.sub(topic, "channel");
      connection.rdy(2500);
      connection.pub(topic, "alone");
      assertThat(connection.delivery(Duration.ofSeconds(25))).isPresent();
    }
  }

  @Test
  void afterClsInFlightMessagesMayBeFinishedAndNoMoreArrive() throws Exception {
    try (NsqConnection connection = subscribed(topic)) {
      connection.rdy(3);
      connection.mpub(topic, List.of(new byte[] {1}, new byte[] {2}, new byte[] {3}));
      ReceivedMessage finished = connection.delivery();
      ReceivedMessage requeued = connection.delivery();
      ReceivedMessage touched = connection.delivery();
      connection.cls();
      connection.send("RDY 5\n");
      connection.send("RDY nonsense\n");
      connection.pub(topic, "new");
      connection.touch(touched.id());
      connection.fin(finished.id());
      connection.req(requeued.id(), Duration.ZERO);
      assertThat(connection.delivery(QUIET)).isEmpty();
      Expect.open(connection);

      JsonNode channel = awaitChannel("channel", "/depth", 2);
      assertThat(channel.path("in_flight_count").asInt()).isEqualTo(1);
    }
  }

  @Test
  void aSubscribedConnectionMayPublish() throws IOException {
    try (NsqConnection connection = subscribed(topic)) {
      connection.rdy(1);
      connection.pub(topic, "to myself".getBytes(UTF_8));
      assertThat(connection.delivery().text()).isEqualTo("to myself");
    }
  }

  private NsqConnection subscribed(String topic) throws IOException {
    NsqConnection connection = broker.connect();
    connection.sub(topic, "channel");
    return connection;
  }
}
