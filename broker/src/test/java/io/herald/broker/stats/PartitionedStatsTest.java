package io.herald.broker.stats;

import static io.herald.broker.stats.Count.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PartitionedStatsTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final ChannelName BILLING = new ChannelName("billing");

  private final BrokerStats stats = new BrokerStats(Instant.EPOCH, 10_000);

  private static ClientStats client(String address) {
    return new ClientStats(address, ClientIdentity.unknown("a"), Instant.EPOCH);
  }

  @Test
  void readersSeeTheSumOfTheParts() {
    stats.partition(ORDERS, 0).set(DEPTH, 3);
    stats.partition(ORDERS, 5).set(DEPTH, 4);
    stats.partition(ORDERS, 0).set(DEPTH, 2);
    assertThat(stats.topic(ORDERS).value(DEPTH)).isEqualTo(6);
    ChannelStats channel = stats.topic(ORDERS).channel(BILLING);
    channel.partition(0).set(IN_FLIGHT, 1);
    channel.partition(5).set(IN_FLIGHT, 10);
    assertThat(channel.value(IN_FLIGHT)).isEqualTo(11);
  }

  @Test
  void aTopicIsRemovedWithItsLastPartition() {
    stats.partition(ORDERS, 0).set(MESSAGES, 3);
    stats.partition(ORDERS, 1).set(MESSAGES, 4);
    ChannelStats channel = stats.topic(ORDERS).channel(BILLING);
    channel.partition(0).set(DEPTH, 7);
    channel.partition(1).set(DEPTH, 8);
    stats.removePartition(ORDERS, 0, last -> {});
    assertThat(stats.topics().get(ORDERS).value(MESSAGES)).isEqualTo(4);
    assertThat(channel.value(DEPTH)).isEqualTo(8);
    stats.removePartition(ORDERS, 1, last -> {});
    assertThat(stats.topics()).isEmpty();
  }

  @Test
  void deletingAChannelInOnePartitionKeepsTheOtherPartitionsCounts() {
    TopicStats topic = stats.topic(ORDERS);
    topic.open(BILLING, 0);
    topic.open(BILLING, 1);
    topic.channel(BILLING).partition(0).set(DEPTH, 25);
    topic.channel(BILLING).partition(1).set(DEPTH, 25);
    List<ChannelName> gone = new ArrayList<>();
    topic.close(BILLING, 1, gone::add);
    topic.open(BILLING, 1);
    topic.channel(BILLING).partition(1).set(DEPTH, 20);
    assertThat(topic.channel(BILLING).value(DEPTH)).isEqualTo(45);
    topic.close(BILLING, 0, gone::add);
    assertThat(gone).isEmpty();
    topic.close(BILLING, 1, gone::add);
    assertThat(gone).containsExactly(BILLING);
    assertThat(topic.channels()).isEmpty();
  }

  @Test
  void aReturningPartitionStartsFromZero() {
    stats.partition(ORDERS, 0).set(DEPTH, 3);
    stats.partition(ORDERS, 1).set(DEPTH, 4);
    stats.removePartition(ORDERS, 0, last -> {});
    stats.partition(ORDERS, 0).set(DEPTH, 1);
    assertThat(stats.topic(ORDERS).value(DEPTH)).isEqualTo(5);
  }

  @Test
  void aClientOfSeveralPartitionsIsOneClient() {
    ChannelStats channel = stats.topic(ORDERS).channel(BILLING);
    ClientStats first = channel.add(7, 0, client("a:1"), false);
    ClientStats second = channel.add(7, 1, client("a:1"), false); // as if from another node
    assertThat(second).isSameAs(first);
    first.partition(0).set(READY, 10);
    second.partition(1).set(READY, 20);
    second.partition(1).set(FINISHED, 5);
    assertThat(channel.clients()).containsExactly(first);
    assertThat(first.value(READY)).isEqualTo(30);
    channel.remove(7, 1);
    assertThat(channel.clients()).containsExactly(first);
    assertThat(first.value(READY)).isEqualTo(10);
    assertThat(first.value(FINISHED)).isEqualTo(5);
    channel.remove(7, 0);
    assertThat(channel.clients()).isEmpty();
  }

  @Test
  void clientsAreRemovedFromAPartitionThatLeaves() {
    ChannelStats channel = stats.topic(ORDERS).channel(BILLING);
    stats.partition(ORDERS, 0);
    stats.partition(ORDERS, 1);
    channel.add(7, 0, client("a:1"), false);
    channel.add(8, 0, client("b:1"), false);
    channel.add(8, 1, client("b:1"), false);
    stats.removePartition(ORDERS, 0, last -> {});
    assertThat(channel.clients()).extracting(ClientStats::remoteAddress).containsExactly("b:1");
  }
}
