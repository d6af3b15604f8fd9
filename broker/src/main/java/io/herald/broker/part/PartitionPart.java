package io.herald.broker.part;

import io.herald.persistence.partition.ManifestEvent;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.PublishMetadata;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;

/**
 * A feature of a partition. All methods run in the partition's actor. The last five have no
 * default, because a wrong one would lose or leak data.
 */
public interface PartitionPart {
  enum Activity {
    IDLE,
    /** The partition must not be passivated. */
    RESIDENT,
    /** A read or write of the store is in progress, which a freeze and a purge also wait for. */
    WRITING
  }

  /**
   * Reads what the part has stored outside the manifest and the open segment. Runs before each
   * {@link #recovered}, while publishers wait.
   *
   * @param tail where the recovered log ends
   * @param unreadable gets the reason after each failed attempt
   */
  default void load(long tail, Runnable loaded, Consumer<String> unreadable) {
    loaded.run();
  }

  /** The open segment has been read: at the start, after a seal, or after a failed write. */
  default void recovered() {}

  /** {@link PartitionHost#topic} may have changed. This can precede the first recovery. */
  default void topicChanged() {}

  /** Why a publish cannot be stored now, or null. Runs only if it has a dedup key or marks. */
  default String rejection(PublishMetadata publish) {
    return null;
  }

  /** A batch is stored in the open segment. No publisher or channel knows that yet. */
  default void written(MessageBatch batch) {}

  /** The publishers of that batch have their replies. Its segment may be being sealed. */
  default void acknowledged(MessageBatch batch) {}

  /** Adds events, at either end, to the write that seals the open segment and opens the next. */
  default void sealing(Deque<ManifestEvent> events) {}

  default void housekeep(long nowMillis) {}

  default void clockStepped() {}

  /** A value that stays in memory during a passivation, and is then passed to {@link #resume}. */
  default long idleState() {
    return 0;
  }

  default void resume(long idleState) {}

  /** Appends do not count, because the partition tracks them. The log may not be loaded yet. */
  Activity activity();

  /** When the partition must be running, in epoch milliseconds; Long.MAX_VALUE for never. */
  long nextWorkMillis();

  /** All logs that the part may have written, which are deleted with the partition. */
  List<String> persistenceIds();

  /** Starts no further write, because the partition is being handed off or deleted. */
  void stop();

  /** Returns all memory to the node's budgets, because the actor has stopped. */
  void release();
}
