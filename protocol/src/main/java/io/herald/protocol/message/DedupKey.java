package io.herald.protocol.message;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * The deduplication key that a publisher attaches to a publish so that duplicates can be detected.
 * It holds 128 bits of the key's SHA-256 hash, so its size does not depend on the key's length.
 */
public record DedupKey(long high, long low) {
  /** Maximum length of a key, in characters. */
  public static final int LENGTH_MAX = 255;

  /** The rule for keys, as error messages quote it. */
  public static final String RULE = "1 to " + LENGTH_MAX + " printable ASCII characters, no space";

  private static final char FIRST_PRINTABLE = '!';
  private static final char LAST_PRINTABLE = '~';

  /** Whether {@code text} may be used as a key; see {@link #RULE}. */
  public static boolean isValid(String text) {
    return !text.isEmpty()
        && text.length() <= LENGTH_MAX
        && text.chars().allMatch(c -> c >= FIRST_PRINTABLE && c <= LAST_PRINTABLE);
  }

  /** The partition that this key maps to. */
  public int partition(int partitions) {
    return (int) Math.floorMod(low, (long) partitions);
  }

  /** Hashes the given key, which must be valid. */
  public static DedupKey of(String text) {
    try {
      byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
      ByteBuffer digest = ByteBuffer.wrap(MessageDigest.getInstance("SHA-256").digest(bytes));
      return new DedupKey(digest.getLong(), digest.getLong());
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError("every JVM supports SHA-256", impossible);
    }
  }
}
