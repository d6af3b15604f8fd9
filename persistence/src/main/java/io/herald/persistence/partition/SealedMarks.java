package io.herald.persistence.partition;

import io.herald.persistence.partition.ManifestEvent.MarkersMoved;
import io.herald.persistence.partition.ManifestEvent.MarksKept;
import io.herald.protocol.message.Marks.Occurrence;
import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What a partition still needs of the {@link SegmentMarks} of its sealed segments, which may be
 * compacted, archived or deleted. Immutable. Since data format 9.
 *
 * @param markers those that are in no block, by the number of their segment or {@link #MERGED}
 * @param blocks the logs with the other markers, in no order of offsets. A block whose end offset
 *     is 0 is no longer needed, and its time is when that was found
 * @param occurrences the latest occurrence of each schedule, by its name
 */
public record SealedMarks(
    SortedMap<Long, KeyLog> markers, KeyBlocks blocks, Map<String, Occurrence> occurrences) {
  public static final SealedMarks NONE =
      new SealedMarks(Collections.emptySortedMap(), KeyBlocks.NONE, Map.of());

  /** Stands for a segment number, for markers from several segments. */
  public static final long MERGED = 0;

  /** Whether a block is no longer needed, and may have been deleted. */
  public static boolean isRetired(KeyBlocks.Block block) {
    return block.endOffset() == 0;
  }

  /** The number of markers that are in no block. */
  public int markerCount() {
    return markers.values().stream().mapToInt(KeyLog::size).sum();
  }

  SealedMarks apply(MarksKept event) {
    SortedMap<Long, KeyLog> more = new TreeMap<>(markers);
    more.put(event.segment(), event.marks().markers());
    return new SealedMarks(withoutEmpty(more), blocks, event.marks().occurrences());
  }

  SealedMarks apply(MarkersMoved event) {
    SortedMap<Long, KeyLog> left = new TreeMap<>(markers.tailMap(event.lastSegment() + 1));
    left.put(MERGED, event.rest());
    return new SealedMarks(withoutEmpty(left), event.blocks(), occurrences);
  }

  private static SortedMap<Long, KeyLog> withoutEmpty(SortedMap<Long, KeyLog> all) {
    all.values().removeIf(each -> each.size() == 0);
    return Collections.unmodifiableSortedMap(all);
  }
}
