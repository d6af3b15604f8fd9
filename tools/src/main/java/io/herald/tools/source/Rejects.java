package io.herald.tools.source;

import io.herald.common.file.PrivateFiles;
import io.herald.common.retry.LogLimit;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes permanently rejected lines to a file. These lines still contain the fields that steps were
 * supposed to remove or encrypt, so a new file is readable only by its owner.
 */
final class Rejects implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Rejects.class);

  private final Path file;
  private final FileChannel channel;
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private final LogLimit rejections = new LogLimit(Duration.ofSeconds(30));
  private long count; // guarded by this

  /** Opens the file. With null, rejected lines are only counted and logged. */
  Rejects(Path file) throws IOException {
    this.file = file;
    this.channel =
        file == null
            ? null
            : PrivateFiles.open(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }

  boolean areWanted() {
    return channel != null;
  }

  /** Writes a line and returns whether it was saved. {@code what} describes the line in the log. */
  synchronized boolean keep(String what, byte[] line, String reason) {
    boolean isKept = channel != null && isWritten(line);
    if (rejections.allows(System.nanoTime())) {
      String whyNot = channel == null ? "use --rejects=FILE to keep such lines" : "cannot save it";
      String saved = isKept ? "saved it to " + file : whyNot;
      String earlier = count == 0 ? "" : " (" + count + " before it)";
      LOG.warn("permanently rejected {}: {}; {}{}", what, reason, saved, earlier);
    }
    count++;
    return isKept;
  }

  private boolean isWritten(byte[] line) {
    ByteBuffer bytes = ByteBuffer.allocate(line.length + 1).put(line).put((byte) '\n').flip();
    try {
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
      return true;
    } catch (IOException e) {
      if (warnings.allows(System.nanoTime())) {
        LOG.error("{} cannot be written: {}", file, e.toString());
      }
      return false;
    }
  }

  synchronized void sync() throws IOException {
    if (channel != null) {
      channel.force(false);
    }
  }

  @Override
  public synchronized void close() throws IOException {
    if (count > 1) { // not every rejected line was logged
      LOG.warn("{} lines were rejected in total", count);
    }
    if (channel != null) {
      channel.force(false);
      channel.close();
    }
  }
}
