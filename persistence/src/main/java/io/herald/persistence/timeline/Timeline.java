package io.herald.persistence.timeline;

import java.util.ArrayList;
import java.util.List;

/**
 * The most recent trace events of a channel's messages on one partition. Immutable.
 *
 * @param parts oldest first; the first may be truncated
 */
public record Timeline(List<TimelineAppended> parts) {
  public static final Timeline EMPTY = new Timeline(List.of());

  public Timeline {
    parts = List.copyOf(parts);
  }

  /** Appends entries and evicts the oldest ones beyond the limit. */
  public Timeline apply(TimelineAppended appended) {
    List<TimelineAppended> all = new ArrayList<>(parts);
    all.add(appended);
    int excess = size(all) - appended.entriesMax();
    while (excess > 0 && !all.isEmpty()) {
      TimelineAppended oldest = all.remove(0);
      int size = oldest.entries().size();
      if (size > excess) {
        List<TimelineEntry> left = oldest.entries().subList(excess, size);
        all.add(0, new TimelineAppended(left, oldest.entriesMax()));
      }
      excess -= size;
    }
    return new Timeline(all);
  }

  public int entryCount() {
    return size(parts);
  }

  private static int size(List<TimelineAppended> parts) {
    return parts.stream().mapToInt(part -> part.entries().size()).sum();
  }

  /** The events of one message, oldest first. */
  public List<TimelineEntry> of(long offset) {
    return parts.stream()
        .flatMap(part -> part.entries().stream())
        .filter(entry -> entry.offset() == offset)
        .toList();
  }
}
