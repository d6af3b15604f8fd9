package io.herald.protocol.message;

import java.util.ArrayList;
import java.util.List;

/**
 * What an append or a batch stores besides its messages, in the same write. Offsets are partition
 * offsets, or zero-based indexes until offsets have been assigned. Immutable. Since data format 9.
 *
 * @param markers in ascending order of their offsets
 * @param occurrences the occurrences of schedules that its messages stand for
 */
public record Marks(List<Marker> markers, List<Occurrence> occurrences) {
  public static final Marks NONE = new Marks(List.of(), List.of());

  /** Approximate memory for a marker or an occurrence in addition to its text. */
  private static final int OVERHEAD_BYTES = 80;

  /**
   * Cancels the messages below an offset that have this partition key, were published as deferred,
   * and have never been delivered.
   */
  public record Marker(long before, String key) {}

  /**
   * A time at which a schedule has fired.
   *
   * @param revision distinguishes the schedule from a deleted one with the same name
   * @param millis in milliseconds since the epoch
   */
  public record Occurrence(String schedule, long revision, long millis) {}

  public static Marks of(List<Marker> markers) {
    return markers.isEmpty() ? NONE : new Marks(markers, List.of());
  }

  public boolean isEmpty() {
    return markers.isEmpty() && occurrences.isEmpty();
  }

  /** Approximate memory usage. */
  public int sizeBytes() {
    if (isEmpty()) {
      return 0;
    }
    int bytes = OVERHEAD_BYTES * (markers.size() + occurrences.size());
    for (Marker marker : markers) {
      bytes += marker.key().length();
    }
    for (Occurrence occurrence : occurrences) {
      bytes += occurrence.schedule().length();
    }
    return bytes;
  }

  /** Collects the marks of several appends, in their order. */
  public static final class Builder {
    private final List<Marker> markers = new ArrayList<>();
    private final List<Occurrence> occurrences = new ArrayList<>();

    /** Adds marks, with {@code distance} added to each offset. */
    public void add(Marks more, long distance) {
      if (!more.isEmpty()) {
        more.markers.forEach(each -> markers.add(new Marker(each.before + distance, each.key)));
        occurrences.addAll(more.occurrences);
      }
    }

    /** The collected marks; the builder must not be used afterward. */
    public Marks build() {
      return markers.isEmpty() && occurrences.isEmpty() ? NONE : new Marks(markers, occurrences);
    }
  }
}
