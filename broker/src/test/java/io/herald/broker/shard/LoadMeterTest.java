package io.herald.broker.shard;

import static io.herald.broker.stats.Count.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.Counts;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LoadMeterTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final double IDLE = 10;

  private final BrokerStats stats = new BrokerStats(Instant.EPOCH, 10_000);
  private long now;
  private final LoadMeter meter =
      new LoadMeter(stats, TopicOrPartition::partition, IDLE, Duration.ofSeconds(5), () -> now);

  @Test
  void publishedAndFinishedMessagesAreCountedPerSecond() {
    Counts busy = stats.partition(ORDERS, 0);
    stats.partition(ORDERS, 1);
    Counts channel = stats.topic(ORDERS).channel(new ChannelName("archive")).partition(0);
    channel.set(DEPTH, 70); // pre-existing backlog
    after(5);
    assertThat(meter.shardLoads()).as("nothing to compare with").isEmpty();

    busy.add(MESSAGES, 1000);
    busy.add(MESSAGE_BYTES, 200 << 10);
    channel.add(MESSAGES, 1000);
    channel.set(DEPTH, 0); // so 1070 have left it
    channel.set(IN_FLIGHT, 15);
    channel.set(DEFERRED, 5);
    after(10);
    assertThat(meter.load()).isEqualTo((1000 + 200 + 1050) / 10.0);
    assertThat(meter.shardLoads()).isEqualTo(Map.of(0, meter.load() + IDLE, 1, IDLE));

    after(5);
    assertThat(meter.load()).as("silent since").isZero();
  }

  @Test
  void measurementsAreRateLimited() {
    Counts part = stats.partition(ORDERS, 0);
    after(5);
    meter.shardLoads();
    part.add(MESSAGES, 100);
    after(4);
    assertThat(meter.load()).isZero();
    after(1);
    assertThat(meter.load()).isEqualTo(20);
  }

  @Test
  void aPartitionThatLeavesAndReturnsStartsFromZero() {
    stats.partition(ORDERS, 0).add(MESSAGES, 1000);
    after(5);
    meter.shardLoads();
    stats.removePartition(ORDERS, 0, last -> {});
    after(5);
    assertThat(meter.shardLoads()).isEmpty();
    stats.partition(ORDERS, 0).add(MESSAGES, 500);
    after(5);
    assertThat(meter.load()).isZero();
    after(5);
    assertThat(meter.shardLoads()).isEqualTo(Map.of(0, IDLE));
  }

  private void after(long seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
  }
}
