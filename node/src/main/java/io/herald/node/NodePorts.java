package io.herald.node;

import akka.Done;
import akka.actor.typed.ActorSystem;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.TopicListener;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.membership.SharedState;
import io.herald.persistence.journal.DataDirectory;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * How other nodes and clients reach a {@link NodeCore}. The core calls the methods in this order,
 * each at most once, and they may block.
 */
public interface NodePorts {
  /** Starts to exchange heartbeats, without waiting for the other nodes. */
  Membership join(ActorSystem<Void> system, SharedState shared) throws Exception;

  /** Returns what the broker notifies of its topics and channels. */
  TopicListener listener(BrokerStore store);

  KnownChannels knownChannels();

  /** Receives the broker before it runs any topic. */
  default void attach(LocalBroker broker) {}

  /** Does what must precede the first client, such as an import. */
  default void prepare() throws Exception {}

  void open() throws Exception;

  /** From now on, a stop drains the node. */
  default void onServing() {}

  /** Lets consumers find this node, once they can find the topics of a shared store too. */
  default void announce(List<TopicName> sharedTopics) throws Exception {}

  /** Completes when lookups list this node. */
  default CompletionStage<?> announced() {
    return CompletableFuture.completedStage(Done.getInstance());
  }

  /** Stops attracting and accepting NSQ clients. The connected ones stay. */
  void closeTcp();

  /** Closes the HTTP ports of nsqd's API. */
  void closeHttp();

  /** Closes the ports that answer lookups, which consumers use until they have disconnected. */
  default void closeLookups() {}

  /** Releases the rest, after the actors have stopped and while the directory is still locked. */
  default void release(DataDirectory directory) {}

  // The following methods are called at any time, and must not block.

  /** What this node does instead of serving, for its readiness check. */
  default Optional<String> preparation() {
    return Optional.empty();
  }

  /** The names of a shard's topics, as far as lookups know them. */
  default List<String> topicsOf(int shard) {
    return List.of();
  }
}
