package io.herald.persistence.replicated.status;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.journal.DiskSpace.Level;
import java.util.List;
import java.util.Optional;

/**
 * The disks of the other nodes that store replicas of this node's topics. Only a topic's leader can
 * delete or reject its messages, so it must monitor these disks as well as its own. Free space is
 * estimated from the last report, a few seconds old, minus the bytes stored since. Thread-safe and
 * non-blocking.
 */
public interface PeerDisks {
  /** For unreplicated stores. */
  PeerDisks NONE = (isFull, reserveBytes) -> false;

  /**
   * Reports whether this node's disk is full. Called about once a second.
   *
   * @param reserveBytes the space this node keeps free; other nodes need twice as much to be
   *     failover targets
   * @return whether this node's topics are now failing over to other nodes
   */
  boolean failOverIf(boolean isFull, long reserveBytes);

  /**
   * The peers' disks that this node monitors. If one is low, the node deletes finished messages.
   */
  default List<Level> all() {
    return List.of();
  }

  /** The peers' disks that a Raft group needs for its majority. If one is full, publishes fail. */
  default List<Level> needed() {
    return List.of();
  }

  /** Whether the given peer has a replica of a topic or partition that this node leads. */
  default boolean stores(String node, TopicOrPartition key) {
    return true;
  }

  /** Whether a topic or partition must reject writes while the given peer's disk is full. */
  default boolean needs(String node, TopicOrPartition key) {
    return true;
  }

  /** The number of the Raft group that stores a partition which runs here. */
  default Optional<Integer> groupOf(TopicOrPartition partition) {
    return Optional.empty();
  }

  /**
   * Adds the size of deleted segments to the peers' estimated free space, before they report it.
   */
  default void deleted(TopicOrPartition partition, long bytes) {}
}
