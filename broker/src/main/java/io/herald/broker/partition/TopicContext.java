package io.herald.broker.partition;

import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.channel.ChannelServices;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.BrokerSettings;
import io.herald.config.DataSettings;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.PersistenceIdPurge;
import io.herald.protocol.name.TopicName;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The services and settings that all topics of a node share.
 *
 * @param settings the effective settings, which a cluster may change; see {@link DataSettings}
 * @param plugins plugins for everything that is stored
 * @param eventWriter writes messages without an actor; empty if the store does not support that
 * @param purge deletes all data of a persistence ID
 * @param heap limits the number of topics and channels
 * @param cacheBudget memory for the newest messages of all topics
 * @param reserve the space that is kept free on the store's disk
 * @param history reads stored messages
 * @param archive stores the segments that are no longer on the disk
 * @param listener is notified of new and deleted topics and channels
 * @param knownChannels the channels with which a new topic starts
 * @param restoredMillis when the store was last restored from a backup, in epoch milliseconds; 0 =
 *     never
 */
public record TopicContext(
    Supplier<Settings> settings,
    PersistencePlugins plugins,
    Optional<EventWriter> eventWriter,
    PersistenceIdPurge purge,
    TopicDirectory directory,
    BrokerStats stats,
    TopicHeap heap,
    PartitionActivity activity,
    HeapBudget cacheBudget,
    DiskReserve reserve,
    CurrentEventsByPersistenceIdQuery history,
    NodeArchive archive,
    TopicListener listener,
    KnownChannels knownChannels,
    int loops,
    LongSupplier restoredMillis)
    implements ChannelServices {
  /** The multiplier of Fibonacci hashing. */
  private static final int GOLDEN_RATIO = 0x9E3779B9;

  @Override
  public BrokerSettings broker() {
    return settings.get().broker();
  }

  @Override
  public StoreSettings store() {
    return settings.get().store();
  }

  /** Selects the event loop on which a topic's actor, or this node's gateway to it, runs. */
  public Props propsOf(TopicName topic) {
    return propsOf(topic, 0);
  }

  /**
   * Selects the event loop of a partition and its channels.
   *
   * @param position zero-based, among the topic's partitions that run on the same node
   */
  public Props propsOf(TopicName topic, int position) {
    // Scramble the hash. All topics of a shard have the same hash remainder, so a plain
    // modulo could put them all on the same loop.
    long scrambled = Integer.toUnsignedLong(topic.hashCode() * GOLDEN_RATIO);
    int first = (int) ((scrambled * loops) >>> Integer.SIZE);
    return DispatcherSelector.fromConfig(EventLoops.dispatcher((first + position) % loops));
  }
}
