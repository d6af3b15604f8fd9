package io.herald.persistence.journal;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Compresses the frames of a {@link CompressedFile} with zstd. The library may be absent or unable
 * to load its native code, so only a nested class refers to it. Buffers must be direct, unless a
 * method says otherwise.
 */
final class FrameCodec {
  static final int PLAIN_BYTES_MAX = 256 * 1024;

  /** The largest compressed frame; zstd expands random data by less than 1/256. */
  static final int STORED_BYTES_MAX = PLAIN_BYTES_MAX + PLAIN_BYTES_MAX / 128;

  private static final Optional<String> FAILURE = load();

  private FrameCodec() {}

  private static Optional<String> load() {
    try {
      Library.load();
      return Optional.empty();
    } catch (LinkageError e) {
      String reason = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
      return Optional.of(
          "cannot load the zstd library ("
              + reason
              + "); without the herald script, it needs a writable directory that allows execution,"
              + " such as -DZstdTempFolder=/var/lib/herald");
    }
  }

  /** Why zstd cannot be used in this process, and what to do about it; usually empty. */
  static Optional<String> failure() {
    return FAILURE;
  }

  /** Replaces the content of the target with the source's remaining bytes, compressed. */
  static void compress(ByteBuffer source, ByteBuffer target) throws IOException {
    checkLoaded();
    Library.compress(source.duplicate(), target.clear());
    target.flip();
  }

  /** The reverse of {@link #compress}. Returns false if the source is not a valid frame. */
  static boolean decompress(ByteBuffer source, ByteBuffer target) throws IOException {
    checkLoaded();
    boolean isValid = Library.decompress(source.duplicate(), target.clear());
    target.flip();
    return isValid;
  }

  /**
   * Compresses the start of an array into another, from an offset on, and returns the size. Without
   * the library, it does nothing and returns {@code bytes}.
   */
  static int compress(byte[] source, int bytes, byte[] target, int offset) {
    return FAILURE.isPresent() ? bytes : Library.compress(source, bytes, target, offset);
  }

  /** Decompresses a frame in a heap buffer, whose original has this size. */
  static byte[] decompress(ByteBuffer source, int bytes) throws IOException {
    checkLoaded();
    return Library.decompress(source, bytes);
  }

  private static void checkLoaded() throws IOException {
    if (FAILURE.isPresent()) {
      throw new IOException(FAILURE.get());
    }
  }

  private static final class Library {
    private static final int LEVEL = 1;

    private Library() {}

    static void load() {
      var unused = Zstd.defaultCompressionLevel();
    }

    static void compress(ByteBuffer source, ByteBuffer target) {
      var unused = Zstd.compress(target, source, LEVEL);
    }

    static int compress(byte[] source, int bytes, byte[] target, int offset) {
      return (int)
          Zstd.compressByteArray(target, offset, target.length - offset, source, 0, bytes, LEVEL);
    }

    static byte[] decompress(ByteBuffer source, int bytes) throws IOException {
      var target = new byte[bytes];
      int offset = source.arrayOffset() + source.position();
      try {
        var unused =
            Zstd.decompressByteArray(target, 0, bytes, source.array(), offset, source.remaining());
        return target;
      } catch (ZstdException e) {
        throw new IOException("cannot decompress a block: " + e.getMessage(), e);
      }
    }

    static boolean decompress(ByteBuffer source, ByteBuffer target) {
      try {
        var unused = Zstd.decompress(target, source);
        return true;
      } catch (ZstdException e) {
        if (e.getErrorCode() == Zstd.errMemoryAllocation()) {
          throw e; // out of memory does not mean that the frame is invalid
        }
        return false;
      }
    }
  }
}
