package io.herald.broker.connection;

import io.herald.protocol.message.MessageId;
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
 * <p>The overflow partition has low priority. While other partitions have messages waiting, it gets
 * only its {@link OverflowShare}. Otherwise, it gets as much as its {@link OverflowWindow} allows.
 * The other partitions divide the rest.
 *
 * <p>This class has no clock; its owner sets the tick interval. Not thread-safe.
 */
public final class ReadyShares {
  /** Ticks after which an unconfirmed ready count is resent. */
  private static final int TIMEOUT_TICKS = 100;

  private final Output output;
  private final List<Share> shares = new ArrayList<>(); // the overflow is last
  private final OverflowShare guaranteed = new OverflowShare();
  private OverflowWindow window; // null until there is an overflow
  private Share overflow; // null if there is none
  private boolean isOneRequest;
  private int readyCount;
  private int normalReadyCount; // what the overflow leaves
  private int wanting; // number of normal shares that need more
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
    boolean isKnown; // has reported whether messages are waiting
    boolean wants; // has messages waiting for capacity
    boolean hasNoneWaiting; // has since reported that none are waiting
    boolean isTouched; // had deliveries or settlements since the last query

    Share(int partition) {
      this.partition = partition;
    }

    boolean isDraining() {
      return bound > given;
    }

    boolean mayHaveBacklog() {
      return !isKnown || (wants && !hasNoneWaiting);
    }
  }

  public ReadyShares(Output output) {
    this.output = output;
  }

  /** Adds a partition, which has no ready count yet. */
  public void join(int partition) {
    if (partition == MessageId.OVERFLOW_PARTITION) {
      for (Share share : shares) { // the replies of a single partition were ignored
        share.isAsked = false;
        share.isKnown = false;
      }
      window = window == null ? new OverflowWindow() : window;
      overflow = new Share(partition);
      shares.add(overflow);
    } else {
      shares.add(normalCount(), new Share(partition));
    }
    shareOut();
    apply();
  }

  /** Removes a partition and its in-flight messages. */
  public void leave(int partition) {
    Share gone = find(partition);
    if (gone != null) {
      shares.remove(gone);
      if (gone.wants) {
        unwant(gone);
      }
      overflow = gone.equals(overflow) ? null : overflow;
      first = 0;
      shareOut();
      apply();
    }
  }

  /** Sets the percentage of deliveries that the overflow is guaranteed, from 0 to 99. */
  public void overflowShare(int percent) {
    guaranteed.percent(percent);
  }

  /**
   * Sets the ready count of a consumer that makes a single request, so that its speed is unknown.
   * The overflow may fill whatever the other partitions leave.
   *
   * @param overflowCount the number of messages that the overflow is guaranteed
   */
  public void request(int count, int overflowCount) {
    isOneRequest = true;
    guaranteed.grant(overflowCount);
    ready(count);
  }

  /** Handles RDY. */
  public void ready(int count) {
    if (readyCount == 0 && window != null) {
      window.resume();
    }
    readyCount = count;
    if (isSingle()) {
      sendWhole(shares.get(0));
    } else {
      shareOut();
      apply();
    }
  }

  public void delivered(int partition, int count) {
    Share share = isSingle() ? null : touch(partition);
    if (share == null || overflow == null) {
      return;
    }
    if (share.equals(overflow)) {
      window.delivered(count);
      guaranteed.spend(count, !hasNormalBacklog(), readyCount);
    } else if (overflow.mayHaveBacklog() && hasNormalBacklog()) {
      guaranteed.earn(count, readyCount);
    }
    apply();
  }

  /**
   * Called before a settlement is sent to the partition.
   *
   * @param finished the number of messages that it finishes or requeues
   */
  public void settling(int partition, int finished) {
    Share share = isSingle() ? null : touch(partition);
    if (share == null) {
      return;
    }
    boolean blocksOverflow = false;
    if (overflow != null) {
      window.finished(finished, share.equals(overflow));
      blocksOverflow = overflow.wants && !share.equals(overflow) && share.mayHaveBacklog();
    }
    if ((share.isDraining() || blocksOverflow) && share.unanswered == 0) {
      sendReady(share, share.given);
    }
  }

  /**
   * Resends a partition's ready count, so that it replies once it has executed all earlier
   * commands.
   */
  void requestAnswer(int partition) {
    Share share = find(partition);
    sendReady(share, share.given);
    share.isAsked = !isSingle(); // with a single partition, the reply is ignored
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
    if (share.unanswered > 0 || isSingle()) {
      return; // stale: a newer ready count has been sent
    }
    share.isKnown = true;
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
      if (share.equals(overflow)) {
        window.resume();
      } else {
        wanting++;
      }
      shareOut();
    }
  }

  /**
   * Records that a partition has no waiting messages. If the ready count is large enough for all
   * partitions, shares are rebalanced only on a tick, to prevent flapping.
   */
  private void noneWaits(Share share) {
    share.hasNoneWaiting = true;
    if (share.wants && !share.equals(overflow) && isScarce()) {
      if (share.target > 0) {
        first = (shares.indexOf(share) + 1) % normalCount();
      }
      unwant(share);
      shareOut();
    }
  }

  private void unwant(Share share) {
    share.wants = false;
    wanting -= share.equals(overflow) ? 0 : 1;
  }

  /** Whether {@link #tick} must be called on the next tick. */
  public boolean needsTick() {
    return !isSingle()
        && readyCount > 0
        && (wanting > 0 || isShort() || (overflow != null && overflow.wants));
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
    if (isSingle()) {
      return;
    }
    for (Share share : shares) {
      if (share.wants && share.hasNoneWaiting) {
        unwant(share);
      }
    }
    if (overflow != null && overflow.wants && readyCount > 0) {
      tickOverflow();
    }
    if (wanting > normalReadyCount) {
      rotate();
    }
    if (wanting > 0) {
      shareOut();
    }
    apply();
    shares.forEach(this::askAgain);
  }

  private void tickOverflow() {
    window.tick(readyCount);
    // Its messages may be unreadable for now, which must not hold up the others.
    if (!overflow.isTouched && overflow.inFlight < overflow.given) {
      guaranteed.forfeit();
    }
  }

  /** Gives priority to the partitions that were not served. */
  private void rotate() {
    int served = 0;
    for (int n = 0; n < normalCount(); n++) {
      if (at(n).wants && served++ == normalReadyCount) {
        first = (first + n) % normalCount();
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
    return normalReadyCount < normalCount();
  }

  /** Whether there is nothing to divide. */
  private boolean isSingle() {
    return shares.size() == 1 && overflow == null;
  }

  private int normalCount() {
    return shares.size() - (overflow == null ? 0 : 1);
  }

  private boolean hasNormalBacklog() {
    for (int n = 0; n < normalCount(); n++) {
      if (shares.get(n).mayHaveBacklog()) {
        return true;
      }
    }
    return false;
  }

  private int overflowTarget() {
    if (hasNormalBacklog()) {
      return overflow.mayHaveBacklog() ? guaranteed.readyCount(readyCount) : 0;
    }
    if (!overflow.wants) {
      return 0;
    }
    return isOneRequest ? readyCount : Math.min(readyCount, window.limit());
  }

  private void shareOut() {
    normalReadyCount = readyCount;
    if (overflow != null) {
      overflow.target = overflowTarget();
      normalReadyCount -= overflow.target;
    }
    int count = normalCount();
    if (count == 0) {
      return;
    }
    int least = isScarce() ? 0 : 1;
    int takers = wanting == 0 ? count : wanting;
    int rest = normalReadyCount - least * count;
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

  /** The shares in the order in which they are served; the overflow is last. */
  private Share at(int n) {
    return n == normalCount() ? overflow : shares.get((first + n) % normalCount());
  }

  /** Lowers shares immediately and raises others as far as the bounds allow. */
  private void apply() {
    if (overflow != null && overflow.target != overflowTarget()) {
      shareOut();
    }
    if (isSingle()) {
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
