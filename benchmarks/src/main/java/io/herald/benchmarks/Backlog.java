package io.herald.benchmarks;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.locks.LockSupport;

/**
 * What became of the messages that the load {@code storm} published.
 *
 * @param messageBytes the total size of the bodies
 * @param diskBytes their size on one replica's disk after compression; 0 if unknown
 * @param drainedPerSecond messages per second to one consumer
 */
record Backlog(long messageBytes, long diskBytes, double drainedPerSecond) {
  private static final Duration POLL = Duration.ofMillis(250);

  /** A broker measures its segments once a second, so the size is final after 2.5 s. */
  private static final int STEADY_POLLS = 10;

  private static final int POLLS_MAX = 1200;

  /**
   * Waits up to five minutes for compression to end, and returns the topic's size on disk. Returns
   * 0 if the broker does not report it, like nsqd.
   */
  static long awaitDiskBytes(Target target, String topic) throws IOException, InterruptedException {
    long bytes = 0;
    int steady = 0;
    for (int poll = 0; poll < POLLS_MAX && steady < STEADY_POLLS; poll++) {
      JsonNode stats = target.stats(topic);
      long now = stats.at("/topics/0/disk_bytes").asLong();
      if (now == 0) {
        return 0;
      }
      boolean isPending = stats.at("/disk/compression_pending_bytes").asLong() > 0;
      steady = now == bytes && !isPending ? steady + 1 : 0;
      bytes = now;
      LockSupport.parkNanos(POLL.toNanos());
    }
    return bytes;
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%,10.0f messages/s drained, %,.0f MB of messages, %s",
        drainedPerSecond,
        messageBytes / 1e6,
        diskBytes == 0
            ? "size on disk unknown"
            : String.format(
                Locale.ROOT, "%.2f times that on disk", (double) diskBytes / messageBytes));
  }
}
