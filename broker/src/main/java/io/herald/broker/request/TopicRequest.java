package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A request to a topic and its partitions, possibly from another node. It may arrive twice or not
 * at all.
 */
public interface TopicRequest extends NodeMessage {
  /**
   * A no-op event that only increments the topic's revision. A request that removes or skips
   * messages stores it, so that the topic and its partitions reject any delayed earlier attempt,
   * which could affect newer messages.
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

  /**
   * Whether the request counts as use of its topic, which restarts the idle timeout for
   * passivation.
   */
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
   * Whether the request applies only to the {@link TopicVersion} that its sender saw while the
   * caller was still waiting. A late attempt then cannot affect a topic or channel that was created
   * afterward. A change may be unconditional only if it merely adds something, or refers to one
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

  /**
   * The partitions without which the request fails. Any others are skipped while their shard is
   * unavailable.
   */
  default int[] requiredPartitions(TopicSpec topic) {
    return IntStream.of(inPartitions().partitionsIn(topic)).filter(topic::has).toArray();
  }

  /**
   * The request that is forwarded to the partitions. They handle it only once they have the topic's
   * resulting state.
   */
  PartitionRequest inPartitions();
}
