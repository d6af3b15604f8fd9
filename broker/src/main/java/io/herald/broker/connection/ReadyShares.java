package io.herald.broker.connection;

import io.herald.broker.delivery.Isolation;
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
 * <p>Shares start out equal. A partition is <em>starved</em> if its share is full and more messages
 * are waiting. Its share then doubles with each reply, up to an equal part of the ready count, and
 * the other partitions report the capacity that each FIN frees. Unused capacity thus reaches a
 * waiting message within a few round trips. Capacity that no partition needs is spread over all of
 * them, so that the next message does not have to wait for those round trips. If there are more
 * busy partitions than the ready count, they take turns.
 *
 * <p>The overflow partition has low priority. While other partitions have messages waiting, it gets
 * only its {@link OverflowShare}. Otherwise, it is a partition like any other.
 *
 * <p>A partition that has reserved the connection ({@link Reservations}) gets the whole ready
 * count.
 *
 * <p>This class has no clock; the caller invokes {@link #tick} every 100 ms. Not thread-safe.
 */
public final class ReadyShares {
  /** Ticks after which an unconfirmed ready count is resent. */
  private static final int TIMEOUT_TICKS = 100;

  /**
   * Ticks of silence before a partition's in-flight count is polled, to detect message timeouts.
   */
  private static final int QUIET_TICKS = 10;

  private final Output output;
  private final List<Share> shares = new ArrayList<>(); // the overflow is last
  private final OverflowShare guaranteed = new OverflowShare();
  private final Reservations reservations = new Reservations();
  private Share overflow; // null if there is none
  private boolean isOneRequest;
  private boolean isUneven; // shares currently favor the busy partitions
  private int expected; // the number of partitions that should have joined
  private int graceTicks; // ticks left for the overflow partition to wait for others to join
  private int readyCount;
  private int first; // index of the partition served first if RDY is too low for all

  public interface Output {
    /** Sends a ready count to a partition. If a reply is requested, {@link #readySet} follows. */
    void ready(int partition, int count, boolean toBeAnswered);

    /** Tells a partition that no other one has or will get messages in flight. */
    void alone(int partition, long reservation);
  }

  private static final class Share {
    final int partition;
    int target; // the ready count that the partition should have
    int given; // the last ready count sent to the partition
    int bound; // the most messages that the partition may have in flight
    int inFlight; // in-flight count in the partition's last reply
    int used; // the highest known in-flight count since the last tick
    int usedBefore; // the value of used in the previous tick
    int unanswered;
    long quietTicks; // ticks since the last query to or reply from the partition
    boolean isAsked; // RDY was sent with a request to report any backlog
    boolean isKnown; // has reported whether messages are waiting
    boolean wants; // has messages waiting for capacity
    boolean isSettled; // a FIN, REQ or TOUCH was sent since the last query

    Share(int partition) {
      this.partition = partition;
    }

    boolean isDraining() {
      return bound > given;
    }

    boolean isStarved() {
      return wants && inFlight >= given;
    }

    /** Whether FINs or REQs may have freed RDY in this partition that another one needs. */
    boolean mayHaveFreed(int starvedCount) {
      return isSettled && unanswered == 0 && (isDraining() || starvedCount > (isStarved() ? 1 : 0));
    }

    boolean mayHaveBacklog() {
      return !isKnown || wants;
    }
  }

  public ReadyShares(Output output) {
    this.output = output;
  }

  /** Adds a partition, which has no ready count yet. */
  public void join(int partition) {
    if (partition == MessageId.OVERFLOW_PARTITION) {
      for (Share share : shares) { // replies were ignored while there was only one partition
        share.isAsked = false;
        share.isKnown = false;
      }
      graceTicks = QUIET_TICKS;
      overflow = new Share(partition);
      shares.add(overflow);
    } else {
      shares.add(normalCount(), new Share(partition));
    }
    rebalance();
  }

  /** Removes a partition and its in-flight messages. */
  public void leave(int partition) {
    Share gone = find(partition);
    if (gone != null) {
      shares.remove(gone);
      reservations.set(partition, Isolation.NONE);
      overflow = gone.equals(overflow) ? null : overflow;
      first = 0;
      rebalance();
    }
  }

  /** Sets the number of partitions. The overflow partition waits up to 1 s for the rest to join. */
  void expect(int partitions) {
    expected = partitions;
  }

  /** Sets the percentage of deliveries that the overflow is guaranteed, from 0 to 99. */
  public void overflowShare(int percent) {
    guaranteed.percent(percent);
  }

  /**
   * Sets the ready count for a single HTTP poll, which cannot wait for a partition's share of RDY
   * to ramp up. The overflow partition is guaranteed {@code overflowCount} messages.
   */
  public void request(int count, int overflowCount) {
    isOneRequest = true;
    guaranteed.grant(overflowCount);
    ready(count);
  }

  boolean isReady() {
    return readyCount > 0;
  }

  public void ready(int count) {
    if (isReady() != (count > 0)) { // RDY changes to or from 0; notify every partition
      shares.forEach(share -> share.isAsked = false);
    }
    readyCount = count;
    if (isSingle()) {
      sendWhole(shares.get(0));
    } else {
      rebalance();
    }
  }

  public void delivered(int partition, int count) {
    Share share = isSingle() ? null : find(partition);
    if (share == null) {
      return;
    }
    share.used = Math.max(share.used, count);
    if (overflow == null) {
      return;
    }
    int turn = guaranteed.readyCount(readyCount);
    if (share.equals(overflow)) {
      guaranteed.spend(count, !hasNormalBacklog(), readyCount);
    } else if (overflow.mayHaveBacklog() && hasNormalBacklog()) {
      guaranteed.earn(count, readyCount);
    }
    if (turn != guaranteed.readyCount(readyCount)) {
      rebalance();
    }
  }

  /** Called before FINs, REQs or TOUCHes are sent to the partition. */
  public void settling(int partition) {
    Share share = isSingle() ? null : find(partition);
    if (share != null) {
      share.isSettled = true;
      if (share.mayHaveFreed(starvedCount())) {
        sendReady(share, share.given);
      }
    }
  }

  /** Resends a partition's RDY, so that it replies once it has executed all earlier commands. */
  void requestAnswer(int partition) {
    Share share = find(partition);
    sendReady(share, share.given);
    share.isAsked = !isSingle(); // with a single partition, the reply is ignored
  }

  /** Handles a channel's reply to RDY; {@code moreWaits} says whether it has a backlog. */
  public void readySet(int partition, int inFlight, boolean moreWaits) {
    Share share = find(partition);
    if (share == null || share.unanswered == 0) {
      return;
    }
    share.unanswered--;
    share.quietTicks = 0;
    if (share.unanswered > 0 || isSingle()) {
      return; // stale: a newer ready count has been sent
    }
    if (share.wants && !moreWaits && share.target > 0 && !share.equals(overflow)) {
      first = (shares.indexOf(share) + 1) % normalCount(); // the next partition takes its turn
    }
    share.isKnown = true;
    share.wants = moreWaits;
    share.inFlight = inFlight;
    share.bound = Math.max(share.given, inFlight);
    share.used = Math.max(share.used, inFlight);
    if (starvedCount() > 0) {
      rebalance();
    } else {
      apply(); // the next tick evens out RDY; doing so now would make it oscillate
      confirmIfAlone();
    }
  }

  /** Records that the partition now has messages waiting for capacity. */
  public void moreWaits(int partition) {
    Share share = find(partition);
    if (share != null && !share.wants) {
      share.wants = true;
      share.isSettled = true; // assume that its RDY is used up, until it replies again
      share.inFlight = Math.max(share.inFlight, share.given);
      share.used = Math.max(share.used, Math.max(1, share.given));
      rebalance();
    }
  }

  /** Starts or ends a partition's exclusive use of the connection. */
  public void reserve(int partition, long reservation) {
    if (find(partition) != null) {
      reservations.set(partition, reservation);
      rebalance();
    }
  }

  private void confirmIfAlone() {
    if (reservations.awaitsConfirmation()) {
      int holder = reservations.holder();
      if (shares.stream().allMatch(share -> share.partition == holder || share.bound == 0)) {
        output.alone(holder, reservations.confirm());
      }
    }
  }

  public boolean needsTick() {
    return !isSingle()
        && readyCount > 0
        && (isUneven || isShort() || reservations.awaitsConfirmation());
  }

  private boolean isShort() {
    for (Share share : shares) {
      if (share.wants || share.given < share.target) {
        return true;
      }
    }
    return false;
  }

  public void tick() {
    if (isSingle()) {
      return;
    }
    graceTicks = Math.max(0, graceTicks - 1);
    for (Share share : shares) {
      share.usedBefore = share.used;
      share.used = share.inFlight;
    }
    // Take back the overflow partition's guaranteed ready count if it is not using it. Its messages
    // may be unreadable for now, which must not block the other partitions.
    if (overflow != null && overflow.wants && overflow.usedBefore < overflow.given) {
      guaranteed.forfeit();
    }
    rotate();
    rebalance();
    boolean isAnyStarved = starvedCount() > 0;
    shares.forEach(share -> askAgain(share, isAnyStarved));
  }

  /** Finds a partition that has a backlog but no RDY, and moves it to the front of the rotation. */
  private void rotate() {
    for (int n = 0; n < normalCount(); n++) {
      if (at(n).wants && at(n).given == 0) {
        first = (first + n) % normalCount();
        return;
      }
    }
  }

  /** Asks a partition for its in-flight count and backlog if they may have changed. */
  private void askAgain(Share share, boolean isAnyStarved) {
    share.quietTicks++;
    if (share.unanswered > 0 && share.quietTicks < TIMEOUT_TICKS) {
      return;
    }
    boolean mayHaveChanged =
        share.isDraining()
            || (share.wants && (share.isSettled || share.inFlight < share.given))
            || (share.given > 0 && share.quietTicks > QUIET_TICKS && isAnyStarved);
    if (share.unanswered > 0 || mayHaveChanged) {
      share.unanswered = 0;
      sendReady(share, share.given);
    }
  }

  /** Whether there is only one partition, so that the ready count need not be divided. */
  private boolean isSingle() {
    return shares.size() == 1 && overflow == null;
  }

  private int normalCount() {
    return shares.size() - (overflow == null ? 0 : 1);
  }

  private int starvedCount() {
    int count = 0;
    for (Share share : shares) {
      count += share.isStarved() ? 1 : 0;
    }
    return count;
  }

  /**
   * Whether a normal-priority partition may have a backlog. One that has RDY but delivers nothing
   * does not count: its backlog may match only another consumer's filter, for example.
   */
  private boolean hasNormalBacklog() {
    for (int n = 0; n < normalCount(); n++) {
      Share share = shares.get(n);
      boolean isStuck = share.wants && share.given > 0 && share.used + share.usedBefore == 0;
      if (share.mayHaveBacklog() && !isStuck) {
        return true;
      }
    }
    return graceTicks > 0 && shares.size() < expected;
  }

  /** Recomputes each partition's part of the ready count, and sends the changes to the channels. */
  private void rebalance() {
    if (reservations.isEmpty()) {
      divide();
    } else {
      int holder = reservations.holder();
      shares.forEach(share -> share.target = share.partition == holder ? readyCount : 0);
    }
    apply();
    confirmIfAlone();
  }

  private void divide() {
    int count = shares.size();
    int rest = readyCount;
    if (overflow != null && hasNormalBacklog()) {
      overflow.target = overflow.mayHaveBacklog() ? guaranteed.readyCount(readyCount) : 0;
      rest -= overflow.target;
      count--;
    }
    rest = shareAmongBusy(count, rest);
    isUneven = rest < readyCount || count < shares.size();
    for (int n = 0; n < shares.size() && isUneven; n++) { // reserve RDY for in-flight messages
      Share share = at(n);
      int covered = Math.min(rest, Math.max(0, share.inFlight - share.target));
      share.target += n < count ? covered : 0;
      rest -= covered;
    }
    for (int n = 0; n < count; n++) {
      at(n).target += rest / count + (n < rest % count ? 1 : 0);
    }
  }

  /**
   * Divides the available RDY equally among the partitions that have a backlog. Considers only the
   * first {@code count} partitions, and gives none more than it can use. Returns the unassigned
   * RDY.
   */
  private int shareAmongBusy(int count, int available) {
    int takers = 0;
    for (int n = 0; n < count; n++) {
      at(n).target = 0;
      takers += at(n).wants ? 1 : 0;
    }
    int rest = available;
    while (takers > 0 && rest > 0) {
      int each = Math.max(1, rest / takers);
      takers = 0;
      for (int n = 0; n < count; n++) {
        Share share = at(n);
        int more = (int) Math.min(Math.min(each, rest), need(share) - share.target);
        share.target += more;
        rest -= more;
        takers += share.target < need(share) ? 1 : 0;
      }
    }
    return rest;
  }

  /**
   * The ready count that a partition can use, estimated from its recent usage. A partition with a
   * backlog may still use little, for example if all its messages have the same key.
   */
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

  /**
   * Moves each partition's ready count toward its target. Decreases are sent immediately. Increases
   * are limited so that the messages in flight can never exceed the connection's ready count.
   */
  private void apply() {
    if (isSingle()) {
      if (shares.get(0).given != readyCount) {
        sendWhole(shares.get(0));
      }
      return;
    }
    int starved = starvedCount();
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
      } else if (!share.isAsked || share.mayHaveFreed(starved)) {
        sendReady(share, share.given);
      }
    }
  }

  private void sendReady(Share share, int count) {
    share.given = count;
    share.isAsked = true;
    share.isSettled = false;
    share.quietTicks = share.unanswered++ == 0 ? 0 : share.quietTicks;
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
