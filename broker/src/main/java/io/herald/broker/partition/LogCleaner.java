package io.herald.broker.partition;

import akka.Done;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;

/**
 * Deletes the segments of a {@link PartitionLog} that {@link SegmentPlanner} has chosen. Part of
 * the actor {@link TopicPartition}.
 *
 * <p>A segment is removed from the manifest before its data is purged. A listed segment without
 * data is therefore always a fault, even after a crash; see {@link SegmentAuditor}. The exception
 * is a full disk: if the manifest write fails there, the data is purged first to make room for it.
 *
 * <p>If the topic is full, unfinished messages are dropped in three steps, each of which resumes
 * after a restart. First, the manifest records the cutoff offset, so that no channel can seek below
 * it. Then the channels skip these messages and store their progress. Finally, the segments are
 * deleted like any finished ones.
 */
final class LogCleaner {
  /** Limits concurrent segment deletions, because their manifest writes can delay publishes. */
  private static final int PURGES_MAX = 32;

  private static final Duration PURGE_AGAIN_AFTER = Duration.ofSeconds(1);

  private final KeptState<ManifestEvent, ManifestState> manifest;
  private final PartitionLog log;
  private final Set<Long> unlisting = new HashSet<>(); // being removed from the manifest
  private final Set<Long> purging = new HashSet<>(); // segments being deleted
  private final Queue<Runnable> queuedPurges = new ArrayDeque<>(); // purges not yet started
  private final Queue<Runnable> heldRemovals = new ArrayDeque<>(); // waiting for earlier ones
  private boolean isHolding;
  private int deletions; // calls of delete whose purges have not been queued yet
  private long droppingTo;
  private long blockedBelow; // messages below this offset are being compacted

  LogCleaner(PartitionLog log) {

    this.manifest = log.manifest;
    this.log = log;
  }

  /** Logs how long the messages restored from a backup will be retained. */
  void warnOfRestoredHistory(long nowMillis) {
    if (log.storedBytes() > 0) {
      log.logger()
          .warn(
              "partition {} was restored from a backup or from its last surviving replica."
                  + " Its finished messages are kept for another retention-age, until {};"
                  + " raise that setting to keep them longer."
                  + " Message IDs skip ahead, so that no ID is issued twice",
              log.id,
              Instant.ofEpochSecond((nowMillis + log.rules().retention().ageMillis()) / 1000));
    }
  }

  boolean isBeingDeleted(Segment segment) {
    return unlisting.contains(segment.number()) || purging.contains(segment.number());
  }

  /** The offset below which messages are being deleted or compacted; 0 if none are. */
  long deletingTo() {
    return manifest.state().segments().stream()
        .filter(this::isBeingDeleted)
        .mapToLong(Segment::endOffset)
        .reduce(blockedBelow, Math::max);
  }

  /**
   * Restarts the retention age from an offset on, because an administrator is discarding messages.
   * Retries until that is stored, and then runs {@code stored}.
   */
  void keepDiscarded(long from, Runnable stored) {
    manifest.persist(
        List.of(new ManifestEvent.MessagesDiscarded(from, NodeClock.millis())),
        stored,
        () -> keepDiscarded(from, stored));
  }

  /**
   * The lowest offset of the discards that are not stored yet; Long.MAX_VALUE if there are none.
   */
  long discardingFrom() {
    return manifest
        .pending()
        .mapToLong(
            each -> each instanceof ManifestEvent.MessagesDiscarded it ? it.from() : Long.MAX_VALUE)
        .reduce(Long.MAX_VALUE, Math::min);
  }

  boolean isDeleting() {
    return deletions > 0 || !unlisting.isEmpty() || !purging.isEmpty();
  }

  /** Drops all messages below an offset, even unfinished ones; calls back once that is stored. */
  void drop(long upTo, LongConsumer dropped) {
    if (upTo > droppingTo) {
      droppingTo = upTo;
      persistRemoval(
          new ManifestEvent.MessagesDropped(upTo),
          () -> dropped.accept(upTo),
          () -> droppingTo = 0); // retention will request the drop again after recovery
    }
  }

  /**
   * Deletes finished segments, and segments that compaction has replaced.
   *
   * @param segments the segments to delete. Any that are still in the manifest must be the oldest
   *     segments of the partition
   * @param deleted receives their total size in bytes, or 0 after a failure
   */
  void delete(List<Segment> segments, LongConsumer deleted) {
    if (segments.isEmpty() && obsolete().isEmpty()) {
      deleted.accept(0);
      return;
    }
    Set<Long> obsolete = obsolete().stream().map(Segment::number).collect(Collectors.toSet());
    List<Segment> listed =
        segments.stream().filter(each -> !obsolete.contains(each.number())).toList();
    listed.forEach(each -> unlisting.add(each.number()));
    CompletableFuture<List<Segment>> purgeable = new CompletableFuture<>();
    if (listed.isEmpty()) {
      purgeable.complete(obsolete());
    } else {
      unlist(listed, purgeable);
    }
    deletions++;
    log.when(
        purgeable.thenCompose(all -> log.synced()),
        (synced, failure) -> {
          deletions--;
          if (failure == null || isDiskFull()) {
            purgeAll(purgeable.join(), SegmentPlanner.bytes(segments), deleted);
          } else {
            deleted.accept(0); // retention will select these segments again
          }
        });
  }

  private boolean isDiskFull() {
    return log.shared.reserve().rejection(log.key) != null;
  }

  /** The segments that the manifest no longer lists, and whose data may still exist. */
  private List<Segment> obsolete() {
    return manifest.state().replaced().stream().filter(each -> !each.isOpen()).toList();
  }

  /**
   * Removes segments from the manifest, and retries until the manifest write succeeds. If the write
   * fails on a full disk, the segments' data is purged first to make room.
   */
  private void unlist(List<Segment> listed, CompletableFuture<List<Segment>> purgeable) {
    long from = listed.get(0).baseOffset();
    long to = listed.get(listed.size() - 1).endOffset();
    persistRemoval(
        ManifestEvent.SegmentsCarriedOver.removal(from, to),
        () -> {
          listed.forEach(each -> unlisting.remove(each.number()));
          purgeable.complete(obsolete());
        },
        () -> {
          if (isDiskFull()) {
            purgeable.complete(listed);
          }
          unlist(listed, purgeable);
        });
  }

  /**
   * Stores an event that removes messages, once no older cursor that needs them can come back. A
   * power cut would bring one back until the cursors are fsynced, and a running backup has them.
   */
  private void persistRemoval(ManifestEvent event, Runnable onPersisted, Runnable onFailed) {
    heldRemovals.add(() -> manifest.persist(List.of(event), onPersisted, onFailed));
    releaseRemovals();
  }

  private void releaseRemovals() {
    if (isHolding || heldRemovals.isEmpty()) {
      return;
    }
    List<Runnable> removals = List.copyOf(heldRemovals); // later ones may rely on newer cursors
    heldRemovals.clear();
    CompletableFuture<?> hold = log.writer == null ? null : log.writer.beforeRemoval();
    if (hold == null || hold.isDone()) {
      removals.forEach(Runnable::run);
      return;
    }
    isHolding = true;
    log.when(
        hold,
        (ended, failure) -> {
          removals.forEach(Runnable::run);
          isHolding = false;
          releaseRemovals();
        });
  }

  private void purgeAll(List<Segment> segments, long bytes, LongConsumer deleted) {
    log.when(
        CompletableFuture.allOf(
            segments.stream().map(this::delete).toArray(CompletableFuture<?>[]::new)),
        (done, failure) -> deleted.accept(failure == null ? bytes : 0));
  }

  /** Prevents channels from seeking below {@code offset}; 0 lifts the restriction. */
  void blockBelow(long offset) {
    blockedBelow = offset;
  }

  /** Replaces a segment with a smaller one, and then deletes the original. */
  void replace(ManifestEvent.SegmentsCarriedOver event, Runnable onPersisted, Runnable onFailed) {
    persistRemoval(
        event,
        () -> {
          delete(List.of(), bytes -> {});
          onPersisted.run();
        },
        onFailed);
  }

  private CompletableFuture<Done> delete(Segment segment) {
    if (!purging.add(segment.number())) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    CompletableFuture<Done> purged = new CompletableFuture<>();
    queuedPurges.add(() -> startPurge(segment, purged));
    startQueuedPurges();
    return purged;
  }

  private void startQueuedPurges() {
    while (!queuedPurges.isEmpty() && purging.size() - queuedPurges.size() < PURGES_MAX) {
      queuedPurges.remove().run();
    }
  }

  private void startPurge(Segment segment, CompletableFuture<Done> purged) {
    log.context.pipeToSelf(
        purge(log.id.segmentPersistenceId(segment.number())),
        (done, failure) -> {
          if (failure == null) {
            purged.complete(done);
          } else {
            purged.completeExceptionally(failure);
          }
          return new PartitionLog.Resumed(() -> segmentPurged(segment, failure == null));
        });
  }

  private void segmentPurged(Segment segment, boolean isPurged) {
    long number = segment.number();
    Runnable done =
        () -> {
          purging.remove(number);
          startQueuedPurges();
        };
    if (isPurged) {
      Segment latest = Objects.requireNonNullElse(log.current(segment), segment);
      Runnable deleted =
          () -> {
            log.tiering.deleted(latest);
            done.run();
          };
      manifest.persist(List.of(new ManifestEvent.SegmentDeleted(number)), deleted, done);
    } else {
      done.run();
    }
  }

  /**
   * Deletes logs that are no longer referenced, and then runs {@code purged} in the partition's
   * actor. Retries until it succeeds, because otherwise they would stay in the store forever.
   */
  void purge(List<String> persistenceIds, Runnable purged) {
    List<String> rest =
        persistenceIds.subList(Math.min(PURGES_MAX, persistenceIds.size()), persistenceIds.size());
    Runnable next = rest.isEmpty() ? purged : () -> purge(rest, purged);
    CompletableFuture<?>[] purges =
        persistenceIds.stream()
            .limit(PURGES_MAX)
            .map(this::purge)
            .toArray(CompletableFuture<?>[]::new);
    log.whenIfEver(
        CompletableFuture.allOf(purges),
        (done, failure) -> {
          if (failure == null) {
            next.run();
          } else {
            retry(persistenceIds.get(0), failure, () -> purge(persistenceIds, purged));
          }
        });
  }

  /**
   * Purges a log after checking that this node is still the leader. Cassandra does not fence a
   * purge, and the next leader may still need the data.
   */
  CompletableFuture<Done> purge(String persistenceId) {
    LeadershipLostException.check(log.leaderEpoch);
    return log.shared.purge().purge(persistenceId).toCompletableFuture();
  }

  /** Logs that a step in deleting the partition has failed, and repeats it later. */
  void retry(String persistenceId, Throwable failure, Runnable again) {
    LeadershipLostException.check(log.leaderEpoch);
    Throwable reason = failure.getCause() == null ? failure : failure.getCause();
    StoreErrorLog.report(persistenceId, "could not be deleted: " + reason.getMessage());
    log.after(PURGE_AGAIN_AFTER, again);
  }
}
