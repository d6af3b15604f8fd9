package io.herald.common.file;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.regex.Pattern;

/**
 * The operations that some shared folders and network file systems lack. The JDK reports that as
 * little more than "Invalid argument"; these methods add the operation, the path and a remedy.
 */
public final class FileSupport {
  /** EINVAL, ENOTSUP, ENOSYS, ENOLCK and EPERM, as Linux and macOS word them. */
  private static final Pattern UNSUPPORTED =
      Pattern.compile(
          "Invalid argument|(Operation )?[Nn]ot supported|Function not implemented"
              + "|No locks available|Operation not permitted");

  private FileSupport() {}

  /** Fsyncs a directory, so that the names of new and renamed files survive a power loss. */
  public static void syncDirectory(Path directory) throws IOException {
    try (FileChannel names = FileChannel.open(directory, StandardOpenOption.READ)) {
      names.force(true);
    } catch (IOException failure) {
      throw explained("fsync the directory", directory, failure);
    }
  }

  /** Fsyncs the content of a file. */
  public static void sync(FileChannel file, Path path) throws IOException {
    try {
      file.force(false);
    } catch (IOException failure) {
      throw explained("fsync", path, failure);
    }
  }

  /** Locks a whole file; returns null if another process holds a conflicting lock. */
  public static FileLock tryLock(FileChannel file, Path path, boolean isShared) throws IOException {
    try {
      return file.tryLock(0, Long.MAX_VALUE, isShared);
    } catch (IOException failure) {
      throw explained("lock", path, failure);
    }
  }

  /** Creates a hard link to a file. */
  public static void link(Path link, Path existing) throws IOException {
    try {
      Files.createLink(link, existing);
    } catch (IOException failure) {
      throw explained("create a hard link to", existing, failure);
    }
  }

  /** Other failures, such as a full disk, stay as they are, because callers recognize them. */
  static IOException explained(String operation, Path path, IOException failure) {
    String reason =
        failure instanceof FileSystemException named ? named.getReason() : failure.getMessage();
    if (reason == null || !UNSUPPORTED.matcher(reason).matches()) {
      return failure;
    }
    return new IOException(
        ("cannot %s %s (%s). Its file system does not seem to support that; use a local disk or a"
                + " Docker volume instead of a shared folder or a network file system")
            .formatted(operation, path, reason),
        failure);
  }
}
