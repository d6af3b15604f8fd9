package io.herald.persistence.lease;

import akka.Done;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The session of one run of a node. Everything that the node owns is valid only while its session
 * is.
 *
 * <p>A session is valid for one lease, counted from just before the last successful renewal was
 * sent. Other nodes end it only after they have seen no renewal for longer than that, and an ended
 * session cannot be renewed. So it has always expired on this node before another one ends it. The
 * exception is {@link TableLeases#endOthers}.
 *
 * <p>Changed on the lease thread only; {@link #isValidAt} is thread-safe.
 */
final class LeaseSession {
  private final String id;
  private final long leaseNanos;

  private long renewals;
  private volatile long validUntil;
  private volatile boolean isEnded;

  /** {@code sentAt} is the time just before the request was sent that has added its row. */
  LeaseSession(String id, Duration lease, long sentAt) {
    this.id = id;
    this.leaseNanos = lease.toNanos();
    this.validUntil = sentAt + leaseNanos;
  }

  String id() {
    return id;
  }

  /** The number of renewals, as far as this node knows. */
  long renewals() {
    return renewals;
  }

  /**
   * Handles the answer to a renewal. If it was not applied, an earlier one was whose answer got
   * lost. Other nodes may have seen that one long ago, so it does not extend the session.
   *
   * @param sentAt time just before the request was sent
   */
  void renewed(LeaseTable.Renewal renewal, long sentAt) {
    renewals = renewal.renewals();
    if (renewal.isApplied()) {
      validUntil = sentAt + leaseNanos;
    }
  }

  /** Ends the session for good; the node begins a new one. */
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

  /** Ownership that lasts as long as the node's session, unless it is released before. */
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

    /** Runs the tasks of {@link #whenLost}, because another node has ended the session. */
    void lost() {
      loss.complete(Done.getInstance());
    }

    @Override
    public void whenLost(Runnable task) {
      CompletionStage<Void> unused = loss.thenRun(task);
    }
  }
}
