package io.herald.broker.partition;

import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Is notified of this node's topics and channels, so that it can announce them to other nodes. */
public interface TopicListener {
  /** Called when a topic starts to accept publishes. */
  default void topicOpened(TopicName topic) {}

  /** Supplies the number of changes to the lookup registry. It is read for each stored batch. */
  default LongSupplier registryVersion() {
    return () -> 0;
  }

  /** Called when a partition stores its first batch, and again after each registry change. */
  default void published(TopicName topic, Supplier<Set<ChannelName>> channels) {}

  default void topicDeleted(TopicName topic) {}

  /** Called when an ephemeral topic no longer runs on this node. */
  default void topicLeft(TopicName topic) {}

  /** With a shared store, called with the topics that this node leads, before they are loaded. */
  default void topicsFound(List<TopicName> topics) {}

  /** Called when a topic's partition layout is loaded or changed. Only for shared stores. */
  default void topicDefined(TopicName topic, TopicSpec spec) {}

  /** Called when a shard's leader finds that a topic does not exist. Only for shared stores. */
  default void topicAbsent(TopicName topic) {}

  /** Called with all durable channels of a topic whose shard went through disaster recovery. */
  default void topicRecovered(TopicName topic, Set<ChannelName> channels) {}

  /**
   * With a shared store, returns the topics that the cluster's nodes have announced. A topic maps
   * to {@link TopicSpec#UNSPECIFIED} if only its name was announced.
   */
  default Map<TopicName, TopicSpec> announcedTopics() {
    return Map.of();
  }

  /** The partitions of a topic, as any node has announced them; empty if they are not known. */
  default Optional<TopicSpec> announcedSpec(TopicName topic) {
    return Optional.empty();
  }

  /** Called when a channel starts to accept consumers. */
  default void channelOpened(TopicName topic, ChannelName channel) {}

  default void channelDeleted(TopicName topic, ChannelName channel) {}
}
