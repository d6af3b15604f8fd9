package io.herald.broker.partition;

import io.herald.broker.archive.NodeArchive;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestEvent.SegmentArchived;
import io.herald.persistence.partition.Segment;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Gives a restored or cloned partition its own copies of the archived objects that it still shares
 * with the original partition. Segments that are on local disk are not copied. Copies the oldest
 * objects first, because the original partition's retention deletes those first. Part of the actor
 * {@link TopicPartition}.
 */
final class ObjectCopier {
  private final PartitionLog log;
  private final NodeArchive archive;
  private final ObjectChecker checker;
  private final Runnable sweepSoon;
  private Long writing; // attempt ID of the copy in progress, or null
  private long pendingBytes; // bytes left to copy, as last reported in the statistics

  /** {@code sweepSoon} schedules the deletion of copied objects that the manifest does not list. */
  ObjectCopier(PartitionLog log, ObjectChecker checker, Runnable sweepSoon) {
    this.log = log;
    this.archive = log.shared.archive();
    this.checker = checker;
    this.sweepSoon = sweepSoon;
  }

  boolean hasPending() {
    return pendingBytes > 0;
  }

  boolean isWriting(long attempt) {
    return writing != null && writing == attempt;
  }

  void proceed() {
    List<Segment> pending = log.tiering.isRunning() ? pending() : List.of();
    long bytes = pending.stream().mapToLong(Segment::bytes).sum();
    archive.stats().addPendingBytes(bytes - pendingBytes);
    pendingBytes = bytes;
    if (writing == null && !pending.isEmpty() && !log.isFrozen()) {
      copy(pending.get(0));
    }
  }

  private List<Segment> pending() {
    long owner = archive.owner();
    return log.manifest().segments().stream()
        .filter(each -> each.hasObject() && each.archived().owner() != owner)
        .filter(each -> (each.isEvicted() || log.tiering.isSkipped(each)) && !checker.isLost(each))
        .filter(each -> !log.cleaner.isBeingDeleted(each))
        .toList();
  }

  private void copy(Segment segment) {
    long attempt = ThreadLocalRandom.current().nextLong();
    writing = attempt;
    log.when(
        archive.copy(log.id, segment, attempt),
        (copy, failure) -> {
          if (failure == null) {
            record(segment, copy);
          } else if (NodeArchive.isLost(failure)) {
            checker.repair(
                segment, failure, bad -> ended(false, bad.filter(it -> it.isLocal()).isEmpty()));
          } else {
            var unused = archive.uploadFailed(log.id, failure);
            ended(false, false);
          }
        });
  }

  private void record(Segment segment, ArchivedCopy copy) {
    Segment current = checker.current(segment);
    if (current == null || !log.tiering.isRunning()) {
      ended(false, true);
      return;
    }
    var event =
        new SegmentArchived(
            current.number(), current.baseOffset(), current.archived().movedTo(copy));
    log.persist(List.of(event), () -> ended(true, true), () -> ended(false, false));
  }

  /** Called when a copy has succeeded or failed. Starts the next copy if {@code continues}. */
  private void ended(boolean isRecorded, boolean continues) {
    writing = null;
    if (!isRecorded) {
      sweepSoon.run();
    }
    if (continues) {
      proceed();
    }
  }
}
