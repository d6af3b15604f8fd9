package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code cluster recover --standalone}, on embedded stores that are made to look like replicas. */
@Tag("long")
class StandaloneRecoveryTest {
  private static final KeySpace KEYS = new KeySpace(4, 4);
  private static final int ABSENT = KEYS.groupOf("topic|orders");

  @TempDir Path data;

  @Test
  void partitionsAreServedWithoutTheGroupOfTheirTopic(@TempDir Path archive) throws Exception {
    var node =
        new NodeUnderTest(
            data,
            "--archive=" + archive,
            "--segment-bytes=1MiB",
            "--local-retention-age=0",
            "--retention-check-interval=100ms");
    node.post("/topic/create?topic=orders&partition_num=2");
    node.post("/channel/create?topic=orders&channel=c");
    node.publish("orders&partition=0", "absent");
    String absentId = receive(node, 1).get("absent");
    node.publish("orders&partition=1", "archived");
    for (int i = 0; i < 3; i++) {
      node.publish("orders&partition=1", "x".repeat(600_000));
    }
    Await.until("the segment is evicted", () -> logs("segment|orders|.*|1|1").isEmpty());
    node.stop();
    removeGroup();

    Path peers = Files.writeString(data.resolve("cluster-members"), "10.0.0.2:4550\n");
    Path obstacle = Files.createDirectories(data.resolve("restored/obstacle"));
    recover(1); // fails after it has rebuilt the topic
    PrivateDirectory.delete(obstacle.getParent());
    assertThat(recover(0))
        .contains("no replica of Raft group " + ABSENT)
        .doesNotContain("complete");
    assertThat(data.resolve("raft")).doesNotExist();
    assertThat(peers).as("the node must not rejoin its cluster").doesNotExist();
    assertThat(data.resolve("restored")).isRegularFile();

    node.startAgain();
    node.publish("orders&partition=0", "new");
    assertThat(receive(node, 5)).containsKeys("archived", "new").doesNotContainValue(absentId);
    node.stop();
  }

  @Test
  void aStaleTopicDeletesNoChannelAndDamageMustBeAccepted(@TempDir Path old) throws Exception {
    var node = new NodeUnderTest(data);
    node.post("/topic/create?topic=orders");
    node.post("/channel/create?topic=orders&channel=other");
    node.stop();
    Path topic = logs("topic|orders").get(0);
    copy(topic, old);
    node.startAgain();
    node.post("/channel/create?topic=orders&channel=c");
    node.publish("orders", "one");
    node.stop();
    PrivateDirectory.delete(topic);
    copy(old, Files.createDirectory(topic));

    writeIdentity();
    assertThat(recover(1)).contains("group " + ABSENT + " is incomplete"); // logs without a claim
    Files.writeString(data.resolve("raft/membership.json"), "{");
    assertThat(recover(1)).contains("membership.json", "--accept-damage");
    assertThat(recover(0, "--accept-damage"))
        .contains("Topic orders was rebuilt", "raft.old")
        .doesNotContain("complete");
    assertThat(data.resolve("raft.old/membership.json")).exists();

    node.startAgain();
    assertThat(node.counts("orders", "c")).isNotNull();
    assertThat(receive(node, 1)).containsKey("one");
    node.stop();
  }

  private void removeGroup() throws IOException {
    for (Path log : logs(".*")) {
      if (KEYS.groupOf(id(log)) == ABSENT) {
        PrivateDirectory.delete(log);
        PrivateDirectory.delete(data.resolve("snapshots").resolve(log.getFileName()));
      }
    }
    writeIdentity();
  }

  /** The other groups are about to be bootstrapped, so they need no Raft logs. */
  private void writeIdentity() throws IOException {
    Files.delete(data.resolve("clean")); // it lists the logs
    List<RaftMember> all = Stream.of("1@a:1", "2@b:1", "3@c:1").map(RaftMember::parse).toList();
    DiskIdentity.of(all.get(0), 1, Optional.empty())
        .in(new DiskIdentity.Cluster("test", KEYS.groups(), all, 0, Optional.empty()))
        .releasing(ABSENT)
        .write(Files.createDirectory(data.resolve("raft")));
  }

  private String recover(int status, String... flags) {
    var out = new ByteArrayOutputStream();
    var print = new PrintStream(out, true, UTF_8);
    String[] all =
        Stream.concat(
                Stream.of("cluster", "recover", "--standalone", "--data-path=" + data),
                Stream.of(flags))
            .toArray(String[]::new);
    int actual = HeraldCommand.run(null, print, print, all);
    assertThat(actual).as(out.toString(UTF_8)).isEqualTo(status);
    return out.toString(UTF_8).replace(data.toString(), "DIR");
  }

  /** The IDs of the next messages, by body. */
  private static Map<String, String> receive(NodeUnderTest node, int count) throws IOException {
    Map<String, String> ids = new HashMap<>();
    try (NsqConnection consumer = node.consumer("orders", "c", 10)) {
      for (int i = 0; i < count; i++) {
        ReceivedMessage message = NodeUnderTest.next(consumer);
        ids.put(message.text(), message.id());
      }
    }
    return ids;
  }

  private List<Path> logs(String pattern) throws IOException {
    try (Stream<Path> all = Files.list(data.resolve("journal"))) {
      return all.filter(log -> id(log).matches(pattern.replace("|", "\\|"))).toList();
    }
  }

  private static String id(Path log) {
    return log.getFileName().toString().replace("%7C", "|");
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> files = Files.list(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, to.resolve(file.getFileName()));
      }
    }
  }
}
