package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.charset.Charset;
import java.util.Arrays;

/**
 * Finds the ends of lines in a file's encoding, and converts lines to UTF-8.
 *
 * @param charset null if lines pass as they are
 */
@SuppressWarnings("ArrayRecordComponent") // two are never compared
record LineEncoding(Charset charset, byte[] lineFeed) {
  private static final LineEncoding UNCHANGED = new LineEncoding(null, new byte[] {'\n'});
  private static final byte[] BYTE_ORDER_MARK = "\uFEFF".getBytes(UTF_8);

  /**
   * The encoding of a file.
   *
   * @param named as the user says; null = UTF-8, or what the receiver takes for it
   * @param first what the file begins with: it distinguishes big-endian from little-endian UTF-16;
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

  /** A line in UTF-8. Of a named encoding, the carriage return at its end goes, too. */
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
