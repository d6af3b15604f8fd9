package io.herald.multijvm.simulation;

import io.herald.persistence.partition.ManifestEvent.MessagesHeld;
import io.herald.persistence.partition.ManifestEvent.PartitionCreated;
import io.herald.persistence.partition.ManifestEvent.SegmentOpened;

/**
 * Makes new partitions look old, by changing their first events on the way to the store. The nodes
 * must be killed before these partitions are used, because their memory has the original values.
 *
 * @param boundary the value that the counters will soon cross, such as 2^31
 * @param messages the number of messages whose offsets are below the boundary
 */
public record OldCounters(long boundary, int messages) {
  /** Whether a record shows that a partition's offsets and segment numbers have both crossed. */
  public boolean haveCrossedIn(Object record) {
    return record instanceof SegmentOpened opened
        && opened.segment() == boundary
        && opened.baseOffset() > boundary;
  }

  /** The record to store instead of this one. */
  public Object replace(Object record) {
    long offset = boundary - messages;
    if (record instanceof PartitionCreated) {
      return new PartitionCreated(offset);
    } else if (record instanceof SegmentOpened) {
      return new SegmentOpened(boundary - 2, offset);
    }
    return record instanceof MessagesHeld ? new MessagesHeld(offset) : record;
  }
}
