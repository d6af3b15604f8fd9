package io.herald.broker.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.util.HexFormat;
import java.util.UUID;

/**
 * The keys of objects. Several nodes and clusters can share an archive, because each writes and
 * deletes only below its own owner. The layout must never change, because manifests store only the
 * numbers.
 *
 * <pre>
 * OWNER/topic=NAME/INCARNATION/PARTITION/FIRST_OFFSET-ATTEMPT
 * </pre>
 */
public final class ObjectKeys {
  private static final HexFormat HEX = HexFormat.of();

  private ObjectKeys() {}

  /**
   * The owner of a store's objects. It changes with each restore, even from an upload of the disk.
   *
   * @param storeId identifies an independent node's data directory, or a replicated cluster
   * @param restoredMillis when the store was last restored, in epoch milliseconds; 0 = never
   */
  public static long owner(String storeId, long restoredMillis) {
    UUID hash = UUID.nameUUIDFromBytes((storeId + "/" + restoredMillis).getBytes(UTF_8));
    return hash.getMostSignificantBits() ^ hash.getLeastSignificantBits();
  }

  /** The start of the keys of an owner's objects for a partition. */
  static String prefix(long owner, PartitionId id) {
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

  /** The key of an archived segment. */
  public static String of(PartitionId id, Segment segment) {
    return of(id, segment.baseOffset(), segment.archived().owner(), segment.archived().attempt());
  }

  /** The key of a copy of the segment that starts at an offset. */
  public static String of(PartitionId id, long baseOffset, long owner, long attempt) {
    return prefix(owner, id) + baseOffset + "-" + HEX.toHexDigits(attempt);
  }
}
