package io.herald.common.retry;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BackoffTest {
  @Test
  void exactDelaysDoubleUpToTheMaximumAndNeverOverflow() {
    var backoff = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(15));
    assertThat(
            LongStream.of(-1, 0, 1, 2, 3, 4, 34, 63, 64, Long.MAX_VALUE)
                .map(retries -> backoff.exactDelay(retries).toSeconds()))
        .containsExactly(1L, 1L, 2L, 4L, 8L, 15L, 15L, 15L, 15L, 15L);
  }

  @ParameterizedTest
  @CsvSource({
    "100, 1000, 0, 100, 125",
    "100, 1000, 2, 400, 500",
    "100, 900, 3, 720, 900",
    "100, 1000, 99, 800, 1000",
    "100, 110, 0, 100, 110",
    "100, 1, 0, 1, 1",
    "0, 1000, 99, 0, 0"
  })
  void jitterFillsARangeWithinTheLimits(long min, long max, int retries, long from, long to) {
    var backoff = new Backoff(Duration.ofNanos(min), Duration.ofNanos(max));
    var random = new SplittableRandom(1);
    var delays =
        LongStream.generate(() -> backoff.delay(retries, random).toNanos())
            .limit(10_000)
            .summaryStatistics();
    assertThat(delays.getMin()).isEqualTo(from);
    assertThat(delays.getMax()).isEqualTo(to);
  }
}
