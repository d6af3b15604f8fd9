package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Seeds;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RateLimitTest {
  private final RateLimit limit = new RateLimit();

  @Test
  void withoutALimitEverythingIsAllowed() {
    limit.used(1_000_000);
    assertThat(limit.left(0)).isEqualTo(Integer.MAX_VALUE);
    assertThat(limit.nextMillis()).isEqualTo(Long.MAX_VALUE);
  }

  /** For any pattern of use and polling, the rate never significantly exceeds the limit. */
  @Test
  void theRateIsEnforced() {
    for (long perSecond : new long[] {1, 7, 1000, 5_000_000}) {
      long seed = Seeds.first() + perSecond;
      Random random = new Random(seed);
      limit.set((double) perSecond);
      long now = 1_000_000;
      long begun = now;
      limit.left(now);
      long used = 0;
      long largest = 0;
      while (now < begun + 100_000) {
        int left = limit.left(now);
        long amount = left == 0 ? 0 : random.nextInt(4) == 0 ? left + random.nextInt(5) : left;
        limit.used(amount);
        used += amount;
        largest = Math.max(largest, amount);
        now = Math.min(limit.nextMillis(), now + 1 + random.nextInt(50));
      }
      double seconds = (now - begun) / 1000.0;
      assertThat(used)
          .as("%d a second, seed %d", perSecond, seed)
          .isLessThanOrEqualTo((long) (seconds * perSecond) + perSecond / 10 + largest + 1)
          .isGreaterThan((long) (0.8 * seconds * perSecond) - 2);
    }
  }

  @Test
  void itStartsImmediatelyAtAnyClockValue() {
    for (long perSecond : new long[] {8 << 20, 10_000_000, Long.MAX_VALUE}) {
      limit.set((double) perSecond);
      assertThat(limit.left(1_797_894_183_861L)).isPositive();
    }
  }

  @Test
  void aLongIdlePeriodDoesNotAllowABurst() {
    limit.set(100);
    assertThat(limit.left(1_000_000)).isEqualTo(10);
    assertThat(limit.left(2_000_000)).isEqualTo(10);
    limit.used(30); // one large delivery
    assertThat(limit.left(2_000_100)).isZero();
    assertThat(limit.nextMillis()).isEqualTo(2_000_100 + 110);
  }
}
