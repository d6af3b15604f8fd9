package io.herald.persistence.replicated;

import akka.Done;
import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.lease.LeaseMetrics;
import io.herald.persistence.lease.Leases;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Leases with fencing: a new owner has applied everything that the former owner has stored, and the
 * former owner's writes are rejected from then on, whatever its clock says.
 */
public final class FencedLeases implements Leases {
  private static final Logger LOG = LoggerFactory.getLogger(FencedLeases.class);
  private static final int ATTEMPTS_QUIET = 50;

  private final Leases leases;
  private final BiFunction<String, Long, CompletableFuture<Long>> fence;
  private final Executor afterPause;

  /** Fences the leases through this node's replicas. */
  public FencedLeases(Leases leases, Replicas replicas) {
    this(leases, replicas::fence, CompletableFuture.delayedExecutor(200, TimeUnit.MILLISECONDS));
  }

  /** The same without a real store. */
  FencedLeases(
      Leases leases, BiFunction<String, Long, CompletableFuture<Long>> fence, Executor afterPause) {
    this.leases = leases;
    this.fence = fence;
    this.afterPause = afterPause;
  }

  @Override
  public CompletionStage<Ownership> acquire(String key) {
    var ready = new CompletableFuture<Ownership>();
    acquire(key, 0, ready);
    return ready;
  }

  private void acquire(String key, long above, CompletableFuture<Ownership> ready) {
    CompletableFuture<Ownership> acquired = leases.acquire(key, above).toCompletableFuture();
    CompletionStage<Void> unused =
        acquired.thenAccept(
            ownership -> {
              ownership.whenLost(() -> ready.complete(ownership)); // for the caller to begin again
              catchUp(key, ownership, ready, 1);
            });
    var unusedEnd = ready.whenComplete((ownership, cancellation) -> acquired.cancel(false));
  }

  /**
   * Fences the former owner; retries while there is no quorum and the caller still waits. Epochs
   * begin with the time. If a clock was ahead before the topic was deleted, there may have been a
   * later one, and the lease needs another epoch.
   */
  private void catchUp(
      String key, Ownership ownership, CompletableFuture<Ownership> ready, int attempt) {
    CompletableFuture<Long> caughtUp = // another node may be the owner now, and must not be stopped
        ownership.isValid()
            ? fence.apply(key, ownership.epoch())
            : CompletableFuture.failedFuture(new IllegalStateException("the lease has expired"));
    CompletionStage<Void> unused =
        caughtUp.handle(
            (latest, failure) -> {
              if (failure == null && latest > ownership.epoch() && !ready.isDone()) {
                acquire(key, latest, ready);
              } else if (failure != null && !ready.isDone()) {
                if (attempt == ATTEMPTS_QUIET) {
                  LOG.warn(
                      "{} cannot start on this node yet ({}); retrying until its lease is valid"
                          + " and its Raft group has a leader",
                      key,
                      failure.toString());
                }
                afterPause.execute(() -> catchUp(key, ownership, ready, attempt + 1));
              } else if (!ready.complete(ownership)) {
                CompletionStage<Done> released = leases.release(key, ownership);
                LOG.debug("No caller is waiting for {} anymore: {}", key, released);
              }
              return null;
            });
  }

  @Override
  public CompletionStage<Done> release(String key, Ownership ownership) {
    return leases.release(key, ownership);
  }

  @Override
  public CompletionStage<Done> forget(String key) {
    return leases.forget(key);
  }

  @Override
  public Optional<LeaseMetrics> metrics() {
    return leases.metrics();
  }
}
