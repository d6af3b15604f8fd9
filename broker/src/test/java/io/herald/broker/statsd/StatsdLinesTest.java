package io.herald.broker.statsd;

import static io.herald.broker.stats.Count.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.MemoryStats;
import io.herald.broker.stats.TopicStats;
import io.herald.config.Settings;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Names, order and types match nsqd's statsd.go. Counters are deltas. */
class StatsdLinesTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final ChannelName BILLING = new ChannelName("billing");

  private final BrokerStats stats = new BrokerStats(Instant.EPOCH, 2);
  private final StatsdLines lines = new StatsdLines("nsq.host_4151.", false);

  @Test
  void countersUseNsqdsNamesAndOrder() {
    fill(stats);

    assertThat(text(lines.next(stats, memory(0, 11, 12, 0, 13, 14, 15, 16, 17))))
        .isEqualTo(
            """
            nsq.host_4151.topic.empty.message_count:0|c
            nsq.host_4151.topic.empty.message_bytes:0|c
            nsq.host_4151.topic.empty.depth:0|g
            nsq.host_4151.topic.empty.backend_depth:0|g
            nsq.host_4151.topic.orders.message_count:5|c
            nsq.host_4151.topic.orders.message_bytes:500|c
            nsq.host_4151.topic.orders.depth:3|g
            nsq.host_4151.topic.orders.backend_depth:1|g
            nsq.host_4151.topic.orders.channel.billing.message_count:7|c
            nsq.host_4151.topic.orders.channel.billing.depth:4|g
            nsq.host_4151.topic.orders.channel.billing.backend_depth:2|g
            nsq.host_4151.topic.orders.channel.billing.in_flight_count:6|g
            nsq.host_4151.topic.orders.channel.billing.deferred_count:8|g
            nsq.host_4151.topic.orders.channel.billing.requeue_count:9|c
            nsq.host_4151.topic.orders.channel.billing.timeout_count:10|c
            nsq.host_4151.topic.orders.channel.billing.clients:1|g
            nsq.host_4151.mem.heap_objects:0|g
            nsq.host_4151.mem.heap_idle_bytes:11|g
            nsq.host_4151.mem.heap_in_use_bytes:12|g
            nsq.host_4151.mem.heap_released_bytes:0|g
            nsq.host_4151.mem.gc_pause_usec_100:13|g
            nsq.host_4151.mem.gc_pause_usec_99:14|g
            nsq.host_4151.mem.gc_pause_usec_95:15|g
            nsq.host_4151.mem.next_gc_bytes:16|g
            nsq.host_4151.mem.gc_runs:17|c
            """);
  }

  @Test
  void percentilesComeAfterTheRest() {
    fill(stats);
    stats
        .topic(ORDERS)
        .channel(BILLING)
        .measureLatency(Settings.ofFlags("--e2e-processing-latency-percentile=0.95,1").broker())
        .orElseThrow()
        .add(0, 1, System.nanoTime());

    assertThat(text(lines.next(stats)))
        .contains(
            """
            nsq.host_4151.topic.orders.backend_depth:1|g
            nsq.host_4151.topic.orders.e2e_processing_latency_100:1000|g
            nsq.host_4151.topic.orders.e2e_processing_latency_95:950|g
            """)
        .endsWith(
            """
            nsq.host_4151.topic.orders.channel.billing.clients:1|g
            nsq.host_4151.topic.orders.channel.billing.e2e_processing_latency_100:1000|g
            nsq.host_4151.topic.orders.channel.billing.e2e_processing_latency_95:950|g
            """);
  }

  @Test
  void countersAreDeltasAndGaugesAreAbsolute() {
    fill(stats);
    lines.next(stats, memoryAfter(17));

    TopicStats topic = stats.topic(ORDERS);
    topic.partition(0).add(MESSAGES, 2);
    topic.channel(BILLING).partition(0).add(TIMED_OUT, 1);
    topic.partition(0).set(DEPTH, 1);

    assertThat(lines.next(stats, memoryAfter(20)))
        .contains(
            "nsq.host_4151.topic.orders.message_count:2|c",
            "nsq.host_4151.topic.orders.message_bytes:0|c",
            "nsq.host_4151.topic.orders.depth:1|g",
            "nsq.host_4151.topic.orders.channel.billing.message_count:0|c",
            "nsq.host_4151.topic.orders.channel.billing.depth:4|g",
            "nsq.host_4151.topic.orders.channel.billing.timeout_count:1|c",
            "nsq.host_4151.mem.gc_runs:3|c");
    assertThat(lines.next(stats)).contains("nsq.host_4151.topic.orders.message_count:0|c");
  }

  @Test
  void aRecreatedTopicCountsFromZeroRegardlessOfItsValue() {
    for (long messages : new long[] {1, 5, 50}) {
      stats.topics().remove(ORDERS);
      fill(stats);
      lines.next(stats);
      stats.topics().remove(ORDERS);
      TopicStats again = stats.topic(ORDERS);
      again.partition(0).set(MESSAGES, messages);
      again.channel(BILLING).partition(0).set(MESSAGES, messages);

      assertThat(lines.next(stats))
          .contains(
              "nsq.host_4151.topic.orders.message_count:" + messages + "|c",
              "nsq.host_4151.topic.orders.channel.billing.message_count:" + messages + "|c");
    }
  }

  @Test
  void aTopicRecreatedAfterARoundWithoutItCountsFromZero() {
    fill(stats);
    lines.next(stats);
    stats.topics().remove(ORDERS);
    assertThat(lines.next(stats)).noneMatch(line -> line.contains("orders"));

    stats.topic(ORDERS).partition(0).set(MESSAGES, 9);
    assertThat(lines.next(stats)).contains("nsq.host_4151.topic.orders.message_count:9|c");
  }

  @Test
  void aRecreatedChannelCountsFromZero() {
    fill(stats);
    lines.next(stats);
    stats.topic(ORDERS).close(BILLING, 0, last -> {});
    stats.topic(ORDERS).channel(BILLING).partition(0).set(MESSAGES, 100);

    assertThat(lines.next(stats))
        .contains(
            "nsq.host_4151.topic.orders.message_count:0|c",
            "nsq.host_4151.topic.orders.channel.billing.message_count:100|c");
  }

  @Test
  void aPartitionThatLeavesTheNodeIsNotACounterReset() {
    stats.partition(ORDERS, 0).set(MESSAGES, 100);
    stats.partition(ORDERS, 1).set(MESSAGES, 50);
    lines.next(stats);
    stats.removePartition(ORDERS, 1, last -> {});
    stats.partition(ORDERS, 0).set(MESSAGES, 103);

    assertThat(lines.next(stats)).contains("nsq.host_4151.topic.orders.message_count:3|c");
  }

  @Test
  void aDecreasedCounterIsTreatedAsReset() {
    fill(stats);
    lines.next(stats);
    stats.topic(ORDERS).channel(BILLING).partition(0).set(REQUEUED, 4);

    assertThat(lines.next(stats))
        .contains("nsq.host_4151.topic.orders.channel.billing.requeue_count:4|c");
  }

  @Test
  void ephemeralTopicsAndChannelsCanBeExcluded() {
    stats.topic(new TopicName("t#ephemeral")).channel(BILLING);
    stats.topic(ORDERS).channel(new ChannelName("c#ephemeral"));

    assertThat(new StatsdLines("", true).next(stats))
        .containsExactly(
            "topic.orders.message_count:0|c",
            "topic.orders.message_bytes:0|c",
            "topic.orders.depth:0|g",
            "topic.orders.backend_depth:0|g");
    assertThat(new StatsdLines("", false).next(stats))
        .contains(
            "topic.t#ephemeral.channel.billing.depth:0|g",
            "topic.orders.channel.c#ephemeral.depth:0|g");
  }

  private static void fill(BrokerStats stats) {
    stats.topic(new TopicName("empty"));
    TopicStats topic = stats.topic(ORDERS);
    topic.partition(0).set(MESSAGES, 5);
    topic.partition(0).set(MESSAGE_BYTES, 500);
    topic.partition(0).set(DEPTH, 3);
    ChannelStats channel = topic.channel(BILLING);
    channel.partition(0).set(MESSAGES, 7);
    channel.partition(0).set(DEPTH, 4);
    channel.partition(0).set(IN_FLIGHT, 6);
    channel.partition(0).set(DEFERRED, 8);
    channel.partition(0).set(REQUEUED, 9);
    channel.partition(0).set(TIMED_OUT, 10);
    channel.add(1, 0, new ClientStats("a:1", ClientIdentity.unknown("a"), Instant.EPOCH), false);
  }

  private static Map<String, Long> memoryAfter(long collections) {
    return memory(0, 0, 0, 0, 0, 0, 0, 0, collections);
  }

  private static Map<String, Long> memory(long... values) {
    Map<String, Long> memory = new LinkedHashMap<>();
    MemoryStats.read().keySet().forEach(name -> memory.put(name, values[memory.size()]));
    return memory;
  }

  private static String text(List<String> lines) {
    return lines.stream().map(line -> line + "\n").collect(Collectors.joining());
  }
}
