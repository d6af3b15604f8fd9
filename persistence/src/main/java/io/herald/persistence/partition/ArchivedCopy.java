package io.herald.persistence.partition;

/**
 * The object in the archive that contains a sealed segment.
 *
 * @param key the object's key below the archive's prefix; empty if the segment is not archived
 * @param bytes the object's size, which is compressed
 * @param isEvicted whether the local copy has been deleted. It is recorded afterwards, so the local
 *     copy of any archived segment may be missing
 */
public record ArchivedCopy(String key, long bytes, boolean isEvicted) {
  public static final ArchivedCopy NONE = new ArchivedCopy("", 0, false);

  public ArchivedCopy evicted() {
    return new ArchivedCopy(key, bytes, true);
  }
}
