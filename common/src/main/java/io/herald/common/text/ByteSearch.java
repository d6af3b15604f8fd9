package io.herald.common.text;

import java.util.Optional;

/**
 * Searches bytes for UTF-8 text, ignoring case as {@link String#equalsIgnoreCase} does. It takes
 * linear time (Knuth-Morris-Pratt), because clients control both inputs. Immutable.
 */
public final class ByteSearch {
  private static final int MALFORMED = -1;

  /** The smallest code point that needs each number of bytes. */
  private static final int[] SMALLEST = {0, 0, 0x80, 0x800, 0x10000};

  private final int[] wanted;

  /**
   * For each prefix of the pattern, the length of its longest proper suffix that is also a prefix.
   */
  private final int[] fallback;

  /** Prepares a search. The empty string always matches. */
  public ByteSearch(String text) {
    wanted = text.codePoints().map(ByteSearch::fold).toArray();
    fallback = new int[wanted.length];
    for (int at = 1; at < wanted.length; at++) {
      fallback[at] = advance(fallback[at - 1], wanted[at]);
    }
  }

  /** Whether the text occurs in the range {@code [from, to)}, which may contain binary data. */
  public boolean isIn(byte[] bytes, int from, int to) {
    return endOfMatch(bytes, from, to) >= 0;
  }

  /** The first occurrence in the range {@code [from, to)}; empty if the text is empty. */
  public Optional<Excerpt> find(byte[] bytes, int from, int to) {
    int end = endOfMatch(bytes, from, to);
    if (end <= from) {
      return Optional.empty();
    }
    int start = end; // the cases of a letter can differ in length, so count characters
    for (int left = wanted.length; left > 0; ) {
      left -= Excerpt.isContinuation(bytes[--start]) ? 0 : 1;
    }
    return Optional.of(Excerpt.of(bytes, from, start, end, to));
  }

  private int endOfMatch(byte[] bytes, int from, int to) {
    int matched = 0;
    int at = from;
    while (at < to && matched < wanted.length) {
      int next = bytes[at];
      if (next >= 0) {
        at++;
      } else {
        int length = Integer.numberOfLeadingZeros(~next << 24);
        next = length <= to - at ? decode(bytes, at, length) : MALFORMED;
        at += next == MALFORMED ? 1 : length;
      }
      matched = advance(matched, fold(next));
    }
    return matched == wanted.length ? at : -1;
  }

  private static int decode(byte[] bytes, int at, int length) {
    if (length < 2 || length >= SMALLEST.length) {
      return MALFORMED;
    }
    int codePoint = bytes[at] & (0x7f >> length);
    for (int n = 1; n < length; n++) {
      if (!Excerpt.isContinuation(bytes[at + n])) {
        return MALFORMED;
      }
      codePoint = (codePoint << 6) | (bytes[at + n] & 0x3f);
    }
    return codePoint < SMALLEST[length] ? MALFORMED : codePoint;
  }

  private static int fold(int codePoint) {
    if (codePoint < 0x80) {
      return codePoint >= 'A' && codePoint <= 'Z' ? codePoint + ('a' - 'A') : codePoint;
    }
    return Character.toLowerCase(Character.toUpperCase(codePoint));
  }

  private int advance(int matched, int next) {
    int length = matched;
    while (length > 0 && wanted[length] != next) {
      length = fallback[length - 1];
    }
    return wanted[length] == next ? length + 1 : 0;
  }
}
