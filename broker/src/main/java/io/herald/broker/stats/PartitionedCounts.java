package io.herald.broker.stats;

import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.Priority;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The counters of a topic, a channel or a client across all partitions on this node. Each partition
 * writes its own counters; readers get the combined values.
 */
public abstract class PartitionedCounts {
  record Part(int index, Counts counts) {}

  private static final Comparator<Part> BY_INDEX = Comparator.comparingInt(Part::index);

  private volatile List<Part> parts = List.of(); // immutable, and sorted by index

  PartitionedCounts() {}

  /** A partition's counters, created on first use. The partition keeps and updates them. */
  public final synchronized Counts partition(int index) {
    int position = position(parts, index);
    if (position >= 0) {
      return parts.get(position).counts();
    }
    Part added = new Part(index, new Counts());
    List<Part> more = new ArrayList<>(parts);
    more.add(-position - 1, added);
    parts = List.copyOf(more);
    return added.counts();
  }

  private static int position(List<Part> known, int index) {
    return Collections.binarySearch(known, new Part(index, null), BY_INDEX);
  }

  synchronized void removePartition(int index) {
    parts = parts.stream().filter(part -> part.index() != index).toList();
  }

  public final long value(Count count) {
    long all = 0;
    for (Part part : parts) {
      all = count.combine(all, part.counts().value(count));
    }
    return all;
  }

  public final long total(Count count) {
    long all = 0;
    for (Part part : parts) {
      all = count.combine(all, part.counts().total(count));
    }
    return all;
  }

  /**
   * The part of {@code messages}, a {@link #total} of {@link Count#MESSAGES}, that was not counted
   * on this node. The difference of the two is exact even if a partition has moved in between.
   */
  public final long inherited(long messages) {
    return Math.max(0, messages - value(Count.MESSAGES));
  }

  /** A snapshot of all totals. */
  public final Counts totals() {
    Counts totals = Counts.of(this::total);
    totals.set(Count.INHERITED, inherited(totals.value(Count.MESSAGES)));
    return totals;
  }

  /** The value of a partition; 0 if it is not on this node. */
  public final long value(int partition, Count count) {
    List<Part> known = parts;
    int position = position(known, partition);
    return position < 0 ? 0 : known.get(position).counts().value(count);
  }

  final boolean hasNoPartition() {
    return parts.isEmpty();
  }

  /** The indexes of the partitions in ascending order. */
  public final IntStream partitions() {
    return parts.stream().mapToInt(Part::index);
  }

  /** The indexes of the partitions that have this priority, in ascending order. */
  public final IntStream partitions(Priority priority) {
    return partitions().filter(index -> Priority.of(index) == priority);
  }

  public final int partitionCount() {
    List<Part> known = parts;
    return known.size() - (position(known, MessageId.OVERFLOW_PARTITION) >= 0 ? 1 : 0);
  }

  /** Whether the overflow partition is among those on this node. */
  public final boolean hasOverflow() {
    return position(parts, MessageId.OVERFLOW_PARTITION) >= 0;
  }

  final List<Part> indexedParts() {
    return parts;
  }

  public final List<Counts> parts() {
    return parts.stream().map(Part::counts).toList();
  }
}
