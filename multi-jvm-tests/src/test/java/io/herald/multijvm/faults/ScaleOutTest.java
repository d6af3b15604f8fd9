package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.NumberedLoad.TOPICS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.BrokerProcess;
import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.HeraldTool;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.LaunchOptions;
import io.herald.multijvm.StartsCluster;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Grows a cluster from three nodes to six under load, loses nodes, and shrinks it again. {@code
 * -Dfaults.seed=N} selects other victims.
 */
@Tag("long")
@HeraldOnly("has no replication")
@StartsCluster
class ScaleOutTest {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final double IMBALANCE_MAX = 1.5;

  /** Of the three groups that split for a fourth node. */
  private static final int LAST_TO_SPLIT = 2;

  private final long seed = Long.getLong("faults.seed", 1);
  private final Random random = new Random(new SplittableRandom(seed).nextLong());
  @TempDir private Path archive;
  @TempDir private Path files;
  private TestCluster cluster;
  private NumberedLoad load;

  /** The node that the operator uses. It may crash, but it is never lost or removed. */
  private ClusterNode entry;

  private List<ClusterNode> lost;

  @Test
  void aClusterGrowsRepairsItselfRecoversAndShrinks() throws Exception {
    say("-Dfaults.seed=" + seed);
    List<String> flags =
        List.of(
            "--archive=" + archive,
            "--segment-bytes=1MiB",
            "--local-retention-age=0s",
            "--retention-check-interval=2s",
            "--dedup-window=24h");
    try (TestCluster nodes = TestCluster.start(ClusterShape.THREE_ELASTIC.with(flags));
        NumberedLoad clients = new NumberedLoad(nodes)) {
      cluster = nodes;
      load = clients;
      entry = cluster.nodes().get(0);
      phase("start", this::startLoad);
      phase("grow to four, with a crash during a split", this::growToFour);
      phase("grow to six, with a crash during a move", this::growToSix);
      phase("balance", this::awaitEvenShares);
      phase("back up and restore", this::backUp);
      phase("lose one", () -> any().kill9());
      phase("it returns", cluster::recover);
      phase("lose two and recover", this::loseTwo);
      phase("they return", this::bringBack);
      phase("shrink to three", this::shrink);
      load.verify(entry);
      assertThat(cluster.replicaDifferences()).isEmpty();
      for (ClusterNode node : cluster.created()) {
        assertThat(node.logOfAllLives()).doesNotContain("\tat ", "OutOfMemoryError");
        assertThat(node.ownRestarts()).isEmpty();
      }
      say("verified " + load.acknowledged());
    }
  }

  /** Each phase must end with all replicas on the running nodes, and with all topics in service. */
  private void phase(String name, Stage.Deed deed) throws Exception {
    long begin = System.nanoTime();
    try {
      deed.run();
      cluster.awaitSettled();
      load.awaitProgress(TOPICS);
    } catch (Exception | AssertionError failure) {
      cluster
          .created()
          .forEach(node -> say(node + " at " + node.clusterAddress() + ": " + node.logTail()));
      throw new AssertionError(name + ": " + failure + "; " + load.disruptions(), failure);
    }
    say(
        name
            + ": "
            + Duration.ofNanos(System.nanoTime() - begin).toSeconds()
            + " s, "
            + load.disruptions());
  }

  private void startLoad() throws Exception {
    load.start(entry);
    Await.until(
        "each topic has an archived segment",
        LIMIT,
        () -> {
          long count = 0;
          for (ClusterNode node : cluster.nodes()) {
            count +=
                node.http()
                    .get("/metrics")
                    .text()
                    .lines()
                    .filter(line -> line.matches("herald_topic_archived_bytes.* [1-9].*"))
                    .count();
          }
          Await.pass(Duration.ofSeconds(1)); // these responses are large
          return count;
        },
        count -> count == TOPICS.size());
  }

  private void growToFour() throws Exception {
    Growth.addAndCrash(
        cluster,
        1,
        () -> {
          ClusterNode victim = Growth.awaitSplit(cluster, LAST_TO_SPLIT, random);
          say("the start of the node and two undisturbed splits: " + load.disruptions());
          return victim;
        });
    entry.admin().awaitDataGroups(6);
  }

  private void growToSix() throws Exception {
    Growth.addAndCrash(cluster, 2, () -> Growth.awaitMove(cluster, random));
  }

  /** The fractions of the equally loaded topics that a node leads and has on its disk. */
  private record Share(double led, double stored) {
    static Share of(ClusterNode node) throws Exception {
      JsonNode stats = node.http().get("/stats?format=json").json();
      String logs = String.join(" ", node.dataPath().resolve("journal").toFile().list());
      return new Share(
          fractionIn(stats.path("topics").findValuesAsText("topic_name").toString()),
          fractionIn(logs));
    }

    private static double fractionIn(String text) {
      return (double) TOPICS.stream().filter(text::contains).count() / TOPICS.size();
    }

    boolean isEven() {
      return DoubleStream.of(led * 6, stored * 2)
          .allMatch(ratio -> ratio <= IMBALANCE_MAX && ratio * IMBALANCE_MAX >= 1);
    }

    @Override
    public String toString() {
      return "leads %.2f and stores %.2f".formatted(led, stored);
    }
  }

  private void awaitEvenShares() throws Exception {
    List<Share> even =
        Await.until(
            "each node leads a sixth of the traffic and stores half",
            LIMIT,
            () -> {
              Await.pass(Duration.ofSeconds(1));
              List<Share> shares = new ArrayList<>();
              for (ClusterNode node : cluster.nodes()) {
                shares.add(Share.of(node));
              }
              return shares;
            },
            shares -> shares.stream().allMatch(Share::isEven));
    say("shares: " + even);
  }

  private void backUp() throws Exception {
    String server = "--server=" + NodeAddresses.text(any().process().http());
    String backup = files.resolve("backup").toString();
    Path data = files.resolve("restored");
    Map<String, Integer> acknowledged = load.acknowledged();
    herald("verify", "--replicas", server);
    herald("backup", backup, server);
    herald("restore", backup, "--data-path=" + data);
    try (BrokerProcess restored =
        BrokerProcess.start(
            LaunchOptions.defaults().withDataPath(data).with("--archive=" + archive))) {
      load.verifyBacklog(restored, acknowledged);
    }
  }

  /** Retries if a node did not respond or a leader changed, but never after a difference. */
  private static void herald(String... arguments) throws Exception {
    Await.until(
        "herald " + arguments[0] + " succeeds",
        LIMIT,
        () -> HeraldTool.result(arguments),
        result -> {
          assertThat(result.output()).doesNotContain("difference in");
          return result.exitCode() == 0;
        });
  }

  private void loseTwo() throws Exception {
    awaitEvenShares();
    Map<String, Integer> safe = load.acknowledged();
    load.awaitProgress(TOPICS);
    assertThat(cluster.replicaDifferences()).isEmpty(); // so all replicas have these messages
    cluster.awaitSettled();
    lost = majorityOf(entry.admin().groups().get(1 + random.nextInt(6)));
    List<String> addresses = ClusterNode.clusterAddresses(lost);
    lost.forEach(cluster::discard);

    Set<String> announced = entry.admin().planRecovery(addresses);
    say("without " + lost + ", the dry run announces " + announced);
    assertThat(announced).isNotEmpty().isSubsetOf(TOPICS).hasSizeLessThan(TOPICS.size());
    load.awaitProgress(TOPICS.stream().filter(topic -> !announced.contains(topic)).toList());
    for (String topic : announced) {
      expectUnavailable(topic);
    }
    String responding = any().clusterAddress();
    String mistaken =
        "/cluster/recover?execute=true&lost=" + String.join(",", addresses) + "," + responding;
    Await.until(
        "a node that responds cannot be declared lost",
        () -> {
          HttpProbe.Response response = entry.lookup().post(mistaken);
          assertThat(response.status()).as(response.text()).isNotEqualTo(200);
          return response.text();
        },
        text -> text.contains(responding));

    load.allowLoss(announced, safe);
    assertThat(entry.admin().recover(addresses)).isSubsetOf(announced);
  }

  /** Two of a group's nodes, if possible with its leader. */
  private List<ClusterNode> majorityOf(JsonNode group) {
    return cluster.others(entry).stream()
        .filter(node -> ClusterProbe.replicas(group).contains(node.clusterAddress()))
        .sorted(
            Comparator.comparing(
                node -> !node.clusterAddress().equals(group.path("leader").asText())))
        .limit(2)
        .toList();
  }

  /** Every node must name the topic and the remedy, whether or not it has the last replica. */
  private void expectUnavailable(String topic) throws Exception {
    for (ClusterNode node : cluster.nodes()) {
      Await.until(
          node + " reports " + topic,
          LIMIT,
          () -> node.admin().groups(),
          groups ->
              groups.stream()
                  .anyMatch(
                      group ->
                          group.path("topics").toString().contains(topic)
                              && group.path("problem").asText().contains("cluster recover")));
      long begin = System.nanoTime();
      Await.until(
          node + " rejects a request with the reason",
          LIMIT,
          () -> {
            HttpProbe.Response response = node.http().post("/topic/create?topic=" + topic);
            return response.status() + " " + response.text();
          },
          text -> text.startsWith("503") && text.contains("no quorum"));
      try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
        assertThatThrownBy(() -> publisher.pub(topic, "rejected"))
            .hasMessageContaining("E_PUB_FAILED");
      }
      say(
          node
              + " rejects two requests in "
              + Duration.ofNanos(System.nanoTime() - begin).toMillis()
              + " ms");
    }
    Await.until(
        "the group is named in a log",
        () ->
            cluster.nodes().stream()
                .anyMatch(node -> node.process().log().contains("has no quorum")));
  }

  /** Together, the lost nodes are a majority of their former group. */
  private void bringBack() throws Exception {
    List<FutureTask<?>> starts = new ArrayList<>();
    for (ClusterNode node : lost) {
      FutureTask<?> start =
          new FutureTask<>(
              () -> assertThatThrownBy(node::start).hasMessageContaining("has been removed"));
      starts.add(start);
      new Thread(start).start();
    }
    for (FutureTask<?> start : starts) {
      start.get();
    }
  }

  private void shrink() throws Exception {
    cluster.remove(any());
    cluster.awaitUp();
    String path = "/cluster/remove?node=" + any().clusterAddress();
    Await.until(
        "three nodes must remain",
        () -> entry.lookup().post(path).status(),
        status -> status == 409);
  }

  private ClusterNode any() {
    List<ClusterNode> others = cluster.others(entry);
    return others.get(random.nextInt(others.size()));
  }

  private static void say(String text) {
    System.out.println("ScaleOutTest: " + text);
  }
}
