package io.herald.persistence.replicated.raft;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Decides how long a leader holds back the response of the follower that its quorum did not need.
 * Raft sees a slower link, and sends that follower many entries per request and fsync. No request
 * or response changes, so pacing affects only timing.
 *
 * <pre>
 * needed follower  |1|2|3|4|5|6|7|8 . . . . . . . . . late
 * spare follower   |1|  held   |2-6|  held  |7-8|9|10|
 * </pre>
 *
 * <p>The needed follower is late after a grace period of twice the spare one's round trip. The
 * spare one then steps in. If it often has to, pacing stops, so that the 99th percentile does not
 * rise.
 *
 * <p>An instance serves one term of one group. Times are monotonic nanoseconds. Thread-safe.
 *
 * @param <F> identifies a follower
 */
public final class FollowerPacing<F> {
  /** The time from one request to a paced follower to the next. A slower follower is not paced. */
  static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** The cost of a larger request is in its bytes, which batching does not reduce. */
  static final int REQUEST_BYTES_MAX = 128 << 10;

  /** A paced follower checks once per grace period, so a shorter one would cost what it saves. */
  static final long GRACE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(1);

  /** At most one in so many commits may have to wait until a paced follower steps in. */
  static final int COMMITS_PER_DELAY = 200;

  /** Allows a few delays in a row, but not many after a long time without any. */
  static final int CREDIT_MAX = 5 * COMMITS_PER_DELAY;

  private static final class Link {
    long sentAt;
    long gapNanos = Long.MAX_VALUE; // between the last two requests
    long roundTripNanos;
    boolean hasSent;
    boolean isPending; // also after a failed request, until one succeeds
    long storedIndex = -1;
    boolean isWorthBatching;
    boolean isHeld;
    boolean isSteppingIn;
  }

  private final Map<F, Link> links = new HashMap<>();
  private long highestIndex = -1; // that any follower has stored
  private int credit = CREDIT_MAX;

  /** Records a request with or without entries. A retry keeps the time of the first attempt. */
  public synchronized void onSending(F follower, long now) {
    Link link = link(follower);
    if (!link.isPending) {
      link.gapNanos = link.hasSent ? now - link.sentAt : Long.MAX_VALUE;
      link.sentAt = now;
      link.hasSent = true;
      link.isPending = true;
    }
  }

  /** Records a successful response; {@code index} is the request's last entry, or −1. */
  public synchronized void onStored(F follower, long index, int requestBytes, long now) {
    Link link = link(follower);
    link.isPending = false;
    link.roundTripNanos = now - link.sentAt;
    link.isWorthBatching = index >= 0 && index <= highestIndex && requestBytes <= REQUEST_BYTES_MAX;
    link.storedIndex = Math.max(link.storedIndex, index);
    if (index > highestIndex) {
      highestIndex = index;
      credit = link.isSteppingIn ? credit - COMMITS_PER_DELAY : Math.min(CREDIT_MAX, credit + 1);
    }
    link.isSteppingIn = false;
  }

  /**
   * How long to hold the response that was just recorded before calling this again; 0 to pass it
   * on.
   *
   * @param voters the followers in the configuration. Only with two does either complete a quorum
   */
  public synchronized long pauseNanos(F follower, List<F> voters, long now) {
    Link own = link(follower);
    int place = voters.indexOf(follower);
    long pause =
        voters.size() == 2 && place >= 0 ? pause(own, link(voters.get(1 - place)), now) : 0;
    own.isHeld = pause > 0;
    return pause;
  }

  private long pause(Link own, Link other, long now) {
    long rest = own.sentAt + INTERVAL_NANOS - now;
    boolean isSpare = !other.isHeld && other.storedIndex >= own.storedIndex;
    boolean isBusy = other.gapNanos <= INTERVAL_NANOS / 2; // or there is nothing to batch
    if (rest <= 0 || !own.isWorthBatching || !isSpare || !isBusy || credit <= 0) {
      return 0;
    }
    long grace = Math.max(GRACE_NANOS_MIN, 2 * own.roundTripNanos);
    long untilLate = other.isPending ? other.sentAt + grace - now : grace;
    own.isSteppingIn = untilLate <= 0;
    return Math.max(0, Math.min(rest, untilLate));
  }

  private Link link(F follower) {
    return links.computeIfAbsent(follower, first -> new Link());
  }
}
