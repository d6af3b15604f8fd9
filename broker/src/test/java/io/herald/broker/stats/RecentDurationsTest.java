package io.herald.broker.stats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.herald.broker.stats.LatencyWindow.Percentile;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RecentDurationsTest {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long MINUTE = TimeUnit.MINUTES.toNanos(1);

  private final LatencyWindow durations =
      new ChannelStats(new ChannelName("billing"), 0).finishDelays;

  private List<Long> nanos() {
    return durations.read(0).percentiles().stream().map(Percentile::nanos).toList();
  }

  /** From a millisecond to a month. */
  @ParameterizedTest
  @ValueSource(longs = {1, 3, 7, 8, 1000, 65_536, 3_600_000, 30L * 24 * 3_600_000})
  void aDurationIsAccurateTo25Percent(long millis) {
    durations.add(millis * MILLI, 1000, 0);
    assertThat(nanos())
        .allSatisfy(found -> assertThat(found).isCloseTo(millis * MILLI, withinPercentage(25)));
  }

  @Test
  void percentilesDivideTheMessages() {
    durations.add(2 * MILLI, 90, 0);
    durations.add(70 * MILLI, 7, 0);
    durations.add(900 * MILLI, 3, 0);
    assertThat(durations.read(0).count()).isEqualTo(100);
    assertThat(nanos().get(0)).isCloseTo(2 * MILLI, withinPercentage(25));
    assertThat(nanos().get(1)).isCloseTo(70 * MILLI, withinPercentage(25));
    assertThat(nanos().get(2)).isCloseTo(900 * MILLI, withinPercentage(25));
  }

  @Test
  void oldDurationsAreEvicted() {
    long start = -3 * MINUTE; // the monotonic clock may start at any value
    durations.add(900 * MILLI, 10, start);
    durations.add(2 * MILLI, 10, start + 6 * MINUTE);
    assertThat(durations.read(start + 7 * MINUTE).count()).isEqualTo(20);
    assertThat(durations.read(start + 11 * MINUTE).count()).isEqualTo(10);
    assertThat(durations.read(start + 60 * MINUTE).count()).isZero();
  }

  @Test
  void outOfRangeDurationsGoToTheNearestBucket() {
    durations.add(-5, 1, 0);
    durations.add(Long.MAX_VALUE, 1, 0);
    assertThat(nanos().get(0)).isEqualTo(1000);
    assertThat(nanos().get(2)).isGreaterThan(TimeUnit.DAYS.toNanos(40));
  }
}
