package io.herald.persistence.backup;

import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * What a backup needs of a segment's entry in its manifest. It omits the offset index, so that
 * thousands of them fit in memory.
 *
 * @param seal see {@link Position#seal}; 0 while the segment is open
 * @param bytes the size of its messages; 0 while it is open
 */
record ListedSegment(
    String id,
    long seal,
    long baseOffset,
    long bytes,
    ArchivedCopy archived,
    boolean allowsCompression) {

  static List<ListedSegment> all(String manifest, ManifestState state) {
    String prefix = LogKind.segmentsOf(manifest);
    return state.segments().stream()
        .map(
            each ->
                new ListedSegment(
                    prefix + each.number(),
                    sealOf(each),
                    each.baseOffset(),
                    each.bytes(),
                    each.archived(),
                    !state.isUncompressed()))
        .toList();
  }

  /** After a power failure, a segment can be reopened and then sealed with other contents. */
  private static long sealOf(Segment segment) {
    var contents = ByteBuffer.allocate(2 * Long.BYTES);
    contents.putLong(segment.endOffset()).putLong(segment.bytes()).flip();
    long written = segment.times().writtenMillis();
    long hash = written << Integer.SIZE | Integer.toUnsignedLong(Frames.checksum(contents));
    return segment.isOpen() ? 0 : hash | Long.MIN_VALUE;
  }

  boolean isSealed() {
    return seal != 0;
  }

  boolean hasObject() {
    return archived.bytes() > 0 && !archived.loss().isTotal();
  }

  String objectKey() {
    return ObjectKeys.of(PartitionId.of(id), baseOffset, archived.owner(), archived.attempt());
  }

  /** Whether an operator has accepted that some of its records are unreadable. */
  boolean hasAcceptedLoss() {
    return !archived.loss().events().isEmpty();
  }
}
