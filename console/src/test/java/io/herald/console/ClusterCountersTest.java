package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.console.HealthAlerts.Alert;
import io.herald.http.cluster.ClusterCounters;
import io.herald.http.cluster.CounterPoller.Observation;
import io.herald.http.cluster.NodeCounters;
import io.herald.http.cluster.NodeCounters.Connections;
import io.herald.http.cluster.NodeCounters.Disk;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.ChannelWarning;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.MemberResponse;
import io.herald.http.stats.Rates;
import io.herald.http.stats.TopicPart;
import io.herald.http.stats.TopicSum;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Sums and rates across nodes, and the resulting alerts. */
class ClusterCountersTest {
  private static final Node ONE = new Node("one:4151", "one", 4151, "1.3.0", true, true);
  private static final Node TWO = new Node("two:4151", "two", 4151, "1.3.0", false, true);

  /** A topic with one channel. */
  private static TopicPart topic(String name, long published, long depth, int consumers) {
    return topic(name, published, channel("ch", depth, published, 0, consumers));
  }

  private static TopicPart topic(String name, long published, ChannelPart channel) {
    Counts counts = new Counts();
    counts.set(Count.MESSAGES, published);
    counts.set(Count.STORED_BYTES, 100);
    return new TopicPart(name, false, false, counts, 1, List.of(channel));
  }

  /** A channel of a node that does not count FINs. */
  private static ChannelPart channel(
      String name, long depth, long received, long expires, int consumers) {
    return ChannelPart.read(
        HeraldJson.MAPPER.createObjectNode(),
        HeraldJson.MAPPER
            .createObjectNode()
            .put("channel_name", name)
            .put("depth", depth)
            .put("message_count", received)
            .put("expires_timestamp", expires)
            .put("client_count", consumers));
  }

  private static NodeCounters node(TopicPart... topics) {
    return new NodeCounters(
        "1.3.0", "OK", 0, List.of(topics), new Connections(0L), new Disk(0, 0), "", null, "", null);
  }

  private static ClusterCounters snapshot(Map<Node, Observation> seen, Problem... problems) {
    return ClusterCounters.of(new Gathered<>(seen, List.of(problems)), topic -> true, false);
  }

  @Test
  void aTopicOnSeveralNodesIsOneRow() {
    Observation one = new Observation(node(topic("t", 300, 4, 1)), node(topic("t", 100, 4, 1)), 10);
    Observation two = new Observation(node(topic("t", 50, 6, 0)), node(topic("t", 0, 0, 0)), 5);

    TopicSum row = snapshot(Map.of(ONE, one, TWO, two)).topics().get(0);

    assertThat(row.waiting()).isEqualTo(10);
    assertThat(row.consumers()).isEqualTo(1);
    assertThat(row.nodes()).containsExactlyInAnyOrder("one:4151", "two:4151");
    assertThat(row.publishedPerSecond()).isEqualTo(200 / 10.0 + 50 / 5.0);
    assertThat(row.finishedPerSecond()).isEqualTo(200 / 10.0 + (50 - 6) / 5.0);
    assertThat(row.channels()).hasSize(1);
    assertThat(snapshot(Map.of(ONE, one, TWO, two)).parts("t").get("two:4151").waiting())
        .as("on one of them")
        .isEqualTo(6);
  }

  @Test
  void theCountersOfTwoNodesUseThePageFieldNames() throws Exception {
    NodeCounters node =
        HeraldJson.MAPPER.readValue(
            """
            {"topics": [{"topic_name": "t", "depth": 1, "message_count": 20, "stored_bytes": 30,
              "partitions": 2, "channels": [{"channel_name": "ch", "depth": 2, "paused": true,
                "in_flight_count": 3, "deferred_count": 4, "requeue_count": 5, "timeout_count": 6,
                "dead_lettered_count": 7, "client_count": 8, "oldest_timestamp": 9000000}]}]}""",
            NodeCounters.class);
    Observation seen = new Observation(node, node, 0);

    TopicSum topic = snapshot(Map.of(ONE, seen, TWO, seen)).topics().get(0);

    assertThat(HeraldJson.text(topic.channels().get(0)))
        .contains("\"paused\":true", "\"waiting\":4", "\"in_flight\":6", "\"deferred\":8")
        .contains("\"requeued\":10", "\"timed_out\":12", "\"dead_lettered\":14")
        .contains("\"consumers\":16", "\"oldest_at\":9", "\"expires_at\":0");
    assertThat(HeraldJson.text(topic))
        .contains("\"waiting\":6", "\"messages\":40", "\"stored_bytes\":60", "\"partitions\":4")
        .doesNotContain("counts", "of_channels");
  }

  /** Otherwise a single rogue nsqd could break the overview for all users. */
  @Test
  void omitsInvalidNames() {
    NodeCounters node = node(topic("no topic", 1, 1, 1), topic(null, 1, 1, 1), topic("t", 1, 1, 1));
    assertThat(node.topics()).extracting(TopicPart::topicName).containsExactly("t");
  }

  @Test
  void withoutAnOlderObservationThereIsNoRate() {
    NodeCounters now = node(topic("t", 300, 4, 1));
    ClusterCounters snapshot = snapshot(Map.of(ONE, new Observation(now, now, 0)));
    assertThat(snapshot.topics().get(0).publishedPerSecond()).isEqualTo(Rates.UNKNOWN);
    assertThat(snapshot.nodes().get(0).publishedPerSecond()).isEqualTo(Rates.UNKNOWN);
  }

  @Test
  void noRateIncludesAPartitionThatHasJustMoved() {
    TopicPart moved = topic("t", 9000, 0, 1);
    moved.counts().set(Count.INHERITED, 8990);
    Observation one =
        new Observation(node(moved, topic("u", 90, 0, 1)), node(topic("u", 10, 0, 1)), 2);
    Observation two = new Observation(node(), node(), 2);

    ClusterCounters snapshot = snapshot(Map.of(ONE, one, TWO, two));

    assertThat(snapshot.topics())
        .extracting(TopicSum::publishedPerSecond)
        .containsExactly(Rates.UNKNOWN, 40.0);
    assertThat(snapshot.total(ClusterCounters.NodeRow::publishedPerSecond))
        .isEqualTo(Rates.UNKNOWN);
  }

  @Test
  void onlyTheConnectionsOfClientsAreCounted() throws Exception {
    for (var each : Map.of("{\"open\": 9, \"clients\": 2}", 2L, "{\"open\": 9}", -1L).entrySet()) {
      String json = "{\"connections\": " + each.getKey() + "}";
      NodeCounters node = HeraldJson.MAPPER.readValue(json, NodeCounters.class);
      assertThat(snapshot(Map.of(ONE, new Observation(node, node, 0))).nodes().get(0).connections())
          .isEqualTo(each.getValue());
    }
  }

  @Test
  void topicsThatACallerMayNotSeeAreNotCounted() {
    NodeCounters now = node(topic("mine", 1, 1, 1), topic("yours", 1, 1, 1));
    ClusterCounters snapshot =
        ClusterCounters.of(
            new Gathered<>(Map.of(ONE, new Observation(now, now, 0)), List.of()),
            "mine"::equals,
            true);
    assertThat(snapshot.topics()).hasSize(1);
    assertThat(snapshot.nodes().get(0).waiting()).isEqualTo(1);
  }

  @Test
  void describesProblemsInSentences() {
    NodeCounters now =
        node(
            topic("orders", 9000, 8000, 0),
            topic("quiet", 10, 0, 0),
            topic("busy", 10, 70, 3),
            topic("late", 10, 1, 0));
    MemberResponse lost =
        new MemberResponse(
            "n2",
            "two:2551",
            "lost",
            List.of(),
            false,
            "",
            "",
            "two:4151",
            "",
            "",
            0,
            0,
            List.of());

    List<Alert> concerns =
        alerts(
            snapshot(
                Map.of(ONE, new Observation(now, now, 0)),
                new Problem("two:4151", "no response within 3 s")),
            new ClusterResponse("", "", "", List.of(lost)),
            List.of("odd"),
            Instant.now());

    String rest =
        " Parts of the channel may be missing from these numbers. Start a consumer, or delete"
            + " the channel if it is unused.";
    assertThat(concerns)
        .extracting(Alert::text)
        .containsExactly(
            "The consistency check failed for odd: run herald verify odd.",
            "Node n2 is lost: it has crashed or is cut off from the cluster.",
            "orders/ch has 8,000 messages and no consumer." + rest,
            "late/ch has 1 message and no consumer." + rest);
    assertThat(concerns.get(1).path()).isEqualTo("nodes/two%3A4151");
    assertThat(concerns.get(2).path()).isEqualTo("topics/orders/ch");
  }

  @Test
  void reportsAStalledReplica() {
    List<MemberResponse> members =
        Stream.of(
                new ReplicaSummary(1, "leader", 2, "n:1", 900, 0, 1, true, 0),
                new ReplicaSummary(1, "follower", 2, "n:1", 400, 500, 1, false, 75),
                new ReplicaSummary(1, "follower", 2, "n:1", 900, 0, 1, true, 0))
            .map(
                replica ->
                    new MemberResponse(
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
            alerts(
                snapshot(Map.of()),
                new ClusterResponse("", "", "", members),
                List.of(),
                Instant.now()))
        .extracting(Alert::text)
        .containsExactly(
            "The replica of Raft group 1 on node n has made no progress for 75 s (lag: 500 entries):"
                + " see its log.");
  }

  @Test
  void anUnhealthyNodeIsNamedWithItsReason() {
    assertThat(
            concerns(
                    new NodeCounters(
                        "", "NOK - the disk is full", 0, null, null, null, "", null, "", null))
                .text())
        .isEqualTo("Node one:4151 is unhealthy: the disk is full.");
  }

  @Test
  void deadLettersLinkToTheirSourceChannel() {
    ChannelPart letters = channel("redrive", 5, 5, 0, 0);
    TopicPart dead = topic("orders.ch.dead", 5, letters);
    assertThat(concerns(node(topic("orders", 1, 0, 1), dead)).path())
        .isEqualTo("topics/orders/ch?tab=dead");
  }

  @Test
  void blockedKeysAndTheReadAheadLimitLinkToTheKeys() {
    ChannelPart channel = channel("ch", 9, 9, 0, 1);
    NodeCounters node = node(topic("orders", 9, channel));
    channel.counts().set(Count.BLOCKED_KEYS, 2);
    assertThat(concerns(node).text()).startsWith("orders/ch has 2 blocked keys");
    assertThat(concerns(node).path()).isEqualTo("topics/orders/ch?tab=keys");

    channel.counts().set(Count.BLOCKED_KEYS, 0);
    channel.counts().set(Count.ORDER_LIMIT, 1);
    assertThat(concerns(node).text()).startsWith("orders/ch has stopped reading ahead");
    assertThat(concerns(node).path()).isEqualTo("topics/orders/ch?tab=keys");
  }

  @Test
  void reportsClientsThatGiveUpForADay() {
    ChannelPart channel = channel("ch", 0, 5, 0, 1);
    channel.counts().set(Count.GAVE_UP, 2);
    channel.counts().set(Count.GAVE_UP_AT, Instant.now().getEpochSecond() * 1_000_000_000);
    NodeCounters node = node(topic("orders", 5, channel));
    assertThat(concerns(node).path()).isEqualTo("topics/orders/ch?tab=dead");
    assertThat(concerns(node).text()).contains("abandoned 2 messages", "dead-letters orders ch");
    assertThat(
            alerts(
                snapshot(Map.of(ONE, new Observation(node, node, 0))),
                new ClusterResponse("", "", "", List.of()),
                List.of(),
                Instant.now().plusSeconds(25 * 3600)))
        .isEmpty();
  }

  @Test
  void reportsAChannelBeforeItExpires() {
    long expires = Instant.parse("2026-12-29T08:00:30Z").getEpochSecond() * 1_000_000_000;
    ChannelPart unused = channel("old", 0, 5, expires, 0);
    TopicPart topic = topic("orders", 5, unused);
    assertThat(concerns(node(topic)))
        .isEqualTo(
            new Alert(
                false,
                "orders/old has no consumer and will be deleted at 2026-12-29T08:00:00Z because of its expire-unused setting.",
                "topics/orders/old?tab=settings",
                true));
  }

  @Test
  void lowDiskSpaceIsUrgentOnceMessagesAreDeletedEarly() {
    NodeCounters low =
        new NodeCounters(
            "",
            "OK",
            0,
            List.of(),
            new Connections(0L),
            new Disk(3 << 20, 2 << 20),
            "",
            null,
            "",
            null);
    NodeCounters full =
        new NodeCounters(
            "",
            "OK",
            0,
            List.of(),
            new Connections(0L),
            new Disk(1 << 20, 2 << 20),
            "",
            null,
            "",
            null);
    assertThat(concerns(low).isUrgent()).isFalse();
    assertThat(concerns(full).isUrgent()).isTrue();
    assertThat(concerns(full).text()).isEqualTo("Node one:4151 has only 1 MiB of disk space left.");
  }

  @Test
  void aLowDiskNamesTheTopicsThatAreLargestOnDisk() {
    TopicPart compressed = topic("logs", 0, 0, 0);
    compressed.counts().set(Count.STORED_BYTES, 900 << 20);
    compressed.counts().set(Count.DISK_BYTES, 9 << 20);
    TopicPart plain = topic("photos", 0, 0, 0);
    plain.counts().set(Count.STORED_BYTES, 50 << 20);
    plain.counts().set(Count.DISK_BYTES, 50 << 20);
    List<TopicPart> topics = List.of(compressed, plain, topic("remote", 0, 0, 0));
    NodeCounters low =
        new NodeCounters("", "OK", 0, topics, null, new Disk(3, 2), "", null, "", null);
    assertThat(concerns(low).text()).endsWith("Largest topics: photos (50 MiB), logs (9 MiB).");
  }

  @Test
  void aFailingArchiveIsUrgent() {
    Alert alert =
        concerns(
            new NodeCounters("", "OK", 0, List.of(), null, null, "access denied", null, "", null));
    assertThat(alert.isUrgent()).isTrue();
    assertThat(alert.text()).isEqualTo("Node one:4151 has an archive error: access denied.");
  }

  @Test
  void anExpiringCertificateIsReportedButNotToTenants() {
    List<String> warnings = List.of("The certificate expires");
    NodeCounters node =
        new NodeCounters("", "OK", 0, List.of(), null, null, "", warnings, "", null);
    assertThat(concerns(node).text()).isEqualTo("Node one:4151: The certificate expires.");
    var seen = new Gathered<>(Map.of(ONE, new Observation(node, node, 0)), List.of());
    assertThat(ClusterCounters.of(seen, topic -> true, true).nodes().get(0).certificateWarnings())
        .isEmpty();
  }

  @Test
  void anUnreadableTopicIsUrgentAndATenantSeesNoDetails() {
    var orders = new UnreadableTopic("orders", "topic orders cannot be read: /data is gone");
    var other = new UnreadableTopic("other", "topic other cannot be read: /data is gone");
    var node = new NodeCounters("", "OK", 0, null, null, null, "", null, "", List.of(orders));
    assertThat(concerns(node).isUrgent()).isTrue();
    assertThat(concerns(node).text()).isEqualTo("Node one:4151: " + orders.reason() + ".");
    node = new NodeCounters("", "OK", 0, null, null, null, "", null, "", List.of(orders, other));
    var seen = new Gathered<>(Map.of(ONE, new Observation(node, node, 0)), List.of());
    assertThat(ClusterCounters.of(seen, "orders"::equals, true).nodes().get(0).unreadable())
        .containsExactly(new UnreadableTopic("orders", "topic orders cannot be read"));
  }

  @Test
  void aLoadingNodeIsReported() {
    Alert alert =
        concerns(
            new NodeCounters(
                "", "OK", 0, List.of(), null, null, "", null, "topics are loading", null));
    assertThat(alert.isUrgent()).isFalse();
    assertThat(alert.text())
        .isEqualTo("The numbers are incomplete. Node one:4151 reports: topics are loading.");
  }

  private static List<Alert> alerts(
      ClusterCounters snapshot, ClusterResponse cluster, List<String> unbalanced, Instant now) {
    List<ChannelState> states = snapshot.states(any -> true, Map.of(), false);
    return HealthAlerts.of(snapshot, cluster, unbalanced, ChannelWarning.of(states, now));
  }

  private static Alert concerns(NodeCounters node) {
    return alerts(
            snapshot(Map.of(ONE, new Observation(node, node, 0))),
            new ClusterResponse("", "", "", List.of()),
            List.of(),
            Instant.now())
        .get(0);
  }

  @Test
  void sumsMetricsHistoriesByTime() {
    MetricsSeries sum =
        MetricsSeries.sum(
            List.of(
                new MetricsSeries("a", 10, 100, List.of(series(1.0, 2.0, null, 3.0))),
                new MetricsSeries("b", 10, 90, List.of(series(7.0, 10.0, null, 30.0)))));
    assertThat(sum.end()).isEqualTo(100);
    assertThat(sum.series()).hasSize(1);
    assertThat(sum.series().get(0).published())
        .as("the second was asked a moment earlier")
        .containsExactly(11.0, 2.0, 30.0, 3.0);
  }

  @Test
  void missingDataIsAGapRatherThanZero() {
    MetricsSeries one = new MetricsSeries("a", 10, 100, List.of(series(1.0, null)));
    MetricsSeries other = new MetricsSeries("b", 10, 100, List.of(series(null, null)));
    assertThat(MetricsSeries.sum(List.of(one, other)).total().series().get(0).unfinished())
        .containsExactly(1.0, null);
  }

  @Test
  void aNodeWithoutTheTopicDoesNotFillItsGap() {
    MetricsSeries has = new MetricsSeries("a", 10, 100, List.of(series(5.0, null)));
    MetricsSeries hasNot = new MetricsSeries("b", 10, 100, List.of(series(0.0, 0.0)));
    assertThat(MetricsSeries.sum(List.of(hasNot, has)).series().get(0).unfinished())
        .containsExactly(5.0, null);
  }

  private static MetricsSeries.Series series(Double... values) {
    return new MetricsSeries.Series("t", "", values, values, values);
  }
}
