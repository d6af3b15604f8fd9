package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Syncs and repairs the copies on this node's disk, and knows from that whether the disk fails.
 * While it does, other nodes lead the groups and run their topics.
 */
final class DiskWatch {
  private static final Logger LOG = LoggerFactory.getLogger(DiskWatch.class);
  private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Damage is logged after this time even if no repair can begin, as without a leader. */
  private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final List<Membership> groups;
  private final Consumer<Throwable> giveUp;
  private long failingSince; // for the thread that repairs; 0: the disk works
  private long intactNanos = System.nanoTime(); // for the same thread: when all was intact
  private volatile boolean hasRepairFailed; // the last time, because of this disk
  private volatile boolean hasSyncFailed; // likewise
  private volatile boolean hasYielded; // its topics to other nodes, because it is full
  private volatile boolean hangs;
  private volatile boolean isSlow;
  private volatile long othersFreeBytes; // the least; 0 if they are no majority with room

  /** {@code giveUp} is told when repairs have failed for a minute. */
  DiskWatch(List<Membership> groups, Consumer<Throwable> giveUp) {
    this.groups = groups;
    this.giveUp = giveUp;
  }

  /** The replicas that this disk has. */
  List<ReplicaMachine> machines() {
    return groups.stream().flatMap(group -> group.machine().stream()).toList();
  }

  /** Whether the disk refuses writes, hangs, or is too full for this node's topics. */
  boolean isFailing() {
    return hasRepairFailed || hasSyncFailed || hangs || hasYielded;
  }

  private boolean inAnyGroup(Predicate<DiskPace> test) {
    return groups.stream().anyMatch(each -> test.test(each.group().pace()) && each.isMember());
  }

  /** Asks the groups whether the disk hangs or is slow; for the thread that watches them. */
  void checkPace() {
    hangs = inAnyGroup(DiskPace::hangs);
    boolean wasSlow = isSlow;
    isSlow = inAnyGroup(DiskPace::isSlow);
    if (isSlow && !wasSlow) {
      LOG.warn(
          "This node's disk is slow: a write has taken 2 s, or it keeps lagging behind the other"
              + " nodes. They take over its topics until it has been quick for a while");
    } else if (wasSlow && !isSlow) {
      LOG.info("This node's disk is no longer slow; its topics come back within a minute");
    }
  }

  boolean isSlow() {
    return isSlow;
  }

  /** The space that other nodes may count on. */
  long freeBytes(DiskSpace space) {
    return isFailing() || space.absence().isPresent() ? 0 : space.freeBytes();
  }

  /** Notes how much space the other nodes have that keep this node's copies. */
  void compareWith(Endpoint self, Map<Endpoint, NodeStatus> answers) {
    List<List<Endpoint>> own =
        groups.stream().map(Membership::nodes).filter(nodes -> nodes.contains(self)).toList();
    othersFreeBytes =
        own.stream().anyMatch(nodes -> nodes.size() < Placement.COPIES)
            ? 0
            : own.stream()
                .flatMap(List::stream)
                .filter(node -> !node.equals(self))
                .mapToLong(node -> answers.containsKey(node) ? answers.get(node).freeBytes() : 0)
                .min()
                .orElse(0);
  }

  /**
   * See {@link Replicas#takeOverIf}. What the others store then also fills the rest of this disk,
   * so they must be a majority without it. Topics do not come back while the disk is full.
   */
  boolean takeOverIf(boolean isFull, long roomBytes) {
    hasYielded = isFull && (hasYielded || othersFreeBytes >= roomBytes);
    return hasYielded;
  }

  /** Forces the store to the disk, so that Raft's log need not be replayed and can be purged. */
  void makeDurable() {
    boolean hasFailed = false;
    for (ReplicaMachine machine : machines()) {
      try {
        machine.makeDurable();
        machine.purgeLog();
      } catch (IOException | RuntimeException e) {
        hasFailed |= e instanceof IOException;
        LOG.warn("cannot sync the store to disk; retrying: {}", e.toString());
      }
    }
    hasSyncFailed = hasFailed;
  }

  /** Replaces damaged logs with copies from other nodes. */
  void repair() {
    if (machines().stream().allMatch(ReplicaMachine::isIntact)) {
      intactNanos = System.nanoTime();
      failingSince = 0;
      hasRepairFailed = false;
      return;
    }
    if (System.nanoTime() - intactNanos > REPORT_NANOS) {
      machines().forEach(ReplicaMachine::reportDamage);
    }
    boolean hasFailed = false;
    for (Membership group : groups) {
      try {
        boolean isKnown = !group.members().isEmpty(); // else some may have better copies
        if (isKnown && group.machine().isPresent()) {
          group.machine().get().repair(group.others());
        }
      } catch (IOException e) {
        hasFailed = true;
        if (failingSince == 0) {
          failingSince = System.nanoTime();
          LOG.warn(
              "Cannot repair this node's copy, because its disk fails ({}); retrying for a minute",
              e.getMessage());
        } else if (System.nanoTime() - failingSince > PATIENCE_NANOS) {
          giveUp.accept(e);
        }
      } catch (RuntimeException e) {
        LOG.debug("cannot repair group {} yet", group.number(), e);
      }
    }
    hasRepairFailed = hasFailed;
  }
}
