package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.keeper.EventKeeper;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PartitionLogTest {
  private record ManifestReplied(EventKeeper.Reply<ManifestState> reply)
      implements PartitionProtocol.Command {}

  @Test
  void anEphemeralTopicForgetsDeferralsThatAreDueOrDropped(@TempDir Path directory) {
    try (PartitionWorld world =
        PartitionWorld.embedded(
            directory, "orders#ephemeral", PartitionWorld.Limits.WIDE, "--mem-queue-size=2")) {
      long later = System.currentTimeMillis() + 86_400_000;
      TestProbe<List<DeferredSpan>> known = world.kit.createTestProbe();
      world.kit.spawn(
          Behaviors.<PartitionProtocol.Command>setup(
              context -> {
                PartitionLog log = log(context, world);
                return Behaviors.receiveMessage(
                    message -> {
                      if (message instanceof ManifestReplied replied) {
                        log.manifestReplied(replied.reply());
                      } else if (message instanceof LogSegment.SegmentRecovered recovered) {
                        log.segmentRecovered(recovered);
                        log.written(log.write(deferred(log.tail(), later)), false); // dropped
                        log.written(log.write(deferred(log.tail(), 1)), false); // due
                        log.written(log.write(deferred(log.tail(), later)), false);
                        known.ref().tell(log.deferrals());
                        log.housekeep();
                        known.ref().tell(log.deferrals());
                      }
                      return Behaviors.same();
                    });
              }));

      List<DeferredSpan> before = known.receiveMessage(PartitionWorld.TIMEOUT);
      assertThat(before).hasSize(2);
      assertThat(known.receiveMessage(PartitionWorld.TIMEOUT)).containsExactly(before.get(1));
    }
  }

  private static PartitionLog log(
      ActorContext<PartitionProtocol.Command> context, PartitionWorld world) {
    return new PartitionLog(
        context,
        world.shared,
        world.id,
        SoleLeader.INSTANCE,
        TopicState.NONE,
        events -> {},
        EventKeeper.replies(context, ManifestReplied::new));
  }

  private static MessageBatch deferred(long offset, long dueMillis) {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + 1];
    MessageFrame.layOut(frame, 0, new byte[1], 0, 1);
    Deferrals deferrals = new Deferrals(new long[1], new long[] {dueMillis});
    return MessageBatch.stamped(0, offset, 1, frame, deferrals, 1);
  }
}
