package io.herald.protocol.message;

import static io.herald.protocol.message.OffsetRun.firstEndingAfter;

import java.util.ArrayList;
import java.util.List;

/**
 * The partition keys of some messages, run-length encoded, so that an MPUB stores its key once.
 * Offsets are partition offsets, or zero-based indexes until offsets have been assigned. Immutable.
 *
 * @param runs in ascending order and without overlaps; messages between them have no key
 */
public record PartitionKeys(List<Run> runs) {
  public static final PartitionKeys NONE = new PartitionKeys(List.of());

  /** Approximate memory for one run in addition to its text. */
  private static final int OVERHEAD_BYTES = 80;

  /** The messages in {@code [from, to)}, which share a non-empty key. */
  public record Run(long from, long to, String key) implements OffsetRun {}

  public boolean isEmpty() {
    return runs.isEmpty();
  }

  /** The key of a message; empty if it has none. A binary search that allocates nothing. */
  public String of(long offset) {
    int found = firstEndingAfter(runs, offset);
    return found < runs.size() && runs.get(found).from() <= offset ? runs.get(found).key() : "";
  }

  /** The keys of the messages in {@code [from, to)}. */
  PartitionKeys within(long from, long to) {
    Builder some = new Builder();
    for (int n = firstEndingAfter(runs, from); n < runs.size() && runs.get(n).from() < to; n++) {
      Run run = runs.get(n);
      some.add(Math.max(from, run.from()), Math.min(to, run.to()), run.key());
    }
    return some.build();
  }

  /** Approximate memory usage. */
  int sizeBytes() {
    int bytes = 0;
    for (Run run : runs) {
      bytes += OVERHEAD_BYTES + run.key().length();
    }
    return bytes;
  }

  /** Collects keys in the order of their messages. */
  public static final class Builder {
    private final List<Run> runs = new ArrayList<>();
    private int sizeBytes;

    /**
     * Gives the messages in {@code [from, to)} a key. An empty key or range adds nothing.
     *
     * @throws IllegalArgumentException if the range begins before the end of the previous one
     */
    public void add(long from, long to, String key) {
      if (key.isEmpty() || from >= to) {
        return;
      }
      Run last = runs.isEmpty() ? null : runs.get(runs.size() - 1);
      if (last != null && from < last.to()) {
        throw new IllegalArgumentException("message " + from + " already has a key");
      }
      if (last != null && from == last.to() && key.equals(last.key())) {
        runs.set(runs.size() - 1, new Run(last.from(), to, last.key()));
      } else {
        runs.add(new Run(from, to, key));
        sizeBytes += OVERHEAD_BYTES + key.length();
      }
    }

    int sizeBytes() {
      return sizeBytes;
    }

    /** The collected keys; the builder must not be used afterward. */
    public PartitionKeys build() {
      return runs.isEmpty() ? NONE : new PartitionKeys(runs);
    }
  }
}
