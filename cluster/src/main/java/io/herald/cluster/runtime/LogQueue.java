package io.herald.cluster.runtime;

import ch.qos.logback.classic.AsyncAppender;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.Appender;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes a server's log from a separate thread, so that a stalled reader of the log, such as a
 * Docker log driver, cannot block an event loop. As the queue fills, the least important lines are
 * dropped first:
 *
 * <pre>
 *   0                          1/2            3/4            full
 *   |  all lines                |  errors and   |  only the    |
 *   |                           |  audit log    |  audit log   |
 * </pre>
 *
 * <p>The last quarter is reserved for the audit lines of changes that are already under way. Once
 * the queue is that full, no new audited change may begin; see {@link #isAuditBlocked}.
 */
public final class LogQueue {
  public static final String AUDIT = "audit";

  static final int LINES_MAX = 8192;

  /** How long an exiting process waits for the queued lines to be written. */
  private static final int FLUSH_MILLIS = 2000;

  private static final List<Bounded> INSTALLED = new CopyOnWriteArrayList<>();
  private static final AtomicLong DROPPED = new AtomicLong();

  private LogQueue() {}

  /** Puts a queue in front of each appender, including those of a custom configuration. */
  public static void install(LoggerContext loggers) {
    for (Logger logger : loggers.getLoggerList()) {
      List<Appender<ILoggingEvent>> targets = new ArrayList<>();
      logger.iteratorForAppenders().forEachRemaining(targets::add);
      for (Appender<ILoggingEvent> target : targets) {
        Bounded queue =
            INSTALLED.stream()
                .filter(each -> each.isAttached(target))
                .findAny()
                .orElseGet(() -> installed(new Bounded(loggers, target)));
        logger.detachAppender(target);
        logger.addAppender(queue);
      }
    }
    Runtime.getRuntime().addShutdownHook(new Thread(LogQueue::finish, "herald-log-flush"));
  }

  private static Bounded installed(Bounded queue) {
    INSTALLED.add(queue);
    return queue;
  }

  /** Writes the queued lines, unless that takes too long, and ends the log. Call before exiting. */
  public static void finish() {
    INSTALLED.forEach(Bounded::stop);
  }

  public static long droppedLines() {
    return DROPPED.get();
  }

  /** Whether the log is so backed up that audit lines could be lost. Changes are then rejected. */
  public static boolean isAuditBlocked() {
    return INSTALLED.stream().anyMatch(Bounded::isNearlyFull);
  }

  /** The queue in front of one appender. */
  static final class Bounded extends AsyncAppender {
    private final LoggerContext loggers;
    private long unreported; // dropped lines not yet logged; guarded by this

    Bounded(LoggerContext loggers, Appender<ILoggingEvent> target) {
      this.loggers = loggers;
      setContext(loggers);
      setName("queued " + target.getName());
      setQueueSize(LINES_MAX);
      setDiscardingThreshold(0); // append() decides which lines to drop
      setNeverBlock(true);
      setMaxFlushTime(FLUSH_MILLIS);
      addAppender(target);
      start();
    }

    boolean isNearlyFull() {
      return getRemainingCapacity() <= LINES_MAX / 4;
    }

    @Override
    protected void append(ILoggingEvent event) {
      event.prepareForDeferredProcessing(); // outside the lock, because it calls toString methods
      synchronized (this) {
        if (unreported > 0 && getRemainingCapacity() > LINES_MAX / 2) {
          super.append(dropReport());
          unreported = 0;
        }
        if (getRemainingCapacity() > linesReservedForOthers(event)) {
          super.append(event);
        } else {
          unreported++;
          DROPPED.incrementAndGet();
        }
      }
    }

    private static int linesReservedForOthers(ILoggingEvent event) {
      if (event.getLoggerName().equals(AUDIT)) {
        return 0;
      }
      return event.getLevel().isGreaterOrEqual(Level.ERROR) ? LINES_MAX / 4 : LINES_MAX / 2;
    }

    private ILoggingEvent dropReport() {
      String text =
          "dropped " + unreported + " log lines, because the log was not read fast enough";
      Logger logger = loggers.getLogger(LogQueue.class);
      return new LoggingEvent(Logger.FQCN, logger, Level.WARN, text, null, null);
    }
  }
}
