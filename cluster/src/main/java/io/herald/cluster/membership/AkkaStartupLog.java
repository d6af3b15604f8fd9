package io.herald.cluster.membership;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import java.util.List;
import org.slf4j.LoggerFactory;

/**
 * Silences Akka logging while the node starts remoting and opens its ports. Akka reports a port in
 * use repeatedly and with stack traces; the start command reports it in one line.
 */
public final class AkkaStartupLog {
  private static final List<String> LOGGERS =
      List.of("akka.cluster", "akka.stream.Materializer", "akka.remote.artery");

  /** Loggers for events that Herald reports itself: connections, members and slow shutdowns. */
  private static final List<String> REPORTED_BY_HERALD =
      List.of(
          "akka.stream.Materializer",
          "akka.remote.artery",
          "akka.cluster.Cluster",
          "akka.cluster.ClusterHeartbeat",
          "akka.actor.CoordinatedShutdown");

  private static final List<String> PORTS = List.of("akka.io.TcpListener");

  private AkkaStartupLog() {}

  /** Turns the log off; call before the ActorSystem starts. */
  public static void silence() {
    set(null, REPORTED_BY_HERALD);
    set(Level.OFF, LOGGERS);
    set(Level.OFF, PORTS);
  }

  /** Re-enables Akka's TCP listener log. Call this once all of the node's ports are open. */
  public static void restorePorts() {
    set(null, PORTS);
  }

  /** Re-enables the cluster, stream and remoting logs of Akka once remoting has started. */
  public static void restore() {
    set(null, REPORTED_BY_HERALD);
    set(null, LOGGERS); // null inherits the parent logger's level
  }

  /** Like {@link #restore}, but loggers for events that Herald reports itself log only errors. */
  static void restoreErrors() {
    restore();
    set(Level.ERROR, REPORTED_BY_HERALD);
  }

  private static void set(Level level, List<String> loggers) {
    if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
      loggers.forEach(name -> context.getLogger(name).setLevel(level));
    }
  }
}
