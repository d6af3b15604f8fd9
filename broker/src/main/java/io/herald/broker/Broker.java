package io.herald.broker;

import akka.Done;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change;
import io.herald.broker.request.Change.SettleMessages;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * The broker of a node, for callers in the same process such as the HTTP routes. Each returned
 * stage completes when the change is durable, or fails with {@link BrokerException}. A publish
 * whose {@link Cancellation} is canceled stops waiting for an unavailable topic or partition.
 */
public interface Broker {

  /**
   * Publishes messages in order. Creates the topic if it does not exist. The result may complete on
   * an event loop, so callbacks must move blocking or expensive work to another thread.
   *
   * @param key partition key, which is stored with the messages. Messages with the same key go to
   *     the same partition. If empty, an ordered topic uses its first partition, and other topics
   *     choose by deduplication key, or use any partition if there is none
   * @param bodies each has at least one byte; none only if the metadata has a marker
   * @param deferMillis delivery delay, which may be a result of {@code Deferrals.until}; 0 = none
   */
  CompletionStage<Published> publish(
      TopicName topic,
      String key,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      Cancellation cancellation);

  /** Publishes already framed messages without a key. This may also complete on an event loop. */
  CompletionStage<Published> publish(
      TopicName topic, FramedMessages messages, Cancellation cancellation);

  /**
   * Publishes messages in order to one partition.
   *
   * @param partition the partition index; if it is out of range, the messages are routed as if
   *     their key were empty
   * @param bodies at least one; each has at least one byte
   */
  CompletionStage<Published> publishTo(
      TopicName topic,
      int partition,
      List<byte[]> bodies,
      PublishMetadata metadata,
      Cancellation cancellation);

  /**
   * Publishes the second or a later part of a request that is too large to be stored at once. The
   * topic's rate limit ignores the earlier parts, because the request could otherwise never
   * complete. The limit rejects this part only if two conditions are met: the whole request exceeds
   * the allowed burst, and another publisher's oversized request has already exceeded the limit.
   *
   * @param partition as for {@link #publishTo}; if negative, the key applies as in {@link #publish}
   * @param isAdmitted whether the request's largest part is already stored; if so, the rate limit
   *     never rejects this part
   */
  default CompletionStage<Published> publishRest(
      TopicName topic,
      String key,
      int partition,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      boolean isAdmitted,
      Cancellation cancellation) {
    return partition < 0
        ? publish(topic, key, bodies, deferMillis, metadata, cancellation)
        : publishTo(topic, partition, bodies, metadata, cancellation);
  }

  /**
   * Publishes framed messages, which the topic's rate limit never rejects.
   *
   * @param partition as for {@link #publishTo}
   */
  CompletionStage<Published> publishAdmitted(
      TopicName topic, int partition, FramedMessages messages);

  /**
   * Cancels the messages with a partition key that were published as deferred, in each channel that
   * has never delivered them. The topic must exist. No rate limit applies.
   *
   * @param key a valid partition key
   */
  default CompletionStage<Done> cancel(
      TopicName topic, String key, PublishMetadata metadata, Cancellation cancellation) {
    return publish(topic, key, List.of(), 0, metadata.replacing(key), cancellation)
        .thenApply(stored -> Done.getInstance());
  }

  /**
   * Creates the topic unless it exists.
   *
   * @param partitions number of partitions; 0 = the default-partitions setting
   * @param isOrdered whether each partition delivers strictly in order. If true, the call fails for
   *     an existing unordered topic
   */
  CompletionStage<Done> createTopic(TopicName topic, int partitions, boolean isOrdered);

  /** The settings of a topic; empty if it does not exist. */
  default CompletionStage<Optional<ConfigShown>> config(TopicName topic) {
    return BrokerException.recover(
        ask(topic, new ShowConfig()).thenApply(ConfigShown::in).thenApply(Optional::of),
        BrokerException.Reason.TOPIC_NOT_FOUND,
        Optional.empty());
  }

  /**
   * Adds partitions to the topic. Its consumers also receive from the new ones, and messages in
   * flight are not affected. Afterwards, messages with a key may go to a different partition,
   * unless the topic or one of its channels is ordered, or the topic has deferred messages.
   *
   * @param partitions the new total, which must not be lower than the current one
   * @param remapsKeys whether to spread even ordered keys over all partitions
   */
  CompletionStage<Expanded> expandTopic(TopicName topic, int partitions, boolean remapsKeys);

  /** Deletes the topic with its channels and messages, and disconnects its consumers. */
  CompletionStage<Done> deleteTopic(TopicName topic);

  /** Deletes the topic, unless the request is canceled while it waits for the topic. */
  default CompletionStage<Done> deleteTopic(TopicName topic, Cancellation cancellation) {
    return deleteTopic(topic);
  }

  /**
   * Fetches messages from a channel for an HTTP consumer, which finishes or requeues them with
   * {@link SettleMessages}. Like a subscription, this creates the topic and channel if necessary.
   */
  CompletionStage<List<Received>> receive(ReceiveRequest request);

  /**
   * Sends a request to the topic and its partitions.
   *
   * @return the result from each partition; fails if any partition rejects the request or times out
   */
  default CompletionStage<PartitionResults> ask(TopicName topic, TopicRequest request) {
    return ask(topic, request, Cancellation.NONE);
  }

  /**
   * Sends a request that can be canceled. On cancellation, the partitions abandon a query, and a
   * {@linkplain TopicRequest#isConditional conditional} change is dropped if it is still waiting
   * for its topic. Any other change runs to completion.
   */
  CompletionStage<PartitionResults> ask(
      TopicName topic, TopicRequest request, Cancellation cancellation);

  /** Applies a change to a topic or channel, such as a pause. */
  default CompletionStage<Done> change(TopicName topic, Change change) {
    return change(topic, change, Cancellation.NONE);
  }

  /** Sends a change that can be canceled; see {@link #ask} for the effect of a cancellation. */
  default CompletionStage<Done> change(TopicName topic, Change change, Cancellation cancellation) {
    return ask(topic, change, cancellation).thenApply(all -> Done.getInstance());
  }

  /**
   * Completes when all stored topics have been opened after startup. Topics can be used earlier,
   * but some may be missing from {@link #stats}.
   */
  CompletionStage<Done> recovered();

  /**
   * Completes when {@link #stats} includes every operation that was acknowledged before this call.
   * Never fails, and completes early if the node is still loading many topics.
   *
   * @param topic if present, only this topic is awaited, and it is loaded ahead of the others
   */
  CompletionStage<Done> counted(Optional<TopicName> topic);

  /**
   * The topics available to {@link #ask}: this node's topics or, with a shared store, those of the
   * whole cluster. Fails with a {@link BrokerException} while this node waits for its cluster.
   */
  CompletionStage<Set<TopicName>> topics();

  /** The node's counters, always current. */
  BrokerStats stats();

  /**
   * Compares the replicas of the replicated store.
   *
   * @param isNew true to start a new comparison, false to return the result of the last one
   * @return empty if the store is not replicated
   * @throws BrokerException while this node waits for its cluster
   */
  Optional<ReplicaReport> compareReplicas(boolean isNew);

  /** The last failure, or empty if the node is healthy. */
  Optional<String> unhealthyReason();

  /** The {@link #unhealthyReason}, or another reason why this node rejects every publish. */
  default Optional<String> rejectionReason() {
    return unhealthyReason();
  }

  /**
   * Explains why the cluster-wide statistics may be incomplete, overall or for the given topic. The
   * text names no topic or node, so it is safe to show to any caller.
   */
  default Optional<String> incompleteReason(Optional<TopicName> topic) {
    return Optional.empty();
  }
}
