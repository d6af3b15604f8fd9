package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * An empty file which records that one of a segment's log files must exist. Without the marker, a
 * missing last file would look like the end of the log, and a missing directory like a log that was
 * never written.
 *
 * <p>Markers are in the log's snapshot directory, which a purge removes first. They are not
 * fsynced: the file system stores them within seconds, and a lost marker only weakens the check.
 */
final class LogMarker {
  static final String SUFFIX = ".exists";

  private LogMarker() {}

  /** Whether a log uses markers. Only segments do, because other logs delete their old files. */
  static boolean isUsedBy(String persistenceId) {
    return persistenceId.startsWith("segment|");
  }

  /**
   * Creates the marker of a file. The file's directory entry must be durable, and its first events
   * must be committed, so that no rollback can delete it.
   */
  static void create(EventLog.Context context, String persistenceId, LogFile file)
      throws IOException {
    Path marker = path(context.data(), persistenceId, file.firstSequenceNr());
    Path directory = marker.getParent();
    if (!FileStatus.exists(marker)) {
      if (!FileStatus.exists(directory)) {
        LogDirectories.create(context.storage(), directory, persistenceId);
      }
      Files.createFile(marker);
    }
  }

  /** The first sequence number of each marked file, in ascending order. */
  static List<Long> markedFiles(EventLog.Context context, String persistenceId) throws IOException {
    if (!isUsedBy(persistenceId)) {
      return List.of();
    }
    return FileStatus.listIfExists(directory(context.data(), persistenceId)).stream()
        .map(LogMarker::firstSequenceNrOf)
        .flatMap(Optional::stream)
        .toList();
  }

  /** The first sequence number of the marked file; empty if the path is not that of a marker. */
  static Optional<Long> firstSequenceNrOf(Path marker) {
    return Optional.of(marker.getFileName().toString())
        .filter(name -> name.endsWith(SUFFIX))
        .flatMap(name -> LogFile.firstSequenceNrOf(Path.of(name.replace(SUFFIX, LogFile.SUFFIX))));
  }

  static Path path(DataDirectory data, String persistenceId, long firstSequenceNr) {
    return LogFile.sibling(
        directory(data, persistenceId).resolve(LogFile.name(firstSequenceNr)), SUFFIX);
  }

  private static Path directory(DataDirectory data, String persistenceId) {
    return data.snapshots().resolve(EscapedName.of(persistenceId));
  }
}
