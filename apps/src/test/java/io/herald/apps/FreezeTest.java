package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code herald cluster freeze} on one node. {@code ReplicatedClusterTest} freezes a cluster. */
class FreezeTest {
  private static final String CHANNEL = "?topic=t&channel=c";
  private static final String REJECTION = "the site is frozen";

  @TempDir private Path directory;
  private NodeUnderTest node;

  @BeforeEach
  void start() throws Exception {
    node =
        new NodeUnderTest(
            directory.resolve("data"),
            "--segment-bytes=1MiB",
            "--retention-age=0",
            "--retention-check-interval=100ms");
    node.post("/topic/create?topic=t");
    node.post("/channel/create" + CHANNEL);
  }

  @AfterEach
  void stop() throws Exception {
    node.stop();
  }

  @Test
  void aBackupAfterTheFreezeHasEveryFinishAndDeadLetter() throws Exception {
    node.post("/channel/config" + CHANNEL + "&max-attempts=1&dead-letter-topic=dead");
    for (String body : List.of("polled", "finished", "dead", "waiting")) {
      node.publish("t", body);
    }
    String receipt =
        node.post("/channel/receive" + CHANNEL + "&max=1").at("/messages/0/receipt").asText();
    try (NsqConnection consumer = node.consumer("t", "c", 2)) {
      ReceivedMessage finished = next(consumer);
      ReceivedMessage dead = next(consumer);
      var command = CompletableFuture.supplyAsync(() -> node.herald("cluster", "freeze"));
      assertThat(node.post(503, "/cluster/freeze").toString())
          .contains("FREEZE_PENDING", "channel t/c has 3 messages in flight");
      assertThat(node.get("/audit").at("/changes/0/value").asText()).isEqualTo("pending");
      node.publish(503, "t", "late");
      node.post("/channel/finish" + CHANNEL, receipt);
      consumer.fin(finished.id());
      consumer.req(dead.id(), Duration.ZERO);
      assertThat(command.join()).contains("The site is frozen.");
      assertThat(node.post(503, "/channel/redrive" + CHANNEL).toString()).contains(REJECTION);
      node.herald("backup", directory.resolve("backup").toString());
    }
    node.stop();
    Path restored = directory.resolve("restored");
    assertThat(
            BackupCommandTest.run(
                "restore", directory.resolve("backup").toString(), "--data-path=" + restored))
        .isEmpty();
    node = new NodeUnderTest(restored);
    node.get("/ready");
    assertThat(node.counts("t", "c").path("ready").asInt()).isOne();
    assertThat(node.counts("dead", "redrive").path("ready").asInt()).isOne();
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      assertThat(next(consumer).text()).isEqualTo("waiting");
    }
  }

  @Test
  void aFrozenNodeRejectsChangesEvenAfterARestartAndResumesWhenUnfrozen() throws Exception {
    node.publish("t", "waiting");
    node.publish("volatile%23ephemeral", "does not delay the freeze");
    node.herald("cluster", "freeze");
    node.restart();
    assertThat(directory.resolve("data").toFile().list()).isSubsetOf(DataDirectory.NAMES);
    assertThat(node.get("/audit").findValuesAsText("what")).contains("POST /cluster/freeze");
    assertThat(node.get(503, "/ready").toString()).contains(REJECTION);
    assertThat(node.herald(List.of(4), "status")).contains("The site is frozen.");
    assertThat(node.text("/metrics"))
        .contains("\nherald_site_frozen 1", "\nherald_site_superseded 0");
    expectRejections();
    node.post("/cluster/freeze");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      assertThat(consumer.delivery(Await.shortTimeout())).isEmpty();
      node.herald("cluster", "unfreeze");
      assertThat(next(consumer).text()).isEqualTo("waiting");
    }
    node.restart();
    node.get("/ready");
    node.publish("t", "accepted");
    assertThat(node.text("/metrics")).contains("\nherald_site_frozen 0");
  }

  @Test
  void anUnfreezeThatCannotBeStoredChangesNothing() throws Exception {
    node.herald("cluster", "freeze");
    node.post("/backup/stored?began=1"); // waits for the last write
    Path obstacle = Files.createDirectory(directory.resolve("data/site-state.json.tmp"));

    assertThat(node.post(503, "/cluster/unfreeze").toString()).contains("NOT_STORED");
    node.publish(503, "t", "rejected");
    Files.delete(obstacle);
    node.post("/backup/stored?began=2"); // stores all that is pending
    node.publish(503, "t", "rejected");

    node.post("/cluster/unfreeze");
    node.publish("t", "accepted");
  }

  private void expectRejections() throws Exception {
    for (String topic : List.of("t", "new", "new%23ephemeral")) {
      assertThat(node.publish(503, topic, "rejected").toString()).contains(REJECTION);
    }
    for (String change :
        List.of(
            "/topic/create?topic=new",
            "/topic/delete?topic=t",
            "/topic/empty?topic=t",
            "/topic/config?topic=t&ttl=1h",
            "/topic/partition/expand?topic=t&partition_num=2",
            "/channel/create?topic=t&channel=new",
            "/channel/create?topic=t&channel=redrive",
            "/channel/create?topic=t&channel=new%23ephemeral",
            "/channel/pause" + CHANNEL,
            "/channel/empty" + CHANNEL,
            "/channel/delete" + CHANNEL)) {
      assertThat(node.post(503, change).toString()).as(change).contains(REJECTION);
    }
    for (byte[] command :
        List.of(CommandBytes.pub("t", "x".getBytes(UTF_8)), CommandBytes.sub("t", "new"))) {
      try (NsqConnection connection = node.connection()) {
        connection.send(command);
        assertThat(connection.reply().text()).contains("_FAILED", REJECTION);
      }
    }
  }

  @Test
  void retentionWaitsUntilTheNodeIsUnfrozen() throws Exception {
    for (int n = 0; n < 3; n++) {
      node.publish("t", "x".repeat(600_000));
    }
    long first = firstOffset();
    try (NsqConnection consumer = node.consumer("t", "c", 3)) {
      List<ReceivedMessage> inFlight = List.of(next(consumer), next(consumer), next(consumer));
      var command = CompletableFuture.supplyAsync(() -> node.herald("cluster", "freeze"));
      Await.until("the freeze begins", () -> node.get("/cluster").at("/site/frozen").asBoolean());
      for (ReceivedMessage message : inFlight) {
        consumer.fin(message.id());
      }
      command.join();
    }
    assertThat(Await.isMetWithin(Await.shortTimeout(), () -> firstOffset() > first)).isFalse();
    node.post("/cluster/unfreeze");
    Await.until("a segment is deleted", () -> firstOffset() > first);
  }

  private long firstOffset() throws Exception {
    JsonNode partition = node.get("/topic/describe?topic=t").at("/partitions/0");
    return partition.required("first_offset").asLong();
  }
}
