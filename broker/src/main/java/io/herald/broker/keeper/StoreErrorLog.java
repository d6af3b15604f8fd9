package io.herald.broker.keeper;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs actors' failed reads and writes. If the store is unavailable, thousands of actors fail at
 * once, so this logs only one line every few seconds. At debug level, Akka logs each failure with
 * its cause.
 */
public final class StoreErrorLog {
  private static final Logger LOG = LoggerFactory.getLogger(StoreErrorLog.class);
  private static final StoreErrorLog OF_THIS_NODE = new StoreErrorLog();

  private final LongAdder failures = new LongAdder();
  private final LogLimit limit = new LogLimit(Duration.ofSeconds(10));

  StoreErrorLog() {}

  /**
   * Reports a failure that will be retried. {@code what} follows the persistence ID in the log
   * line.
   */
  public static void report(String persistenceId, String what) {
    OF_THIS_NODE.failures.increment();
    String line = OF_THIS_NODE.line(persistenceId, what, NodeClock.monotonicNanos());
    if (line != null) {
      LOG.warn(line);
    }
  }

  /** The number of failures since the JVM started. */
  public static long count() {
    return OF_THIS_NODE.failures.sum();
  }

  /** The line to log, or null if the last one is too recent. */
  String line(String persistenceId, String what, long now) {
    String ending = limit.suffix(now);
    return ending == null ? null : persistenceId + " " + what + "; retrying" + ending;
  }
}
