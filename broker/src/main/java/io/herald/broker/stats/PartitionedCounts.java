package io.herald.broker.stats;

import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.message.MessageId;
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

  private volatile Counts[] parts = NONE; // by TopicSpec.slotOf; null where there is none

  PartitionedCounts() {}

  /** A partition's counters, created on first use. The writer retains the reference. */
  public final synchronized Counts partition(int index) {
    Counts known = find(index);
    if (known != null) {
      return known;
    }
    int slot = TopicSpec.slotOf(index);
    Counts[] more = Arrays.copyOf(parts, Math.max(parts.length, slot + 1));
    more[slot] = new Counts();
    parts = more;
    return more[slot];
  }

  private Counts find(int index) {
    Counts[] known = parts;
    int slot = TopicSpec.slotOf(index);
    return slot < known.length ? known[slot] : null;
  }

  /** Removes a partition that has left this node. */
  synchronized void removePartition(int index) {
    if (find(index) != null) {
      Counts[] fewer = parts.clone();
      fewer[TopicSpec.slotOf(index)] = null;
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
    Counts known = find(partition);
    return known == null ? 0 : known.value(count);
  }

  /** Whether no partition is on this node. */
  final boolean hasNoPartition() {
    return parts.length == 0;
  }

  /** Whether the overflow partition is on this node. */
  public final boolean hasOverflow() {
    return find(MessageId.OVERFLOW_PARTITION) != null;
  }

  /** The indexes of the partitions in ascending order, including the overflow. */
  public final IntStream partitions() {
    return IntStream.concat(
            IntStream.range(0, parts.length - 1), IntStream.of(MessageId.OVERFLOW_PARTITION))
        .filter(index -> find(index) != null);
  }

  /** The number of partitions, without the overflow. */
  public final int partitionCount() {
    Counts[] known = parts;
    int count = 0;
    for (int slot = TopicSpec.slotOf(0); slot < known.length; slot++) {
      count += known[slot] == null ? 0 : 1;
    }
    return count;
  }

  /** The counters of all partitions, with the overflow first. */
  public final List<Counts> parts() {
    return Arrays.stream(parts).filter(Objects::nonNull).toList();
  }
}
