package io.herald.broker.partition;

import io.herald.broker.archive.NodeArchive;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestEvent.SegmentArchived;
import io.herald.persistence.partition.Segment;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Gives a restored or copied partition its own copies of the archived objects that it still shares
 * with their original owner, if it has no local copy of those segments. The owner deletes the
 * objects when its retention ends, oldest first, so they are copied in that order. Part of the
 * actor {@link TopicPartition}.
 */
final class ObjectCopier {
  private final PartitionLog log;
  private final NodeArchive archive;
  private final ObjectChecker checker;
  private final Runnable sweepSoon;
  private Long writing; // attempt ID of the copy that is not yet recorded, or null
  private long pendingBytes; // this partition's share of the node's statistic

  /**
   * Creates a copier; {@code sweepSoon} runs when a copied object may have been left in the archive
   * without a manifest entry.
   */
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

  /** Starts the next copy, unless one is in progress. */
  void proceed() {
    List<Segment> pending = log.tiering().isRunning() ? pending() : List.of();
    long bytes = pending.stream().mapToLong(Segment::bytes).sum();
    archive.stats().addPendingBytes(bytes - pendingBytes);
    pendingBytes = bytes;
    if (writing == null && !pending.isEmpty()) {
      copy(pending.get(0));
    }
  }

  private List<Segment> pending() {
    long owner = archive.owner();
    return log.manifest().segments().stream()
        .filter(each -> each.hasObject() && each.archived().owner() != owner)
        .filter(
            each -> (each.isEvicted() || log.tiering().isLeftOut(each)) && !checker.isLost(each))
        .filter(each -> !log.cleaner().isBeingDeleted(each))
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
    if (current == null || !log.tiering().isRunning()) {
      ended(false, true);
      return;
    }
    var event =
        new SegmentArchived(
            current.number(), current.baseOffset(), current.archived().movedTo(copy));
    log.persist(List.of(event), () -> ended(true, true), () -> ended(false, false));
  }

  /** Ends a copy. If {@code continues} is false, the next copy waits for housekeeping. */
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
