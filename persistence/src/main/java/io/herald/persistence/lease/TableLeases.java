package io.herald.persistence.lease;

import akka.Done;
import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.lease.LeaseSession.HeldLease;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Leases in two tables that all nodes share. Each node renews one session, and all the topics and
 * partitions that it owns refer to that session, so they need no separate renewals. Cassandra and
 * the clocks are abstracted by {@link LeaseTable} and {@link LeaseTime}.
 *
 * <pre>
 * acquire: read owner ─┬─ absent, released, ended session ──────────────► change owner ─► owned
 *      ▲               └─ a session ─► watch it ─ silent ─► end it ─┘          │
 *      └────────────────────────────────── a moment later ◄────────── it had changed
 * </pre>
 */
public final class TableLeases implements Leases {
  private static final Logger LOG = LoggerFactory.getLogger(TableLeases.class);
  private static final int RENEWALS_PER_LEASE = 4;
  private static final int RETRIES_PER_LEASE = 8;

  /** A live node renews its session at least once every half lease period. */
  private static final int LIVENESS_CHECKS_PER_LEASE = 2;

  private static final double NANOS_PER_SECOND = 1e9;

  private final LeaseTable table;
  private final LeaseTime time;
  private final Duration lease;
  private final String node;
  private final Supplier<String> sessionIds;
  private final Map<String, SessionWatch> watches = new HashMap<>();
  private final Map<String, HeldLease> held = new ConcurrentHashMap<>(); // also read for metrics
  private final LongAdder failedRenewals = new LongAdder();
  private final LongAdder lostLeases = new LongAdder();

  private volatile LeaseSession session; // null until the first session has started
  private Optional<Claim> claim = Optional.empty();
  private boolean isClosed;
  private boolean isFailing;

  /** A row that this node owns before it has a session; see {@link #claim}. */
  private record Claim(String key, LeaseTable.Owner owner) {}

  /**
   * Creates the leases of one node.
   *
   * @param lease how long a session is valid after a renewal; the same on all nodes
   * @param node the node's name, stored for operators
   * @param sessionIds supplies globally unique session IDs
   */
  public TableLeases(
      LeaseTable table, LeaseTime time, Duration lease, String node, Supplier<String> sessionIds) {
    this.table = table;
    this.time = time;
    this.lease = lease;
    this.node = node;
    this.sessionIds = sessionIds;
  }

  /** Starts a session and keeps renewing it. */
  public void start() {
    time.execute(this::begin);
    time.execute(this::watchSessions);
  }

  /**
   * Ends the session so that other nodes need not wait for it to expire. The caller must have
   * stopped writing.
   *
   * @return completes when the table update has succeeded or failed
   */
  public CompletionStage<Done> close() {
    CompletableFuture<Done> closed = new CompletableFuture<>();
    time.execute(
        () -> {
          isClosed = true;
          if (session == null || session.isEnded()) {
            closed.complete(Done.getInstance());
            return;
          }
          session.ended();
          send(
              () -> table.end(session.id(), session.renewals()),
              (done, failure) -> closed.complete(Done.getInstance()));
        });
    return closed;
  }

  /**
   * Finds the other nodes that are alive. May be called before {@link #start}. If there are other
   * sessions, this waits for half a lease period to see which are renewed, because killed nodes
   * leave their sessions behind.
   *
   * @return the sessions of live nodes; retries until the table responds
   */
  public CompletionStage<Set<String>> others() {
    CompletableFuture<Set<String>> found = new CompletableFuture<>();
    time.execute(() -> findLiveSessions(null, found));
    return found;
  }

  /**
   * Revokes other nodes' sessions immediately if the table responds; otherwise they expire
   * normally. A node that is still running considers its session valid until it expires. Use this
   * only with a store that fences former owners: with Cassandra, acknowledged messages would be
   * lost.
   */
  public void endOthers(Predicate<String> isDead) {
    time.execute(
        () ->
            send(
                table::sessions,
                (all, failure) -> {
                  if (failure == null) {
                    all.forEach(
                        (id, renewals) -> {
                          if (isDead.test(id)) {
                            send(() -> table.end(id, renewals), (ended, unclear) -> {});
                          }
                        });
                  }
                }));
  }

  /**
   * Claims the exclusive right to perform a step before this node has a session. The claim ends
   * when the session starts or {@link #unclaim} is called.
   *
   * @param claimant identifies the node across restarts, so that it can reacquire its own claim
   * @param timeout time after which this node overrides another node's claim
   * @return whether this node may perform the step
   */
  public CompletionStage<Boolean> claim(String key, String claimant, Duration timeout) {
    CompletableFuture<Boolean> claimed = new CompletableFuture<>();
    time.execute(
        () ->
            send(
                () -> table.owner(key),
                (before, failure) -> {
                  if (failure != null) {
                    claimed.complete(false);
                  } else if (before.isEmpty() || before.get().session().equals(claimant)) {
                    claim(key, claimant, before, claimed);
                  } else { // fails if that claim has ended or changed by then
                    time.after(timeout, () -> claim(key, claimant, before, claimed));
                  }
                }));
    return claimed;
  }

  private void claim(
      String key,
      String claimant,
      Optional<LeaseTable.Owner> from,
      CompletableFuture<Boolean> claimed) {
    Claim wanted = new Claim(key, new LeaseTable.Owner(epochAfter(from), claimant));
    send(
        () -> table.change(key, from, wanted.owner()),
        (changed, failure) -> {
          boolean isOurs = failure == null && changed;
          claim = isOurs ? Optional.of(wanted) : claim;
          claimed.complete(isOurs);
        });
  }

  /**
   * The epoch of the next owner. If the row has been deleted, its last epoch is unknown; the
   * current time in milliseconds is higher unless the owner changed every millisecond.
   */
  private long epochAfter(Optional<LeaseTable.Owner> from) {
    return from.map(owner -> owner.epoch() + 1).orElseGet(time::wallMillis);
  }

  /** Ends the claim of this node, if it has one. */
  public void unclaim() {
    time.execute(this::endClaim);
  }

  private void endClaim() {
    claim.ifPresent(
        ended -> send(() -> table.forget(ended.key(), ended.owner()), (done, failure) -> {}));
    claim = Optional.empty();
  }

  /**
   * Reads the sessions twice; those that were renewed in between are alive.
   *
   * @param before the result of the first read; null on the first call
   */
  private void findLiveSessions(Map<String, Long> before, CompletableFuture<Set<String>> found) {
    if (isClosed) {
      return; // the node is stopping, so the result is not needed
    }
    send(
        table::sessions,
        (now, failure) -> {
          if (failure != null || (before == null && !now.isEmpty())) {
            time.after(
                lease.dividedBy(LIVENESS_CHECKS_PER_LEASE), () -> findLiveSessions(now, found));
            return;
          }
          Map<String, Long> others = new HashMap<>(now);
          others.entrySet().removeAll(before == null ? Set.of() : before.entrySet());
          if (session != null) {
            others.remove(session.id());
          }
          found.complete(Set.copyOf(others.keySet()));
        });
  }

  @Override
  public CompletionStage<Ownership> acquire(String key) {
    return acquire(key, 0);
  }

  @Override
  public CompletionStage<Ownership> acquire(String key, long above) {
    Acquisition acquired = new Acquisition();
    acquired.above = above;
    time.execute(() -> tryAcquire(key, acquired));
    return acquired;
  }

  /**
   * Like {@link #acquire}, but aborts if the owner is another live node.
   *
   * @param mayPreempt selects sessions to preempt immediately, even if their nodes are alive
   * @return canceled if another live node is the owner
   */
  public CompletionStage<Ownership> acquireUnlessHeld(String key, Predicate<String> mayPreempt) {
    Acquisition acquired = new Acquisition();
    acquired.yieldsToLiveOwner = true;
    acquired.mayPreempt = mayPreempt;
    time.execute(() -> tryAcquire(key, acquired));
    return acquired;
  }

  @Override
  public CompletionStage<Done> release(String key, Ownership ownership) {
    HeldLease owned = (HeldLease) ownership;
    owned.markReleased();
    CompletableFuture<Done> released = new CompletableFuture<>();
    time.execute(() -> releaseRow(key, owned, released));
    return released;
  }

  @Override
  public CompletionStage<Done> forget(String key) {
    CompletableFuture<Done> forgotten = new CompletableFuture<>();
    time.execute(
        () ->
            send(
                () ->
                    table
                        .owner(key)
                        .thenCompose(
                            owner ->
                                owner.isEmpty()
                                    ? CompletableFuture.completedFuture(true)
                                    : table.forget(key, owner.get())),
                (done, failure) -> finish(forgotten, failure)));
    return forgotten;
  }

  @Override
  public Optional<LeaseMetrics> metrics() {
    LeaseSession now = session;
    long left = now == null ? 0 : now.nanosLeft(time.nanoTime());
    return Optional.of(
        new LeaseMetrics(
            held.size(), failedRenewals.sum(), lostLeases.sum(), left / NANOS_PER_SECOND));
  }

  private void begin() {
    if (isClosed) {
      return;
    }
    String id = sessionIds.get();
    long sentAt = time.nanoTime();
    send(
        () -> table.begin(id, node),
        (done, failure) -> {
          if (failure != null) {
            onFailure("obtain a lease for this node", failure);
            time.after(lease.dividedBy(RENEWALS_PER_LEASE), this::begin);
          } else if (!isClosed) {
            session = new LeaseSession(id, lease, sentAt);
            endClaim(); // from now on, others see the session
            onSuccess();
            renewLater(sentAt);
          }
        });
  }

  private void renewLater(long lastSentAt) {
    Duration passed = Duration.ofNanos(time.nanoTime() - lastSentAt);
    Duration wait = lease.dividedBy(RENEWALS_PER_LEASE).minus(passed);
    time.after(wait.isNegative() ? Duration.ZERO : wait, this::renew);
  }

  private void renew() {
    if (isClosed) {
      return;
    }
    long sentAt = time.nanoTime();
    send(
        () -> table.renew(session.id(), session.renewals()),
        (renewal, failure) -> {
          if (failure == null) {
            onRenewed(renewal, sentAt);
          } else if (!isClosed) {
            onFailure("renew this node's lease", failure);
            renewLater(sentAt);
          }
        });
  }

  /** Logs only the first in a series of consecutive failures. */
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

  private void onRenewed(LeaseTable.Renewal renewal, long sentAt) {
    if (isClosed) {
      return;
    }
    onSuccess();
    if (renewal.isEnded()) {
      session.ended();
      LOG.warn(
          "This node's lease expired and was revoked by another node; restarting {}"
              + " topics and partitions",
          held.size());
      List<HeldLease> lost = List.copyOf(held.values());
      held.clear();
      lostLeases.add(lost.size());
      begin();
      lost.forEach(HeldLease::lost);
      return;
    }
    session.renewed(renewal, sentAt);
    if (renewal.isApplied()) {
      renewLater(sentAt);
    } else {
      renew(); // immediately, now that the renewal count is known again
    }
  }

  /**
   * Monitors all sessions continuously, so that a dead node's timeout has already elapsed when
   * another node tries to acquire its keys.
   */
  private void watchSessions() {
    if (isClosed) {
      return;
    }
    send(
        table::recentSessions,
        (all, failure) -> {
          if (failure == null) {
            watches.keySet().retainAll(all.keySet());
            all.forEach(this::watchSession);
          }
          time.after(lease.dividedBy(RENEWALS_PER_LEASE), this::watchSessions);
        });
  }

  private void watchSession(String id, long renewals) {
    SessionWatch watch = watchOf(id);
    if (watch.isSilent(renewals, time.nanoTime())
        && watch.isAbandoned()
        && session != null
        && !id.equals(session.id())) {
      send(
          () -> table.end(id, renewals),
          (ended, failure) -> {
            if (failure == null && ended && watches.remove(id) != null) {
              LOG.info("Revoked lease {}, which its node has not renewed for a long time", id);
            }
          });
    }
  }

  private SessionWatch watchOf(String id) {
    return watches.computeIfAbsent(id, watched -> new SessionWatch(lease));
  }

  private void tryAcquire(String key, Acquisition acquired) {
    if (acquired.isDone()) { // canceled by the caller
      abandon(key, acquired);
      return;
    }
    if (isClosed || session == null || !session.isValidAt(time.nanoTime())) {
      retryLater(key, acquired); // without a valid session, this node cannot own anything
      return;
    }
    send(
        () -> table.owner(key),
        (owner, failure) -> {
          if (failure != null) {
            retryLater(key, acquired);
          } else if (owner.isEmpty()
              || owner.get().isReleased()
              || owner.get().session().equals(session.id())) {
            take(key, owner, acquired);
          } else {
            watch(key, owner.get(), acquired);
          }
        });
  }

  private void retryLater(String key, Acquisition acquired) {
    if (isClosed) {
      return; // the node is stopping, so the result is not needed
    }
    time.after(lease.dividedBy(acquired.retriesPerLease), () -> tryAcquire(key, acquired));
    acquired.retriesPerLease = Math.max(RETRIES_PER_LEASE, acquired.retriesPerLease / 2);
  }

  private void take(String key, Optional<LeaseTable.Owner> from, Acquisition acquired) {
    LeaseSession mine = session;
    long epoch = Math.max(epochAfter(from), acquired.above + 1);
    send(
        () -> table.change(key, from, new LeaseTable.Owner(epoch, mine.id())),
        (changed, failure) -> {
          HeldLease taken = new HeldLease(time, mine, epoch);
          acquired.maybeTaken = taken;
          if (failure == null && changed && taken.isValid()) {
            HeldLease before = held.put(key, taken);
            if (before != null) {
              before.markReleased(); // this node has acquired the key again
            }
            if (!acquired.complete(taken)) {
              abandon(key, acquired);
            }
          } else {
            retryLater(key, acquired);
          }
        });
  }

  /** Releases a key that was, or may have been, acquired for a caller that has since canceled. */
  private void abandon(String key, Acquisition acquired) {
    if (acquired.maybeTaken != null) {
      acquired.maybeTaken.markReleased();
      releaseRow(key, acquired.maybeTaken, new CompletableFuture<>());
    }
  }

  /** Checks whether the owner is alive. All keys of one owner share a {@link SessionWatch}. */
  private void watch(String key, LeaseTable.Owner owner, Acquisition acquired) {
    send(
        () -> table.renewals(owner.session()),
        (renewals, failure) -> {
          if (failure != null) {
            retryLater(key, acquired);
          } else if (renewals.isEmpty()) {
            watches.remove(owner.session());
            take(key, Optional.of(owner), acquired);
          } else if (acquired.mayPreempt.test(owner.session())) {
            take(key, Optional.of(owner), acquired);
          } else if (acquired.yieldsToLiveOwner
              && acquired.hasRenewed(owner.session(), renewals.getAsLong())) {
            acquired.cancel(false);
            abandon(key, acquired);
          } else if (watchOf(owner.session()).isSilent(renewals.getAsLong(), time.nanoTime())) {
            endOther(key, owner, renewals.getAsLong(), acquired);
          } else {
            retryLater(key, acquired);
          }
        });
  }

  private void endOther(String key, LeaseTable.Owner owner, long renewals, Acquisition acquired) {
    SessionWatch silent = watchOf(owner.session());
    send(
        () -> table.end(owner.session(), renewals),
        (ended, failure) -> {
          if (failure == null && ended) {
            watches.remove(owner.session());
            if (!silent.isLogged) { // once, regardless of how many keys are waiting
              silent.isLogged = true;
              LOG.warn(
                  "Lease {} has expired: its node did not renew it in time. Revoked it so"
                      + " that its topics and partitions can fail over",
                  owner.session());
            }
            take(key, Optional.of(owner), acquired);
          } else {
            retryLater(key, acquired);
          }
        });
  }

  /** Retries, because otherwise no other node could acquire the key while this one is alive. */
  private void releaseRow(String key, HeldLease owned, CompletableFuture<Done> released) {
    held.remove(key, owned);
    LeaseTable.Owner mine = new LeaseTable.Owner(owned.epoch(), owned.session().id());
    send(
        () -> table.change(key, Optional.of(mine), new LeaseTable.Owner(owned.epoch(), "")),
        (done, failure) -> {
          if (failure == null || isClosed || owned.session().isEnded()) {
            finish(released, failure);
          } else {
            time.after(lease.dividedBy(RETRIES_PER_LEASE), () -> releaseRow(key, owned, released));
          }
        });
  }

  private static void finish(CompletableFuture<Done> stage, Throwable failure) {
    if (failure == null) {
      stage.complete(Done.getInstance());
    } else {
      stage.completeExceptionally(failure);
    }
  }

  /**
   * Sends a request and handles its response or failure on the lease thread. An exception while
   * sending counts as a failed request.
   */
  private <T> void send(Supplier<CompletionStage<T>> request, BiConsumer<T, Throwable> next) {
    CompletionStage<T> stage;
    try {
      stage = request.get();
    } catch (RuntimeException failure) {
      stage = CompletableFuture.failedFuture(failure);
    }
    CompletionStage<T> unused = stage.whenCompleteAsync(next, time);
  }

  /** An attempt to acquire ownership, which the caller may cancel. */
  private static final class Acquisition extends CompletableFuture<Ownership> {
    /**
     * The last attempt to become the owner. It may have succeeded even if the response was lost.
     * Null before the first attempt.
     */
    HeldLease maybeTaken;

    /**
     * The first retries are fast, because during a handoff the owner is about to release the lease.
     */
    int retriesPerLease = 16 * RETRIES_PER_LEASE;

    /** The new epoch must be higher than this. */
    long above;

    /** Whether to abort as soon as the owner turns out to be alive. */
    boolean yieldsToLiveOwner;

    /** Selects the sessions to preempt immediately. */
    Predicate<String> mayPreempt = session -> false;

    private String ownerBefore = "";
    private long renewalsBefore;

    /** Whether the owner is the same as at the last check and has renewed its session since. */
    boolean hasRenewed(String owner, long renewals) {
      boolean hasRenewed = owner.equals(ownerBefore) && renewals > renewalsBefore;
      ownerBefore = owner;
      renewalsBefore = renewals;
      return hasRenewed;
    }
  }

  /**
   * Decides when another node's session may be revoked: when its renewal count has not changed for
   * 1.1 lease periods on this node's clock. The extra tenth allows for clock drift. If this node
   * could not read the table for a while, the other node may have been unable to renew as well, so
   * the timer restarts.
   */
  static final class SessionWatch {
    private static final int LEASES_UNTIL_ABANDONED = 10;

    private final long timeoutNanos;
    private final long abandonedNanos;
    private long renewals = -1;
    private long since;
    private long checkedAt;
    private boolean isLogged; // whether the expiry has been logged

    SessionWatch(Duration lease) {
      this.timeoutNanos = lease.toNanos() + lease.toNanos() / 10;
      this.abandonedNanos = LEASES_UNTIL_ABANDONED * lease.toNanos();
    }

    /**
     * Records the renewal count that was just read.
     *
     * @param now time of the response, from {@link LeaseTime#nanoTime}
     * @return whether the session may be revoked, provided that the count is still unchanged
     */
    boolean isSilent(long nowRenewals, long now) {
      if (nowRenewals != renewals || now - checkedAt > timeoutNanos / 2) {
        renewals = nowRenewals;
        since = now;
      }
      checkedAt = now;
      return now - since >= timeoutNanos;
    }

    /**
     * Whether the session has been inactive for so long that its node will not resume it. Such a
     * session is removed even if no other node needs its keys.
     */
    boolean isAbandoned() {
      return checkedAt - since >= abandonedNanos;
    }
  }
}
