package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Dead letters of a complete node: created, inspected and redriven, with a TCP client. */
@Tag("long")
class DeadLettersTest {
  @TempDir private Path directory;
  private NodeUnderTest node;

  @BeforeEach
  void start() throws Exception {
    node = new NodeUnderTest(directory);
    node.post("/topic/create?topic=t");
    node.post("/channel/create?topic=t&channel=c");
  }

  @AfterEach
  void stop() throws Exception {
    node.stop();
  }

  private void requeue(NsqConnection consumer, int times) throws Exception {
    for (int n = 0; n < times; n++) {
      consumer.req(next(consumer).id(), Duration.ZERO);
    }
  }

  private static JsonNode envelope(ReceivedMessage delivery) throws Exception {
    return new ObjectMapper().readTree(delivery.body());
  }

  private void awaitDead(long count) throws Exception {
    Await.until(
        count + " messages are dead",
        () -> node.counts("t", "c").path("dead_lettered").asLong(),
        dead -> dead == count);
  }

  @Test
  void aMessageRequeuedTooOftenIsDeadLetteredWithItsDetailsAndOthersContinue() throws Exception {
    node.post("/channel/config?topic=t&channel=c&max-attempts=3");
    node.post("/message/trace/enable?topic=t");
    node.publish("t", "poison");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      ReceivedMessage poison = next(consumer);
      consumer.req(poison.id(), Duration.ZERO);
      assertThat(next(consumer).attempt()).isEqualTo(2);
      consumer.req(poison.id(), Duration.ZERO);
      assertThat(next(consumer).attempt()).isEqualTo(3);
      consumer.req(poison.id(), Duration.ofMinutes(5)); // not even later
      node.publish("t", "fine");
      ReceivedMessage fine = next(consumer);
      assertThat(fine.text()).isEqualTo("fine");
      consumer.fin(fine.id());
      awaitDead(1);
      try (NsqConnection dead = node.consumer("t.c.dead", "redrive", 1)) {
        JsonNode letter = envelope(next(dead));
        assertThat(letter.path("topic").asText()).isEqualTo("t");
        assertThat(letter.path("channel").asText()).isEqualTo("c");
        assertThat(letter.path("id").asText()).isEqualTo(poison.id());
        assertThat(letter.path("timestamp").asLong()).isEqualTo(poison.timestamp());
        assertThat(letter.path("attempts").asInt()).isEqualTo(3);
        assertThat(letter.path("reason").asText()).isEqualTo("requeued");
        assertThat(letter.path("body").asText()).isEqualTo("poison");
      }
      expectDeadInEveryView(poison.id());
      JsonNode timeline =
          node.get("/message/trace?topic=t&id=" + poison.id()).at("/channels/0/timeline");
      assertThat(timeline.get(timeline.size() - 1).toString())
          .contains("\"event\":\"dead_lettered\",\"attempts\":3");
      node.restart();
      expectDeadInEveryView(poison.id());
    }
  }

  private void expectDeadInEveryView(String id) throws Exception {
    JsonNode trace = node.get("/message/trace?topic=t&id=" + id).path("channels").get(0);
    assertThat(trace.path("state").asText()).isEqualTo("dead_lettered");
    JsonNode peeked = node.get("/channel/peek?topic=t&channel=c&state=dead").path("messages");
    assertThat(peeked).hasSize(1);
    assertThat(peeked.get(0).path("id").asText()).isEqualTo(id);
    assertThat(peeked.get(0).path("body").asText()).isEqualTo("poison");
    assertThat(peeked.get(0).path("attempts").asInt()).isEqualTo(3);
    assertThat(peeked.get(0).path("reason").asText()).isEqualTo("requeued");
    assertThat(Instant.parse(peeked.get(0).path("dead_lettered_at").asText()))
        .isBefore(Instant.now());
    JsonNode counts = node.counts("t", "c");
    assertThat(counts.path("dead_lettered").asLong()).isEqualTo(1);
    assertThat(counts.path("finished").asLong()).isEqualTo(1);
    assertThat(node.herald("verify", "t")).contains("no differences");
    Await.until(
        "the statistics count it",
        () ->
            node.get("/stats?format=json&topic=t&channel=c")
                .at("/topics/0/channels/0/dead_lettered_count")
                .asLong(),
        dead -> dead == 1);
  }

  @Test
  void repeatedTimeoutsAndDisconnectsDeadLetterAMessage() throws Exception {
    node.post("/channel/config?topic=t&channel=c&max-attempts=1");
    node.publish("t", "slow");
    try (NsqConnection consumer = node.connection()) {
      consumer.identify("{\"msg_timeout\":" + Await.shortTimeout().toMillis() + "}");
      consumer.sub("t", "c");
      consumer.rdy(1);
      next(consumer);
      awaitDead(1);
    }
    Await.until(
        "the consumer has left",
        () ->
            node.get("/stats?format=json&topic=t&channel=c")
                .at("/topics/0/channels/0/client_count")
                .asInt(-1),
        count -> count == 0);
    try (NsqConnection consumer = node.consumer("t", "c", 1)) { // with the default timeout
      node.publish("t", "lonely");
      next(consumer);
    }
    awaitDead(2);
    try (NsqConnection dead = node.consumer("t.c.dead", "redrive", 2)) {
      assertThat(envelope(next(dead)).path("reason").asText()).isEqualTo("timed out");
      assertThat(envelope(next(dead)).path("reason").asText()).isEqualTo("consumer left");
    }
  }

  @Test
  void theLimitAppliesToWaitingMessagesUntilItIsRemoved() throws Exception {
    node.publish("t", "one");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      requeue(consumer, 5);
      ReceivedMessage sixth = next(consumer);
      assertThat(sixth.attempt()).isEqualTo(6);
      node.post("/channel/config?topic=t&channel=c&max-attempts=2&dead-letter-topic=all.dead");
      consumer.rdy(0);
      consumer.req(sixth.id(), Duration.ZERO);
      awaitDead(1);
      node.post("/channel/config?topic=t&channel=c&max-attempts=0");
      node.publish("t", "two");
      consumer.rdy(1);
      requeue(consumer, 4);
      consumer.fin(next(consumer).id());
    }
    try (NsqConnection dead = node.consumer("all.dead", "redrive", 1)) {
      assertThat(envelope(next(dead)).path("attempts").asInt()).isEqualTo(6);
    }
  }

  @Test
  void theNextOrderedMessageIsDeliveredOnceTheDeadLetterIsStored() throws Exception {
    node.post("/topic/create?topic=o&ordered=true&partition_num=1");
    node.post("/channel/create?topic=o&channel=c");
    node.post("/channel/config?topic=o&channel=c&max-attempts=2");
    List<String> bodies = List.of("a", "b", "c");
    for (String body : bodies) {
      node.publish("o", body);
    }
    List<String> got = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("o", "c", 10)) {
      while (got.size() < 4) {
        ReceivedMessage delivery = next(consumer);
        got.add(delivery.text() + delivery.attempt());
        if (delivery.text().equals("a")) {
          consumer.req(delivery.id(), Duration.ZERO);
        } else {
          JsonNode dead = node.get("/channel/peek?topic=o.c.dead&channel=redrive");
          assertThat(dead.path("messages")).hasSize(1);
          consumer.fin(delivery.id());
        }
      }
    }
    assertThat(got).containsExactly("a1", "a2", "b1", "c1");
  }

  @Test
  void redriveKeepsThePartitionAndTheDeadLetterOrder() throws Exception {
    node.post("/topic/create?topic=o&ordered=true&partition_num=2");
    node.post("/channel/create?topic=o&channel=c");
    node.post("/channel/config?topic=o&channel=c&max-attempts=1");
    int count = 20;
    Map<String, Long> partitions = new HashMap<>();
    try (NsqConnection consumer = node.consumer("o", "c", 2)) {
      for (int n = 0; n < count; n++) {
        node.publish("o&key=" + n, "message " + n);
        ReceivedMessage delivery = next(consumer);
        partitions.put(delivery.text(), partition(delivery));
        consumer.req(delivery.id(), Duration.ZERO);
      }
    }
    assertThat(partitions.values()).contains(0L, 1L);
    Await.until(
        count + " messages are in the dead-letter topic",
        () ->
            node.get("/channel/peek?topic=o.c.dead&channel=redrive&limit=100")
                .path("messages")
                .size(),
        dead -> dead == count);
    node.post("/topic/partition/expand?topic=o&partition_num=5");
    node.post("/channel/config?topic=o&channel=c&max-attempts=0");
    assertThat(node.herald("redrive", "o", "c")).contains("redrove 20 messages");
    Map<Long, List<Integer>> again = new HashMap<>();
    try (NsqConnection consumer = node.consumer("o", "c", 5)) {
      for (int n = 0; n < count; n++) {
        ReceivedMessage delivery = next(consumer);
        assertThat(partition(delivery)).isEqualTo(partitions.get(delivery.text()));
        int number = Integer.parseInt(delivery.text().substring("message ".length()));
        again.computeIfAbsent(partition(delivery), index -> new ArrayList<>()).add(number);
        consumer.fin(delivery.id());
      }
    }
    assertThat(again.values()).allSatisfy(each -> assertThat(each).isSorted());
  }

  @Test
  void aRedrivenMessageFollowsItsKeyToAnotherPartition() throws Exception {
    node.post("/channel/config?topic=t&channel=c&max-attempts=1&order-by=key");
    node.post("/topic/partition/expand?topic=t&partition_num=2");
    node.restart();
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      node.publish("t&key=a", "poison");
      ReceivedMessage poison = next(consumer);
      assertThat(partition(poison)).as("the key is still pinned").isZero();
      consumer.req(poison.id(), Duration.ZERO);
      awaitDead(1);
      node.post("/topic/partition/expand?topic=t&partition_num=2&remap-keys=true");
      assertThat(node.herald("redrive", "t", "c")).contains("redrove 1 message");
      assertThat(partition(next(consumer))).isEqualTo(1);
    }
  }

  private static long partition(ReceivedMessage delivery) throws Exception {
    return MessageId.partition(MessageId.decode(delivery.id().getBytes(US_ASCII), 0));
  }

  @Test
  void aRedrivenMessageIsNewAndReachesOnlyItsChannel() throws Exception {
    node.post("/channel/create?topic=t&channel=other");
    node.post("/channel/config?topic=t&channel=c&max-attempts=1");
    List<String> ids = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      for (int n = 0; n < 30; n++) {
        node.publish("t", "message " + n);
        ReceivedMessage delivery = next(consumer);
        ids.add(delivery.id());
        consumer.req(delivery.id(), Duration.ZERO);
      }
    }
    awaitDead(30);
    assertThat(node.herald("dead-letters", "t", "c", "-n", "2"))
        .contains("REASON", "2 of 30 dead letters");
    assertThat(node.herald("dead-letters", "t", "c", "--by-reason")).containsPattern("\n30 ");
    assertThat(node.herald("redrive", "t", "c", "--reason=other")).contains("redrove 0 messages");
    assertThat(node.herald("redrive", "t", "c", "--dry-run"))
        .contains("would redrive 30 messages from t.c.dead to t/c");
    assertThat(node.post("/channel/redrive?topic=t&channel=c&contains=message+7").toString())
        .contains("\"redriven\":1,\"left\":29,\"more\":false");
    assertThat(node.post("/channel/redrive?topic=t&channel=c&id=" + ids.get(9)).toString())
        .contains("\"redriven\":1,\"left\":28");
    assertThat(node.get("/channel/peek?topic=t&channel=c&state=dead&limit=99").path("messages"))
        .as("those that were sent back are not dead any more")
        .hasSize(28);
    assertThat(node.herald("dead-letters", "t", "c", "-n", "2")).contains("2 of 28 dead letters");
    assertThat(node.counts("t.c.dead", "redrive").path("ready").asLong()).isEqualTo(28);
    assertThat(node.herald("redrive", "t", "c", "--limit=5"))
        .contains("redrove 5 messages", "stopped at --limit=5; 23 dead letters left in t.c.dead");
    assertThat(node.herald("redrive", "t", "c")).contains("redrove 23 messages");
    assertThat(node.herald("redrive", "t", "c")).contains("redrove 0 messages");
    node.restart();
    List<String> again = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      for (int n = 0; n < 30; n++) {
        ReceivedMessage delivery = next(consumer);
        assertThat(delivery.attempt()).isEqualTo(1);
        again.add(delivery.text());
        consumer.fin(delivery.id());
      }
    }
    assertThat(again).startsWith("message 7", "message 9", "message 0").doesNotHaveDuplicates();
    try (NsqConnection other = node.consumer("t", "other", 100)) {
      for (int n = 0; n < 30; n++) {
        ReceivedMessage delivery = next(other);
        assertThat(delivery.text()).isEqualTo("message " + n);
        other.fin(delivery.id());
      }
      assertThat(other.delivery(Duration.ofMillis(300))).isEmpty();
    }
    assertThat(node.counts("t.c.dead", "redrive").path("ready").asLong()).isZero();
    Await.until(
        "all messages are finished",
        () -> node.counts("t", "c").path("in_flight").asLong(),
        inFlight -> inFlight == 0);
  }

  /** There are more of them than the command redrives with one request. */
  @Test
  void aRedriveLeavesTheMessagesThatFailAgainWhileItRuns() throws Exception {
    int count = 1100;
    try (NsqConnection consumer = node.consumer("t", "c", count);
        NsqConnection publisher = node.connection()) {
      FutureTask<Void> failing =
          new FutureTask<>(
              () -> {
                for (int n = 0; n < 3 * count; n++) {
                  consumer.send("REQ " + next(consumer).id() + " 0 dead=again\n");
                }
                return null;
              });
      new Thread(failing).start();
      publisher.mpub("t", Collections.nCopies(count, "m".getBytes(US_ASCII)));
      awaitDead(count);
      JsonNode outcome = node.post("/channel/redrive?topic=t&channel=c&limit=10000");
      assertThat(outcome.path("redriven").asInt()).isEqualTo(count);
      awaitDead(2L * count);
      assertThat(node.herald("redrive", "t", "c")).containsPattern("redrove 1,?100 messages");
      failing.get();
    }
  }

  @Test
  void deadFalseIsRejected() throws Exception {
    node.publish("t", "healthy");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      String id = next(consumer).id();
      consumer.send("REQ " + id + " 0 dead=false\n");
      assertThat(consumer.reply().text()).startsWith("E_REQ_FAILED").contains("not a flag");
      JsonNode error = node.post(400, "/channel/requeue?topic=t&channel=c&dead=0&id=" + id);
      assertThat(error.path("message").asText()).contains("not a flag");
    }
  }

  /** After a restart, the channel no longer knows which consumer had the message. */
  @Test
  void deadLetteringByIdCanBeRetried() throws Exception {
    node.publish("t", "poison");
    String id;
    String dead = "/channel/requeue?topic=t&channel=c&dead=no&id=";
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      id = next(consumer).id();
      node.post(dead + id);
      node.post(dead + id);
    }
    node.restart();
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      node.post(dead + id);
      consumer.send("FIN " + id + "\nREQ " + id + " 0\n");
      assertThat(consumer.reply().text()).as("only the second answer").startsWith("E_REQ_FAILED");
    }
    assertThat(deadIds("")).containsExactly(id);
  }

  /** Half of a character could not be sent back in a query. */
  @Test
  void aLongReasonIsTruncatedBetweenCharacters() throws Exception {
    String kept = "x".repeat(999);
    String reason = kept + "%F0%9F%92%A5tail";
    node.publish("t", "over TCP");
    node.publish("t", "over HTTP");
    try (NsqConnection consumer = node.consumer("t", "c", 2)) {
      consumer.send("REQ " + next(consumer).id() + " 0 dead=" + reason + "\n");
      node.post("/channel/requeue?topic=t&channel=c&id=" + next(consumer).id() + "&dead=" + reason);
      awaitDead(2);
    }
    JsonNode outcome = node.post("/channel/redrive?topic=t&channel=c&reason=" + kept + "%E2%80%A6");
    assertThat(outcome.path("redriven").asInt()).isEqualTo(2);
  }

  /** As Herald's clients do. The channel itself has no limit. */
  @Test
  void aConsumerReportsTheReasonAndDeadLettersAMessage() throws Exception {
    node.publish("t", "tried");
    node.publish("t", "hopeless");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      for (int n = 0; n < 20; n++) {
        ReceivedMessage delivery = next(consumer);
        boolean isHopeless = delivery.text().equals("hopeless");
        consumer.send(
            "REQ "
                + delivery.id()
                + (isHopeless ? " 0 dead=no+way\n" : " 0 reason=caf%C3%A9+shut\n"));
        if (delivery.attempt() == 10) {
          break;
        }
      }
      awaitDead(2);
      assertThat(consumer.delivery(Duration.ofMillis(100))).isEmpty();
    }
    JsonNode dead = node.get("/channel/peek?topic=t&channel=c&state=dead").path("messages");
    assertThat(dead.findValuesAsText("reason")).containsExactly("no way", "café shut");
    assertThat(dead.findValuesAsText("attempts")).containsExactly("1", "10");
  }

  /** There are more dead letters than one round reads, and another channel shares the topic. */
  @Test
  void deadLettersAreCountedPagedAndRedrivenByReasonAndId() throws Exception {
    node.post("/topic/create?topic=all.dead&partition_num=2");
    node.post("/channel/create?topic=t&channel=other");
    int count = 300;
    List<String> ids = new ArrayList<>();
    for (String channel : List.of("other", "c")) {
      node.post("/channel/config?topic=t&dead-letter-topic=all.dead&channel=" + channel);
    }
    try (NsqConnection consumer = node.consumer("t", "c", count);
        NsqConnection other = node.consumer("t", "other", count);
        NsqConnection publisher = node.connection()) {
      publisher.mpub("t", Collections.nCopies(count, "m".getBytes(US_ASCII)));
      for (int n = 0; n < count; n++) {
        ids.add(next(consumer).id());
        consumer.send("REQ " + ids.get(n) + " 0 dead=" + (n % 100 == 99 ? "rare" : "usual") + "\n");
        other.send("REQ " + next(other).id() + " 0 dead=rare\n");
      }
      awaitDead(count);
    }
    String channel = "?topic=t&channel=c";
    JsonNode counted = node.get("/channel/dead/reasons" + channel);
    assertThat(counted.toString())
        .contains("\"dead_letter_topic\":\"all.dead\",\"total\":300")
        .contains("\"other\":0,\"complete\":true");
    assertThat(counted.findValuesAsText("reason")).containsExactly("usual", "rare");
    assertThat(counted.findValuesAsText("count")).containsExactly("297", "3");

    assertThat(deadIds("&limit=70")).containsExactlyElementsOf(ids);
    assertThat(deadIds("&limit=2&reason=rare"))
        .containsExactly(ids.get(99), ids.get(199), ids.get(299));
    String two = "&id=" + ids.get(5) + "&id=" + ids.get(299);
    assertThat(deadIds(two)).containsExactly(ids.get(5), ids.get(299));
    assertThat(deadIds(two + "&reason=usual&reason=none")).containsExactly(ids.get(5));

    String redrive = "/channel/redrive" + channel;
    assertThat(node.post(redrive + two).path("redriven").asInt()).isEqualTo(2);
    assertThat(node.post(redrive + "&reason=rare").path("redriven").asInt()).isEqualTo(2);
    assertThat(node.post(redrive + "&reason=").path("redriven").asInt()).isZero();
    assertThat(node.post(redrive + "&limit=295").path("more").asBoolean())
        .as("the limit is reached in the last round")
        .isTrue();
    assertThat(deadIds("")).containsExactly(ids.get(298));
  }

  /** The IDs on all pages of dead letters. */
  private List<String> deadIds(String parameters) throws Exception {
    String peek = "/channel/peek?topic=t&channel=c&state=dead" + parameters;
    JsonNode page = node.get(peek);
    List<String> ids = new ArrayList<>(page.findValuesAsText("id"));
    while (page.path("more").asBoolean()) {
      page = node.get(peek + "&skip=" + page.path("next").asText());
      ids.addAll(page.findValuesAsText("id"));
    }
    return ids;
  }

  @Test
  void settingsThatCreateADeadLetterCycleAreRejected() throws Exception {
    for (String topic : List.of("a", "b", "t.c.dead")) {
      node.post("/topic/create?topic=" + topic);
      node.post("/channel/create?topic=" + topic + "&channel=c");
    }
    node.post("/channel/config?topic=t&channel=c&dead-letter-topic=a");
    node.post("/channel/config?topic=a&channel=c&dead-letter-topic=b");
    assertThat(rejected("/channel/config?topic=b&channel=c&dead-letter-topic=t"))
        .isEqualTo("dead-letter-topic: dead letters would loop: b/c to t/c to a/c to b");
    node.post("/channel/config?topic=t.c.dead&channel=c&dead-letter-topic=t");
    assertThat(rejected("/channel/config?topic=t&channel=c&dead-letter-topic="))
        .isEqualTo("dead-letter-topic: dead letters would loop: t/c to t.c.dead/c to t");
    node.post("/channel/config?topic=b&channel=c&dead-letter-topic=elsewhere");
  }

  private String rejected(String target) throws Exception {
    return node.post(400, target).path("message").asText();
  }

  /** Here, the cycle is closed by a channel that is created after the settings. */
  @Test
  void aMessageInACycleNeitherGrowsNorGetsLost() throws Exception {
    node.post("/topic/create?topic=t.c.dead");
    node.post("/channel/create?topic=t.c.dead&channel=back");
    node.post("/channel/delete?topic=t&channel=c");
    node.post("/channel/config?topic=t.c.dead&channel=back&max-attempts=1&dead-letter-topic=t");
    node.post("/channel/create?topic=t&channel=c");
    node.post("/channel/config?topic=t&channel=c&max-attempts=1");
    node.publish("t", "round");
    List<ReceivedMessage> last = new ArrayList<>();
    try (NsqConnection there = node.consumer("t", "c", 1);
        NsqConnection back = node.consumer("t.c.dead", "back", 1)) {
      for (int round = 0; round <= DeadLetter.ROUNDS_MAX; round++) {
        NsqConnection consumer = round % 2 == 0 ? there : back;
        last.add(next(consumer));
        consumer.req(last.get(round).id(), Duration.ZERO);
      }
      assertThat(there.delivery(Duration.ofMillis(500))).isEmpty();
      assertThat(back.delivery(Duration.ofMillis(500))).isEmpty();
    }
    JsonNode letter = envelope(last.get(DeadLetter.ROUNDS_MAX));
    assertThat(letter.path("body").asText()).isEqualTo("round");
    assertThat(letter.path("rounds").asInt()).isEqualTo(DeadLetter.ROUNDS_MAX);
    assertThat(letter.at("/first/id").asText()).isEqualTo(last.get(0).id());
    assertThat(node.counts("t.c.dead", "back").path("deferred").asLong()).isEqualTo(1);
    assertThat(node.herald("redrive", "t.c.dead", "back")).contains("redrove");
  }

  /** The first dead letter creates the topic before its channel. */
  @Test
  void aDeadLetterTopicWithoutItsChannelHasNoDeadLetters() throws Exception {
    node.post("/topic/create?topic=t.c.dead");
    assertThat(deadIds("")).isEmpty();
    assertThat(node.get("/channel/dead/reasons?topic=t&channel=c").path("reasons")).isEmpty();
  }

  @Test
  void badParametersAreNamed() throws Exception {
    assertThat(
            node.post(400, "/channel/redrive?topic=t&channel=c&limit=0").path("message").asText())
        .isEqualTo("limit: must be a number from 1 to 10000");
    assertThat(node.post(400, "/channel/redrive?topic=t&channel=c&id=7").path("message").asText())
        .startsWith("id: must be a message ID");
    assertThat(node.post(404, "/channel/redrive?topic=t&channel=x").path("code").asText())
        .isEqualTo("CHANNEL_NOT_FOUND");
    assertThat(node.post("/channel/redrive?topic=t&channel=c").path("redriven").asInt()).isZero();
  }
}
