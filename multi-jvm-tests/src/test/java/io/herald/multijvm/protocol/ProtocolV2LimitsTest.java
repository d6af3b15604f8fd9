package io.herald.multijvm.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The limits of the protocol follow the flags of the same names (nsq-facts 7). */
@Tag("long")
class ProtocolV2LimitsTest {
  private static final ObjectMapper MAPPER = new ObjectMapper();

  @RegisterExtension
  static final SharedBroker BROKER =
      SharedBroker.with(
          LaunchOptions.defaults()
              .with("--max-channel-consumers", "2")
              .with("--max-rdy-count", "10")
              .with("--max-msg-size", "100")
              .with("--max-body-size", "1000")
              .with("--msg-timeout", "6s")
              .with("--max-msg-timeout", "7s")
              .with("--max-req-timeout", "1s")
              .withHerald("--max-defer-timeout", "1s")
              .with("--max-heartbeat-interval", "5s"));

  @Test
  void identifyReportsTheLimits() throws IOException {
    try (NsqConnection connection = BROKER.connect()) {
      var answer = MAPPER.readTree(connection.identify("{\"feature_negotiation\":true}"));
      assertThat(answer.get("max_rdy_count").asInt()).isEqualTo(10);
      assertThat(answer.get("msg_timeout").asInt()).isEqualTo(6000);
      assertThat(answer.get("max_msg_timeout").asInt()).isEqualTo(7000);
    }
  }

  @Test
  void rangesOfIdentifyFollowTheFlags() throws IOException {
    rejects(CommandBytes.identify("{\"msg_timeout\":7001}"), "E_BAD_BODY");
    rejects(CommandBytes.identify("{\"heartbeat_interval\":5001}"), "E_BAD_BODY");
    rejects(CommandBytes.identify("{\"user_agent\":\"" + "x".repeat(1000) + "\"}"), "E_BAD_BODY");
  }

  @Test
  @HeraldOnly("resets the connection, and the error is often lost")
  void aClientThatIsStillSendingReceivesTheError() throws IOException {
    String topic = BROKER.topic();
    for (int i = 0; i < 10; i++) {
      try (NsqConnection connection = BROKER.connect()) {
        connection.send(CommandBytes.pub(topic, new byte[8 << 20]));
        Expect.fatal(connection, "E_BAD_MESSAGE");
      }
    }
  }

  @Test
  void oneConsumerTooManyCannotSubscribe() throws IOException {
    String topic = BROKER.topic();
    try (NsqConnection first = BROKER.connect();
        NsqConnection second = BROKER.connect();
        NsqConnection third = BROKER.connect()) {
      first.sub(topic, "channel");
      second.sub(topic, "channel");
      third.send(CommandBytes.sub(topic, "channel"));
      Expect.fatal(third, "E_SUB_FAILED");
    }
  }

  @Test
  void aFreedConsumerSlotCanBeReused() throws Exception {
    String topic = BROKER.topic();
    try (NsqConnection first = BROKER.connect()) {
      first.sub(topic, "channel");
      try (NsqConnection second = BROKER.connect()) {
        second.sub(topic, "channel");
      }
      Await.until(
          "one consumer is left",
          () -> BROKER.http().channelStats(topic, "channel"),
          stats -> stats.path("client_count").asInt() == 1);
      try (NsqConnection third = BROKER.connect()) {
        third.sub(topic, "channel");
      }
    }
  }

  @Test
  void theReadyCountIsLimited() throws IOException {
    try (NsqConnection connection = BROKER.connect()) {
      connection.sub(BROKER.topic(), "channel");
      connection.rdy(10);
      Expect.open(connection);
      connection.rdy(11);
      Expect.fatal(connection, "E_INVALID");
    }
  }

  @Test
  void messageAndBatchSizesAreLimited() throws IOException {
    String topic = BROKER.topic();
    List<byte[]> largestBatch = Collections.nCopies(9, new byte[100]);
    try (NsqConnection connection = BROKER.connect()) {
      connection.pub(topic, new byte[100]);
      connection.mpub(topic, largestBatch);
      connection.mpub(topic, Collections.nCopies(199, new byte[1]));
    }
    rejects(CommandBytes.pub(topic, new byte[101]), "E_BAD_MESSAGE");
    rejects(CommandBytes.mpub(topic, List.of(new byte[101])), "E_BAD_MESSAGE");
    rejects(CommandBytes.mpub(topic, Collections.nCopies(10, new byte[100])), "E_BAD_BODY");
    rejects(CommandBytes.mpub(topic, Collections.nCopies(200, new byte[1])), "E_BAD_BODY");
  }

  @Test
  void aPublishDelayBeyondTheMaximumIsInvalid() throws IOException {
    String topic = BROKER.topic();
    try (NsqConnection connection = BROKER.connect()) {
      connection.dpub(topic, Duration.ofSeconds(1), new byte[1]);
    }
    rejects(CommandBytes.dpub(topic, 1001, new byte[1]), "E_INVALID");
  }

  @Test
  void aRequeueDelayIsClampedToTheMaximum() throws IOException {
    String topic = BROKER.topic();
    try (NsqConnection connection = BROKER.connect()) {
      connection.sub(topic, "channel");
      connection.rdy(1);
      connection.pub(topic, "x");
      long start = System.nanoTime();
      connection.req(connection.delivery().id(), Duration.ofHours(1));
      assertThat(connection.delivery().attempt()).isEqualTo(2);
      assertThat(System.nanoTime() - start).isGreaterThan(999_000_000L); // millisecond resolution
    }
  }

  @Test
  void touchNeverKeepsAMessageInFlightLongerThanTheMaximum() throws IOException {
    String topic = BROKER.topic();
    try (NsqConnection connection = BROKER.connect()) {
      connection.sub(topic, "channel");
      connection.rdy(1);
      long start = System.nanoTime();
      connection.pub(topic, "x");
      ReceivedMessage first = connection.delivery();
      Await.until(
          "it is redelivered despite constant touches",
          () -> {
            connection.touch(first.id());
            return connection.poll(Duration.ofMillis(500));
          },
          frame -> frame.isPresent() && frame.get().type() == Frame.MESSAGE);
      assertThat((System.nanoTime() - start) / 1_000_000)
          .as("in flight")
          .isGreaterThanOrEqualTo(6990);
    }
  }

  private static void rejects(byte[] bytes, String code) throws IOException {
    try (NsqConnection connection = BROKER.connect()) {
      connection.send(bytes);
      Expect.fatal(connection, code);
    }
  }
}
