package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.PrivateFiles;
import io.herald.common.retry.LogLimit;
import io.herald.tools.pipe.Step.Concealment;
import io.herald.tools.pipe.Step.RejectedException;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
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
 * Appends the lines that an input cannot deliver to a file. Only a file that the user has named
 * gets what the steps remove or encrypt. A new file is readable only by its owner. The file is
 * opened for each line, so that its reader may move it away. Thread-safe.
 */
final class Rejects {
  private static final Logger LOG = LoggerFactory.getLogger(Rejects.class);

  /** A file that the user has not asked for must not fill the disk. */
  static final long DEFAULT_BYTES_MAX = 1L << 30;

  /** How much of a line is read into the heap to be concealed. */
  private static final int CONCEALED_BYTES_MAX = 8 << 20;

  /** A line, which may be too long for the heap. */
  @FunctionalInterface
  interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  private final boolean isDefault;
  private final byte delimiter;
  private final Concealment concealment;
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
  Rejects(Path named, Path byDefault, byte end, Concealment steps, Consumer<IOException> losses)
      throws IOException {
    this.isDefault = named == null;
    this.file = isDefault ? byDefault : named;
    this.delimiter = end;
    this.concealment = isDefault ? steps : Concealment.NONE;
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
      append(concealment.equals(Concealment.NONE) ? line : out -> out.write(concealed(line)));
    } catch (IOException e) {
      String problem = "rejected %s: %s; cannot save it to %s: %s".formatted(what, reason, file, e);
      if (failures.allows(System.nanoTime())) {
        LOG.error("{}", problem);
      }
      losses.accept(new IOException(problem, e));
      return false;
    }
    if (rejections.allows(System.nanoTime())) {
      String how = concealment.equals(Concealment.NONE) ? "" : " without what the steps hide";
      LOG.warn("rejected {}: {}; saved it to {}{} ({} so far)", what, reason, file, how, count);
    }
    return true;
  }

  private byte[] concealed(Content line) throws IOException {
    var head =
        new ByteArrayOutputStream() {
          @Override
          public synchronized void write(byte[] bytes, int from, int length) {
            super.write(bytes, from, Math.min(length, CONCEALED_BYTES_MAX - count));
          }
        };
    line.writeTo(head);
    if (head.size() == CONCEALED_BYTES_MAX) {
      Concealment.CUT.chars().forEach(head::write);
    }
    try {
      return concealment.apply(head.toByteArray());
    } catch (IOException | RejectedException | RuntimeException | StackOverflowError unreadable) {
      return Concealment.CUT.getBytes(UTF_8);
    }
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
