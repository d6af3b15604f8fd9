package io.herald.apps.server;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import io.herald.common.retry.LogLimit;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Rate-limits Ratis warnings and errors, which repeat for every request while a node is down. Each
 * Ratis class may log a few lines per minute, each as a one-line warning with the root cause
 * instead of a stack trace. Lower levels pass through unchanged if enabled.
 */
final class RatisLog extends UnsynchronizedAppenderBase<ILoggingEvent> {
  static final String LOGGER = "org.apache.ratis";

  /** The Ratis logger that reports why a Raft group has stopped. Its stack traces are kept. */
  private static final String STATE_MACHINE = LOGGER + ".server.impl.StateMachineUpdater";

  private static final int LINES_MAX = 3;
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  private final Map<String, LogLimit> limits = new ConcurrentHashMap<>(); // by class and level
  private final Logger target;

  private RatisLog(LoggerContext context) {
    target = context.getLogger("Ratis");
    setContext(context);
  }

  static void install(LoggerContext context) {
    var appender = new RatisLog(context);
    appender.start();
    Logger ratis = context.getLogger(LOGGER);
    ratis.setAdditive(false);
    ratis.addAppender(appender);
  }

  @Override
  protected void append(ILoggingEvent event) {
    if (!event.getLevel().isGreaterOrEqual(Level.WARN)) {
      target.callAppenders(event);
      return;
    }
    IThrowableProxy cause = rootCause(event);
    String text = event.getFormattedMessage() + (cause == null ? "" : ": " + describe(cause));
    if (isRoutine(text, cause)) {
      target.debug("{}", text);
      return;
    }
    String ending =
        limits
            .computeIfAbsent(
                event.getLoggerName() + event.getLevel(),
                first -> new LogLimit(LINES_MAX, INTERVAL))
            .suffix(System.nanoTime());
    if (ending == null) {
      return;
    }
    if (event.getLoggerName().equals(STATE_MACHINE)) {
      target.callAppenders(event);
    } else {
      target.warn("{}{}", text, ending);
    }
  }

  /**
   * Whether a warning is routine: a late request from a former leader, a request to a group that is
   * starting or stopping, one to a node that is down, which Herald reports itself, or the invalid
   * entry with which Herald closes a segment of the Raft log.
   */
  private static boolean isRoutine(String text, IThrowableProxy cause) {
    return text.contains("Failed to recognize")
        || text.contains("Failed to appendEntries")
        || text.contains("Failed to installSnapshot")
        || text.contains("Failed to append (t:" + Long.MAX_VALUE)
        || (cause != null && cause.getClassName().endsWith(".ServerNotReadyException"));
  }

  private static IThrowableProxy rootCause(ILoggingEvent event) {
    IThrowableProxy root = event.getThrowableProxy();
    while (root != null && root.getCause() != null) {
      root = root.getCause();
    }
    return root;
  }

  private static String describe(IThrowableProxy cause) {
    return cause.getMessage() == null ? cause.getClassName() : cause.getMessage();
  }
}
