package io.herald.multijvm.faults.history;

import java.time.Duration;

/** One consumer connection. Its in-flight messages are released when it closes. */
public final class ConsumerSession {
  private final int number;
  private final ChannelKey channel;
  private final Duration messageTimeout;
  private final long openedAt;
  private volatile long closedAt = Long.MAX_VALUE;

  ConsumerSession(int number, ChannelKey channel, Duration messageTimeout, long openedAt) {
    this.number = number;
    this.channel = channel;
    this.messageTimeout = messageTimeout;
    this.openedAt = openedAt;
  }

  synchronized void close(long now) {
    closedAt = Math.min(closedAt, now);
  }

  public int number() {
    return number;
  }

  public ChannelKey channel() {
    return channel;
  }

  /** How long it may hold a message. */
  Duration messageTimeout() {
    return messageTimeout;
  }

  long openedAt() {
    return openedAt;
  }

  /** When it closed, in epoch milliseconds; the maximum value while it is open. */
  long closedAt() {
    return closedAt;
  }
}
