package io.herald.persistence.replicated.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RaftBudgetTest {
  private static final long HEAP = 256 << 20;
  private static final int REPLICAS_MAX = 13;

  private static long cachedBytes(double share) {
    return 2 * RaftBudget.segmentBytes(share, HEAP, 128 << 20);
  }

  @Test
  void theReplicasOfAThreeNodeClusterHaveFullShares() {
    assertThat(cachedBytes(RaftBudget.shareAtStart(4))).isEqualTo(HEAP / 32);
    assertThat(cachedBytes(RaftBudget.shareBeside(3))).isEqualTo(HEAP / 32);
  }

  @Test
  void replicasCacheAtMostAFifthOfTheHeapHoweverTheyComeAndGo() {
    for (int atStart = 0; atStart <= REPLICAS_MAX; atStart++) {
      for (int remaining = 0; remaining <= atStart; remaining++) {
        long bytes = remaining * cachedBytes(RaftBudget.shareAtStart(atStart));
        for (int others = remaining; others < REPLICAS_MAX; others++) {
          bytes += cachedBytes(RaftBudget.shareBeside(others));
        }
        assertThat(bytes).isLessThan(HEAP / 5);
      }
    }
  }
}
