package io.herald.cluster.leadership;

import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.retry.Backoff;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Decides when shards may move merely to balance the nodes, with any shared store. A new leader has
 * to load its topics. If that load costs it the shard, and a balancer moves the shard back, the
 * cluster never recovers. Balancing therefore waits until every reachable node is settled: it is
 * not loading, and has not lost shards repeatedly. Failovers and shutdowns never wait. Thread-safe.
 */
public final class TransferDamper {
  /** A topic that cannot be loaded must not stop the balancing forever. */
  static final Duration LOADING_MAX = Duration.ofMinutes(5);

  /** One fault costs a node several shards, within this time. */
  static final Duration SAME_FAULT = Duration.ofSeconds(10);

  /** A loss counts as repeated within this time after the previous one and its cooldown. */
  static final Duration MEMORY = Duration.ofMinutes(2);

  /** How long a node is unsettled after a repeated loss. */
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

  /** Records that this node was deposed, or gave up a shard because others could not reach it. */
  public synchronized void onShardLost() {
    long now = nanoTime.getAsLong();
    if (losses == 0 || now - lostAt >= SAME_FAULT.toNanos()) {
      losses = now - lostAt < cooldownNanos + MEMORY.toNanos() ? losses + 1 : 1;
      cooldownNanos = losses == 1 ? 0 : COOLDOWN.exactDelay(losses - 2L).toNanos();
      lostAt = now;
    }
  }

  /** Whether this node is loading topics, for at most five minutes in a row. */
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

  /** Whether this node may start a transfer that only improves the balance. */
  public boolean mayBalance() {
    return isSettled() && areOthersSettled.getAsBoolean();
  }
}
