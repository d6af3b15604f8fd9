package io.herald.broker.shard;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.GoDuration;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Compares this node's clock with the timestamps that other nodes send every 10 s. It warns about
 * skew, and suspends expiry on this node while most other clocks differ by more than {@link
 * NodeClock#ERROR_MAX}. A clock that agrees vouches for a new node's. Thread-safe.
 *
 * <p>A delayed message makes its sender's clock seem behind, but never ahead. A peer's clock is
 * therefore reported as behind only if that peer also finds this node's clock ahead.
 */
final class ClockSkew {
  private static final long WARN_FROM_MILLIS = 5_000;
  private static final long SILENT_AFTER_MILLIS = 60_000;
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(10);

  private record Peer(long skewMillis, long heardMillis, LogLimit lines) {}

  private final Map<String, Peer> peers = new HashMap<>();
  private final Consumer<String> warnings;

  ClockSkew(Consumer<String> warnings) {
    this.warnings = warnings;
  }

  /** A lower bound on how far a peer's clock is ahead of this node's; 0 if it is not ahead. */
  synchronized long leadMillis(String address) {
    Peer peer = peers.get(address);
    return peer == null ? 0 : Math.max(0, peer.skewMillis());
  }

  /**
   * Records another node's timestamp, in milliseconds since the epoch.
   *
   * @param ownLeadMillis how far this node's clock is ahead of the sender's, as measured by the
   *     sender; see {@link #leadMillis}
   * @param steadyMillis the sender's {@link NodeClock#steadyMillis}
   */
  synchronized void recordTimestamp(
      String address, long sentMillis, long ownLeadMillis, long steadyMillis) {
    long apparent = sentMillis - NodeClock.millis();
    long skew = Math.max(apparent, -ownLeadMillis);
    long now = NodeClock.monotonicMillis();
    peers.values().removeIf(peer -> now - peer.heardMillis() > SILENT_AFTER_MILLIS);
    Peer before = peers.getOrDefault(address, new Peer(0, now, new LogLimit(LOG_INTERVAL)));
    peers.put(address, new Peer(apparent, now, before.lines()));
    long far = NodeClock.ERROR_MAX.toMillis();
    long disagreeing =
        peers.values().stream().filter(peer -> Math.abs(peer.skewMillis()) > far).count();
    boolean isOutvoted = 2 * disagreeing > peers.size();
    if (isOutvoted) {
      NodeClock.doubt();
    } else if (Math.abs(apparent) < WARN_FROM_MILLIS) {
      NodeClock.confirm(steadyMillis);
    }
    if (Math.abs(skew) >= WARN_FROM_MILLIS && before.lines().allows(NodeClock.monotonicNanos())) {
      warnings.accept(
          ("clock skew: the clock of %s is %s %s this node's. When a partition moves"
                  + " between them, its delays and message ages will be off by that amount.%s"
                  + " Check NTP on both nodes")
              .formatted(
                  address,
                  GoDuration.format(Duration.ofSeconds(Math.round(Math.abs(skew) / 1000.0))),
                  skew > 0 ? "ahead of" : "behind",
                  isOutvoted ? " Age-based deletion is suspended on this node." : ""));
    }
  }
}
