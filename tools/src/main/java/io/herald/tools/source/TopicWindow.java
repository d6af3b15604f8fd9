package io.herald.tools.source;

import java.time.Duration;

/**
 * Limits the memory of the messages that a pipe has received from topics but not yet stored.
 *
 * <p>Brokers count messages, not bytes, so each topic's ready count is what fits at the current
 * message size. If messages suddenly grow, that is too late, and the topic waits in {@link
 * Share#awaitRoom} instead. A topic may use what the others leave, and always its equal share.
 *
 * <p>The ready count also follows the output's speed. A slow output would otherwise buffer minutes
 * of work, which delays a shutdown and is withheld from other pipes on the channel.
 *
 * <p>Thread-safe. This class does not read the clock.
 */
final class TopicWindow {
  /** The approximate memory that the client and the pipe need per message, excluding its body. */
  static final int OVERHEAD_BYTES = 400;

  /** The lowest ready count, and the one until the first message shows its size. */
  static final int COUNT_MIN = 16;

  /** What an output gets without having stored anything; some write batches of this size. */
  private static final int COUNT_BASE = 2_500;

  /** The ready count grows by the messages that were stored in this and the previous period. */
  private static final long PERIOD_NANOS = Duration.ofSeconds(5).toNanos();

  /** The ready counts leave this fraction unused, and smaller changes are not sent. */
  private static final int SLACK = 8;

  private final long bytesMax;
  private final int countMin;
  private long total;
  private int shares;

  TopicWindow(long bytesMax) {
    this(bytesMax, COUNT_MIN);
  }

  private TopicWindow(long bytesMax, int countMin) {
    this.bytesMax = bytesMax;
    this.countMin = countMin;
  }

  /** A window in which each topic always has its highest ready count, whatever the bytes. */
  static TopicWindow fixed() {
    return new TopicWindow(Long.MAX_VALUE, Integer.MAX_VALUE);
  }

  /** Adds a topic whose ready count is at most {@code countMax}. */
  synchronized Share share(int countMax, long nowNanos) {
    shares++;
    return new Share(countMax, nowNanos);
  }

  /** One topic's part of the window. */
  final class Share {
    private final int countMax;
    private int readyCount;
    private int count;
    private long bytes;
    private long periodStart;
    private long released;
    private long releasedBefore;

    private Share(int countMax, long nowNanos) {
      this.countMax = countMax;
      this.readyCount = Math.min(countMax, countMin);
      this.periodStart = nowNanos;
    }

    int readyCount() {
      synchronized (TopicWindow.this) {
        return readyCount;
      }
    }

    boolean hasRoom() {
      synchronized (TopicWindow.this) {
        return total <= bytesMax || bytes <= bytesMax / shares;
      }
    }

    void awaitRoom() throws InterruptedException {
      synchronized (TopicWindow.this) {
        while (!hasRoom()) {
          TopicWindow.this.wait();
        }
      }
    }

    /**
     * Charges at least one message, and adjusts the ready count.
     *
     * @param size their total size in bytes, including {@link #OVERHEAD_BYTES} each
     */
    void add(int messages, long size, long nowNanos) {
      synchronized (TopicWindow.this) {
        count += messages;
        bytes += size;
        total += size;
        long usable = bytesMax - bytesMax / SLACK;
        long fitting = Math.max(usable - (total - bytes), usable / shares) / (bytes / count);
        long needed = COUNT_BASE + recentlyReleased(nowNanos);
        int wanted = (int) Math.min(countMax, Math.max(countMin, Math.min(fitting, needed)));
        if (wanted == countMax || Math.abs(wanted - readyCount) > readyCount / SLACK) {
          readyCount = wanted;
        }
      }
    }

    private long recentlyReleased(long nowNanos) {
      long passed = nowNanos - periodStart;
      if (passed >= PERIOD_NANOS) {
        releasedBefore = passed < 2 * PERIOD_NANOS ? released : 0;
        released = 0;
        periodStart = nowNanos;
      }
      return released + releasedBefore;
    }

    /** Releases a message that was charged with {@code size} bytes. */
    void release(int size) {
      synchronized (TopicWindow.this) {
        if (total > bytesMax) {
          TopicWindow.this.notifyAll();
        }
        count--;
        bytes -= size;
        total -= size;
        released++;
      }
    }
  }
}
