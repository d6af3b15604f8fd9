package io.herald.broker.shard;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.stream.javadsl.Source;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.shard.PartitionEntity.Inspected;
import io.herald.cluster.routing.ShardHost;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArraySet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RecoveredShardTest {
  private static final long RECOVERED = 1_800_000_000_000L;
  private static final ChannelName A = new ChannelName("a");
  private static final ChannelName B = new ChannelName("b");
  private static final TopicState STORED =
      TopicState.NONE
          .apply(new TopicEvent.TopicCreated(7, TopicSpec.of(2)))
          .apply(new TopicEvent.ChannelCreated(A));

  @Test
  void aTopicFromTheFutureIsReconciledOnce() {
    long later = RECOVERED + 86_400_000;
    TopicState topic = TopicState.NONE.apply(new TopicEvent.TopicCreated(later, TopicSpec.of(1)));
    assertThat(topic.predates(RECOVERED, later)).isFalse();
    assertThat(topic.predates(RECOVERED, RECOVERED)).isTrue();
    assertThat(topic.recoveredAt(RECOVERED, topic.spec()).predates(RECOVERED, RECOVERED)).isFalse();
  }

  @Test
  void lostChannelsAndPartitionsAreTakenFromAManifest() {
    TopicState merged = merge(STORED, 7, 3, manifest(9));
    assertThat(merged.channels()).containsExactly(A, B);
    assertThat(merged.hasDeleted(B, 9)).isFalse();
    assertThat(merged.partitions()).isEqualTo(4);
    assertThat(merged.predates(RECOVERED, RECOVERED)).isFalse();
    assertThat(merged.predates(RECOVERED + 1, RECOVERED)).isTrue();
    assertThat(merge(STORED, 7, MessageId.OVERFLOW_PARTITION, manifest(9)).spec().indexes())
        .containsExactly(0, 1, MessageId.OVERFLOW_PARTITION);
  }

  @Test
  void aRunningPartitionAlsoHasTheLostSettings() {
    TopicState later = STORED.apply(new TopicEvent.TopicPaused(true));
    assertThat(
            merge(STORED, 7, 1, new Inspected(true, later, later.channels(), later.revision()))
                .paused())
        .isTrue();
  }

  @Test
  void aStoredDeletionIsNotUndoneByAPartitionThatMissedIt() {
    TopicState without =
        STORED.apply(new TopicEvent.ChannelCreated(B)).apply(new TopicEvent.ChannelDeleted(B));
    assertThat(merge(without, 7, 1, manifest(3)).channels()).containsExactly(A);
    TopicState deleted = STORED.apply(TopicEvent.TopicDeleted.INSTANCE);
    assertThat(merge(deleted, 7, 1, manifest(2))).isEqualTo(deleted);
  }

  @Test
  void aLostDeletionIsTakenFromATombstoneOrARunningPartition() {
    TopicState deleted = STORED.apply(TopicEvent.TopicDeleted.INSTANCE);
    for (TopicState stored : List.of(STORED, TopicState.NONE)) {
      var running = new Inspected(true, deleted, Set.of(), deleted.revision());
      for (TopicState merged :
          List.of(withTombstone(7, stored, id(7, 3)), merge(stored, 7, 3, running))) {
        assertThat(merged.phase()).isEqualTo(TopicState.Phase.DELETED);
        assertThat(merged.incarnation()).isEqualTo(7);
        assertThat(merged.partitions()).isEqualTo(4);
      }
    }
  }

  @Test
  void aTombstoneAffectsNoOtherIncarnationEvenIfTheClockHasSteppedBack() {
    for (long other : List.of(6L, 8L)) {
      assertThat(withTombstone(other, STORED, id(other, 1)))
          .matches(topic -> topic.isLive() && topic.incarnation() == 7);
      assertThat(withTombstone(7, STORED, id(other, 1)))
          .matches(topic -> topic.isLive() && topic.incarnation() == other);
    }
  }

  @Test
  void theNewestIncarnationPrevails() {
    assertThat(merge(STORED, 6, 1, manifest(9)).channels()).containsExactly(A);
    TopicState recreated = merge(STORED, 8, 1, manifest(2));
    assertThat(recreated.incarnation()).isEqualTo(8);
    assertThat(recreated.channels()).containsExactly(B);
  }

  @Test
  void theRegistrySuppliesTheLayoutButCreatesNoTopic() {
    var announced = new TopicSpec(4, true);
    assertThat(
            RecoveredShard.merge(
                    TopicState.NONE, Map.of(id(7, 1), manifest(2)), Set.of(), announced, RECOVERED)
                .spec())
        .isEqualTo(announced);
    assertThat(RecoveredShard.merge(TopicState.NONE, Map.of(), Set.of(), announced, RECOVERED))
        .isEqualTo(TopicState.NONE);
  }

  @Test
  void partitionsThatTheListingHasMissedAreInspectedToo() {
    TopicName topic = id(7, 0).topic();
    assertThat(RecoveredShard.candidates(topic, STORED, List.of(id(7, 0)), TopicSpec.UNSPECIFIED))
        .containsExactlyInAnyOrder(id(7, 0), id(7, 1));
    assertThat(
            RecoveredShard.candidates(topic, TopicState.NONE, List.of(id(8, 1)), TopicSpec.of(3)))
        .containsExactlyInAnyOrder(id(8, 0), id(8, 1), id(8, 2));
    assertThat(RecoveredShard.candidates(topic, TopicState.NONE, List.of(), TopicSpec.of(3)))
        .isEmpty();
  }

  @Test
  void aLostTopicWaitsForItsPartitionInAnUnavailableShard(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      TopicName topic = id(7, 1).topic();
      world.listener(
          new TopicListener() {
            @Override
            public Map<TopicName, TopicSpec> announcedTopics() {
              return Map.of(topic, TopicSpec.of(2));
            }
          });
      Set<Integer> down = new CopyOnWriteArraySet<>(Set.of(1));
      world
          .shared
          .directory()
          .unavailableReasons(
              key -> Optional.of("no quorum").filter(any -> down.contains(key.partition())));
      TestProbe<ShardHost.Command> host = world.kit.createTestProbe();
      var shard =
          new RecoveredShard(
              world.kit.system(), world.shared, host.ref(), () -> Set.copyOf(down), RECOVERED);
      shard.start(
          () -> down.isEmpty() ? Source.single(id(7, 1).manifestPersistenceId()) : Source.empty(),
          any -> true,
          missing -> {});
      assertThat(shard.reconcile(topic, TopicState.NONE))
          .failsWithin(TIMEOUT)
          .withThrowableThat()
          .withMessageContaining("no quorum");
      assertThat(shard.reconcile(new TopicName("new"), TopicState.NONE)).succeedsWithin(TIMEOUT);

      down.clear();
      CompletionStage<TopicState> rebuilt = shard.reconcile(topic, TopicState.NONE);
      for (ShardHost.Command asked : host.receiveSeveralMessages(2, TIMEOUT)) {
        ((PartitionEntity.Inspect) ((ShardHost.Envelope) asked).command())
            .replyTo()
            .tell(manifest(2));
      }
      assertThat(rebuilt).succeedsWithin(TIMEOUT).extracting(TopicState::incarnation).isEqualTo(7L);
    }
  }

  private static TopicState withTombstone(long deleted, TopicState stored, PartitionId found) {
    return RecoveredShard.merge(
        stored, Map.of(found, manifest(2)), Set.of(deleted), TopicSpec.UNSPECIFIED, RECOVERED);
  }

  private static Inspected manifest(long revision) {
    return new Inspected(true, TopicState.NONE, Set.of(B), revision);
  }

  private static PartitionId id(long incarnation, int index) {
    return new PartitionId(new TopicName("orders"), incarnation, index);
  }

  private static TopicState merge(TopicState stored, long incarnation, int index, Inspected reply) {
    return RecoveredShard.merge(
        stored, Map.of(id(incarnation, index), reply), Set.of(), TopicSpec.UNSPECIFIED, RECOVERED);
  }
}
