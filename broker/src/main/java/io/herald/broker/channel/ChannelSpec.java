package io.herald.broker.channel;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Restores;
import io.herald.protocol.name.ChannelName;

/**
 * The immutable identity and type of a channel.
 *
 * @param startOffset first offset of a new channel
 * @param replayedTo end of the retained messages that a new channel replays; 0 if it replays none
 * @param isNew whether the channel has just been created, so its backlog adds to message_count
 * @param isVolatile whether its progress is kept only in memory
 * @param isOrdered whether its topic is ordered, which makes partition order the default
 * @param restores the gaps in the offsets that restoring from a backup has left
 * @param canceled the partition's markers, which it keeps up to date
 */
public record ChannelSpec(
    PartitionId partition,
    ChannelName name,
    long startOffset,
    long replayedTo,
    boolean isNew,
    boolean isVolatile,
    boolean isOrdered,
    Restores restores,
    CanceledKeys canceled) {

  /** The form used in log lines: {@code topic orders, channel billing, partition 0}. */
  @Override
  public String toString() {
    return "topic %s, channel %s, partition %d"
        .formatted(partition.topic(), name, partition.index());
  }

  String cursorPersistenceId() {
    return partition.cursorPersistenceId(name, startOffset);
  }

  String timelinePersistenceId() {
    return partition.timelinePersistenceId(name, startOffset);
  }
}
