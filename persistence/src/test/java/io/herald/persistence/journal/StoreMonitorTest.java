package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

/** Log output for a full disk. */
@Isolated
final class StoreMonitorTest {
  @Test
  void successfulWritesBetweenFailuresDoNotCountAsRecovery() {
    var logger = (Logger) LoggerFactory.getLogger(StoreMonitor.class);
    var seen = new ListAppender<ILoggingEvent>();
    seen.start();
    logger.addAppender(seen);
    logger.setLevel(Level.INFO);
    try (var monitor = new StoreMonitor(new FaultyStorage(), Path.of("data"))) {
      long begun = System.nanoTime();
      for (int i = 0; i < 100; i++) {
        monitor.failed("write", new IOException("No space left on device"));
        monitor.succeeded();
        monitor.check(begun);
      }
      assertThat(seen.list).extracting(ILoggingEvent::getLevel).containsOnly(Level.ERROR);
      assertThat(seen.list).hasSizeLessThan(10);
      seen.list.clear();
      monitor.check(System.nanoTime() + Duration.ofMinutes(1).toNanos());
      monitor.check(System.nanoTime() + Duration.ofMinutes(2).toNanos());
      assertThat(seen.list)
          .extracting(ILoggingEvent::getFormattedMessage)
          .containsExactly("The store in data can write again");
    } finally {
      logger.setLevel(Level.OFF);
      logger.detachAppender(seen);
    }
  }
}
