package io.herald.broker.archive;

import io.herald.persistence.partition.Segment;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The result of comparing a partition's manifest with the archive.
 *
 * @param objects the number of objects that the manifest refers to
 * @param read how many were downloaded and found intact; of the others, only the size was checked
 * @param bad the objects that a read has just shown to be missing or corrupt
 * @param unchecked the number of objects that are probably bad, but were not read in time
 * @param listed the sizes of the objects in the archive, by key
 * @param archiveIds the IDs of the archives that the objects found were originally uploaded to
 * @param error why the comparison is incomplete; empty if the archive has answered every request
 */
public record ArchiveAudit(
    int objects,
    int read,
    List<BadObject> bad,
    int unchecked,
    Map<String, Long> listed,
    Set<Integer> archiveIds,
    String error) {

  /**
   * An object that is missing or corrupt.
   *
   * @param reason the error message, which names the object
   * @param isMissing false if the object exists but is corrupt
   * @param isLocal whether the segment is intact on the disk, and is therefore uploaded again
   */
  public record BadObject(Segment segment, String reason, boolean isMissing, boolean isLocal) {}

  /**
   * Whether the audited archive is the one that the segment was uploaded to, or a copy of it. It
   * counts as a copy if the audit found another object that came from the segment's original
   * archive.
   */
  public boolean isFrom(int archiveId, Segment segment) {
    int origin = segment.archived().archiveId();
    return origin == archiveId || archiveIds.contains(origin);
  }

  /** The result of a comparison that could not start. */
  public static ArchiveAudit failed(int objects, String error) {
    return new ArchiveAudit(objects, 0, List.of(), 0, Map.of(), Set.of(), error);
  }
}
