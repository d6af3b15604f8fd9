package io.herald.persistence.replicated.replica;

import io.herald.persistence.partition.PartitionId;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Tracks which part of a Raft log may contain deleted messages: everything up to the last write to
 * a deleted segment. The later entries stay available to a follower that is offline. Thread-safe.
 */
final class DeletedMessages {
  private final Predicate<String> isMine;
  private final Map<String, Long> lastWrites = new HashMap<>(); // Raft index by persistence ID
  private long untrackedIndex = -1;
  private long lastIndex = -1;

  DeletedMessages(Predicate<String> isMine) {
    this.isMine = isMine;
  }

  /**
   * Starts over after a restart or a catch-up.
   *
   * @param appliedIndex the last entry that will not be reported, and so may write to any segment
   * @param storedIndex an earlier result of {@link #lastIndex}, or −1
   */
  synchronized void resume(long appliedIndex, long storedIndex) {
    lastWrites.clear();
    untrackedIndex = appliedIndex;
    lastIndex = Math.max(lastIndex, storedIndex);
  }

  /** Call this in log order for each change to the store. */
  synchronized void onChange(long index, String persistenceId, boolean isPurge) {
    if (!PartitionId.isSegment(persistenceId)) {
      return;
    }
    if (isPurge) {
      Long written = lastWrites.remove(persistenceId);
      lastIndex = Math.max(lastIndex, written == null ? untrackedIndex : written);
    } else if (lastWrites.put(persistenceId, index) == null && !isMine.test(persistenceId)) {
      onSplit(index); // a write that a split has overtaken
    }
  }

  /** Segments that have moved count as deleted, because only their new group sees a deletion. */
  synchronized void onSplit(long index) {
    lastWrites.keySet().removeIf(isMine.negate());
    lastIndex = Math.max(lastIndex, index);
  }

  /** The last entry that may contain deleted messages; −1 if there is none. */
  synchronized long lastIndex() {
    return lastIndex;
  }
}
