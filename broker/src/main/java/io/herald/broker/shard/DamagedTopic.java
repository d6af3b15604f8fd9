package io.herald.broker.shard;

import io.herald.broker.partition.TopicContext;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Repairs the state of a topic whose log in the embedded store is damaged. If recovery skipped the
 * event that created a channel, the topic no longer lists that channel. Without the repair, the
 * partitions would delete the channel.
 */
final class DamagedTopic {
  private DamagedTopic() {}

  static boolean isDamaged(TopicContext shared, TopicName name, TopicState stored) {
    String id = TopicState.persistenceId(name);
    return stored.isLive()
        && shared.eventWriter().filter(store -> store.hasSkippedEvents(id)).isPresent();
  }

  /** The stored state, plus all channels that the partitions' manifests list. */
  static CompletionStage<TopicState> repair(Shards shards, TopicName name, TopicState stored) {
    CompletionStage<TopicState> state = CompletableFuture.completedStage(stored);
    for (int index : stored.spec().indexes()) {
      var id = new PartitionId(name, stored.incarnation(), index);
      state = state.thenCombine(shards.readManifest(id), DamagedTopic::with);
    }
    return state;
  }

  private static TopicState with(TopicState topic, ManifestState manifest) {
    TopicState state = topic;
    for (ChannelName channel : manifest.channels().keySet()) {
      if (!state.channels().contains(channel)) {
        state = state.apply(new TopicEvent.ChannelCreated(channel));
      }
    }
    // The revision counts the topic's events, so lost events make it too low. Raise it
    // above the manifest's revision. Otherwise the partition could delete newer channels.
    return state.revision() < manifest.revision()
        ? state.recoveredAt(NodeClock.millis(), state.spec())
        : state;
  }
}
