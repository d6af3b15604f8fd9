package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;

/**
 * The payload of a record that a leader has compressed for all replicas; since data format 9. The
 * record's manifest ends with {@link #SUFFIX}. The store copies and checks such a record like any
 * other, and only its serializer decompresses it.
 *
 * <pre>
 *  0  head   12  the start of the original, where a {@link LogChecksum} finds a batch's offsets
 * 12  size    4  of the whole original
 * 16  the rest of the original, as one zstd frame
 * </pre>
 */
public final class CompressedPayload {
  public static final String SUFFIX = "+zstd";

  /** No larger payload is compressed, so no stored size can make a reader allocate more. */
  static final int ORIGINAL_BYTES_MAX = 8 << 20;

  private static final byte[] SUFFIX_BYTES = SUFFIX.getBytes(US_ASCII);
  private static final int HEAD_BYTES = LogChecksum.HEAD_BYTES;
  private static final int FRAME_AT = HEAD_BYTES + Integer.BYTES;
  private static final int SAMPLE_BYTES = 4096;

  /** Above this ratio, the saved bytes do not make up for the time that a publisher waits. */
  private static final double RATIO_MAX = 0.8;

  private CompressedPayload() {}

  /** The manifest of a record after its compression. */
  static byte[] manifest(byte[] original) {
    return ByteBuffer.allocate(original.length + SUFFIX_BYTES.length)
        .put(original)
        .put(SUFFIX_BYTES)
        .array();
  }

  /** Compresses the remaining bytes of a heap buffer; empty if that is not worth it. */
  static Optional<ByteBuffer> compress(ByteBuffer original) {
    int bytes = original.remaining();
    if (bytes <= FRAME_AT || bytes > ORIGINAL_BYTES_MAX) {
      return Optional.empty();
    }
    int start = original.position();
    if (bytes > 2 * SAMPLE_BYTES // random bodies then cost only the sample
        && frame(original.slice(start + bytes / 2, SAMPLE_BYTES)).isEmpty()) {
      return Optional.empty();
    }
    return frame(original.slice(start + HEAD_BYTES, bytes - HEAD_BYTES))
        .map(stored -> stored.put(0, original, start, HEAD_BYTES).putInt(HEAD_BYTES, bytes));
  }

  /** A buffer that has the compressed source from {@link #FRAME_AT} on, if it is small enough. */
  private static Optional<ByteBuffer> frame(ByteBuffer source) {
    var stored = new byte[FRAME_AT + FrameCodec.storedBytesMax(source.remaining())];
    int bytes = FRAME_AT + FrameCodec.compress(source, stored, FRAME_AT);
    return bytes > RATIO_MAX * source.remaining()
        ? Optional.empty()
        : Optional.of(ByteBuffer.wrap(stored, 0, bytes));
  }

  /**
   * The original of a compressed payload in a slice of an array.
   *
   * @throws IOException if the payload is malformed, or zstd is unavailable
   */
  public static byte[] decompress(byte[] array, int offset, int length) throws IOException {
    ByteBuffer stored = ByteBuffer.wrap(array).slice(offset, length);
    int bytes = length < FRAME_AT ? 0 : stored.getInt(HEAD_BYTES);
    if (bytes <= FRAME_AT || bytes > ORIGINAL_BYTES_MAX) {
      throw new IOException("invalid size of a compressed payload: " + bytes);
    }
    var original = new byte[bytes];
    stored.get(0, original, 0, HEAD_BYTES);
    FrameCodec.decompress(stored.position(FRAME_AT), original, HEAD_BYTES);
    return original;
  }

  /** How many bytes larger a record is once it has been decoded. Does not consume its body. */
  static int growthBytes(LogRecord.Header header, ByteBuffer body) {
    int suffixAt = body.position() + header.manifestBytes() - SUFFIX_BYTES.length;
    if (suffixAt < body.position() || header.payloadBytes() < FRAME_AT) {
      return 0;
    }
    var suffix = new byte[SUFFIX_BYTES.length];
    body.get(suffixAt, suffix);
    int payloadAt = body.position() + header.bodyBytes() - header.payloadBytes();
    return Arrays.equals(suffix, SUFFIX_BYTES)
        ? Math.max(header.payloadBytes(), body.getInt(payloadAt + HEAD_BYTES))
            - header.payloadBytes()
        : 0;
  }
}
