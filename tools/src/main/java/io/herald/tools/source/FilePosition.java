package io.herald.tools.source;

import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;

/**
 * How much of a file has been stored, as recorded in the positions file.
 *
 * @param path where the file was last seen, encoded by {@link #text}
 * @param key the device and inode
 * @param id the prefix of its lines' IDs
 * @param offset the byte offset up to which everything is stored; for a compressed file, in the
 *     decompressed text
 * @param headBytes see {@link Fingerprint}
 * @param headCrc see {@link Fingerprint}
 * @param complete whether no more data is expected
 * @param born the creation time, in milliseconds since the epoch; 0 = unknown
 * @param seen when it was last seen, in milliseconds since the epoch
 * @param log the name of the file's log, as matched by a pattern and encoded by {@link #text}
 * @param size its size when last seen; 0 = unknown
 * @param tail see {@link Fingerprint}
 * @param gzipTrailer set for a complete compressed file; see {@link FileText#gzipTrailer}
 * @param joined for each container stream, the end offset of the fragments that belong to the
 *     previous file's last line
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
    long size,
    Fingerprint.Range tail,
    long gzipTrailer,
    Map<String, Long> joined) {
  private static final String URI_START = "file:";

  FilePosition {
    Objects.requireNonNull(log);
    Objects.requireNonNull(tail);
    Objects.requireNonNull(joined);
  }

  Fingerprint fingerprint() {
    return new Fingerprint(new Fingerprint.Range(headBytes, headBytes, headCrc), tail);
  }

  /**
   * Encodes a path, as a URI if it is not ASCII. Otherwise Java could not read it back in another
   * locale, such as under cron or systemd.
   */
  static String text(Path path) {
    String text = path.toString();
    for (int i = 0;
        i < text.length();
        i++) { // a plain loop, because this runs for each file every second
      if (text.charAt(i) >= 0x80) {
        return path.toUri().toString();
      }
    }
    return text;
  }

  /** Decodes the result of {@link #text}. */
  static Path path(String text) {
    return text.startsWith(URI_START) ? Path.of(URI.create(text)) : Path.of(text);
  }
}
