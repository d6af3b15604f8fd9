package io.herald.persistence.journal;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Compresses the frames of files, backups and payloads with zstd. The library may be absent or
 * unable to load its native code, so only a nested class refers to it. Buffers must be direct,
 * unless a method says otherwise.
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

  /** An upper bound on the size of the frame for an original of any size. */
  static int storedBytesMax(int bytes) {
    return bytes + bytes / 128 + 64;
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
   * Compresses a heap buffer into an array, from an offset on, and returns the size. Without the
   * library, it does nothing and returns the size of the source.
   */
  static int compress(ByteBuffer source, byte[] target, int offset) {
    return FAILURE.isPresent() ? source.remaining() : Library.compress(source, target, offset);
  }

  /** Decompresses a frame in a heap buffer. It must fill the array exactly, from an offset on. */
  static void decompress(ByteBuffer source, byte[] target, int offset) throws IOException {
    checkLoaded();
    Library.decompress(source, target, offset);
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

    static int compress(ByteBuffer source, byte[] target, int offset) {
      int from = source.arrayOffset() + source.position();
      int room = target.length - offset;
      return (int)
          Zstd.compressByteArray(
              target, offset, room, source.array(), from, source.remaining(), LEVEL);
    }

    static void decompress(ByteBuffer source, byte[] target, int offset) throws IOException {
      int from = source.arrayOffset() + source.position();
      int bytes = target.length - offset;
      try {
        long found =
            Zstd.decompressByteArray(
                target, offset, bytes, source.array(), from, source.remaining());
        if (found != bytes) {
          throw new IOException("a block has %d bytes instead of %d".formatted(found, bytes));
        }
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
