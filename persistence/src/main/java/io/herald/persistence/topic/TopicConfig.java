package io.herald.persistence.topic;

import io.herald.protocol.name.ChannelName;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/** The settings of a topic and its channels that differ from the defaults. */
public record TopicConfig(SettingValues topic, Map<ChannelName, SettingValues> channels) {
  public static final TopicConfig NONE = new TopicConfig(SettingValues.NONE, Map.of());

  public TopicConfig {
    channels = Collections.unmodifiableMap(new TreeMap<>(channels));
  }

  public SettingValues of(ChannelName channel) {
    return channels.getOrDefault(channel, SettingValues.NONE);
  }

  /** A copy with some of a channel's settings changed; an empty string removes a setting. */
  public TopicConfig with(ChannelName channel, Map<String, String> changes) {
    return withChannel(channel, of(channel).with(changes));
  }

  public TopicConfig without(ChannelName channel) {
    return withChannel(channel, SettingValues.NONE);
  }

  TopicConfig withTopic(SettingValues values) {
    return new TopicConfig(values, channels);
  }

  TopicConfig withChannel(ChannelName channel, SettingValues values) {
    Map<ChannelName, SettingValues> changed = new TreeMap<>(channels);
    if (values.isEmpty()) {
      changed.remove(channel);
    } else {
      changed.put(channel, values);
    }
    return new TopicConfig(topic, changed);
  }
}
