package io.herald.cluster.leadership;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.Backoff;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Decides when shards may be transferred merely to balance the load. A new leader has to load its
 * topics. If that overloads it so that it loses the shard, and a balancer moves the shard back, the
 * cluster never recovers. Balancing therefore waits until every reachable node is settled: it is
 * not loading topics and has not lost shards repeatedly. Failovers never wait. Thread-safe.
 */
public final class TransferDamper {
  /** The longest that loading may postpone balancing, since a topic may never finish loading. */
  static final Duration LOADING_MAX = Duration.ofMinutes(5);

  /** Shards that are lost within this time count as one loss, because they share a cause. */
  static final Duration SAME_FAULT = Duration.ofSeconds(10);

  /** A shard loss counts as repeated if it occurs this soon after the previous cooldown ended. */
  static final Duration MEMORY = Duration.ofMinutes(2);

  /** How long a node that has repeatedly lost shards blocks balancing. */
  static final Backoff COOLDOWN = new Backoff(Duration.ofSeconds(30), Duration.ofMinutes(8));

  private final BooleanSupplier loading;
  private final BooleanSupplier areOthersSettled;
  private final LongSupplier nanoTime;
  private long loadedAt;
  private long lostAt;
  private long cooldownNanos;
  private int losses;

  /**
   * Creates the damper of a node that has lost no shard yet. The suppliers must not block.
   *
   * @param loading whether this node is starting topics after an election
   * @param areOthersSettled whether all reachable nodes report {@link #isSettled}
   */
  public TransferDamper(
      BooleanSupplier loading, BooleanSupplier areOthersSettled, LongSupplier nanoTime) {
    this.loading = loading;
    this.areOthersSettled = areOthersSettled;
    this.nanoTime = nanoTime;
    this.loadedAt = nanoTime.getAsLong();
  }

  /** A damper for a node that runs no topics and knows no other nodes. */
  public static TransferDamper detached() {
    return new TransferDamper(() -> false, () -> true, NodeClock::monotonicNanos);
  }

  /** Records that this node has lost a shard, or resigned because others could not reach it. */
  public synchronized void onShardLost() {
    long now = nanoTime.getAsLong();
    if (losses == 0 || now - lostAt >= SAME_FAULT.toNanos()) {
      losses = now - lostAt < cooldownNanos + MEMORY.toNanos() ? losses + 1 : 1;
      cooldownNanos = losses == 1 ? 0 : COOLDOWN.exactDelay(losses - 2L).toNanos();
      lostAt = now;
    }
  }

  /** Whether this node is loading topics. False after five minutes of continuous loading. */
  public synchronized boolean isLoading() {
    long now = nanoTime.getAsLong();
    if (loading.getAsBoolean()) {
      return now - loadedAt < LOADING_MAX.toNanos();
    }
    loadedAt = now;
    return false;
  }

  /** Whether this node allows balancing. Call it for every heartbeat. */
  public synchronized boolean isSettled() {
    return !isLoading() && (losses == 0 || nanoTime.getAsLong() - lostAt >= cooldownNanos);
  }

  /** Whether this node may transfer a shard only to balance the load. */
  public boolean mayBalance() {
    return isSettled() && areOthersSettled.getAsBoolean();
  }
}
