package io.herald.broker;

import akka.Done;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Change;
import io.herald.broker.request.Change.SettleMessages;
import io.herald.broker.request.PartitionAnswers;
import io.herald.broker.request.Published;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.topic.Publisher;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * The broker of a node, for callers in the same process such as the HTTP routes. Each returned
 * stage completes when the change is durable, or fails with {@link BrokerException}.
 */
public interface Broker {

  /**
   * Publishes messages in order. Creates the topic if it does not exist.
   *
   * @param key partition key: messages with the same key go to the same partition. Empty = to the
   *     first partition of an ordered topic; in other topics to the partition of the publish key,
   *     or to any partition if there is none
   * @param bodies at least one; each has at least one byte
   * @param deferMillis time for which delivery is deferred; 0 = none
   */
  CompletionStage<Published> publish(
      TopicName topic, String key, List<byte[]> bodies, long deferMillis, PublishMetadata metadata);

  /**
   * Publishes messages without a key that have already been copied into frames.
   *
   * @return may complete on an event loop. A dependent stage must not block or compute much there,
   *     but pass the result on to another thread
   */
  CompletionStage<Published> publish(TopicName topic, Publisher.Layout messages);

  /**
   * Publishes messages in order to one partition.
   *
   * @param partition its index; if the topic has fewer partitions, the messages go to the one for
   *     an empty key
   * @param bodies at least one; each has at least one byte
   */
  CompletionStage<Published> publishTo(
      TopicName topic, int partition, List<byte[]> bodies, PublishMetadata metadata);

  /**
   * Creates the topic unless it exists.
   *
   * @param partitions number of partitions; 0 = the setting default-partitions
   * @param isOrdered whether each partition delivers strictly in order. If true, this fails if the
   *     topic exists and is not ordered
   */
  CompletionStage<Done> createTopic(TopicName topic, int partitions, boolean isOrdered);

  /**
   * Adds partitions to the topic. Its consumers also receive from the new ones, and messages in
   * flight are not affected. Afterwards, messages with a key may go to another partition than
   * before.
   *
   * @param partitions the new total, which must not be lower than the current one
   */
  CompletionStage<Done> expandTopic(TopicName topic, int partitions);

  /** Deletes the topic with its channels and messages, and closes its consumers. */
  CompletionStage<Done> deleteTopic(TopicName topic);

  /**
   * Takes messages from a channel for a client without a connection, which settles them with {@link
   * SettleMessages}. Creates topic and channel if necessary, as a subscription does.
   */
  CompletionStage<List<Received>> receive(ReceiveRequest request);

  /**
   * Sends a request to the topic and its partitions.
   *
   * @return the answer of each partition; fails if one refuses or does not answer in time
   */
  CompletionStage<PartitionAnswers> ask(TopicName topic, TopicRequest request);

  /** Sends a request that is answered with {@link io.herald.broker.request.Applied}. */
  default CompletionStage<Done> change(TopicName topic, Change change) {
    return ask(topic, change).thenApply(all -> Done.getInstance());
  }

  /**
   * Completes when all stored topics have been opened since the start. Until then they can be used,
   * but {@link #stats} lacks some.
   */
  CompletionStage<Done> recovered();

  /**
   * Completes when {@link #stats} include everything that clients were answered before this call,
   * and all topics that are {@link #recovered}.
   */
  CompletionStage<Done> counted();

  /**
   * The topics that {@link #ask} can be used for: the node's own, or those of all nodes if they
   * share their store.
   */
  CompletionStage<Set<TopicName>> topics();

  /** The node's counters, always current. */
  BrokerStats stats();

  /**
   * Compares what the nodes of a cluster have stored, if the store is replicated.
   *
   * @param isNew whether to start a comparison; otherwise, returns the result of the last one
   * @return empty if the store is not replicated
   */
  Optional<CopyReport> compareCopies(boolean isNew);

  /** The last failure if the node is unhealthy; else empty. */
  Optional<String> unhealthyBecause();
}
