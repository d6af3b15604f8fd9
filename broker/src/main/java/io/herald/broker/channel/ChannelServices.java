package io.herald.broker.channel;

import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.stats.BrokerStats;
import io.herald.config.BrokerSettings;
import io.herald.config.StoreSettings;
import io.herald.persistence.PersistencePlugins;

/** What channels need from their node. All channels share one instance. */
public interface ChannelServices {
  BrokerSettings broker();

  StoreSettings store();

  /** The plugins for cursors and timelines. */
  PersistencePlugins plugins();

  /** Finds dead-letter topics. */
  TopicDirectory directory();

  BrokerStats stats();

  /** Reads stored messages. */
  CurrentEventsByPersistenceIdQuery history();

  /** The archive, which stores the segments that are no longer on the disk. */
  NodeArchive archive();
}
