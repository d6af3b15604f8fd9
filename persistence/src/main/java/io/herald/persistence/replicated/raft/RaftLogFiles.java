package io.herald.persistence.replicated.raft;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Reads and repairs the files of replicas that are not running. Each method takes a replica's
 * directory, which need not exist, and throws {@link DamagedException} if fsynced data is missing.
 */
public interface RaftLogFiles {
  /** Whether the directory exists, but the replica has stored neither members nor entries. */
  boolean hasNeverStarted(Path group) throws IOException;

  boolean hasNoEntries(Path group) throws IOException;

  /** The configuration that is stored outside the log; empty if there is none. */
  Optional<StoredEntry> configuration(Path group) throws IOException;

  /**
   * Checks the whole log, and completes purges and truncations that a crash has interrupted. See
   * {@link #checkTail} for the entries that are not known to have been fsynced.
   *
   * @param durable the index of the last entry that is durable in the store
   * @param isFromCatchUp whether the replica reached {@code durable} by copying data from another
   *     replica. In that case, its log may end before that index
   * @param entries receives each readable entry whose index is above {@code after}
   * @return the index of the last entry; −1 if there has never been one
   */
  long read(
      Path group, long durable, boolean isFromCatchUp, long after, Consumer<StoredEntry> entries)
      throws IOException;

  /**
   * Fails unless the bytes after the last readable entry are clearly an interrupted write. Anything
   * else may be what is left of entries that were acknowledged.
   */
  void checkTail(Path group) throws IOException;

  /** Durably records that {@link #checkTail} has failed. Do this before the tail is discarded. */
  void suspectTail(Path group) throws IOException;

  /** Cuts the log at its first unreadable entry. */
  void discardTail(Path group) throws IOException;

  /** Repairs an unreadable vote or an empty configuration. Do this before each start. */
  void repairMetadata(Path group) throws IOException;

  /**
   * Discards what a replica wrote after its last successful fsync, before it restarts after an
   * error. Fails quickly if the disk still cannot write.
   *
   * @param syncedIndex see {@link RaftLog#syncedIndex}
   */
  void prepareRestart(Path group, long syncedIndex) throws IOException;
}
