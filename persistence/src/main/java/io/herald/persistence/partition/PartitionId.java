package io.herald.persistence.partition;

import io.herald.protocol.message.Priority;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;

/**
 * Identifies one partition in one incarnation of a topic. A topic that is deleted and re-created
 * gets a new incarnation, so old data is never mistaken for new.
 *
 * @param topic the topic
 * @param incarnation the topic's incarnation
 * @param index the zero-based partition number
 */
public record PartitionId(TopicName topic, long incarnation, int index) {
  private static final String MANIFEST = "manifest|";
  private static final String SEGMENT = "segment|";
  private static final String CURSOR = "cursor|";
  private static final String TOMBSTONE = "tombstone|";

  public Priority priority() {
    return Priority.of(index);
  }

  /** The persistence ID of the list of segments. */
  public String manifestPersistenceId() {
    return MANIFEST + suffix();
  }

  public String segmentPersistenceId(long segment) {
    return SEGMENT + suffix() + "|" + segment;
  }

  /**
   * The persistence ID of a channel's cursor. The start offset distinguishes the channel from a
   * deleted one with the same name.
   */
  public String cursorPersistenceId(ChannelName channel, long startOffset) {
    return CURSOR + suffix() + "|" + channel + "|" + Long.toHexString(startOffset);
  }

  /** The persistence ID of a channel's message trace events. */
  public String timelinePersistenceId(ChannelName channel, long startOffset) {
    return "timeline|" + suffix() + "|" + channel + "|" + Long.toHexString(startOffset);
  }

  /** The persistence ID of a block of deduplication keys; see {@link KeyBlocks}. */
  public String keysPersistenceId(long block) {
    return "keys|" + suffix() + "|" + block;
  }

  /** The persistence ID of a block of markers; see {@link SealedMarks}. */
  public String markersPersistenceId(long block) {
    return "markers|" + suffix() + "|" + block;
  }

  /** The persistence ID of the deletion marker, which archiving and disaster recovery check. */
  public String tombstonePersistenceId() {
    return TOMBSTONE + suffix();
  }

  public static boolean isTombstone(String persistenceId) {
    return persistenceId.startsWith(TOMBSTONE);
  }

  /** Extracts the partition from the persistence ID of any of its logs. */
  public static PartitionId of(String persistenceId) {
    String[] names = persistenceId.split("\\|", -1);
    return new PartitionId(
        new TopicName(names[1]), Long.parseUnsignedLong(names[2], 16), Integer.parseInt(names[3]));
  }

  /** Whether a persistence ID of any kind belongs to this partition. */
  public boolean owns(String persistenceId) {
    return (persistenceId + "|").startsWith(suffix() + "|", persistenceId.indexOf('|') + 1);
  }

  public static boolean isManifest(String persistenceId) {
    return persistenceId.startsWith(MANIFEST);
  }

  public static boolean isSegment(String persistenceId) {
    return persistenceId.startsWith(SEGMENT);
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
