package io.herald.broker.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.LatencyWindow.Summary;
import java.time.Duration;
import java.util.List;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Test;

class LatencyWindowTest {
  private static final long SECOND = 1_000_000_000;
  private static final Percentage ONE_PERCENT = Percentage.withPercentage(1);

  private final LatencyWindow window = window();

  private static LatencyWindow window() {
    return new LatencyWindow(List.of(1.0, 0.99, 0.5), Duration.ofSeconds(10), LatencyWindow.EXACT);
  }

  @Test
  void percentilesAreAccurateToOnePercent() {
    for (int millis = 1; millis <= 1000; millis++) {
      window.add(millis * 1_000_000L, 1, 0);
    }
    assertShown(sum(0, window), 1000, 1000, 990, 500);
  }

  @Test
  void latenciesLeaveTheWindowInHalves() {
    window.add(900_000_000, 1, SECOND);
    window.add(100_000_000, 1, 6 * SECOND);
    assertShown(sum(9 * SECOND, window), 2, 900, 900, 100);
    assertShown(sum(11 * SECOND, window), 1, 100, 100, 100);
    assertShown(sum(16 * SECOND, window), 0, 0, 0, 0);
    window.add(100_000_000, 1, 1000 * SECOND);
    assertShown(sum(1000 * SECOND, window), 1, 100, 100, 100);
  }

  @Test
  void aTopicsChannelsAreAggregated() {
    LatencyWindow other = window();
    window.add(100_000_000, 1, 0);
    other.add(200_000_000, 1, 0);
    other.add(300_000_000, 1, 0);
    assertShown(sum(0, window, other), 3, 300, 300, 200);
    assertThat(LatencyWindow.sum(List.of(), 0)).isEqualTo(new Summary(0, List.of()));
  }

  @Test
  void aClockThatWasSetBackDoesNoHarm() {
    window.add(-5, 1, 0);
    window.add(Long.MAX_VALUE, 1, 0);
    assertThat(sum(0, window).count()).isEqualTo(2);
  }

  private static Summary sum(long now, LatencyWindow... windows) {
    return LatencyWindow.sum(List.of(windows), now);
  }

  private static void assertShown(Summary shown, long count, long... millis) {
    assertThat(shown.count()).isEqualTo(count);
    assertThat(shown.percentiles())
        .extracting(LatencyWindow.Percentile::quantile)
        .containsExactly(1.0, 0.99, 0.5);
    for (int n = 0; n < millis.length; n++) {
      assertThat(shown.percentiles().get(n).nanos()).isCloseTo(millis[n] * 1_000_000, ONE_PERCENT);
    }
  }
}
