package io.herald.broker.history;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentTimes;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Offsets that compaction or a restore has left out are not messages. */
class LogExtentGapsTest {
  private final LogExtent extent =
      new LogExtent(
          List.of(
              new Segment(
                  -1,
                  0,
                  1000,
                  90,
                  SegmentTimes.NONE,
                  OffsetIndex.EMPTY,
                  3,
                  1000,
                  ArchivedCopy.NONE),
              new Segment(5, 1000, 1010, 300, SegmentTimes.NONE, OffsetIndex.EMPTY),
              new Segment(6, 9000, 9002, 60, SegmentTimes.NONE, OffsetIndex.EMPTY)));

  @Test
  void compactionLeavesGapsInAndBetweenSegments() {
    var restored = OffsetRanges.of(1100, 9000);
    assertThat(extent.compactedAway(0, 9002, restored)).isEqualTo(997 + 90);
    assertThat(extent.compactedAway(1000, 1010, restored)).isZero();
    OffsetRanges foreign = OffsetRanges.of(0, 900, 1000, 1050, 9000, 9002);
    assertThat(extent.compactedAway(0, 9002, restored.union(foreign))).isEqualTo(97 + 50);
    assertThat(List.of(999L, 1010L)).allMatch(extent::isInGap);
    assertThat(List.of(-1L, 1000L, 9001L)).noneMatch(extent::isInGap);
  }

  @Test
  void onlyStoredMessagesAreCounted() {
    assertThat(extent.messagesFrom(0)).isEqualTo(15);
    assertThat(extent.messagesFrom(1005)).isEqualTo(7);
    assertThat(extent.messagesFrom(5000)).isEqualTo(2);
  }

  @Test
  void theLastMessagesMayStartBeforeAGap() {
    assertThat(extent.offsetOfLast(1)).isEqualTo(9001);
    assertThat(extent.offsetOfLast(5)).isEqualTo(1007);
    assertThat(extent.offsetOfLast(99)).isZero();
  }
}
