package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The batches of one log file that {@link CommitReplay} could not write, because that file was
 * missing or unreadable. They are kept in the format of a commit file until the log file is back.
 * Like a {@link LogMarker}, that file is in the log's snapshot directory, so a purge removes it.
 */
final class KeptBatches {
  private final String persistenceId;
  private final long deletedTo;
  private final Path path;
  private long nextGroup;

  private KeptBatches(String persistenceId, long deletedTo, Path path, long firstGroup) {
    this.persistenceId = persistenceId;
    this.deletedTo = deletedTo;
    this.path = path;
    this.nextGroup = firstGroup;
  }

  /**
   * Prepares to keep the batches of a log file; empty if its log was purged. A purge leaves neither
   * directory of the log, and no marker.
   *
   * @param isMissing false if the file may exist, but cannot be read
   */
  static Optional<KeptBatches> prepare(
      Storage storage, DataDirectory data, Path file, boolean isMissing) throws IOException {
    Path directory = directory(data, file.getParent());
    Path named = FileStatus.exists(directory) ? directory : file.getParent();
    Optional<String> id =
        FileStatus.exists(named) ? EscapedName.persistenceIdOf(named) : Optional.empty();
    if (id.isEmpty() || (isMissing && LogMarker.isUsedBy(id.get()) && !isMarked(data, file))) {
      return Optional.empty();
    }
    long deletedTo = isMissing ? DeletionMark.read(storage, file.getParent()) : 0;
    // Never overwrite the result of an interrupted replay, whose commit files may be gone.
    int number = 0;
    Path path;
    do {
      path = directory.resolve(prefix(file) + ++number + CommitLog.SUFFIX);
    } while (FileStatus.exists(path));
    return Optional.of(new KeptBatches(id.get(), deletedTo, path, number));
  }

  /** The files with the kept batches of a log file. */
  static List<Path> of(DataDirectory data, Path file) throws IOException {
    return in(directory(data, file.getParent())).stream()
        .filter(path -> path.getFileName().toString().startsWith(prefix(file)))
        .toList();
  }

  /** The files with kept batches in a log's snapshot directory. */
  static List<Path> in(Path directory) throws IOException {
    return FileStatus.listIfExists(directory).stream()
        .filter(path -> path.toString().endsWith(CommitLog.SUFFIX))
        .toList();
  }

  /** Whether a log file has a {@link LogMarker}. */
  static boolean isMarked(DataDirectory data, Path file) throws IOException {
    Path directory = directory(data, file.getParent());
    return FileStatus.exists(
        LogFile.sibling(directory.resolve(file.getFileName()), LogMarker.SUFFIX));
  }

  private static Path directory(DataDirectory data, Path log) {
    return data.snapshots().resolve(log.getFileName());
  }

  private static String prefix(Path file) {
    return LogFile.sibling(file, ".").getFileName().toString();
  }

  Path path() {
    return path;
  }

  /** Whether a batch's events have been deleted on purpose, which explains the missing file. */
  boolean isDeleted(CommitLog.Group.Entry batch) {
    long salt = LogFile.salt(persistenceId, batch.firstSequenceNr());
    for (int at = 0; at < batch.records().limit(); ) {
      LogRecord.Header header = LogRecord.Header.decode(batch.records(), at, salt);
      if (header == null || header.sequenceNr() > deletedTo) {
        return false;
      }
      at += header.recordBytes();
    }
    return true;
  }

  /** Creates the file with its header, and makes its name durable. */
  void create(Storage storage) throws IOException {
    Path directory = path.getParent();
    if (!FileStatus.exists(directory)) {
      LogDirectories.create(storage, directory, persistenceId);
    }
    try (Storage.File file = storage.createNew(path)) {
      file.writeFully(CommitLog.fileHeader(nextGroup), 0);
    }
    LogDirectories.syncId(storage, directory, persistenceId);
    storage.syncDirectory(directory);
    storage.syncDirectory(directory.getParent());
  }

  /** Appends a batch to the open file, without an fsync. */
  void append(Storage.File file, CommitLog.Group.Entry batch) throws IOException {
    file.writeFully(batch.toGroup(nextGroup++), file.bytes());
  }
}
