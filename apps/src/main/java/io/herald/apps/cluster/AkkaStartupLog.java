package io.herald.apps.cluster;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import java.util.List;
import org.slf4j.LoggerFactory;

/**
 * Silences Akka's log while the node joins its cluster and opens its ports. Akka reports a port in
 * use or a missing seed repeatedly and with stack traces; the start command reports it in one line.
 */
public final class AkkaStartupLog {
  private static final List<String> LOGGERS =
      List.of("akka.cluster", "akka.stream.Materializer", "akka.remote.artery");

  /**
   * What Herald reports in fewer words: connections and members ({@link Peers}, {@link MemberLog}),
   * topics that cannot be used ({@code TopicGateway}), and a stop that takes too long.
   */
  private static final List<String> REPORTED_BY_HERALD =
      List.of(
          "akka.stream.Materializer",
          "akka.remote.artery",
          "akka.remote.PhiAccrualFailureDetector",
          "akka.cluster.Cluster",
          "akka.cluster.sbr",
          "akka.cluster.sharding",
          "akka.actor.CoordinatedShutdown");

  private static final List<String> PORTS = List.of("akka.io.TcpListener");

  private AkkaStartupLog() {}

  /** Turns the log off; call before the ActorSystem starts. */
  public static void silence() {
    set(null, REPORTED_BY_HERALD);
    set(Level.OFF, LOGGERS);
    set(Level.OFF, PORTS);
  }

  /** Turns the log of ports on again, once all are open. */
  public static void restorePorts() {
    set(null, PORTS);
  }

  /** Turns the rest of the log on again, once the node has joined. */
  public static void restore() {
    set(null, REPORTED_BY_HERALD);
    set(null, LOGGERS); // inherits the level again
  }

  /** The same, but only errors of what Herald itself reports. */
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
