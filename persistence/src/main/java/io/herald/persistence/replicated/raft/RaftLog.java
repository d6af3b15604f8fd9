package io.herald.persistence.replicated.raft;

import java.io.IOException;
import java.util.Optional;
import java.util.stream.LongStream;

/**
 * The log of a running replica. Thread-safe. The methods that declare an IOException may block
 * while the disk is stalled. Except for those that use only files, they fail unless the replica is
 * running.
 */
public interface RaftLog {
  /** The index of the first entry that has not been purged; −1 if the log is empty. */
  long firstIndex() throws IOException;

  /** The index that the next entry will get. */
  long nextIndex() throws IOException;

  /** The last entry, committed or not. Empty if the log is empty, as it is after a catch-up. */
  Optional<LogPosition> last() throws IOException;

  /** Whether the entries from this index on can be read, as far as one request would send them. */
  boolean isReadable(long fromIndex) throws IOException;

  /**
   * Deletes the closed segments that end at or before an index, which must be durable in the store.
   * The files are deleted in the background. Ignores an index that is not above that of an earlier
   * call.
   */
  void purge(long index) throws IOException;

  /** The last index of each closed segment that has entries up to an index, in order. */
  LongStream segmentEnds(long index) throws IOException;

  /** The heap that this log may use until the replica restarts. */
  LogShare share();

  /** The size of the newest two segment files, whose entries are in the heap. */
  long cachedBytes() throws IOException;

  /**
   * Deletes the files that have only entries below an index, oldest first. Raft must not have read
   * these entries yet, or must have purged them.
   */
  void deleteBefore(long index) throws IOException;

  /**
   * The index of the last entry of the last successful fsync, even after the replica has failed.
   */
  long syncedIndex();

  /**
   * The last entry that this replica has ever applied, even before a restart. It may be older after
   * a power failure.
   */
  LogPosition everApplied();

  /** The last entry that must be purged because it has deleted messages; −1 if there is none. */
  long eraseIndex();

  /** Durably raises {@link #eraseIndex}. Calls must not overlap. */
  void mustErase(long index) throws IOException;

  /** Whether {@link RaftLogFiles#suspectTail} was called, and {@link #trustTail} not since. */
  boolean hasSuspectTail();

  /** Records that the log has all entries that this replica has ever acknowledged, if committed. */
  void trustTail();
}
