package io.herald.tools.source;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.zip.CRC32;
import java.util.zip.GZIPInputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The beginning of a file, by which its copies and compressed copies are recognized, and other
 * files that got its inode are not.
 *
 * @param bytes how many bytes it has, up to {@link #BYTES_MAX}
 * @param crc their CRC-32
 */
record FileHead(int bytes, long crc) {
  static final int BYTES_MAX = 1024;
  static final FileHead NONE = new FileHead(0, 0);

  private static final Logger LOG = LoggerFactory.getLogger(FileHead.class);
  private static final int BUFFER_BYTES = 64 << 10;

  static FileHead of(byte[] first) {
    return of(first, first.length);
  }

  private static FileHead of(byte[] first, int length) {
    CRC32 crc = new CRC32();
    crc.update(first, 0, length);
    return new FileHead(length, crc.getValue());
  }

  /** Whether a text begins with this head. */
  boolean isOf(byte[] first) {
    return first.length >= bytes && equals(of(first, bytes));
  }

  boolean isWhole() {
    return bytes == BYTES_MAX;
  }

  /**
   * What a file begins with, unpacked if necessary; nothing if it cannot be read, or is not
   * complete yet.
   *
   * @throws NoSuchFileException if another file has its name by now
   */
  static byte[] first(Present file) throws IOException {
    byte[] first = new byte[0];
    try (InputStream in = open(file.path())) {
      first = in.readNBytes(BYTES_MAX);
    } catch (IOException e) {
      LOG.debug("cannot read the beginning of {}", file.path(), e);
    }
    if (!file.isSameFile()) {
      throw new NoSuchFileException(file.path().toString());
    }
    return first;
  }

  /** Opens a file, decompressing it if necessary. */
  static InputStream open(Path file) throws IOException {
    InputStream in = Files.newInputStream(file);
    if (!isCompressed(file)) {
      return in;
    }
    try {
      return new BufferedInputStream(new GZIPInputStream(in, BUFFER_BYTES), BUFFER_BYTES);
    } catch (IOException e) {
      in.close();
      throw e;
    }
  }

  static boolean isCompressed(Path file) {
    return RotatedName.isCompressed(file.toString());
  }
}
