package io.herald.lookup.registry;

import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;

/** One row of the registry (nsqlookupd's Registration). A topic's row has an empty channel. */
public record Registration(String topic, String channel) {

  public static Registration of(TopicName topic) {
    return new Registration(topic.value(), TopicRows.TOPIC);
  }

  public static Registration of(TopicName topic, ChannelName channel) {
    return new Registration(topic.value(), channel.value());
  }

  boolean isEphemeral() {
    return TopicRows.isEphemeral(topic, TopicRows.TOPIC) || TopicRows.isEphemeral(topic, channel);
  }

  /** Whether this is a channel row rather than a topic row. */
  public boolean isChannel() {
    return !channel.isEmpty();
  }
}
