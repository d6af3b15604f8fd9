package io.herald.cluster.membership;

import java.util.Optional;

/**
 * The state of a site (a node with the embedded store, or a replicated cluster) that is not part of
 * its backups. Every node stores a copy and {@linkplain #merge merges} the others' copies into it.
 *
 * @param step counts the changes of the {@link Phase}, so that the higher value is the newer one
 */
public record SiteState(long step) {
  public static final String FILE = "site-state.json";
  public static final SiteState INITIAL = new SiteState(0);

  private static final Phase[] PHASES = Phase.values();

  /**
   * The phases of a freeze. A site enters the next one when all its nodes have confirmed the
   * current one. Two rounds are needed, because a node that has confirmed the first may still
   * receive dead letters from the others. The ordinals are stored.
   */
  public enum Phase {
    OPEN,
    /** Publishes, changes, deliveries and deletions have stopped. Consumers may still finish. */
    DRAINING,
    /** No message is in flight anywhere, and the last writes are completing. */
    SEALING,
    FROZEN
  }

  /**
   * What a node announces in its heartbeats.
   *
   * @param confirmed the latest {@link #step} that the node has stored and completed
   * @param pending why the node has not confirmed the current step
   */
  public record Report(SiteState state, long confirmed, Optional<String> pending) {}

  public Phase phase() {
    return PHASES[(int) (step % PHASES.length)];
  }

  /** Starts a freeze, unless one has been started. */
  public SiteState freezing() {
    return phase() == Phase.OPEN ? at(step + 1) : this;
  }

  /** Continues a freeze that is in progress, because all nodes have confirmed this step. */
  public SiteState advanced() {
    boolean isWaiting = phase() == Phase.DRAINING || phase() == Phase.SEALING;
    return isWaiting ? at(step + 1) : this;
  }

  /** Ends the freeze. This also overrides one that another node has started but not announced. */
  public SiteState unfrozen() {
    return at(step - step % PHASES.length + PHASES.length);
  }

  public SiteState merge(SiteState other) {
    return at(Math.max(step, other.step));
  }

  private SiteState at(long next) {
    return new SiteState(next);
  }
}
