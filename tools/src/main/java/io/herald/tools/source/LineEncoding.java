package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.charset.Charset;
import java.util.Arrays;

/**
 * Finds line endings in a file's encoding, and converts lines to UTF-8.
 *
 * @param charset null if lines pass through unchanged
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record LineEncoding(Charset charset, byte[] lineFeed) {
  private static final LineEncoding UNCHANGED = new LineEncoding(null, new byte[] {'\n'});
  private static final byte[] BYTE_ORDER_MARK = "\uFEFF".getBytes(UTF_8);

  /**
   * The encoding of a file.
   *
   * @param named the configured charset; null passes the bytes through as UTF-8
   * @param first the file's first bytes, which distinguish big-endian from little-endian UTF-16;
   *     the default is little-endian
   */
  static LineEncoding of(Charset named, byte[] first) {
    if (named == null) {
      return UNCHANGED;
    }
    Charset exact = named;
    if (named.name().equals("UTF-16") || named.name().equals("UTF-32")) {
      boolean isHighFirst =
          first.length > 1
              && (first[0] == 0 || (first[0] == (byte) 0xFE && first[1] == (byte) 0xFF));
      exact = Charset.forName(named.name() + (isHighFirst ? "BE" : "LE"));
    }
    return new LineEncoding(exact, "\n".getBytes(exact));
  }

  /**
   * Converts a line to UTF-8. With an explicit encoding, also removes a trailing carriage return.
   */
  byte[] utf8(byte[] line, boolean isFirst) {
    int mark = BYTE_ORDER_MARK.length;
    if (charset == null) {
      boolean hasMark =
          isFirst && line.length >= mark && Arrays.equals(line, 0, mark, BYTE_ORDER_MARK, 0, mark);
      return hasMark ? Arrays.copyOfRange(line, mark, line.length) : line;
    }
    String text = new String(line, charset);
    int from = isFirst && text.startsWith("\uFEFF") ? 1 : 0;
    int to = text.endsWith("\r") ? text.length() - 1 : text.length();
    return text.substring(from, to).getBytes(UTF_8);
  }
}
