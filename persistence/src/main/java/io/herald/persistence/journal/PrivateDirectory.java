package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Directories that contain messages, which other users on the machine must not read. Permissions
 * are set on the directory, so its files are protected at no extra cost, whichever code creates
 * them.
 */
public final class PrivateDirectory {
  private static final Logger LOG = LoggerFactory.getLogger(PrivateDirectory.class);
  private static final Set<PosixFilePermission> OWNER =
      PosixFilePermissions.fromString("rwx------");

  private PrivateDirectory() {}

  /**
   * Creates a directory that only this user can access. An existing directory is restricted only if
   * all users can enter it, because group permissions are assumed to be intentional.
   */
  public static void create(Path directory) throws IOException {
    if (!FileStatus.isDirectory(directory)) {
      if (directory.getParent() != null) {
        Files.createDirectories(directory.getParent());
      }
      Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(OWNER));
    } else if (Files.getPosixFilePermissions(directory)
        .contains(PosixFilePermission.OTHERS_EXECUTE)) {
      try {
        Files.setPosixFilePermissions(directory, OWNER);
      } catch (IOException notOurs) {
        LOG.warn(
            "{} is readable by all users on this machine, and its permissions could not be changed",
            directory);
      }
    }
  }

  /** Deletes a file or a directory tree. Does nothing if it does not exist. */
  public static void delete(Path root) throws IOException {
    new Storage.Disk().deleteTree(root);
  }
}
