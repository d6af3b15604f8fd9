package io.herald.persistence.replicated.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RaftBudgetTest {
  private static final long HEAP = 256 << 20;
  private static final int REPLICAS_MAX = 13;

  private static long heapBytes(double share) {
    return RaftBudget.logShare(share, HEAP, 128 << 20).heapBytes();
  }

  @Test
  void theIndexAndTheCacheFitInAShareWhateverTheSizeOfTheEntries() {
    for (long heap = 64 << 20; heap <= 32L << 30; heap *= 2) {
      for (double part : new double[] {0.25, RaftBudget.shareAtStart(REPLICAS_MAX), 1}) {
        LogShare share = RaftBudget.logShare(part, heap, 128 << 20);
        for (long size = 64; size <= share.segmentBytes(); size *= 2) {
          long cached = 2 * Math.min(share.segmentEntries(), share.segmentBytes() / size);
          long kept = share.entriesMax(cached * size);
          assertThat((kept + cached) * LogShare.ENTRY_BYTES + cached * size)
              .isLessThanOrEqualTo(share.heapBytes());
          assertThat(kept).isGreaterThanOrEqualTo(6L * share.segmentEntries());
        }
      }
    }
  }

  @Test
  void theDefaultHeapKeepsAMinuteOf1500SmallEntriesASecond() {
    LogShare share = RaftBudget.logShare(1, 1 << 30, 128 << 20);
    long kept = share.entriesMax(2L * share.segmentEntries() * 200) - share.segmentEntries();
    assertThat(kept).isGreaterThan(60 * 1500);
  }

  @Test
  void theReplicasOfAThreeNodeClusterHaveFullShares() {
    assertThat(heapBytes(RaftBudget.shareAtStart(4))).isEqualTo(HEAP / 32);
    assertThat(heapBytes(RaftBudget.shareBeside(3))).isEqualTo(HEAP / 32);
  }

  @Test
  void replicasUseAtMostAFifthOfTheHeapHoweverTheyComeAndGo() {
    for (int atStart = 0; atStart <= REPLICAS_MAX; atStart++) {
      for (int remaining = 0; remaining <= atStart; remaining++) {
        long bytes = remaining * heapBytes(RaftBudget.shareAtStart(atStart));
        for (int others = remaining; others < REPLICAS_MAX; others++) {
          bytes += heapBytes(RaftBudget.shareBeside(others));
        }
        assertThat(bytes).isLessThan(HEAP / 5);
      }
    }
  }
}
