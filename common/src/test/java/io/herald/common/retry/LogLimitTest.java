package io.herald.common.retry;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class LogLimitTest {
  @Test
  void linesAreLimitedPerIntervalAndTheRestAreCounted() {
    LogLimit limit = new LogLimit(2, Duration.ofNanos(10));
    assertThat(limit.suffix(-5)).isEmpty();
    assertThat(limit.suffix(-5)).isEmpty();
    assertThat(limit.suffix(-5)).isNull();
    assertThat(limit.suffix(4)).isNull();
    assertThat(limit.suffix(5)).isEqualTo(" (2 similar failures suppressed)");
    assertThat(limit.suffix(14)).isEmpty();
    assertThat(limit.suffix(14)).isNull();
    assertThat(limit.allows(14)).isFalse();
    limit.reset();
    assertThat(limit.suffix(14)).isEmpty();
    assertThat(limit.allows(14)).isTrue();
  }
}
