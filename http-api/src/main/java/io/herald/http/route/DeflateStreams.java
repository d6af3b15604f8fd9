package io.herald.http.route;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32;
import java.util.zip.DataFormatException;
import java.util.zip.Inflater;
import java.util.zip.ZipException;

/**
 * Decodes consecutive gzip members (RFC 1952) or zlib streams (RFC 1950). The JDK's {@code
 * GZIPInputStream} is unsuitable for client input: it treats a damaged header of a later member as
 * the end of the data, and it overflows the stack on a long run of empty members.
 *
 * <pre>
 *   1f 8b 08 | flags | 6 bytes | optional fields | deflate data | CRC-32 | size     (little-endian)
 * </pre>
 */
final class DeflateStreams extends InputStream {
  private static final short MAGIC = (short) 0x8b1f;
  private static final int DEFLATE = 8;
  private static final int HAS_HEADER_CRC = 2;
  private static final int HAS_EXTRA = 4;
  private static final int HAS_NAME = 8;
  private static final int HAS_COMMENT = 16;
  private static final int RESERVED = 0xe0;

  private final ByteBuffer input;
  private final boolean isGzip;
  private final Inflater inflater;
  private final CRC32 crc = new CRC32();
  private boolean isInMember;

  DeflateStreams(byte[] body, boolean isGzip) {
    this.isGzip = isGzip;
    inflater = new Inflater(isGzip || !isZlib(body));
    input = ByteBuffer.wrap(body).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Some senders omit the zlib wrapper that {@code Content-Encoding: deflate} requires. */
  private static boolean isZlib(byte[] body) {
    return body.length >= 2
        && (body[0] & 0x8f) == DEFLATE
        && Short.toUnsignedInt(ByteBuffer.wrap(body).getShort()) % 31 == 0;
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  @Override
  public int read(byte[] into, int offset, int length) throws IOException {
    try {
      int bytes = 0;
      while (bytes == 0 && length > 0) {
        if (!isInMember && !input.hasRemaining()) {
          return -1;
        }
        bytes = inflate(into, offset, length);
      }
      return bytes;
    } catch (BufferUnderflowException end) {
      throw truncated();
    } catch (DataFormatException corrupt) {
      throw new ZipException(corrupt.getMessage());
    }
  }

  private int inflate(byte[] into, int offset, int length) throws IOException, DataFormatException {
    if (!isInMember) {
      if (isGzip) {
        readHeader();
      }
      crc.reset();
      inflater.reset();
      inflater.setInput(input); // the inflater advances the position
    }
    int bytes = inflater.inflate(into, offset, length);
    crc.update(into, offset, bytes);
    isInMember = !inflater.finished();
    if (isInMember && bytes == 0) {
      throw truncated();
    }
    if (isGzip
        && !isInMember
        && (input.getInt() != (int) crc.getValue()
            || input.getInt() != (int) inflater.getBytesWritten())) {
      throw new ZipException("the checksum does not match");
    }
    return bytes;
  }

  private void readHeader() throws IOException {
    int start = input.position();
    boolean isHeader = input.getShort() == MAGIC && input.get() == DEFLATE;
    int flags = isHeader ? input.get() : RESERVED;
    if ((flags & RESERVED) != 0) {
      throw new ZipException("no gzip header at byte " + start);
    }
    advance(6); // time, compression level and operating system
    if ((flags & HAS_EXTRA) != 0) {
      advance(Short.toUnsignedInt(input.getShort()));
    }
    for (int texts = Integer.bitCount(flags & (HAS_NAME | HAS_COMMENT)); texts > 0; ) {
      texts -= input.get() == 0 ? 1 : 0;
    }
    if ((flags & HAS_HEADER_CRC) != 0) {
      advance(2); // it covers nothing that is used
    }
  }

  private void advance(int bytes) throws EOFException {
    if (bytes > input.remaining()) {
      throw truncated();
    }
    input.position(input.position() + bytes);
  }

  private static EOFException truncated() {
    return new EOFException("the data is truncated");
  }

  @Override
  public void close() {
    inflater.end();
  }
}
