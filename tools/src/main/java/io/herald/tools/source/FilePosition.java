package io.herald.tools.source;

import java.net.URI;
import java.nio.file.Path;

/**
 * How far a file is stored, as recorded in the positions file. What older versions did not write is
 * 0 or null.
 *
 * @param path where it was seen last, as of {@link #text}
 * @param key the device and inode
 * @param id what the ids of its lines begin with
 * @param offset all before it is stored, in bytes; of a compressed file, those of its text
 * @param headBytes see {@link FileHead}
 * @param headCrc see {@link FileHead}
 * @param complete whether nothing more is expected of it
 * @param born when it was created, in milliseconds since 1970; 0 = unknown
 * @param seen when it was last seen, in milliseconds since 1970
 * @param log the log that it belongs to, by the name that a pattern matched, as of {@link #text}
 * @param size how large it was when it was seen last; 0 = unknown
 */
record FilePosition(
    String path,
    String key,
    String id,
    long offset,
    int headBytes,
    long headCrc,
    boolean complete,
    long born,
    long seen,
    String log,
    long size) {
  private static final String URI_START = "file:";

  /**
   * A path, or its URI if it has more than ASCII: in another locale, as programs have it that cron
   * or systemd starts, Java could not read it again.
   */
  static String text(Path path) {
    String text = path.toString();
    return text.chars().allMatch(c -> c < 0x80) ? text : path.toUri().toString();
  }

  /** Reads {@link #text}. */
  static Path path(String text) {
    return text.startsWith(URI_START) ? Path.of(URI.create(text)) : Path.of(text);
  }
}
