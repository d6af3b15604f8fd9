package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.microsoft.playwright.Page;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Browser;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests three nodes joined through a seed. Each serves lookups for the whole cluster. */
@Tag("long")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@HeraldOnly("knows of no other nsqd")
@StartsCluster
class LookupClusterTest {
  private static final int NODES = 3;
  private static final String SEED = FreePort.address();

  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final List<BrokerProcess> BROKERS = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    for (int i = 0; i < NODES; i++) {
      start(i == 0 ? SEED : "127.0.0.1:0");
    }
  }

  private static void start(String address) throws Exception {
    BROKERS.add(
        BrokerProcess.start(
            LaunchOptions.defaults()
                .withMaxHeapMebibytes(256)
                .withHerald("--cluster-address", address)
                .withHerald("--cluster-failure-after", "2s")
                .withHerald("--inactive-producer-timeout", "5s")
                .withHerald("--cluster-seed", SEED)));
    seen("/nodes", answer -> answer.get("producers").size() == BROKERS.size());
  }

  @AfterAll
  static void stop() throws IOException {
    for (BrokerProcess broker : BROKERS) {
      broker.close();
    }
    BROKERS.clear();
  }

  @Test
  void everyNodeReturnsTheSameResult() throws Exception {
    nsqd(0).post("/pub?topic=shared", "one");
    nsqd(1).post("/pub?topic=shared", "two");
    nsqd(0).post("/channel/create?topic=shared&channel=ch");
    seen("/lookup?topic=shared", answer -> answer.path("producers").size() == 2);
    seen("/channels?topic=shared", answer -> answer.toString().equals("{\"channels\":[\"ch\"]}"));
    JsonNode nodes = seen("/nodes", answer -> topicsOf(0, answer).contains("shared"));
    assertThat(nodes.get("producers")).hasSize(NODES);
    assertThat(topicsOf(2, nodes)).doesNotContain("shared");
    for (String access : List.of("r", "w")) {
      assertThat(lookup(2).get("/lookup?topic=shared&access=" + access).text())
          .isEqualTo(lookup(2).get("/lookup?topic=shared").text());
    }
  }

  @Test
  void aNewTopicInheritsItsStateFromOtherNodes() throws Exception {
    nsqd(0).post("/topic/create?topic=grown");
    for (String channel : List.of("one", "two")) {
      nsqd(0).post("/channel/create?topic=grown&channel=" + channel);
    }
    nsqd(0).post("/channel/pause?topic=grown&channel=two");
    String settings = "/channel/config?topic=grown&channel=one&max-attempts=7&order-by=json:id";
    Await.until(
        "the node warns that it is one of several",
        () -> nsqd(0).post(settings).text().contains("Order is guaranteed only within each node"));
    nsqd(0).post("/topic/config?topic=grown&ttl=9h");
    lookup(1).post("/channel/create?topic=grown&channel=by-hand");
    seen("/channels?topic=grown", answer -> answer.get("channels").size() == 3);
    assertThat(nsqd(2).post("/pub?topic=grown", "first").text()).isEqualTo("OK");
    Await.until(
        "each of three channels has the message",
        () -> nsqd(2).topicStats("grown").get("channels").findValuesAsText("depth"),
        depths -> depths.equals(List.of("1", "1", "1")));
    Await.until(
        "the channel is paused here, too",
        () -> nsqd(2).channelStats("grown", "two").get("paused").asBoolean());
    Await.until(
        "so are the settings",
        () ->
            nsqd(2).get("/channel/config?topic=grown&channel=one").text().contains("\"7\"")
                && nsqd(2).get("/channel/config?topic=grown&channel=one").text().contains("json:id")
                && nsqd(2).get("/topic/config?topic=grown").text().contains("\"9h\""));
    assertThat(nsqd(2).channelStats("grown", "one").get("paused").asBoolean()).isFalse();
  }

  @Test
  void aTopicDisappearsOnceTheLastNodeHasDeletedIt() throws Exception {
    for (int i = 0; i < NODES; i++) {
      nsqd(i).post("/topic/create?topic=brief");
    }
    seen("/lookup?topic=brief", answer -> answer.path("producers").size() == NODES);
    nsqd(0).post("/topic/delete?topic=brief");
    seen("/lookup?topic=brief", answer -> answer.path("producers").size() == NODES - 1);
    for (int i = 1; i < NODES; i++) {
      nsqd(i).post("/topic/delete?topic=brief");
    }
    seen("/topics", answer -> !answer.toString().contains("brief"));
  }

  /** Deletes on the lookup first and then on each producer, as nsqadmin does. */
  @Test
  void anNsqadminStyleDeletionIsPermanentOnAllNodes() throws Exception {
    for (int i = 0; i < NODES; i++) {
      nsqd(i).post("/topic/create?topic=passing");
      nsqd(i).post("/channel/create?topic=passing&channel=ch");
    }
    seen("/lookup?topic=passing", answer -> answer.path("producers").size() == NODES);
    lookup(1).post("/topic/delete?topic=passing");
    for (int i = 0; i < NODES; i++) {
      assertThat(nsqd(i).post("/topic/delete?topic=passing").status()).isEqualTo(200);
    }
    seen("/topics", answer -> !answer.toString().contains("passing"));
    nsqd(0).post("/topic/create?topic=afterwards"); // a marker, gossiped after the deletions
    seen("/lookup?topic=afterwards", answer -> answer.path("producers").size() == 1);
    assertThat(answers("/topics")).noneMatch(topics -> topics.toString().contains("passing"));
    nsqd(2).post("/pub?topic=passing", "again");
    assertThat(nsqd(2).topicStats("passing").get("channels")).isEmpty();
  }

  @Test
  void theConsoleOfAnyNodeManagesTheWholeCluster() throws Exception {
    nsqd(0).post("/pub?topic=shown", "one");
    nsqd(1).post("/pub?topic=shown", "two");
    seen("/lookup?topic=shown", answer -> answer.path("producers").size() == 2);
    HttpProbe console = new HttpProbe(BROKERS.get(2).console());

    JsonNode overview =
        Await.until(
            "all nodes answer in time",
            () -> console.get("/view/overview").json(),
            view -> view.get("problems").isEmpty());
    assertThat(overview.get("nodes")).hasSize(NODES);

    JsonNode topic =
        Await.until(
            "both messages are counted", // statistics are up to a second old
            () -> console.get("/view/topic?topic=shown&messages=9").json(),
            view -> view.at("/topic/waiting").asInt() == 2);
    assertThat(topic.at("/topic/nodes")).hasSize(2);
    assertThat(topic.at("/messages/messages").findValuesAsText("body"))
        .containsExactlyInAnyOrder("one", "two");
    assertThat(console.post("/do/topic/pause?topic=shown").status()).isEqualTo(200);
    for (int i = 0; i < 2; i++) {
      assertThat(nsqd(i).topicStats("shown").get("paused").asBoolean()).isTrue();
    }
    assertThat(console.get("/view/audit").json().get("actions").findValuesAsText("text"))
        .anyMatch(action -> action.contains("paused") && action.contains("shown"));
  }

  /** A node may have been down when the others were changed. */
  @Test
  void theConsoleShowsWhereNodesDiffer() throws Exception {
    for (int i = 0; i < 2; i++) {
      nsqd(i).post("/topic/create?topic=uneven");
      nsqd(i).post("/channel/create?topic=uneven&channel=ch");
    }
    seen("/lookup?topic=uneven", answer -> answer.path("producers").size() == 2);
    nsqd(1).post("/channel/pause?topic=uneven&channel=ch");
    nsqd(1).post("/channel/config?topic=uneven&channel=ch&max-attempts=5");
    try (Browser browser = Browser.start()) {
      Page page = browser.open(BROKERS.get(0).console(), "topics/uneven/ch?tab=settings");
      page.getByText("paused only on ").waitFor();
      page.getByText("Pause", new Page.GetByTextOptions().setExact(true)).click();
      page.getByText("Save on all nodes").click();
      Await.until(
          "the other node is the same",
          () ->
              nsqd(0).channelStats("uneven", "ch").get("paused").asBoolean()
                  && nsqd(0)
                      .get("/channel/config?topic=uneven&channel=ch")
                      .text()
                      .contains("\"5\""));
      page.getByText("paused", new Page.GetByTextOptions().setExact(true)).waitFor();
    }
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void aDeadNodeIsListedUntilTheTimeoutAndItsChannelsRemainKnown() throws Exception {
    nsqd(2).post("/topic/create?topic=left");
    nsqd(2).post("/channel/create?topic=left&channel=ch");
    seen("/channels?topic=left", answer -> answer.get("channels").size() == 1);
    BROKERS.remove(2).close();
    Expectation isGone = answer -> answer.get("producers").isEmpty();
    seen("/lookup?topic=left&access=w", isGone);
    seen("/nodes", answer -> answer.get("producers").size() == NODES - 1);
    seen("/lookup?topic=left", isGone);
    nsqd(0).post("/pub?topic=left", "for its consumers, wherever they come back");
    Await.until(
        "the inherited channel has the message",
        () -> nsqd(0).channelStats("left", "ch").get("depth").asInt(),
        depth -> depth == 1);
    assertThat(nsqd(0).post("/message/cancel?topic=left&key=k", "").text())
        .contains("not all nodes have canceled the key");
    assertThat(nsqd(0).post("/pub?topic=left&key=k&at=1&replace=true", "m").text())
        .contains("a replacement needs all nodes");
  }

  /** A condition on a response. */
  private interface Expectation {
    boolean isMetBy(JsonNode answer);
  }

  /** Waits until all nodes return the same, expected response, and returns it. */
  private static JsonNode seen(String path, Expectation expected) throws Exception {
    List<JsonNode> answers =
        Await.until(
            "all nodes answer the same to " + path + ", and what is expected",
            LIMIT,
            () -> answers(path),
            seen -> Set.copyOf(seen).size() == 1 && expected.isMetBy(seen.get(0)));
    return answers.get(0);
  }

  private static List<JsonNode> answers(String path) throws Exception {
    List<JsonNode> answers = new ArrayList<>();
    for (BrokerProcess broker : BROKERS) {
      answers.add(new HttpProbe(broker.lookupHttp()).get(path).json());
    }
    return answers;
  }

  private static List<String> topicsOf(int node, JsonNode nodes) {
    List<String> topics = new ArrayList<>();
    for (JsonNode producer : nodes.path("producers")) {
      if (producer.get("tcp_port").asInt() == BROKERS.get(node).tcp().getPort()) {
        producer.get("topics").forEach(topic -> topics.add(topic.asText()));
      }
    }
    return topics;
  }

  private static HttpProbe nsqd(int node) {
    return new HttpProbe(BROKERS.get(node).http());
  }

  private static HttpProbe lookup(int node) {
    return new HttpProbe(BROKERS.get(node).lookupHttp());
  }
}
