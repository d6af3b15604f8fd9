package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.integrations.CloudEventsSdkTest;
import io.herald.testkit.Await;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Messages that fail too often or expire. */
abstract class DeadLetterScenario extends ClientScenario {
  private static final Duration POLL = Duration.ofMillis(100);

  @BeforeEach
  void createChannel() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?topic=" + topic + "&channel=c");
  }

  private NsqConnection consumer(String name) throws Exception {
    NsqConnection consumer = broker.connect();
    consumer.sub(name, "c");
    consumer.rdy(1);
    return consumer;
  }

  private void awaitCount(String field, int count) throws Exception {
    Await.until(field + " = " + count, () -> count(field), sum -> sum == count);
  }

  /** Adds up all partitions, whichever nodes lead them. */
  private int count(String field) throws Exception {
    JsonNode all = broker.http().get("/verify?topic=" + topic).json().at("/topics/0/partitions");
    return all.findValues(field).stream().mapToInt(JsonNode::asInt).sum();
  }

  @Test
  void aMessageIsDeadLetteredAfterItsLastAttempt() throws Exception {
    String dead = broker.topic();
    String settings = "&channel=c&max-attempts=2&dead-letter-topic=" + dead;
    broker.http().change("/channel/config?topic=" + topic + settings);
    try (NsqConnection consumer = consumer(topic);
        NsqConnection deadLetters = consumer(dead)) {
      consumer.pub(topic, "poison");
      for (int attempt = 1; attempt <= 2; attempt++) {
        ReceivedMessage poison = consumer.delivery();
        assertThat(poison.attempt()).isEqualTo(attempt);
        consumer.req(poison.id(), Duration.ZERO);
      }
      assertThat(deadLetters.delivery().text()).contains(topic);
      consumer.pub(topic, "fine");
      assertThat(consumer.delivery().text()).isEqualTo("fine");
      awaitCount("dead_lettered", 1);
    }
  }

  private HttpProbe.Response requeue(String query) throws Exception {
    return broker.http().post("/channel/requeue?channel=c&topic=" + topic + query);
  }

  private JsonNode deadLetters() throws Exception {
    return broker.http().get("/channel/peek?channel=c&state=dead&topic=" + topic).json();
  }

  @Test
  void aStockConsumerDeadLettersOverHttpAndFinishesWithoutAnError() throws Exception {
    try (NsqConnection consumer = consumer(topic)) {
      consumer.pub(topic, "poison");
      ReceivedMessage poison = consumer.delivery();
      String id = "&id=" + poison.id();
      assertThat(requeue(id + "&dead=x&delay=1s").status()).isEqualTo(400);
      assertThat(requeue(id + "&dead=x&timestamp=1").status()).isEqualTo(404);
      String dead = id + "&dead=no+such+caf%C3%A9&timestamp=" + poison.timestamp();
      assertThat(requeue(dead).status()).isEqualTo(200);
      assertThat(deadLetters().at("/messages/0/reason").asText()).isEqualTo("no such café");
      assertThat(requeue(dead).status()).as("a retry").isEqualTo(200);

      consumer.send(
          "TOUCH " + poison.id() + "\nFIN " + poison.id() + "\nREQ " + poison.id() + " 0\n");
      assertThat(consumer.reply().text()).as("only the second answer").startsWith("E_REQ_FAILED");
      awaitCount("dead_lettered", 1);
    }
  }

  @Test
  void aReasonByIdIsUsedByTheConsumersOwnRequeue() throws Exception {
    broker.http().change("/channel/config?channel=c&max-attempts=1&topic=" + topic);
    try (NsqConnection consumer = consumer(topic)) {
      consumer.pub(topic, "poison");
      String id = consumer.delivery().id();
      consumer.send("REQ " + id + " 0 raeson=x\n");
      assertThat(consumer.reply().text()).startsWith("E_REQ_FAILED").contains("raeson");
      assertThat(requeue("&reason=busy&id=" + id).status()).isEqualTo(200);
      awaitCount("in_flight", 1);
      consumer.req(id, Duration.ofMinutes(1));
      awaitCount("dead_lettered", 1);
      assertThat(deadLetters().at("/messages/0/reason").asText()).isEqualTo("busy");
    }
  }

  @Test
  void anHttpConsumerGivesReasonsWithItsReceipt() throws Exception {
    broker.http().change("/channel/config?channel=c&max-attempts=2&topic=" + topic);
    assertThat(broker.http().post("/pub?topic=" + topic, "poison").status()).isEqualTo(200);
    for (String failure : new String[] {"&reason=first", "&reason=second"}) {
      JsonNode message = receive();
      assertThat(requeue("&dead=x&id=" + message.path("id").asText()).status()).isEqualTo(404);
      assertThat(requeue(failure + "&receipt=" + message.path("receipt").asText()).status())
          .isEqualTo(200);
    }
    awaitCount("dead_lettered", 1);
    assertThat(broker.http().post("/pub?topic=" + topic, "hopeless").status()).isEqualTo(200);
    assertThat(requeue("&dead=never&receipt=" + receive().path("receipt").asText()).status())
        .isEqualTo(200);
    assertThat(deadLetters().findValuesAsText("reason")).containsExactly("second", "never");
  }

  private JsonNode receive() throws Exception {
    return broker.http().post("/channel/receive?channel=c&topic=" + topic).json().at("/messages/0");
  }

  @Test
  void aMessageThatCrashesItsConsumerTakesNoOthersWithIt() throws Exception {
    broker.http().change("/topic/partition/expand?partition_num=3&topic=" + topic);
    broker.http().change("/channel/config?channel=c&max-attempts=3&topic=" + topic);
    publishTo(0, "a\nb\nc");
    publishTo(1, "poison\nd\ne\nf");
    publishTo(2, "g\nh\ni");
    killThriceWith(10);
    for (int crashes = 0; !haveEnded(10); crashes++) {
      assertThat(crashes).as("further crashes").isLessThan(5);
      finishUntilPoison(10);
      awaitCount("in_flight", 0);
    }
    awaitCount("finished", 9);
    awaitCount("dead_lettered", 1);
  }

  /** In a cluster, one of these partitions is on another node, and replies last. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void aMessageThatHasCrashedConsumersIsAloneInItsResponse(int partition) throws Exception {
    broker.http().change("/topic/partition/expand?partition_num=3&topic=" + topic);
    publishTo(partition, "suspect\nsuspect");
    killThriceWith(2);
    publishTo((partition + 1) % 3, "other\n".repeat(500));
    publishTo((partition + 2) % 3, "other\n".repeat(500));
    List<String> bodies = List.of();
    for (int requests = 0; !bodies.contains("suspect"); requests++) {
      assertThat(requests).as("requests without a suspect").isLessThan(30);
      String receive = "/channel/receive?channel=c&max=5&wait=20s&topic=" + topic;
      bodies = broker.http().post(receive, "").json().findValuesAsText("body");
    }
    assertThat(bodies).containsExactly("suspect");
  }

  @Test
  void aDisconnectFailsNoneOfTheMessagesOfSeveralPartitions() throws Exception {
    broker.http().change("/topic/partition/expand?partition_num=2&topic=" + topic);
    broker.http().change("/channel/config?channel=c&max-attempts=1&topic=" + topic);
    publishTo(0, "a");
    publishTo(1, "b");
    killThriceWith(2);
    finishUntilPoison(2);
    awaitCount("finished", 2);
  }

  @Test
  void everyKindOfConsumerCanPostponeWithoutUsingAnAttempt() throws Exception {
    broker.http().change("/channel/config?channel=c&max-attempts=1&retry-delay=1h&topic=" + topic);
    try (NsqConnection consumer = consumer(topic)) {
      consumer.pub(topic, "job");
      consumer.send("REQ " + consumer.delivery().id() + " 1 postpone=true\n");
      String id = consumer.delivery().id();
      assertThat(requeue("&postpone=true&reason=x&id=" + id).status()).isEqualTo(400);
      assertThat(requeue("&postpone=true&id=" + id).status()).isEqualTo(200);
      consumer.rdy(0);
      consumer.req(id, Duration.ofMillis(1));
    }
    String receipt = "&postpone=true&receipt=" + receive().path("receipt").asText();
    assertThat(requeue(receipt + "&delay=31d").status()).isEqualTo(400);
    assertThat(requeue(receipt + "&delay=1ms").status()).isEqualTo(200);
    assertThat(receive().path("attempts").asInt()).isEqualTo(2);
  }

  @Test
  void withMaxAttemptsASuccessAtTheSixthAttemptIsNoDeadLetter() throws Exception {
    broker.http().change("/channel/config?channel=c&max-attempts=8&topic=" + topic);
    try (NsqConnection stock = consumer(topic)) {
      stock.pub(topic, "webhook");
      for (int failures = 0; failures < 5; failures++) {
        stock.req(stock.delivery().id(), Duration.ZERO);
      }
      ReceivedMessage sixth = stock.delivery();
      assertThat(sixth.attempt()).isEqualTo(5);
      stock.fin(sixth.id());
      awaitChannel("c", "/finish_count", 1);
    }
  }

  @Test
  void aClientThatSendsTheDefaultTimeoutGetsTheChannels() throws Exception {
    broker.http().change("/channel/config?channel=c&msg-timeout=2h&topic=" + topic);
    try (NsqConnection consumer = broker.connect()) {
      consumer.identify("{\"msg_timeout\":60000}");
      consumer.sub(topic, "c");
      consumer.rdy(1);
      consumer.pub(topic, "long job");
      consumer.delivery();
      String peek = "/channel/peek?channel=c&state=inflight&topic=" + topic;
      String until = broker.http().get(peek).json().findValue("deadline").asText();
      assertThat(Instant.parse(until)).isAfter(Instant.now().plus(Duration.ofHours(1)));
    }
  }

  private void publishTo(int partition, String lines) throws Exception {
    String target = "/mpub?topic=" + topic + "&partition=" + partition;
    assertThat(broker.http().post(target, lines).status()).isEqualTo(200);
  }

  private void killThriceWith(int messages) throws Exception {
    for (int life = 1; life <= 3; life++) {
      try (NsqConnection killed = consumer(topic)) {
        killed.rdy(30);
        for (int n = 0; n < messages; n++) {
          assertThat(killed.delivery().attempt()).isEqualTo(Math.min(life, 2));
        }
      }
      awaitCount("in_flight", 0);
    }
  }

  /** Runs a consumer that crashes on "poison", until it does or all messages have ended. */
  private void finishUntilPoison(int messages) throws Exception {
    try (NsqConnection consumer = consumer(topic)) {
      consumer.rdy(30);
      while (true) {
        Optional<ReceivedMessage> message = consumer.poll(POLL).map(Frame::delivery);
        if (message.isPresent() && !message.get().text().equals("poison")) {
          consumer.fin(message.get().id());
        } else if (message.isPresent() || haveEnded(messages)) {
          return;
        }
      }
    }
  }

  private boolean haveEnded(int messages) throws Exception {
    return count("finished") + count("dead_lettered") == messages;
  }

  @Test
  void anEnvelopeWrapsEveryDeliveryButNotTheDeadLetter() throws Exception {
    broker.http().change("/channel/config?channel=c&envelope=cloudevents&topic=" + topic);
    String pub = "/pub?defer=1&key=alice&ext=%7B%22tenant%22:%22shop%22%7D&topic=" + topic;
    assertThat(broker.http().post(pub, "{\"order\":17}").status()).isEqualTo(200);
    try (NsqConnection consumer = consumer(topic)) {
      for (String answer : new String[] {"", " dead=no"}) {
        ReceivedMessage message = consumer.delivery();
        assertIsOrder(message.text(), message.id());
        consumer.send("REQ " + message.id() + " 0" + answer + "\n");
      }
      awaitCount("dead_lettered", 1);
    }
    assertThat(deadLetters().at("/messages/0/body").asText()).isEqualTo("{\"order\":17}");
    awaitChannel("c", "/client_count", 0);
    broker.http().change("/channel/redrive?channel=c&topic=" + topic);
    JsonNode redriven = receive();
    assertIsOrder(redriven.path("body").asText(), redriven.path("id").asText());
  }

  @ParameterizedTest
  @CsvSource({"false, 1", "true, 1", "false, 65000", "true, 65000"})
  void aDeferredAndRedrivenCloudEventIsUnchanged(boolean isStructured, int subjectBytes)
      throws Exception {
    broker.http().change("/channel/config?channel=c&envelope=cloudevents&topic=" + topic);
    var event =
        CloudEventsSdkTest.event()
            .withSubject("s".repeat(subjectBytes))
            .withExtension("partitionkey", "alice")
            .withData("image/png", new byte[] {-1})
            .build();
    CloudEventsSdkTest.publish(broker.http(), "defer=1&topic=" + topic, event, isStructured);
    try (NsqConnection consumer = consumer(topic)) {
      ReceivedMessage message = consumer.delivery();
      assertThat(CloudEventsSdkTest.parse(message.text())).isEqualTo(event);
      consumer.send("REQ " + message.id() + " 0 dead=no\n");
      awaitCount("dead_lettered", 1);
    }
    awaitChannel("c", "/client_count", 0);
    broker.http().change("/channel/redrive?channel=c&topic=" + topic);
    JsonNode redriven = receive();
    assertThat(CloudEventsSdkTest.parse(redriven.path("body").asText())).isEqualTo(event);
    assertThat(redriven.path("key").asText()).isEqualTo("alice");
  }

  private static void assertIsOrder(String body, String id) throws Exception {
    JsonNode event = new ObjectMapper().readTree(body);
    assertThat(event.path("id").asText()).isEqualTo(id);
    assertThat(event.path("partitionkey").asText()).isEqualTo("alice");
    assertThat(event.path("tenant").asText()).isEqualTo("shop");
    assertThat(event.at("/data/order").asInt()).isEqualTo(17);
  }

  /** Publishes a message, and finishes it at this attempt; returns its ID. */
  private String finishAt(int attempt, NsqConnection consumer) throws Exception {
    consumer.pub(topic, "at " + attempt);
    ReceivedMessage message = consumer.delivery();
    while (message.attempt() < attempt) {
      consumer.req(message.id(), Duration.ZERO);
      message = consumer.delivery();
    }
    consumer.fin(message.id());
    return message.id();
  }

  @Test
  void aMessageThatAStockClientGivesUpOnBecomesADeadLetter() throws Exception {
    try (NsqConnection stock = broker.connect()) {
      stock.identify("{\"user_agent\":\"billing/1.0\"}");
      stock.sub(topic, "c");
      stock.rdy(1);
      finishAt(5, stock);
      String abandoned = finishAt(6, stock);
      finishAt(7, stock); // shows that the limit is not the default
      finishAt(6, stock);
      awaitChannel("c", "/finish_count", 3);
      assertThat(awaitChannel("c", "/dead_lettered_count", 1).path("gave_up_count").asInt())
          .isOne();
      String peek = "/channel/peek?channel=c&topic=" + topic + "&state=";
      assertThat(broker.http().get(peek + "gave_up").json().findValuesAsText("id"))
          .containsExactly(abandoned);
      assertThat(broker.http().get(peek + "dead").json().toString())
          .contains(abandoned, "client attempt limit");
    }
  }

  @Test
  void anEnvelopeWrapsALargeBatch() throws Exception {
    broker.http().change("/channel/config?channel=c&envelope=cloudevents&topic=" + topic);
    String lines = IntStream.range(0, 2000).mapToObj(n -> n + "\n").collect(Collectors.joining());
    assertThat(broker.http().post("/mpub?topic=" + topic, lines).status()).isEqualTo(200);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(2000);
      for (int n = 0; n < 2000; n++) {
        assertThat(consumer.delivery().text()).endsWith("\"data\":" + n + "}");
      }
    }
  }

  @Test
  void deadLettersAreCountedListedAndRedrivenByReason() throws Exception {
    String channel = "?topic=" + topic + "&channel=c";
    try (NsqConnection consumer = consumer(topic)) {
      for (String reason : List.of("late", "malformed", "late")) {
        consumer.pub(topic, "is " + reason);
        consumer.send("REQ " + consumer.delivery().id() + " 0 dead=" + reason + "\n");
      }
      awaitCount("dead_lettered", 3);
      JsonNode counted = broker.http().get("/channel/dead/reasons" + channel).json();
      assertThat(counted.findValuesAsText("reason")).containsExactly("late", "malformed");
      assertThat(counted.findValuesAsText("count")).containsExactly("2", "1");
      JsonNode late =
          broker.http().get("/channel/peek" + channel + "&state=dead&reason=late").json();
      assertThat(late.findValuesAsText("body")).containsExactly("is late", "is late");
      broker.http().change("/channel/redrive" + channel + "&reason=malformed");
      assertThat(consumer.delivery().text()).isEqualTo("is malformed");
    }
  }

  @Test
  void aMessageThatIsOlderThanTheTtlExpires() throws Exception {
    broker.http().change("/topic/config?topic=" + topic + "&ttl=1s");
    assertThat(broker.http().post("/pub?topic=" + topic, "old").status()).isEqualTo(200);
    awaitCount("expired", 1);
  }
}
