package io.herald.apps.server;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import ch.qos.logback.classic.spi.StackTraceElementProxy;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.LayoutBase;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.joran.spi.ConsoleTarget;
import ch.qos.logback.core.spi.ContextAwareBase;
import io.herald.cluster.runtime.LogQueue;
import io.herald.common.text.Printable;
import io.herald.config.NodeSettings;
import io.herald.config.Secrets;
import io.herald.http.LogLevels;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Map;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/**
 * Configures the log format and silences noisy loggers. Like nsqd, Herald writes one line per event
 * to standard error; the startup banner goes to standard output. This is done in code because
 * parsing XML would take a tenth of the startup time. {@code -Dlogback.configurationFile} overrides
 * it.
 */
public final class LogFormat extends ContextAwareBase implements Configurator {
  /** The system property with the prefix of log lines. It is read for every line. */
  static final String PREFIX = "HERALD_LOG_PREFIX";

  static final String OTHER = "logback.configurationFile";

  private static final Map<String, Level> LEVELS =
      Map.ofEntries(
          Map.entry("akka", Level.WARN),
          Map.entry("io.netty", Level.WARN),
          // A container may have no MAC address, which Netty only uses for channel IDs.
          Map.entry("io.netty.util.internal.MacAddressUtil", Level.ERROR),
          // The main actor system uses remoting without Akka Cluster, which Akka warns about.
          Map.entry("akka.remote.RemoteActorRefProvider", Level.ERROR),
          // Akka would warn about connections that ClusterTls closes on purpose.
          Map.entry("akka.stream.impl.io.TLSActor", Level.ERROR),
          // Ratis logs each of its steps at INFO. RatisLog rate-limits its warnings.
          Map.entry(RatisLog.LOGGER, Level.WARN),
          // Hide the driver's warning for every connection attempt. The node logs a
          // Cassandra outage itself, once.
          Map.entry("com.datastax", Level.WARN),
          Map.entry("com.datastax.oss.driver.internal.core.control", Level.ERROR),
          Map.entry("com.datastax.oss.driver.internal.core.pool", Level.ERROR),
          // Hide the driver's warning about a wrong data center; the node logs that and stops.
          Map.entry("com.datastax.oss.driver.internal.core.loadbalancing.helper", Level.ERROR),
          // Hide harmless warnings about requests that fail after the session was closed.
          Map.entry(
              "com.datastax.oss.driver.internal.core.util.concurrent.UncaughtExceptions",
              Level.ERROR),
          // The Kafka client warns on every retry. The pipe command logs failures itself.
          Map.entry("org.apache.kafka", Level.ERROR),
          // At debug level, the S3 client logs its requests with their credentials.
          Map.entry("software.amazon", Level.WARN),
          Map.entry("org.apache.http", Level.WARN),
          Map.entry("org.apache.hc", Level.WARN),
          // The audit log does not depend on log-level.
          Map.entry(LogQueue.AUDIT, Level.INFO));

  @Override
  public ExecutionStatus configure(LoggerContext context) {
    if (System.getProperty(OTHER) != null) {
      return ExecutionStatus.INVOKE_NEXT_IF_ANY;
    }
    Line layout = new Line();
    layout.setContext(context);
    layout.start();
    LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
    encoder.setContext(context);
    encoder.setLayout(layout);
    encoder.start();
    ConsoleAppender<ILoggingEvent> appender = new ConsoleAppender<>();
    appender.setContext(context);
    appender.setName("STDERR");
    appender.setTarget(ConsoleTarget.SystemErr.getName());
    appender.setEncoder(encoder);
    appender.start();
    LEVELS.forEach((name, level) -> context.getLogger(name).setLevel(level));
    Logger root = context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
    root.setLevel(Level.INFO);
    root.addAppender(appender);
    RatisLog.install(context);
    return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  /** Applies the node's log prefix and level. Does nothing if the SLF4J backend is not Logback. */
  static void apply(NodeSettings node) {
    if (LoggerFactory.getILoggerFactory() instanceof LoggerContext) {
      System.setProperty(PREFIX, node.logPrefix());
      LogLevels.start(node.logLevel());
    }
  }

  /**
   * Formats a log line by hand, because Logback's pattern parser would load a hundred classes. Also
   * prevents log injection through text received from clients and other servers.
   */
  static final class Line extends LayoutBase<ILoggingEvent> {
    private static final String OURS = "io.herald.";
    private static final String LOOPS = "io.herald.broker.loop."; // ignored: in almost every trace
    private static final String WATCHDOG = LOOPS + "LoopWatchdog"; // always log its stack traces

    @Override
    public String doLayout(ILoggingEvent event) {
      String text = Secrets.maskCredentials(text(event));
      return Journal.IS_READING ? Journal.prioritized(text, event.getLevel()) : text;
    }

    private static String text(ILoggingEvent event) {
      String logger = event.getLoggerName();
      StringBuilder line = new StringBuilder(System.getProperty(PREFIX, "[herald] "));
      Time.FORMAT.formatTo(event.getInstant(), line);
      line.append(' ').append(event.getLevel()).append(": ");
      line.append(logger, logger.lastIndexOf('.') + 1, logger.length()).append(": ");
      line.append(Printable.of(event.getFormattedMessage()));
      IThrowableProxy thrown = event.getThrowableProxy();
      boolean isOurs = thrown != null && (isOurs(thrown) || logger.equals(WATCHDOG));
      if (thrown != null && !isOurs) {
        line.append(" (").append(thrown.getClassName());
        line.append(": ").append(message(thrown)).append(')');
      }
      line.append(System.lineSeparator());
      if (isOurs) {
        appendTrace(line, "", thrown);
      }
      return line.toString();
    }

    private static void appendTrace(StringBuilder line, String relation, IThrowableProxy thrown) {
      line.append(relation).append(thrown.getClassName()).append(": ").append(message(thrown));
      line.append(System.lineSeparator());
      ThrowableProxyUtil.subjoinSTEPArray(line, 1, thrown);
      for (IThrowableProxy suppressed : thrown.getSuppressed()) {
        appendTrace(line, "Suppressed: ", suppressed);
      }
      if (thrown.getCause() != null) {
        appendTrace(line, "Caused by: ", thrown.getCause());
      }
    }

    private static String message(IThrowableProxy thrown) {
      return Printable.of(String.valueOf(thrown.getMessage()));
    }

    /**
     * Whether a stack trace passes through Herald code. Other traces are noise; for example, Akka
     * logs them when a node is removed from the cluster during startup.
     */
    private static boolean isOurs(IThrowableProxy thrown) {
      for (IThrowableProxy each = thrown; each != null; each = each.getCause()) {
        for (StackTraceElementProxy frame : each.getStackTraceElementProxyArray()) {
          String type = frame.getStackTraceElement().getClassName();
          if (type.startsWith(OURS) && !type.startsWith(LOOPS)) {
            return true;
          }
        }
      }
      return false;
    }
  }

  /** The systemd journal, which reads a line's priority from a numeric prefix. */
  static final class Journal {
    /** Whether standard error is connected to the journal (see JOURNAL_STREAM in systemd.exec). */
    static final boolean IS_READING = isReading(System.getenv("JOURNAL_STREAM"));

    private static final Pattern LINE = Pattern.compile("(?m)^(?=.)");

    private Journal() {}

    private static boolean isReading(String stream) {
      if (stream == null) {
        return false;
      }
      try {
        Map<String, Object> error =
            Files.readAttributes(Path.of("/proc/self/fd/2"), "unix:dev,ino");
        return stream.equals(error.get("dev") + ":" + error.get("ino"));
      } catch (IOException | RuntimeException notLinux) {
        return false;
      }
    }

    /**
     * Adds the INFO prefix to a startup banner line that is not a warning. Herald's systemd unit
     * treats lines without a prefix as warnings.
     */
    static String onScreen(String line) {
      boolean isMarked = IS_READING && !line.matches(" *(warning|repaired) .*");
      return isMarked ? prioritized(line, Level.INFO) : line;
    }

    /** Prefixes each line with its sd-daemon(3) priority: 3 error, 4 warning, 6 info, 7 debug. */
    static String prioritized(String lines, Level level) {
      int priority =
          switch (level.toInt()) {
            case Level.ERROR_INT -> 3;
            case Level.WARN_INT -> 4;
            case Level.INFO_INT -> 6;
            default -> 7;
          };
      return LINE.matcher(lines).replaceAll("<" + priority + ">");
    }
  }

  /** Initialized lazily, because looking up the time zone is slow. */
  private static final class Time {
    static final DateTimeFormatter FORMAT =
        DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss.SSSSSS").withZone(ZoneId.systemDefault());
  }
}
