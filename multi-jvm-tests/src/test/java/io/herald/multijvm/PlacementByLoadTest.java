package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests load-based placement on nodes that share a store. Hot partitions are spread out and move to
 * a joining node, without losing acknowledged messages.
 */
@Tag("long")
@HeraldOnly("does not move topics")
@Timeout(900)
@StartsCluster
class PlacementByLoadTest {
  private static final int TOPICS = 8;

  /** Their shards are six apart, so round robin puts them on one node of two, and of three. */
  private static final List<String> HOT = List.of("hotA", "hotG", "hotM");

  private static final int BATCH = 20;
  private static final Duration BETWEEN_BATCHES = Duration.ofMillis(50);
  private static final Duration LIMIT = Duration.ofSeconds(90);

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private final List<BrokerProcess> nodes = new ArrayList<>();
  private final Map<String, Publisher> publishers = new TreeMap<>();
  private LaunchOptions options;

  @BeforeEach
  void startTwoNodes() throws Exception {
    options = CASSANDRA.node().withMaxHeapMebibytes(256).withHerald("--rebalance-interval", "1s");
    nodes.add(BrokerProcess.start(options));
    options = options.withHerald("--cluster-seed", cluster().get("self").asText());
    join();
  }

  private void join() throws Exception {
    nodes.add(BrokerProcess.start(options));
    int members = nodes.size();
    Await.until(
        members + " members are up",
        LIMIT,
        this::cluster,
        cluster ->
            cluster
                .get("members")
                .findValuesAsText("status")
                .equals(Collections.nCopies(members, "up")));
  }

  @AfterEach
  void stop() throws IOException {
    publishers.values().forEach(Publisher::interrupt);
    for (BrokerProcess node : nodes) {
      node.close();
    }
  }

  @Test
  void hotPartitionsAreSpreadOutAndMoveToAJoiningNode() throws Exception {
    http().change("/topic/create?topic=pair&partition_num=2");
    Await.until(
        "its partitions are on both nodes",
        LIMIT,
        () -> nodesWith("pair"),
        nodes -> nodes.size() == 2);
    for (int i = 0; i < TOPICS; i++) {
      http().change("/topic/create?topic=topic" + i);
      http().change("/channel/create?topic=topic" + i + "&channel=channel");
    }
    Await.until(
        "each node has half of the topics",
        LIMIT,
        this::topicsByNode,
        topics -> topics.values().stream().allMatch(has -> has.size() == TOPICS / 2));
    for (String topic : HOT) {
      http().change("/topic/create?topic=" + topic);
      http().change("/channel/create?topic=" + topic + "&channel=channel");
      publishers.put(topic, new Publisher(topic));
      publishers.get(topic).start();
    }
    awaitHotTopicsOn(2);
    Await.until(
        "a node reports its load",
        LIMIT,
        () -> cluster().get("members").findValues("load"),
        loads -> loads.stream().anyMatch(load -> load.asInt() > BATCH));

    join();
    awaitHotTopicsOn(3);
    assertThat(nodes.stream().flatMap(node -> node.logged("moving shards").stream()))
        .as("why they moved")
        .hasSizeGreaterThan(1)
        .allMatch(line -> line.contains("because"));

    publishers.values().forEach(Publisher::interrupt);
    for (Publisher publisher : publishers.values()) {
      publisher.join();
      Set<Long> received = received(publisher.topic, publisher.ledger);
      // The containsAll and isSubsetOf of AssertJ take quadratic time, which is minutes here.
      assertThat(publisher.ledger.acknowledged()).allMatch(received::contains);
      assertThat(received).allMatch(publisher.ledger.attempted()::contains);
    }
  }

  /** Consumes a topic until every acknowledged message has arrived. */
  private Set<Long> received(String topic, PublishLedger ledger) throws Exception {
    try (ClusterConsumer consumer = new ClusterConsumer(nodes.get(0), topic, "channel", 1000)) {
      return consumer.finishUntil(ledger.acknowledged(), message -> LoadMessage.of(message).id());
    }
  }

  private void awaitHotTopicsOn(int count) throws Exception {
    Await.until(
        HOT + " are on " + count + " nodes",
        LIMIT,
        () -> HOT.stream().map(this::nodesWith).toList(),
        ports ->
            ports.stream().allMatch(each -> each.size() == 1) && Set.copyOf(ports).size() == count);
  }

  private Map<Integer, Set<String>> topicsByNode() {
    Map<Integer, Set<String>> topics = new TreeMap<>();
    nodes.forEach(node -> topics.put(node.tcp().getPort(), new TreeSet<>()));
    for (int i = 0; i < TOPICS; i++) {
      String topic = "topic" + i;
      nodesWith(topic).forEach(port -> topics.get(port).add(topic));
    }
    return topics;
  }

  private List<Integer> nodesWith(String topic) {
    return HttpProbe.producersOf(topic, get("/nodes"));
  }

  private JsonNode cluster() {
    return get("/cluster");
  }

  private JsonNode get(String path) {
    try {
      return new HttpProbe(nodes.get(0).lookupHttp()).get(path).json();
    } catch (IOException | InterruptedException failure) {
      throw new AssertionError(path, failure);
    }
  }

  private HttpProbe http() {
    return new HttpProbe(nodes.get(0).http());
  }

  /** Publishes at a steady rate until interrupted, ignoring rejections while its topic moves. */
  private final class Publisher extends Thread {
    private final String topic;
    private final PublishLedger ledger = new PublishLedger();
    private final Random random = new Random();

    Publisher(String topic) {
      super("publisher of " + topic);
      this.topic = topic;
    }

    @Override
    public void run() {
      while (!isInterrupted()) {
        try (NsqConnection connection = NsqConnection.open(nodes.get(1).tcp())) {
          while (!isInterrupted()) {
            publish(connection);
            LockSupport.parkNanos(BETWEEN_BATCHES.toNanos());
          }
        } catch (IOException refused) {
          LockSupport.parkNanos(BETWEEN_BATCHES.toNanos()); // not acknowledged; keep publishing
        }
      }
    }

    private void publish(NsqConnection connection) throws IOException {
      List<LoadMessage> messages = new ArrayList<>();
      List<byte[]> bodies = new ArrayList<>();
      for (int i = 0; i < BATCH; i++) {
        LoadMessage message = LoadMessage.next(0);
        ledger.attempted(message.id());
        messages.add(message);
        bodies.add(message.body(random));
      }
      connection.mpub(topic, bodies);
      messages.forEach(message -> ledger.acknowledged(message.id()));
    }
  }
}
