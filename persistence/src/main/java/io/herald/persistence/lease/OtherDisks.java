package io.herald.persistence.lease;

import io.herald.persistence.journal.DiskSpace.Level;
import java.util.List;

/**
 * The disks of other nodes that keep copies of the messages of this node's topics. Only a topic's
 * owner can delete or refuse its messages, so it has to watch these disks as well as its own. Their
 * levels are what they reported some seconds ago, less what has been stored since. Thread-safe, and
 * nothing blocks.
 */
public interface OtherDisks {
  /** For stores without copies. */
  OtherDisks NONE = (isFull, reserveBytes) -> false;

  /**
   * Tells whether this node's disk is full, about once a second.
   *
   * @param reserveBytes what it keeps free; the others need twice as much to take over
   * @return whether they take over this node's topics now
   */
  boolean takeOverIf(boolean isFull, long reserveBytes);

  /** Those for which finished messages are deleted. */
  default List<Level> all() {
    return List.of();
  }

  /** Those of them for which publishes are refused, because they cannot be spared. */
  default List<Level> needed() {
    return List.of();
  }

  /** Notes that messages have been deleted, which the other nodes report only later. */
  default void deleted(long bytes) {}
}
