package io.herald.broker.partition;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.StoreSettings;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/** Tracks which partitions of this node are in use, and which are passivated. Thread-safe. */
public final class PartitionActivity {
  /** A running partition. Its methods are thread-safe. */
  interface Running {
    /** The time since a client used it; Long.MAX_VALUE if none has. */
    long unusedMillis();

    /** Whether it has been unused for this long, and was not found busy in the last few seconds. */
    boolean isCandidate(Duration unused);
  }

  private record Unused(String topic, long millis) {}

  /** If any of these changes, every passivated partition is checked for work again. */
  private record Conditions(int clockSteps, StoreSettings settings, int archiveId) {}

  private final Map<Running, TopicOrPartition> running = new ConcurrentHashMap<>();
  private final Map<TopicOrPartition, IdlePartition> idle = new ConcurrentHashMap<>();
  private final Set<TopicOrPartition> withSpace = ConcurrentHashMap.newKeySet();
  private final AtomicLong earliestDueMillis = new AtomicLong(); // no idle partition is due earlier
  private volatile Conditions scanned;

  void started(TopicOrPartition key, Running partition) {
    running.put(partition, key);
  }

  void stopped(Running partition) {
    running.remove(partition);
  }

  void passivated(TopicOrPartition key, IdlePartition partition) {
    idle.put(key, partition);
    if (partition.canFreeSpace()) {
      withSpace.add(key);
    }
    earliestDueMillis.accumulateAndGet(partition.dueMillis(), Math::min);
  }

  Optional<IdlePartition> take(TopicOrPartition key) {
    withSpace.remove(key);
    return Optional.ofNullable(idle.remove(key));
  }

  /** Discards the passivated state, if any, of a partition that has left this node. */
  public void forget(TopicOrPartition key) {
    var unused = take(key);
  }

  /** A live view of the passivated partitions. */
  public Set<TopicOrPartition> idle() {
    return Collections.unmodifiableSet(idle.keySet());
  }

  /** The number of running and passivated partitions. */
  public int count() {
    return running.size() + idle.size();
  }

  public int runningCount() {
    return running.size();
  }

  /** Whether one of the selected passivated partitions could free disk space. */
  public boolean canFreeSpace(Predicate<TopicOrPartition> isSelected) {
    return withSpace.stream().anyMatch(isSelected);
  }

  public boolean isAnyUsed(Duration within) {
    return running.keySet().stream().anyMatch(each -> each.unusedMillis() < within.toMillis());
  }

  /** The topics whose selected partitions have been idle this long, least recently used first. */
  public List<TopicName> unused(Duration since, Predicate<TopicOrPartition> isSelected) {
    return running.entrySet().stream()
        .filter(each -> isSelected.test(each.getValue()) && each.getKey().isCandidate(since))
        .map(each -> new Unused(each.getValue().topic(), each.getKey().unusedMillis()))
        .sorted(Comparator.comparingLong(Unused::millis).reversed())
        .map(each -> new TopicName(each.topic()))
        .distinct()
        .toList();
  }

  /**
   * The passivated partitions that have work to do now. A partition is returned by every call until
   * it has been started.
   *
   * @param needsSpace selects the partitions on a disk that has been low on space; empty if there
   *     is no such disk
   */
  public List<TopicOrPartition> due(
      StoreSettings settings, int archiveId, Optional<Predicate<TopicOrPartition>> needsSpace) {
    long now = NodeClock.millis();
    var conditions = new Conditions(NodeClock.steps(), settings, archiveId);
    List<TopicOrPartition> due = new ArrayList<>();
    if (now >= earliestDueMillis.get()
        || !conditions.equals(scanned)
        || needsSpace.filter(this::canFreeSpace).isPresent()) {
      scanned = conditions;
      earliestDueMillis.set(Long.MAX_VALUE);
      idle.forEach(
          (key, partition) -> {
            boolean isLow = needsSpace.filter(test -> test.test(key)).isPresent();
            boolean isDue =
                partition.isDue(now, conditions.clockSteps(), settings, archiveId, isLow);
            if (isDue) {
              due.add(key);
            }
            earliestDueMillis.accumulateAndGet(isDue ? 0 : partition.dueMillis(), Math::min);
          });
    }
    return due;
  }
}
