package io.herald.broker.channel;

import akka.actor.typed.ActorSystem;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.stream.Materializer;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.stats.BrokerStats;
import io.herald.config.BrokerSettings;
import io.herald.config.StoreSettings;
import io.herald.persistence.PersistencePlugins;
import io.herald.protocol.name.TopicName;

/** What channels need from their node. All channels share one instance. */
public interface ChannelServices {
  BrokerSettings broker();

  StoreSettings store();

  /** The Akka Persistence plugins that store the channels' cursors and message traces. */
  PersistencePlugins plugins();

  TopicDirectory directory();

  BrokerStats stats();

  CurrentEventsByPersistenceIdQuery history();

  NodeArchive archive();

  default HistoryReader reader(ActorSystem<?> system, TopicName topic) {
    return new HistoryReader(history(), archive(), Materializer.matFromSystem(system), topic);
  }
}
