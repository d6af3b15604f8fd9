package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ReplicaLagTest {
  private static final long ENTRIES_PER_SECOND = 100_000;

  private final ReplicaLag lag = new ReplicaLag();
  private long second = 100;

  /** Simulates one second of a busy leader and a replica that lags by {@code secondsBehind}. */
  private boolean tick(long secondsBehind) {
    long now = TimeUnit.SECONDS.toNanos(++second);
    lag.onCommitted(second * ENTRIES_PER_SECOND, true, now);
    lag.onApplied((second - secondsBehind) * ENTRIES_PER_SECOND, now);
    return lag.isCaughtUp();
  }

  @Test
  void aReplicaThatVariesBetweenTheThresholdsDoesNotFlap() {
    assertThat(tick(0)).isTrue();
    for (int n = 0; n < 100; n++) {
      assertThat(tick(n % 10)).isTrue();
    }
  }

  @Test
  void aReplicaThatStopsIsLaggingUntilItHasNearlyCaughtUp() {
    for (int behind = 0; behind <= 30; behind++) {
      assertThat(tick(behind)).as("%d s behind", behind).isEqualTo(behind <= 11);
    }
    assertThat(lag.entries()).isEqualTo(30 * ENTRIES_PER_SECOND);
    for (int behind = 29; behind >= 0; behind--) {
      assertThat(tick(behind)).as("%d s behind", behind).isEqualTo(behind <= 3);
    }
  }

  @Test
  void aReplicaThatFetchesASnapshotIsLaggingImmediately() {
    assertThat(tick(0)).isTrue();
    lag.onCopying();
    assertThat(lag.isCaughtUp()).isFalse();
  }

  @Test
  void onlyALeaderCanConfirmThatARestartedReplicaHasCaughtUp() {
    lag.onCommitted(7, false, 0);
    lag.onApplied(7, 0);
    assertThat(lag.isCaughtUp()).isFalse();
    lag.onCommitted(7, true, 1);
    lag.onApplied(7, 1);
    assertThat(lag.isCaughtUp()).isTrue();
  }
}
