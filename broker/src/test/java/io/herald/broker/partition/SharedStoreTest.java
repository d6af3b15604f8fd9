package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.TopicStats;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** In a store that allows other writers, late writes from a former leader are never read. */
class SharedStoreTest {
  @TempDir private Path directory;

  @Test
  void aFormerLeadersWritesAfterTheSealAreNotRead() {
    try (PartitionWorld world = shared()) {
      world.start(false);
      world.publish("one");
      world.stop();
      world.start(false); // the next leader seals the first segment and opens the second
      world.publish("two");
      formerLeaderWrites(world, 1, "stray");
      world.stop();
      world.start(false);
      world.publish("three");
      world.open("channel");
      TestConsumer consumer = world.subscribe("channel", 60_000);
      consumer.ready(10);
      assertThat(consumer.consume(3)).containsExactly("one", "two", "three");
    }
  }

  /** Another node's damaged replica may be longer, and would reject the next events. */
  @Test
  void withReplicationTheNextLeaderReusesTheOpenSegmentUnlessAllReplicasAreDamaged()
      throws Exception {
    String[] flags =
        "--store=replicated --cluster-address=127.0.0.1:4550 --cluster-seed=127.0.0.1:4550 --cluster-seed=127.0.0.1:5550 --cluster-seed=127.0.0.1:6550"
            .split(" ");
    try (var world = PartitionWorld.embedded(directory, "t", PartitionWorld.Limits.WIDE, flags)) {
      for (int leader = 1; leader <= 3; leader++) {
        if (leader == 3) {
          EmbeddedStore.of(world.kit.system()).accept(world.id.segmentPersistenceId(1));
        }
        world.start(false, "c");
        world.publish("of leader " + leader);
        world.stop();
        assertThat(world.storedLogs().contains(world.id.segmentPersistenceId(2)))
            .isEqualTo(leader == 3);
      }
    }
  }

  @Test
  void theNextLeaderContinuesTheCounters() {
    try (PartitionWorld world = shared()) {
      world.start(false, "c");
      world.publish("one", "three");
      TestConsumer consumer = world.subscribe("c", 60_000).ready(1);
      consumer.requeue(consumer.next(), 60_000);
      consumer.next();
      world.drain();
      world.stop();
    }
    for (int leader = 1; leader <= 2; leader++) {
      try (PartitionWorld world = shared()) {
        world.start(false, "c");
        world.publish("more");
        TestConsumer consumer = world.subscribe("c", 60_000).ready(9);
        for (int n = 0; n < 1 + leader; n++) {
          consumer.next();
        }
        TopicStats topic = world.shared.stats().topic(world.id.topic());
        assertThat(topic.total(Count.MESSAGES)).isEqualTo(2 + leader);
        assertThat(topic.total(Count.MESSAGE_BYTES)).isEqualTo(8 + 4 * leader);
        assertThat(topic.value(Count.MESSAGES)).as("for this node's rates").isEqualTo(1);
        assertThat(world.stats("c").total(Count.MESSAGES)).isEqualTo(2 + leader);
        assertThat(world.stats("c").total(Count.REQUEUED)).isEqualTo(1);
        world.stop();
      }
    }
  }

  private PartitionWorld shared() {
    return PartitionWorld.embedded(
        directory, "shared", PartitionWorld.Limits.WIDE, "--store=cassandra");
  }

  /** Appends to a segment as a former leader that has not yet noticed its loss of leadership. */
  private static void formerLeaderWrites(PartitionWorld world, long segment, String body) {
    TestProbe<PartitionProtocol.Command> replies = world.kit.createTestProbe();
    ActorRef<LogSegment.Write> former =
        world.kit.spawn(
            LogSegment.create(
                world.id.segmentPersistenceId(segment), world.shared.plugins(), replies.ref()));
    LogSegment.SegmentRecovered recovered =
        replies.expectMessageClass(LogSegment.SegmentRecovered.class, PartitionWorld.TIMEOUT);
    byte[] bytes = body.getBytes(StandardCharsets.US_ASCII);
    byte[] frames = new byte[MessageFrame.HEADER_BYTES + bytes.length];
    MessageFrame.layOut(frames, 0, bytes, 0, bytes.length);
    long offset = recovered.state().nextOffset();
    assertThat(offset).as("behind what he wrote").isPositive();
    former.tell(
        new LogSegment.Write(
            List.of(
                new MessagesAppended(
                    new MessageBatch(offset, 1, frames, 0, frames.length, Deferrals.NONE)))));
    replies.expectMessageClass(LogSegment.SegmentWritten.class, PartitionWorld.TIMEOUT);
    world.kit.stop(former, PartitionWorld.TIMEOUT);
  }
}
