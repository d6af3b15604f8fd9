package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Optional;

/**
 * The file {@code DIR/restored}, whose modification time is the time at which the store was
 * restored from a backup or a replica. Herald's commands create it. The operator must create it
 * after restoring a disk snapshot, which {@link CopyCheck} cannot distinguish from a restart. The
 * file stays after a start; each partition records that it has handled the restore.
 *
 * <p>The file contains the ID of the backup point for as long as the store has exactly that point's
 * data, and is empty otherwise. Directories with the same point can bootstrap a cluster together. A
 * standalone store empties the file before it changes anything. A replicated node moves the point
 * and the time into its identity and removes the file, because all nodes must use the same time.
 */
public final class RestoreMark {
  public static final String FILE = "restored";

  private static final int POINT_CHARS_MAX = 100;

  private RestoreMark() {}

  /** Durably records that a store has just been restored, but not from a backup point. */
  public static void write(Path dataDirectory) throws IOException {
    replace(dataDirectory, "");
  }

  /**
   * Durably records that a store has just been restored from a backup point. The store must be
   * durable and closed.
   *
   * @param point 1 to 100 printable ASCII characters. Points with different data must have
   *     different IDs, even if they are from different sites
   */
  public static void write(Path dataDirectory, String point) throws IOException {
    if (!isPoint(point)) {
      throw new IllegalArgumentException("not the ID of a backup point: " + point);
    }
    replace(dataDirectory, point + "\n");
  }

  private static void replace(Path dataDirectory, String content) throws IOException {
    DurableFile.replace(dataDirectory.resolve(FILE), content.getBytes(US_ASCII));
  }

  /** The backup point whose data the store has; empty if unknown, or once a node has used it. */
  public static Optional<String> point(Path dataDirectory) throws IOException {
    Path file = dataDirectory.resolve(FILE);
    if (!hasContent(file)) { // the operator's empty file need not be readable
      return Optional.empty();
    }
    try (InputStream in = Files.newInputStream(file)) {
      byte[] start = in.readNBytes(FileFormat.LINE_BYTES_MAX + POINT_CHARS_MAX + 2);
      String line = new String(FileFormat.content(file, start), US_ASCII);
      return Optional.of(line.replaceFirst("\n\\z", "")).filter(RestoreMark::isPoint);
    }
  }

  private static boolean isPoint(String text) {
    return !text.isBlank() && text.length() <= POINT_CHARS_MAX && text.matches("[ -~]+");
  }

  private static boolean hasContent(Path file) throws IOException {
    return FileStatus.of(file).filter(found -> found.size() > 0).isPresent();
  }

  /** Durably removes the point, but keeps the time. Works on a full disk. */
  static void forgetPoint(Path dataDirectory) throws IOException {
    Path file = dataDirectory.resolve(FILE);
    if (hasContent(file)) {
      FileTime restored = Files.getLastModifiedTime(file);
      Files.write(file, new byte[0]);
      Files.setLastModifiedTime(file, restored);
    }
    try (FileChannel emptied = FileChannel.open(file)) {
      emptied.force(true); // even if it was empty: a process may have died before its fsync
    } catch (NoSuchFileException | AccessDeniedException notFromAPoint) {
      return;
    }
  }

  /** Durably removes the file, after making durable what replaces it in the same directory. */
  public static void remove(Path dataDirectory) throws IOException {
    FileSupport.syncDirectory(dataDirectory);
    Files.deleteIfExists(dataDirectory.resolve(FILE));
    FileSupport.syncDirectory(dataDirectory);
  }

  /**
   * The time of the last restore, in milliseconds since 1970; 0 if there was none.
   *
   * @throws UncheckedIOException if the file cannot be used
   */
  public static long millis(Path dataDirectory) {
    Path file = dataDirectory.resolve(FILE);
    try {
      long marked = Files.getLastModifiedTime(file).toMillis();
      long now = NodeClock.millis();
      if (NodeClock.isFuture(marked, now)) { // a future time would make new topics seem restored
        Files.setLastModifiedTime(file, FileTime.fromMillis(now));
        return now;
      }
      return marked;
    } catch (NoSuchFileException none) {
      return 0;
    } catch (IOException failure) {
      throw new UncheckedIOException(
          "cannot use " + file + ": " + FileErrors.describe(failure), failure);
    }
  }
}
