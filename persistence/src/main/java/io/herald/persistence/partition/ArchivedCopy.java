package io.herald.persistence.partition;

/**
 * The object in the archive that contains a sealed segment. Its key is derived from these numbers,
 * because tens of thousands of keys would not fit in a manifest's snapshot.
 *
 * @param owner identifies the node or cluster that uploaded the object, and may delete it
 * @param attempt a random number for each upload
 * @param bytes the object's size, which is compressed; 0 if the segment is not archived
 * @param isEvicted whether the local copy has been deleted. It is recorded afterwards, so the local
 *     copy of any archived segment may be missing
 * @param archiveId the ID of the archive that the object was uploaded to; 0 in older data
 */
public record ArchivedCopy(long owner, long attempt, long bytes, boolean isEvicted, int archiveId) {
  /** An ID takes three bytes for each segment in a snapshot, which must fit in a Raft entry. */
  public static final int ARCHIVE_ID_MAX = (1 << 20) - 1;

  public static final ArchivedCopy NONE = new ArchivedCopy(0, 0, 0, false, 0);

  public ArchivedCopy evicted() {
    return new ArchivedCopy(owner, attempt, bytes, true, archiveId);
  }
}
