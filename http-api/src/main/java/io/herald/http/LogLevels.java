package io.herald.http;

import akka.Done;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import io.herald.config.LogLevel;
import io.herald.http.operation.NodeOperations;
import io.herald.http.response.HttpError;
import io.herald.http.route.AuditLog;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.slf4j.LoggerFactory;

/**
 * The log levels of this process, for the root logger and individual loggers, and the nsqd and
 * Youzan endpoints that show and change them. FATAL silences the log, because Herald never logs
 * above ERROR. Changes last until the process exits.
 */
public final class LogLevels {
  private static final String LOGGER_NAME = "[\\w.$-]{1,200}";

  /** The maximum number of loggers. A limit is needed because Logback never removes a logger. */
  private static final int LOGGERS_MAX = 20_000;

  private static final String LOGGER_RULE =
      "logger: must be a class or package name of 1 to 200 letters, digits, '.', '_', '$' or '-',"
          + " and not the audit log";
  private static final String YOUZAN_RULE =
      "BAD_LEVEL_STRING: loglevel must be 0 (error), 1 (warn), 2 (info), 3 (debug) or 4 (debug)";

  /** The levels in nsqd's order, numbered from 1. */
  private static final List<LogLevel> OF_NSQD =
      List.of(LogLevel.DEBUG, LogLevel.INFO, LogLevel.WARN, LogLevel.ERROR, LogLevel.FATAL);

  /** The levels in Youzan's order, numbered from 0. Herald never logs below DEBUG. */
  private static final List<LogLevel> OF_YOUZAN =
      List.of(LogLevel.ERROR, LogLevel.WARN, LogLevel.INFO, LogLevel.DEBUG, LogLevel.DEBUG);

  private static volatile LogLevel atStart = LogLevel.INFO;

  /** The loggers changed by requests, with their previous explicit levels. */
  private static final Map<String, Optional<Level>> changed =
      new HashMap<>(); // guarded by the class

  private LogLevels() {}

  /** Sets the root level, which is also the level that a reset restores. */
  public static void start(LogLevel level) {
    atStart = level;
    set(level);
  }

  public static LogLevel current() {
    return ofLogback(root().getEffectiveLevel());
  }

  public static void set(LogLevel level) {
    root().setLevel(toLogback(level));
  }

  /** {@code /config/log_level} for a server that has none of nsqd's other endpoints. */
  public static HttpSite site(HttpRuntime runtime, HttpGate gate) {
    int longestWord = 100;
    return new RouteTable(runtime, gate)
        .addNow(NodeOperations.LOG_LEVEL, LogLevels::show)
        .add(
            NodeOperations.SET_LOG_LEVEL,
            exchange ->
                ConfigRoutes.value(exchange, longestWord).thenApply(word -> set(exchange, word)));
  }

  /** GET /config/log_level: nsqd's number for the level, 1 (debug) to 5 (fatal). */
  static int show(Exchange exchange) {
    return number(logger(exchange));
  }

  /** PUT /config/log_level. Accepts nsqd's level names, and {@code reset} to undo changes. */
  static synchronized int set(Exchange exchange, String word) {
    String logger = logger(exchange);
    if (!logger.isEmpty() && !mayChange(logger)) {
      throw HttpError.invalid(LOGGER_RULE);
    }
    boolean isReset = word.equalsIgnoreCase("reset");
    if (isReset && logger.isEmpty()) {
      set(atStart);
      List.copyOf(changed.keySet()).forEach(LogLevels::reset);
    } else if (isReset) {
      reset(logger);
    } else if (logger.isEmpty()) {
      set(parse(word));
    } else {
      Level level = toLogback(parse(word));
      changed.putIfAbsent(logger, Optional.ofNullable(context().getLogger(logger).getLevel()));
      context().getLogger(logger).setLevel(level);
    }
    return number(logger);
  }

  private static void reset(String logger) {
    if (changed.containsKey(logger)) {
      context().getLogger(logger).setLevel(changed.remove(logger).orElse(null));
    }
  }

  /** POST /loglevel/set?loglevel=N. */
  static Done setYouzan(Exchange exchange) {
    String number = exchange.query().find("loglevel").orElse("");
    if (number.isEmpty()) {
      throw new HttpError(400, "MISSING_ARG_LEVEL");
    }
    if (!number.matches("[0-4]")) {
      throw HttpError.invalid(YOUZAN_RULE);
    }
    set(OF_YOUZAN.get(Integer.parseInt(number)));
    return Done.getInstance();
  }

  /**
   * The {@code logger} parameter. A malformed query is ignored, as in nsqd, which has no such
   * parameter.
   */
  private static String logger(Exchange exchange) {
    String logger = exchange.queryOrEmpty("logger");
    if (!logger.isEmpty() && !isLoggerName(logger)) {
      throw HttpError.invalid(LOGGER_RULE);
    }
    return logger;
  }

  /** The effective level of a logger, or of the root logger if the name is empty. */
  private static int number(String logger) {
    Logger nearest = logger.isEmpty() ? root() : context().exists(logger);
    for (String name = logger; nearest == null; nearest = context().exists(name)) {
      int dot = name.lastIndexOf('.');
      name = dot < 0 ? org.slf4j.Logger.ROOT_LOGGER_NAME : name.substring(0, dot);
    }
    return OF_NSQD.indexOf(ofLogback(nearest.getEffectiveLevel())) + 1;
  }

  /**
   * Whether this logger's level can be changed. The audit logger's cannot, so that an attacker
   * cannot silence it. New loggers beyond the limit cannot be changed either.
   */
  private static boolean mayChange(String logger) {
    boolean isAudit = logger.equals(AuditLog.NAME) || logger.startsWith(AuditLog.NAME + ".");
    return !isAudit
        && (context().exists(logger) != null || context().getLoggerList().size() < LOGGERS_MAX);
  }

  private static boolean isLoggerName(String name) {
    return name.matches(LOGGER_NAME) && !name.equalsIgnoreCase(org.slf4j.Logger.ROOT_LOGGER_NAME);
  }

  private static LogLevel parse(String word) {
    try {
      return LogLevel.valueOf(word.toUpperCase(Locale.ROOT));
    } catch (IllegalArgumentException unknown) {
      throw new HttpError(400, "INVALID_VALUE");
    }
  }

  private static LogLevel ofLogback(Level level) {
    if (level.equals(Level.OFF)) {
      return LogLevel.FATAL;
    }
    return level.isGreaterOrEqual(Level.INFO) ? LogLevel.valueOf(level.levelStr) : LogLevel.DEBUG;
  }

  private static Level toLogback(LogLevel level) {
    return level == LogLevel.FATAL ? Level.OFF : Level.toLevel(level.name());
  }

  private static Logger root() {
    return context().getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
  }

  private static LoggerContext context() {
    return (LoggerContext) LoggerFactory.getILoggerFactory();
  }
}
