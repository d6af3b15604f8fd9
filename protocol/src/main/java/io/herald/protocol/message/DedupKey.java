package io.herald.protocol.message;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * The deduplication key that a publisher attaches to a publish so that duplicates can be detected.
 * It consists of 128 bits of the key's SHA-256 hash, so its size does not depend on the key's
 * length.
 */
public record DedupKey(long high, long low) {
  /** Maximum size of a deduplication key or a partition key, in bytes of UTF-8. */
  public static final int BYTES_MAX = 255;

  /** The rule for both kinds of keys, as error messages quote it. */
  public static final String RULE =
      "1 to " + BYTES_MAX + " bytes of UTF-8, without control characters";

  /** Whether {@code text} may be used as a key; see {@link #RULE}. */
  public static boolean isValid(String text) {
    for (int at = 0; at < text.length(); ) {
      int character = text.codePointAt(at);
      if (Character.isISOControl(character)
          || Character.getType(character) == Character.SURROGATE) {
        return false;
      }
      at += Character.charCount(character);
    }
    return !text.isEmpty() && text.getBytes(StandardCharsets.UTF_8).length <= BYTES_MAX;
  }

  /** The partition that this key maps to. */
  public int partition(int partitions) {
    return (int) Math.floorMod(low, (long) partitions);
  }

  /** Hashes the given key. Those of clients must be valid. */
  public static DedupKey of(String text) {
    try {
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      ByteBuffer digest = ByteBuffer.wrap(MessageDigest.getInstance("SHA-256").digest(bytes));
      return new DedupKey(digest.getLong(), digest.getLong());
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError("every JVM supports SHA-256", impossible);
    }
  }
}
