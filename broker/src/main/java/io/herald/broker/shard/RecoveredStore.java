package io.herald.broker.shard;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import io.herald.broker.archive.Tombstones;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.shard.PartitionEntity.Inspected;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RandomName;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.BiFunction;
import java.util.function.Consumer;

/**
 * Rebuilds all topics from their partitions when a replica's disk is converted to an embedded
 * store, because the topics' own state may be outdated there, or stored only on other nodes.
 *
 * @param system an actor system that has the store as its default plugins, and runs no broker
 * @param damage receives a description of each log that cannot be read
 */
public record RecoveredStore(ActorSystem<?> system, Consumer<String> damage) {
  /** Stands for an unreadable manifest, so that its partition stays in the topic. */
  private static final Inspected UNREADABLE = new Inspected(true, TopicState.NONE, Set.of(), 0);

  /**
   * Rebuilds and stores the state of each topic. Blocks, and is safe to call again.
   *
   * @param ids all persistence IDs of the store
   * @return the topics whose stored state lacked partitions or channels
   */
  public List<TopicName> rebuild(List<String> ids) throws IOException, InterruptedException {
    Map<TopicName, Map<PartitionId, Inspected>> topics =
        new TreeMap<>(Comparator.comparing(TopicName::toString));
    for (String id : ids) {
      if (TopicState.isTopic(id)) {
        topics.putIfAbsent(TopicState.topicName(id), new HashMap<>());
      } else if (PartitionId.isManifest(id)) {
        PartitionId partition = PartitionId.of(id);
        try (var manifest = new Log<>(this, id, ManifestState.EMPTY, ManifestState::apply)) {
          topics
              .computeIfAbsent(partition.topic(), any -> new HashMap<>())
              .put(partition, manifest.read().map(Inspected::of).orElse(UNREADABLE));
        }
      }
    }
    Map<TopicName, Set<Long>> deleted = Tombstones.incarnations(ids);
    List<TopicName> changed = new ArrayList<>();
    for (var topic : topics.entrySet()) {
      if (rebuild(
          topic.getKey(), topic.getValue(), deleted.getOrDefault(topic.getKey(), Set.of()))) {
        changed.add(topic.getKey());
      }
    }
    return changed;
  }

  private boolean rebuild(TopicName name, Map<PartitionId, Inspected> partitions, Set<Long> deleted)
      throws IOException, InterruptedException {
    String id = TopicState.persistenceId(name);
    try (var topic = new Log<>(this, id, TopicState.NONE, TopicState::apply)) {
      Optional<TopicState> stored = topic.read();
      if (stored.isEmpty()) {
        return false;
      }
      TopicState merged =
          RecoveredShard.merge(
              stored.get(), partitions, deleted, TopicSpec.UNSPECIFIED, NodeClock.millis());
      if (!merged.equals(stored.get())) {
        topic.write(new TopicEvent.TopicRecovered(merged));
      }
      return merged.isLive() && RecoveredShard.hasLostChanges(stored.get(), merged);
    }
  }

  /** Blocking access to an {@link EventKeeper}. Call {@code read} before the first write. */
  private static final class Log<E, S> implements AutoCloseable {
    private final BlockingQueue<EventKeeper.Reply<S>> replies = new LinkedBlockingQueue<>();
    private final RecoveredStore store;
    private final String id;
    private final ActorRef<EventKeeper.Command<E>> keeper;

    Log(RecoveredStore store, String id, S empty, BiFunction<S, E, S> apply) {
      this.store = store;
      this.id = id;
      this.keeper =
          store.system.systemActorOf(
              EventKeeper.durable(id, PersistencePlugins.DEFAULTS, empty, apply, replies::add),
              RandomName.of("keeper-"),
              Props.empty());
    }

    Optional<S> read() throws InterruptedException {
      if (replies.take() instanceof EventKeeper.Recovered<S> recovered) {
        return Optional.of(recovered.state());
      }
      store.damage.accept(id + " cannot be read");
      return Optional.empty();
    }

    void write(E event) throws IOException, InterruptedException {
      keeper.tell(new EventKeeper.Persist<>(List.of(event)));
      if (replies.take().isFailure()) {
        throw new IOException(id + " could not be written");
      }
    }

    @Override
    public void close() {
      keeper.tell(new EventKeeper.Stop<>());
    }
  }
}
