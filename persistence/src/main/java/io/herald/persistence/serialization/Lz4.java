package io.herald.persistence.serialization;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Optional;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;

/**
 * Compresses the payloads that nodes send to each other (docs/design/replication.md). A payload of
 * 512 bytes to 64 MiB that shrinks by at least an eighth is sent in the following format. Any other
 * payload is sent unchanged. Thread-safe.
 *
 * <pre>
 *  0  0xFF     1
 *  1  length   4  of the payload, big-endian
 *  5  one LZ4 block
 * </pre>
 *
 * <p>No payload may start with 0xFF. CBOR, Protocol Buffers and big-endian lengths never do.
 * Buffers may have any byte order, and their positions do not change.
 */
public final class Lz4 {
  private static final byte MARKER = (byte) 0xFF;
  private static final int HEADER_BYTES = 1 + Integer.BYTES;
  private static final int BYTES_MIN = 512;
  private static final int BYTES_MAX = 64 << 20;

  /** LZ4 cannot compress better than this. */
  private static final int RATIO_MAX = 255;

  private Lz4() {}

  public static boolean isCandidate(int bytes) {
    return bytes >= BYTES_MIN && bytes <= BYTES_MAX;
  }

  /** The compressed form of the remaining bytes; empty if they should be sent as they are. */
  @SuppressWarnings("ByteBufferBackingArray") // the buffer is allocated here, on the heap
  public static Optional<byte[]> compress(ByteBuffer payload) {
    int bytes = payload.remaining();
    if (!isCandidate(bytes)) {
      return Optional.empty();
    }
    ByteBuffer compressed = Library.compress(payload);
    return compressed.limit() > bytes - bytes / 8
        ? Optional.empty()
        : Optional.of(
            Arrays.copyOf(compressed.put(MARKER).putInt(bytes).array(), compressed.limit()));
  }

  public static boolean isCompressed(ByteBuffer received) {
    return received.remaining() >= HEADER_BYTES && received.get(received.position()) == MARKER;
  }

  /** The size of what {@link #decompress} would return; 0 if that size is implausible. */
  public static int payloadBytes(ByteBuffer received) {
    if (!isCompressed(received)) {
      return received.remaining();
    }
    int bytes = received.slice().order(ByteOrder.BIG_ENDIAN).getInt(1);
    return isCandidate(bytes) && bytes / RATIO_MAX <= received.remaining() ? bytes : 0;
  }

  /**
   * Decompresses the remaining bytes. Returns the buffer itself if they are not compressed, and
   * otherwise a buffer that wraps an entire new array.
   *
   * @throws IllegalArgumentException if they are compressed, but malformed
   */
  public static ByteBuffer decompress(ByteBuffer received) {
    if (!isCompressed(received)) {
      return received;
    }
    var payload = new byte[payloadBytes(received)];
    var block = new byte[received.remaining() - HEADER_BYTES]; // JNI cannot use a read-only buffer
    received.get(received.position() + HEADER_BYTES, block);
    if (payload.length == 0 || !Library.decompress(block, payload)) {
      throw new IllegalArgumentException("malformed LZ4 data");
    }
    return ByteBuffer.wrap(payload);
  }

  /** A separate class, so that a node without peers never loads the LZ4 library. */
  private static final class Library {
    /** Uses the native library if it loads, and pure Java otherwise. Both check array bounds. */
    private static final LZ4Factory FACTORY = LZ4Factory.fastestInstance();

    private Library() {}

    /** Returns a buffer with space for the header, followed by the compressed block. */
    static ByteBuffer compress(ByteBuffer payload) {
      int bytes = payload.remaining();
      int blockMax = FACTORY.fastCompressor().maxCompressedLength(bytes);
      var out = ByteBuffer.allocate(HEADER_BYTES + blockMax);
      int block =
          FACTORY
              .fastCompressor()
              .compress(payload, payload.position(), bytes, out, HEADER_BYTES, blockMax);
      return out.limit(HEADER_BYTES + block);
    }

    /** Returns whether the block is valid and fills the payload exactly. */
    static boolean decompress(byte[] block, byte[] payload) {
      try {
        return FACTORY.safeDecompressor().decompress(block, payload) == payload.length;
      } catch (LZ4Exception | IndexOutOfBoundsException malformed) {
        return false;
      }
    }
  }
}
