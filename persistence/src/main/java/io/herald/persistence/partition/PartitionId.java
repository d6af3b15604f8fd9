package io.herald.persistence.partition;

import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;

/**
 * One partition of one life of a topic. A topic that is deleted and created again has a new
 * incarnation, so that nothing old is ever read as new.
 *
 * @param topic the topic
 * @param incarnation which life of the topic
 * @param index from 0
 */
public record PartitionId(TopicName topic, long incarnation, int index) {
  private static final String MANIFEST = "manifest|";
  private static final String CURSOR = "cursor|";

  /** The persistence id of the list of segments. */
  public String manifestPersistenceId() {
    return MANIFEST + suffix();
  }

  public String segmentPersistenceId(long segment) {
    return "segment|" + suffix() + "|" + segment;
  }

  /**
   * The persistence id of a channel's cursor. Its start offset distinguishes a channel from one of
   * the same name that was deleted before.
   */
  public String cursorPersistenceId(ChannelName channel, long startOffset) {
    return CURSOR + suffix() + "|" + channel + "|" + Long.toHexString(startOffset);
  }

  /** The persistence id of what happened to a channel's traced messages. */
  public String timelinePersistenceId(ChannelName channel, long startOffset) {
    return "timeline|" + suffix() + "|" + channel + "|" + Long.toHexString(startOffset);
  }

  public static boolean isManifest(String persistenceId) {
    return persistenceId.startsWith(MANIFEST);
  }

  public static boolean isCursor(String persistenceId) {
    return persistenceId.startsWith(CURSOR);
  }

  private String suffix() {
    return topic + "|" + Long.toHexString(incarnation) + "|" + index;
  }

  @Override
  public String toString() {
    return topic + "/" + index;
  }
}
