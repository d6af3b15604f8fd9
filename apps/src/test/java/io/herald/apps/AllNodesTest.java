package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The command line against independent nodes that each hold part of a topic. */
@Tag("long")
class AllNodesTest {
  private static final List<NodeUnderTest> NODES = new ArrayList<>();

  private static String seed;

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    seed = FreePort.address();
    for (String address : List.of(seed, "127.0.0.1:0")) {
      NODES.add(
          new NodeUnderTest(
              directory.resolve("node" + NODES.size()),
              "--cluster-address=" + address,
              "--cluster-seed=" + seed,
              "--broadcast-address=127.0.0.1",
              "--console-address="));
    }
    for (NodeUnderTest node : NODES) {
      node.post("/topic/create?topic=orders");
      node.post("/channel/create?topic=orders&channel=billing");
    }
    NODES.get(0).publish("orders", "first");
    NODES.get(1).publish("orders", "second");
    NODES.get(1).publish("orders", "third");
    NODES.get(1).post("/topic/create?topic=away");
    Await.until(
        "each node knows what is on the other",
        () -> run("topic", "describe", "away", "--server=" + http(0)),
        status -> status == 0);
    Await.until(
        "the other topic is known as well",
        () -> new AllNodesTest().json("topic describe orders").path("messages").asInt(),
        count -> count == 3);
  }

  @AfterAll
  static void stop() throws Exception {
    for (NodeUnderTest node : NODES) {
      node.stop();
    }
    NODES.clear();
  }

  private static String http(int node) {
    return NODES.get(node).running().http().toString();
  }

  private static int run(String... arguments) {
    return new AllNodesTest().herald(arguments);
  }

  private int herald(String... arguments) {
    out.reset();
    err.reset();
    PrintStream print = new PrintStream(out, true, UTF_8);
    return HeraldCommand.run(Main.NODE, print, new PrintStream(err, true, UTF_8), arguments);
  }

  private String text(String command) {
    String[] words = (command + " --server=" + http(0)).split(" ");
    int status =
        Await.until(
            "both nodes respond in time",
            () -> herald(words),
            any -> !err.toString(UTF_8).contains("no response within"));
    assertThat(status).as(err.toString(UTF_8)).isZero();
    return out.toString(UTF_8);
  }

  private JsonNode json(String command) throws Exception {
    return new ObjectMapper().readTree(text(command + " --json"));
  }

  @Test
  void aNewTopicHasTheSettingsOfTheOtherNodeFromTheStart() throws Exception {
    NodeUnderTest old = NODES.get(0);
    NodeUnderTest added = NODES.get(1);
    String channel = "?topic=grown&channel=audit";
    old.post("/topic/create?topic=grown");
    old.post("/channel/create" + channel);
    old.post("/channel/config" + channel + "&max-attempts=7&order-by=json:id");
    old.post("/channel/pause" + channel);
    old.post("/topic/pause?topic=grown");
    Await.until(
        "it is listed", () -> run("topic", "describe", "grown", "--server=" + http(1)) == 0);

    added.post("/topic/create?topic=grown&partition_num=2");

    assertThat(added.text("/channel/config" + channel)).contains("\"7\"").doesNotContain("json:id");
    assertThat(added.get("/stats?format=json&topic=grown").findValuesAsText("paused"))
        .containsOnly("true");
    for (NodeUnderTest node : NODES) {
      node.post("/topic/delete?topic=grown");
    }
  }

  @Test
  void anyNodeCancelsAndReplacesTheRemindersOfAllNodes() throws Exception {
    NodeUnderTest first = NODES.get(0);
    NodeUnderTest second = NODES.get(1);
    second.post("/topic/create?topic=later");
    second.post("/message/cancel?topic=later&key=k"); // the first node lacks the topic
    first.post("/topic/create?topic=later");
    for (String key : List.of("http", "tcp", "moved", "kept")) {
      first.publish("later&at=1&key=" + key, key);
    }

    second.post("/message/cancel?topic=later&key=http");
    try (NsqConnection client = second.connection()) {
      client.send(CommandBytes.pub("later key=tcp cancel=true", new byte[0]));
      client.send(CommandBytes.pub("later key=moved at=1 replace=true once=1", new byte[] {'a'}));
      client.send(CommandBytes.pub("later", new byte[] {'b'}));
      for (int n = 0; n < 3; n++) {
        assertThat(client.reply().text()).isEqualTo("OK");
      }
    }
    first.publish("later&at=1&key=moved", "newer");
    second.publish("later&key=moved&at=1&replace=true&once=1", "a duplicate cancels nothing");

    assertThat(received(first, 2)).containsExactly("kept", "newer");
    assertThat(received(second, 2)).containsExactly("a", "b");
    for (NodeUnderTest node : NODES) {
      node.post("/topic/delete?topic=later");
    }
  }

  @Test
  void aCancellationFailsWhileANodeWithRemindersIsStopped(@TempDir Path data) throws Exception {
    NodeUnderTest first = NODES.get(0);
    NodeUnderTest third =
        new NodeUnderTest(
            data,
            "--cluster-address=" + FreePort.address(),
            "--cluster-seed=" + seed,
            "--broadcast-address=127.0.0.1",
            "--console-address=");
    first.post("/topic/create?topic=stopped");
    third.publish("stopped&defer=3600000&key=k", "reminder");
    awaitStatuses("up", "up", "up");
    third.stop();
    awaitStatuses("away", "up", "up");

    assertThat(first.post(504, "/message/cancel?topic=stopped&key=k").toString())
        .contains("start or remove it");

    Path nsqdFile = data.resolve("nsqd.dat"); // ends the startup, because the store has topics
    Files.writeString(nsqdFile, "{\"topics\":[{\"name\":\"old\",\"channels\":[]}]}");
    assertThatThrownBy(third::startAgain).hasMessageContaining("already has topics");
    awaitStatuses("away", "up", "up");
    first.post(504, "/message/cancel?topic=stopped&key=k");
    Files.delete(nsqdFile);

    var unused = third.startAgain();
    awaitStatuses("up", "up", "up");
    first.post("/message/cancel?topic=stopped&key=k");
    first.post("/topic/delete?topic=stopped");
    third.post("/topic/delete?topic=stopped");
    third.stop();
    awaitStatuses("up", "up");
  }

  private static void awaitStatuses(String... sorted) throws Exception {
    for (NodeUnderTest node : NODES) {
      URI members = URI.create(node.running().lookupHttp().orElseThrow().url("http") + "/cluster");
      Await.until(
          "the members have the expected statuses",
          () -> {
            try (InputStream body = members.toURL().openStream()) {
              return new ObjectMapper().readTree(body).findValuesAsText("status");
            }
          },
          seen -> seen.stream().sorted().toList().equals(List.of(sorted)));
    }
  }

  private static List<String> received(NodeUnderTest node, int count) throws Exception {
    List<String> bodies = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("later", "c", 9)) {
      while (bodies.size() < count) {
        bodies.add(NodeUnderTest.next(consumer).text());
      }
    }
    return bodies;
  }

  @Test
  void outputCoversAllNodes() throws Exception {
    assertThat(json("topic list --interval=0").findValuesAsText("topic"))
        .containsExactly("away", "orders");
    assertThat(json("topic list --interval=0 --this-node").findValuesAsText("topic"))
        .containsExactly("orders");
    assertThat(text("topic describe orders"))
        .startsWith("topic orders: 3 messages, ")
        .contains(" in 2 partitions on 2 nodes")
        .contains("NODE", http(0), http(1));
    assertThat(json("topic describe orders").path("messages").asInt()).isEqualTo(3);
    assertThat(json("topic describe orders --this-node").path("messages").asInt()).isEqualTo(1);
    assertThat(json("channel describe orders billing").path("depth").asInt()).isEqualTo(3);
    assertThat(text("channel describe orders billing"))
        .contains(http(0), http(1), "orders/billing has 3 messages and no consumer.");
    assertThat(text("channel list orders --interval=0")).containsPattern("\nbilling +3 ");
    assertThat(text("channel peek orders billing"))
        .containsSubsequence("first", "second", "third", "3 of 3 ready messages");
    assertThat(text("tail orders -n 3")).isEqualTo("first\nsecond\nthird\n");
    assertThat(herald("status", "--interval=0", "--json", "--server=" + http(0))).isIn(0, 4);
    assertThat(out.toString(UTF_8)).contains(http(0), http(1));
  }

  @Test
  void messagesAreFoundWhereverTheyAre() throws Exception {
    JsonNode found = json("search orders");
    assertThat(found.path("messages"))
        .extracting(message -> message.path("body").asText())
        .containsExactly("third", "second", "first");
    JsonNode third = found.path("messages").get(0);
    assertThat(third.path("node").asText()).isEqualTo(http(1));
    assertThat(text("trace orders " + third.path("id").asText())).contains("\"third\"");
    assertThat(text("search orders --limit=1")).contains("third", "continue with --to=");
    assertThat(text("search orders --limit=1 --order=oldest").replace('\n', ' '))
        .contains("--this-node --server=" + http(1));
    assertThat(text("verify orders")).contains(http(1)).contains("no differences in 2 channels");
  }

  @Test
  void changesReachAllNodes(@TempDir Path directory) throws Exception {
    for (NodeUnderTest node : NODES) {
      node.post("/topic/create?topic=bills");
      node.post("/channel/create?topic=bills&channel=billing");
      node.publish("bills", "one");
    }
    Await.until(
        "each node knows what is on the other",
        () -> json("topic describe bills").path("messages").asInt(), // asks the registry's nodes
        count -> count == 2);
    assertThat(json("channel describe bills billing").path("depth").asInt()).isEqualTo(2);
    NODES.get(0).post("/channel/empty?topic=bills&channel=billing");
    Path skip =
        Files.writeString(
            directory.resolve("skip.yaml"), "bills: {channels: {billing: {skip: true}}}");
    assertThat(herald("topic", "apply", skip.toString(), "--server=" + http(0))).isNotZero();
    assertThat(err.toString(UTF_8)).contains("would discard 1 unfinished message", "needs --yes");
    assertThat(NODES.get(0).text("/channel/config?topic=bills&channel=billing"))
        .as("the node without a backlog")
        .doesNotContain("\"true\"");
    NODES.get(0).publish("bills", "two");
    assertThat(text("channel pause bills billing"))
        .isEqualTo("paused channel billing of topic bills on 2 nodes\n");
    for (NodeUnderTest node : NODES) {
      assertThat(node.get("/stats?format=json&topic=bills").at("/topics/0/channels/0/paused"))
          .asString()
          .isEqualTo("true");
    }
    text("channel unpause bills billing --this-node");
    assertThat(json("channel describe bills billing").path("paused").asBoolean()).isTrue();
    assertThat(text("channel seek bills billing --to=end --yes"))
        .startsWith("0 replayed, 2 skipped");
    assertThat(text("channel create bills old --from=1h")).contains(http(0), http(1));
    text("topic config bills ttl=1h");
    assertThat(text("topic config bills")).contains("1h");
    text("topic config bills ttl=2h --this-node");
    assertThat(herald("topic", "config", "bills", "--server=" + http(0))).isEqualTo(3);
    assertThat(err.toString(UTF_8)).contains("incomplete: ", " has different settings");
    Path file = Files.writeString(directory.resolve("topics.yaml"), "bills: {ttl: 3h}");
    assertThat(text("topic apply " + file)).isEqualTo("topic bills: ttl=3h\n");
    assertThat(text("topic config bills")).contains("3h");
    text("topic delete bills --yes");
  }

  /** Port 1 belongs to a registered nsqd that does not respond. */
  @Test
  void anUnresponsiveNodeIsReported(@TempDir Path directory) throws Exception {
    String nsqd =
        "{\"broadcast_address\":\"127.0.0.1\",\"hostname\":\"h\",\"tcp_port\":2,\"http_port\":1,"
            + "\"version\":\"1.3.0\"}";
    try (Socket socket = new Socket()) {
      socket.connect(NODES.get(1).running().lookupTcp().orElseThrow().socketAddress());
      DataOutputStream lookup = new DataOutputStream(socket.getOutputStream());
      lookup.writeBytes("  V1IDENTIFY\n");
      lookup.writeInt(nsqd.length());
      lookup.writeBytes(nsqd + "REGISTER orders billing\n");
      Await.until("it is known", AllNodesTest::statusOfListAndDescribe, List.of(3, 3)::equals);
      for (String command :
          List.of("topic describe orders", "search orders", "verify orders", "connection list")) {
        assertThat(herald((command + " --server=" + http(0)).split(" "))).isEqualTo(3);
        assertThat(out.toString(UTF_8)).isNotEmpty();
        assertThat(err.toString(UTF_8))
            .startsWith("herald: incomplete: 127.0.0.1:1: it is an nsqd");
      }
      assertThat(herald("channel", "pause", "orders", "billing", "--server=" + http(0)))
          .isEqualTo(3);
      assertThat(out.toString(UTF_8)).endsWith(" on 2 nodes\n");
      assertThat(err.toString(UTF_8)).contains("127.0.0.1:1: connection refused");
      Path file = Files.writeString(directory.resolve("topics.yaml"), "orders:\naway:");
      assertThat(herald("topic", "apply", file.toString(), "--server=" + http(0))).isEqualTo(3);
      assertThat(out).hasToString("topic orders: unchanged\ntopic away: unchanged\n");
    }
    Await.until("it is gone", AllNodesTest::statusOfListAndDescribe, List.of(0, 0)::equals);
    text("channel unpause orders billing");
  }

  /** An nsqd and its topic are two rows of the registry, which need not arrive together. */
  private static List<Integer> statusOfListAndDescribe() {
    String node = "--server=" + http(0);
    return List.of(
        run("topic", "list", "--interval=0", node), run("topic", "describe", "orders", node));
  }
}
