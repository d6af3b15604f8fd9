package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A topic with one partition on each of two nodes, and helpers for querying it through any node.
 */
record TwoPartitionTopic(TestCluster cluster, String name) {
  static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration LISTED_WITHIN = Duration.ofSeconds(2);
  private static final int NAMES_MAX = 100;
  private static final int LIMIT_MAX = 1000;

  /**
   * Creates the topic with the first numeric suffix that gives each node one partition. A node that
   * has just restarted gets both until it has as many partitions as the other.
   */
  static TwoPartitionTopic create(TestCluster cluster, String name, String... channels)
      throws Exception {
    ClusterNode node = cluster.nodes().get(0);
    for (int number = 1; number <= NAMES_MAX; number++) {
      TwoPartitionTopic topic = new TwoPartitionTopic(cluster, name + number);
      post(node, "/topic/create?topic=" + topic.name() + "&partition_num=2");
      for (String channel : channels) {
        post(node, "/channel/create?topic=" + topic.name() + "&channel=" + channel);
      }
      if (Await.isMetWithin(LISTED_WITHIN, topic::isOnBoth)) {
        return topic;
      }
    }
    throw new AssertionError("one node gets both partitions of each topic");
  }

  /** Queries each node about itself, because the other node's view lags. */
  private boolean isOnBoth() throws IOException, InterruptedException {
    for (ClusterNode node : cluster.nodes()) {
      JsonNode nodes = node.lookup().get("/nodes").json();
      if (!HttpProbe.producersOf(name, nodes).contains(node.tcp().getPort())) {
        return false;
      }
    }
    return true;
  }

  /** A key whose messages go to this partition. */
  static String key(int partition) {
    return partition == 0 ? "b" : "a"; // 98 and 97
  }

  /** The topic argument that routes a PUB to this partition. */
  String in(int partition) {
    return name + " key=" + key(partition);
  }

  /**
   * Finds a node's partition by publishing to each partition and checking which message the node
   * counts.
   */
  int partitionOf(ClusterNode node) throws Exception {
    try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
      for (int partition = 0; partition < 2; partition++) {
        long before = stored(node);
        publisher.pub(in(partition), "probe");
        if (stored(node) > before) {
          return partition;
        }
      }
    }
    throw new AssertionError(node + " has no partition of " + name);
  }

  /** The number of messages in a node's own partition. */
  long stored(ClusterNode node) throws Exception {
    return node.http()
        .get("/stats?format=json&local=true&topic=" + name)
        .json()
        .at("/topics/0/message_count")
        .asLong();
  }

  /** Sends a POST that must succeed, and returns the response. */
  static JsonNode post(ClusterNode node, String path) throws Exception {
    return answer(node.http().post(path));
  }

  JsonNode trace(ClusterNode node, String id) throws Exception {
    return get(node, "/message/trace?topic=" + name + "&id=" + id);
  }

  /** The results of a search over all retained messages. */
  List<JsonNode> search(ClusterNode node, String filter) throws Exception {
    JsonNode found = get(node, "/message/search?topic=" + name + "&" + filter);
    assertThat(found.path("complete").asBoolean()).as(filter).isTrue();
    assertThat(found.path("looked_at")).as("partitions that were looked at").hasSize(2);
    return list(found.path("messages"));
  }

  /** The messages of a channel that are in this state. */
  List<JsonNode> peek(ClusterNode node, String channel, String state) throws Exception {
    String path = "/channel/peek?topic=%s&channel=%s&state=%s&limit=%d";
    JsonNode peeked = get(node, path.formatted(name, channel, state, LIMIT_MAX));
    assertThat(peeked.path("truncated").asBoolean()).isFalse();
    return list(peeked.path("messages"));
  }

  /** True if both partitions are available. */
  boolean isWhole(ClusterNode node) throws Exception {
    return counts(node).size() == 2;
  }

  /**
   * The number of a channel's unfinished messages across all partitions, whose counts must be
   * consistent; -1 while a partition is moving.
   */
  long left(ClusterNode node, String channel) throws Exception {
    List<JsonNode> counts = counts(node);
    long left = counts.isEmpty() ? -1 : 0;
    for (JsonNode partition : counts) {
      for (JsonNode each : partition.path("channels")) {
        if (each.path("channel").asText().equals(channel)) {
          for (String state : List.of("ready", "in_flight", "deferred", "deadLettering", "held")) {
            left += each.path(state).asLong();
          }
        }
      }
    }
    return left;
  }

  /** The counts of all partitions; empty while one is moving. */
  private List<JsonNode> counts(ClusterNode node) throws Exception {
    Optional<JsonNode> counts = ask(node, "/verify?topic=" + name);
    counts.ifPresent(
        each -> assertThat(each.path("consistent").asBoolean()).as("%s", each).isTrue());
    return counts.map(each -> list(each.at("/topics/0/partitions"))).orElse(List.of());
  }

  /** Returns the response to a query once all partitions are available. */
  private static JsonNode get(ClusterNode node, String path) throws Exception {
    return Await.until(node + " answers " + path, LIMIT, () -> ask(node, path), Optional::isPresent)
        .orElseThrow();
  }

  /** Empty while a partition is moving, which causes a 503 or a timeout. */
  private static Optional<JsonNode> ask(ClusterNode node, String path) throws Exception {
    HttpProbe.Response answer;
    try {
      answer = node.http().get(path);
    } catch (HttpTimeoutException isMoving) {
      return Optional.empty();
    }
    return answer.status() == 503 ? Optional.empty() : Optional.of(answer(answer));
  }

  private static JsonNode answer(HttpProbe.Response answer) throws IOException {
    assertThat(answer.status()).as(answer.text()).isEqualTo(200);
    return answer.json();
  }

  private static List<JsonNode> list(JsonNode array) {
    List<JsonNode> all = new ArrayList<>();
    array.forEach(all::add);
    return all;
  }
}
