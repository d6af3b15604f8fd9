package io.herald.http;

import static io.herald.broker.stats.Count.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Discards;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.config.Settings;
import io.herald.http.HttpProbe.Reply;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The output of GET /metrics for given counters. */
class MetricsTest {
  private static final long NANOS_PER_MILLI = 1_000_000;
  private static final Pattern SAMPLE =
      Pattern.compile("[a-z_]+(\\{([a-z]+=\"[^\"]*\",?)+\\})? (-?[0-9.]+(E-?[0-9]+)?|NaN|\\+Inf)");

  @RegisterExtension static final TestNode NODE = TestNode.start();

  @BeforeEach
  void count() {
    List.copyOf(NODE.broker.stats().topics().keySet())
        .forEach(NODE.broker.stats().topics()::remove);
    for (String name : List.of("orders", "orders.late", "logs#ephemeral")) {
      TopicStats topic = NODE.broker.stats().topic(new TopicName(name));
      topic.partition(0).set(MESSAGES, 12);
      topic.partition(1).set(MESSAGES, 30);
      topic.partition(0).set(STORED_BYTES, 5_000_000_000L);
      topic.partition(0).set(STORED, 1000);
      ChannelStats channel = topic.channel(new ChannelName("c"));
      channel.partition(0).set(DEPTH, 7);
      channel.partition(1).set(FINISHED, 35);
      channel.partition(0).set(OLDEST, (System.currentTimeMillis() - 60_000) * NANOS_PER_MILLI);
    }
  }

  private static String get(String query) {
    return NODE.probe().get("/metrics" + query).text();
  }

  @Test
  void eachTopicAndEachChannelHasItsLine() {
    assertThat(get(""))
        .contains(
            "# TYPE herald_topic_published_messages_total counter\n",
            "\nherald_topic_published_messages_total{topic=\"orders\"} 42\n",
            "\nherald_topic_published_messages_total{topic=\"logs#ephemeral\"} 42\n",
            "\nherald_topic_stored_bytes{topic=\"orders\"} 5000000000\n",
            "\nherald_channel_depth{topic=\"orders\",channel=\"c\"} 7\n",
            "\nherald_channel_finished_messages_total{topic=\"orders\",channel=\"c\"} 35\n",
            "\nherald_channel_lag_bytes{topic=\"orders\",channel=\"c\"} 35000000\n")
        .containsPattern(
            "herald_channel_lag_seconds\\{topic=\"orders\",channel=\"c\"} 6\\d\\.?\\d*\n")
        .contains("\nherald_healthy 1.0\n", "\njvm_memory_used_bytes{", "\nprocess_open_fds ");
  }

  /** Otherwise Prometheus rejects the whole response. */
  @Test
  void everyLineIsASampleAndEachMetricIsContiguous() {
    Set<String> described = new HashSet<>();
    String current = "";
    for (String line : get("").split("\n", -1)) {
      if (line.startsWith("# TYPE ")) {
        current = line.split(" ", -1)[2];
        assertThat(described.add(current)).as(current).isTrue();
      } else if (!line.startsWith("# HELP ") && !line.isEmpty()) {
        assertThat(line).matches(SAMPLE).startsWith(current);
      }
    }
    assertThat(described).hasSizeGreaterThan(50);
  }

  @Test
  void aDeletedTopicVanishes() {
    assertThat(get("")).contains("{topic=\"orders\"");
    NODE.broker.deleteTopic(new TopicName("orders"));
    assertThat(get("")).doesNotContain("{topic=\"orders\"").contains("{topic=\"orders.late\"");
  }

  @Test
  void writesOpenMetricsIfRequested() {
    String accept =
        "Accept: application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3";
    Reply reply = NODE.probe().send("GET", "/metrics", new byte[0], accept);
    assertThat(reply.headers().get("content-type")).startsWith("application/openmetrics-text");
    assertThat(reply.text())
        .contains("# TYPE herald_topic_published_messages counter\n")
        .contains("\nherald_topic_published_messages_total{topic=\"orders\"} 42\n")
        .endsWith("\n# EOF\n");

    Reply plain = NODE.probe().get("/metrics");
    assertThat(plain.headers().get("content-type")).startsWith("text/plain; version=0.0.4");
    assertThat(plain.text()).doesNotContain("# EOF");
  }

  @Test
  void filtersTopics() {
    NODE.broker.stats().discards().add(Discards.Reason.LOST, "orders.late", "c", 1);
    assertThat(get("?topic=orders")).contains("\"orders\"").doesNotContain("\"orders.late\"");
    assertThat(get("?topics=orders.*"))
        .contains("\"orders\"", "\"orders.late\"")
        .doesNotContain("#ephemeral");
    assertThat(get("?topics=order")).doesNotContain("{topic=").contains("\nherald_healthy ");
    assertThat(get("?topics=("))
        .startsWith("{\"code\":\"INVALID_ARG\",\"message\":\"topics: invalid regular expression: ");
    assertThat(get("?topics=((a{1000}){1000}){1000}")).contains("expression: too large; it may");
  }

  @Test
  void channelsCanBeSummedByTopic() {
    ChannelStats paused =
        NODE.broker.stats().topic(new TopicName("orders")).channel(new ChannelName("paused"));
    paused.paused(true);
    paused.partition(0).set(DEPTH, 3);
    paused.partition(0).set(OLDEST, 1);
    assertThat(get("?detail=topics"))
        .contains(
            "\nherald_channel_depth{topic=\"orders\"} 10\n",
            "\nherald_channel_depth{topic=\"orders.late\"} 7\n")
        .containsPattern("\nherald_channel_lag_seconds\\{topic=\"orders\"} \\d{2,3}[.\n]")
        .contains("herald_stuck_messages{channel=\"paused\",reason=\"paused\",topic=\"orders\"} 3")
        .doesNotContain(",channel=\"");
    assertThat(get("?detail=all")).contains("INVALID_ARG");
  }

  @Test
  void aTopicIsOmittedUntilItHasLoadedForTheFirstTime() {
    TopicName name = new TopicName("stored");
    ChannelName channel = new ChannelName("c");
    NODE.broker.stats().startingPartition(name, 0);
    TopicStats topic = NODE.broker.stats().topic(name);
    topic.open(channel, 0);
    topic.partitionLoaded(0);
    NODE.broker.stats().expectPartitions(name, 0); // after a change of its settings
    assertThat(get("")).doesNotContain("\"stored\"");
    topic.channelLoaded(channel, 0);
    NODE.broker.stats().startingPartition(name, 0);
    assertThat(get("")).contains("\"stored\"");
  }

  @Test
  void totalsHaveTheSameNames() {
    assertThat(get("?detail=totals"))
        .contains("\nherald_topic_published_messages_total 126\n", "\nherald_channel_depth 21\n")
        .containsPattern("\nherald_channel_lag_seconds 6\\d\\.?\\d*\n")
        .doesNotContain("{topic=");
  }

  @Test
  void supportsNsqExporterNames() {
    NODE.broker.stats().topic(new TopicName("orders")).paused(true);
    channel()
        .measureLatency(Settings.ofFlags("--e2e-processing-latency-percentile=0.99,0.95").broker())
        .orElseThrow()
        .add(2 * NANOS_PER_MILLI, 1, System.nanoTime());
    assertThat(get("?format=nsq_exporter"))
        .contains(
            "# TYPE nsq_topic_message_count gauge\n",
            "\nnsq_topic_message_count{topic=\"orders\",paused=\"true\"} 42\n",
            "\nnsq_topic_channel_count{topic=\"orders\",paused=\"true\"} 1\n",
            "\nnsq_channel_depth{topic=\"orders\",channel=\"c\",paused=\"false\"} 7\n")
        .containsPattern("nsq_channel_e2e_latency_99p\\{topic=\"orders\",[^}]*} (199|200)\\d{4}\n")
        .doesNotContain("herald_", "jvm_");
    assertThat(get("?format=xml"))
        .isEqualTo(
            "{\"code\":\"INVALID_ARG\",\"message\":\"format: the only valid value is 'nsq_exporter'\"}");
  }

  private static ChannelStats channel() {
    return NODE.broker.stats().topic(new TopicName("orders")).channel(new ChannelName("c"));
  }

  @Test
  void rejectionsFollowTheFiltersAndKeepTheirReasonInTotals() {
    NODE.broker.stats().rejections().record(Port.TCP, Reason.MEMORY, "big", "client", "why");
    String series = "herald_rejected_requests_total{port=\"tcp\",reason=\"memory\",topic=";
    assertThat(get("")).contains(series + "\"big\"} 1\n", series + "\"\"} 0\n");
    assertThat(get("?topic=orders") + get("?topics=o.*")).doesNotContain("\"big\"");
    assertThat(get("?detail=totals")).contains(series + "\"\"} 1\n").doesNotContain("\"big\"");
  }
}
