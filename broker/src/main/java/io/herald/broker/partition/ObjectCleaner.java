package io.herald.broker.partition;

import io.herald.broker.archive.NodeArchive;
import io.herald.broker.archive.ObjectKeys;
import io.herald.config.NodeClock;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Deletes the objects of a partition that its manifest does not refer to. Part of the actor {@link
 * TopicPartition}. The list of obsolete objects is not stored, because a sweep finds them again.
 *
 * <p>A sweep lists the objects, then writes to the manifest, and only then compares. If the write
 * succeeds, this actor was the manifest's only writer after the listing. Each listed object was
 * therefore uploaded by this actor, which knows its uploads in progress, or by a predecessor, which
 * can no longer record it. A former leader's write fails, so it deletes nothing. No clock is
 * involved.
 */
final class ObjectCleaner {
  /** Also finds the objects that a former leader has uploaded late. */
  private static final Duration SWEEP_INTERVAL = Duration.ofHours(6);

  private final PartitionLog log;
  private final NodeArchive archive;
  private final Collection<String> uploading;
  private final List<String> obsolete = new ArrayList<>();
  private long nextSweepMillis = Long.MIN_VALUE; // monotonic
  private boolean isBusy;
  private boolean isStopped;

  /** Creates a cleaner; {@code uploading} is a live view of the keys that may yet be recorded. */
  ObjectCleaner(PartitionLog log, Collection<String> uploading) {
    this.log = log;
    this.archive = log.shared.archive();
    this.uploading = uploading;
  }

  void stop() {
    isStopped = true;
  }

  /** Deletes an object that the stored manifest does not refer to, and never will. */
  void delete(String key) {
    obsolete.add(key);
    deleteObsolete();
  }

  private void deleteObsolete() {
    if (isBusy || obsolete.isEmpty()) {
      return;
    }
    isBusy = true;
    List<String> batch = List.copyOf(obsolete);
    obsolete.clear();
    log.when(archive.delete(log.id, batch), (done, failure) -> ended(failure == null));
  }

  private void ended(boolean isSuccess) {
    isBusy = false;
    if (!isSuccess) {
      obsolete.clear();
      sweepSoon();
    }
    deleteObsolete();
  }

  /** Requests a sweep with the next housekeeping run. */
  void sweepSoon() {
    nextSweepMillis = Long.MIN_VALUE;
  }

  void sweepIfDue() {
    long now = NodeClock.monotonicMillis();
    if (isBusy || now < nextSweepMillis || log.manifest().everSealedBytes() == 0) {
      return;
    }
    isBusy = true;
    nextSweepMillis = now + SWEEP_INTERVAL.toMillis();
    log.when(
        archive.list(log.id),
        (listed, failure) -> {
          if (failure != null || isStopped || orphans(listed).isEmpty()) {
            ended(failure == null);
            return;
          }
          log.manifest.fence(
              () -> {
                obsolete.addAll(orphans(listed));
                ended(true);
              },
              () -> ended(false));
        });
  }

  private Set<String> orphans(List<String> listed) {
    Set<String> orphans = new HashSet<>(listed);
    uploading.forEach(orphans::remove);
    Stream.concat(log.manifest().segments().stream(), log.manifest().replaced().stream())
        .filter(Segment::isArchived)
        .forEach(each -> orphans.remove(ObjectKeys.of(log.id, each)));
    return orphans;
  }
}
