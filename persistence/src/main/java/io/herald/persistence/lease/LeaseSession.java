package io.herald.persistence.lease;

import akka.Done;
import io.herald.persistence.leadership.Ownership;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The session of one node process. The node's ownerships are valid only while its session is valid.
 *
 * <p>A session is valid for one lease period, measured from just before the last successful renewal
 * was sent. Other nodes revoke it only after seeing no renewal for longer than that, and a revoked
 * session cannot be renewed. A session therefore always expires locally before another node revokes
 * it, except with {@link TableLeases#endOthers}.
 *
 * <p>Modified only on the lease thread; {@link #isValidAt} is thread-safe.
 */
final class LeaseSession {
  private final String id;
  private final long leaseNanos;

  private long renewals;
  private volatile long validUntil;
  private volatile boolean isEnded;

  /**
   * {@code sentAt} is the time just before the request that inserted the session's row was sent.
   */
  LeaseSession(String id, Duration lease, long sentAt) {
    this.id = id;
    this.leaseNanos = lease.toNanos();
    this.validUntil = sentAt + leaseNanos;
  }

  String id() {
    return id;
  }

  /** The last known number of renewals. */
  long renewals() {
    return renewals;
  }

  /**
   * Handles the response to a renewal. If it was not applied, an earlier renewal succeeded but its
   * response was lost. Other nodes may have seen that renewal long ago, so it does not extend the
   * session.
   *
   * @param sentAt time just before the request was sent
   */
  void renewed(LeaseTable.Renewal renewal, long sentAt) {
    renewals = renewal.renewals();
    if (renewal.isApplied()) {
      validUntil = sentAt + leaseNanos;
    }
  }

  /** Ends the session permanently; the node starts a new one. */
  void ended() {
    isEnded = true;
  }

  boolean isEnded() {
    return isEnded;
  }

  /** Time until the session expires if it is not renewed; 0 if it has expired. */
  long nanosLeft(long now) {
    return isEnded ? 0 : Math.max(0, validUntil - now);
  }

  boolean isValidAt(long now) {
    return !isEnded && now - validUntil < 0;
  }

  /** Ownership that lasts as long as the node's session, unless it is released earlier. */
  static final class HeldLease implements Ownership {
    private final LeaseTime time;
    private final LeaseSession session;
    private final long epoch;
    private final CompletableFuture<Done> loss = new CompletableFuture<>();
    private volatile boolean isReleased;

    HeldLease(LeaseTime time, LeaseSession session, long epoch) {
      this.time = time;
      this.session = session;
      this.epoch = epoch;
    }

    LeaseSession session() {
      return session;
    }

    @Override
    public long epoch() {
      return epoch;
    }

    @Override
    public boolean isValid() {
      return !isReleased && session.isValidAt(time.nanoTime());
    }

    void markReleased() {
      isReleased = true;
    }

    /** Runs the {@link #whenLost} callbacks after another node has revoked the session. */
    void lost() {
      loss.complete(Done.getInstance());
    }

    @Override
    public void whenLost(Runnable task) {
      CompletionStage<Void> unused = loss.thenRun(task);
    }
  }
}
