package io.herald.testkit;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.LoggerFactory;

/**
 * Captures what a logger and its descendants log until it is closed, including the lines of tests
 * that run in parallel. Thread-safe; all lists are snapshots. The caller provides Logback.
 */
public final class CapturedLog implements AutoCloseable {
  private final Queue<ILoggingEvent> events = new ConcurrentLinkedQueue<>();
  private final AppenderBase<ILoggingEvent> appender =
      new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
          event.prepareForDeferredProcessing(); // its arguments may change later
          events.add(event);
        }
      };
  private final Logger logger;
  private Runnable restoreLevel = () -> {};

  private CapturedLog(String name) {
    logger = (Logger) LoggerFactory.getLogger(name);
    appender.setContext(logger.getLoggerContext());
    appender.start();
    logger.addAppender(appender);
  }

  public static CapturedLog of(Class<?> type) {
    return of(type.getName());
  }

  public static CapturedLog of(String loggerName) {
    return new CapturedLog(loggerName);
  }

  /** Captures the root logger. */
  public static CapturedLog all() {
    return of(Logger.ROOT_LOGGER_NAME);
  }

  /** Sets the logger's level, for the whole JVM, until {@link #close}. Call it at most once. */
  public CapturedLog atLevel(Level level) {
    Level before = logger.getLevel();
    restoreLevel = () -> logger.setLevel(before);
    logger.setLevel(level);
    return this;
  }

  public List<ILoggingEvent> events() {
    return List.copyOf(events);
  }

  /** The formatted messages. */
  public List<String> lines() {
    return events.stream().map(ILoggingEvent::getFormattedMessage).toList();
  }

  /** The formatted messages with their levels, as in {@code WARN: the disk is full}. */
  public List<String> linesWithLevel() {
    return events.stream().map(it -> it.getLevel() + ": " + it.getFormattedMessage()).toList();
  }

  public void clear() {
    events.clear();
  }

  /** Stops capturing. What was captured remains readable. */
  @Override
  public void close() {
    logger.detachAppender(appender);
    restoreLevel.run();
  }
}
