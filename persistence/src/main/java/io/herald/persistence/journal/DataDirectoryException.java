package io.herald.persistence.journal;

import java.nio.file.Path;

/**
 * Thrown when the data directory is in use by another process, is incomplete, or has a different
 * format. The message is one line that tells the operator what to do.
 */
public final class DataDirectoryException extends IllegalStateException {
  private static final long serialVersionUID = 1L;

  private DataDirectoryException(String message) {
    super(message);
  }

  static DataDirectoryException locked(Path directory, String owner) {
    return new DataDirectoryException(
        "data directory " + directory + " is used by another process (pid " + owner + ")");
  }

  static DataDirectoryException partlyRestored(Path directory) {
    return new DataDirectoryException(
        "data directory "
            + directory
            + " is incomplete: herald restore was interrupted. Run it again");
  }

  static DataDirectoryException compressed(Path directory, String reason) {
    return new DataDirectoryException(
        "data directory " + directory + " has compressed segments, but this process " + reason);
  }

  /**
   * The directory was written by another release.
   *
   * @param found a description of its format
   */
  static DataDirectoryException ofAnotherFormat(Path directory, String found) {
    return new DataDirectoryException(
        ("data directory %s has %s, but this release reads formats %d and %d: start with an empty"
                + " --data-path, or with the release that wrote it")
            .formatted(directory, found, DataDirectory.UNCOMPRESSED_FORMAT, DataDirectory.FORMAT));
  }
}
