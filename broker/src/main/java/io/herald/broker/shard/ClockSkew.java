package io.herald.broker.shard;

import io.herald.config.NodeClock;
import io.herald.protocol.retry.LogLimit;
import io.herald.protocol.text.GoDuration;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Compares this node's clock with the timestamps that other nodes send every 10 s. It warns about
 * skew, and suspends expiry on this node while most other clocks differ by more than {@link
 * NodeClock#ERROR_MAX}. Not thread-safe.
 */
final class ClockSkew {
  private static final long WARN_FROM_MILLIS = 5_000;
  private static final long SILENT_AFTER_MILLIS = 60_000;
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(10);

  /**
   * Minimum number of samples. One delayed message looks like skew, but several delays are unlikely
   * to produce the same value.
   */
  private static final int SAMPLES_MIN = 3;

  private static final long SAME_WITHIN_MILLIS = 2_000;

  private record Peer(long skewMillis, int samples, long heardMillis, LogLimit lines) {}

  private final Map<String, Peer> peers = new HashMap<>();
  private final Consumer<String> warnings;

  ClockSkew(Consumer<String> warnings) {
    this.warnings = warnings;
  }

  /** Records another node's timestamp, in milliseconds since the epoch. */
  void recordTimestamp(String address, long sentMillis) {
    long skew = sentMillis - NodeClock.millis();
    long now = NodeClock.monotonicMillis();
    peers.values().removeIf(peer -> now - peer.heardMillis() > SILENT_AFTER_MILLIS);
    Peer before = peers.getOrDefault(address, new Peer(0, 0, now, new LogLimit(LOG_INTERVAL)));
    boolean isSame = Math.abs(skew - before.skewMillis()) <= SAME_WITHIN_MILLIS;
    int samples = isSame ? Math.min(before.samples() + 1, SAMPLES_MIN) : 1;
    peers.put(address, new Peer(skew, samples, now, before.lines()));
    long far = NodeClock.ERROR_MAX.toMillis();
    long disagreeing =
        peers.values().stream().filter(peer -> Math.abs(peer.skewMillis()) > far).count();
    boolean isOutvoted = 2 * disagreeing > peers.size();
    if (isOutvoted) {
      NodeClock.doubt();
    }
    if (samples == SAMPLES_MIN
        && Math.abs(skew) >= WARN_FROM_MILLIS
        && before.lines().allows(System.nanoTime())) {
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
