package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.common.format.DataFormat;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.load.Workload;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.PreviousBuild;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Upgrades a replicated cluster from the {@link PreviousBuild} under load, with a rollback before
 * its new format is on. While this build has no new format, a rollback also works at the end.
 */
@Tag("long")
@Tag("turn-2")
@HeraldOnly("has no replication")
@StartsCluster
class RollingUpgradeTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int NEWEST = DataFormat.NEWEST.number();
  private static final int PREVIOUS = PreviousBuild.FORMAT.number();
  private static final boolean HAS_NEW_FORMAT = NEWEST > PREVIOUS;
  private static final List<String> THIS_BUILD = List.of();

  /** One in each data group, so that every request crosses nodes. */
  private static final int PARTITIONS = 3;

  @Test
  void nothingIsLostAndEveryNodeServesEveryOperation() throws Exception {
    Upgrade upgrade = new Upgrade(PreviousBuild.command());
    long seed = Long.getLong("faults.seed", 1);
    try (TestCluster cluster = TestCluster.start(upgrade.shape(), upgrade.previous())) {
      RoundResult result = new Round(upgrade, seed, cluster).play(1, 500);
      System.out.println(result.row());
      Rounds.assertKept(result);
      for (ClusterNode node : cluster.nodes()) {
        assertThat(node.logOfAllLives().lines()).noneMatch(line -> line.contains("serializ"));
      }
      ClusterNode last = cluster.nodes().get(2);
      last.stop();
      last.install(upgrade.previous());
      if (HAS_NEW_FORMAT) {
        assertThatThrownBy(last::start).hasMessageContaining("has format " + NEWEST);
      } else {
        last.start();
      }
    }
  }

  private record Upgrade(List<String> previous) implements Fault {
    @Override
    public String name() {
      return "rolling upgrade";
    }

    @Override
    public ClusterShape shape() {
      return ClusterShape.THREE_REPLICATED.with(
          List.of("--busy-poll=false", "--cluster-failure-after=8s"));
    }

    @Override
    public Workload.Plan plan() {
      return new Workload.Plan(PARTITIONS, 1, Volume.of(45, 600), 200, false);
    }

    @Override
    public void strike(Stage stage) throws Exception {
      List<ClusterNode> nodes = stage.cluster().nodes();
      awaitFormat(nodes, PREVIOUS);
      replace(stage, 0, THIS_BUILD);
      replace(stage, 1, THIS_BUILD);
      operate(stage, "upgraded");
      JsonNode format = nodes.get(0).lookup().get("/cluster").json().get("format");
      assertThat(format.get("allowed").asInt()).isEqualTo(PREVIOUS);
      if (HAS_NEW_FORMAT) {
        assertThat(format.get("waiting_for"))
            .map(JsonNode::asText)
            .contains(nodes.get(2).clusterAddress());
      }
      replace(stage, 1, previous);
      operate(stage, "rolled-back");
      replace(stage, 2, THIS_BUILD);
      replace(stage, 1, THIS_BUILD);
      awaitFormat(nodes, NEWEST);
      stage.go(300, 1500);
      assertThat(
              LiveFiles.containing(
                  nodes.get(0).dataPath().resolve("journal"), "CursorAdvanced@" + NEWEST))
          .isNotEmpty();
    }
  }

  private static void awaitFormat(List<ClusterNode> nodes, int format) throws Exception {
    for (ClusterNode node : nodes) {
      expect(node.lookup(), "/cluster", json -> json.at("/format/in_use").asInt() == format);
    }
  }

  private static void replace(Stage stage, int index, List<String> build) throws Exception {
    ClusterNode node = stage.cluster().nodes().get(index);
    stage.during(
        "new build on " + node,
        () -> {
          node.stop();
          node.install(build);
          stage.cluster().recover();
          stage.cluster().awaitSettled();
        });
    stage.go(300, 1500);
  }

  /** Changes a topic through each node, and reads the result through the next one. */
  private static void operate(Stage stage, String prefix) throws Exception {
    List<ClusterNode> nodes = stage.cluster().nodes();
    for (ClusterNode node : nodes) {
      String topic = "?topic=" + prefix + node.index();
      String channel = topic + "&channel=c";
      HttpProbe http = node.http();
      ClusterNode next = nodes.get((node.index() + 1) % nodes.size());
      http.change("/topic/create" + topic + "&ordered=true");
      http.change(
          "/topic/partition/expand" + topic + "&remap-keys=true&partition_num=" + PARTITIONS);
      http.change("/channel/create" + channel);
      http.change("/channel/config" + channel + "&max-attempts=77");
      for (int key = 0; key < PARTITIONS; key++) {
        String path = "/pub" + topic + "&header.tenant=shop&key=" + key + "&once=" + key;
        Await.until(path, LIMIT, () -> http.post(path, "needle").text(), "OK"::equals);
      }
      inspect(next, topic, channel);
      http.change("/channel/empty" + channel);
      expectMessages(next, "/channel/peek" + channel, 0);
      http.change("/channel/seek" + channel + "&to=beginning");
      expectMessages(next, "/channel/peek" + channel, PARTITIONS);
      remindAndSchedule(http, next.http(), topic);
      http.change("/channel/pause" + channel);
      expect(
          next.http(),
          "/topic/describe" + topic,
          json -> json.at("/channels/0/paused").asBoolean());
      Await.until(
          "the topic is deleted",
          LIMIT,
          () -> http.post("/topic/delete" + topic).status(),
          status -> status == 404);
    }
  }

  private static void remindAndSchedule(HttpProbe http, HttpProbe next, String topic)
      throws Exception {
    for (int key = 0; key < PARTITIONS; key++) {
      String remind = "/pub" + topic + "&defer=3600000&key=cart" + key + "&once=cart" + key;
      String id = http.change(remind, "reminder").header("Herald-Message-Id").orElseThrow();
      next.change("/message/cancel" + topic + "&key=cart" + key);
      expect(
          http,
          "/message/trace" + topic + "&id=" + id,
          json -> json.at("/channels/0/state").asText().equals("canceled"));
    }
    http.change("/topic/schedule" + topic + "&name=leap&cron=0+0+29+2+*", "run");
    expect(next, "/topic/schedule" + topic, json -> json.findValuesAsText("name").contains("leap"));
  }

  private static void inspect(ClusterNode node, String topic, String channel) throws Exception {
    HttpProbe http = node.http();
    String search = "/message/search" + topic + "&header=tenant%3D";
    expectMessages(node, search + "other", 0);
    expectMessages(node, search + "shop&contains=needle", PARTITIONS);
    for (JsonNode found : expectMessages(node, search + "shop", PARTITIONS)) {
      String trace = "/message/trace" + topic + "&id=" + found.path("id").asText();
      expect(http, trace, json -> json.path("key").equals(found.get("key")));
    }
    expect(
        http, "/channel/config" + channel, json -> json.findValuesAsText("value").contains("77"));
    expect(http, "/channel/keys" + channel, json -> json.has("keys"));
    expect(http, "/verify" + topic, json -> json.path("consistent").asBoolean());
    expect(
        http,
        "/stats" + topic + "&format=json",
        json -> json.findValuesAsText("channel_name").contains("c"));
    expect(
        node.lookup(),
        "/lookup" + topic,
        json -> json.at("/channels/0").asText().equals("c") && !json.path("producers").isEmpty());
  }

  private static JsonNode expectMessages(ClusterNode node, String path, int count)
      throws Exception {
    return expect(
            node.http(), path, json -> json.has("messages") && json.get("messages").size() == count)
        .get("messages");
  }

  /** Retries, because partitions are still moving back to the restarted node. */
  private static JsonNode expect(HttpProbe http, String path, Predicate<JsonNode> isExpected)
      throws Exception {
    return Await.until(path, LIMIT, () -> http.get(path).json(), isExpected);
  }
}
