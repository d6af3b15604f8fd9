package io.herald.broker.partition;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.partition.ObjectChecker.Verdict;
import io.herald.common.retry.Backoff;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongConsumer;

/**
 * Uploads a partition's sealed segments to the archive, and evicts their local copies, as planned
 * by {@link SegmentPlanner}. Part of the actor {@link TopicPartition}.
 *
 * <pre>
 * sealed ─upload─► (orphan) ─SegmentArchived─► archived ─verify─► ─purge─► ─SegmentEvicted─► evicted
 *    ▲                                           │
 *    └────────────── SegmentUnarchived ──────────┘  the object is missing or corrupt
 * </pre>
 *
 * <p>The next step follows from the manifest alone, so a restart or failover repeats at most one
 * step. {@link ObjectCleaner} deletes orphans and the objects of deleted segments.
 */
final class Tiering {
  private static final int UPLOADS_MAX = 2;
  private static final int EVICTIONS_MAX = 32;
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofMillis(250), Duration.ofSeconds(15));

  /** How long an unreadable segment is skipped, so that it does not block later uploads. */
  private static final long DAMAGED_RETRY_MILLIS = 60_000;

  private final PartitionLog log;
  private final NodeArchive archive;
  final ObjectCleaner objects;
  private final ObjectChecker checker;

  /** The IDs of the uploads that are not yet recorded in the manifest, by segment number. */
  private final Map<Long, Long> uploading = new HashMap<>();

  private final Set<Long> evicting = new HashSet<>();
  private final Set<Long> recordedLate = new HashSet<>(); // segments archived during deletion
  private final Set<Long> damaged = new HashSet<>();
  private Runnable replan; // null until started
  private boolean isRunning;
  private boolean isBackingOff;
  private int retries; // since the last successful upload
  private long pendingBytes; // bytes left to upload, as last added to the node's statistics

  Tiering(PartitionLog log) {
    this.log = log;
    this.archive = log.shared.archive();
    this.objects = new ObjectCleaner(log, uploading.values());
    this.checker = objects.checker;
  }

  /** Starts after recovery; {@code onChange} runs whenever more transfers may be possible. */
  void start(Runnable onChange) {
    replan = onChange;
    isRunning = archive.isConfigured() && !log.id.topic().isEphemeral();
    objects.copier.proceed();
    proceed();
  }

  void stop() {
    isRunning = false;
    checker.report();
    objects.copier.proceed();
    countPending(0);
  }

  /** Whether a segment is temporarily skipped, because its upload or eviction has failed. */
  boolean isSkipped(Segment segment) {
    return damaged.contains(segment.number());
  }

  boolean isRunning() {
    return isRunning;
  }

  /**
   * The time at which archiving next has work, in epoch milliseconds. Returns 0 (now) while
   * eviction is blocked. This keeps the partition running, because nothing would wake it up when
   * eviction becomes possible.
   */
  long nextWorkMillis() {
    if (!isRunning || log.manifest().everSealedBytes() == 0) {
      return Long.MAX_VALUE;
    }
    boolean awaitsEviction =
        !archive.canEvict(log.id)
            && log.manifest().segments().stream()
                .anyMatch(each -> each.isArchived() && !each.isEvicted());
    return awaitsEviction || !damaged.isEmpty() ? 0 : objects.nextWorkMillis();
  }

  void housekeep() {
    if (isRunning) {
      objects.housekeep();
    }
  }

  /** Called after the manifest has recorded that a segment is deleted. */
  void deleted(Segment segment) {
    if (recordedLate.remove(segment.number())) {
      objects.sweepSoon();
    }
    if (isRunning && segment.isArchived()) {
      objects.delete(ObjectKeys.of(log.id, segment));
    }
  }

  /** Starts the uploads and evictions that are due. */
  void proceed() {
    if (isRunning) {
      replan.run();
    }
  }

  SegmentPlanner.Archive health() {
    return isRunning
        ? new SegmentPlanner.Archive(
            true,
            archive.owner(),
            archive.canEvict(log.id),
            !evicting.isEmpty(),
            each -> evicting.contains(each.number()) || damaged.contains(each.number()))
        : SegmentPlanner.Archive.NONE;
  }

  void upload(List<Segment> pending) {
    countPending(SegmentPlanner.bytes(pending));
    for (Segment next : pending) {
      if (isBackingOff || uploading.size() >= UPLOADS_MAX) {
        break;
      } else if (!uploading.containsKey(next.number()) && !damaged.contains(next.number())) {
        upload(next);
      }
    }
  }

  private void countPending(long bytes) {
    archive.stats().addPendingBytes(bytes - pendingBytes);
    pendingBytes = bytes;
  }

  /** Whether uploads or evictions are making progress, so that disk space can be freed soon. */
  boolean isUploading() {
    boolean isFailing = retries > 0 || archive.isFailingUploads();
    return isRunning && (!evicting.isEmpty() || (!uploading.isEmpty() && !isFailing));
  }

  private void upload(Segment segment) {
    long attempt = ThreadLocalRandom.current().nextLong(); // makes the object key unique
    uploading.put(segment.number(), attempt);
    log.when(
        archive.upload(log.id, segment, attempt),
        (copy, failure) -> {
          if (!isRunning) {
            uploading.remove(segment.number());
          } else if (failure == null) {
            record(segment, copy);
          } else {
            uploadFailed(segment, failure);
          }
        });
  }

  private void record(Segment segment, ArchivedCopy copy) {
    log.persist(
        List.of(new ManifestEvent.SegmentArchived(segment.number(), segment.baseOffset(), copy)),
        () -> {
          uploading.remove(segment.number());
          retries = 0;
          if (isRunning && log.current(segment) == null) { // deleted during the upload
            objects.delete(ObjectKeys.of(log.id, segment.with(copy)));
          } else if (log.cleaner.isBeingDeleted(segment)) {
            recordedLate.add(segment.number());
          }
        },
        () -> {
          uploading.remove(segment.number());
          backOff(); // keep the object: the failed manifest write may still take effect
        });
  }

  private void uploadFailed(Segment segment, Throwable failure) {
    uploading.remove(segment.number());
    if (log.current(segment) == null || log.cleaner.isBeingDeleted(segment)) {
      objects.sweepSoon();
    } else if (archive.uploadFailed(log.id, failure) == Kind.LOCAL) {
      var unused = log.auditor.lookForReturnedFiles(segment);
      skipForNow(segment);
    } else {
      backOff();
    }
    proceed();
  }

  private void skipForNow(Segment segment) {
    damaged.add(segment.number());
    after(DAMAGED_RETRY_MILLIS, () -> damaged.remove(segment.number()));
  }

  private void backOff() {
    objects.sweepSoon();
    if (!isBackingOff) {
      isBackingOff = true;
      after(BACKOFF.delay(retries++).toMillis(), () -> isBackingOff = false);
    }
  }

  private void after(long millis, Runnable change) {
    log.after(
        Duration.ofMillis(millis),
        () -> {
          change.run();
          proceed();
        });
  }

  /**
   * Deletes the local copies of up to {@code EVICTIONS_MAX} of these archived segments.
   *
   * @param freed receives their uncompressed size once they are deleted; 0 after a failure
   */
  void evict(List<Segment> due, LongConsumer freed) {
    List<Segment> batch = due.stream().limit(EVICTIONS_MAX).toList();
    if (batch.isEmpty() || !archive.canEvict(log.id)) {
      freed.accept(0);
      return;
    }
    batch.forEach(each -> evicting.add(each.number()));
    List<Long> sizes = new ArrayList<>();
    LongConsumer ended =
        bytes -> {
          sizes.add(bytes);
          if (sizes.size() == batch.size()) {
            freed.accept(sizes.stream().mapToLong(Long::longValue).sum());
          }
        };
    // Sync the manifest first. With --durability=process, a power loss could otherwise
    // preserve the local deletion but lose the record of the upload.
    log.when(
        log.writer.sync(),
        (synced, failure) -> {
          for (Segment each : batch) {
            if (failure == null) {
              checker.beforeEviction(each, verdict -> checked(each, verdict, ended));
            } else {
              checked(each, Verdict.KEEP, ended);
            }
          }
        });
  }

  /** Deletes the segment's local copy if its archived object has passed verification. */
  private void checked(Segment segment, Verdict verdict, LongConsumer freed) {
    if (verdict == Verdict.EVICT) {
      purge(segment, freed);
      return;
    } else if (verdict == Verdict.DAMAGED) {
      skipForNow(segment);
    }
    evicting.remove(segment.number());
    freed.accept(0);
  }

  /** Deletes the local files before recording the eviction, so that a crash cannot leak files. */
  private void purge(Segment segment, LongConsumer freed) {
    Runnable done =
        () -> {
          checker.unlock(segment);
          evicting.remove(segment.number());
        };
    if (!isRunning) {
      done.run();
      freed.accept(0);
      return;
    }
    log.when(
        log.cleaner.purge(log.id.segmentPersistenceId(segment.number())),
        (purged, failure) -> {
          freed.accept(failure == null ? segment.bytes() : 0);
          if (failure == null && isRunning) {
            var evicted = new ManifestEvent.SegmentEvicted(segment.number(), segment.baseOffset());
            log.persist(List.of(evicted), done, done);
          } else {
            done.run();
          }
        });
  }
}
