package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.console.ClusterFigures.TopicRow;
import io.herald.console.Concerns.Concern;
import io.herald.console.NodeFigures.ChannelFigures;
import io.herald.console.NodeFigures.Connections;
import io.herald.console.NodeFigures.Disk;
import io.herald.console.NodeFigures.TopicFigures;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.console.Watch.Observation;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.answer.ReplicaAnswer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Sums and rates over nodes, and what is said of them. */
@Tag("fast")
class ClusterFiguresTest {
  private static final Node ONE = new Node("one:4151", "one", 4151, "1.3.0", true, true);
  private static final Node TWO = new Node("two:4151", "two", 4151, "1.3.0", false, true);

  /** A topic with one channel. */
  private static TopicFigures topic(String name, long published, long depth, int consumers) {
    return topic(name, published, channel("ch", depth, published, 0, consumers));
  }

  private static TopicFigures topic(String name, long published, ChannelFigures channel) {
    Counts counts = new Counts();
    counts.set(Count.MESSAGES, published);
    counts.set(Count.STORED_BYTES, 100);
    return new TopicFigures(name, false, counts, 1, List.of(channel));
  }

  /** A channel of a node that does not count FINs. */
  private static ChannelFigures channel(
      String name, long depth, long received, long expires, int consumers) {
    return ChannelFigures.read(
        HeraldJson.MAPPER
            .createObjectNode()
            .put("channel_name", name)
            .put("depth", depth)
            .put("message_count", received)
            .put("expires_timestamp", expires)
            .put("client_count", consumers));
  }

  private static NodeFigures node(TopicFigures... topics) {
    return new NodeFigures("1.3.0", "OK", 0, List.of(topics), new Connections(0), new Disk(0, 0));
  }

  private static ClusterFigures figures(Map<Node, Observation> seen, Problem... problems) {
    return ClusterFigures.of(new Gathered<>(seen, List.of(problems)), topic -> true);
  }

  @Test
  void aTopicOnSeveralNodesIsOneRow() {
    Observation one = new Observation(node(topic("t", 300, 4, 1)), node(topic("t", 100, 4, 1)), 10);
    Observation two = new Observation(node(topic("t", 50, 6, 0)), node(topic("t", 0, 0, 0)), 5);

    TopicRow row = figures(Map.of(ONE, one, TWO, two)).topics().get(0);

    assertThat(row.waiting()).isEqualTo(10);
    assertThat(row.consumers()).isEqualTo(1);
    assertThat(row.nodes()).containsExactlyInAnyOrder("one:4151", "two:4151");
    assertThat(row.publishedPerSecond()).isEqualTo(200 / 10.0 + 50 / 5.0);
    assertThat(row.finishedPerSecond()).isEqualTo(200 / 10.0 + (50 - 6) / 5.0);
    assertThat(row.channels()).hasSize(1);
    assertThat(figures(Map.of(ONE, one, TWO, two)).parts("t").get("two:4151").waiting())
        .as("on one of them")
        .isEqualTo(6);
  }

  @Test
  void theCountersOfTwoNodesReachThePageUnderItsNames() throws Exception {
    NodeFigures node =
        HeraldJson.MAPPER.readValue(
            """
            {"topics": [{"topic_name": "t", "depth": 1, "message_count": 20, "stored_bytes": 30,
              "partitions": 2, "channels": [{"channel_name": "ch", "depth": 2, "paused": true,
                "in_flight_count": 3, "deferred_count": 4, "requeue_count": 5, "timeout_count": 6,
                "dead_lettered_count": 7, "client_count": 8, "oldest_timestamp": 9000000}]}]}""",
            NodeFigures.class);
    Observation seen = new Observation(node, node, 0);

    TopicRow topic = figures(Map.of(ONE, seen, TWO, seen)).topics().get(0);

    assertThat(HeraldJson.text(topic.channels().get(0)))
        .contains("\"paused\":true", "\"waiting\":4", "\"in_flight\":6", "\"deferred\":8")
        .contains("\"requeued\":10", "\"timed_out\":12", "\"dead_lettered\":14")
        .contains("\"consumers\":16", "\"oldest_at\":9", "\"expires_at\":0");
    assertThat(HeraldJson.text(topic))
        .contains("\"waiting\":6", "\"messages\":40", "\"stored_bytes\":60", "\"partitions\":4")
        .doesNotContain("counts", "of_channels");
  }

  /** Else one nsqd that somebody has registered could keep the overview from everybody. */
  @Test
  void whatHasNoValidNameIsLeftOut() {
    NodeFigures node = node(topic("no topic", 1, 1, 1), topic(null, 1, 1, 1), topic("t", 1, 1, 1));
    assertThat(node.topics()).extracting(TopicFigures::topicName).containsExactly("t");
  }

  @Test
  void withoutAnOlderObservationThereIsNoRate() {
    NodeFigures now = node(topic("t", 300, 4, 1));
    ClusterFigures figures = figures(Map.of(ONE, new Observation(now, now, 0)));
    assertThat(figures.topics().get(0).publishedPerSecond()).isEqualTo(ClusterFigures.UNKNOWN);
    assertThat(figures.nodes().get(0).publishedPerSecond()).isEqualTo(ClusterFigures.UNKNOWN);
  }

  @Test
  void theCountersThatAMovedTopicBringsAlongAreNoRate() {
    TopicFigures moved = topic("t", 9000, 0, 1);
    moved.counts().set(Count.INHERITED, 9000);
    Observation seen = new Observation(node(moved), node(), 2);
    assertThat(figures(Map.of(ONE, seen)).topics().get(0).publishedPerSecond()).isZero();
  }

  @Test
  void aCounterThatHasFallenIsNoRate() {
    Observation lessOne =
        new Observation(node(topic("t", 5000, 0, 1)), node(topic("t", 9000, 0, 1)), 10);
    assertThat(figures(Map.of(ONE, lessOne)).topics().get(0).publishedPerSecond())
        .as("one of two partitions has moved")
        .isZero();
  }

  @Test
  void topicsThatACallerMayNotSeeAreNotCounted() {
    NodeFigures now = node(topic("mine", 1, 1, 1), topic("yours", 1, 1, 1));
    ClusterFigures figures =
        ClusterFigures.of(
            new Gathered<>(Map.of(ONE, new Observation(now, now, 0)), List.of()), "mine"::equals);
    assertThat(figures.topics()).hasSize(1);
    assertThat(figures.nodes().get(0).waiting()).isEqualTo(1);
  }

  @Test
  void whatNeedsAPersonIsSaidInSentences() {
    NodeFigures now =
        node(
            topic("orders", 9000, 8000, 0),
            topic("quiet", 10, 0, 0),
            topic("busy", 10, 70, 3),
            topic("late", 10, 1, 0));
    MemberAnswer lost =
        new MemberAnswer(
            "n2", "two:2551", "up", List.of(), false, "", "", "two:4151", "", "", 0, 0, List.of());

    List<Concern> concerns =
        Concerns.of(
            figures(
                Map.of(ONE, new Observation(now, now, 0)),
                new Problem("two:4151", "no answer within 3 s")),
            new ClusterAnswer("", "", "", List.of(lost)),
            List.of("odd"),
            Instant.now());

    assertThat(concerns)
        .extracting(Concern::text)
        .containsExactly(
            "The books of odd do not balance: run herald verify odd.",
            "Node n2 does not answer: no answer within 3 s.",
            "orders/ch has 8,000 messages and no consumer.",
            "late/ch has 1 message and no consumer.");
    assertThat(concerns.get(2).path()).isEqualTo("topics/orders/ch");
  }

  @Test
  void aStalledReplicaIsNamedAndNoOtherNodeIsToBeStopped() {
    List<MemberAnswer> members =
        Stream.of(
                new ReplicaAnswer(1, "leader", 2, "n:1", 900, 0, 1, true, 0),
                new ReplicaAnswer(1, "follower", 2, "n:1", 400, 500, 1, false, 75),
                new ReplicaAnswer(1, "follower", 2, "n:1", 900, 0, 1, true, 0))
            .map(
                replica ->
                    new MemberAnswer(
                        "n",
                        "n:1",
                        "up",
                        List.of(),
                        true,
                        "",
                        "",
                        "",
                        "",
                        "",
                        0,
                        0,
                        List.of(replica)))
            .toList();
    assertThat(
            Concerns.of(
                figures(Map.of()),
                new ClusterAnswer("", "", "", members),
                List.of(),
                Instant.now()))
        .extracting(Concern::text)
        .containsExactly(
            "The replica of Raft group 1 on node n has made no progress for 75 s (lag: 500 entries):"
                + " see its log.",
            "Some messages may have only 2 of 3 copies: do not stop another node.");
  }

  @Test
  void anUnhealthyNodeIsNamedWithItsReason() {
    assertThat(concerns(new NodeFigures("", "NOK - the disk is full", 0, null, null, null)).text())
        .isEqualTo("Node one:4151 is unhealthy: the disk is full.");
  }

  @Test
  void deadLettersLeadToTheChannelThatTheyCanGoBackTo() {
    ChannelFigures letters = channel("redrive", 5, 5, 0, 0);
    TopicFigures dead = topic("orders.ch.dead", 5, letters);
    assertThat(concerns(node(topic("orders", 1, 0, 1), dead)).path())
        .isEqualTo("topics/orders/ch?tab=dead");
  }

  @Test
  void aChannelIsNamedBeforeItGoes() {
    long expires = Instant.parse("2026-12-29T08:00:30Z").getEpochSecond() * 1_000_000_000;
    ChannelFigures unused = channel("old", 0, 5, expires, 0);
    TopicFigures topic = topic("orders", 5, unused);
    assertThat(concerns(node(topic)))
        .isEqualTo(
            new Concern(
                false,
                "orders/old has no consumer and will be deleted at 2026-12-29T08:00:00Z (its"
                    + " setting expire-unused).",
                "topics/orders/old?tab=settings"));
  }

  @Test
  void aDiskThatFillsIsUrgentWhenHistoryHasToGo() {
    NodeFigures low =
        new NodeFigures("", "OK", 0, List.of(), new Connections(0), new Disk(3 << 20, 2 << 20));
    NodeFigures full =
        new NodeFigures("", "OK", 0, List.of(), new Connections(0), new Disk(1 << 20, 2 << 20));
    assertThat(concerns(low).isUrgent()).isFalse();
    assertThat(concerns(full).isUrgent()).isTrue();
    assertThat(concerns(full).text()).isEqualTo("The disk of node one:4151 has only 1 MiB left.");
  }

  private static Concern concerns(NodeFigures node) {
    return Concerns.of(
            figures(Map.of(ONE, new Observation(node, node, 0))),
            new ClusterAnswer("", "", "", List.of()),
            List.of(),
            Instant.now())
        .get(0);
  }

  @Test
  void historiesOfSeveralNodesAreAddedByTheirTime() {
    History sum =
        History.sum(
            List.of(
                new History("a", 10, 100, List.of(series(1.0, 2.0, null, 3.0))),
                new History("b", 10, 90, List.of(series(7.0, 10.0, null, 30.0)))));
    assertThat(sum.end()).isEqualTo(100);
    assertThat(sum.series()).hasSize(1);
    assertThat(sum.series().get(0).published())
        .as("the second was asked a moment earlier")
        .containsExactly(11.0, 2.0, 30.0, 3.0);
  }

  @Test
  void whatNoNodeKnowsIsAGapAndNotZero() {
    History one = new History("a", 10, 100, List.of(series(1.0, null)));
    History other = new History("b", 10, 100, List.of(series(null, null)));
    assertThat(History.sum(List.of(one, other)).total().series().get(0).unfinished())
        .containsExactly(1.0, null);
  }

  @Test
  void aNodeWithoutTheTopicDoesNotFillItsGap() {
    History has = new History("a", 10, 100, List.of(series(5.0, null)));
    History hasNot = new History("b", 10, 100, List.of(series(0.0, 0.0)));
    assertThat(History.sum(List.of(hasNot, has)).series().get(0).unfinished())
        .containsExactly(5.0, null);
  }

  private static History.Series series(Double... values) {
    return new History.Series("t", "", values, values, values);
  }
}
