package io.herald.persistence.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.util.HexFormat;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Builds the keys of archive objects. Several nodes and clusters can share an archive, because each
 * writes and deletes only under its own owner prefix. The layout must never change, because
 * manifests store only the numbers from which a key is built.
 *
 * <pre>
 * OWNER/topic=NAME/INCARNATION/PARTITION/FIRST_OFFSET-ATTEMPT
 * </pre>
 */
public final class ObjectKeys {
  private static final HexFormat HEX = HexFormat.of();
  private static final Pattern NAME = Pattern.compile(".*/([0-9]{1,19})-[0-9a-f]{16}");

  private ObjectKeys() {}

  /**
   * The ID that prefixes the keys of a store's objects. A restored or copied store gets a new one.
   *
   * @param storeId identifies an independent node's data directory, or a replicated cluster
   * @param restoredMillis when the store was last restored or copied, in epoch ms; 0 = never
   */
  public static long owner(String storeId, long restoredMillis) {
    UUID hash = UUID.nameUUIDFromBytes((storeId + "/" + restoredMillis).getBytes(UTF_8));
    return hash.getMostSignificantBits() ^ hash.getLeastSignificantBits();
  }

  public static String prefix(long owner, PartitionId id) {
    String incarnation = Long.toHexString(id.incarnation());
    return HEX.toHexDigits(owner)
        + "/topic="
        + id.topic()
        + "/"
        + incarnation
        + "/"
        + id.index()
        + "/";
  }

  public static String of(PartitionId id, Segment segment) {
    return of(id, segment.baseOffset(), segment.archived().owner(), segment.archived().attempt());
  }

  /** The first offset in a key; −1 if Herald did not write the object. */
  public static long baseOffset(String key) {
    Matcher name = NAME.matcher(key);
    return name.matches() ? Long.parseUnsignedLong(name.group(1)) : -1;
  }

  /** Parses the attempt number from a key, which must have a valid {@link #baseOffset}. */
  public static long attempt(String key) {
    return HexFormat.fromHexDigitsToLong(key.substring(key.lastIndexOf('-') + 1));
  }

  public static String of(PartitionId id, long baseOffset, long owner, long attempt) {
    return prefix(owner, id) + baseOffset + "-" + HEX.toHexDigits(attempt);
  }
}
