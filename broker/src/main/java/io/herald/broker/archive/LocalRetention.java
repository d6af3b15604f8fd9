package io.herald.broker.archive;

import io.herald.config.StoreSettings;
import io.herald.config.TopicSettings;

/**
 * How long a partition keeps the local copies of archived segments. It does not matter whether
 * channels have finished them.
 *
 * @param isArchiving whether the topic's segments are uploaded and evicted
 * @param bytesMax uncompressed size of the local segments above which they are evicted; 0 = no
 *     limit
 */
public record LocalRetention(boolean isArchiving, long ageMillis, long bytesMax) {
  /** The policy for a topic, from its own settings or else the node's. */
  public static LocalRetention of(StoreSettings node, TopicSettings topic) {
    return new LocalRetention(
        topic.archive(),
        topic.localRetentionAge().orElse(node.localRetentionAge()).toMillis(),
        topic.localRetentionBytes().orElse(node.localRetentionBytes()));
  }
}
