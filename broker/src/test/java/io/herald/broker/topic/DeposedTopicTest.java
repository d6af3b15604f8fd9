package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.RevocableEpoch;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.routing.ShardHost;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A topic whose node was paused for longer than its lease, on a store that does not fence it. */
class DeposedTopicTest {
  /** The next leader may have finished the deletion and re-created the topic. */
  @Test
  void aDeletionDoesNotPurgeTheTopicAfterTheLeaseHasExpired(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      var leaderEpoch = new RevocableEpoch(7);
      TestProbe<Object> sent = world.kit.createTestProbe();
      ActorRef<TopicProtocol.Command> topic =
          world.kit.spawn(
              LeadershipLostException.expectedBy(
                  Topic.create(
                      world.shared, world.id.topic(), leaderEpoch, new Deleted(sent.ref()))));
      sent.expectMessageClass(ShardHost.Resume.class, TIMEOUT);
      TopicState state = sent.expectMessageClass(PartitionProtocol.Converge.class, TIMEOUT).topic();

      leaderEpoch.lose();
      topic.tell(new TopicProtocol.Converged(0, state.incarnation(), state.revision(), Set.of()));
      topic.tell(new TopicLifecycle.Suspended(1));
      sent.expectTerminated(topic, TIMEOUT);
      assertThat(EmbeddedStore.of(world.kit.system()).highestSequenceNr("topic|orders").join())
          .isPositive();
    }
  }

  /** Makes a topic store its deletion when it starts. */
  private record Deleted(ActorRef<Object> probe) implements Topic.Host {
    @Override
    public void tell(ShardHost.Command command) {
      probe.tell(command);
    }

    @Override
    public void tell(PartitionId partition, PartitionProtocol.Command command) {
      probe.tell(command);
    }

    @Override
    public CompletionStage<TopicState> repair(TopicName topic, TopicState stored, LeaderEpoch any) {
      return CompletableFuture.completedStage(
          stored
              .apply(new TopicEvent.TopicCreated(1, TopicSpec.of(1)))
              .apply(TopicEvent.TopicDeleted.INSTANCE));
    }

    @Override
    public void unreadable(TopicOrPartition key, Optional<String> reason) {}

    @Override
    public void announce(TopicName topic, TopicState state) {}
  }
}
