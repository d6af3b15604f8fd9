package io.herald.persistence.journal;

import io.herald.protocol.file.FileStatus;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Tells a log whose files are missing from one that was never written, also after a crash. The
 * marker is the log's snapshot directory, which may be empty, and which a purge removes first.
 */
final class LogMarker {
  private LogMarker() {}

  /** Not fsynced: the file system stores it within seconds. */
  static void create(EventLog.Context context, String persistenceId) throws IOException {
    if (!exists(context, persistenceId)) {
      LogDirectories.create(context.storage(), path(context, persistenceId), persistenceId);
    }
  }

  static boolean exists(EventLog.Context context, String persistenceId) throws IOException {
    return FileStatus.exists(path(context, persistenceId));
  }

  private static Path path(EventLog.Context context, String persistenceId) {
    return context.data().snapshots().resolve(EscapedName.of(persistenceId));
  }
}
