package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.journal.EmbeddedStore;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** A store as a source of points. Thread-safe and blocking. */
public interface BackupSource {
  /**
   * Fails if a point cannot be taken now.
   *
   * @throws IllegalStateException with a message for the operator
   */
  default void checkIsAvailable() {}

  /**
   * The format of this node's data directory. No node writes a format before all directories allow
   * it, so it also covers what has been read from other nodes.
   */
  DataFormat format() throws IOException;

  /**
   * Creates parts that together have all logs.
   *
   * @param topics empty for all
   */
  List<BackupPart> parts(List<String> topics) throws IOException;

  /**
   * Starts or ends a hold on retention on all nodes. A node that misses it can only make the
   * capture repeat its steps, so failures are ignored.
   */
  void hold(long id, boolean isHeld);

  /** Whether new parts may succeed after this failure, for example by using another replica. */
  default boolean isRetryable(Exception failure) {
    return false;
  }

  /** The source for an embedded store. */
  static BackupSource of(EmbeddedStore store, Optional<SegmentArchive> archive) {
    return new BackupSource() {
      @Override
      public DataFormat format() throws IOException {
        return store.dataDirectory().format();
      }

      @Override
      public List<BackupPart> parts(List<String> topics) {
        return List.of(
            new LocalBackupPart(store, archive, topics, LocalBackupPart.Replica.WHOLE_STORE));
      }

      @Override
      public void hold(long id, boolean isHeld) {
        store.backups().hold(id, isHeld);
      }
    };
  }
}
