package io.herald.tools.source;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/** Random access to the text of a file, which is decompressed if necessary. */
@FunctionalInterface
interface FileText {
  int BUFFER_BYTES = 64 << 10;

  /** Reads {@code length} bytes at the offset {@code from}; fewer if the text ends first. */
  byte[] read(long from, int length) throws IOException;

  /** The length of the first {@code size} bytes excluding trailing NULs. */
  default long lengthWithoutNuls(long size) throws IOException {
    for (long end = size; end > 0; end -= BUFFER_BYTES) {
      long from = Math.max(0, end - BUFFER_BYTES);
      int length = Fingerprint.lengthWithoutNuls(read(from, (int) (end - from)));
      if (length > 0) {
        return from + length;
      }
    }
    return 0;
  }

  /** The start of the line that contains the character before the offset {@code end}. */
  default long lineStart(long end, byte[] lineFeed) throws IOException {
    int unit = lineFeed.length;
    for (long to = end; to > 0; to -= BUFFER_BYTES) {
      long from = Math.max(0, to - BUFFER_BYTES);
      byte[] bytes = read(from, (int) (to - from));
      for (int at = bytes.length; at >= unit; at -= unit) {
        if (Arrays.equals(bytes, at - unit, at, lineFeed, 0, unit)) {
          return from + at;
        }
      }
    }
    return 0;
  }

  /** Does not change the channel's position. */
  static FileText of(FileChannel channel) {
    return (from, length) -> {
      ByteBuffer bytes = ByteBuffer.allocate(length);
      while (bytes.hasRemaining() && channel.read(bytes, from + bytes.position()) > 0) {}
      return bytes.hasRemaining() ? Arrays.copyOf(bytes.array(), bytes.position()) : bytes.array();
    };
  }

  /**
   * Opens the file for each read. A read returns nothing if the file is unreadable, or compressed
   * and incomplete; it throws {@link NoSuchFileException} if the name now refers to another file.
   */
  static FileText of(ExistingFile file) {
    return (from, length) -> {
      byte[] bytes;
      try (InputStream in = open(file.path())) {
        in.skipNBytes(from);
        bytes = in.readNBytes(length);
      } catch (EOFException | ZipException | AccessDeniedException reportedWhenItIsFollowed) {
        bytes = new byte[0];
      }
      if (!file.isSameFile()) {
        throw new NoSuchFileException(file.path().toString());
      }
      return bytes;
    };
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

  /** The last eight bytes of a gzip file: the CRC-32 and length of its text; 0 if it has none. */
  static long gzipTrailer(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file)) {
      byte[] last = of(channel).read(Math.max(0, channel.size() - Long.BYTES), Long.BYTES);
      return last.length < Long.BYTES ? 0 : ByteBuffer.wrap(last).getLong();
    }
  }
}
