package io.herald.broker.partition;

import io.herald.broker.archive.ArchiveAudit;
import io.herald.broker.archive.NodeArchive;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestEvent.SegmentArchived;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Keeps a partition's archived objects consistent with its manifest: deletes unreferenced objects,
 * looks for missing objects, and copies objects that have another owner. Part of the actor {@link
 * TopicPartition}. The list of obsolete objects is not persisted, because a sweep finds them again.
 *
 * <p>A sweep lists the objects, then writes to the manifest as a fence, and only then compares the
 * two. If the write succeeds, this node was still the leader after the listing. Each listed object
 * was therefore uploaded either by this actor, which knows its uploads in progress, or by an
 * earlier leader, which can no longer record the upload. If a former leader sweeps, its write fails
 * and it deletes nothing.
 */
final class ObjectCleaner {
  /** How often to look for unreferenced objects, such as late uploads by a former leader. */
  private static final Duration SWEEP_INTERVAL = Duration.ofHours(6);

  final ObjectChecker checker;
  final ObjectAuditor auditor;
  final ObjectCopier copier;
  private final PartitionLog log;
  private final NodeArchive archive;
  private final Collection<Long> uploading;
  private final List<String> obsolete = new ArrayList<>();
  private long nextSweepMillis = Long.MIN_VALUE; // monotonic
  private int sweptArchiveId;
  private boolean isDeleting;
  private boolean isSweeping;

  /** {@code uploading} is a live view of the IDs of uploads that are not yet in the manifest. */
  ObjectCleaner(PartitionLog log, Collection<Long> uploading) {
    this.log = log;
    this.archive = log.shared.archive();
    this.uploading = uploading;
    this.checker = new ObjectChecker(log, this::sweepSoon);
    this.auditor = new ObjectAuditor(log, checker);
    this.copier = new ObjectCopier(log, checker, this::sweepSoon);
  }

  /** When the archive must next be swept, in epoch milliseconds; 0 if there is work to do now. */
  long nextWorkMillis() {
    long now = NodeClock.monotonicMillis();
    boolean isBusy =
        now >= nextSweepMillis
            || sweptArchiveId == 0
            || sweptArchiveId != archive.id()
            || checker.hasLost()
            || copier.hasPending();
    return isBusy ? 0 : NodeClock.millis() + nextSweepMillis - now;
  }

  IdlePartition.Sweeps sweeps() {
    return new IdlePartition.Sweeps(nextSweepMillis, sweptArchiveId, auditor.readTo);
  }

  void resume(IdlePartition.Sweeps before) {
    nextSweepMillis = before.nextMillis();
    sweptArchiveId = before.archiveId();
    auditor.readTo = before.readTo();
  }

  void housekeep() {
    checker.housekeep();
    copier.proceed();
    boolean isOtherArchive = archive.id() != 0 && archive.id() != sweptArchiveId;
    boolean isDue = isOtherArchive || NodeClock.monotonicMillis() >= nextSweepMillis;
    if (isDue && !isSweeping && !isDeleting && log.manifest().everSealedBytes() > 0) {
      sweep();
    }
  }

  /** Deletes an object that the stored manifest does not refer to, and never will. */
  void delete(String key) {
    obsolete.add(key);
    deleteObsolete();
  }

  private void deleteObsolete() {
    if (isDeleting || obsolete.isEmpty()) {
      return;
    }
    isDeleting = true;
    List<String> batch = List.copyOf(obsolete);
    obsolete.clear();
    // Sync the manifest first. With --durability=process, a power loss could otherwise
    // bring back a segment whose object has been deleted.
    log.when(
        log.writer.sync().thenCompose(synced -> archive.delete(log.id, batch)),
        (done, failure) -> {
          isDeleting = false;
          if (failure != null) {
            obsolete.clear();
            sweepSoon();
          }
          deleteObsolete();
        });
  }

  void sweepSoon() {
    nextSweepMillis = Long.MIN_VALUE;
  }

  private void sweep() {
    isSweeping = true;
    nextSweepMillis = NodeClock.monotonicMillis() + SWEEP_INTERVAL.toMillis();
    sweptArchiveId = archive.id();
    log.when(
        auditor.audit(),
        (audit, failure) -> {
          boolean isComplete = failure == null && audit.error().isEmpty();
          if (isComplete && log.tiering.isRunning() && !orphans(audit).isEmpty()) {
            log.manifest.fence(() -> resolve(audit), () -> ended(false));
          } else {
            ended(isComplete);
          }
        });
  }

  private void ended(boolean isSuccess) {
    isSweeping = false;
    if (!isSuccess) {
      sweepSoon();
    }
    deleteObsolete();
  }

  private Set<String> orphans(ArchiveAudit audit) {
    Set<String> orphans = new HashSet<>(audit.listed().keySet());
    orphans.removeIf(key -> !archive.isOwn(log.id, key));
    orphans.removeIf(key -> copier.isWriting(ObjectKeys.attempt(key)));
    // Never delete objects whose offsets were skipped when the partition was restored.
    // They are the only copies of the messages that the restored log lacks.
    orphans.removeIf(key -> log.restores().gaps().contains(ObjectKeys.baseOffset(key)));
    // Keep objects that start at or after the open segment. Only sealed segments are uploaded, so
    // these objects must come from a recovery of the partition that this node does not know about.
    Segment open = log.manifest().openSegment();
    orphans.removeIf(key -> open != null && ObjectKeys.baseOffset(key) >= open.baseOffset());
    orphans.removeIf(key -> uploading.contains(ObjectKeys.attempt(key)));
    Stream.concat(log.manifest().segments().stream(), log.manifest().replaced().stream())
        .filter(Segment::isArchived)
        .forEach(each -> orphans.remove(ObjectKeys.of(log.id, each)));
    return orphans;
  }

  private void resolve(ArchiveAudit audit) {
    resolveNext(new ArrayDeque<>(orphans(audit)), audit);
  }

  /**
   * Deletes the next orphan (an archived object that the manifest does not list), but only after
   * verifying another copy of its segment. The orphan may be the last copy, for example if the node
   * has used another archive for a while.
   */
  private void resolveNext(Queue<String> orphans, ArchiveAudit audit) {
    while (!orphans.isEmpty() && log.tiering.isRunning()) {
      String key = orphans.remove();
      long offset = ObjectKeys.baseOffset(key);
      Segment segment = log.manifest().segmentFor(offset);
      boolean isNeeded = segment != null && segment.baseOffset() == offset;
      if (!isNeeded) {
        obsolete.add(key);
        continue;
      }
      Runnable next = () -> resolveNext(orphans, audit);
      if (!segment.hasObject()) {
        log.when(
            archive.verifyLocal(log.id, segment),
            (done, failure) -> {
              if (failure == null) {
                obsolete.add(key);
              }
              next.run();
            });
        return;
      }
      var orphan =
          new ArchivedCopy(
              archive.owner(),
              ObjectKeys.attempt(key),
              audit.listed().get(key),
              false,
              archive.id());
      log.when(
          archive.verify(log.id, segment),
          (done, failure) -> verified(segment, orphan, failure, next));
      return;
    }
    ended(true);
  }

  private void verified(Segment segment, ArchivedCopy orphan, Throwable failure, Runnable next) {
    Segment spare = segment.with(orphan);
    if (failure == null) {
      obsolete.add(ObjectKeys.of(log.id, spare));
      next.run();
    } else if (!NodeArchive.isLost(failure)) {
      ended(false);
    } else {
      checker.repair(
          segment,
          failure,
          bad -> {
            if (bad.isEmpty() || bad.get().isLocal()) {
              sweepSoon();
              next.run();
            } else {
              log.when(
                  archive.verify(log.id, spare),
                  (done, unusable) -> adopt(segment, orphan, unusable, next));
            }
          });
    }
  }

  /**
   * Replaces a segment's damaged or missing object with an orphan, if the orphan has been verified.
   */
  private void adopt(Segment segment, ArchivedCopy orphan, Throwable failure, Runnable next) {
    Segment current = checker.current(segment);
    if (failure != null && !NodeArchive.isLost(failure)) {
      ended(false);
    } else if (failure != null || current == null || !log.tiering.isRunning()) {
      next.run();
    } else {
      var event =
          new SegmentArchived(
              current.number(), current.baseOffset(), current.archived().movedTo(orphan));
      sweepSoon(); // to delete the bad object
      log.persist(List.of(event), next, () -> ended(false));
    }
  }
}
