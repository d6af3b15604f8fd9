package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recognizes a data directory whose files have been copied, by a file's ctime, which no program can
 * set. Inode numbers would miss a copy that is put back, because it often gets the same ones.
 *
 * <pre>
 * DIR/copy-stamp   the time of the last start, and the time at which a copy was last recognized
 * DIR/copy-check   the same line, and the ctime of that file
 * </pre>
 *
 * <p>The stamp changes at each start, or rsync would skip it. The check repeats its line, so that a
 * crash between the two writes does not look like a copy.
 */
public final class CopyCheck {
  static final String STAMP = "copy-stamp";
  static final String CHECK = "copy-check";

  private static final Logger LOG = LoggerFactory.getLogger(CopyCheck.class);

  private CopyCheck() {}

  /**
   * Checks a locked data directory, and stamps it for the next start.
   *
   * @return when it was last found to be a copy, in milliseconds since 1970; 0 if it never was
   * @throws UncheckedIOException if the files cannot be read
   */
  public static long run(Path directory) {
    long now = NodeClock.millis();
    long copied = 0;
    try {
      String line = read(directory.resolve(STAMP));
      if (line.matches("\\d{1,18} \\d{1,18}\n")) {
        copied = Long.parseLong(line.substring(line.indexOf(' ') + 1).strip());
        copied = NodeClock.isFuture(copied, now) ? now : copied; // or new topics seem restored
        String check = read(directory.resolve(CHECK));
        if (check.startsWith(line) && !check.equals(line + ctime(directory))) {
          copied = now;
          LOG.warn(
              "The data directory {} has been copied or put back, or the permissions of its files"
                  + " have changed. Offsets skip ahead, so that no message ID is used twice",
              directory);
        }
      }
    } catch (IOException failure) {
      throw new UncheckedIOException(
          "cannot check whether " + directory + " is a copy: " + FileErrors.describe(failure),
          failure);
    }
    stamp(directory, now + " " + copied + "\n");
    return copied;
  }

  /** A node with a full disk must start. If it is a copy, the next start finds that again. */
  private static void stamp(Path directory, String line) {
    try {
      DurableFile.replace(directory.resolve(STAMP), line.getBytes(ISO_8859_1));
      DurableFile.replace(directory.resolve(CHECK), (line + ctime(directory)).getBytes(ISO_8859_1));
    } catch (IOException failure) {
      LOG.info("Cannot stamp {}: {}", directory, FileErrors.describe(failure));
    }
  }

  private static String ctime(Path directory) throws IOException {
    return Files.getAttribute(directory.resolve(STAMP), "unix:ctime") + "\n";
  }

  private static String read(Path file) throws IOException {
    return FileStatus.exists(file) ? new String(FileFormat.read(file), ISO_8859_1) : "";
  }
}
