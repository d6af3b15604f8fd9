package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.text.TextFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * Finds line endings in a text's encoding, and converts lines to UTF-8.
 *
 * @param charset null if lines pass through unchanged, even if they are not valid UTF-8
 * @param carriageReturn null if the input is not text, so that only the delimiter is removed
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record LineEncoding(Charset charset, byte[] lineFeed, byte[] carriageReturn) {
  /** The number of bytes at the start of a text that determine its encoding. */
  static final int MARK_BYTES = 3;

  private static final byte[] BYTE_ORDER_MARK = "\uFEFF".getBytes(UTF_8);

  /**
   * The encoding of a text that starts with {@code first}. A byte order mark takes precedence.
   *
   * @param named null if the user has named none; UTF-16 and UTF-32 are little-endian, as on
   *     Windows
   */
  static LineEncoding of(Charset named, byte[] first) {
    TextFile.Encoding marked = TextFile.encoding(first);
    // The mark of UTF-32LE begins with that of UTF-16LE.
    boolean isNamed = named != null && (marked.markBytes() == 0 || named.name().contains("UTF-32"));
    Charset exact =
        isNamed
            ? Charset.forName(named.name().replaceFirst("^UTF-(16|32)$", "$0LE"))
            : marked.charset();
    // The charsets that Java can only decode, such as ISO-2022-CN, end lines as ASCII does.
    Charset endings = exact.canEncode() ? exact : UTF_8;
    return new LineEncoding(
        exact.equals(UTF_8) ? null : exact, "\n".getBytes(endings), "\r".getBytes(endings));
  }

  static LineEncoding binary(byte delimiter) {
    return new LineEncoding(null, new byte[] {delimiter}, null);
  }

  /** The size of the smallest character. */
  int unit() {
    return lineFeed.length;
  }

  /** Reads whole characters, unless the stream ends; returns 0 at its end. */
  int read(InputStream in, byte[] bytes, int from) throws IOException {
    int count = from > 0 ? from : Math.max(0, in.read(bytes));
    return count + in.readNBytes(bytes, count, Math.floorMod(-count, unit()));
  }

  /** Whether these two characters are adjacent parts of a line, not its ending or free space. */
  boolean areInLine(byte[] two) {
    int unit = unit();
    if (two.length < 2 * unit || Arrays.equals(two, 0, unit, lineFeed, 0, unit)) {
      return false;
    }
    byte[] second = Arrays.copyOfRange(two, unit, 2 * unit);
    return Stream.of(lineFeed, carriageReturn, new byte[unit])
        .noneMatch(end -> Arrays.equals(end, second));
  }

  /** Converts a line. Any line may start with a byte order mark, if files were joined. */
  byte[] utf8(byte[] line) throws CharacterCodingException {
    byte[] text =
        charset == null
            ? line
            : charset.newDecoder().decode(ByteBuffer.wrap(line)).toString().getBytes(UTF_8);
    int mark = BYTE_ORDER_MARK.length;
    boolean hasMark =
        carriageReturn != null
            && text.length >= mark
            && Arrays.equals(text, 0, mark, BYTE_ORDER_MARK, 0, mark);
    return hasMark ? Arrays.copyOfRange(text, mark, text.length) : text;
  }
}
