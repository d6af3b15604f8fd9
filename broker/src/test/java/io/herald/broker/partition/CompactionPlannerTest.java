package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.CompactionPlanner.Policy;
import io.herald.broker.partition.CompactionPlanner.Step;
import io.herald.broker.partition.CompactionPlanner.Usage;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the planner on logs with random message sizes, whose messages are finished at random. */
@Tag("fast")
class CompactionPlannerTest {
  private final CompactionPlanner planner = new CompactionPlanner();
  private final List<Segment> log = new ArrayList<>();
  private final Map<Long, List<Long>> neededSizes = new HashMap<>();
  private long lastNumber;
  private long tail;
  private long writtenBytes;
  private long copiedBytes;
  private int measurements;

  @Test
  void finishedMessagesNeverUseMostOfTheLogAndCopyingIsBounded() {
    long seed = Long.getLong("herald.model.seed", System.nanoTime());
    System.out.println("CompactionPlannerTest: -Dherald.model.seed=" + seed);
    Random random = new Random(seed);
    for (int round = 0; round < 2_000; round++) {
      if (log.size() < 30) {
        append(random.longs(1 + random.nextInt(60), 0, 17).map(bits -> 1L << bits).toArray());
      }
      for (List<Long> sizes : neededSizes.values()) {
        long threshold = random.nextInt(20) == 0 ? 1L << random.nextInt(17) : Long.MAX_VALUE;
        sizes.removeIf(size -> size >= threshold || random.nextInt(100) == 0);
      }
      settle(Policy.ROUTINE);
      long needed = log.stream().mapToLong(each -> usage(each).bytes()).sum();
      assertThat(log.stream().mapToLong(Segment::bytes).sum()).isLessThanOrEqualTo(2 * needed);
    }
    assertThat(copiedBytes).isPositive().isLessThanOrEqualTo(2 * writtenBytes);
  }

  @Test
  void aFullPartitionIsCompactedEvenForASmallGain() {
    append(1_000, 1_000, 1_000);
    append(1_000).clear();
    settle(Policy.ROUTINE);
    assertThat(log).hasSize(2);
    settle(Policy.PARTITION_FULL);
    assertThat(log).hasSize(1);
  }

  @Test
  void aFullDiskPreventsLargeCopies() {
    append(20 << 20, 1 << 30).remove(1);
    settle(Policy.DISK_FULL);
    assertThat(copiedBytes).isZero();
  }

  @Test
  void aSegmentIsNotReadAgainUntilThatCanChangeTheOutcome() {
    List<Long> sizes = append(LongStream.generate(() -> 50).limit(100).toArray());
    while (sizes.size() > 51) {
      sizes.remove(0);
      settle(Policy.ROUTINE);
    }
    assertThat(measurements).isEqualTo(1);
  }

  private List<Long> append(long... sizes) {
    List<Long> needed = new ArrayList<>(LongStream.of(sizes).boxed().toList());
    long bytes = LongStream.of(sizes).sum();
    log.add(new Segment(++lastNumber, tail, tail + sizes.length, bytes, 0, OffsetIndex.EMPTY));
    neededSizes.put(lastNumber, needed);
    tail += sizes.length;
    writtenBytes += bytes;
    return needed;
  }

  private Usage usage(Segment segment) {
    LongSummaryStatistics sizes =
        neededSizes.get(segment.number()).stream().mapToLong(size -> size).summaryStatistics();
    return new Usage(sizes.getCount(), sizes.getSum(), sizes.getMax());
  }

  private void settle(Policy policy) {
    for (int steps = 0; ; steps++) {
      assertThat(steps).as("steps").isLessThan(1_000);
      planner.retain(log);
      Optional<Step> step = planner.next(log, each -> usage(each).count(), policy);
      if (step.isEmpty()) {
        return;
      }
      Segment segment = step.get().segment();
      if (step.get().isMeasurement()) {
        measurements++;
        planner.measured(segment, usage(segment));
      } else {
        rewrite(segment);
      }
    }
  }

  private void rewrite(Segment old) {
    int at = log.indexOf(old);
    assertThat(log.subList(0, at)).allMatch(Segment::isCompacted);
    Usage usage = usage(old);
    List<Long> sizes = neededSizes.remove(old.number());
    log.remove(at);
    if (usage.count() > 0) {
      lastNumber++;
      long number = -lastNumber;
      neededSizes.put(number, sizes);
      log.add(
          at,
          new Segment(
              number,
              old.baseOffset(),
              old.endOffset(),
              usage.bytes(),
              0,
              OffsetIndex.EMPTY,
              usage.count()));
      copiedBytes += usage.bytes();
    }
  }
}
