package io.herald.client;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Divides a consumer's in-flight limit among its connections as ready counts (RDY). This class does
 * not read the clock.
 *
 * <p>If there are more connections than the limit, they take turns. A connection's turn ends when
 * it has been idle for a while or has reached the maximum duration.
 */
final class ReadyCounts {
  private final long idleNanos;
  private final long turnNanos;

  /**
   * Creates an instance in which a connection's turn ends after {@code idleNanos} without a
   * message, or after {@code turnNanos} in total.
   */
  ReadyCounts(long idleNanos, long turnNanos) {
    this.idleNanos = idleNanos;
    this.turnNanos = turnNanos;
  }

  /** The ready count of one connection. */
  static final class Share {
    private final int limit;
    private int count;
    private long since;
    private volatile long lastMessage;

    /** Creates a share with a ready count of 0. {@code limit} is the broker's maximum. */
    Share(int limit, long now) {
      this.limit = limit;
      this.since = now;
      this.lastMessage = now;
    }

    int count() {
      return count;
    }

    void received(long now) {
      lastMessage = now;
    }

    private void set(int wanted, long now) {
      if (wanted > 0 != count > 0) {
        since = now;
      }
      count = Math.min(wanted, limit);
    }
  }

  void divide(List<Share> shares, int total, long now) {
    if (shares.size() > total) {
      takeTurns(shares, total, now);
      return;
    }
    for (int i = 0; i < shares.size(); i++) {
      int extra = i < total % shares.size() ? 1 : 0;
      shares.get(i).set(total / shares.size() + extra, now);
    }
  }

  private void takeTurns(List<Share> shares, int total, long now) {
    List<Share> others = new ArrayList<>();
    int free = total;
    for (Share share : shares) {
      if (free > 0 && keepsTurn(share, now)) {
        share.set(1, now);
        free--;
      } else {
        others.add(share);
      }
    }
    others.sort(
        Comparator.comparing((Share share) -> share.count > 0)
            .thenComparing(
                share -> share.since - now)); // compare differences, because nanoTime wraps
    for (Share share : others) {
      share.set(free > 0 ? 1 : 0, now);
      free--;
    }
  }

  private boolean keepsTurn(Share share, long now) {
    long idle = Math.min(now - share.since, now - share.lastMessage);
    return share.count > 0 && idle <= idleNanos && now - share.since <= turnNanos;
  }
}
