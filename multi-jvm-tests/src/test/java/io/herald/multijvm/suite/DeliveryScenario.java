package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests how topics and channels deliver messages (nsq-facts 2). */
abstract class DeliveryScenario extends ClientScenario {
  private static final Duration QUIET = Duration.ofMillis(250);

  @Test
  void eachChannelGetsACopyWithTheSameIdAndTime() throws IOException {
    try (NsqConnection one = consumer(topic, "one");
        NsqConnection two = consumer(topic, "two")) {
      one.pub(topic, "x");
      ReceivedMessage first = one.delivery();
      ReceivedMessage second = two.delivery();
      assertThat(second.id()).isEqualTo(first.id());
      assertThat(second.timestamp()).isEqualTo(first.timestamp());
      one.fin(first.id());
      two.req(second.id(), Duration.ZERO);
      assertThat(two.delivery().attempt()).as("channels count apart").isEqualTo(2);
    }
  }

  @Test
  void aBusyConsumerOnTheLeaderLeavesTheBacklogToOthers() throws Exception {
    try (NsqConnection near = NsqConnection.open(broker.leader().tcp())) {
      near.mpub(topic, nCopies(100, new byte[] {1}));
      near.sub(topic, "channel");
      near.rdy(1);
      near.delivery();
      try (NsqConnection far = consumer(topic, "channel")) {
        for (int n = 0; n < 99; n++) {
          assertThat(far.delivery().attempt()).isEqualTo(1);
        }
      }
    }
  }

  @Test
  void readyConsumersTakeTurnsWhicheverNodeTheyUse() throws Exception {
    try (NsqConnection near = NsqConnection.open(broker.leader().tcp());
        NsqConnection far = consumer(topic, "channel")) {
      near.sub(topic, "channel");
      near.rdy(100);
      awaitReadyCounts("100", "100");
      near.pub(topic, "one");
      near.pub(topic, "two");
      assertThat(List.of(near.delivery().text(), far.delivery().text()))
          .containsExactlyInAnyOrder("one", "two");
    }
  }

  @Test
  void anEphemeralTopicCanBeUsedAgainJustAfterItsLastConsumerHasLeft() throws Exception {
    topic = broker.ephemeralTopic();
    for (int round = 0; round < 7; round++) {
      BrokerProcess node = broker.nodes().get(round % broker.nodes().size());
      try (NsqConnection connection = NsqConnection.open(node.tcp())) {
        if (round % 5 == 4) {
          connection.pub(topic, "x");
        }
        connection.sub(topic, "channel#ephemeral");
      }
    }
  }

  @Test
  void aTopicWithoutChannelsKeepsItsMessagesForTheFirst() throws Exception {
    try (NsqConnection producer = broker.connect()) {
      producer.pub(topic, "early");
      assertThat(broker.http().topicStats(topic).path("depth").asInt()).isEqualTo(1);
      try (NsqConnection first = consumer(topic, "first")) {
        assertThat(first.delivery().text()).isEqualTo("early");
        try (NsqConnection second = consumer(topic, "second")) {
          producer.pub(topic, "late");
          assertThat(second.delivery().text()).isEqualTo("late");
          assertThat(first.delivery().text()).isEqualTo("late");
        }
      }
    }
  }

  @Test
  void aChannelCreatedOverHttpGetsCopiesFromThenOn() throws Exception {
    HttpProbe http = broker.http();
    http.post("/topic/create?topic=" + topic);
    http.post("/channel/create?topic=" + topic + "&channel=archive");
    http.post("/pub?topic=" + topic, "kept");
    awaitChannel("archive", "/depth", 1);
    try (NsqConnection consumer = consumer(topic, "archive")) {
      assertThat(consumer.delivery().text()).isEqualTo("kept");
    }
  }

  @Test
  void aPausedChannelKeepsItsMessagesAndItsConsumersMayFinish() throws Exception {
    try (NsqConnection paused = consumer(topic, "paused");
        NsqConnection other = consumer(topic, "other")) {
      paused.pub(topic, "before");
      ReceivedMessage before = paused.delivery();
      act("/channel/pause", topic, "paused");
      paused.pub(topic, "during");
      assertThat(other.delivery().text()).isEqualTo("before");
      assertThat(other.delivery().text()).isEqualTo("during");
      assertThat(paused.delivery(QUIET)).isEmpty();
      paused.fin(before.id());
      Expect.open(paused);
      JsonNode stats = awaitChannel("paused", "/in_flight_count", 0);
      assertThat(stats.path("paused").asBoolean()).isTrue();
      assertThat(stats.path("depth").asInt()).isEqualTo(1);

      act("/channel/unpause", topic, "paused");
      assertThat(paused.delivery().text()).isEqualTo("during");
    }
  }

  @Test
  void aPausedTopicHoldsItsMessagesForAllChannelsThatExistOnResume() throws Exception {
    try (NsqConnection first = consumer(topic, "first")) {
      post("/topic/pause?topic=" + topic);
      first.pub(topic, "held");
      assertThat(first.delivery(QUIET)).isEmpty();
      JsonNode stats = broker.http().topicStats(topic);
      assertThat(stats.path("paused").asBoolean()).isTrue();
      assertThat(stats.path("depth").asInt()).isEqualTo(1);
      assertThat(stats.at("/channels/0/depth").asInt()).isZero();

      try (NsqConnection joined = consumer(topic, "joined")) {
        post("/topic/unpause?topic=" + topic);
        assertThat(first.delivery().text()).isEqualTo("held");
        assertThat(joined.delivery().text()).isEqualTo("held");
      }
    }
  }

  @Test
  void anEphemeralChannelIsDeletedWithItsLastClient() throws Exception {
    try (NsqConnection lasting = consumer(topic, "lasting")) {
      try (NsqConnection one = consumer(topic, "gone#ephemeral")) {
        try (NsqConnection two = consumer(topic, "gone#ephemeral")) {
          two.pub(topic, "x");
        }
        awaitChannel("gone#ephemeral", "/client_count", 1);
        Expect.open(one);
      }
      Await.until(
          "the channel is gone",
          () -> broker.http().channelStats(topic, "gone#ephemeral"),
          JsonNode::isMissingNode);
      assertThat(lasting.delivery().text()).isEqualTo("x");
    }
    assertThat(broker.http().channelStats(topic, "lasting").isMissingNode()).isFalse();
  }

  @Test
  void anEphemeralTopicIsDeletedWithItsLastChannel() throws Exception {
    topic = broker.ephemeralTopic();
    try (NsqConnection consumer = consumer(topic, "channel#ephemeral")) {
      consumer.pub(topic, "x");
      assertThat(consumer.delivery().text()).isEqualTo("x");
    }
    Await.until(
        "the topic is gone", () -> broker.http().topicStats(topic), JsonNode::isMissingNode);
  }

  @Test
  void anEphemeralTopicThatNeverHadAChannelStays() throws Exception {
    topic = broker.ephemeralTopic();
    try (NsqConnection producer = broker.connect()) {
      producer.pub(topic, "waits");
    }
    try (NsqConnection consumer = consumer(topic, "channel")) {
      assertThat(consumer.delivery().text()).isEqualTo("waits");
    }
  }

  @Test
  void emptyingAChannelDropsWhatIsQueuedInFlightAndDeferred() throws Exception {
    try (NsqConnection consumer = consumer(topic, "channel")) {
      consumer.rdy(1);
      awaitChannel("channel", "/clients/0/ready_count", 1);
      consumer.dpub(topic, Duration.ofMinutes(10), new byte[] {1});
      awaitChannel("channel", "/deferred_count", 1);
      consumer.pub(topic, "in flight");
      ReceivedMessage inFlight = consumer.delivery();
      consumer.pub(topic, "queued");
      awaitChannel("channel", "/depth", 1);
      act("/channel/empty", topic, "channel");

      JsonNode stats = broker.http().channelStats(topic, "channel");
      for (String count : List.of("depth", "in_flight_count", "deferred_count")) {
        assertThat(stats.path(count).asInt()).as(count).isZero();
      }
      assertThat(stats.path("client_count").asInt()).isEqualTo(1);
      consumer.fin(inFlight.id());
      Expect.nonFatal(consumer, "E_FIN_FAILED");
      consumer.pub(topic, "after");
      assertThat(consumer.delivery().text()).isEqualTo("after");
    }
  }

  @Test
  void emptyingATopicDropsWhatNoChannelHasYet() throws Exception {
    try (NsqConnection producer = broker.connect()) {
      producer.pub(topic, "dropped");
      post("/topic/empty?topic=" + topic);
      assertThat(broker.http().topicStats(topic).path("depth").asInt()).isZero();
      producer.pub(topic, "kept");
    }
    try (NsqConnection consumer = consumer(topic, "channel")) {
      assertThat(consumer.delivery().text()).isEqualTo("kept");
    }
  }

  @Test
  void emptyingAPausedTopicLeavesTheBacklogsOfItsChannels() throws Exception {
    post("/topic/create?topic=" + topic);
    act("/channel/create", topic, "channel");
    broker.http().post("/pub?topic=" + topic, "before");
    awaitChannel("channel", "/depth", 1);
    post("/topic/pause?topic=" + topic);
    broker.http().post("/pub?topic=" + topic, "held");
    post("/topic/empty?topic=" + topic);
    post("/topic/unpause?topic=" + topic);
    broker.http().post("/pub?topic=" + topic, "after");
    awaitChannel("channel", "/depth", 2);
    try (NsqConnection consumer = consumer(topic, "channel")) {
      consumer.rdy(3);
      assertThat(List.of(consumer.delivery().text(), consumer.delivery().text()))
          .containsExactlyInAnyOrder("before", "after");
    }
  }

  @Test
  @HeraldOnly("leaves the channels as they are")
  void emptyingATopicEmptiesItsChannelsOnRequest() throws Exception {
    HttpProbe http = broker.http();
    http.post("/topic/create?topic=" + topic);
    http.post("/channel/create?topic=" + topic + "&channel=channel");
    http.post("/pub?topic=" + topic, "x");
    awaitChannel("channel", "/depth", 1);
    post("/topic/empty?channels=true&topic=" + topic);
    awaitChannel("channel", "/depth", 0);
  }

  @Test
  void deletingAChannelClosesItsConsumersWithoutAFrame() throws Exception {
    try (NsqConnection deleted = consumer(topic, "deleted");
        NsqConnection other = consumer(topic, "other")) {
      act("/channel/delete", topic, "deleted");
      Expect.closed(deleted);
      assertThat(broker.http().channelStats(topic, "deleted").isMissingNode()).isTrue();
      other.pub(topic, "x");
      assertThat(other.delivery().text()).isEqualTo("x");
    }
  }

  @Test
  void deletingATopicClosesConsumersAndProducersMayCreateItAgain() throws Exception {
    try (NsqConnection consumer = consumer(topic, "channel");
        NsqConnection producer = broker.connect()) {
      producer.pub(topic, "old");
      assertThat(consumer.delivery().text()).isEqualTo("old");
      post("/topic/delete?topic=" + topic);
      Expect.closed(consumer);
      assertThat(broker.http().topicStats(topic).isMissingNode()).isTrue();

      producer.pub(topic, "new");
      try (NsqConnection again = consumer(topic, "channel")) {
        assertThat(again.delivery().text()).isEqualTo("new");
        assertThat(again.delivery(QUIET)).isEmpty();
      }
    }
  }

  @Test
  void attemptsAreCounted() throws IOException {
    try (NsqConnection consumer = consumer(topic, "channel")) {
      consumer.pub(topic, "x");
      for (int attempt = 1; attempt <= 20; attempt++) {
        ReceivedMessage delivery = consumer.delivery();
        assertThat(delivery.attempt()).isEqualTo(attempt);
        consumer.req(delivery.id(), Duration.ofMillis(attempt % 3));
      }
    }
  }

  @Test
  void aDeferredMessageOvertakesOneThatIsDueLater() throws Exception {
    try (NsqConnection consumer = consumer(topic, "channel")) {
      consumer.dpub(topic, Duration.ofMinutes(10), "later".getBytes(UTF_8));
      consumer.dpub(topic, Duration.ofMillis(250), "sooner".getBytes(UTF_8));
      assertThat(consumer.delivery().text()).isEqualTo("sooner");
    }
  }

  @Test
  void aSamplingConsumerGetsAboutItsShare() throws Exception {
    try (NsqConnection sampling = broker.connect()) {
      sampling.identify("{\"sample_rate\":19}");
      sampling.sub(topic, "channel");
      sampling.rdy(2500);
      sampling.mpub(topic, nCopies(2000, new byte[] {1}));
      for (int n = 0; n < 270; n++) {
        sampling.delivery();
      }
      assertThat(270 + drain(sampling)).as("19 or 20 % of 2000, within 6 sigma").isLessThan(510);
    }
  }

  @Test
  @HeraldOnly("drops what a sampling consumer does not take")
  void messagesThatOneConsumerDoesNotSampleGoToTheOthers() throws Exception {
    try (NsqConnection sampling = broker.connect();
        NsqConnection other = consumer(topic, "channel")) {
      sampling.identify("{\"sample_rate\":19}");
      sampling.sub(topic, "channel");
      sampling.rdy(2500);
      other.rdy(2500);
      awaitReadyCounts("2500", "2500");
      other.mpub(topic, nCopies(2000, new byte[] {1}));
      AtomicInteger sampled = new AtomicInteger();
      AtomicInteger rest = new AtomicInteger();
      Await.until(
          "each message is delivered once",
          () -> sampled.addAndGet(drain(sampling)) + rest.addAndGet(drain(other)),
          all -> all == 2000);
      assertThat(sampled).as("at most about 20 % of 2000").hasValueBetween(1, 480);
    }
  }

  @Test
  @HeraldOnly("has no partitions")
  void idlePartitionsLeaveTheReadyCountToTheOneWithABacklog() throws Exception {
    post("/topic/create?topic=" + topic + "&partition_num=4");
    act("/channel/create", topic, "channel");
    try (NsqConnection consumer = broker.connect()) {
      consumer.mpub(topic, nCopies(20, new byte[] {1}));
      consumer.sub(topic, "channel");
      consumer.rdy(4);
      for (int n = 0; n < 4; n++) {
        assertThat(consumer.delivery().attempt()).isEqualTo(1);
      }
    }
  }

  @Test
  @HeraldOnly("may redeliver to the same consumer")
  void aHungConsumerIsMarkedAsSlowAndItsMessageGoesToAnother() throws Exception {
    try (NsqConnection healthy = consumer(topic, "channel");
        NsqConnection hung = broker.connect()) {
      hung.identify("{\"client_id\":\"hung\",\"msg_timeout\":1000}");
      hung.sub(topic, "channel");
      hung.rdy(100);
      awaitReadyCounts("100", "100");
      healthy.mpub(topic, nCopies(20, new byte[] {1}));
      for (int n = 0; n < 20; n++) {
        ReceivedMessage message = healthy.delivery();
        assertThat(message.attempt()).isLessThanOrEqualTo(2);
        healthy.fin(message.id());
      }
      assertThat(awaitChannel("channel", "/in_flight_count", 0).findParents("slow"))
          .map(client -> client.path("client_id").asText())
          .containsExactly("hung");
    }
  }

  /** Counts the messages that arrive until there is a pause. */
  private static int drain(NsqConnection consumer) throws IOException {
    int count = 0;
    while (consumer.delivery(QUIET).isPresent()) {
      count++;
    }
    return count;
  }

  private void awaitReadyCounts(String... counts) throws Exception {
    Await.until(
        "all consumers are ready",
        () -> broker.http().channelStats(topic, "channel").findValuesAsText("ready_count"),
        List.of(counts)::equals);
  }

  private NsqConnection consumer(String topic, String channel) throws IOException {
    NsqConnection connection = broker.connect();
    connection.sub(topic, channel);
    connection.rdy(100);
    return connection;
  }

  private void act(String path, String topic, String channel) throws Exception {
    post(path + "?topic=" + topic + "&channel=" + channel);
  }

  private void post(String path) throws Exception {
    assertThat(broker.http().post(path).status()).as(path).isEqualTo(200);
  }
}
