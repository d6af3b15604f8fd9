package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.apache.commons.io.function.Uncheck;

/**
 * The layout of a backup stream, which is also that of a backup file.
 *
 * <pre>
 * stream:  magic 8 "HERALDBK" | version 4 | chunk ...
 * chunk:   size 4 | CRC32C of the size and the chunk's number 4 | frames | CRC32C of the frames 4
 * frame:   {@link FrameType} 1 | its content
 * </pre>
 *
 * <p>The {@link #version} is that of the data in the stream. The chunks are numbered from one less
 * than the version, so that their checksums cover it.
 */
final class Frames {
  static final long MAGIC = 0x48455241_4C44424BL;
  static final int HEADER_BYTES = Long.BYTES + Integer.BYTES;

  /** The version for {@link DataFormat#V4}, whose own number means a {@link FileCopy}. */
  private static final int FIRST_VERSION = 1;

  /** The size of the last chunk, which has only the {@link FrameType#END} frame. */
  static final int END_CHUNK_BYTES = 12 + 1 + 3 * Long.BYTES + 1;

  private Frames() {}

  /** The version of a stream, a head or an index whose data has this format. */
  static int version(DataFormat format) {
    return format == DataFormat.V4 ? FIRST_VERSION : format.number();
  }

  /** The reverse of {@link #version}; {@code subject} is for the error message. */
  static DataFormat format(int version, String subject) throws IOException {
    DataFormat format = DataFormat.of(Integer.toUnsignedLong(version), subject);
    if (version != version(format)) {
      throw unreleased(version, subject);
    }
    return format;
  }

  static IOException unreleased(int version, String subject) {
    return new IOException(
        "%s has format %d of an unreleased build: use the build that created it"
            .formatted(subject, version));
  }

  static ByteBuffer header(int version) {
    return ByteBuffer.allocate(HEADER_BYTES).putLong(MAGIC).putInt(version).flip();
  }

  static long firstChunk(DataFormat format) {
    return version(format) - 1L;
  }

  /** The kinds of frame, stored as their position in this list. Text is in modified UTF-8. */
  enum FrameType {
    /** The first frame: the site ID. */
    SITE,
    /** About this many more bytes of records will follow (8 bytes). */
    EXPECT,
    /** A size (4 bytes), and that many bytes of the next piece's blocks. */
    BLOCKS,
    /** The {@link Piece} that the blocks since the previous one belong to. */
    PIECE,
    /** Discards those blocks instead, because the node has had to start over. */
    DISCARD,
    /** The persistence ID of a log that no longer exists. */
    DELETED,
    /** The ID, the two times (8 bytes each) and the final flag of the {@link Point}. */
    END,
    /** The reason why the stream ends without a point. */
    FAILED;

    static FrameType read(DataInputStream in) throws IOException {
      int number = in.readUnsignedByte();
      if (number >= values().length) {
        throw new LaterFormatException("the backup has an unknown kind of frame");
      }
      return values()[number];
    }
  }

  interface Content {
    void writeTo(DataOutputStream out) throws IOException;
  }

  static byte[] encode(Content content) {
    var bytes = new ByteArrayOutputStream();
    Uncheck.run(() -> content.writeTo(new DataOutputStream(bytes)));
    return bytes.toByteArray();
  }

  @SuppressWarnings("EnumOrdinal") // frozen-formats.txt fixes the order
  static byte[] frame(FrameType type, Content content) {
    return encode(
        out -> {
          out.writeByte(type.ordinal());
          content.writeTo(out);
        });
  }

  static ByteBuffer chunk(long number, ByteBuffer frames) {
    return ByteBuffer.allocate(12 + frames.remaining())
        .putInt(frames.remaining())
        .putInt(headerChecksum(frames.remaining(), number))
        .put(frames.duplicate())
        .putInt(checksum(frames))
        .flip();
  }

  static int headerChecksum(int size, long number) {
    return checksum(ByteBuffer.allocate(12).putInt(size).putLong(number).flip());
  }

  /** The CRC32C of a buffer's remaining bytes, without consuming them. */
  static int checksum(ByteBuffer bytes) {
    var crc = new CRC32C();
    crc.update(bytes.duplicate());
    return (int) crc.getValue();
  }
}
