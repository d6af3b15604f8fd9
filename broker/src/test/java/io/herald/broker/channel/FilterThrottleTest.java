package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("fast")
class FilterThrottleTest {
  private static final long MILLI = 1_000_000;
  private static final long DURATION = 100_000 * MILLI;

  @ParameterizedTest
  @CsvSource({"1, 1", "1, 65", "50, 1", "20, 65"})
  void busyChannelsShareHalfOfTheirLoop(int channels, long messageMillis) throws Exception {
    var simulation = new FutureTask<>(() -> simulate(channels, messageMillis * MILLI));
    new Thread(simulation).start(); // the budget belongs to the thread
    long share = DURATION / 2 / channels;
    for (long worked : simulation.get()) {
      assertThat(worked).isBetween(share * 8 / 10, share * 11 / 10);
    }
  }

  private static long[] simulate(int channels, long messageNanos) {
    List<FilterThrottle> throttles = Stream.generate(FilterThrottle::new).limit(channels).toList();
    long[] worked = new long[channels];
    for (long now = 0; now < DURATION; now += MILLI / 10) {
      for (int channel = 0; channel < channels; channel++) {
        FilterThrottle throttle = throttles.get(channel);
        throttle.resumeIfDue(now);
        while (!throttle.isPaused()) {
          throttle.worked(now, now + messageNanos);
          now += messageNanos;
          worked[channel] += messageNanos;
        }
      }
    }
    return worked;
  }
}
