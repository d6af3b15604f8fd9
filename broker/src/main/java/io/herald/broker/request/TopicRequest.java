package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A request to a topic and its partitions, possibly from another node. It may arrive twice or not
 * at all.
 */
public interface TopicRequest extends NodeMessage {
  /**
   * The events that the topic stores before its partitions see the request.
   *
   * @throws io.herald.broker.request.BrokerException if the request cannot be applied
   */
  default List<TopicEvent> events(TopicState topic) {
    return List.of();
  }

  /** Whether the request keeps its topic from being passivated for the idle timeout. */
  default boolean isUse() {
    return true;
  }

  /**
   * Whether the request modifies state. If so, a missing reply means that the outcome is unknown.
   */
  default boolean isChange() {
    return false;
  }

  /**
   * Whether the request is cheap and idempotent, and can therefore be retried if no reply arrives.
   * A moving partition may lose requests. Requests that remove messages are never retried, because
   * a late duplicate would also remove newer messages.
   */
  default boolean isRetryable() {
    return false;
  }

  /**
   * The partitions without which the request fails. Any others are skipped while their shard is
   * unavailable.
   */
  default int[] requiredPartitions(TopicSpec topic) {
    return IntStream.of(inPartitions().partitionsIn(topic)).filter(topic::has).toArray();
  }

  /** The request for the partitions, which have the resulting state of the topic by then. */
  PartitionRequest inPartitions();
}
