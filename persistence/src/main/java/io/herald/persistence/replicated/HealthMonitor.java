package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeHealth.DiskWait;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Derives this node's {@link NodeHealth} from its measurements, and logs when its disk becomes sick
 * or recovers. Reads no clock: callers pass monotonic nanoseconds. Thread-safe; never blocks.
 */
final class HealthMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);

  private final long cooldownNanos;
  private final DiskWindow window = new DiskWindow();
  private volatile NodeHealth health = NodeHealth.INITIAL;

  // The following fields are guarded by this object's lock.
  private DiskWait disk = NodeHealth.INITIAL.disk();
  private boolean isDiskSlow;
  private OptionalLong cooldownSinceNanos = OptionalLong.empty();

  /** {@code cooldown} is how long a node must be free of problems to count as healthy again. */
  HealthMonitor(Duration cooldown) {
    this.cooldownNanos = cooldown.toNanos();
  }

  NodeHealth health() {
    return health;
  }

  /**
   * Adds a sample of the disk's wait; see {@link DiskWindow}. The disk is slow if it is much slower
   * than those of all neighbors that respond, because idle neighbors alone prove nothing. At least
   * two must respond, or no group could commit without this disk.
   *
   * @param known the latest reports of the nodes that share a group with this one, and respond
   * @param areFresh whether all of them have just arrived. Only then can the disk start to count as
   *     slow, because an older report may predate a stall that affects all nodes
   */
  synchronized void sample(long waitMillis, Collection<DiskWait> known, boolean areFresh) {
    disk = window.add(waitMillis);
    isDiskSlow =
        (isDiskSlow || areFresh)
            && known.size() > 1
            && known.stream().allMatch(disk::isMuchLongerThan);
  }

  /** Makes this node count as {@link Condition#COOLING_DOWN} for the full cooldown. */
  synchronized void coolDown(long nanos) {
    cooldownSinceNanos = OptionalLong.of(nanos);
  }

  /**
   * Updates the health, and returns whether its condition has changed.
   *
   * @param problems the conditions that other components have found, each with its detail
   */
  synchronized boolean update(Map<Condition, String> problems, Set<Endpoint> contacts, long nanos) {
    var next = new NodeHealth(Condition.HEALTHY, "it is healthy", disk, contacts);
    for (Map.Entry<Condition, String> problem : problems.entrySet()) {
      next = next.atBest(problem.getKey(), problem.getValue());
    }
    if (isDiskSlow) {
      next =
          next.atBest(
              Condition.DISK_SLOW,
              "its disk is much slower than those of the other nodes (waits of %d ms and more)"
                  .formatted(disk.sustainedMillis()));
    }
    if (isCoolingDown(next.condition(), nanos)) {
      next = next.atBest(Condition.COOLING_DOWN, "it has recently restarted or had a problem");
    }
    Condition before = health.condition();
    health = next;
    log(before, next);
    return next.condition() != before;
  }

  /** A bad disk starts the cooldown. Until that has ended, any problem restarts it. */
  private boolean isCoolingDown(Condition now, long nanos) {
    if (now.hasBadDisk() || (now != Condition.HEALTHY && cooldownSinceNanos.isPresent())) {
      coolDown(nanos);
    }
    if (cooldownSinceNanos.isPresent() && nanos - cooldownSinceNanos.getAsLong() >= cooldownNanos) {
      cooldownSinceNanos = OptionalLong.empty();
    }
    return cooldownSinceNanos.isPresent();
  }

  private static void log(Condition before, NodeHealth now) {
    if (now.condition().hasSickDisk() && !before.hasSickDisk()) {
      LOG.warn(
          "This node is not ready, because {}. Healthy nodes lead its topics until it recovers",
          now.detail());
    } else if (before.hasSickDisk() && now.condition().compareTo(Condition.DISK_SLOW) < 0) {
      LOG.info("This node's disk has recovered");
    }
  }
}
