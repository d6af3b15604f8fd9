package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ClusterConsumer;
import io.herald.multijvm.harness.FollowerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Follows {@code docs/guide/standby.md} under traffic: switches three nodes over and back, and then
 * promotes a standby while they still run.
 */
@Tag("long")
@Tag("turn-4")
@HeraldOnly("has no backups")
@StartsCluster
class StandbyTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String TOPIC = "t";
  private static final String UNREAD = "unread";
  private static final int READY = 100;

  /** Starting processes starve the nodes, and a failover or a move may repeat deliveries. */
  private static final ClusterShape SITE =
      ClusterShape.THREE_REPLICATED.with(
          List.of("--cluster-failure-after=8s", "--rebalance-interval=1h", "--busy-poll=false"));

  private final Deque<AutoCloseable> started = new ArrayDeque<>();
  @TempDir private Path files;
  private MovingClients clients;

  private <T extends AutoCloseable> T closeLater(T resource) {
    started.push(resource);
    return resource;
  }

  @AfterEach
  void closeAll() throws Exception {
    for (AutoCloseable each : started) {
      each.close();
    }
  }

  @Test
  void aSwitchoverLosesAndRepeatsNothingAndASupersededSiteIsFrozen() throws Exception {
    TestCluster a = closeLater(TestCluster.start(SITE));
    TestCluster b = closeLater(TestCluster.stopped(SITE));
    HttpProbe http = a.nodes().get(0).http();
    http.change("/topic/create?partition_num=3&topic=" + TOPIC);
    for (String channel : List.of("work", UNREAD)) {
      http.change("/channel/create?topic=" + TOPIC + "&channel=" + channel);
    }
    clients = closeLater(new MovingClients(a, TOPIC, "work"));
    clients.start();

    switchOver(a, b, files.resolve("site-a"));
    for (ClusterNode node : a.nodes()) {
      WorkDirectory.delete(node.dataPath());
    }
    switchOver(b, a, files.resolve("site-b"));
    promoteWhileRunning(a, files.resolve("last-site"));
  }

  private void switchOver(TestCluster from, TestCluster to, Path destination) throws Exception {
    String server = ClusterNode.serverFlag(from.nodes());
    FollowerProcess backup = closeLater(FollowerProcess.backup(destination, server));
    backup.awaitNewPoint();
    List<FollowerProcess> standbys = new ArrayList<>();
    for (ClusterNode node : to.nodes()) {
      standbys.add(closeLater(FollowerProcess.restore(destination, node.dataPath())));
    }
    standbys.get(0).awaitNewPoint();
    clients.awaitPublishes();

    HeraldTool.run("cluster", "freeze", server);
    backup.awaitNewPoint();
    Await.until("the last point is final", LIMIT, () -> list(destination), this::endsWithFinal);
    for (ClusterNode node : to.nodes()) {
      assertThat(promote(destination, node.dataPath())).contains("restored the final point");
    }
    assertThat(standbys.get(0).awaitSuccess()).contains("has been handed over");
    for (FollowerProcess standby : standbys) {
      assertThat(standby.awaitSuccess())
          .containsAnyOf("restored the final point", "has been handed over");
    }
    backup.awaitSuccess();
    Await.until(
        "the old site knows",
        () ->
            HeraldTool.result("cluster", "status", server).output().contains("has been promoted"));
    from.killAll(); // earlier than in the guide, to leave the CPU to the other site

    to.recover();
    clients.moveTo(to);
    clients.expectEachFinishedOnce();
    for (ClusterNode node : to.nodes()) {
      assertThat(node.process().log())
          .contains("with the data of backup point")
          .doesNotContain("is catching up from", "\tat ");
    }
  }

  /** The follower is paused as if its site were cut off, so some messages are stranded there. */
  private void promoteWhileRunning(TestCluster old, Path destination) throws Exception {
    FollowerProcess backup =
        closeLater(FollowerProcess.backup(destination, ClusterNode.serverFlag(old.nodes())));
    Set<String> saved = clients.acknowledged();
    backup.awaitNewPoint();
    backup.process().pause();
    assertThat(promote(destination, files.resolve("standby"))).contains("that point is not final");
    clients.awaitPublishes();
    backup.process().resume();

    assertThat(backup.awaitSuccess()).contains("this site is frozen");
    assertThat(list(destination)).matches(this::endsWithFinal);
    for (ClusterNode node : old.nodes()) {
      assertThat(node.http().post("/pub?topic=" + TOPIC, "late").text()).contains("is frozen");
    }
    clients.close();
    expectWipedNodeFrozen(old);
    String server = ClusterNode.serverFlag(old.nodes());
    assertThat(HeraldTool.result("cluster", "unfreeze", server).output())
        .contains("a standby has been promoted", "add --yes");
    HeraldTool.run("cluster", "unfreeze", "--yes", server);
    assertThat(HeraldTool.result("backup", destination.toString(), "--follow", server).output())
        .contains("has been unfrozen since");
    assertThat(old.nodes().get(0).metric("herald_site_frozen")).containsExactly(0.0);
    expectBackupPastHungNode(old);
    old.killAll();
    recoverStranded(destination, saved);
  }

  private static void expectWipedNodeFrozen(TestCluster site) throws Exception {
    ClusterNode wiped = site.nodes().get(2);
    wiped.kill9();
    WorkDirectory.delete(wiped.dataPath());
    wiped.start();
    Await.until(
        () -> "the wiped node does not know of the freeze",
        LIMIT,
        () -> {
          String response = wiped.http().post("/pub?topic=" + TOPIC, "late").text();
          assertThat(response).isNotEqualTo("OK");
          return response.contains("is frozen");
        });
    site.awaitSettled();
  }

  private void expectBackupPastHungNode(TestCluster site) throws Exception {
    site.nodes().get(0).pause();
    Path file = files.resolve("file");
    assertThat(HeraldTool.run("backup", file.toString(), ClusterNode.serverFlag(site.nodes())))
        .contains("is complete");
  }

  private void recoverStranded(Path destination, Set<String> saved) throws Exception {
    BrokerProcess standby = start(files.resolve("standby"));
    Set<String> all = clients.acknowledged();
    assertThat(unread(standby)).isBetween(saved.size(), all.size() - 1);
    try (var consumer = new ClusterConsumer(standby, TOPIC, UNREAD, READY)) {
      Set<String> missing = new HashSet<>(all);
      missing.removeAll(consumer.finishUntil(saved, ReceivedMessage::text));

      HeraldTool.run("restore", destination.toString(), "--data-path=" + files.resolve("spare"));
      BrokerProcess spare = start(files.resolve("spare"));
      assertThat(unread(spare)).as("each message is stored once").isEqualTo(all.size());
      String pipe =
          "from topic %s --channel=%s --server=%s to topic --server=%s"
              .formatted(
                  TOPIC,
                  UNREAD,
                  NodeAddresses.text(spare.http()),
                  NodeAddresses.text(standby.http()));
      closeLater(new PipeProcess(List.of(pipe.split(" "))));
      assertThat(consumer.finishUntil(missing, ReceivedMessage::text)).isSubsetOf(all);
    }
  }

  private BrokerProcess start(Path dataPath) throws Exception {
    return closeLater(BrokerProcess.start(LaunchOptions.defaults().withDataPath(dataPath)));
  }

  private static int unread(BrokerProcess node) throws Exception {
    return new HttpProbe(node.http()).channelStats(TOPIC, UNREAD).required("depth").asInt();
  }

  private static String promote(Path destination, Path dataPath) throws Exception {
    return HeraldTool.run(
        "restore", destination.toString(), "--data-path=" + dataPath, "--promote");
  }

  private static String list(Path destination) throws Exception {
    return HeraldTool.run("backup", destination.toString(), "--list");
  }

  private boolean endsWithFinal(String list) {
    return list.strip().endsWith(" final");
  }
}
