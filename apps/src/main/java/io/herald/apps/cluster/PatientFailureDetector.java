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
 * Considers a node dead when it has been silent for {@code --cluster-failure-after}, and for longer
 * if it has just started, has been slow lately, or if this machine is overloaded. On an overloaded
 * machine, nodes would otherwise remove each other again and again, and each restart adds to the
 * load. A process that has died is recognized by other means ({@link EarlyRemoval}).
 */
public final class PatientFailureDetector implements FailureDetector {
  private static final OperatingSystemMXBean MACHINE = ManagementFactory.getOperatingSystemMXBean();

  /** How many times as long as the longest recent pause a silence may be. */
  private static final int PAUSES = 3;

  /** A pause counts for so long. */
  private static final long RECENT_NANOS = Duration.ofMinutes(1).toNanos();

  /** So long after its first heartbeat, a node is expected to be slow. */
  private static final long NEW_NANOS = Duration.ofSeconds(20).toNanos();

  /** However slow the machine is, a node that has gone is noticed. */
  private static final int PATIENCE_MAX = 5;

  /** Heartbeats come at least once a second ({@link ClusterConfig}). */
  private static final long LATE_NANOS = Duration.ofMillis(1200).toNanos();

  /** Above this load per processor, the tolerated silence grows in proportion. */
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

  /** Created by Akka, which demands these parameters, for each node that this one watches. */
  public PatientFailureDetector(Config config, EventStream events) {
    this(
        config.getDuration("acceptable-heartbeat-pause"),
        System::nanoTime,
        () -> MACHINE.getSystemLoadAverage() / MACHINE.getAvailableProcessors());
  }

  /** {@code load} is how many threads want each processor of this machine. */
  PatientFailureDetector(Duration silence, LongSupplier nanoTime, DoubleSupplier load) {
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
   * The node's process seems to have ended; it is unavailable until the next heartbeat. If there is
   * one, something else refuses connections to a live node, and only silence counts from then on.
   */
  synchronized void died() {
    hasDied = !wasMisjudged;
  }

  @Override
  public synchronized boolean isAvailable() {
    double patience =
        Math.max(PAUSES * (double) pauseNanos / silenceNanos, load.getAsDouble() / BUSY);
    return !isMonitoring
        || (!hasDied
            && nanoTime.getAsLong() - heardNanos
                <= silenceNanos * Math.max(1, Math.min(PATIENCE_MAX, patience)));
  }
}
