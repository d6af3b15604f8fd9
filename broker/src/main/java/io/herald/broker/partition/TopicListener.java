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

/**
 * Receives notifications about the topics and channels on this node, so that it can announce them
 * to other nodes.
 */
public interface TopicListener {
  /** Called when a topic starts to accept publishes. */
  default void topicOpened(TopicName topic) {}

  /**
   * A counter that starts at 0 and increases whenever the registry changes. Read for each stored
   * batch.
   */
  default LongSupplier registryVersion() {
    return () -> 0;
  }

  /**
   * Called when a partition has stored its first batch, or the first since the registry changed.
   */
  default void published(TopicName topic, Supplier<Set<ChannelName>> channels) {}

  default void topicDeleted(TopicName topic) {}

  /** Called when an ephemeral topic no longer runs on this node. */
  default void topicLeft(TopicName topic) {}

  /**
   * With a shared store, called with the stored topics that this node leads, before their state is
   * loaded.
   */
  default void topicsFound(List<TopicName> topics) {}

  /**
   * With a shared store, called when a topic's leader has loaded or changed the topic's partition
   * layout.
   */
  default void topicDefined(TopicName topic, TopicSpec spec) {}

  /** With a shared store, called when a topic's leader finds that the topic does not exist. */
  default void topicAbsent(TopicName topic) {}

  /** Called for a topic of a recovered shard, with the complete set of its durable channels. */
  default void topicRecovered(TopicName topic, Set<ChannelName> channels) {}

  /**
   * The topics of a shared store that any node has announced. The value is {@link
   * TopicSpec#UNSPECIFIED} if only the name was announced.
   */
  default Map<TopicName, TopicSpec> announcedTopics() {
    return Map.of();
  }

  /** One of the {@link #announcedTopics}; empty if its partitions are not known. */
  default Optional<TopicSpec> announcedSpec(TopicName topic) {
    return Optional.empty();
  }

  /** Called when a channel starts to accept consumers. */
  default void channelOpened(TopicName topic, ChannelName channel) {}

  default void channelDeleted(TopicName topic, ChannelName channel) {}
}
