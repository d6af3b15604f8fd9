package io.herald.common.text;

import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * A match in a body, with its context. Bytes that are not UTF-8 become replacement characters.
 *
 * @param before about 40 bytes; starts with an ellipsis if the body starts earlier
 * @param text the match as it is written in the body
 * @param after about 200 bytes; ends with an ellipsis if the body continues
 */
public record Excerpt(String before, String text, String after) {
  private static final int BEFORE_BYTES = 40;
  private static final int AFTER_BYTES = 200;
  private static final int CONTINUATION_BYTES_MAX = 3;

  /** The match {@code [start, end)} in a decoded body. */
  public static Excerpt of(String body, int start, int end) {
    byte[] bytes = body.getBytes(UTF_8);
    int first = body.substring(0, start).getBytes(UTF_8).length;
    int length = body.substring(start, end).getBytes(UTF_8).length;
    return of(bytes, 0, first, first + length, bytes.length);
  }

  /** The match {@code [start, end)} in the body {@code [from, to)}. */
  static Excerpt of(byte[] bytes, int from, int start, int end, int to) {
    int first = start - from <= BEFORE_BYTES ? from : boundary(bytes, start - BEFORE_BYTES, start);
    int last = to - end <= AFTER_BYTES ? to : boundary(bytes, end + AFTER_BYTES, to);
    return new Excerpt(
        (first > from ? "…" : "") + new String(bytes, first, start - first, UTF_8),
        new String(bytes, start, end - start, UTF_8),
        new String(bytes, end, last - end, UTF_8) + (last < to ? "…" : ""));
  }

  /** The three parts as one string. */
  public String joined() {
    return before + text + after;
  }

  private static int boundary(byte[] bytes, int from, int to) {
    int at = from;
    while (at < to && at - from < CONTINUATION_BYTES_MAX && isContinuation(bytes[at])) {
      at++;
    }
    return at;
  }

  static boolean isContinuation(byte each) {
    return (each & 0xc0) == 0x80;
  }
}
