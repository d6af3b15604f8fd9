package io.herald.protocol.text;

import java.nio.charset.StandardCharsets;

/**
 * Searches bytes for a string in linear time (Knuth-Morris-Pratt). Clients control both inputs, and
 * {@link String#contains} can take time proportional to the product of their lengths. Immutable.
 */
public final class ByteSearch {
  private final byte[] wanted;

  /**
   * For each prefix of the pattern, the length of its longest proper suffix that is also a prefix.
   */
  private final int[] fallback;

  /** Prepares a search for the UTF-8 bytes of a string. The empty string always matches. */
  public ByteSearch(String text) {
    wanted = text.getBytes(StandardCharsets.UTF_8);
    fallback = new int[wanted.length];
    for (int at = 1; at < wanted.length; at++) {
      fallback[at] = advance(fallback[at - 1], wanted[at]);
    }
  }

  /** Whether the text occurs in the range {@code [from, to)}. */
  public boolean isIn(byte[] bytes, int from, int to) {
    int matched = 0;
    for (int at = from; at < to && matched < wanted.length; at++) {
      matched = advance(matched, bytes[at]);
    }
    return matched == wanted.length;
  }

  private int advance(int matched, byte next) {
    int length = matched;
    while (length > 0 && wanted[length] != next) {
      length = fallback[length - 1];
    }
    return wanted[length] == next ? length + 1 : 0;
  }
}
