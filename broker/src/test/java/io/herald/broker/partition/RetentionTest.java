package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.history.Retention;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.SealedMarks;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.persistence.partition.WaitingBacklog;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RetentionTest {
  /** Segments [0,100) of 1000 bytes sealed at 10, [100,200) of 500 at 20, and an open one. */
  private static final ManifestState MANIFEST =
      new ManifestState(
          0,
          List.of(
              new Segment(1, 0, 100, 1000, SegmentTimes.NONE.sealed(10, 0), OffsetIndex.EMPTY),
              new Segment(2, 100, 200, 500, SegmentTimes.NONE.sealed(20, 0), OffsetIndex.EMPTY),
              Segment.open(3, 200)),
          Map.of(),
          -1,
          KeyLog.EMPTY,
          0,
          List.of(),
          0,
          Restores.NONE,
          0,
          false,
          Map.of(),
          Audiences.NONE,
          KeyBlocks.NONE,
          WaitingBacklog.NONE,
          SealedMarks.NONE);

  private static Retention retention(long ageMillis, long bytesMax, long limitBytes) {
    Retention.Limit limit = new Retention.Limit("limit-bytes", limitBytes, false);
    return new Retention(ageMillis, bytesMax, limit);
  }

  private static Retention dropping(long limitBytes) {
    return new Retention(1_000_000, 0, new Retention.Limit("limit-bytes", limitBytes, true));
  }

  private static long dropTo(Retention retention) {
    return Plans.routine(retention, MANIFEST, 0, 50, 30).dropTo();
  }

  private static long sealAt(Retention retention, long sealedBytes) {
    return Plans.rules(retention, 64).sealAtBytes(sealedBytes);
  }

  private static List<Long> expired(Retention retention, long finishedTo, long nowMillis) {
    return Plans.routine(retention, MANIFEST, finishedTo, 50, nowMillis).delete().stream()
        .map(Segment::number)
        .toList();
  }

  @Test
  void segmentsAreDeletedWhenTheyAreOldEnough() {
    Retention age = retention(5, 0, 0);
    assertThat(expired(age, 1000, 14)).isEmpty();
    assertThat(expired(age, 1000, 15)).containsExactly(1L);
    assertThat(expired(age, 1000, 25)).containsExactly(1L, 2L);
  }

  @Test
  void neededSegmentsAndTheOpenSegmentAreRetained() {
    Retention none = retention(0, 1, 0);
    assertThat(expired(none, 99, 1000)).isEmpty();
    assertThat(expired(none, 100, 1000)).containsExactly(1L);
    assertThat(expired(none, Long.MAX_VALUE, 1000)).containsExactly(1L, 2L);
  }

  @Test
  void youngSegmentsAreDeletedOnlyToMeetTheSizeLimit() {
    long old = 1_000_000;
    assertThat(expired(retention(old, 1551, 0), 1000, 30)).isEmpty();
    assertThat(expired(retention(old, 1550, 0), 1000, 30)).containsExactly(1L);
    assertThat(expired(retention(old, 550, 0), 1000, 30)).containsExactly(1L, 2L);
  }

  @Test
  void finishedMessagesAlsoCountTowardsTheLimit() {
    assertThat(expired(retention(1_000_000, 0, 1551), 1000, 30)).isEmpty();
    assertThat(expired(retention(1_000_000, 0, 1550), 1000, 30)).containsExactly(1L);
  }

  @Test
  void aPartitionIsFullAtItsLimitAndNeverWithoutOne() {
    assertThat(retention(0, 0, 100).isFull(99)).isFalse();
    assertThat(retention(0, 0, 100).isFull(100)).isTrue();
    assertThat(retention(0, 100, 0).isFull(Long.MAX_VALUE)).isFalse();
  }

  @Test
  void onlyAFullDropOldestPartitionDropsAndNoMoreThanNecessary() {
    assertThat(dropTo(retention(0, 0, 1))).isZero();
    assertThat(dropTo(dropping(1551))).isZero();
    assertThat(dropTo(dropping(1550))).isEqualTo(100);
    assertThat(dropTo(dropping(551))).isEqualTo(100);
    assertThat(dropTo(dropping(550))).isEqualTo(200);
    assertThat(dropTo(dropping(1))).as("the open segment stays").isEqualTo(200);
  }

  @Test
  void droppedSegmentsAreDeletedOnceEveryChannelHasPassedThem() {
    ManifestState dropped = MANIFEST.apply(new ManifestEvent.MessagesDropped(100));
    Retention none = retention(1_000_000, 0, 0);
    assertThat(Plans.routine(none, dropped, 99, 50, 30).delete()).isEmpty();
    assertThat(Plans.routine(none, dropped, 100, 50, 30).delete()).hasSize(1);
    assertThat(Plans.routine(none, dropped, 200, 50, 30).delete()).hasSize(1);
  }

  @Test
  void segmentsAreSmallEnoughThatSomeCanBeDeleted() {
    assertThat(sealAt(retention(0, 0, 0), 0)).isEqualTo(64);
    assertThat(sealAt(retention(0, 100, 0), 0)).isEqualTo(25);
    assertThat(sealAt(retention(0, 100, 80), 0)).isEqualTo(20);
    assertThat(sealAt(retention(0, 1, 0), 0)).isEqualTo(1);
    assertThat(sealAt(retention(0, 1, 0), 80)).as("grows with the backlog").isEqualTo(10);
  }
}
