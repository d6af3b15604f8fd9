package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.AppliedSettings;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.MessageFrame;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the description of a partition: offsets, sizes and channel lag. */
class DescribePartitionTest {
  private static final long LONG = 60_000;
  private static final int BODY_BYTES = 66;
  private static final int FRAME_BYTES = MessageFrame.HEADER_BYTES + BODY_BYTES;

  @TempDir private Path directory;
  private PartitionWorld world;

  @BeforeEach
  void start() {
    Limits small = new Limits(4096, 1, Duration.ofDays(1), 0);
    world = PartitionWorld.embedded(directory, "orders", small);
    world.start(false);
  }

  @AfterEach
  void close() {
    world.close();
  }

  private PartitionDescription describe() {
    PartitionReply reply = world.ask(new DescribePartition());
    return (PartitionDescription) ((PartitionReply.Answered) reply).answer();
  }

  private PartitionContents contents() {
    return describe().contents();
  }

  private static Instant oldest(ChannelLag channel) {
    return channel.oldestUnfinishedAgeMs().orElseThrow().since();
  }

  private void publish(int count) {
    for (int n = 0; n < count; n++) {
      world.publish("x".repeat(BODY_BYTES));
    }
  }

  @Test
  void anEmptyTopicHasNothingAndNoOldestMessage() {
    world.open("c");
    PartitionContents empty = contents();
    assertThat(empty.firstOffset()).isEqualTo(empty.nextOffset());
    assertThat(empty.bytes()).isZero();
    assertThat(empty.segments()).isEqualTo(1);
    assertThat(empty.oldestMessageAt()).isEmpty();
    ChannelLag c = empty.channels().get(0);
    assertThat(c.lagMessages()).isZero();
    assertThat(c.lagBytes()).isZero();
    assertThat(c.oldestUnfinishedAgeMs()).isEmpty();
  }

  @Test
  void lagCountsUnfinishedMessagesInAnyState() {
    Instant before = Instant.ofEpochMilli(System.currentTimeMillis());
    world.open("c");
    publish(100);
    TestConsumer consumer = world.subscribe("c", LONG).ready(10);
    List<Received> got = IntStream.range(0, 10).mapToObj(n -> consumer.next()).toList();
    consumer.ready(0);
    got.subList(0, 5).forEach(consumer::finish);
    consumer.requeue(got.get(5), LONG);
    consumer.finish(got.get(6));
    PartitionContents described = contents();
    assertThat(described.nextOffset()).isEqualTo(described.firstOffset() + 100);
    assertThat(described.bytes()).isEqualTo(100 * FRAME_BYTES);
    assertThat(described.segments()).isGreaterThan(2);
    assertThat(described.oldestMessageAt().orElseThrow()).isAfterOrEqualTo(before);
    ChannelLag c = described.channels().get(0);
    assertThat(c.deferred()).isEqualTo(1);
    assertThat(c.inFlight()).isEqualTo(3);
    assertThat(c.lagMessages()).isEqualTo(94).isEqualTo(c.depth() + c.inFlight() + c.deferred());
    assertThat((double) c.lagBytes()).isCloseTo(94 * FRAME_BYTES, within(2.0 * FRAME_BYTES));
    assertThat(oldest(c)).isAfter(described.oldestMessageAt().orElseThrow());
    assertThat(c.dropped()).isZero();
  }

  @Test
  void concurrentPublishesAreNotCountedAsHeld() {
    world.open("c");
    publish(1);
    for (int round = 0; round < 20; round++) {
      List<Long> unanswered =
          IntStream.range(0, 20).mapToObj(n -> world.append(0, List.of("x"))).toList();
      assertThat(contents().held()).isZero();
      unanswered.forEach(world::expectAppended);
    }
  }

  @Test
  void heldMessagesCountAsChannelLag() {
    world.open("c");
    world.apply(new PauseTopic(true));
    publish(3);
    assertThat(describe().isPaused()).isTrue();
    PartitionContents described = contents();
    assertThat(described.held()).isEqualTo(3);
    ChannelLag c = described.channels().get(0);
    assertThat(c.depth()).isZero();
    assertThat(c.lagMessages()).isEqualTo(3);
    assertThat(oldest(c)).isEqualTo(described.oldestMessageAt().orElseThrow());
  }

  @Test
  void topicSettingsOverrideNodeSettings() {
    assertThat(describe().settings())
        .isEqualTo(new AppliedSettings(Duration.ofDays(1).toMillis(), 0, 0, "reject", 0));
    Map<String, String> values =
        Map.of(
            "retention-age", "1s", "limit-bytes", "5000", "when-full", "drop-oldest", "ttl", "7m");
    world.configure(new TopicConfig(SettingValues.of(values), Map.of()));
    assertThat(describe().settings())
        .isEqualTo(new AppliedSettings(1000, 0, 5000, "drop-oldest", 420_000));
  }
}
