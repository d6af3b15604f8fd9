package io.herald.broker.api;

import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.Set;

/**
 * The properties of a topic that its partitions need.
 *
 * @param revision {@link TopicState#revision}
 * @param channels the durable channels; partitions manage ephemeral ones themselves
 * @param isOrdered whether the topic delivers in strict order
 * @param config the settings of the topic and its channels
 */
public record TopicOutline(
    long revision,
    Set<ChannelName> channels,
    boolean paused,
    boolean isOrdered,
    TopicConfig config) {
  public static TopicOutline of(TopicState topic) {
    return new TopicOutline(
        topic.revision(),
        topic.channels(),
        topic.paused(),
        topic.spec().isOrdered(),
        topic.config());
  }
}
