package io.herald.tools.source;

import java.net.URI;
import java.nio.file.Path;
import java.util.Map;

/**
 * How far a file is stored, as recorded in the positions file. What older versions did not write is
 * 0 or null.
 *
 * @param path where it was seen last, as of {@link #text}
 * @param key the device and inode
 * @param id what the ids of its lines begin with
 * @param offset all before it is stored, in bytes; of a compressed file, those of its text
 * @param headBytes see {@link Fingerprint}
 * @param headCrc see {@link Fingerprint}
 * @param complete whether nothing more is expected of it
 * @param born when it was created, in milliseconds since 1970; 0 = unknown
 * @param seen when it was last seen, in milliseconds since 1970
 * @param log the log that it belongs to, by the name that a pattern matched, as of {@link #text}
 * @param size how large it was when it was seen last; 0 = unknown
 * @param tail see {@link Fingerprint}
 * @param gzipTrailer of a compressed file that is complete; see {@link FileText#gzipTrailer}
 * @param joined by stream of a container, the offset up to which its lines belong to the last line
 *     of the previous file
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

  Fingerprint fingerprint() {
    return new Fingerprint(
        new Fingerprint.Range(headBytes, headBytes, headCrc),
        tail == null ? Fingerprint.Range.NONE : tail);
  }

  /**
   * A path, or its URI if it has more than ASCII: in another locale, as programs have it that cron
   * or systemd starts, Java could not read it again.
   */
  static String text(Path path) {
    String text = path.toString();
    for (int i = 0; i < text.length(); i++) { // no stream: it runs for each file every second
      if (text.charAt(i) >= 0x80) {
        return path.toUri().toString();
      }
    }
    return text;
  }

  /** Reads {@link #text}. */
  static Path path(String text) {
    return text.startsWith(URI_START) ? Path.of(URI.create(text)) : Path.of(text);
  }
}
