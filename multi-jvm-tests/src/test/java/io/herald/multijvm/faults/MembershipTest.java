package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.load.Workload;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.FollowerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.multijvm.protocol.PortFuzzer;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.Volume;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Operates one replicated cluster under one workload and one continuous backup. To add a case, add
 * a phase to {@link Journey#strike}. {@code -Dfaults.seed=N} selects other victims.
 */
@Tag("long")
@Tag("turn-3")
@HeraldOnly("has no replication")
@StartsCluster
class MembershipTest {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  /** Leaves the CPU to the nodes while a test polls large responses. */
  private static final Duration PACE = Duration.ofMillis(500);

  /** Three groups split into this many for a fourth node. Each then has one topic. */
  private static final int GROUPS = 6;

  /** In a backup, only the segments of {@link Journey#fillArchive} reach this size. */
  private static final int SEALED_BYTES = 384 << 10;

  @TempDir private Path archive;
  @TempDir private Path files;
  @TempDir private Path destination;
  private FollowerProcess follower; // null until it is started

  @AfterEach
  void killFollower() {
    if (follower != null) {
      follower.close();
    }
  }

  @Test
  void aClusterGrowsRepairsItselfRecoversAndShrinks() throws Exception {
    play(Long.getLong("faults.seed", 1));
  }

  @RepeatedTest(3)
  @Tag("campaign")
  void withOtherVictimsAndInterruptions() throws Exception {
    play(Long.getLong("faults.seed", System.nanoTime()));
  }

  private void play(long seed) throws Exception {
    Journey journey = new Journey();
    try (TestCluster cluster = TestCluster.start(journey.shape())) {
      RoundResult result = new Round(journey, seed, cluster).play(1, 1);
      System.out.println(result.row());
      assertThat(result.report().violations()).as("seed %d, %s", seed, result.history()).isEmpty();
      for (ClusterNode node : cluster.created()) {
        assertThat(node.logOfAllLives()).doesNotContain("\tat ", "OutOfMemoryError");
      }
    }
  }

  private final class Journey implements Fault {
    private Stage stage;
    private TestCluster cluster;
    private Workload load;
    private Random random;

    /** The node that the operator uses. It may crash, but it is never lost or removed. */
    private ClusterNode entry;

    private List<ClusterNode> lost;

    @Override
    public String name() {
      return "membership";
    }

    /** Starting nodes starve the others, and repeated failovers would postpone splits and moves. */
    @Override
    public ClusterShape shape() {
      return ClusterShape.THREE_REPLICATED.with(
          List.of(
              "--cluster-failure-after=8s",
              "--replace-after=20s",
              "--rebalance-interval=3s",
              "--busy-poll=false",
              "--archive=" + archive,
              "--segment-bytes=1MiB",
              "--local-retention-age=0s",
              "--retention-check-interval=2s",
              "--dedup-window=24h"));
    }

    @Override
    public Workload.Plan plan() {
      return Workload.Plan.keyed(GROUPS, Volume.of(12, 120), 200);
    }

    @Override
    public void strike(Stage given) throws Exception {
      stage = given;
      cluster = stage.cluster();
      load = stage.workload();
      random = stage.random();
      entry = cluster.nodes().get(0);

      phase("archive some segments", this::fillArchive);
      List<Path> sealed = sealedObjects();
      assertThat(sealed).hasSizeGreaterThanOrEqualTo(GROUPS / 2);
      phase("grow to four, with a crash during a split or a move", this::grow);
      phase("back up and restore", this::backUpAndRestore);
      phase("lose the disk of the node that serves the backup, and repair", this::loseOne);
      phase("replace it at the same address", cluster::recover);
      phase("lose two, recover, and add two", this::loseTwo);
      phase("reject the lost nodes", this::rejectLostNodes);
      phase("shrink to three", this::shrink);
      phase("restore the continuous backup", () -> restoreNewestPoint(sealed));
      phase("fuzz every port", () -> PortFuzzer.fuzz(entry, random.nextLong()));
    }

    /**
     * Each phase must end with all replicas on the running nodes, all topics in service, and a new
     * backup point.
     */
    private void phase(String name, Stage.Action action) throws Exception {
      long begin = System.nanoTime();
      try {
        stage.during(
            name,
            () -> {
              action.run();
              cluster.awaitSettled();
              load.awaitProgress(load.topics());
              follower.awaitNewPoint();
            });
      } catch (Exception | AssertionError failure) {
        for (ClusterNode node : cluster.created()) {
          System.out.println(node + " at " + node.clusterAddress() + ": " + node.logTail());
        }
        System.out.println(follower == null ? "no follower" : follower.process().logTail());
        throw new AssertionError(name, failure);
      }
      long seconds = Duration.ofNanos(System.nanoTime() - begin).toSeconds();
      System.out.println("MembershipTest: " + name + ": " + seconds + " s");
    }

    /** One topic of each group, so that evicted messages take part in every change. */
    private void fillArchive() throws Exception {
      List<String> topics = load.topics().subList(0, GROUPS / 2);
      for (String topic : topics) {
        load.fill(topic, 1_200_000);
      }
      for (String topic : topics) {
        Await.until(
            topic + " has an archived segment",
            LIMIT,
            () -> entry.http().get("/topic/describe?topic=" + topic).json(),
            json -> json.path("archived_bytes").asLong() > 0);
      }
      follow(any());
    }

    private void follow(ClusterNode serving) throws Exception {
      List<ClusterNode> nodes =
          Stream.concat(Stream.of(serving), cluster.others(serving).stream()).toList();
      follower = FollowerProcess.backup(destination, ClusterNode.serverFlag(nodes));
    }

    private void grow() throws Exception {
      ClusterNode added = cluster.add(entry).with("--retention-age=1s", "--dedup-keys-max=1");
      FutureTask<?> joining = inBackground(added::start);
      int group = 1 + random.nextInt(GROUPS / 2);
      List<String> moments =
          List.of(
              "Splitting Raft group " + group,
              "Raft group " + group + " has split off",
              "Moving a replica of Raft group");
      interrupt(awaitLogged(moments.get(random.nextInt(moments.size()))));
      joining.get();
      cluster.awaitUp();
      entry.admin().awaitDataGroups(GROUPS);
      awaitShares();
      assertThat(entry.lookup().get("/cluster").text()).contains("uses --retention-age=72h");
      Await.until(
          "the new node inherits the retention",
          LIMIT,
          () -> added.http().get("/topic/config?topic=" + load.topics().get(0)).text(),
          text -> text.contains("\"72h\""));
    }

    /** The topics are equally busy. */
    private void awaitShares() throws Exception {
      for (ClusterNode node : cluster.nodes()) {
        Await.until(
            node + " leads some topics, and stores most but not all",
            LIMIT,
            () -> {
              Await.pass(PACE);
              JsonNode led = node.http().get("/stats?format=json").json().path("topics");
              String logs = String.join(" ", node.dataPath().resolve("journal").toFile().list());
              return List.of(topicsIn(led.toString()), topicsIn(logs));
            },
            counts -> counts.get(0) > 0 && counts.get(1) >= GROUPS / 2 && counts.get(1) < GROUPS);
      }
      cluster.awaitSettled();
    }

    private long topicsIn(String text) {
      return load.topics().stream().filter(text::contains).count();
    }

    /** No node has all the data, but any node can back it up. */
    private void backUpAndRestore() throws Exception {
      String backup = files.resolve("backup").toString();
      long before = System.currentTimeMillis();
      retry("backup", backup, server(any()));
      verifyRestored(backup, before);
    }

    /** The follower has seen splits, moves, failovers, and a recovery that may shorten logs. */
    private void restoreNewestPoint(List<Path> sealed) throws Exception {
      long before = System.currentTimeMillis();
      follower.awaitNewPoint();
      if (!Volume.isLong()) { // a campaign has enough traffic for other large objects
        assertThat(sealedObjects()).as("no sealed segment is sent again").isEqualTo(sealed);
      }
      HeraldTool.run("verify", "--backup=" + destination);
      verifyRestored(destination.toString(), before);
    }

    private List<Path> sealedObjects() {
      return LiveFiles.below(destination)
          .filter(object -> LiveFiles.bytes(object) >= SEALED_BYTES)
          .sorted()
          .toList();
    }

    /** The restored node has no archive, so the backup must have the evicted messages. */
    private void verifyRestored(String backup, long before) throws Exception {
      Path data = files.resolve("restored-" + before);
      HeraldTool.run("restore", backup, "--data-path=" + data);
      try (BrokerProcess restored =
          BrokerProcess.start(LaunchOptions.defaults().withDataPath(data))) {
        load.verifyRestored(restored, before);
      }
    }

    private void loseOne() throws Exception {
      ClusterNode victim = any();
      follower.stop();
      follow(victim);
      follower.awaitNewPoint();
      victim.kill9();
      WorkDirectory.delete(victim.dataPath());
    }

    /** The metadata group loses its majority, and so do some of the others. */
    private void loseTwo() throws Exception {
      awaitShares();
      long safe = System.currentTimeMillis();
      load.awaitProgress(load.topics());
      retry("verify", "--replicas", server(entry)); // so all replicas have the earlier messages
      cluster.awaitSettled();
      List<String> voters = ClusterProbe.replicas(entry.admin().groups().get(0));
      lost =
          cluster.others(entry).stream()
              .filter(node -> voters.contains(node.clusterAddress()))
              .limit(2)
              .toList();
      List<String> addresses = ClusterNode.clusterAddresses(lost);
      lost.forEach(cluster::discard);

      Set<String> announced = entry.admin().planRecovery(addresses);
      assertThat(announced).isNotEmpty().isSubsetOf(load.topics()).hasSizeLessThan(GROUPS);
      load.awaitProgress(load.topics().stream().filter(t -> !announced.contains(t)).toList());
      for (String topic : announced) {
        expectUnavailable(topic);
      }
      expectNoRecoveryWithout(any(), addresses);
      load.allowLoss(announced, safe);
      assertThat(entry.admin().recover(addresses)).isSubsetOf(announced);
      cluster.add(entry);
      cluster.add(entry);
      cluster.recover();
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
        Await.until(
            node + " rejects a request with the reason",
            LIMIT,
            () -> node.http().post("/topic/create?topic=" + topic),
            response -> response.status() == 503 && response.text().contains("no quorum"));
        try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
          assertThatThrownBy(() -> publisher.pub(topic, "rejected"))
              .hasMessageContaining("E_PUB_FAILED");
        }
      }
      awaitLogged("has no quorum");
    }

    private void expectNoRecoveryWithout(ClusterNode responding, List<String> addresses)
        throws Exception {
      String named = String.join(",", addresses) + "," + responding.clusterAddress();
      Await.until(
          "a node that responds cannot be declared lost",
          () -> {
            HttpProbe.Response response =
                entry.lookup().post("/cluster/recover?execute=true&lost=" + named);
            assertThat(response.status()).as(response.text()).isNotEqualTo(200);
            return response.text();
          },
          text -> text.contains(responding.clusterAddress()));
    }

    /** Together, they are a majority of their former groups. */
    private void rejectLostNodes() throws Exception {
      forAll(
          lost, node -> assertThatThrownBy(node::start).hasMessageContaining("has been removed"));
    }

    private void shrink() throws Exception {
      ClusterNode spared = any();
      String address = spared.clusterAddress();
      Await.until(
          "a removal starts",
          () -> entry.lookup().post("/cluster/remove?node=" + address).status() == 200);
      retry("cluster", "remove", "--cancel", address, server(entry));
      ClusterNode removed =
          cluster.others(entry).stream().filter(node -> node != spared).findFirst().orElseThrow();
      retry("cluster", "remove", removed.clusterAddress(), server(entry));
      removed.stop();
      cluster.discard(removed);
      cluster.awaitUp();
      String path = "/cluster/remove?node=" + any().clusterAddress();
      Await.until("three nodes must remain", () -> entry.lookup().post(path).status() == 409);
    }

    /** Kills and restarts a node. A campaign may use SIGTERM instead, and may stop all nodes. */
    private void interrupt(ClusterNode one) throws Exception {
      boolean isOfAll = Volume.isLong() && random.nextBoolean();
      boolean isGraceful = Volume.isLong() && random.nextBoolean();
      List<ClusterNode> victims = isOfAll ? cluster.running() : List.of(one);
      forAll(victims, isGraceful ? ClusterNode::stop : ClusterNode::kill9);
      forAll(victims, ClusterNode::start);
    }

    /** Waits for a running node that has logged this text. */
    private ClusterNode awaitLogged(String text) {
      return Await.until(
              "a node logs: " + text,
              LIMIT,
              () ->
                  cluster.running().stream()
                      .filter(node -> node.process().log().contains(text))
                      .findFirst(),
              Optional::isPresent)
          .orElseThrow();
    }

    private ClusterNode any() {
      List<ClusterNode> others = cluster.others(entry);
      return others.get(random.nextInt(others.size()));
    }
  }

  private interface NodeAction {
    void run(ClusterNode node) throws Exception;
  }

  /** Acts on all of these nodes at once. */
  private static void forAll(List<ClusterNode> nodes, NodeAction action) throws Exception {
    List<FutureTask<?>> tasks = new ArrayList<>();
    nodes.forEach(node -> tasks.add(inBackground(() -> action.run(node))));
    for (FutureTask<?> task : tasks) {
      task.get();
    }
  }

  private static FutureTask<?> inBackground(Stage.Action action) {
    FutureTask<?> task =
        new FutureTask<>(
            () -> {
              action.run();
              return null;
            });
    new Thread(task).start();
    return task;
  }

  private static String server(ClusterNode node) {
    return ClusterNode.serverFlag(List.of(node));
  }

  /**
   * Repeats a command if a node did not respond or a leader changed, but not after a difference.
   */
  private static void retry(String... arguments) throws Exception {
    Await.until(
        "herald " + arguments[0] + " succeeds",
        LIMIT,
        () -> HeraldTool.result(arguments),
        result -> {
          assertThat(result.output()).doesNotContain("difference in");
          return result.exitCode() == 0;
        });
  }
}
