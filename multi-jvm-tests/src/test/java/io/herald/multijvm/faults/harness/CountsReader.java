package io.herald.multijvm.faults.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.history.FinalCounts;
import io.herald.multijvm.faults.history.FinalCounts.Account;
import io.herald.multijvm.harness.HttpProbe;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Reads {@code /stats} of all nodes. */
public final class CountsReader {
  private final TestCluster cluster;
  private final int startsBefore;

  /** Starts tracking. If a node starts later, the counts are incomplete. */
  public CountsReader(TestCluster cluster) {
    this.cluster = cluster;
    this.startsBefore = cluster.starts();
  }

  /** The counts that all nodes report for these topics. */
  public FinalCounts read(Set<String> topics) throws IOException, InterruptedException {
    List<Account> accounts = new ArrayList<>();
    for (ClusterNode node : cluster.running()) {
      String path = "/stats?format=json&include_clients=false&include_mem=false";
      for (JsonNode topic : node.http().get(path).json().path("topics")) {
        if (topics.contains(topic.path("topic_name").asText())) {
          addTopic(node, topic, accounts);
        }
      }
    }
    return new FinalCounts(accounts, cluster.starts() == startsBefore && !canMove());
  }

  /**
   * False while a partition is moving or has unfinished messages. A moving partition is in no
   * node's {@code /stats}, so this queries all partitions.
   */
  public boolean isNothingOnItsWay(Set<String> topics) throws IOException, InterruptedException {
    for (String topic : canMove() ? topics : Set.<String>of()) {
      HttpProbe.Response counts = cluster.running().get(0).http().get("/verify?topic=" + topic);
      if (counts.status() != HttpURLConnection.HTTP_OK) {
        return false;
      }
      for (String state : List.of("ready", "in_flight", "deferred")) {
        if (counts.json().findValues(state).stream().anyMatch(count -> count.asLong() > 0)) {
          return false;
        }
      }
    }
    return true;
  }

  /** Whether partitions move between nodes; one that is moving is in no node's stats. */
  private boolean canMove() {
    return cluster.shape().isShared() && cluster.shape().nodeCount() > 1;
  }

  private static void addTopic(ClusterNode node, JsonNode topic, List<Account> accounts) {
    String name = topic.path("topic_name").asText();
    accounts.add(account(node, name, "", topic));
    for (JsonNode channel : topic.path("channels")) {
      accounts.add(account(node, name, channel.path("channel_name").asText(), channel));
    }
  }

  private static Account account(ClusterNode node, String topic, String channel, JsonNode stats) {
    return new Account(
        node.toString(),
        topic,
        channel,
        stats.path("depth").asLong() + stats.path("blocked_depth").asLong(),
        stats.path("in_flight_count").asLong(),
        stats.path("deferred_count").asLong(),
        stats.path("message_count").asLong());
  }
}
