package io.herald.cluster.membership;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The state of a site (a node with the embedded store, or a replicated cluster) that is not part of
 * its backups. Every node stores a copy and {@linkplain #merge merges} the others' copies into it.
 *
 * @param step counts the changes of the {@link Phase}, so that the higher value is the newer one
 * @param supersededStep the step at which the site last learned that a standby has been promoted; 0
 *     if it never has
 * @param promotion identifies that promotion; 0 if its follower did not say
 * @param overruledStep the step at which an operator last unfroze the site although it was
 *     superseded
 */
public record SiteState(
    long step, long supersededStep, LastBackup backup, long promotion, long overruledStep) {
  public static final String FILE = "site-state.json";
  public static final SiteState INITIAL =
      new SiteState(0, 0, new LastBackup(0, 0, 0, Optional.empty()), 0, 0);
  private static final int DESTINATIONS_MAX = 16;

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
   * @param destinations identifies the directories that have received points, the latest last
   */
  public record LastBackup(
      long version, long beganMillis, long intervalMillis, Optional<List<String>> destinations) {
    private static final Comparator<LastBackup> ORDER =
        Comparator.comparingLong(LastBackup::version)
            .thenComparingLong(LastBackup::beganMillis)
            .thenComparingLong(LastBackup::intervalMillis)
            .thenComparing(backup -> backup.destinations.toString());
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
  public SiteState superseding(long promoted) {
    long frozenStep = freezing().step;
    return hasStandbyTakenOver()
        ? new SiteState(step, supersededStep, backup, Math.max(promotion, promoted), overruledStep)
        : new SiteState(frozenStep, frozenStep, backup, promoted, overruledStep);
  }

  /** Whether an operator has unfrozen the site despite this promotion. */
  public boolean hasOverruled(long promoted) {
    return promoted != 0 && promoted == promotion && overruledStep > supersededStep;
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
    long next = step - step % PHASES.length + PHASES.length;
    return new SiteState(
        next, supersededStep, backup, promotion, hasStandbyTakenOver() ? next : overruledStep);
  }

  /**
   * Records a stored backup. One without an interval (0) keeps the known interval, or a nightly
   * file would hide a stalled continuous backup. Times in the future come from a wrong clock, and
   * must not hide later backups.
   */
  public SiteState backedUp(
      long beganMillis, long intervalMillis, Optional<String> destination, long nowMillis) {
    long known = backup.beganMillis > nowMillis ? 0 : backup.beganMillis;
    List<String> used = new ArrayList<>(backup.destinations.orElse(List.of()));
    destination.ifPresent(used::remove);
    destination.ifPresent(used::add);
    return with(
        new LastBackup(
            nextVersion(nowMillis),
            Math.max(known, Math.min(beganMillis, nowMillis)),
            intervalMillis > 0 ? intervalMillis : backup.intervalMillis,
            Optional.of(
                    List.copyOf(
                        used.subList(Math.max(0, used.size() - DESTINATIONS_MAX), used.size())))
                .filter(all -> !all.isEmpty())));
  }

  public SiteState withoutBackup(long nowMillis) {
    return with(new LastBackup(nextVersion(nowMillis), 0, 0, Optional.empty()));
  }

  private long nextVersion(long nowMillis) {
    return Math.max(backup.version + 1, nowMillis);
  }

  private SiteState with(LastBackup last) {
    return new SiteState(step, supersededStep, last, promotion, overruledStep);
  }

  public SiteState merge(SiteState other) {
    SiteState superseded =
        Collections.max(
            List.of(this, other),
            Comparator.comparingLong(SiteState::supersededStep)
                .thenComparingLong(SiteState::promotion));
    return new SiteState(
        Math.max(step, other.step),
        superseded.supersededStep,
        Collections.max(List.of(backup, other.backup), LastBackup.ORDER),
        superseded.promotion,
        Math.max(overruledStep, other.overruledStep));
  }

  private SiteState at(long next) {
    return new SiteState(next, supersededStep, backup, promotion, overruledStep);
  }
}
