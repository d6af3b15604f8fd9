package io.herald.cluster.leadership;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;

class TransferDamperTest {
  private long now;
  private boolean isLoading;
  private boolean areOthersSettled = true;

  private TransferDamper damper() {
    return new TransferDamper(() -> isLoading, () -> areOthersSettled, () -> now);
  }

  private void pass(long seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
  }

  /** Without a cooldown, the shard would move about a hundred times. */
  @Test
  void aNodeThatLosesEveryShardThatItLoadsRarelyGetsOne() {
    for (int seed = 0; seed < 500; seed++) {
      Random random = new Random(seed);
      now = random.nextLong();
      TransferDamper damper = damper();
      int transfers = 0;
      for (long begun = now; now - begun < Duration.ofHours(1).toNanos(); pass(1)) {
        if (damper.mayBalance()) {
          transfers++;
          isLoading = true;
          pass(10L + random.nextInt(60));
          assertThat(damper.mayBalance()).as("seed %d", seed).isFalse();
          isLoading = false;
          damper.onShardLost();
        }
      }
      assertThat(transfers).as("seed %d", seed).isBetween(8, 12);
      pass(TransferDamper.COOLDOWN.max().toSeconds());
      assertThat(damper.mayBalance()).as("seed %d", seed).isTrue();
    }
  }

  @Test
  void occasionalFaultsDelayNothingEvenIfTheyCostSeveralShards() {
    TransferDamper damper = damper();
    for (int fault = 0; fault < 5; fault++) {
      damper.onShardLost();
      pass(TransferDamper.SAME_FAULT.toSeconds() - 1);
      damper.onShardLost();
      assertThat(damper.mayBalance()).isTrue();
      pass(TransferDamper.MEMORY.toSeconds());
    }
  }

  @Test
  void aNodeWaitsForOthersWithoutMakingThemWait() {
    areOthersSettled = false;
    assertThat(damper().mayBalance()).isFalse();
    assertThat(damper().isSettled()).isTrue();
  }

  @Test
  void endlessLoadingDoesNotStopTheBalancing() {
    TransferDamper damper = damper();
    isLoading = true;
    pass(TransferDamper.LOADING_MAX.toSeconds());
    assertThat(damper.mayBalance()).isTrue();
  }
}
