package io.herald.config;

import static io.herald.config.ChannelSettings.DEAD_LETTER_TOPIC;
import static io.herald.config.ChannelSettings.MAX_ATTEMPTS;
import static io.herald.config.TopicSettings.LIMIT_BYTES;
import static io.herald.config.TopicSettings.RETENTION_AGE;
import static io.herald.config.TopicSettings.RETENTION_BYTES;
import static io.herald.config.TopicSettings.WHEN_FULL;

import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Map;

/** The value that applies for a setting of a topic or channel, and where it comes from. */
public record EffectiveValue(String text, Source source) {
  /** Where a value comes from. */
  public enum Source {
    CHANNEL,
    TOPIC,
    /** A setting of the node, such as {@code --retention-age}. */
    NODE,
    DEFAULT
  }

  /**
   * Resolves a setting of {@link RuntimeSettings#TOPIC}.
   *
   * @param values the settings that are stored with the topic
   */
  public static EffectiveValue ofTopic(
      Setting<?> setting, Map<String, String> values, StoreSettings node) {
    boolean hasLimit = LIMIT_BYTES.valueIn(values) > 0;
    if (setting.equals(LIMIT_BYTES) && !hasLimit) {
      return new EffectiveValue(LIMIT_BYTES.write(node.retentionBytes()), Source.NODE);
    } else if (setting.equals(WHEN_FULL) && !hasLimit) { // the node's limit always rejects
      return new EffectiveValue(setting.defaultText(), Source.DEFAULT);
    } else if (values.containsKey(setting.name())) {
      return new EffectiveValue(values.get(setting.name()), Source.TOPIC);
    } else if (setting.equals(RETENTION_AGE)) {
      return new EffectiveValue(RETENTION_AGE.write(node.retentionAge()), Source.NODE);
    } else if (setting.equals(RETENTION_BYTES)) {
      return new EffectiveValue(RETENTION_BYTES.write(node.retentionBytes()), Source.NODE);
    }
    return new EffectiveValue(setting.defaultText(), Source.DEFAULT);
  }

  /**
   * Resolves a setting of {@link RuntimeSettings#CHANNEL}.
   *
   * @param values the settings that are stored with the channel
   * @param topicValues the settings that are stored with its topic
   * @param isOrdered whether its topic is ordered
   */
  public static EffectiveValue ofChannel(
      Setting<?> setting,
      TopicName topic,
      ChannelName channel,
      Map<String, String> values,
      Map<String, String> topicValues,
      boolean isOrdered) {
    String name = setting.name();
    if (values.containsKey(name)) {
      return new EffectiveValue(values.get(name), Source.CHANNEL);
    } else if (setting.equals(ChannelSettings.TRACE_ONE_IN) && topicValues.containsKey(name)) {
      return new EffectiveValue(topicValues.get(name), Source.TOPIC);
    } else if (setting.equals(ChannelSettings.ORDER_BY)) {
      return isOrdered
          ? new EffectiveValue(OrderBy.PARTITION.toString(), Source.TOPIC)
          : new EffectiveValue("none", Source.DEFAULT);
    } else if (setting.equals(DEAD_LETTER_TOPIC)) {
      return new EffectiveValue(DeadLetterTopic.of(topic, channel, "").value(), Source.DEFAULT);
    } else if (setting.equals(MAX_ATTEMPTS) && !channel.isEphemeral()) {
      String text = ChannelSettings.FAILURES_MAX + " with a failure reason, otherwise unlimited";
      return new EffectiveValue(text, Source.DEFAULT);
    }
    return new EffectiveValue(setting.defaultText(), Source.DEFAULT);
  }
}
