package io.herald.cluster.membership;

import java.util.Comparator;
import java.util.Optional;

/**
 * The state of a site (a node with the embedded store, or a replicated cluster) that is not part of
 * its backups. Every node stores a copy and {@linkplain #merge merges} the others' copies into it.
 *
 * @param step counts the changes of the {@link Phase}, so that the higher value is the newer one
 * @param supersededStep the step at which the site last learned that a standby has been promoted; 0
 *     if it never has
 */
public record SiteState(long step, long supersededStep, LastBackup backup) {
  public static final String FILE = "site-state.json";
  public static final SiteState INITIAL = new SiteState(0, 0, new LastBackup(0, 0, 0));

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
   * The newest backup that has been stored.
   *
   * @param version higher for a later change; at least the time of that change, so that a change on
   *     a node with an outdated copy takes effect too
   * @param beganMillis when its capture began, since the epoch; 0 if backups are not in use
   * @param intervalMillis the interval of the site's continuous backup; 0 if it has none
   */
  public record LastBackup(long version, long beganMillis, long intervalMillis) {
    private static final Comparator<LastBackup> ORDER =
        Comparator.comparingLong(LastBackup::version)
            .thenComparingLong(LastBackup::beganMillis)
            .thenComparingLong(LastBackup::intervalMillis);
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

  /** Like {@link #freezing}, and records that a standby has been promoted. */
  public SiteState superseding() {
    long frozenStep = freezing().step;
    return hasStandbyTakenOver() ? this : new SiteState(frozenStep, frozenStep, backup);
  }

  /** Whether a standby was promoted during the current freeze. Unfreezing resets this. */
  public boolean hasStandbyTakenOver() {
    return supersededStep > step - step % PHASES.length;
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

  /**
   * Records a stored backup. One without an interval (0) keeps the known interval, or a nightly
   * file would hide a stalled continuous backup. Times in the future come from a wrong clock, and
   * must not hide later backups.
   */
  public SiteState backedUp(long beganMillis, long intervalMillis, long nowMillis) {
    long known = backup.beganMillis > nowMillis ? 0 : backup.beganMillis;
    return withBackup(
        Math.max(known, Math.min(beganMillis, nowMillis)),
        intervalMillis > 0 ? intervalMillis : backup.intervalMillis,
        nowMillis);
  }

  public SiteState withoutBackup(long nowMillis) {
    return withBackup(0, 0, nowMillis);
  }

  private SiteState withBackup(long beganMillis, long intervalMillis, long nowMillis) {
    long version = Math.max(backup.version + 1, nowMillis);
    return new SiteState(
        step, supersededStep, new LastBackup(version, beganMillis, intervalMillis));
  }

  public SiteState merge(SiteState other) {
    boolean isNewer = LastBackup.ORDER.compare(other.backup, backup) > 0;
    return new SiteState(
        Math.max(step, other.step),
        Math.max(supersededStep, other.supersededStep),
        isNewer ? other.backup : backup);
  }

  private SiteState at(long next) {
    return new SiteState(next, supersededStep, backup);
  }
}
