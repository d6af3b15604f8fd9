package io.herald.broker.connection;

import java.util.ArrayList;
import java.util.List;

/**
 * Divides a connection's ready count (RDY) among the partitions it consumes from, so that it never
 * has more messages in flight than it asked for. A single partition gets the whole ready count.
 *
 * <p>The <em>bound</em> of a partition is the most it can have in flight: its assigned ready count
 * or, after a decrease, whatever it may have sent before it saw the decrease. The bounds never add
 * up to more than the ready count. A share is therefore lowered first, and the difference is
 * reassigned only after the channel has reported its in-flight count. Only the channel has that
 * count, because the connection is not notified of timeouts.
 *
 * <pre>
 *   connection                         channel
 *       │ ──── RDY 5, please answer ─────► │  (it was 50)
 *       │ ◄─── Deliver … ───────────────── │  sent before that
 *       │ ◄─── 7 in flight, more waits ─── │  bound: 7, and 5 once two are finished
 * </pre>
 *
 * <p>Shares start out equal and then shift to partitions with a backlog: each idle partition keeps
 * a share of one, and the busy partitions split the rest. If the ready count is less than the
 * number of partitions, idle partitions get nothing and busy ones take turns.
 *
 * <p>This class has no clock; its owner sets the tick interval. Not thread-safe.
 */
public final class ReadyShares {
  /** Ticks after which an unconfirmed ready count is resent. */
  private static final int TIMEOUT_TICKS = 100;

  private final Output output;
  private final List<Share> shares = new ArrayList<>();
  private int readyCount;
  private int wanting; // number of shares that need more
  private int first; // the share that is served first if there is not enough for all

  /** Sends ready counts to channels. */
  @FunctionalInterface
  public interface Output {
    /** Sends a ready count to a partition. If a reply is requested, {@link #readySet} follows. */
    void ready(int partition, int count, boolean toBeAnswered);
  }

  private static final class Share {
    final int partition;
    int target; // the ready count it should have
    int given; // the last ready count that was sent to it
    int bound; // the most it may have in flight
    int inFlight; // as of its last reply
    int unanswered;
    int turnsUnanswered;
    boolean isAsked; // must be queried at least once, or it never reports waiting messages
    boolean wants; // has messages waiting for capacity
    boolean hasNoneWaiting; // has since reported that none are waiting
    boolean isTouched; // had deliveries or settlements since the last query

    Share(int partition) {
      this.partition = partition;
    }

    boolean isDraining() {
      return bound > given;
    }
  }

  public ReadyShares(Output output) {
    this.output = output;
  }

  /** Adds a partition, which has no ready count yet. */
  public void join(int partition) {
    shares.add(new Share(partition));
    shareOut();
    apply();
  }

  /** Removes a partition and its in-flight messages. */
  public void leave(int partition) {
    Share gone = find(partition);
    if (gone != null) {
      shares.remove(gone);
      wanting -= gone.wants ? 1 : 0;
      first = 0;
      shareOut();
      apply();
    }
  }

  /** Handles RDY. */
  public void ready(int count) {
    readyCount = count;
    if (shares.size() == 1) {
      sendWhole(shares.get(0));
    } else {
      shareOut();
      apply();
    }
  }

  public void delivered(int partition) {
    if (shares.size() > 1) {
      touch(partition);
    }
  }

  /** Called before a settlement is sent to the partition. */
  public void settling(int partition) {
    if (shares.size() > 1) {
      Share share = touch(partition);
      if (share != null && share.isDraining() && share.unanswered == 0) {
        sendReady(share, share.given);
      }
    }
  }

  /**
   * Resends a partition's ready count, so that it replies once it has executed all earlier
   * commands.
   */
  void requestAnswer(int partition) {
    Share share = find(partition);
    sendReady(share, share.given);
    share.isAsked = shares.size() > 1; // with a single partition, the reply is ignored
  }

  private Share touch(int partition) {
    Share share = find(partition);
    if (share != null) {
      share.isTouched = true;
    }
    return share;
  }

  /**
   * Handles a channel's reply.
   *
   * @param moreWaits whether more messages are waiting for capacity
   */
  public void readySet(int partition, int inFlight, boolean moreWaits) {
    Share share = find(partition);
    if (share == null || share.unanswered == 0) {
      return;
    }
    share.unanswered--;
    share.turnsUnanswered = 0;
    if (share.unanswered > 0 || shares.size() == 1) {
      return; // stale: a newer ready count has been sent
    }
    share.inFlight = inFlight;
    share.bound = Math.max(share.given, inFlight);
    if (moreWaits) {
      want(share);
    } else {
      noneWaits(share);
    }
    apply();
  }

  /** Records that the partition now has messages waiting for capacity. */
  public void moreWaits(int partition) {
    Share share = find(partition);
    if (share != null) {
      want(share);
      apply();
    }
  }

  private void want(Share share) {
    share.hasNoneWaiting = false;
    if (!share.wants) {
      share.wants = true;
      wanting++;
      shareOut();
    }
  }

  /**
   * Records that a partition has no waiting messages. If the ready count is large enough for all
   * partitions, shares are rebalanced only on a tick, to prevent flapping.
   */
  private void noneWaits(Share share) {
    share.hasNoneWaiting = true;
    if (share.wants && isScarce()) {
      if (share.target > 0) {
        first = (shares.indexOf(share) + 1) % shares.size();
      }
      unwant(share);
      shareOut();
    }
  }

  private void unwant(Share share) {
    share.wants = false;
    wanting--;
  }

  /** Whether {@link #tick} must be called on the next tick. */
  public boolean needsTick() {
    return shares.size() > 1 && readyCount > 0 && (wanting > 0 || isShort());
  }

  private boolean isShort() {
    for (Share share : shares) {
      if (share.given < share.target) {
        return true;
      }
    }
    return false;
  }

  public void tick() {
    if (shares.size() < 2) {
      return;
    }
    for (Share share : shares) {
      if (share.wants && share.hasNoneWaiting) {
        unwant(share);
      }
    }
    if (wanting > readyCount) {
      rotate();
    }
    if (wanting > 0) {
      shareOut();
    }
    apply();
    shares.forEach(this::askAgain);
  }

  /** Gives priority to the partitions that were not served. */
  private void rotate() {
    int served = 0;
    for (int n = 0; n < shares.size(); n++) {
      if (at(n).wants && served++ == readyCount) {
        first = (first + n) % shares.size();
        return;
      }
    }
  }

  /** Queries a partition's state if it may have changed. */
  private void askAgain(Share share) {
    if (share.unanswered > 0) {
      if (++share.turnsUnanswered < TIMEOUT_TICKS) {
        return;
      }
      share.unanswered = 0;
      sendReady(share, share.given);
    } else if (share.isDraining()
        || (share.wants && (share.isTouched || share.inFlight < share.given))) {
      sendReady(share, share.given);
    }
  }

  private boolean isScarce() {
    return readyCount < shares.size();
  }

  private void shareOut() {
    int count = shares.size();
    if (count == 0) {
      return;
    }
    int least = isScarce() ? 0 : 1;
    int takers = wanting == 0 ? count : wanting;
    int rest = readyCount - least * count;
    int odd = rest % takers;
    for (int n = 0; n < count; n++) {
      Share share = at(n);
      share.target = least;
      if (share.wants || wanting == 0) {
        share.target += rest / takers + (odd > 0 ? 1 : 0);
        odd--;
      }
    }
  }

  private Share at(int n) {
    return shares.get((first + n) % shares.size());
  }

  /** Lowers shares immediately and raises others as far as the bounds allow. */
  private void apply() {
    if (shares.size() == 1) {
      if (shares.get(0).given != readyCount) {
        sendWhole(shares.get(0));
      }
      return;
    }
    int free = readyCount;
    for (Share share : shares) {
      if (share.given > share.target) {
        sendReady(share, share.target);
      }
      free -= share.bound;
    }
    for (int n = 0; n < shares.size(); n++) {
      Share share = at(n);
      int count = free < 0 ? 0 : Math.min(share.target, share.bound + free);
      if (count > share.given) {
        free -= Math.max(0, count - share.bound);
        share.bound = Math.max(share.bound, count);
        sendReady(share, count);
      } else if (!share.isAsked) {
        sendReady(share, share.given);
      }
    }
  }

  private void sendReady(Share share, int count) {
    share.given = count;
    share.isAsked = true;
    share.isTouched = false;
    share.unanswered++;
    output.ready(share.partition, count, true);
  }

  private void sendWhole(Share only) {
    only.target = readyCount;
    only.given = readyCount;
    only.bound = Math.max(only.bound, readyCount);
    only.isAsked = false;
    output.ready(only.partition, readyCount, false);
  }

  private Share find(int partition) {
    for (Share share : shares) {
      if (share.partition == partition) {
        return share;
      }
    }
    return null;
  }
}
