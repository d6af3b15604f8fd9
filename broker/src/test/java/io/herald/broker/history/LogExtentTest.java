package io.herald.broker.history;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Compares the estimated bytes after an offset with the bytes actually appended. */
class LogExtentTest {
  private static final int BATCH_BYTES_MAX = 192 * 1024;

  /** An index entry covers 256 KiB plus the batch that crosses that boundary. */
  private static final double ENTRY_BYTES_MAX = 256 * 1024 + BATCH_BYTES_MAX;

  @Test
  void theEstimateIsWithinOneEntryOfTheIndex() {
    long seed = Seeds.first();
    for (int run = 0; run < 20; run++, seed++) {
      check(seed);
    }
  }

  private static void check(long seed) {
    Random random = new Random(new SplittableRandom(seed).nextLong());
    List<Segment> segments = new ArrayList<>();
    TreeMap<Long, Long> bytesBefore = new TreeMap<>(); // keyed by each batch's first offset
    long offset = 1000;
    long total = 0;
    for (int number = 1; number <= 4; number++) {
      long base = offset;
      SegmentState state = SegmentState.EMPTY;
      int batches = random.nextInt(60);
      for (int n = 1; n <= batches; n++) {
        int count = 1 + random.nextInt(50);
        int size =
            MessageFrame.HEADER_BYTES
                + random.nextInt(random.nextInt(10) == 0 ? BATCH_BYTES_MAX : 30_000);
        bytesBefore.put(offset, total);
        state = state.apply(appended(offset, count, size), n);
        offset += count;
        total += size;
      }
      segments.add(
          new Segment(number, base, offset, state.bytes(), SegmentTimes.NONE, state.index()));
    }
    bytesBefore.put(offset, total);
    LogExtent extent = new LogExtent(segments);
    assertThat(extent.bytes()).isEqualTo(total);
    for (var each : bytesBefore.entrySet()) {
      assertThat((double) extent.bytesOf(OffsetRanges.of(each.getKey(), Long.MAX_VALUE)))
          .as("behind %d, seed %d", each.getKey(), seed)
          .isCloseTo((double) (total - each.getValue()), within(ENTRY_BYTES_MAX));
    }
    for (Segment segment : segments) { // exact where a segment begins
      assertThat(extent.bytesOf(OffsetRanges.of(segment.baseOffset(), Long.MAX_VALUE)))
          .isEqualTo(total - bytesBefore.get(segment.baseOffset()));
    }
    assertThat(extent.bytesOf(OffsetRanges.of(0, Long.MAX_VALUE))).isEqualTo(total);
    assertThat(extent.bytesOf(OffsetRanges.of(offset + 5, Long.MAX_VALUE))).isZero();
  }

  private static MessagesAppended appended(long offset, int count, int size) {
    return new MessagesAppended(
        new MessageBatch(offset, count, new byte[size], 0, size, Deferrals.NONE));
  }
}
