package io.herald.multijvm.cluster;

import static io.herald.multijvm.faults.harness.NodeAddresses.text;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.ClusterConsumer;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.multijvm.operations.MonitoringTest;
import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The backup of one node, restored three times, becomes a replicated cluster of three, which then
 * loses that node. A node without a quorum tells its clients why it waits.
 */
@Tag("long")
@HeraldOnly("keeps messages on one machine")
@StartsCluster
class ReplicatedClusterTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Pattern READY = Pattern.compile("(?m)^READY");
  private static final String NO_SEEDS = "a new cluster needs a response from every seed";
  private static final int MESSAGES = 10;
  private static final int PARTITIONS = 5;

  private final Node first = new Node("first");
  private final Node second = new Node("second");
  private final Node third = new Node("third");
  private final List<Node> nodes = List.of(first, second, third);
  private final Set<String> acknowledged = new TreeSet<>();
  @TempDir private Path files;

  @AfterEach
  void killAll() {
    nodes.forEach(Node::kill9);
  }

  @Test
  void aBackupBecomesAClusterThatSurvivesTheLossOfItsFirstNode() throws Exception {
    List<Long> issued = restoreBackupOfOneNode();
    formCluster();
    publish(first, "all are there");
    expectMetrics();
    expandWhileConsuming("expanded-in-cluster", nodes);

    freezeAndRestart();
    failOver();
    try (ClusterConsumer consumer = new ClusterConsumer(third.tcp, "t", "c", MESSAGES)) {
      assertThat(consumer.finishUntil(acknowledged, ReceivedMessage::text)).isEqualTo(acknowledged);
    }
    // The cluster, not each node's mark, now records that the data was restored.
    assertThat(nextOffsets(third))
        .zipSatisfy(issued, (next, before) -> assertThat(next).isGreaterThan(before));

    killAll();
    HeraldTool.run("verify", "--data-path=" + first.dataPath());
    first.startReplicated();
    first.expectRejections("a leader needs the votes of 2 of the 3 replicas");
  }

  /** Returns the offsets that the node had reached after its backup. */
  private List<Long> restoreBackupOfOneNode() throws Exception {
    first.start(LaunchOptions.defaults());
    first.process.awaitLine(READY, LIMIT);
    first.http.change("/topic/create?topic=t");
    first.http.change("/channel/create?topic=t&channel=c");
    publish(first, "there is one node");
    assertThat(expandWhileConsuming("wide", List.of(first)))
        .as("nothing is redelivered")
        .allMatch(message -> message.attempt() == 1);
    Path backup = Files.write(files.resolve("backup"), first.http.get("/backup").response().body());
    for (int n = 0; n < 2 * PARTITIONS; n++) {
      first.publish("wide", "not in the backup");
    }
    List<Long> issued = nextOffsets(first);
    first.kill9();
    first.startReplicated();
    first.process.awaitLine(Pattern.compile(NO_SEEDS), LIMIT); // the others might have a cluster
    assertThat(first.dataPath().resolve("raft")).as("it can still run alone").doesNotExist();
    first.kill9();
    WorkDirectory.delete(first.dataPath());
    for (Node node : nodes) {
      HeraldTool.run("restore", backup.toString(), "--data-path=" + node.dataPath());
    }
    return issued;
  }

  private void formCluster() throws Exception {
    second.startReplicated(); // it keeps its point across the restart below
    second.expectRejections(NO_SEEDS);
    for (String check : List.of("/verify", "/verify/replicas?start=true")) {
      HttpProbe.Response rejection = second.http.get(check);
      assertThat(rejection.text()).contains(NO_SEEDS);
      assertThat(rejection.status()).isEqualTo(503);
    }
    second.drain();

    first.startReplicated();
    second.startReplicated();
    third.startReplicated();
    for (Node node : nodes) {
      node.process.awaitLine(READY, LIMIT);
      node.await(() -> node.http.get("/ready").status() == 200);
      assertThat(node.dataPath().toFile().list()).isSubsetOf(DataDirectory.NAMES);
      assertThat(node.process.output())
          .contains("with the data of backup point")
          .doesNotContain("is catching up");
    }
  }

  private void expectMetrics() throws Exception {
    first.await(() -> first.http.get("/metrics").text().contains("\nherald_in_sync_replicas 3"));
    Await.until(
        "the nodes export what the dashboard and the alerts use",
        LIMIT,
        () -> MonitoringTest.missing(metrics()),
        MonitoringTest.NOT_WITH_REPLICATION::containsAll);
    assertThat(metrics()).contains("herald_raft_term{group=\"0\"}", "herald_raft_commit_index{");
    for (String stage : List.of("replicate", "fsync", "apply")) {
      MonitoringTest.assertHasBeenBusy(metrics(), "stage=\"" + stage + "\"}");
    }
    assertThat(first.process.output()).containsPattern("Raft group 0: .*is the leader");
    Await.until(
        "only its leader lists the topic", LIMIT, () -> stats(nodes), found -> found.size() == 1);
  }

  private String metrics() throws Exception {
    StringBuilder metrics = new StringBuilder();
    for (Node node : nodes) {
      metrics.append(node.http.get("/metrics").text());
    }
    return metrics.toString();
  }

  private void freezeAndRestart() throws Exception {
    first.http.change("/topic/create?topic=frozen");
    first.http.change("/channel/create?topic=frozen&channel=c");
    first.publish("frozen", "in flight");
    try (NsqConnection consumer = NsqConnection.open(third.tcp).readTimeout(LIMIT)) {
      consumer.sub("frozen", "c");
      consumer.rdy(1);
      String id = consumer.delivery().id();
      second.await(
          () -> second.http.post("/cluster/freeze").text().contains("frozen/c has 1 message"));
      consumer.fin(id);
      first.kill9();
      second.await(() -> second.http.post("/cluster/freeze").text().contains("is unreachable"));
    }
    first.startReplicated();
    second.await(() -> second.http.post("/cluster/freeze").status() == 200);
    first.process.awaitLine(READY, LIMIT);
    for (Node node : nodes) {
      node.await(() -> node.http.get("/ready").text().contains("the site is frozen"));
      assertThat(node.http.post("/pub?topic=t", "rejected").text()).contains("the site is frozen");
    }
    third.http.change("/backup/stored?began=1000&interval=5s");
    for (Node node : nodes) {
      node.await(
          () -> node.http.get("/metrics").text().contains("\nherald_backup_interval_seconds 5"));
    }
    assertThat(new HttpProbe(first.console).get("/view/nodes").text())
        .contains("age_ms", "The site is frozen", "The last stored backup began");
    HeraldTool.run("cluster", "unfreeze", "--server=" + text(first.api));
    for (Node node : nodes) {
      assertThat(node.http.get("/ready").text()).doesNotContain("frozen");
      node.await(() -> node.http.get("/ready").status() == 200);
    }
  }

  private void failOver() throws Exception {
    first.kill9();
    expectDrainsToNeedConfirmation();
    publish(second, "the first node is gone");
    assertThat(second.dataPath().resolve("journal").toFile().list())
        .as("a restore begins a segment, but a new leader continues the open one")
        .filteredOn(log -> log.startsWith("segment|t|"))
        .hasSize(2);
    Await.until(
        "message_count continues",
        LIMIT,
        () -> stats(List.of(second, third)),
        found -> found.size() == 1 && found.get(0).path("message_count").asInt() >= 3 * MESSAGES);
  }

  /** The nodes need not have noticed yet that the first one is gone. */
  private void expectDrainsToNeedConfirmation() throws Exception {
    HttpProbe.Response drain = second.http.post("/cluster/drain?until=empty");
    assertThat(drain.text()).contains("CONFIRMATION_REQUIRED", "without a quorum");
    assertThat(drain.status()).isEqualTo(409);
    assertThat(HeraldTool.result("cluster", "drain", "--server=" + text(third.api)).output())
        .contains("without a quorum", "add --yes");
  }

  /** The entries for the main topic among those that these nodes list. */
  private static List<JsonNode> stats(List<Node> asked) throws Exception {
    List<JsonNode> found = new ArrayList<>();
    for (Node node : asked) {
      for (JsonNode topic : node.http.get("/stats?format=json").json().path("topics")) {
        if (topic.path("topic_name").asText().equals("t")) {
          found.add(topic);
        }
      }
    }
    return found;
  }

  private void publish(Node node, String round) throws Exception {
    for (int n = 0; n < MESSAGES; n++) {
      node.publish("t", round + " " + n);
      acknowledged.add(round + " " + n);
    }
  }

  /** Adds partitions while a message is in flight, and consumes until each has delivered one. */
  private static List<ReceivedMessage> expandWhileConsuming(String topic, List<Node> running)
      throws Exception {
    Node publisher = running.get(0);
    Node subscriber = running.get(running.size() - 1);
    String expand = "/topic/partition/expand?topic=" + topic + "&partition_num=";
    publisher.http.change("/topic/create?partition_num=2&topic=" + topic);
    publisher.http.change("/channel/create?channel=c&topic=" + topic);
    List<ReceivedMessage> received = new ArrayList<>();
    try (ClusterConsumer consumer = new ClusterConsumer(subscriber.tcp, topic, "c", MESSAGES)) {
      publisher.publish(topic, "in flight");
      publisher.http.change(expand + PARTITIONS);
      subscriber.await(
          () -> {
            for (Node node : running) { // each prefers the partitions that it leads
              node.publish(topic, "expanded");
              received.add(consumer.finishNext());
            }
            return received.stream().map(each -> each.id().substring(0, 4)).distinct().count()
                == PARTITIONS;
          });
    }
    publisher.await(
        () -> publisher.http.post(expand + 4).text().contains("cannot shrink: it has 5"));
    return received;
  }

  private static List<Long> nextOffsets(Node node) throws Exception {
    return Await.until(
        "all partitions are described",
        LIMIT,
        () ->
            node.http
                .get("/topic/describe?topic=wide")
                .json()
                .path("partitions")
                .valueStream()
                .filter(partition -> partition.has("next_offset"))
                .map(partition -> partition.path("next_offset").asLong())
                .toList(),
        offsets -> offsets.size() == PARTITIONS);
  }

  private final class Node {
    final String name;
    final InetSocketAddress cluster = FreePort.pairOnLoopback();
    final InetSocketAddress tcp = FreePort.onLoopback();
    final InetSocketAddress api = FreePort.onLoopback();
    final InetSocketAddress lookup = FreePort.onLoopback();
    final InetSocketAddress console = FreePort.onLoopback();
    final HttpProbe http = new HttpProbe(api);
    ChildProcess process; // null until it is started

    Node(String name) {
      this.name = name;
    }

    Path dataPath() {
      return files.resolve(name);
    }

    /** Every disk is below the free space target, so the nodes delete whatever they can. */
    void startReplicated() throws Exception {
      LaunchOptions options =
          LaunchOptions.defaults()
              .with("--store=replicated")
              .withHerald("--min-free-space", "1048576GiB")
              .withHerald("--cluster-address", text(cluster));
      for (Node seed : nodes) {
        options = options.withHerald("--cluster-seed", text(seed.cluster));
      }
      start(options);
    }

    void start(LaunchOptions options) throws Exception {
      process =
          BrokerProcess.spawn(
              options
                  .withMaxHeapMebibytes(256)
                  .withDataPath(dataPath())
                  .with("--tcp-address", text(tcp))
                  .with("--http-address", text(api))
                  .with("--lookup-http-address", text(lookup))
                  .with("--console-address", text(console)));
    }

    void kill9() {
      if (process != null) {
        process.kill9();
      }
    }

    void await(Await.Probe<Boolean, Exception> condition) throws Exception {
      Await.until(process::logTail, LIMIT, condition);
    }

    void publish(String topic, String body) throws Exception {
      await(() -> http.post("/pub?topic=" + topic, body).status() == 200);
    }

    /** The console is the last HTTP port to open. */
    private boolean isWaitingFor(String reason) throws InterruptedException {
      try {
        return new HttpProbe(console).get("/").status() == 200
            && http.get("/ping").text().contains(reason);
      } catch (IOException closed) {
        return false;
      }
    }

    void expectRejections(String reason) throws Exception {
      await(() -> isWaitingFor(reason));
      HttpProbe.Response ready = http.get("/ready");
      assertThat(ready.text()).contains("this node is starting", reason);
      assertThat(ready.status()).isEqualTo(503);
      // After an election timeout, a node that knows a topic's group explains that group's outage.
      String either = "this node is starting.*" + reason + "|Raft group \\d has no quorum";
      for (HttpProbe.Response rejection :
          List.of(
              http.post("/pub?topic=t", "rejected"),
              http.post("/topic/create?topic=t"),
              http.post("/channel/empty?topic=t&channel=c"))) {
        assertThat(rejection.text()).containsPattern(either);
        assertThat(rejection.status()).isEqualTo(503);
      }
      assertThat(http.get("/backup").text()).contains("NO_BACKUP", reason);
      assertThat(new HttpProbe(lookup).post("/cluster/remove?node=" + text(cluster)).text())
          .contains("CANNOT_LEAVE", reason);
      assertThat(reply(CommandBytes.pub("t", "rejected".getBytes(UTF_8))))
          .contains("E_PUB_FAILED")
          .containsPattern(either);
      assertThat(reply(CommandBytes.sub("t", "c")))
          .contains("E_SUB_FAILED")
          .containsPattern(either);

      for (String served : List.of("/alive", "/stats", "/metrics")) {
        assertThat(http.get(served).status()).as(served).isEqualTo(200);
      }
      assertThat(new HttpProbe(lookup).get("/cluster").status()).isEqualTo(200);
      await(() -> new HttpProbe(console).get("/view/overview").text().contains(reason));
      assertThat(process.output()).doesNotContain("READY", "ERROR");
    }

    private String reply(byte[] command) throws IOException {
      try (NsqConnection connection = NsqConnection.open(tcp).readTimeout(LIMIT)) {
        connection.send(command);
        return connection.reply().text();
      }
    }

    /** A node that waits for its quorum does not count as empty, but can be drained. */
    void drain() throws Exception {
      assertThat(new HttpProbe(lookup).post("/cluster/drain?until=empty").status()).isEqualTo(200);
      process.awaitLine(Pattern.compile("stops when consumers have finished all"), LIMIT);
      try (NsqConnection raw = NsqConnection.openWithoutMagic(lookup)) {
        // The node may exit before it responds.
        raw.send("POST /cluster/drain HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n");
        assertThat(process.awaitEnd(LIMIT)).as(process::logTail).isZero();
      }
    }
  }
}
