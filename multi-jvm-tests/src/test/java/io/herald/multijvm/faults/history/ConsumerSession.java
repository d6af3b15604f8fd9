package io.herald.multijvm.faults.history;

/** One consumer connection. Its in-flight messages are released when it closes. */
public final class ConsumerSession {
  final ChannelHistory channel;

  /** How long a message may be in flight to this consumer, unless a setting says otherwise. */
  final long timeoutMillis;

  /** Whether it has asked for that timeout, so that only a maximum overrides it. */
  public volatile boolean hasOwnTimeout = true;

  final int readyCount;

  /** An instant before its SUB. */
  final long openedAt;

  /** The maximum value while it is open. */
  volatile long closedAt = Long.MAX_VALUE;

  private final String name;
  private volatile boolean wasHeard;

  ConsumerSession(ChannelHistory channel, long timeoutMillis, int readyCount, long openedAt) {
    this.channel = channel;
    this.timeoutMillis = timeoutMillis;
    this.readyCount = readyCount;
    this.openedAt = openedAt;
    this.name = "consumer " + channel.sessions.size() + " of " + channel;
  }

  synchronized void close(long now) {
    closedAt = Math.min(closedAt, now);
  }

  /** Records that the node had read all of its replies when it closed. */
  public void wasHeard() {
    wasHeard = true;
  }

  /** From when on its latest replies may be lost; the maximum value if never. */
  long brokenAt() {
    return wasHeard ? Long.MAX_VALUE : closedAt;
  }

  @Override
  public String toString() {
    return name;
  }
}
