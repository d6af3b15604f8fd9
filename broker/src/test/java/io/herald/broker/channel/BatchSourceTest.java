package io.herald.broker.channel;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.history.ReadReply;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.CapturedLog;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("fills a budget of the node")
class BatchSourceTest {
  @TempDir private Path directory;

  private static MessageBatch batch(long offset, String text) {
    byte[] body = text.getBytes(US_ASCII);
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + body.length];
    MessageFrame.layOut(frame, 0, body, 0, body.length);
    return MessageBatch.stamped(0, offset, 1, frame, Deferrals.NONE, 1);
  }

  /**
   * The partition never replies in this test, so the channel has only the batches that it was sent.
   */
  @Test
  void aCaughtUpConsumerGetsNewMessagesWithoutARead() {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      ActorRef<ChannelProtocol.Command> channel =
          channel(world, world.kit.<PartitionProtocol.Command>createTestProbe());
      channel.tell(new ChannelProtocol.ReadableTo(0, 0, List.of()));
      TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
      channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
      consumer.expectSubscribed();
      consumer.ready(1);
      for (int n = 0; n < 5; n++) {
        channel.tell(new ChannelProtocol.TailAdvanced(batch(n, "message " + n), n + 1));
        assertThat(consumer.consume(1)).containsExactly("message " + n);
      }
    }
  }

  @Test
  void onlyTheStartOfALargeBatchIsKeptWhileMemoryIsLow() {
    HeapBudget budget = HeapBudget.READ_AHEAD.of(new TopicName("orders"));
    long taken = budget.bytesMax() - budget.bytes() - 200_000;
    budget.add(taken);
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<ChannelProtocol.Command> channel = channel(world, partition);
      channel.tell(new ChannelProtocol.ReadableTo(0, 0, List.of()));
      TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
      channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
      consumer.expectSubscribed();
      consumer.ready(1);
      ByteBuffer frames = ByteBuffer.allocate(20 * (MessageFrame.HEADER_BYTES + 50_000));
      for (char letter = 'a'; frames.hasRemaining(); letter++) {
        frames.put(batch(0, String.valueOf(letter).repeat(50_000)).bytes());
      }
      var large = MessageBatch.stamped(0, 0, 20, frames.array(), Deferrals.NONE, 1);
      channel.tell(new ChannelProtocol.TailAdvanced(large, 20));

      assertThat(consumer.consume(3)).map(body -> body.charAt(0)).containsExactly('a', 'b', 'c');
      assertThat(nextRead(partition).offset()).isEqualTo(3);
    } finally {
      budget.add(-taken);
    }
  }

  /** Otherwise it would keep a batch of up to 1 MiB for as long as it has no consumer. */
  @Test
  void aChannelWithoutConsumersKeepsNoMessagesInMemory() {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<ChannelProtocol.Command> channel = channel(world, partition);
      channel.tell(new ChannelProtocol.ReadableTo(0, 0, List.of()));
      channel.tell(new ChannelProtocol.TailAdvanced(batch(0, "message"), 1));
      TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
      channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
      consumer.expectSubscribed();
      consumer.ready(1);
      nextRead(partition);
    }
  }

  /** The read finds nothing, because compaction has replaced the segment meanwhile. */
  @Test
  void aReplacedSegmentIsReadAgain() {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "replaced", Limits.WIDE)) {
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<ChannelProtocol.Command> channel = channel(world, partition);
      channel.tell(new ChannelProtocol.ReadableTo(0, 0, List.of()));
      channel.tell(new ChannelProtocol.TailAdvanced(batch(0, "message"), 1));
      TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
      channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
      consumer.expectSubscribed();
      consumer.ready(1);
      var replaced =
          new ReadReply.Stored(
              world.id.segmentPersistenceId(1), 1, 1, 1, OffsetIndex.EMPTY, () -> null, null);
      channel.tell(nextRead(partition).wrap().apply(replaced));
      assertThat(nextRead(partition).offset()).isZero();
    }
  }

  /** At the end of a shutdown, streams can stop before the channel does. */
  @Test
  void aFailedReadIsNotLoggedDuringAShutdown() {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "stopping", Limits.WIDE);
        CapturedLog log = CapturedLog.of(Channel.class)) {
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<ChannelProtocol.Command> channel = channel(world, partition);
      channel.tell(new ChannelProtocol.ReadableTo(0, 0, List.of()));
      channel.tell(new ChannelProtocol.TailAdvanced(batch(0, "message"), 1));
      TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
      channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
      consumer.expectSubscribed();
      consumer.ready(1);
      var unreadable =
          new ReadReply.Stored(null, 1, 1, 1, OffsetIndex.EMPTY, () -> Segment.open(1, 0), null);
      channel.tell(nextRead(partition).wrap().apply(unreadable));
      PartitionProtocol.Read retry = nextRead(partition);
      world.shared.directory().drain();
      channel.tell(retry.wrap().apply(unreadable));
      nextRead(partition);

      assertThat(log.lines())
          .filteredOn(line -> line.matches("topic stopping,.*cannot read.*"))
          .hasSize(1);
    }
  }

  /** The next read for a delivery; those for statistics do not read ahead. */
  private static PartitionProtocol.Read nextRead(TestProbe<PartitionProtocol.Command> partition) {
    while (true) {
      if (partition.receiveMessage(Duration.ofSeconds(10)) instanceof PartitionProtocol.Read read
          && read.aheadBytes() > 0) {
        return read;
      }
    }
  }

  private static ActorRef<ChannelProtocol.Command> channel(
      PartitionWorld world, TestProbe<PartitionProtocol.Command> partition) {
    return world.kit.spawn(
        Channel.create(
            world.shared,
            new ChannelSpec(
                world.id,
                new ChannelName("billing"),
                0,
                0,
                true,
                true,
                false,
                Restores.NONE,
                new CanceledKeys()),
            new ChannelProtocol.Configured(TopicSettings.DEFAULTS, ChannelSettings.DEFAULTS, 1),
            new AtomicLong(),
            SoleLeader.INSTANCE,
            partition.ref()));
  }
}
