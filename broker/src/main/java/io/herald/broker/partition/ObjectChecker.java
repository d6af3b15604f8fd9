package io.herald.broker.partition;

import io.herald.broker.archive.ArchiveAudit.BadObject;
import io.herald.broker.archive.NodeArchive;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.partition.ManifestEvent.SegmentUnarchived;
import io.herald.persistence.partition.Segment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Verifies a partition's archived objects. If an object is bad, its segment is either uploaded
 * again or reported as lost. Part of the actor {@link TopicPartition}.
 *
 * <p>A local copy is deleted only right after the object was verified, and an object is removed
 * from the manifest only right after the local copy was verified. Both steps lock the segment,
 * because running them concurrently would leave no copy.
 */
final class ObjectChecker {
  /** The maximum number of immediate re-uploads of a segment, in case every upload is corrupt. */
  private static final int REPAIRS_MAX = 3;

  private final PartitionLog log;
  private final NodeArchive archive;
  private final Map<Long, List<Runnable>> locked = new HashMap<>(); // repairs awaiting the lock
  private final Map<Long, Integer> repairs = new HashMap<>(); // attempts, by segment number
  private final NavigableMap<Long, BadObject> lost = new TreeMap<>(); // by first offset
  private final Runnable sweepSoon;
  private boolean isRechecking;
  private boolean isReported;

  /** Whether a segment's local copy may be deleted, given the state of its archived object. */
  enum Verdict {
    /** The object is intact. The segment stays locked until {@link #unlock}. */
    EVICT,
    /** The segment is not archived anymore, or the check was not possible. */
    KEEP,
    /** The object is bad and an immediate retry would probably fail too, so back off. */
    DAMAGED
  }

  /** Creates a checker. On a bad object, it calls {@code sweepSoon} to have all objects checked. */
  ObjectChecker(PartitionLog log, Runnable sweepSoon) {
    this.sweepSoon = sweepSoon;
    this.log = log;
    this.archive = log.shared.archive();
  }

  void beforeEviction(Segment segment, Consumer<Verdict> next) {
    if (current(segment) == null || !lock(segment)) {
      next.accept(Verdict.KEEP);
      return;
    }
    log.when(
        archive.verify(log.id, segment),
        (done, failure) -> {
          // Keep the local copy while a manifest write has an unknown outcome, because that
          // write may still remove the archived object from the manifest.
          if (failure == null
              && current(segment) != null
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
                bad ->
                    next.accept(
                        mayRepeat && bad.filter(it -> !it.isLocal()).isEmpty()
                            ? Verdict.KEEP
                            : Verdict.DAMAGED));
          } else {
            next.accept(Verdict.KEEP);
          }
        });
  }

  private boolean lock(Segment segment) {
    return locked.putIfAbsent(segment.number(), new ArrayList<>()) == null;
  }

  void unlock(Segment segment) {
    locked.remove(segment.number()).forEach(Runnable::run);
  }

  /**
   * The segment's latest manifest entry; null if the segment is being deleted or no longer refers
   * to the same archived object.
   */
  Segment current(Segment segment) {
    Segment current = log.current(segment);
    return current != null
            && current.hasObject()
            && current.archived().attempt() == segment.archived().attempt()
            && !log.cleaner.isBeingDeleted(current)
        ? current
        : null;
  }

  /**
   * Handles a missing or corrupt archived object. If the segment's local copy is intact, removes
   * the object from the manifest, so that the segment is uploaded again. Otherwise records it as
   * lost.
   *
   * @param next receives the bad object, or empty if the object is no longer needed
   */
  void repair(Segment segment, Throwable failure, Consumer<Optional<BadObject>> next) {
    Segment current = current(segment);
    ArchiveException reason = NodeArchive.classify(failure);
    Consumer<Boolean> end =
        isLocal -> {
          var bad =
              new BadObject(segment, reason.getMessage(), reason.kind() == Kind.MISSING, isLocal);
          if (!isLocal) {
            lost.put(segment.baseOffset(), bad);
          }
          next.accept(Optional.of(bad));
        };
    if (current == null) {
      next.accept(Optional.empty());
    } else if (current.isEvicted()) {
      end.accept(false);
    } else if (!lock(segment)) {
      locked.get(segment.number()).add(() -> repair(segment, failure, next));
    } else {
      unarchive(
          current,
          failure,
          isLocal -> {
            unlock(segment);
            end.accept(isLocal);
          });
    }
  }

  private void unarchive(Segment segment, Throwable reason, Consumer<Boolean> next) {
    log.when(
        archive.verifyLocal(log.id, segment),
        (done, failure) -> {
          if (failure != null || !log.tiering.isRunning()) {
            next.accept(failure == null || NodeArchive.classify(failure).kind() != Kind.LOCAL);
            return;
          }
          archive.reportRepair(log.id, segment, reason);
          var event =
              new SegmentUnarchived(
                  segment.number(), segment.baseOffset(), segment.archived().attempt());
          log.persist(List.of(event), () -> next.accept(true), () -> next.accept(true));
        });
  }

  boolean hasLost() {
    return !lost.isEmpty();
  }

  /** Whether a segment has no intact copy, as of its last check. */
  boolean isLost(Segment segment) {
    BadObject known = lost.get(segment.baseOffset());
    return known != null && !isResolved(known);
  }

  void intact(Segment segment) {
    lost.remove(segment.baseOffset());
  }

  /** Rereads the first lost object. If it is readable again, requests a check of all objects. */
  void housekeep() {
    report();
    if (lost.isEmpty() || isRechecking) {
      return;
    }
    isRechecking = true;
    Segment first = lost.firstEntry().getValue().segment();
    log.when(
        archive.verify(log.id, first),
        (done, failure) -> {
          isRechecking = false;
          if (failure == null) {
            intact(first);
            sweepSoon.run();
          }
        });
  }

  /** Reports the lost objects, omitting those that were deleted, replaced or declared lost. */
  void report() {
    lost.values().removeIf(each -> !log.tiering.isRunning() || isResolved(each));
    if (isReported || !lost.isEmpty()) {
      archive.reportLost(log.id, lost.values());
      isReported = !lost.isEmpty();
    }
  }

  private boolean isResolved(BadObject bad) {
    Segment current = current(bad.segment());
    return current == null || !current.archived().loss().equals(bad.segment().archived().loss());
  }
}
