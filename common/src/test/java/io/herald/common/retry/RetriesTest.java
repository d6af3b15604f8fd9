package io.herald.common.retry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RetriesTest {
  private final AtomicLong nanos = new AtomicLong();
  private final List<String> log = new ArrayList<>();
  private final Retries retries =
      new Retries(
          Duration.ofMinutes(1),
          IOException.class::isInstance,
          log::add,
          nanos::get,
          nanos::addAndGet);

  private String upAfter(Duration outage) throws IOException {
    if (nanos.get() < outage.toNanos()) {
      throw new IOException("down");
    }
    return "up";
  }

  @Test
  void aShortOutageIsReportedOnce() throws IOException {
    assertThat(retries.run(() -> upAfter(Duration.ofSeconds(3)))).isEqualTo("up");
    assertThat(log).containsExactly("retrying: down");
  }

  @Test
  void aLongOutageFailsAtTheTimeout() {
    assertThatThrownBy(() -> retries.run(() -> upAfter(Duration.ofHours(1)))).hasMessage("down");
    assertThat(Duration.ofNanos(nanos.get()).toSeconds()).isBetween(60L, 70L);
  }

  @Test
  void anotherFailureIsFinal() {
    assertThatThrownBy(() -> retries.run(() -> Integer.parseInt("x")))
        .isInstanceOf(NumberFormatException.class);
    assertThat(nanos).hasValue(0);
  }
}
