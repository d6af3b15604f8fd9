package io.herald.broker.request;

import io.herald.config.ChannelSettings;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Requests the settings of a topic and its channels. The reply is {@link ConfigShown}. */
public record ShowConfig() implements PartitionRequest, Retryable {

  /** Queries only one partition, because all have the same settings. */
  @Override
  public int partition() {
    return 0;
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    replyTo.answer(
        new ConfigShown(
            partition.channels(), partition.topic().config(), partition.topic().spec()));
  }

  /** The settings of a topic and its channels, with the names of all channels. */
  public record ConfigShown(Set<ChannelName> channels, TopicConfig config, TopicSpec spec)
      implements PartitionResult {
    public static ConfigShown in(PartitionResults answers) {
      return answers.as(ConfigShown.class).get(0);
    }

    public ConfigShown requireChannel(ChannelName channel) {
      if (!channels.contains(channel)) {
        throw BrokerException.noChannel();
      }
      return this;
    }

    public ChannelSettings settings(ChannelName channel) {
      return ChannelSettings.of(config.of(channel).byName());
    }

    public boolean isOrdered(ChannelName channel) {
      return settings(channel).effectiveOrderBy(hasOrderedTopic()).isSet();
    }

    public int partitions() {
      return spec.partitions();
    }

    public int keyPartitions() {
      return spec.keyPartitions();
    }

    /** Whether an expansion has moved keys, and {@link FindKeys} is available to find them. */
    public boolean hasMovedKeys() {
      return spec.hasMovedKeys() && spec.expandedMillis() > 0;
    }

    public boolean hasOrderedTopic() {
      return spec.isOrdered();
    }

    /** The settings of a channel, or of the topic itself, by name. */
    public Map<String, String> values(Optional<ChannelName> channel) {
      return channel.map(config::of).orElse(config.topic()).byName();
    }
  }
}
