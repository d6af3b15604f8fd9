package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;

/**
 * Single-line JSON bodies of one size. The number follows the only {@code #}, so it is still found
 * in an envelope. Thread-safe.
 *
 * <pre>
 *   {"n":"#0000000017","level":"error","message":" 2025-03-04T09:00:00.012Z web-2 nginx: …"}
 * </pre>
 */
final class JsonLines implements Bodies {
  private static final byte[] START = "{\"n\":\"#".getBytes(US_ASCII);
  private static final int DIGITS = 10;

  /** Too far apart for a compressor to notice that the text repeats. */
  private static final int POOL_BYTES = 4_000_000;

  static final JsonLines SMALL = new JsonLines(NumberedMessages.BODY_BYTES);

  private final int bytes;
  private final byte[][] endings;

  /** Odd numbers have the level {@code error}, and even ones {@code info}. */
  JsonLines(int bytes) {
    this.bytes = bytes;
    this.endings = new byte[POOL_BYTES / bytes / 2 * 2][];
    LogLines lines = new LogLines();
    int length = bytes - START.length - DIGITS - 2;
    long next = 0;
    for (int i = 0; i < endings.length; i++) {
      var ending = new StringBuilder("\",\"level\":\"" + level(i) + "\",\"message\":\"");
      while (ending.length() < length) {
        ending.append(new String(lines.text(next++), US_ASCII).replace('"', '\''));
      }
      endings[i] = (ending.substring(0, length) + "\"}").getBytes(US_ASCII);
    }
  }

  static String level(long number) {
    return number % 2 == 0 ? "info" : "error";
  }

  /** The digits of a number, as they appear in its body. */
  static String digits(long number) {
    String digits = Long.toString(number);
    return "0".repeat(DIGITS - digits.length()) + digits;
  }

  byte[] body(long number) {
    ByteBuffer body = ByteBuffer.allocate(bytes);
    write(body, number);
    return body.array();
  }

  String text(long number) {
    return new String(body(number), US_ASCII);
  }

  @Override
  public int length(long number) {
    return bytes;
  }

  @Override
  public void write(ByteBuffer out, long number) {
    out.put(START).put(digits(number).getBytes(US_ASCII));
    out.put(endings[(int) (number % endings.length)]);
  }

  long numberOf(byte[] body) {
    return numberOf(ByteBuffer.wrap(body), 0, body.length);
  }

  @Override
  public long numberOf(ByteBuffer in, int at, int length) {
    for (int mark = at; mark + DIGITS < at + length; mark++) {
      if (in.get(mark) == '#') {
        long number = 0;
        for (int i = 1; i <= DIGITS; i++) {
          number = 10 * number + (in.get(mark + i) - '0');
        }
        return number;
      }
    }
    throw new IllegalStateException("a message differs from the published one");
  }
}
