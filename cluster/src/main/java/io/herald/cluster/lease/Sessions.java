package io.herald.cluster.lease;

import akka.Done;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the session of this node, and revokes those of other nodes when they have expired. All of
 * a node's leases refer to its session, so they need no separate renewals.
 *
 * <p>A session is valid for one lease period, measured from just before the last successful renewal
 * was sent. Other nodes revoke it only after seeing no renewal for longer than that, and a revoked
 * session cannot be renewed. A session therefore always expires locally before it is revoked.
 *
 * <p>A session ID has the form {@code address/lease-millis/unique}. It contains the lease period so
 * that a node with a shorter setting cannot revoke the session early.
 *
 * <p>Used only on the lease thread, except where noted.
 */
final class Sessions {
  private static final Logger LOG = LoggerFactory.getLogger(Sessions.class);
  private static final int RENEWALS_PER_LEASE = 4;
  static final int CHECKS_PER_LEASE = 8;

  /**
   * A renewal count that no session has. {@code LeaseTable.end} with this count ends nothing, and
   * only reports whether the session has already ended.
   */
  private static final long NO_RENEWALS = -1;

  private final LeaseTable table;
  private final LeaseTime time;
  private final Duration lease;
  private final String name;
  private final Supplier<String> ids;
  private final Runnable changed;
  private final Map<String, Watch> watches = new HashMap<>();
  private final Set<String> ended = new HashSet<>();
  private final Set<String> ending = new HashSet<>(); // sessions with an end request in flight
  private final LongAdder failedRenewals = new LongAdder();

  private volatile Session own; // null until the first session has started
  private boolean isClosed;
  private boolean isFailing;
  private boolean isChecking;
  private long checkedAt;

  /** {@code changed} runs when a session has started or ended. */
  Sessions(
      LeaseTable table,
      LeaseTime time,
      Duration lease,
      String name,
      Supplier<String> ids,
      Runnable changed) {
    this.table = table;
    this.time = time;
    this.lease = lease;
    this.name = name;
    this.ids = ids;
    this.changed = changed;
    this.checkedAt = time.nanoTime() - lease.toNanos();
  }

  static String id(Endpoint node, Duration lease, String unique) {
    return node + "/" + lease.toMillis() + "/" + unique;
  }

  /** The cluster address of the node with this session. */
  static Endpoint node(String id) {
    return Endpoint.parse(id.substring(0, id.indexOf('/')));
  }

  /** This node's latest session, which may have ended; null before the first. Thread-safe. */
  Session own() {
    return own;
  }

  /** Thread-safe. */
  boolean isValid() {
    Session session = own;
    return session != null && session.isValid();
  }

  /** Thread-safe. */
  long failedRenewals() {
    return failedRenewals.sum();
  }

  boolean hasEnded(String id) {
    return ended.contains(id);
  }

  /**
   * Whether a node has kept renewing its session for a lease period while it was unreachable. That
   * distinguishes a network partition from a crash or a pause.
   */
  boolean isPartitionedFrom(String id) {
    return renewalsWhileUnreachable(id) >= RENEWALS_PER_LEASE;
  }

  /** Whether the network partition has lasted long enough for the other node to notice it too. */
  boolean isLongPartitionedFrom(String id) {
    return renewalsWhileUnreachable(id) >= RENEWALS_PER_LEASE * 3 / 2;
  }

  private int renewalsWhileUnreachable(String id) {
    Watch watch = watches.get(id);
    return watch == null ? 0 : watch.renewalsWhileUnreachable;
  }

  /** Whether this node's session has expired because renewals are failing, not merely slow. */
  boolean hasLapsed() {
    return isFailing && !isValid();
  }

  /** Starts a session and keeps renewing it. */
  void begin() {
    if (isClosed) {
      return;
    }
    String id = ids.get();
    long sentAt = time.nanoTime();
    time.send(
        () -> table.begin(id, name),
        (done, failure) -> {
          if (failure != null) {
            onFailure("obtain a lease for this node", failure);
            time.after(lease.dividedBy(RENEWALS_PER_LEASE), this::begin);
          } else if (!isClosed) {
            own = new Session(id, sentAt);
            onSuccess();
            renewLater(sentAt);
            changed.run();
          }
        });
  }

  /** Ends this node's session; completes when the table update has succeeded or failed. */
  CompletionStage<Done> close() {
    isClosed = true;
    if (own == null || own.isEnded) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    own.isEnded = true;
    CompletableFuture<Done> closed = new CompletableFuture<>();
    time.send(
        () -> // a renewal in flight may have incremented the count, so try both values
        table
                .end(own.id, own.renewals)
                .thenCompose(
                    isEnded ->
                        isEnded
                            ? CompletableFuture.completedFuture(true)
                            : table.end(own.id, own.renewals + 1)),
        (isEnded, failure) -> closed.complete(Done.getInstance()));
    return closed;
  }

  private void renewLater(long lastSentAt) {
    Duration wait = lease.dividedBy(RENEWALS_PER_LEASE).minusNanos(time.nanoTime() - lastSentAt);
    time.after(wait.isNegative() ? Duration.ZERO : wait, this::renew);
  }

  private void renew() {
    if (isClosed) {
      return;
    }
    long sentAt = time.nanoTime();
    time.send(
        () -> table.renew(own.id, own.renewals),
        (renewal, failure) -> {
          if (isClosed) {
            return;
          }
          if (failure == null) {
            onRenewed(renewal, sentAt);
          } else {
            onFailure("renew this node's lease", failure);
            renewLater(sentAt);
          }
        });
  }

  private void onRenewed(LeaseTable.Renewal renewal, long sentAt) {
    onSuccess();
    own.renewals = renewal.renewals();
    if (renewal.isEnded()) {
      LOG.warn(
          "This node's lease expired and was revoked by another node; its topics and partitions"
              + " have failed over, and it is rejoining");
      own.isEnded = true;
      ended.add(own.id);
      begin();
      changed.run();
    } else if (renewal.isApplied()) {
      own.validUntil = sentAt + lease.toNanos();
      renewLater(sentAt);
    } else {
      // An earlier renewal was applied, but its response was lost. Other nodes may have seen
      // it long ago, so do not extend the session; renew again with the current count.
      renew();
    }
  }

  private void onFailure(String what, Throwable failure) {
    failedRenewals.increment();
    if (!isFailing) {
      isFailing = true;
      Throwable cause = failure.getCause() == null ? failure : failure.getCause();
      LOG.warn("Cannot {}: {}; retrying", what, cause.getMessage());
    }
  }

  private void onSuccess() {
    if (isFailing) {
      isFailing = false;
      LOG.info("This node's lease is being renewed again");
    }
  }

  /**
   * Reads the other nodes' sessions if a check is due, and revokes those that have expired.
   *
   * @param listed the sessions in the shard map, for which {@link #hasEnded} is tracked
   */
  void check(Set<String> listed, Predicate<String> isReachable) {
    ended.retainAll(listed);
    long interval = lease.toNanos() / CHECKS_PER_LEASE;
    if (isChecking || time.nanoTime() - checkedAt < interval) {
      return;
    }
    isChecking = true;
    time.send(
        table::sessions,
        (all, failure) -> {
          isChecking = false;
          checkedAt = time.nanoTime();
          if (failure != null) {
            return;
          }
          watches.keySet().retainAll(all.keySet());
          all.forEach((id, renewals) -> watch(id, renewals, isReachable.test(id)));
          listed.stream().filter(id -> !all.containsKey(id)).forEach(id -> end(id, NO_RENEWALS));
        });
  }

  private void watch(String id, long renewals, boolean isReachable) {
    if (own != null && id.equals(own.id)) {
      return;
    }
    Watch watch = watches.computeIfAbsent(id, this::newWatch);
    if (watch.isExpired(renewals, isReachable)) {
      end(id, renewals);
    }
  }

  private Watch newWatch(String id) {
    return new Watch(Duration.ofMillis(Long.parseLong(id.split("/", -1)[1])));
  }

  private void end(String id, long renewals) {
    if (!ending.add(id)) {
      return;
    }
    time.send(
        () -> table.end(id, renewals),
        (isEnded, failure) -> {
          ending.remove(id);
          if (failure == null && isEnded) {
            if (watches.remove(id) != null) {
              LOG.warn(
                  "Lease {} has expired: its node did not renew it in time. Revoked it so that its"
                      + " topics and partitions can fail over",
                  id);
            }
            ended.add(id);
            changed.run();
          }
        });
  }

  /** One session of this node. {@link #isValid} and {@link #nanosLeft} are thread-safe. */
  final class Session {
    final String id;
    private volatile long renewals;
    private volatile long validUntil;
    private volatile boolean isEnded;

    private Session(String id, long sentAt) {
      this.id = id;
      this.validUntil = sentAt + lease.toNanos();
    }

    boolean isEnded() {
      return isEnded;
    }

    /** Time until the session expires if it is not renewed; 0 if it has expired. */
    long nanosLeft() {
      return isEnded ? 0 : Math.max(0, validUntil - time.nanoTime());
    }

    boolean isValid() {
      return nanosLeft() > 0;
    }
  }

  /**
   * Decides when another node's session may be revoked: when its renewal count has not changed for
   * 1.1 lease periods on this node's clock. The extra tenth allows for clock drift. If this node
   * could not read the table or renew its own session, the other node may have been unable to renew
   * as well, so the timer restarts.
   */
  private final class Watch {
    private final long timeoutNanos;
    private long renewals = NO_RENEWALS;
    private long since;
    private long seenAt;
    private int renewalsWhileUnreachable;

    Watch(Duration period) {
      this.timeoutNanos = period.toNanos() + period.toNanos() / 10;
    }

    /** Records the renewal count that was just read. Returns whether the session has expired. */
    boolean isExpired(long count, boolean isReachable) {
      long now = time.nanoTime();
      if (isReachable) {
        renewalsWhileUnreachable = 0;
      } else if (count != renewals) {
        renewalsWhileUnreachable++;
      }
      if (count != renewals || now - seenAt > lease.toNanos() / 2 || !isValid()) {
        renewals = count;
        since = now;
      }
      seenAt = now;
      return now - since >= timeoutNanos;
    }
  }
}
