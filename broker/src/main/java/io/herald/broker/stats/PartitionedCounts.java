package io.herald.broker.stats;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * The counters of a topic, a channel or a client across all partitions on this node. Each partition
 * writes its own counters; readers get the combined values.
 */
public abstract class PartitionedCounts {
  private static final Counts[] NONE = {};

  private volatile Counts[] parts = NONE; // by partition; null where there is none

  PartitionedCounts() {}

  /** A partition's counters, created on first use. The writer retains the reference. */
  public final synchronized Counts partition(int index) {
    Counts[] known = parts;
    if (index < known.length && known[index] != null) {
      return known[index];
    }
    Counts[] more = Arrays.copyOf(known, Math.max(known.length, index + 1));
    more[index] = new Counts();
    parts = more;
    return more[index];
  }

  /** Removes a partition that has left this node. */
  synchronized void removePartition(int index) {
    Counts[] known = parts;
    if (index < known.length) {
      Counts[] fewer = known.clone();
      fewer[index] = null;
      parts = Arrays.stream(fewer).allMatch(Objects::isNull) ? NONE : fewer;
    }
  }

  /** The combined value of all partitions. */
  public final long value(Count count) {
    long all = 0;
    for (Counts part : parts) {
      if (part != null) {
        all = count.combine(all, part.value(count));
      }
    }
    return all;
  }

  /** The combined {@link Counts#total} of all partitions. */
  public final long total(Count count) {
    long all = 0;
    for (Counts part : parts) {
      if (part != null) {
        all = count.combine(all, part.total(count));
      }
    }
    return all;
  }

  /** The value of a partition; 0 if it is not on this node. */
  public final long value(int partition, Count count) {
    Counts[] known = parts;
    return partition < known.length && known[partition] != null ? known[partition].value(count) : 0;
  }

  /** Whether no partition is on this node. */
  final boolean hasNoPartition() {
    return parts.length == 0;
  }

  public final IntStream partitions() {
    Counts[] known = parts;
    return IntStream.range(0, known.length).filter(partition -> known[partition] != null);
  }

  public final int partitionCount() {
    int count = 0;
    for (Counts part : parts) {
      count += part == null ? 0 : 1;
    }
    return count;
  }

  /** The counters of all partitions, in partition order. */
  public final List<Counts> parts() {
    return Arrays.stream(parts).filter(Objects::nonNull).toList();
  }
}
