package io.herald.persistence.partition;

import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Marker;
import io.herald.protocol.message.Marks.Occurrence;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The sum of the {@link Marks} in the batches of an open segment. Immutable. Since data format 9.
 *
 * @param markers the hash of each marker's key, with its offset and no time. Offsets may repeat
 * @param occurrences the latest occurrence of each schedule, by its name
 */
public record SegmentMarks(KeyLog markers, Map<String, Occurrence> occurrences) {
  public static final SegmentMarks NONE = new SegmentMarks(KeyLog.EMPTY, Map.of());

  public int size() {
    return markers.size() + occurrences.size();
  }

  /** Adds the marks of a later batch. */
  SegmentMarks with(Marks marks) {
    if (marks.isEmpty()) {
      return this;
    }
    KeyLog more = markers;
    for (Marker marker : marks.markers()) {
      more = more.with(marker.before(), 0, DedupKey.of(marker.key()));
    }
    if (marks.occurrences().isEmpty()) {
      return new SegmentMarks(more, occurrences);
    }
    Map<String, Occurrence> latest = new LinkedHashMap<>(occurrences);
    marks.occurrences().forEach(each -> latest.put(each.schedule(), each));
    return new SegmentMarks(more, Collections.unmodifiableMap(latest));
  }
}
