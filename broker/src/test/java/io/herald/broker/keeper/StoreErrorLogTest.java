package io.herald.broker.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class StoreErrorLogTest {
  @Test
  void thousandsOfFailuresLogOneLineEveryFewSeconds() {
    StoreErrorLog trouble = new StoreErrorLog();
    long now = System.nanoTime();
    assertThat(trouble.line("topic|t", "could not be written", now))
        .isEqualTo("topic|t could not be written; retrying");
    for (int n = 0; n < 3000; n++) {
      assertThat(trouble.line("topic|" + n, "could not be written", now + n)).isNull();
    }
    assertThat(trouble.line("topic|t", "cannot be read", now + Duration.ofSeconds(10).toNanos()))
        .isEqualTo("topic|t cannot be read; retrying (3000 similar failures suppressed)");
  }
}
