package io.herald.cluster.runtime;

/**
 * How many bytes a sender may have in flight to another node. The window equals the bytes completed
 * in the last four round trips, or in the last second if that is shorter. A high-latency link
 * therefore gets a window that fills it, while a low-latency or slow link keeps the minimum and
 * builds no long queue. The caller limits the result to its memory budget
 * (docs/design/fairness.md).
 *
 * <p>Queuing inflates the measured round-trip time, so a higher measurement is accepted only if the
 * timed send began on an idle link. Not thread-safe.
 */
public final class SendWindow {
  /**
   * The window is the number of bytes completed in this many round trips. Under load, a write waits
   * for two other writes and so takes three round trips. The window can grow only if this is
   * larger.
   */
  private static final int ROUND_TRIPS = 4;

  private static final long PERIOD_NANOS_MAX = Timeouts.SEND_PERIOD.toNanos();

  private static final long NOT_TIMED = -1;

  private final long bytesMin;
  private long inFlightBytes;
  private long periodNanos = PERIOD_NANOS_MAX;
  private long periodStartNanos;
  private long completedBytes; // in the current period
  private long previousBytes; // in the period before

  // The round-trip time is measured for one send at a time.
  private long bytesBeforeTimed = NOT_TIMED;
  private long timedSinceNanos;
  private boolean wasIdle;

  /** Creates a window that starts at {@code bytesMin} and never falls below it. */
  public SendWindow(long bytesMin) {
    this.bytesMin = bytesMin;
  }

  public long bytes() {
    return Math.max(bytesMin, Math.max(previousBytes, completedBytes));
  }

  /**
   * Reports the bytes that are now in flight. An increase counts as sent, and a decrease as
   * completed, so report sends and completions in separate calls, or they cancel out.
   *
   * @param nowNanos monotonic time
   */
  public void update(long bytes, long nowNanos) {
    if (bytes > inFlightBytes) {
      sent(nowNanos);
    } else if (bytes < inFlightBytes) {
      completed(inFlightBytes - bytes, nowNanos);
    }
    inFlightBytes = bytes;
  }

  private void sent(long nowNanos) {
    if (bytesBeforeTimed == NOT_TIMED) {
      bytesBeforeTimed = inFlightBytes;
      timedSinceNanos = nowNanos;
      wasIdle = inFlightBytes == 0;
    }
    if (inFlightBytes == 0) {
      periodStartNanos = completedBytes + previousBytes == 0 ? nowNanos : periodStartNanos;
      endPeriodIfDue(nowNanos);
    }
  }

  private void completed(long bytes, long nowNanos) {
    if (bytes <= bytesBeforeTimed) {
      bytesBeforeTimed -= bytes;
    } else if (bytesBeforeTimed != NOT_TIMED) {
      bytesBeforeTimed = NOT_TIMED;
      long measured = Math.max(1, ROUND_TRIPS * (nowNanos - timedSinceNanos));
      periodNanos = Math.min(measured, wasIdle ? PERIOD_NANOS_MAX : periodNanos);
    }
    completedBytes += bytes;
    endPeriodIfDue(nowNanos);
  }

  private void endPeriodIfDue(long nowNanos) {
    long elapsed = nowNanos - periodStartNanos;
    if (elapsed >= periodNanos) {
      previousBytes = (long) ((double) completedBytes * periodNanos / elapsed);
      completedBytes = 0;
      periodStartNanos = nowNanos;
    }
  }
}
