package io.herald.broker.partition;

import io.herald.broker.archive.NodeArchive;
import io.herald.persistence.partition.ManifestEvent.SegmentUnarchived;
import io.herald.persistence.partition.Segment;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Checks a partition's objects, and has the segment of a bad one uploaded again. Part of the actor
 * {@link TopicPartition}.
 *
 * <p>The local copy is deleted only right after the object was verified, and the object is
 * forgotten only right after the local copy was. A segment is locked for either step, because the
 * two together would leave no copy.
 */
final class ObjectChecker {
  /** An archive that corrupts every upload must not be sent the same segment without a pause. */
  private static final int REPAIRS_MAX = 3;

  private final PartitionLog log;
  private final NodeArchive archive;
  private final Set<Long> locked = new HashSet<>(); // segment numbers
  private final Map<Long, Integer> repairs = new HashMap<>(); // since the last intact object
  private final Runnable sweepSoon;

  /** The outcome of a check before an eviction. */
  enum Verdict {
    /** The object is intact. The segment stays locked until {@link #unlock}. */
    EVICT,
    /** The segment is not archived anymore, or the check was not possible. */
    KEEP,
    /** Another attempt would probably fail too, so it should wait. */
    DAMAGED
  }

  /** Creates a checker; {@code sweepSoon} runs when an object is bad, because others may be too. */
  ObjectChecker(PartitionLog log, Runnable sweepSoon) {
    this.sweepSoon = sweepSoon;
    this.log = log;
    this.archive = log.shared.archive();
  }

  /** Decides whether the local copy of a segment may be deleted now. */
  void beforeEviction(Segment segment, Consumer<Verdict> next) {
    if (!isCurrent(segment) || !locked.add(segment.number())) {
      next.accept(Verdict.KEEP);
      return;
    }
    log.when(
        archive.verify(log.id, segment),
        (done, failure) -> {
          // A failed write of the manifest may yet unarchive the segment.
          if (failure == null
              && isCurrent(segment)
              && !log.manifest.isInDoubt()
              && archive.canEvict(log.id)) {
            repairs.clear();
            next.accept(Verdict.EVICT);
            return;
          }
          unlock(segment);
          if (failure != null && NodeArchive.isLost(failure)) {
            boolean mayRepeat = repairs.merge(segment.number(), 1, Integer::sum) < REPAIRS_MAX;
            sweepSoon.run();
            repair(
                segment,
                failure,
                isLocal -> next.accept(isLocal && mayRepeat ? Verdict.KEEP : Verdict.DAMAGED));
          } else {
            next.accept(Verdict.KEEP);
          }
        });
  }

  void unlock(Segment segment) {
    locked.remove(segment.number());
  }

  /** Whether the manifest still refers to the same object. */
  private boolean isCurrent(Segment segment) {
    Segment current = log.current(segment);
    return current != null && current.isArchived() && current.archived().equals(segment.archived());
  }

  /**
   * Makes a segment with a bad object unarchived, if its local copy is intact. That copy may be
   * gone although the manifest does not say so, and then the object is all that is left.
   *
   * @param next receives false if the segment has no intact local copy
   */
  void repair(Segment segment, Throwable reason, Consumer<Boolean> next) {
    if (segment.isEvicted() || !isCurrent(segment) || !locked.add(segment.number())) {
      next.accept(!segment.isEvicted());
      return;
    }
    log.when(
        archive.verifyLocal(log.id, segment),
        (done, failure) -> {
          Runnable end =
              () -> {
                unlock(segment);
                next.accept(failure == null);
              };
          if (failure != null || !log.tiering().isRunning()) {
            end.run();
            return;
          }
          archive.reportRepair(log.id, segment, reason);
          var event =
              new SegmentUnarchived(
                  segment.number(), segment.baseOffset(), segment.archived().attempt());
          log.persist(List.of(event), end, end);
        });
  }
}
