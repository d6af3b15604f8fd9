package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.keeper.LeaseLostException;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.RevocableOwnership;
import io.herald.broker.partition.TopicPartition;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A topic whose node was paused for longer than its lease, on a store that does not fence it. */
class DeposedTopicTest {
  /** The next leader may have finished the deletion and re-created the topic. */
  @Test
  void aDeletionDoesNotPurgeTheTopicAfterTheLeaseHasExpired(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      var ownership = new RevocableOwnership(7);
      TestProbe<TopicPartition.Command> partition = world.kit.createTestProbe();
      ActorRef<Topic.Command> topic =
          world.kit.spawn(
              LeaseLostException.expectedBy(
                  Topic.create(
                      world.shared,
                      world.id.topic(),
                      TopicSpec.of(1),
                      ownership,
                      context -> new ProbeHost(context.getSelf(), partition.ref()))));
      topic.tell(new Topic.Delete());
      var delete = partition.expectMessageClass(TopicPartition.Delete.class, TIMEOUT);

      ownership.lose();
      delete.replyTo().tell(Done.getInstance());
      partition.expectTerminated(topic, TIMEOUT);
      assertThat(EmbeddedStore.of(world.kit.system()).highestSequenceNr("topic|orders").join())
          .isPositive();
    }
  }

  private record ProbeHost(ActorRef<Topic.Command> topic, ActorRef<TopicPartition.Command> probe)
      implements Topic.Host {
    @Override
    public boolean isLocal() {
      return true;
    }

    @Override
    public void startPartitions(TopicState state) {
      topic.tell(new Topic.PartitionReady(0));
    }

    @Override
    public void tell(int partition, TopicPartition.Command command) {
      probe.tell(command);
    }

    @Override
    public void forward(Topic.Command command) {}

    @Override
    public void opened(TopicState state) {}

    @Override
    public void refused(String reason) {}

    @Override
    public void notCreated(String reason) {}

    @Override
    public void unreadable(String reason) {}

    @Override
    public void deserted() {}

    @Override
    public void closed(TopicState state) {}
  }
}
