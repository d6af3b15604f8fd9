package io.herald.cluster.runtime;

import static io.herald.cluster.runtime.LogQueue.LINES_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.AppenderBase;
import io.herald.testkit.Await;
import java.util.Collections;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;

class LogQueueTest {
  private final CompletableFuture<Void> hasStalled = new CompletableFuture<>();
  private final CompletableFuture<Void> resumes = new CompletableFuture<>();
  private final Queue<String> written = new ConcurrentLinkedQueue<>();

  private final class StalledPipe extends AppenderBase<ILoggingEvent> {
    @Override
    protected void append(ILoggingEvent event) {
      hasStalled.complete(null);
      resumes.join();
      written.add(event.getFormattedMessage());
    }
  }

  @Test
  void aStalledReaderCostsOrdinaryLinesFirstThenErrorsAndNoAuditLine() {
    var loggers = new LoggerContext();
    loggers.setMDCAdapter(new LogbackMDCAdapter());
    var pipe = new StalledPipe();
    pipe.start();
    var queue = new LogQueue.Bounded(loggers, pipe);
    Logger log = loggers.getLogger(Logger.ROOT_LOGGER_NAME);
    log.addAppender(queue);
    log.info("first");
    hasStalled.join();

    repeat(LINES_MAX, () -> log.warn("warning"));
    assertThat(queue.isNearlyFull()).isFalse();
    repeat(LINES_MAX, () -> log.error("error"));
    assertThat(queue.isNearlyFull()).isTrue();
    repeat(LINES_MAX / 4, () -> loggers.getLogger(LogQueue.AUDIT).info("change"));
    resumes.complete(null);
    Await.until("the queue is written", () -> written.size() == LINES_MAX + 1);
    log.info("last");
    Await.until("the last line is written", () -> written.contains("last"));

    int dropped = LINES_MAX / 2 + LINES_MAX * 3 / 4;
    assertThat(Collections.frequency(written, "error")).isEqualTo(LINES_MAX / 4);
    assertThat(Collections.frequency(written, "change")).isEqualTo(LINES_MAX / 4);
    assertThat(written).anyMatch(line -> line.startsWith("dropped " + dropped + " log lines"));
    assertThat(LogQueue.droppedLines()).isEqualTo(dropped);
    queue.stop();
  }

  private static void repeat(int times, Runnable action) {
    for (int i = 0; i < times; i++) {
      action.run();
    }
  }
}
