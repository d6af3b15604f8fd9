package io.herald.common.file;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Set;

/**
 * Creates files for messages outside a data directory, so that other users cannot read them,
 * whatever the umask. A directory with the setgid bit is shared on purpose, so what is created in
 * it is open to its group. Existing files keep their permissions.
 */
public final class PrivateFiles {
  private static final int SETGID = 02000;
  private static final int WRITABLE_BY_OTHERS = 02;

  private PrivateFiles() {}

  /** Like {@link FileChannel#open}. */
  public static FileChannel open(Path file, OpenOption... options) throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    return FileChannel.open(file, Set.of(options), permissions(directory, "rw-"));
  }

  /** Like {@link Files#createDirectories}. */
  public static Path createDirectories(Path directory) throws IOException {
    Path existing = directory.toAbsolutePath();
    while (existing.getParent() != null && !FileStatus.isDirectory(existing)) {
      existing = existing.getParent();
    }
    return Files.createDirectories(directory, permissions(existing, "rwx"));
  }

  private static FileAttribute<?>[] permissions(Path parent, String ofOwner) throws IOException {
    if (!parent.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      return new FileAttribute<?>[0];
    }
    String all = ofOwner + ((mode(parent) & SETGID) == 0 ? "---" : ofOwner) + "---";
    return new FileAttribute<?>[] {
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(all))
    };
  }

  private static int mode(Path directory) throws IOException {
    return directory.getFileSystem().supportedFileAttributeViews().contains("unix")
        ? (Integer) Files.getAttribute(directory, "unix:mode")
        : 0;
  }

  /**
   * The directory for temporary files with messages: {@code TMPDIR}, which the JVM itself ignores.
   * Otherwise it is the JVM's temporary directory unless all users share it, then {@code
   * ~/.cache/herald/tmp}, and finally the working directory.
   */
  public static Path temporaryDirectory() {
    String named = System.getenv().getOrDefault("TMPDIR", "");
    return named.isEmpty()
        ? temporaryDirectory(
            Path.of(System.getProperty("java.io.tmpdir")), Path.of(System.getProperty("user.home")))
        : Path.of(named);
  }

  static Path temporaryDirectory(Path ofJvm, Path home) {
    for (Path each : List.of(ofJvm, home.resolve(".cache/herald/tmp"))) {
      try {
        if (!each.equals(ofJvm) && FileStatus.isDirectory(home)) {
          createDirectories(each);
        }
        each.getFileSystem().provider().checkAccess(each, AccessMode.WRITE);
        if ((mode(each) & WRITABLE_BY_OTHERS) == 0) {
          return each;
        }
      } catch (IOException unusable) {
        // Containers often have no writable home directory.
      }
    }
    return Path.of("").toAbsolutePath();
  }
}
