package io.herald.cluster.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class BusyTimeTest {
  private long seconds = -100; // a monotonic clock may be negative
  private final BusyTime time = new BusyTime(() -> TimeUnit.SECONDS.toNanos(seconds));

  @Test
  void onlyBusyPeriodsCountIncludingTheCurrentOne() {
    time.busy(true);
    seconds += 1;
    time.busy(true);
    seconds += 2;
    assertThat(time.seconds()).isEqualTo(3);

    time.busy(false);
    seconds += 50;
    time.busy(false);
    time.add(TimeUnit.SECONDS.toNanos(4));
    assertThat(time.seconds()).isEqualTo(7);
  }
}
