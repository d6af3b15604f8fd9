package io.herald.broker.connection;

import io.herald.broker.delivery.ConsumerSpeed;
import io.herald.protocol.message.MessageId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;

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
 * <p>Shares start out equal and then shift to partitions with a backlog: each may grow to about
 * twice what it uses, up to an equal part of the ready count. Only what none of them needs is
 * spread over all partitions, which saves the next message a round trip. If there are more busy
 * partitions than the ready count, they take turns.
 *
 * <p>The overflow partition has low priority. While other partitions have messages waiting, it gets
 * only its {@link OverflowShare}. Otherwise, it gets what the consumer finishes quickly ({@link
 * ConsumerSpeed}), because whatever a client has buffered delays the next normal message. The other
 * partitions divide the rest.
 *
 * <p>This class has no clock; its owner calls {@link #tick} every 100 ms. Not thread-safe.
 */
public final class ReadyShares {
  /** Ticks after which an unconfirmed ready count is resent. */
  private static final int TIMEOUT_TICKS = 100;

  private static final long TICK_MILLIS = 100;

  /** Until a low-priority message is finished, their limit doubles at this interval. */
  private static final long DOUBLING_MILLIS = 1000;

  private final Output output;
  private final List<Share> shares = new ArrayList<>(); // the overflow is last
  private final OverflowShare guaranteed = new OverflowShare();
  private ConsumerSpeed speed; // for low-priority messages; null until there is an overflow
  private int unmeasured; // low-priority messages in flight that queue behind a normal backlog
  private int overflowLimit = 1;
  private long nowMillis; // advances with the ticks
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
    int used; // the most that it is known to have used at once since the last tick
    int usedBefore; // the same for the tick before
    int unanswered;
    int turnsUnanswered;
    boolean isAsked; // must be queried at least once, or it never reports waiting messages
    boolean isKnown; // has reported whether messages are waiting
    boolean wants; // has messages waiting for capacity
    boolean hasNoneWaiting; // has since reported that none are waiting
    boolean hasResponses; // since the last call to reportBusy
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
      speed = speed == null ? new ConsumerSpeed(TICK_MILLIS) : speed;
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

  /** Whether the ready count is above 0. */
  boolean isReady() {
    return readyCount > 0;
  }

  /** Handles RDY. */
  public void ready(int count) {
    if (isReady() != (count > 0)) { // partitions without a share must also learn of this
      shares.forEach(share -> share.isAsked = false);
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
    if (share != null) {
      share.used = Math.max(share.used, count);
    }
    if (share == null || overflow == null) {
      return;
    }
    if (share.equals(overflow)) {
      if (guaranteed.readyCount(readyCount) > 0 && hasNormalBacklog()) {
        unmeasured += count;
      } else {
        speed.delivered(count, nowMillis);
      }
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
    share.hasResponses |= finished > 0;
    int measured = share.equals(overflow) ? releaseOverflow(finished) : 0;
    if (measured > 0) {
      speed.responded(measured, nowMillis);
    }
    boolean blocksOverflow =
        overflow != null && overflow.wants && !share.equals(overflow) && share.mayHaveBacklog();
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

  /** Counts low-priority messages that are no longer in flight; returns how many were measured. */
  private int releaseOverflow(int count) {
    int skipped = Math.min(count, unmeasured);
    unmeasured -= skipped;
    return Math.min(count - skipped, speed.held());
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
    share.used = Math.max(share.used, inFlight);
    if (share.equals(overflow)) {
      int timedOut = Math.max(0, unmeasured + speed.held() - inFlight);
      speed.withdrawn(releaseOverflow(timedOut), nowMillis);
    }
    if (moreWaits) {
      want(share);
      if (inFlight >= share.target) {
        shareOut();
      }
    } else {
      noneWaits(share);
    }
    apply();
  }

  /** Records that the partition now has messages waiting for capacity. */
  public void moreWaits(int partition) {
    Share share = find(partition);
    if (share != null) {
      share.used = share.wants ? share.used : Math.max(share.used, share.given);
      want(share);
      apply();
    }
  }

  private void want(Share share) {
    share.hasNoneWaiting = false;
    if (!share.wants) {
      share.wants = true;
      wanting += share.equals(overflow) ? 0 : 1;
      shareOut();
    }
  }

  /**
   * Records that a partition has no waiting messages. If the ready count is large enough for all
   * partitions, shares are rebalanced only on a tick, to prevent flapping. A single request cannot
   * wait for that.
   */
  private void noneWaits(Share share) {
    share.hasNoneWaiting = true;
    if (share.wants && !share.equals(overflow) && (isScarce() || isOneRequest)) {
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
        && (wanting > 0 || isShort() || (overflow != null && (overflow.wants || speed.held() > 0)));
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
    nowMillis += TICK_MILLIS;
    boolean wasAnyWanting = wanting > 0;
    for (Share share : shares) {
      share.usedBefore = share.used;
      share.used = share.inFlight;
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
    if (wasAnyWanting) {
      shareOut();
    }
    apply();
    shares.forEach(this::askAgain);
  }

  /**
   * Lists the partitions whose messages have queued in the client behind those of others since the
   * last call. Unless they are told, they assume that the client waits for a full batch.
   */
  public void reportBusy(IntConsumer toPartition) {
    boolean isBusy = shares.stream().anyMatch(share -> share.hasResponses);
    for (Share share : shares) {
      if (isBusy && !share.hasResponses && share.wants && share.inFlight > 0) {
        toPartition.accept(share.partition);
      }
      share.hasResponses = false;
    }
  }

  private void tickOverflow() {
    overflowLimit =
        speed.responses() > 0 ? speed.quickCount() : speed.trialCount(DOUBLING_MILLIS, nowMillis);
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
    return isOneRequest ? readyCount : Math.min(readyCount, overflowLimit);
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
    int rest = shareAmongBusy();
    for (int n = 0; n < count && wanting > 0; n++) { // what is in flight cannot be reassigned
      Share share = at(n);
      int held = Math.min(rest, Math.max(0, share.inFlight - share.target));
      share.target += held;
      rest -= held;
    }
    for (int n = 0; n < count; n++) {
      at(n).target += rest / count + (n < rest % count ? 1 : 0);
    }
  }

  /** Gives the busy partitions equal targets, but none more than it needs; returns the rest. */
  private int shareAmongBusy() {
    for (int n = 0; n < normalCount(); n++) {
      at(n).target = 0;
    }
    int rest = normalReadyCount;
    for (int takers = wanting; takers > 0 && rest > 0; ) {
      int each = Math.max(1, rest / takers);
      takers = 0;
      for (int n = 0; n < normalCount(); n++) {
        Share share = at(n);
        int more = (int) Math.min(Math.min(each, rest), need(share) - share.target);
        share.target += more;
        rest -= more;
        takers += share.target < need(share) ? 1 : 0;
      }
    }
    return rest;
  }

  /** A partition may have a backlog and still use little, for example if it has only one key. */
  private long need(Share share) {
    if (!share.wants) {
      return 0;
    }
    return isOneRequest ? readyCount : 2L * Math.max(share.used, share.usedBefore) + 1;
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
