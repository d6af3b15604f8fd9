package io.herald.persistence.cursor;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.DeferredSpan.Changes;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Cursors with many chunks, compared with naive sets. */
class LargeCursorTest {
  private static final int OFFSETS = 20_000;
  private static final OffsetRanges NONE = OffsetRanges.EMPTY;

  private final long seed = Seeds.first();
  private final Random random = new Random(seed);

  @Test
  void rangesBehaveAsBitSets() {
    checkRanges(1);
  }

  @Test
  @Tag("long")
  void rangesMaySpanBillionsOfOffsets() {
    checkRanges(5_000_001);
  }

  private void checkRanges(long scale) {
    BitSet model = new BitSet();
    OffsetRanges ranges = NONE;
    for (int step = 0; step < Volume.reduced(600); step++) {
      BitSet other = randomBits();
      OffsetRanges before = ranges;
      long[] boundsBefore = bounds(model, scale);
      int from = random.nextInt(OFFSETS / 4);
      int to = OFFSETS - random.nextInt(OFFSETS / 4);
      int choice = random.nextInt(10);
      if (choice < 5) {
        ranges = ranges.union(ranges(other, scale));
        model.or(other);
      } else if (choice < 8) {
        ranges = ranges.without(ranges(other, scale));
        model.andNot(other);
      } else {
        model.clear(0, from);
        model.clear(to, 2 * OFFSETS);
        if (choice == 8) {
          ranges = ranges.within(from * scale, to * scale);
        } else {
          ranges = ranges.gapsWithin(from * scale, to * scale);
          model.flip(from, to);
        }
      }
      assertThat(bounds(ranges)).as("seed %d", seed).isEqualTo(bounds(model, scale));
      assertThat(bounds(before)).as("seed %d", seed).isEqualTo(boundsBefore);
      assertThat(ranges.offsetCount()).as("seed %d", seed).isEqualTo(model.cardinality() * scale);
      assertThat(ranges.contains(from * scale)).as("seed %d", seed).isEqualTo(model.get(from));
    }
  }

  @Test
  void wholeAndSplitFlushesBehaveAsANaiveCursor() throws IOException {
    for (int round = 0; round < Volume.reduced(10); round++) {
      BitSet finished = new BitSet();
      TreeMap<Integer, Integer> attempts = new TreeMap<>();
      CursorState state = CursorState.startingAt(0);
      for (int step = 0; step < 25; step++) {
        BitSet more = randomBits();
        more.andNot(finished);
        finished.or(more);
        PendingMessages.Builder changes = new PendingMessages.Builder(0);
        for (int offset : randomBits().stream().toArray()) {
          attempts.put(offset, random.nextInt(4));
          changes.append(offset, 0, attempts.get(offset));
        }
        attempts.keySet().removeIf(finished::get);
        attempts.values().removeIf(count -> count == PendingMessages.DEFAULT_ATTEMPTS);
        int floor = finished.nextClearBit(0);
        OffsetRanges listed = ranges(more, 1).within(floor, Long.MAX_VALUE);
        CursorAdvanced flush = flush(floor, listed, 2L * OFFSETS, changes.build());
        for (CursorAdvanced part : flush.split(1 + random.nextInt(2000))) {
          state = state.apply(part);
        }
        PendingMessages.Builder expected = new PendingMessages.Builder(0);
        attempts.forEach((offset, count) -> expected.append(offset, 0, count));
        OffsetRanges acked = ranges(finished, 1).within(floor, Long.MAX_VALUE);
        assertThat(state)
            .as("seed %d", seed)
            .isEqualTo(new CursorState(floor, acked, 2L * OFFSETS, expected.build()));
      }
      RecordSerializer serializer = new RecordSerializer();
      assertThat(serializer.fromBinary(serializer.toBinary(state), "CursorState")).isEqualTo(state);
    }
  }

  @Test
  void aFlushAllocatesLittleHoweverLargeTheCursorIs() {
    int count = 500_000;
    PendingMessages.Builder retried = new PendingMessages.Builder(count);
    for (long n = 0; n < count; n++) {
      retried.append(3 * n, 0, 2);
    }
    long readTo = 3L * count;
    CursorState state = new CursorState(0, every(3, count), readTo, retried.build());
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    int flushes = 5000;
    for (long n = 1; n <= flushes; n++) {
      long middle = 3 * (count / 2 + n);
      OffsetRanges finished = OffsetRanges.of(middle, middle + 1, readTo + 1, readTo + 3);
      readTo += 3;
      state = state.apply(flush(3 * n, finished, readTo, PendingMessages.EMPTY));
    }
    assertThat((threads.getCurrentThreadAllocatedBytes() - before) / flushes).isLessThan(50_000);
    assertThat(state.unfinished().offsetCount()).isEqualTo(count - flushes);
    assertThat(state.pending().size()).isEqualTo(count - 2 * flushes);
  }

  @Test
  @Tag("long")
  void theLargestCursorAndItsExpiryFitInRaftEntries() {
    OffsetRanges acked = every(1000, CursorState.RANGES_MAX);
    long readTo = 1000L * CursorState.RANGES_MAX;
    CursorState state = new CursorState(0, acked, readTo, PendingMessages.EMPTY);
    RecordSerializer serializer = new RecordSerializer();
    assertThat(serializer.toBinary(state).length + (3 << 20))
        .isLessThan(ReplicaSettings.CHANGE_BYTES_SAFE);

    OffsetRanges expired = state.unfinished().within(1, readTo);
    List<CursorAdvanced> parts =
        new CursorAdvanced(
                0,
                expired,
                readTo,
                PendingMessages.EMPTY,
                NONE,
                expired,
                0,
                NONE,
                0,
                Counters.ZERO,
                Changes.NONE)
            .split(50_000);
    for (CursorAdvanced part : parts) {
      assertThat(serializer.toBinary(part).length).isLessThan(1 << 20);
      state = state.apply(part);
    }
    assertThat(state.unfinished()).isEqualTo(OffsetRanges.of(0, 1));
    assertThat(state.retired().expired().count()).isEqualTo(expired.offsetCount());
  }

  /** All offsets except the multiples of {@code period}. */
  private static OffsetRanges every(long period, int count) {
    OffsetRanges.Builder ranges = new OffsetRanges.Builder(count);
    for (long n = 0; n < count; n++) {
      ranges.append(period * n + 1, period * (n + 1));
    }
    return ranges.build();
  }

  private static CursorAdvanced flush(
      long floor, OffsetRanges finished, long readTo, PendingMessages pending) {
    return new CursorAdvanced(
        floor, finished, readTo, pending, NONE, NONE, 0, NONE, 0, Counters.ZERO, Changes.NONE);
  }

  /** A few long ranges, or many short ones. */
  private BitSet randomBits() {
    BitSet bits = new BitSet();
    int count = 1 << random.nextInt(13);
    int lengthMax = count < 8 && random.nextBoolean() ? 2000 : 2;
    for (int i = 0; i < count; i++) {
      int start = random.nextInt(OFFSETS);
      bits.set(start, start + 1 + random.nextInt(lengthMax));
    }
    return bits;
  }

  private static OffsetRanges ranges(BitSet bits, long scale) {
    return OffsetRanges.of(bounds(bits, scale));
  }

  private static long[] bounds(BitSet bits, long scale) {
    var bounds = LongStream.builder();
    int start = bits.nextSetBit(0);
    while (start >= 0) {
      int end = bits.nextClearBit(start);
      bounds.add(start * scale).add(end * scale);
      start = bits.nextSetBit(end);
    }
    return bounds.build().toArray();
  }

  private static long[] bounds(OffsetRanges ranges) {
    long[] bounds = new long[2 * ranges.rangeCount()];
    for (int i = 0; i < ranges.rangeCount(); i++) {
      bounds[2 * i] = ranges.start(i);
      bounds[2 * i + 1] = ranges.end(i);
    }
    return bounds;
  }
}
