package io.herald.persistence.replicated.raft;

import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.persistence.journal.PrivateDirectory;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Operations on a replica's directory that do not depend on the format of its files. */
public final class GroupDirectory {
  private GroupDirectory() {}

  /** The directory for the files of a damaged replica. Raft does not start groups from it. */
  public static Path quarantine(Path group) {
    return group.resolveSibling(group.getFileName() + ".damaged");
  }

  /**
   * Reads one of a group's files.
   *
   * @throws DamagedException if the file can be opened, but two attempts to read it fail
   */
  public static byte[] readAll(Path file) throws IOException {
    for (boolean isRetry = false; ; isRetry = true) {
      try {
        return Files.readAllBytes(file);
      } catch (FileSystemException cannotOpen) {
        throw cannotOpen;
      } catch (IOException badSector) {
        if (isRetry) {
          throw new DamagedException(file + " cannot be read (" + badSector.getMessage() + ")");
        }
      }
    }
  }

  /** Deletes a directory tree atomically, because Raft cannot start from a partly deleted one. */
  public static void deleteAll(Path directory) throws IOException {
    Path gone = directory.resolveSibling(directory.getFileName() + ".gone");
    deleteRenamed(gone); // left over from an earlier run
    if (FileStatus.exists(directory)) {
      deleteRenamed(Files.move(directory, gone, StandardCopyOption.ATOMIC_MOVE));
    }
  }

  /** Without the fsync, a power failure could undo the rename, but not the deletions. */
  private static void deleteRenamed(Path gone) throws IOException {
    if (FileStatus.exists(gone)) {
      FileSupport.syncDirectory(gone.getParent());
      PrivateDirectory.delete(gone);
    }
  }
}
