package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.TwoPartitionTopic.LIMIT;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.SharedCassandra;
import io.herald.multijvm.StartsCluster;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests message inspection and dead letters on two nodes with the Cassandra store. Results must be
 * the same on either node, even after the partition's owner is killed.
 */
@Tag("long")
@HeraldOnly("has no trace, no dead letters and no partitions")
@Timeout(900)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@StartsCluster
class InspectFailoverTest {
  private static final int MESSAGES = 200;
  private static final int BATCH = 10;
  private static final int GOOD_ONE_IN = 4;
  private static final int ATTEMPTS = 2;

  /** There are 350: one of each good message, two of each bad one. */
  private static final int DELIVERIES_BEFORE_KILL_MAX = 300;

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private TestCluster cluster;
  private ClusterNode survivor;
  private ClusterNode victim;

  @BeforeAll
  void startNodes() throws Exception {
    cluster = TestCluster.start(ClusterShape.TWO_SHARDED, CASSANDRA);
  }

  /** Each node must survive the loss of the other, so the victim is the one killed less often. */
  @BeforeEach
  void chooseVictim() throws Exception {
    cluster.recover();
    List<ClusterNode> nodes = new ArrayList<>(cluster.nodes());
    nodes.sort(
        Comparator.comparingInt(ClusterNode::starts).thenComparingInt(ClusterNode::clusterPort));
    victim = nodes.get(0);
    survivor = nodes.get(1);
  }

  @AfterAll
  void stopNodes() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  void bothNodesReportThePublisherAndSearchBothPartitions() throws Exception {
    TwoPartitionTopic topic = TwoPartitionTopic.create(cluster, "found", "c");
    List<String> publishers = new ArrayList<>();
    publishers.add(publish(survivor, topic, 0, 10));
    long later = System.currentTimeMillis() + 1;
    Await.until(
        "the next millisecond has begun", LIMIT, System::currentTimeMillis, now -> now >= later);
    publishers.add(publish(victim, topic, 10, 20));
    for (ClusterNode node : cluster.nodes()) {
      assertThat(topic.stored(node)).as("in the partition of %s", node).isEqualTo(10);
    }
    for (ClusterNode asked : cluster.nodes()) {
      List<JsonNode> all = topic.search(asked, "");
      assertThat(numbers(all)).hasSize(20);
      assertThat(partitions(all)).containsExactly(0, 1);
      for (JsonNode found : all) {
        JsonNode trace = topic.trace(asked, found.path("id").asText());
        String publisher = publishers.get(number(found) / 10);
        assertThat(trace.path("published_by").asText()).as("%s", trace).isEqualTo(publisher);
        assertThat(trace.path("body")).isEqualTo(found.path("body"));
        assertThat(trace.at("/channels/0/state").asText()).isEqualTo("unread");
      }
      assertThat(numbers(topic.search(asked, "contains=r%22:7,"))).containsExactly(7);
      assertThat(numbers(topic.search(asked, "field=customer.name&value=bob")))
          .containsExactly(0, 5, 10, 15);
      Set<Integer> second = numbers(topic.search(asked, "from=" + later));
      assertThat(second).hasSize(10).allMatch(number -> number >= 10);
      Set<Integer> first = numbers(topic.search(asked, "to=" + (later - 1)));
      assertThat(first).hasSize(10).allMatch(number -> number < 10);
    }
  }

  /** Publishes numbered orders alternately to both partitions; returns the publisher's address. */
  private static String publish(ClusterNode node, TwoPartitionTopic topic, int from, int to)
      throws Exception {
    try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
      for (int n = from; n < to; n++) {
        String customer = n % 5 == 0 ? "bob" : "alice";
        String body = "{\"order\":%d,\"customer\":{\"name\":\"%s\"}}".formatted(n, customer);
        publisher.pub(topic.in(n % 2), body);
      }
      return address(publisher);
    }
  }

  private static String address(NsqConnection connection) {
    return "127.0.0.1:" + connection.localAddress().getPort();
  }

  private static Set<Integer> numbers(List<JsonNode> orders) {
    return orders.stream()
        .map(InspectFailoverTest::number)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static int number(JsonNode order) {
    return Integer.parseInt(order.path("body").asText().replaceAll("^.*?:(\\d+).*$", "$1"));
  }

  private static Set<Integer> partitions(List<JsonNode> messages) {
    return messages.stream()
        .map(message -> message.path("partition").asInt())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  @Test
  void aMessageTimelineIsVisibleOnOtherNodesAndSurvivesTheOwner() throws Exception {
    TwoPartitionTopic topic = TwoPartitionTopic.create(cluster, "traced", "c");
    TwoPartitionTopic.post(survivor, "/message/trace/enable?topic=" + topic.name() + "&channel=c");
    int partition = topic.partitionOf(victim);
    String publisher = publish(survivor, topic, partition, partition + 1);
    String id = topic.search(survivor, "contains=order").get(0).path("id").asText();
    String client;
    try (NsqConnection consumer = NsqConnection.open(survivor.tcp())) {
      consumer.identify(
          "{\"client_id\":\"me\",\"msg_timeout\":" + Await.shortTimeout().toMillis() + "}");
      client = "me at " + address(consumer);
      consumer.readTimeout(LIMIT);
      consumer.sub(topic.name(), "c");
      consumer.rdy(1);
      consumer.req(next(consumer, id), Duration.ZERO);
      next(consumer, id); // and times out
      consumer.fin(next(consumer, id));
      List<String> story =
          List.of(
              "delivered 1 to " + client,
              "requeued 1 to " + client,
              "delivered 2 to " + client,
              "timed_out 2 to " + client,
              "delivered 3 to " + client,
              "finished 3 to " + client);
      for (ClusterNode asked : cluster.nodes()) {
        Await.until(
            asked + " tells the whole story", LIMIT, () -> story(topic, asked, id), story::equals);
      }
      new StoredTimeline(CASSANDRA.process(), cluster.keyspace()).await(id, story.size());
    }
    JsonNode before = topic.trace(victim, id);
    victim.kill9();
    Await.until(
        "the partition has moved", LIMIT, () -> topic.isWhole(survivor), isWhole -> isWhole);
    assertThat(topic.trace(survivor, id)).isEqualTo(before);
    assertThat(before.path("published_by").asText()).isEqualTo(publisher);
    assertThat(before.at("/channels/0/state").asText()).isEqualTo("finished");
    assertThat(before.at("/channels/0/finished_by").asText()).isEqualTo(client);
    cluster.recover();
    assertThat(topic.trace(victim, id)).isEqualTo(before);
  }

  /**
   * {@code HttpConsumeScenario} covers the rest. A partition may still be moving; then its messages
   * are redelivered.
   */
  @Test
  void messagesReceivedFromOneNodeAreFinishedThroughTheOther() throws Exception {
    TwoPartitionTopic topic = TwoPartitionTopic.create(cluster, "polled", "c");
    publish(survivor, topic, 0, 20);
    String query = "?topic=" + topic.name() + "&channel=c";
    int finished = 0;
    for (int turn = 0; finished < 20; turn++) {
      ClusterNode giving = cluster.nodes().get(turn % 2);
      ClusterNode finishing = cluster.nodes().get((turn + 1) % 2);
      JsonNode messages =
          TwoPartitionTopic.post(giving, "/channel/receive" + query + "&wait=1s").path("messages");
      String receipts = String.join("&receipt=", messages.findValuesAsText("receipt"));
      finished +=
          finishing
              .http()
              .post("/channel/finish" + query + "&receipt=" + receipts)
              .json()
              .path("done")
              .asInt();
    }
    assertThat(finished).isEqualTo(20);
    assertThat(topic.left(victim, "c")).isZero();
  }

  private static String next(NsqConnection consumer, String id) throws Exception {
    ReceivedMessage delivery = consumer.delivery();
    while (!delivery.id().equals(id)) {
      consumer.fin(delivery.id());
      delivery = consumer.delivery();
    }
    return id;
  }

  private static List<String> story(TwoPartitionTopic topic, ClusterNode asked, String id)
      throws Exception {
    List<String> story = new ArrayList<>();
    for (JsonNode each : topic.trace(asked, id).at("/channels/0/timeline")) {
      story.add(
          "%s %d to %s at %s"
              .formatted(
                  each.path("event").asText(),
                  each.path("attempts").asInt(),
                  each.path("client_id").asText(),
                  each.path("remote_address").asText()));
    }
    return story;
  }

  @Test
  void nothingIsLostWhenAnOwnerIsKilledWhileDeadLetteringAndAllCanBeRedriven() throws Exception {
    long seed = Long.getLong("seed", System.nanoTime());
    System.out.println("InspectFailoverTest: -Dseed=" + seed);
    int deliveriesBeforeKill = new Random(seed).nextInt(DELIVERIES_BEFORE_KILL_MAX);
    TwoPartitionTopic topic = TwoPartitionTopic.create(cluster, "failing", "c", "other");
    TwoPartitionTopic.post(
        survivor, "/channel/config?topic=" + topic.name() + "&channel=c&max-attempts=" + ATTEMPTS);
    Set<String> good = new TreeSet<>();
    Set<String> bad = new TreeSet<>();
    try (NsqConnection publisher = NsqConnection.open(survivor.tcp())) {
      for (int n = 0; n < MESSAGES; n += BATCH) {
        List<byte[]> batch = new ArrayList<>();
        for (int i = n; i < n + BATCH; i++) {
          Set<String> kind = i % GOOD_ONE_IN == 0 ? good : bad;
          String body = (kind == good ? "good " : "bad ") + i;
          kind.add(body);
          batch.add(body.getBytes(US_ASCII));
        }
        publisher.mpub(topic.in(n / BATCH % 2), batch);
      }
    }
    try (PickyConsumer consumer =
        new PickyConsumer(survivor.tcp(), topic.name(), "c", good::contains)) {
      consumer.consume(deliveriesBeforeKill);
      victim.kill9();
      drain(consumer, topic, "c", List.of(survivor));
      assertThat(consumer.requeues().keySet()).isEqualTo(bad);
      assertThat(consumer.requeues().values())
          .as("the failover uses up no attempts")
          .allMatch(count -> count >= ATTEMPTS);
      assertThat(new TreeSet<>(consumer.finished().values())).isEqualTo(good);
    }
    cluster.recover(); // may exceed a consumer's heartbeat timeout
    assertThat(drain(topic, "c")).isEmpty();

    TwoPartitionTopic letters = new TwoPartitionTopic(cluster, topic.name() + ".c.dead");
    for (ClusterNode asked : cluster.nodes()) {
      List<JsonNode> dead = topic.peek(asked, "c", "dead");
      assertThat(bodies(dead)).as("seen by %s", asked).containsExactlyElementsOf(bad);
      assertThat(partitions(dead)).containsExactly(0, 1);
    }
    long count =
        Await.until(
            "the dead letters are counted",
            LIMIT,
            () -> letters.left(survivor, "redrive"),
            left -> left >= 0);
    System.out.println(
        (count - bad.size()) + " of " + bad.size() + " were dead-lettered more than once");
    assertThat(redrive(topic.name(), "true")).isEqualTo(count);
    assertThat(redrive(topic.name(), "false")).isEqualTo(count);
    Collection<String> again = drain(topic, "c");
    assertThat(again).hasSize((int) count);
    assertThat(new TreeSet<>(again)).isEqualTo(bad);
    assertThat(drain(topic, "other")).hasSize(MESSAGES).containsAll(good).containsAll(bad);
    assertThat(letters.left(victim, "redrive")).isZero();
  }

  /** Works regardless of which node has the dead letters. */
  private long redrive(String topic, String dryRun) throws Exception {
    String path = "/channel/redrive?topic=" + topic + "&channel=c&limit=10000&dry_run=" + dryRun;
    JsonNode redriven = TwoPartitionTopic.post(victim, path);
    assertThat(redriven.path("left").asInt()).as("%s", redriven).isZero();
    assertThat(redriven.path("more").asBoolean()).as("%s", redriven).isFalse();
    return redriven.path("redriven").asLong();
  }

  /** Finishes all of a channel's messages and returns their bodies. */
  private Collection<String> drain(TwoPartitionTopic topic, String channel) throws Exception {
    try (PickyConsumer consumer =
        new PickyConsumer(victim.tcp(), topic.name(), channel, body -> true)) {
      drain(consumer, topic, channel, cluster.nodes());
      return consumer.finished().values();
    }
  }

  /** Consumes until all the given nodes report that nothing is left. */
  private static void drain(
      PickyConsumer consumer, TwoPartitionTopic topic, String channel, List<ClusterNode> witnesses)
      throws Exception {
    for (ClusterNode asked : witnesses) {
      Await.until(
          "nothing is left in " + channel + ", says " + asked,
          LIMIT,
          () -> {
            consumer.consume(Integer.MAX_VALUE);
            return topic.left(asked, channel);
          },
          left -> left == 0);
    }
  }

  private static Set<String> bodies(List<JsonNode> messages) {
    return messages.stream()
        .map(message -> message.path("body").asText())
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
