package io.herald.tools.source;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.PrivateFiles;
import io.herald.common.retry.LogLimit;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends the lines that an input cannot deliver to a file. These lines still contain the fields
 * that steps were supposed to remove or encrypt, so a new file is readable only by its owner. The
 * file is opened for each line, so that its reader may move it away. Thread-safe.
 */
final class Rejects {
  private static final Logger LOG = LoggerFactory.getLogger(Rejects.class);

  /** A file that the user has not asked for must not fill the disk. */
  static final long DEFAULT_BYTES_MAX = 1L << 30;

  /** A line, which may be too long for the heap. */
  @FunctionalInterface
  interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  private final boolean isDefault;
  private final byte delimiter;
  private final Consumer<IOException> losses;
  private final LogLimit failures = new LogLimit(Duration.ofSeconds(30));
  private final LogLimit rejections = new LogLimit(Duration.ofSeconds(30));
  private Path file;
  private long count;
  private boolean isDirty;

  /**
   * Creates a named file at once, to report a wrong name early, and a default one when needed.
   *
   * @param named null to use {@code byDefault}
   * @param losses is told of each line that cannot be saved
   */
  Rejects(Path named, Path byDefault, byte delimiter, Consumer<IOException> losses)
      throws IOException {
    this.isDefault = named == null;
    this.file = isDefault ? byDefault : named;
    this.delimiter = delimiter;
    this.losses = losses;
    if (!isDefault) {
      open().close();
    }
  }

  /** A new name in the working directory, so that an earlier file can safely be piped in again. */
  static Path defaultFile(String input) {
    String time = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
    String unique = LineIntake.randomId().substring(0, 4);
    return Path.of("herald-%s-%s-%s.rejects".formatted(input, time, unique)).toAbsolutePath();
  }

  synchronized Path file() {
    return file;
  }

  /** Writes a line and returns whether it was saved. {@code what} describes the line in the log. */
  synchronized boolean keep(String what, Content line, String reason) {
    count++;
    try {
      append(line);
    } catch (IOException e) {
      String problem = "rejected %s: %s; cannot save it to %s: %s".formatted(what, reason, file, e);
      if (failures.allows(System.nanoTime())) {
        LOG.error("{}", problem);
      }
      losses.accept(new IOException(problem, e));
      return false;
    }
    if (rejections.allows(System.nanoTime())) {
      LOG.warn("rejected {}: {}; saved it to {} ({} so far)", what, reason, file, count);
    }
    return true;
  }

  private void append(Content line) throws IOException {
    try (FileChannel channel = open()) {
      long size = channel.size();
      if (isDefault && size >= DEFAULT_BYTES_MAX) {
        throw new IOException("it has reached 1 GiB; move it away, or use --rejects");
      }
      try {
        OutputStream out = new BufferedOutputStream(Channels.newOutputStream(channel));
        line.writeTo(out);
        out.write(delimiter);
        out.flush();
        isDirty = true;
      } catch (IOException e) {
        if (channel.size() > size) {
          channel.truncate(size); // a part of the line would look like a line
        }
        throw e;
      }
    }
  }

  private FileChannel open() throws IOException {
    try {
      return PrivateFiles.open(file, CREATE, APPEND);
    } catch (FileSystemException e) {
      if (!isDefault || count > 1) {
        throw e;
      }
      // The working directory of a service is usually read-only.
      file = PrivateFiles.temporaryDirectory().resolve(file.getFileName());
      return PrivateFiles.open(file, CREATE, APPEND);
    }
  }

  /** Makes the saved lines durable. */
  synchronized void sync() throws IOException {
    if (isDirty && FileStatus.isRegularFile(file)) {
      try (FileChannel channel = FileChannel.open(file, WRITE)) {
        channel.force(false);
      }
      FileSupport.syncDirectory(file.toRealPath().getParent());
    }
    isDirty = false;
  }

  /** Syncs, and logs the total, because not every rejected line was logged. */
  synchronized void end() throws IOException {
    if (count > 1) {
      LOG.warn("{} lines were rejected in total; see {}", count, file);
    }
    sync();
  }
}
