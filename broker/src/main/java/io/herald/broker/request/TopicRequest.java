package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;
import io.herald.common.format.DataFormat;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;

/** A request to a topic, possibly from another node. It may arrive twice or not at all. */
public interface TopicRequest extends NodeMessage {
  /**
   * A no-op event that only increments the topic's revision. Requests that remove or skip messages
   * store this event. The topic and its partitions then reject a delayed duplicate of the request,
   * which could otherwise affect newer messages.
   */
  List<TopicEvent> FENCE = List.of(new TopicEvent.TopicConfigured(SettingValues.NONE));

  /** The {@link #FENCE}, unless the topic knows that the channel does not exist. */
  static List<TopicEvent> fence(TopicState topic, ChannelName channel) {
    return channel.isEphemeral() || topic.channels().contains(channel) ? FENCE : List.of();
  }

  /**
   * The events that the topic stores before its partitions see the request.
   *
   * @throws io.herald.broker.request.BrokerException if the request cannot be applied
   */
  default List<TopicEvent> events(TopicState topic) {
    return List.of();
  }

  /** The data format that the cluster must use, so that every node knows the request. */
  default DataFormat format() {
    return DataFormat.OLDEST_WRITTEN;
  }

  /** Why the node lacks heap for the {@link #events}, if {@code fits} rejects the added bytes. */
  default Optional<String> heapRejection(
      TopicState topic, List<TopicEvent> events, LongPredicate fits) {
    return Optional.empty();
  }

  /** Whether the request restarts the timeout after which an idle topic is passivated. */
  default boolean isUse() {
    return true;
  }

  /** Whether the request modifies state, so that a missing reply means an unknown outcome. */
  default boolean isChange() {
    return false;
  }

  /** Whether the request helps to settle messages in flight, which a freeze waits for. */
  default boolean isSettlement() {
    return false;
  }

  /**
   * Whether the request applies only to one {@link TopicVersion}, which the sender reads before the
   * request times out. A delayed attempt then cannot affect a topic or channel that was created
   * later. A change may be unconditional only if it merely adds something, or refers to one
   * specific delivery.
   */
  default boolean isConditional() {
    return isChange();
  }

  /**
   * Whether the request is cheap and idempotent, and can therefore be retried if no reply arrives.
   * A moving partition may lose requests. Requests that remove messages are never retried, because
   * a late duplicate would also remove newer messages.
   */
  default boolean isRetryable() {
    return false;
  }

  /** The partitions that must be available. The request skips any others that are down. */
  default int[] requiredPartitions(TopicSpec topic) {
    return IntStream.of(inPartitions().partitionsIn(topic)).filter(topic::has).toArray();
  }

  /** The request that the partitions handle, once they have received the topic's new state. */
  PartitionRequest inPartitions();
}
