package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Log output for a full disk. */
@Isolated
final class StoreMonitorTest {
  @Test
  void successfulWritesBetweenFailuresDoNotCountAsRecovery() {
    try (var log = CapturedLog.of(StoreMonitor.class).atLevel(Level.INFO);
        var monitor = new StoreMonitor(new FaultyStorage(), Path.of("data"))) {
      long begun = System.nanoTime();
      for (int i = 0; i < 100; i++) {
        monitor.failed("write", new IOException("No space left on device"));
        monitor.succeeded();
        monitor.check(begun);
      }
      assertThat(log.events()).extracting(ILoggingEvent::getLevel).containsOnly(Level.ERROR);
      assertThat(log.events()).hasSizeLessThan(10);
      log.clear();
      monitor.check(System.nanoTime() + Duration.ofMinutes(1).toNanos());
      monitor.check(System.nanoTime() + Duration.ofMinutes(2).toNanos());
      assertThat(log.lines()).containsExactly("The store in data can write again");
    }
  }
}
