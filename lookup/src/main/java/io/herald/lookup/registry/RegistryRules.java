package io.herald.lookup.registry;

import java.time.Duration;

/**
 * The registry's timeouts and limits. The first two correspond to the nsqlookupd flags with the
 * same names.
 *
 * @param inactiveProducerTimeout time without a PING after which a producer is hidden
 * @param tombstoneLifetime how long a tombstone hides a producer from consumers
 * @param lastSeenInterval how often the time of a producer's last PING is sent to other nodes
 * @param settleAfter how long the marker of a removed entry is kept; must exceed any gossip delay,
 *     clock difference and the tombstone lifetime
 * @param rowsMax maximum number of topics and channels; Distributed Data is designed for up to
 *     100,000 entries
 * @param everyNodeServes whether every node serves every topic because the store is shared
 */
public record RegistryRules(
    Duration inactiveProducerTimeout,
    Duration tombstoneLifetime,
    Duration lastSeenInterval,
    Duration settleAfter,
    int rowsMax,
    boolean everyNodeServes) {

  /** With this ratio, a full registry uses about a sixteenth of the heap. */
  private static final int HEAP_BYTES_PER_ROW = 16 << 10;

  /** The nsqlookupd defaults, plus Herald's defaults for the other settings. */
  public static final RegistryRules DEFAULT =
      new RegistryRules(
          Duration.ofSeconds(300),
          Duration.ofSeconds(45),
          Duration.ofSeconds(60),
          Duration.ofMinutes(10),
          (int) Math.min(100_000, Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_ROW),
          false);

  /** Checks that markers are kept for as long as they are needed. */
  public RegistryRules {
    if (settleAfter.compareTo(tombstoneLifetime) <= 0) {
      throw new IllegalArgumentException(
          "settleAfter must be longer than tombstoneLifetime: " + settleAfter);
    }
  }

  /** The default rules with nsqlookupd's two flags. */
  public static RegistryRules of(Duration inactiveProducerTimeout, Duration tombstoneLifetime) {
    Duration settle = DEFAULT.settleAfter;
    Duration twice = tombstoneLifetime.multipliedBy(2);
    return new RegistryRules(
        inactiveProducerTimeout,
        tombstoneLifetime,
        DEFAULT.lastSeenInterval,
        twice.compareTo(settle) > 0 ? twice : settle,
        DEFAULT.rowsMax,
        DEFAULT.everyNodeServes);
  }

  /** Returns a copy for a cluster with a shared store. */
  public RegistryRules withSharedStore() {
    return new RegistryRules(
        inactiveProducerTimeout, tombstoneLifetime, lastSeenInterval, settleAfter, rowsMax, true);
  }
}
