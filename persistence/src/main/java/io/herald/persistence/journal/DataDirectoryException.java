package io.herald.persistence.journal;

import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import java.nio.file.Path;
import java.util.List;

/**
 * Thrown when the data directory is in use by another process, is not Herald's, is incomplete, or
 * has a different format. The message is one line that tells the operator what to do.
 */
public final class DataDirectoryException extends IllegalStateException {
  private static final long serialVersionUID = 1L;

  private boolean isLocked;

  private DataDirectoryException(String message) {
    super(message);
  }

  static DataDirectoryException locked(Path directory, String owner) {
    var failure =
        new DataDirectoryException(
            "data directory " + directory + " is used by another process (pid " + owner + ")");
    failure.isLocked = true;
    return failure;
  }

  /** Whether another process is using the directory. */
  public boolean isLocked() {
    return isLocked;
  }

  static DataDirectoryException partlyRestored(Path directory) {
    return new DataDirectoryException(
        "data directory "
            + directory
            + " is incomplete: herald restore was interrupted. Run it again, with --promote if"
            + " this is a standby that takes over");
  }

  static DataDirectoryException compressed(Path directory, String reason) {
    return new DataDirectoryException(
        "data directory " + directory + " has compressed segments, but this process " + reason);
  }

  static DataDirectoryException foreign(Path directory, List<String> names) {
    return new DataDirectoryException(
        ("data directory %s has no valid format file,"
                + " but contains files that Herald would overwrite or delete: %s."
                + " Nothing has been changed. Choose another --data-path, such as a new subdirectory."
                + " If these are Herald's files, put the format file back")
            .formatted(directory, String.join(", ", names)));
  }

  static DataDirectoryException linked(Path link) {
    return new DataDirectoryException(
        link
            + " is a symbolic link, through which Herald could overwrite or delete files outside"
            + " its data directory. Move the files back, or choose another --data-path");
  }

  static DataDirectoryException of(LaterFormatException later) {
    var failure = new DataDirectoryException(later.getMessage());
    failure.initCause(later);
    return failure;
  }

  static DataDirectoryException ofAnotherFormat(Path directory, int found) {
    return new DataDirectoryException(
        ("data directory %s has format %d, but this release reads formats %d to %d:"
                + " start with an empty --data-path, or with the release that wrote it")
            .formatted(
                directory, found, DataDirectory.UNCOMPRESSED_FORMAT, DataFormat.NEWEST.number()));
  }
}
