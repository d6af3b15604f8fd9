package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.testkit.Await;
import io.herald.testkit.BrokerRejectedException;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests when FIN, REQ and TOUCH are allowed, and their errors (nsq-facts 1.2, 2). */
abstract class ProtocolV2FinishScenario extends ClientScenario {
  private static final String UNKNOWN = "0123456789abcdef";

  private final Duration timeout = Await.shortTimeout();
  private final String shortTimeout = "{\"msg_timeout\":" + timeout.toMillis() + "}";

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FIN\n",
        "REQ\n",
        "REQ " + UNKNOWN + "\n",
        "TOUCH\n",
        "FIN \n",
        "FIN 0123456789abcde\n",
        "FIN 0123456789abcdef0\n",
        "REQ 0123456789abcde 0\n",
        "TOUCH 0123456789abcdef0\n",
        "REQ " + UNKNOWN + " -1\n",
        "REQ " + UNKNOWN + " soon\n",
        "REQ " + UNKNOWN + " 1.5\n"
      })
  void malformedCommandsAreInvalidAndCloseTheConnection(String line) throws IOException {
    try (NsqConnection connection = subscribed(broker.idleTopic(), "{}")) {
      connection.send(line);
      Expect.fatal(connection, "E_INVALID");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "FIN " + UNKNOWN + ", E_FIN_FAILED",
    "REQ " + UNKNOWN + " 0, E_REQ_FAILED",
    "REQ " + UNKNOWN + " 1000, E_REQ_FAILED",
    "TOUCH " + UNKNOWN + ", E_TOUCH_FAILED",
    "FIN zzzzzzzzzzzzzzzz, E_FIN_FAILED",
    "FIN ffffffffffffffff, E_FIN_FAILED",
    "REQ ZZZZZZZZ-------- 0, E_REQ_FAILED",
    "TOUCH ffffffffffffffff, E_TOUCH_FAILED"
  })
  void anIdThatIsNotInFlightFailsAndTheConnectionStaysOpen(String line, String code)
      throws IOException {
    try (NsqConnection connection = subscribed(broker.idleTopic(), "{}")) {
      connection.send(line + "\n");
      Expect.nonFatal(connection, code);
    }
  }

  @ParameterizedTest
  @CsvSource({"FIN %s, E_FIN_FAILED", "REQ %s 0, E_REQ_FAILED", "TOUCH %s, E_TOUCH_FAILED"})
  void aMessageInFlightToAnotherClientFails(String line, String code) throws IOException {
    try (NsqConnection consumer = subscribed(topic, "{}");
        NsqConnection other = subscribed(topic, "{}")) {
      consumer.rdy(1);
      consumer.pub(topic, "mine");
      ReceivedMessage mine = consumer.delivery();

      UnaryOperator<String> withId = text -> text.replace("%s", mine.id());
      other.send(withId.apply(line) + "\n");
      Expect.nonFatal(other, code);
      consumer.fin(mine.id());
      Expect.open(consumer);
    }
  }

  @Test
  void aMessageMayBeFinishedOnlyOnce() throws Exception {
    try (NsqConnection connection = subscribed(topic, "{}")) {
      connection.rdy(1);
      connection.pub(topic, "x");
      String id = connection.delivery().id();
      connection.fin(id);
      connection.fin(id);
      Expect.nonFatal(connection, "E_FIN_FAILED");
      connection.touch(id);
      Expect.nonFatal(connection, "E_TOUCH_FAILED");

      JsonNode client = awaitChannel("channel", "/clients/0/finish_count", 1).at("/clients/0");
      assertThat(client.path("in_flight_count").asInt()).isZero();
    }
  }

  @Test
  void aRequeuedMessageIsRedeliveredWithTheNextAttempt() throws Exception {
    try (NsqConnection connection = subscribed(topic, "{}")) {
      connection.rdy(1);
      connection.pub(topic, "again");
      ReceivedMessage first = connection.delivery();
      connection.req(first.id(), Duration.ZERO);
      ReceivedMessage second = connection.delivery();

      assertThat(second.id()).isEqualTo(first.id());
      assertThat(second.timestamp()).isEqualTo(first.timestamp());
      assertThat(second.text()).isEqualTo("again");
      assertThat(second.attempt()).isEqualTo(2);
      JsonNode channel = broker.http().channelStats(topic, "channel");
      assertThat(channel.path("requeue_count").asInt()).isEqualTo(1);
      assertThat(channel.path("timeout_count").asInt()).isZero();
      assertThat(channel.at("/clients/0/requeue_count").asInt()).isEqualTo(1);
    }
  }

  @Test
  void aRequeuedMessageGoesToTheBackOfTheQueue() throws Exception {
    try (NsqConnection connection = subscribed(topic, "{}")) {
      for (String each : List.of("A", "B", "C", "D", "E")) {
        connection.pub(topic, each);
      }
      connection.rdy(1);
      StringBuilder delivered = new StringBuilder();
      for (int i = 0; i < 12; i++) {
        ReceivedMessage message = connection.delivery();
        delivered.append(message.text()).append(message.attempt()).append(' ');
        connection.req(message.id(), Duration.ZERO);
      }
      assertThat(delivered).hasToString("A1 B1 C1 D1 E1 A2 B2 C2 D2 E2 A3 B3 ");
    }
  }

  @Test
  void aMessageRequeuedWithADelayIsDeferred() throws Exception {
    try (NsqConnection connection = subscribed(topic, "{}")) {
      connection.rdy(1);
      connection.pub(topic, "later");
      ReceivedMessage first = connection.delivery();
      broker.http().channelStats(topic, "channel"); // a node's first HTTP request is slow
      long start = System.nanoTime();
      Duration delay = Await.shortTimeout();
      connection.req(first.id(), delay);
      Expect.open(connection);
      JsonNode channel = awaitChannel("channel", "/requeue_count", 1);
      if (millisSince(start) < delay.toMillis() - 1) { // a busy cluster may respond later
        assertThat(channel.path("deferred_count").asInt()).isEqualTo(1);
        assertThat(channel.path("in_flight_count").asInt()).isZero();
      }

      ReceivedMessage second = connection.delivery();
      // The node counts whole milliseconds.
      assertThat(millisSince(start)).isGreaterThanOrEqualTo(delay.toMillis() - 1);
      assertThat(second.attempt()).isEqualTo(2);
    }
  }

  @Test
  void aRequeueDelayBeyondTheMaximumIsClamped() throws Exception {
    try (NsqConnection connection = subscribed(topic, "{}")) {
      connection.rdy(1);
      connection.pub(topic, "much later");
      connection.send("REQ " + connection.delivery().id() + " 9999999999\n");
      Expect.open(connection);
      awaitChannel("channel", "/deferred_count", 1);
    }
  }

  @Test
  void aMessageThatTimesOutIsRedeliveredAndCannotBeFinishedLate() throws Exception {
    try (NsqConnection connection = subscribed(topic, shortTimeout)) {
      connection.rdy(1);
      long start = System.nanoTime();
      connection.pub(topic, "x");
      ReceivedMessage first = connection.delivery();
      ReceivedMessage second = connection.delivery();
      connection.rdy(0);
      assertThat(millisSince(start)).isGreaterThanOrEqualTo(timeout.toMillis() - 10);
      assertThat(second.id()).isEqualTo(first.id());
      assertThat(second.attempt()).isEqualTo(2);
      JsonNode channel =
          Await.until(
              "it has timed out again",
              () -> broker.http().channelStats(topic, "channel"),
              stats ->
                  stats.path("timeout_count").asInt() >= 2 && stats.path("depth").asInt() == 1);
      assertThat(channel.path("requeue_count").asInt()).isZero();
      connection.fin(second.id());
      Expect.nonFatal(connection, "E_FIN_FAILED");
    }
  }

  @Test
  @Tag("long")
  void touchRenewsTheDeadline() throws Exception {
    // On a busy machine, the message may time out before the TOUCH arrives.
    Await.until(
        "a message is in flight for a whole timeout after its TOUCH",
        this::millisInFlightAfterTouch,
        inFlight -> inFlight >= timeout.toMillis() - 10);
  }

  private long millisInFlightAfterTouch() throws IOException {
    String fresh = broker.topic();
    try (NsqConnection connection = subscribed(fresh, shortTimeout)) {
      connection.rdy(1);
      connection.pub(fresh, "x");
      String id = connection.delivery().id();
      Await.pass(timeout.dividedBy(2));
      long touched = System.nanoTime();
      connection.touch(id);
      try {
        assertThat(connection.delivery().attempt()).isEqualTo(2);
      } catch (BrokerRejectedException notInFlight) {
        return 0;
      }
      return millisSince(touched);
    }
  }

  @Test
  @HeraldOnly("leaves them to their timeout")
  void aClosedConsumersMessagesAreRedeliveredImmediately() throws Exception {
    try (NsqConnection other = subscribed(topic, "{}")) {
      ReceivedMessage inFlight;
      try (NsqConnection consumer = subscribed(topic, "{}")) {
        consumer.rdy(1);
        consumer.pub(topic, "x");
        inFlight = consumer.delivery();
        other.rdy(1);
      }
      ReceivedMessage again =
          other.delivery(Duration.ofSeconds(30)).orElseThrow(); // the timeout is 60 s
      assertThat(again.id()).isEqualTo(inFlight.id());
      assertThat(again.attempt()).isEqualTo(2);
    }
  }

  private static long millisSince(long start) {
    return (System.nanoTime() - start) / 1_000_000;
  }

  private NsqConnection subscribed(String topic, String identify) throws IOException {
    NsqConnection connection = broker.connect();
    connection.identify(identify);
    connection.sub(topic, "channel");
    return connection;
  }
}
