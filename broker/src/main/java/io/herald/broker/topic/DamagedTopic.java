package io.herald.broker.topic;

import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Completes the state of a topic whose log in the embedded store is damaged. A channel may be
 * missing because its creation was skipped, and the partitions would take that for a deletion.
 */
final class DamagedTopic {
  private DamagedTopic() {}

  static boolean isDamaged(TopicContext shared, TopicName name, TopicState stored) {
    String id = TopicState.persistenceId(name);
    return stored.isLive()
        && shared.eventWriter().filter(store -> store.hasSkippedEvents(id)).isPresent();
  }

  /** The state with all channels in the manifests. The partitions must not be running yet. */
  static CompletionStage<TopicState> repair(
      ActorContext<?> context, TopicContext shared, TopicName name, TopicState stored) {
    CompletionStage<TopicState> state = CompletableFuture.completedStage(stored);
    for (int index : stored.spec().indexes()) {
      var id = new PartitionId(name, stored.incarnation(), index);
      state = state.thenCombine(manifest(context, shared, id), DamagedTopic::with);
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
    // The revision counts the events, and one below a channel's origin would delete it later.
    return state.revision() < manifest.revision()
        ? state.recoveredAt(NodeClock.millis(), state.spec())
        : state;
  }

  /** Fails if the manifest is unreadable. */
  private static CompletionStage<ManifestState> manifest(
      ActorContext<?> topic, TopicContext shared, PartitionId id) {
    var result = new CompletableFuture<ManifestState>();
    topic.spawnAnonymous(
        Behaviors.<EventKeeper.Reply<ManifestState>>setup(
            context -> {
              context.spawnAnonymous(
                  EventKeeper.<ManifestEvent, ManifestState>durable(
                      id.manifestPersistenceId(),
                      shared.plugins(),
                      ManifestState.EMPTY,
                      ManifestState::apply,
                      context.getSelf()::tell),
                  DispatcherSelector.sameAsParent());
              return Behaviors.receiveMessage(
                  reply -> {
                    if (reply instanceof EventKeeper.Recovered<ManifestState> read) {
                      result.complete(read.state());
                    } else {
                      result.completeExceptionally(
                          BrokerException.notStored(
                              "the manifest of partition " + id + " is unreadable"));
                    }
                    return Behaviors.stopped();
                  });
            }),
        DispatcherSelector.sameAsParent());
    return result;
  }
}
