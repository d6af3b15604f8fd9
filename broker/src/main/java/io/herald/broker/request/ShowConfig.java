package io.herald.broker.request;

import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Asks for the settings of a topic and its channels; answered with {@link ConfigShown}. */
public record ShowConfig() implements PartitionRequest, Repeatable {
  /** Every partition has the same settings. */
  @Override
  public int partition() {
    return 0;
  }

  @Override
  public void handle(PartitionAccess partition, Asker asker) {
    asker.answer(new ConfigShown(partition.channels(), partition.config()));
  }

  /** The settings of a topic and its channels, all of which are named. */
  public record ConfigShown(Set<ChannelName> channels, TopicConfig config)
      implements PartitionAnswer {

    /** The settings of a channel, or of the topic itself, by name. */
    public Map<String, String> values(Optional<ChannelName> channel) {
      return channel.map(config::of).orElse(config.topic()).byName();
    }
  }
}
