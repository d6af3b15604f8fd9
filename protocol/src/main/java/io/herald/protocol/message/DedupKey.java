package io.herald.protocol.message;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * The deduplication key that a publisher attaches to a publish so that duplicates can be detected.
 * It consists of 128 bits of the key's SHA-256 hash, so its size does not depend on the key's
 * length. The last 96 bits identify it. In an automatic key, a mark replaces the first 32.
 */
public record DedupKey(long high, long low) {
  /** Maximum size of a deduplication key or a partition key, in bytes of UTF-8. */
  public static final int BYTES_MAX = 255;

  /** The rule for both kinds of keys, as error messages quote it. */
  public static final String RULE =
      "1 to " + BYTES_MAX + " bytes of UTF-8, without control characters";

  /**
   * Starts the keys that a client generates for its own retries. They come too fast to be kept for
   * the whole window, so the oldest are evicted, and they are never rejected.
   */
  public static final String AUTOMATIC_PREFIX = "herald.auto.";

  private static final long IDENTIFYING_BITS = 0xffff_ffffL;

  /** Stored with the keys: never change it. */
  private static final long AUTOMATIC_MARK = 0x6175_746fL << Integer.SIZE;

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

  /** Whether Herald or a client has generated this key; see {@link #AUTOMATIC_PREFIX}. */
  public boolean isAutomatic() {
    return (high & ~IDENTIFYING_BITS) == AUTOMATIC_MARK;
  }

  /** An equal key that is automatic. */
  public DedupKey asAutomatic() {
    return new DedupKey(AUTOMATIC_MARK | identifyingHigh(), low);
  }

  /** A key of the same kind, for one part of a publish. */
  public DedupKey ofPart(String part) {
    DedupKey derived = of(high + "\n" + low + part);
    return isAutomatic() ? derived.asAutomatic() : derived;
  }

  /** The 32 bits of {@link #high} that count toward equality. */
  public long identifyingHigh() {
    return high & IDENTIFYING_BITS;
  }

  /** Ignores the mark, which the keys that release 1.0 has stored do not have. */
  @Override
  public boolean equals(Object other) {
    return other instanceof DedupKey that
        && low == that.low
        && identifyingHigh() == that.identifyingHigh();
  }

  @Override
  public int hashCode() {
    return 31 * Long.hashCode(identifyingHigh()) + Long.hashCode(low);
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
      DedupKey key = new DedupKey(digest.getLong(), digest.getLong());
      if (text.startsWith(AUTOMATIC_PREFIX)) {
        return key.asAutomatic();
      }
      return key.isAutomatic() ? new DedupKey(key.identifyingHigh(), key.low) : key;
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError("every JVM supports SHA-256", impossible);
    }
  }
}
