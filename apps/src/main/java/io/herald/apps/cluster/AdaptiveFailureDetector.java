package io.herald.apps.cluster;

import akka.event.EventStream;
import akka.remote.FailureDetector;
import com.typesafe.config.Config;
import java.lang.management.ManagementFactory;
import java.lang.management.OperatingSystemMXBean;
import java.time.Duration;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;

/**
 * Considers a node dead when it has sent no heartbeat for {@code --cluster-failure-after}. The
 * timeout is extended if the node has just started or has recently been slow, or if this machine is
 * overloaded. On an overloaded machine, nodes would otherwise remove each other repeatedly, and
 * each restart adds to the load. Crashed processes are detected separately, by {@link
 * EarlyRemoval}.
 */
public final class AdaptiveFailureDetector implements FailureDetector {
  private static final OperatingSystemMXBean MACHINE = ManagementFactory.getOperatingSystemMXBean();

  /** The timeout is extended to this multiple of the longest recent gap between heartbeats. */
  private static final int PAUSES = 3;

  /** How long a gap between heartbeats affects the timeout. */
  private static final long RECENT_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * How long the timeout stays extended after a node's first heartbeat, because a starting node is
   * slow.
   */
  private static final long NEW_NANOS = Duration.ofSeconds(20).toNanos();

  /**
   * The maximum factor by which the timeout is extended, so that failures are detected even on a
   * very slow machine.
   */
  private static final int TIMEOUT_FACTOR_MAX = 5;

  /**
   * The time after which a heartbeat is late. Heartbeats are sent at least once a second ({@link
   * ClusterConfig}).
   */
  private static final long LATE_NANOS = Duration.ofMillis(1200).toNanos();

  /** The load per processor above which the timeout grows in proportion to the load. */
  private static final double BUSY = 2;

  private final long silenceNanos;
  private final LongSupplier nanoTime;
  private final DoubleSupplier load;
  private boolean isMonitoring;
  private boolean hasDied;
  private boolean wasMisjudged;
  private long heardNanos;
  private long pauseNanos;
  private long pausedAt;

  /** The constructor that Akka calls for each monitored node. Akka requires this signature. */
  public AdaptiveFailureDetector(Config config, EventStream events) {
    this(
        config.getDuration("acceptable-heartbeat-pause"),
        System::nanoTime,
        () -> MACHINE.getSystemLoadAverage() / MACHINE.getAvailableProcessors());
  }

  /** Creates a detector; {@code load} supplies this machine's load average per processor. */
  AdaptiveFailureDetector(Duration silence, LongSupplier nanoTime, DoubleSupplier load) {
    this.silenceNanos = silence.toNanos();
    this.nanoTime = nanoTime;
    this.load = load;
  }

  @Override
  public synchronized boolean isMonitoring() {
    return isMonitoring;
  }

  @Override
  public synchronized void heartbeat() {
    long now = nanoTime.getAsLong();
    if (!isMonitoring) {
      pauseNanos = silenceNanos;
      pausedAt = now - RECENT_NANOS + NEW_NANOS;
    } else if (now - heardNanos >= pauseNanos || now - pausedAt > RECENT_NANOS) {
      pauseNanos = now - heardNanos;
      pausedAt = now;
    }
    isMonitoring = true;
    wasMisjudged |= hasDied;
    hasDied = false;
    heardNanos = now;
  }

  /** Whether a heartbeat is late. */
  synchronized boolean isSilent() {
    return isMonitoring && nanoTime.getAsLong() - heardNanos > LATE_NANOS;
  }

  /**
   * Marks the node as unavailable until its next heartbeat, because its process appears to have
   * exited. If a heartbeat does arrive, something else is refusing connections to a live node, and
   * from then on only the timeout applies.
   */
  synchronized void died() {
    hasDied = !wasMisjudged;
  }

  @Override
  public synchronized boolean isAvailable() {
    double timeout =
        Math.max(PAUSES * (double) pauseNanos / silenceNanos, load.getAsDouble() / BUSY);
    return !isMonitoring
        || (!hasDied
            && nanoTime.getAsLong() - heardNanos
                <= silenceNanos * Math.max(1, Math.min(TIMEOUT_FACTOR_MAX, timeout)));
  }
}
