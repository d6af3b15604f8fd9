package io.herald.persistence.backup;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.FileSupport;
import io.herald.common.file.PrivateFiles;
import io.herald.persistence.journal.DataDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * Asks the standby that follows in a directory to let a promotion use it. The request is a lock on
 * an empty file, so it needs no space and ends with its process.
 */
final class PromotionRequest implements Closeable {
  private final Path file;
  private FileChannel channel; // null until it has been made

  PromotionRequest(Path directory) {
    this.file = directory.resolve(DataDirectory.PROMOTING);
  }

  /** Makes the request, unless the standby is just looking for it. Call it repeatedly. */
  void make() throws IOException {
    if (channel == null) {
      FileChannel opened = PrivateFiles.open(file, CREATE, WRITE);
      if (locks(opened)) {
        channel = opened;
      } else {
        opened.close();
      }
    }
  }

  /** Whether another process has made it. */
  boolean isPending() throws IOException {
    try (FileChannel probe = FileChannel.open(file, WRITE)) {
      return !locks(probe);
    } catch (NoSuchFileException none) {
      return false;
    }
  }

  private boolean locks(FileChannel opened) throws IOException {
    try {
      return FileSupport.tryLock(opened, file, false) != null;
    } catch (OverlappingFileLockException byThisProcess) {
      return false;
    }
  }

  @Override
  public void close() throws IOException {
    if (channel != null) {
      try {
        Files.deleteIfExists(file);
      } finally {
        channel.close();
      }
    }
  }
}
