package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.Settlement;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Isolated, because it fills the memory that all clients of the process share. */
@Isolated
class DeadLetterMemoryTest {
  private static final int SIZE = 100_000;

  @Test
  void largeDeadLettersWaitForMemoryAndReleaseIt(@TempDir Path directory) {
    ClientMemory memory = ClientMemory.ofThisProcess().of(new TopicName("orders"));
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      TestProbe<TopicsProtocol.Command> topics = world.kit.createTestProbe();
      world.shared.directory().openedBy(topics.ref());
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", 600_000).ready(1);
      world.publish("x".repeat(SIZE));
      long offset = consumer.next().offset();
      long before = memory.bytes();
      long taken = memory.recount(0, 2 * memory.bytesMax());
      try {
        consumer.settle(Settlement.REQUEUE, offset, Settlement.NEVER, 0);
        topics.expectNoMessage(Duration.ofMillis(200));
      } finally {
        var unused = memory.recount(taken, 0);
      }
      topics.expectMessageClass(TopicsProtocol.CreateTopic.class, TIMEOUT);
      assertThat(memory.bytes() - before).isGreaterThan(SIZE);
      world.stop();
      Await.until("the memory is released", memory::bytes, bytes -> bytes <= before);
    }
  }
}
