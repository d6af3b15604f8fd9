package io.herald.common.file;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Replaces small files atomically: a power failure leaves either the old or the new content. */
public final class DurableFile {
  private DurableFile() {}

  /** Returns once the new content survives a power failure. */
  public static void replace(Path file, byte[] content) throws IOException {
    replaceWithoutDirectorySync(file, content);
    FileSupport.syncDirectory(file.toAbsolutePath().getParent());
  }

  /** For a caller that fsyncs the directory itself, or can accept the old content. */
  public static void replaceWithoutDirectorySync(Path file, byte[] content) throws IOException {
    Path temporary = temporary(file);
    try (FileChannel channel = FileChannel.open(temporary, CREATE, TRUNCATE_EXISTING, WRITE)) {
      for (ByteBuffer rest = ByteBuffer.wrap(content); rest.hasRemaining(); ) {
        channel.write(rest);
      }
      FileSupport.sync(channel, temporary);
    }
    Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Where the new content is written first. A crash can leave this file behind. */
  public static Path temporary(Path file) {
    return file.resolveSibling(file.getFileName() + ".tmp");
  }
}
