package io.herald.broker.topic;

import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Is informed of the topics and channels on this node, to announce them to others. */
public interface TopicListener {
  /** Ignores everything, for topics that must not be announced. */
  TopicListener NOBODY = new TopicListener() {};

  /** A topic accepts publishes. */
  default void topicOpened(TopicName topic) {}

  /** A number, from 0, that rises whenever the registry changes. Read for each stored batch. */
  default LongSupplier registryVersion() {
    return () -> 0;
  }

  /** A partition has stored its first batch, or the first since the registry has changed. */
  default void published(TopicName topic, Supplier<Set<ChannelName>> channels) {}

  default void topicDeleted(TopicName topic) {}

  /** With a shared store: no partition of the topic runs on this node any more. */
  default void topicLeft(TopicName topic) {}

  /** A channel accepts consumers. */
  default void channelOpened(TopicName topic, ChannelName channel) {}

  default void channelDeleted(TopicName topic, ChannelName channel) {}
}
