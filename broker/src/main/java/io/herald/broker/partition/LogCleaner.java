package io.herald.broker.partition;

import akka.Done;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.history.Retention;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.topic.TopicContext;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.config.NodeClock;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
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
import java.util.function.LongSupplier;

/**
 * Deletes the segments of a {@link PartitionLog} that are no longer needed, according to {@link
 * Retention}. Part of the actor {@link TopicPartition}.
 *
 * <p>If the topic is full, unfinished messages are dropped in three steps, each of which resumes
 * after a restart. First, the manifest records the cutoff offset, so that no channel can seek below
 * it. Then the channels skip these messages and store their progress. Finally, the segments are
 * deleted like any finished ones.
 */
final class LogCleaner {
  /**
   * Minimum time between checks for deletable messages triggered by publishes to a full partition.
   */
  private static final long FULL_CHECK_MILLIS = 100;

  /** Minimum size at which an open segment is closed early when the disk is filling up. */
  private static final long CLOSED_PARTLY_FROM_BYTES = 1 << 20;

  /**
   * Maximum number of logs that are deleted concurrently. Each deletion is a write to the manifest,
   * and publishes wait for those writes when a segment is sealed.
   */
  private static final int PURGES_MAX = 32;

  private static final Duration PURGE_AGAIN_AFTER = Duration.ofSeconds(1);

  private final ActorContext<TopicPartition.Command> context;
  private final TopicContext shared;
  private final PartitionId id;
  private final boolean isEphemeral;
  private final KeptState<ManifestEvent, ManifestState> manifest;
  private final PartitionLog log;
  private final Set<Long> purging = new HashSet<>(); // segments being deleted
  private final Queue<Runnable> queuedPurges = new ArrayDeque<>(); // of those, the ones not started
  private Retention retention;
  private long droppingTo;
  private long blockedBelow; // segments below this offset are being replaced
  private long nextFullCheckMillis = Long.MIN_VALUE; // monotonic

  LogCleaner(PartitionLog log) {
    this.context = log.context;
    this.shared = log.shared;
    this.id = log.id;
    this.isEphemeral = id.topic().isEphemeral();
    this.manifest = log.manifest;
    this.log = log;
  }

  void configure(Retention rules) {
    retention = rules;
  }

  Retention retention() {
    return retention;
  }

  /** Logs how long the messages restored from a backup will be retained. */
  void warnOfRestoredHistory(long nowMillis) {
    if (log.storedBytes() > 0) {
      context
          .getLog()
          .warn(
              "partition {} was restored from a backup. Its finished messages are kept"
                  + " for another retention-age, until {}; raise that setting to keep them"
                  + " longer. Message IDs skip ahead, so that no ID is issued twice",
              id,
              Instant.ofEpochSecond((nowMillis + retention.ageMillis()) / 1000));
    }
  }

  boolean isBeingDeleted(Segment segment) {
    return purging.contains(segment.number());
  }

  /** Whether a segment still has all its messages, and none are being deleted. */
  boolean isComplete(Segment segment) {
    return !isBeingDeleted(segment) && !segment.isCompacted() && segment.endOffset() > blockedBelow;
  }

  /** Whether segments are being deleted. */
  boolean isDeleting() {
    return !purging.isEmpty();
  }

  /** Tries to free space in a full partition; returns why it still rejects messages, or null. */
  String refusalWhenFull(LongSupplier finishedTo, LongConsumer dropped) {
    long now = NodeClock.monotonicMillis();
    if (now >= nextFullCheckMillis && !log.isDown()) {
      nextFullCheckMillis = now + FULL_CHECK_MILLIS;
      clean(finishedTo.getAsLong(), dropped);
    }
    Retention.Limit limit = retention.limit();
    return limit.dropsOldest() || !retention.isFull(log.storedBytes())
        ? null
        : "topic %s is full: %s has %d bytes, its %s is %d"
            .formatted(
                id.topic(),
                id.isOverflow() ? "the overflow" : "partition " + id.index(),
                log.storedBytes(),
                limit.setting(),
                limit.bytes());
  }

  /**
   * Deletes the segments that the retention policy allows.
   *
   * @param finishedTo all channels have finished all messages below this offset
   * @param dropped receives the offset below which messages are dropped, once that is stored
   */
  void clean(long finishedTo, LongConsumer dropped) {
    if (isEphemeral || log.isDown()) {
      return;
    }
    if (log.openBytes() > 0 && log.isWritable() && isOpenSegmentBlocking(finishedTo)) {
      log.roll(); // it can be deleted after it has been closed
      nextFullCheckMillis = Long.MIN_VALUE;
    }
    deleteExpired(finishedTo);
    dropOldest(finishedTo, dropped);
  }

  private boolean isOpenSegmentBlocking(long finishedTo) {
    boolean isFull = retention.isFull(log.storedBytes());
    boolean isOld = log.idleMillis() >= retention.ageMillis();
    boolean isTooLarge =
        retention.limit().dropsOldest() && log.openBytes() >= log.segmentBytesMax();
    return (finishedTo >= log.tail() && (isFull || isOld)) || (isFull && isTooLarge);
  }

  private void deleteExpired(long finishedTo) {
    for (Segment expired :
        retention.expired(manifest.state(), finishedTo, log.openBytes(), log.ages())) {
      var unused = delete(expired);
    }
  }

  /** Drops unfinished messages of a full topic with when-full=drop-oldest. */
  private void dropOldest(long finishedTo, LongConsumer dropped) {
    long upTo = retention.overflow(manifest.state(), log.openBytes());
    if (upTo <= Math.max(finishedTo, Math.max(droppingTo, manifest.state().droppedTo()))) {
      return;
    }
    droppingTo = upTo;
    manifest.persist(
        List.of(new ManifestEvent.MessagesDropped(upTo)),
        () -> dropped.accept(upTo),
        () -> droppingTo = 0); // checked again after recovery
  }

  /**
   * Closes the open segment if all channels have finished it, or so much of it that the rest is
   * unlikely to hold disk space for long.
   *
   * @return whether the partition has a segment that can be deleted soon
   */
  boolean closeFinished(long finishedTo) {
    Segment open = manifest.state().openSegment();
    if (isEphemeral || open == null || log.openBytes() == 0) {
      return false;
    }
    boolean isFinished = finishedTo >= log.tail();
    boolean isPartlyFinished =
        finishedTo > open.baseOffset() && log.openBytes() >= CLOSED_PARTLY_FROM_BYTES;
    if (log.isWritable() && (isFinished || isPartlyFinished)) {
      log.roll();
    }
    return isFinished;
  }

  /** The closed segments that all channels have finished, except those that can be evicted. */
  List<Segment> finished(long finishedTo) {
    return isEphemeral
        ? List.of()
        : manifest.state().segments().stream()
            .takeWhile(each -> !each.isOpen() && each.endOffset() <= finishedTo)
            .filter(each -> !isBeingDeleted(each) && !log.tiering().isOffloaded(each))
            .toList();
  }

  /**
   * Deletes finished segments, regardless of the retention policy.
   *
   * @param deleted receives their size once they are deleted; runs on any thread
   */
  void deleteFinished(long finishedTo, LongConsumer deleted) {
    List<Segment> finished = finished(finishedTo);
    CompletableFuture<?>[] purges =
        finished.stream().map(this::delete).toArray(CompletableFuture<?>[]::new);
    long bytes = finished.stream().mapToLong(Segment::bytes).sum();
    var unused =
        CompletableFuture.allOf(purges)
            .whenComplete((done, failure) -> deleted.accept(failure == null ? bytes : 0));
  }

  /**
   * The segments from {@link Retention#overdue} that cannot be deleted because of unfinished
   * messages.
   */
  List<Segment> overdue(long finishedTo) {
    return unfinished(retention.overdue(manifest.state(), log.openBytes(), log.ages()), finishedTo);
  }

  /** Whether the partition is still full when its finished segments have been deleted. */
  boolean staysFull(long finishedTo) {
    long finishedBytes =
        manifest.state().segments().stream()
            .takeWhile(each -> each.endOffset() <= finishedTo)
            .mapToLong(Segment::bytes)
            .sum();
    return retention.isFull(log.storedBytes() - finishedBytes);
  }

  /** The closed segments, starting with the one that holds the oldest unfinished message. */
  List<Segment> unfinished(long finishedTo) {
    return unfinished(manifest.state().segments(), finishedTo);
  }

  /** Like {@link #unfinished}, up to the first archived segment, which eviction handles better. */
  List<Segment> unfinishedOnDisk(long finishedTo) {
    return unfinished(finishedTo).stream()
        .takeWhile(each -> !log.tiering().isOffloaded(each))
        .toList();
  }

  private List<Segment> unfinished(List<Segment> segments, long finishedTo) {
    boolean isPossible = !isEphemeral && !log.isDown();
    return segments.stream()
        .filter(each -> isPossible && !each.isOpen() && !isBeingDeleted(each))
        .filter(each -> each.endOffset() > finishedTo)
        .toList();
  }

  /**
   * Prevents channels from seeking to messages below {@code offset}; 0 = allows all stored
   * messages.
   */
  void blockBelow(long offset) {
    blockedBelow = offset;
  }

  /**
   * Replaces a segment with a smaller one, and then deletes the original.
   *
   * @param event describes the replacement
   */
  void replace(
      Segment old,
      ManifestEvent.SegmentsCarriedOver event,
      Runnable onPersisted,
      Runnable onFailed) {
    manifest.persist(
        List.of(event),
        () -> {
          manifest.state().replaced().stream()
              .filter(each -> each.number() == old.number()) // it may have been archived since
              .forEach(this::deleteReplaced);
          onPersisted.run();
        },
        onFailed);
  }

  /**
   * Deletes a replaced segment. Also called after a restart, which may have interrupted the
   * deletion.
   */
  void deleteReplaced(Segment segment) {
    var unused = delete(segment);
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
    context.pipeToSelf(
        purge(id.segmentPersistenceId(segment.number())),
        (done, failure) -> {
          if (failure == null) {
            purged.complete(done);
          } else {
            purged.completeExceptionally(failure);
          }
          return new TopicPartition.Resumed(() -> segmentPurged(segment, failure == null));
        });
  }

  /** Called when the deletion of a segment's data has succeeded or failed. */
  private void segmentPurged(Segment segment, boolean isPurged) {
    long number = segment.number();
    Runnable done =
        () -> {
          purging.remove(number);
          startQueuedPurges();
        };
    if (isPurged) {
      nextFullCheckMillis = Long.MIN_VALUE;
      Segment latest = Objects.requireNonNullElse(log.current(segment), segment);
      Runnable deleted =
          () -> {
            log.tiering().deleted(latest);
            done.run();
          };
      manifest.persist(List.of(new ManifestEvent.SegmentDeleted(number)), deleted, done);
    } else {
      done.run();
    }
  }

  /**
   * Deletes logs that are no longer referenced. Retries until it succeeds, because otherwise they
   * would stay in the store forever.
   *
   * @param purged runs in the partition's actor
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
    context.pipeToSelf(
        CompletableFuture.allOf(purges),
        (done, failure) ->
            new TopicPartition.Resumed(
                failure == null ? next : () -> purgeAgain(persistenceIds, purged, failure)));
  }

  /** Cassandra does not fence a purge, and the next leader may still need the data. */
  CompletableFuture<Done> purge(String persistenceId) {
    LeadershipLostException.check(log.ownership);
    return shared.purge().purge(persistenceId).toCompletableFuture();
  }

  private void purgeAgain(List<String> persistenceIds, Runnable purged, Throwable failure) {
    retry(persistenceIds.get(0), failure, () -> purge(persistenceIds, purged));
  }

  /** Logs that a step in deleting the partition has failed, and repeats it later. */
  void retry(String persistenceId, Throwable failure, Runnable again) {
    LeadershipLostException.check(log.ownership);
    Throwable reason = failure.getCause() == null ? failure : failure.getCause();
    StoreErrorLog.report(persistenceId, "could not be deleted: " + reason.getMessage());
    context.scheduleOnce(PURGE_AGAIN_AFTER, context.getSelf(), new TopicPartition.Resumed(again));
  }
}
