package io.herald.broker.partition;

import io.herald.broker.capacity.DiskKeeper;
import io.herald.broker.capacity.DiskKeeper.Report;
import io.herald.broker.capacity.DiskPressure;
import io.herald.broker.capacity.DiskPressure.Step;
import io.herald.broker.history.Retention;
import io.herald.broker.partition.SegmentPlanner.Needs;
import io.herald.broker.partition.SegmentPlanner.Plan;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.Segment;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;

/** Carries out the plans of {@link SegmentPlanner}. Part of the actor {@link TopicPartition}. */
final class SegmentLifecycle {
  /** After a full partition fails to free space, it waits this long before trying again. */
  private static final long FULL_CHECK_MILLIS = 100;

  private final PartitionLog log;
  private final PartitionChannels channels;
  private final PartitionSpace space;
  private final Compaction compaction;
  private boolean isRunning;
  private long nextFullCheckMillis = Long.MIN_VALUE; // monotonic

  SegmentLifecycle(PartitionLog log, PartitionChannels channels, PartitionSpace space) {
    this.log = log;
    this.channels = channels;
    this.space = space;
    this.compaction = new Compaction(log, channels);
  }

  /** Call this only once the channels have started, or all messages would appear finished. */
  void start() {
    isRunning = !log.id.topic().isEphemeral();
    log.tiering.start(() -> transfer(plan(DiskPressure.NONE, Optional.empty())));
  }

  void stop() {
    isRunning = false;
    log.tiering.stop();
  }

  private Plan plan(DiskPressure pressure, Optional<Needs> needs) {
    return log.isFrozen() ? Plan.NOTHING : dueWork(pressure, needs);
  }

  /** Includes the work that a freeze postpones. */
  private Plan dueWork(DiskPressure pressure, Optional<Needs> needs) {
    if (!isRunning) {
      return Plan.NOTHING;
    }

    var cursors = new SegmentPlanner.Cursors(channels.finishedTo(), needs);
    return SegmentPlanner.plan(state(), cursors, log.rules(), pressure, log.tiering.health());
  }

  private SegmentPlanner.Log state() {
    return new SegmentPlanner.Log(
        log.manifest(),
        log.tail(),
        log.ages(),
        channels.heldTtlMillis() > 0,
        log.cleaner::isBeingDeleted,
        space::diskBytesOf,
        log.shared.reserve().copyBytesMax(log.key));
  }

  /** When a segment next needs attention, in epoch milliseconds; 0 if there is work to do now. */
  long nextWorkMillis(long housekeptMillis) {
    Plan plan = dueWork(DiskPressure.NONE, Optional.empty());
    boolean hasWork =
        plan.seals()
            || plan.dropTo() > 0
            || !plan.delete().isEmpty()
            || !plan.upload().isEmpty()
            || !plan.evict().isEmpty()
            || compaction.isBusy()
            || (plan.compact().isPresent() && (compaction.isIncomplete() || log.isFrozen()))
            || log.manifest().isCompacting()
            || space.isShrinking()
            || (log.shared.reserve().wasLowRecently(log.key) && canFreeSpace());
    return hasWork
        ? 0
        : SegmentPlanner.deadlines(state(), log.rules(), NodeClock::expiryMillis)
            .filter(time -> time > housekeptMillis)
            .reduce(log.tiering.nextWorkMillis(), Math::min);
  }

  /** Whether it is worth loading this partition to free space when the disk is nearly full. */
  boolean canFreeSpace() {
    if (log.storedBytes() < log.shared.reserve().negligibleBytes(log.shared.activity().count())) {
      return false;
    }
    Plan plan = dueWork(DiskPressure.LOW, Optional.empty());
    return plan.seals() || !plan.reclaimable().isEmpty();
  }

  private void transfer(Plan plan) {
    log.tiering.upload(plan.upload());
    log.tiering.evict(plan.evict(), freed -> {});
  }

  /** Applies the retention settings; {@code then} runs at once, or after a compaction. */
  void housekeep(Runnable then) {
    if (!applyRetention(then)) {
      then.run();
    }
  }

  /** Returns true if it started a compaction, in which case {@code onCompacted} runs afterward. */
  private boolean applyRetention(Runnable onCompacted) {
    if (!isRunning || log.isDown() || log.isFrozen()) {
      return false;
    }
    compaction.cleanUp();
    Plan plan = plan(DiskPressure.NONE, Optional.empty());
    seal(plan);
    if (!plan.delete().isEmpty()) {
      log.cleaner.delete(plan.delete(), freed -> nextFullCheckMillis = Long.MIN_VALUE);
    }
    log.cleaner.drop(plan.dropTo(), channels::drop);
    transfer(plan);
    if (plan.compact().isPresent()) {
      compact(
          DiskPressure.NONE,
          freed -> {
            onCompacted.run();
            nextFullCheckMillis = freed > 0 ? Long.MIN_VALUE : nextFullCheckMillis;
          });
    }
    return plan.compact().isPresent();
  }

  private void seal(Plan plan) {
    if (plan.seals() && !log.isDown()) {
      log.seal();
      nextFullCheckMillis = Long.MIN_VALUE;
    }
  }

  private void compact(DiskPressure pressure, LongConsumer onEnd) {
    compaction.run((needs, freed) -> plan(pressure.less(freed), needs).compact(), onEnd);
  }

  /** Starts freeing space if the partition is full; returns why it rejects appends, or null. */
  String rejectionWhenFull() {
    Retention retention = log.rules().retention();
    if (!retention.isFull(log.storedBytes())) {
      return null;
    }
    if (NodeClock.monotonicMillis() >= nextFullCheckMillis && !log.isDown()) {
      postponeFullCheck();
      var unused = applyRetention(this::postponeFullCheck);
    }
    Retention.Limit limit = retention.limit();
    return limit.dropsOldest()
        ? null
        : "topic %s is full: partition %d has %d bytes, its %s is %d"
            .formatted(
                log.id.topic(), log.id.index(), log.storedBytes(), limit.setting(), limit.bytes());
  }

  private void postponeFullCheck() {
    nextFullCheckMillis = NodeClock.monotonicMillis() + FULL_CHECK_MILLIS;
  }

  /** Whether a segment is being sealed, deleted or compacted, which may free space shortly. */
  boolean isFreeingSpace() {
    return log.isDown() || log.cleaner.isDeleting() || compaction.isBusy();
  }

  /** Frees space because the disk is low, and reports the result to the {@link DiskKeeper}. */
  void relieve(DiskKeeper.DiskLow low) {
    Plan plan = plan(low.pressure(), Optional.empty());
    boolean isEviction = low.pressure().step() == Step.EVICT;
    List<Segment> affected =
        plan.compact()
            .map(first -> List.of(first.segment()))
            .orElse(isEviction ? plan.evict() : plan.delete());
    double diskShare = // size on disk divided by uncompressed size
        (double) affected.stream().mapToLong(space::diskBytesOf).sum()
            / Math.max(1, SegmentPlanner.bytes(affected));
    LongConsumer report =
        bytes ->
            low.replyTo()
                .tell(
                    new Report(
                        low.round(),
                        log.context.getSelf(),
                        log.key,
                        isEviction ? 0 : bytes,
                        Math.round(bytes * diskShare),
                        log.tiering.isUploading(),
                        plan.seals(),
                        plan.reclaimable()));
    seal(plan);
    if (log.isFrozen()) {
      report.accept(0);
    } else if (isEviction) {
      log.tiering.evict(plan.evict(), report);
    } else if (plan.compact().isPresent()) {
      compact(low.pressure(), report);
    } else {
      log.cleaner.delete(plan.delete(), report);
    }
  }
}
