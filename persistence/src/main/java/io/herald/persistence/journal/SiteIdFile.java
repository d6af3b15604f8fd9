package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file {@code DIR/site-id}, which contains a random ID for an independent node. Pipes, which
 * copy messages between sites, use the ID to avoid copying a message back to its origin.
 */
public final class SiteIdFile {
  static final String FILE = "site-id";

  private static final Logger LOG = LoggerFactory.getLogger(SiteIdFile.class);

  private SiteIdFile() {}

  /**
   * Reads or creates the site ID of a locked data directory. Each restore changes the ID, so that
   * pipes can copy the messages that the backup lacks back from other sites. A node with a full
   * disk must still start, so if the file cannot be created, this returns an ID that lasts until
   * the next start.
   *
   * @throws UncheckedIOException if the file cannot be read, because a backup would take another ID
   *     for another site
   */
  public static String of(Path dataDirectory) {
    Path file = dataDirectory.resolve(FILE);
    try {
      String name =
          FileStatus.exists(file) ? new String(FileFormat.read(file), ISO_8859_1) : create(file);
      return name + "/" + RestoreMark.millis(dataDirectory);
    } catch (IOException failure) {
      throw new UncheckedIOException("cannot read " + file, failure);
    }
  }

  private static String create(Path file) {
    String name = RandomName.of("");
    try {
      DurableFile.replace(file, name.getBytes(ISO_8859_1));
    } catch (IOException failure) {
      LOG.warn(
          "Cannot use {} ({}). This node has a temporary site ID, so after its next start, pipes"
              + " may copy messages back to it once",
          file,
          FileErrors.describe(failure));
    }
    return name;
  }
}
