package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import java.util.Optional;
import java.util.Set;

/**
 * How well a node works. The node measures this itself and reports it in its status. Leadership
 * transfers, readiness, metrics and the log all use this value.
 *
 * @param condition the worst condition that applies
 * @param detail describes the condition to an operator, as a clause such as "its disk is full"
 * @param contacts the nodes that it reliably reaches on both the Raft port and the cluster port
 */
public record NodeHealth(
    Condition condition, String detail, DiskWait disk, Set<Endpoint> contacts) {
  /** The health of a node that has measured nothing yet. */
  public static final NodeHealth INITIAL =
      new NodeHealth(Condition.STARTING, "it is starting", new DiskWait(0, 0), Set.of());

  /** The state of a node, from the best leader to the worst. */
  public enum Condition {
    HEALTHY,
    /** Healthy, but it has recently restarted or had a problem. */
    COOLING_DOWN,
    /** One of its replicas is behind. */
    CATCHING_UP,
    /** It has not joined all of its groups yet, and runs no topics. */
    STARTING,
    /** It has not read the archive that the other nodes use. */
    LACKS_ARCHIVE,
    /** Its disk is full, and the other nodes have enough space. */
    DISK_FULL,
    /** Its disk is much slower than those of its neighbors. */
    DISK_SLOW,
    /** One replica is damaged or incomplete. This applies only within its group. */
    DAMAGED,
    STOPPING,
    /** One disk operation has been waiting for seconds. */
    DISK_STALLED,
    /** Its disk returns errors. The node keeps retrying. */
    DISK_FAILING,
    /** It has stopped replicating until an operator acts. */
    STOPPED;

    /** Whether a leader in this condition keeps its groups. */
    public boolean isFit() {
      return compareTo(CATCHING_UP) <= 0;
    }

    /** Whether a node in this condition can lead, and counts as a replica, if none is fit. */
    public boolean canLead() {
      return compareTo(DISK_SLOW) <= 0;
    }

    /** Whether the disk is slow, stalled or failing. */
    public boolean hasSickDisk() {
      return this == DISK_SLOW || this == DISK_STALLED || this == DISK_FAILING;
    }

    /** Whether the disk is sick or full. */
    public boolean hasBadDisk() {
      return hasSickDisk() || this == DISK_FULL;
    }

    /** Whether the node responds, but cannot store entries. It counts as down. */
    public boolean isDown() {
      return compareTo(DISK_FAILING) >= 0;
    }
  }

  /**
   * How long a node's oldest pending disk operation had been waiting during the last 15 s. Both
   * values are in milliseconds, and 0 for an idle disk.
   *
   * @param sustainedMillis the wait that was exceeded for 3 of those seconds
   * @param peakMillis the wait that was exceeded for half a second
   */
  public record DiskWait(long sustainedMillis, long peakMillis) {
    /**
     * Whether this disk is regularly much slower than the other one is at its worst. A single short
     * stall therefore never counts, nor do the periodic fsyncs that all busy nodes have.
     */
    public boolean isMuchLongerThan(DiskWait other) {
      return isMuchLonger(sustainedMillis, other.peakMillis);
    }
  }

  /**
   * Whether a latency exceeds three times another one plus 50 ms. The margin is large because a
   * leadership transfer restarts topics.
   */
  public static boolean isMuchLonger(long millis, long otherMillis) {
    return millis > 3 * otherMillis + 50;
  }

  /** What is wrong with a sick disk, worded to follow the node's name; empty for other disks. */
  public Optional<String> diskProblem() {
    return condition.hasSickDisk()
        ? Optional.of("cannot lead, because " + detail)
        : Optional.empty();
  }

  /** This health with another condition, unless its own condition is worse. */
  public NodeHealth atBest(Condition other, String why) {
    return other.compareTo(condition) > 0 ? new NodeHealth(other, why, disk, contacts) : this;
  }

  /** This health as a member of a group whose replica on the node is damaged or incomplete. */
  public NodeHealth damaged() {
    return atBest(Condition.DAMAGED, "its replica is damaged");
  }
}
