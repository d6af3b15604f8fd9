package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeClock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;

/**
 * The file {@code DIR/restored}, whose modification time is the time at which the store was
 * restored from a backup or a replica. Herald's commands create it. After restoring by any other
 * means, the operator must create it, because a node cannot distinguish a restore from a restart.
 * The file is never removed; instead, each partition records that it has handled the restore.
 */
public final class RestoreMark {
  public static final String FILE = "restored";

  private RestoreMark() {}

  /** Durably records that a store has just been restored. */
  public static void write(Path dataDirectory) throws IOException {
    PrivateDirectory.replace(dataDirectory.resolve(FILE), new byte[0]);
    PrivateDirectory.sync(dataDirectory);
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
