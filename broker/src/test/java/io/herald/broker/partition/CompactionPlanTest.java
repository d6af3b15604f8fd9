package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.capacity.DiskPressure;
import io.herald.broker.history.Retention;
import io.herald.broker.history.Retention.Limit;
import io.herald.broker.partition.SegmentPlanner.Archive;
import io.herald.broker.partition.SegmentPlanner.Compact;
import io.herald.broker.partition.SegmentPlanner.Cursors;
import io.herald.broker.partition.SegmentPlanner.Needs;
import io.herald.broker.partition.SegmentPlanner.Usage;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the planner on logs with random message sizes, whose messages are finished at random. */
class CompactionPlanTest {
  private static final Retention TOO_LARGE = new Retention(1_000, 1, new Limit("", 0, false));
  private static final Retention EXPIRED = new Retention(0, 0, new Limit("", 0, false));
  private static final Retention FULL = new Retention(1_000, 0, new Limit("", 1, false));

  private final Map<Long, Usage> measured = new HashMap<>();
  private final List<Segment> log = new ArrayList<>();
  private final Map<Long, List<Long>> neededSizes = new HashMap<>();
  private long lastNumber;
  private long tail;
  private long writtenBytes;
  private long copiedBytes;
  private long copyBytesMax = Long.MAX_VALUE;
  private long now = 1;
  private boolean isEstimate;
  private int measurements;

  @Test
  void finishedMessagesNeverUseMostOfTheLogAndCopyingIsBounded() {
    long seed = Seeds.first();
    System.out.println("CompactionPlanTest: -Dseed=" + seed);
    Random random = new Random(seed);
    for (int round = 0; round < 2_000; round++) {
      if (log.size() < 30) {
        append(random.longs(1 + random.nextInt(60), 0, 17).map(bits -> 1L << bits).toArray());
      }
      for (List<Long> sizes : neededSizes.values()) {
        long threshold = random.nextInt(20) == 0 ? 1L << random.nextInt(17) : Long.MAX_VALUE;
        sizes.removeIf(size -> size >= threshold || random.nextInt(100) == 0);
      }
      settle(TOO_LARGE);
      long needed = log.stream().mapToLong(each -> usage(each).bytes()).sum();
      assertThat(log.stream().mapToLong(Segment::bytes).sum()).isLessThanOrEqualTo(2 * needed);
    }
    assertThat(copiedBytes).isPositive().isLessThanOrEqualTo(2 * writtenBytes);
  }

  @Test
  void aFullPartitionIsCompactedEvenForASmallGain() {
    append(1_000, 1_000, 1_000);
    append(1_000).clear();
    settle(TOO_LARGE);
    assertThat(log).hasSize(2);
    settle(FULL);
    assertThat(log).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anOldSegmentLosesEvenOneFinishedMessageButIsNotCopiedAtEveryCheck(boolean isCountEstimated) {
    isEstimate = isCountEstimated;
    List<Long> sizes = append(LongStream.generate(() -> 1_000_000).limit(100).toArray());
    settle(EXPIRED);
    assertThat(copiedBytes).as("everything is needed").isZero();

    sizes.remove(0);
    settle(EXPIRED);
    assertThat(log.get(0).messageCount()).isEqualTo(99);

    sizes.remove(0);
    now += 99_000;
    settle(EXPIRED);
    assertThat(log.get(0).messageCount()).isEqualTo(99);
    now += 1_000;
    settle(EXPIRED);
    assertThat(log.get(0).messageCount()).isEqualTo(98);
  }

  @Test
  void aFullDiskPreventsLargeCopies() {
    append(20 << 20, 1 << 30).remove(1);
    copyBytesMax = 16 << 20;
    settle(EXPIRED);
    assertThat(copiedBytes).isZero();
  }

  @Test
  void aSegmentIsNotReadAgainUntilThatCanChangeTheOutcome() {
    List<Long> sizes = append(LongStream.generate(() -> 50).limit(100).toArray());
    while (sizes.size() > 51) {
      sizes.remove(0);
      settle(TOO_LARGE);
    }
    assertThat(measurements).isEqualTo(1);
  }

  private List<Long> append(long... sizes) {
    List<Long> needed = new ArrayList<>(LongStream.of(sizes).boxed().toList());
    long bytes = LongStream.of(sizes).sum();
    log.add(
        new Segment(
            ++lastNumber, tail, tail + sizes.length, bytes, SegmentTimes.NONE, OffsetIndex.EMPTY));
    neededSizes.put(lastNumber, needed);
    tail += sizes.length;
    writtenBytes += bytes;
    return needed;
  }

  private Usage usage(Segment segment) {
    LongSummaryStatistics sizes =
        neededSizes.get(segment.number()).stream().mapToLong(size -> size).summaryStatistics();
    return new Usage(sizes.getCount(), sizes.getCount(), sizes.getSum(), sizes.getMax());
  }

  private void settle(Retention retention) {
    for (int steps = 0; ; steps++) {
      assertThat(steps).as("steps").isLessThan(1_000);
      var needs = new Needs(tail, each -> usage(each).count(), each -> isEstimate, measured);
      Optional<Compact> step =
          SegmentPlanner.plan(
                  Plans.log(Plans.manifest(log), tail, 0, now, copyBytesMax),
                  new Cursors(0, Optional.of(needs)),
                  Plans.rules(retention, 1),
                  DiskPressure.NONE,
                  Archive.NONE)
              .compact();
      if (step.isEmpty()) {
        return;
      }
      Segment segment = step.get().segment();
      if (step.get().kind() == Compact.Kind.MEASURE) {
        measurements++;
        measured.put(segment.number(), usage(segment));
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
              new SegmentTimes(0, 0, 0, now),
              OffsetIndex.EMPTY,
              usage.count(),
              old.endOffset(),
              ArchivedCopy.NONE));
      copiedBytes += usage.bytes();
    }
  }
}
