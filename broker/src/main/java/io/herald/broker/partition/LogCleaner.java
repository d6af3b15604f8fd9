package io.herald.broker.partition;

import akka.Done;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.history.Retention;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.keeper.StoreTrouble;
import io.herald.broker.topic.TopicContext;
import io.herald.config.NodeClock;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Deletes the segments of a {@link PartitionLog} that need not be kept, by the rules of {@link
 * Retention}. Part of the actor {@link TopicPartition}.
 *
 * <p>If the topic is full, unfinished messages are dropped in three steps, each of which is
 * continued after a restart. First, the manifest records up to which offset, so that no channel
 * returns there. Then the channels skip these messages and store that. Finally, the segments are
 * deleted like any finished ones.
 */
final class LogCleaner {
  /**
   * Shortest time between two checks for deletable messages that publishes to a full partition
   * cause.
   */
  private static final long FULL_CHECK_MILLIS = 100;

  /** Size from which an open segment is closed early when the disk is filling up. */
  private static final long CLOSED_PARTLY_FROM_BYTES = 1 << 20;

  private static final Duration PURGE_AGAIN_AFTER = Duration.ofSeconds(1);

  private final ActorContext<TopicPartition.Command> context;
  private final TopicContext shared;
  private final PartitionId id;
  private final boolean isEphemeral;
  private final KeptState<ManifestEvent, ManifestState> manifest;
  private final PartitionLog log;
  private final Set<Long> purging = new HashSet<>(); // segments being deleted
  private Retention retention;
  private long droppingTo;
  private long blockedBelow; // segments below are being replaced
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

  /** Tells the operator until when the history in a backup is kept. */
  void warnOfRestoredHistory(long nowMillis) {
    if (log.storedBytes() > 0) {
      context
          .getLog()
          .warn(
              "partition {} was restored from a backup. Its finished messages are kept for another"
                  + " retention-age, until {}; raise that setting to keep them longer. Message IDs"
                  + " skip ahead, so that none is issued twice",
              id,
              Instant.ofEpochSecond((nowMillis + retention.ageMillis()) / 1000));
    }
  }

  boolean isBeingDeleted(Segment segment) {
    return purging.contains(segment.number());
  }

  /** Whether a segment still has all its messages, and none are being deleted. */
  boolean isComplete(Segment segment) {
    return !isBeingDeleted(segment)
        && !segment.isCarriedOver()
        && segment.endOffset() > blockedBelow;
  }

  /** Whether segments are being deleted. */
  boolean isDeleting() {
    return !purging.isEmpty();
  }

  /** Tries to free space in a full partition; returns why it still refuses messages, or null. */
  String refusalWhenFull(LongSupplier finishedTo, LongConsumer dropped) {
    long now = NodeClock.monotonicMillis();
    if (now >= nextFullCheckMillis && !log.isDown()) {
      nextFullCheckMillis = now + FULL_CHECK_MILLIS;
      clean(finishedTo.getAsLong(), dropped);
    }
    Retention.Limit limit = retention.limit();
    return limit.dropsOldest() || !retention.isFull(log.storedBytes())
        ? null
        : "topic %s is full: partition %d has %d bytes, its %s is %d"
            .formatted(id.topic(), id.index(), log.storedBytes(), limit.setting(), limit.bytes());
  }

  /**
   * Deletes what the rules allow.
   *
   * @param finishedTo all channels have finished all messages below this offset
   * @param dropped receives the offset below which messages are dropped, once that is stored
   */
  void clean(long finishedTo, LongConsumer dropped) {
    if (isEphemeral || log.isDown()) {
      return;
    }
    if (log.openBytes() > 0 && log.isWritable() && isOpenSegmentInTheWay(finishedTo)) {
      log.roll(); // it can be deleted after it has been closed
      nextFullCheckMillis = Long.MIN_VALUE;
    }
    deleteExpired(finishedTo);
    dropOldest(finishedTo, dropped);
  }

  private boolean isOpenSegmentInTheWay(long finishedTo) {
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
   * Closes the open segment if all channels have finished it, or enough of it that the rest should
   * not be in the way of the disk's space for long.
   *
   * @return whether the partition has one that can be deleted soon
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

  /** The closed segments that all channels have finished. */
  List<Segment> finished(long finishedTo) {
    return isEphemeral
        ? List.of()
        : manifest.state().segments().stream()
            .takeWhile(each -> !each.isOpen() && each.endOffset() <= finishedTo)
            .filter(each -> !isBeingDeleted(each))
            .toList();
  }

  /**
   * Deletes finished segments, whatever the retention rules say.
   *
   * @param deleted receives their size when they are gone; runs on any thread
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

  /** Those of {@link Retention#overdue} that unfinished messages keep from being deleted. */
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

  /** The closed segments from the oldest unfinished message on. */
  List<Segment> unfinished(long finishedTo) {
    return unfinished(manifest.state().segments(), finishedTo);
  }

  private List<Segment> unfinished(List<Segment> segments, long finishedTo) {
    boolean isPossible = !isEphemeral && !log.isDown();
    return segments.stream()
        .filter(each -> isPossible && !each.isOpen() && !isBeingDeleted(each))
        .filter(each -> each.endOffset() > finishedTo)
        .toList();
  }

  /**
   * Prevents channels from returning to messages below {@code offset}; 0 = allows all stored
   * messages.
   */
  void blockBelow(long offset) {
    blockedBelow = offset;
  }

  /**
   * Replaces a segment by a smaller one, and then deletes it.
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
          deleteReplaced(old);
          onPersisted.run();
        },
        onFailed);
  }

  /** Also called after a restart, which may have interrupted the deletion. */
  void deleteReplaced(Segment segment) {
    var unused = delete(segment);
  }

  private CompletableFuture<Done> delete(Segment segment) {
    if (!purging.add(segment.number())) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    CompletableFuture<Done> purged =
        shared.purge().purge(id.segmentPersistenceId(segment.number())).toCompletableFuture();
    context.pipeToSelf(
        purged,
        (done, failure) ->
            new TopicPartition.Resumed(() -> segmentPurged(segment.number(), failure == null)));
    return purged;
  }

  /** The segment's data has been deleted, or that has failed. */
  private void segmentPurged(long number, boolean isPurged) {
    if (isPurged) {
      nextFullCheckMillis = Long.MIN_VALUE;
      Runnable done = () -> purging.remove(number);
      manifest.persist(List.of(new ManifestEvent.SegmentDeleted(number)), done, done);
    } else {
      purging.remove(number);
    }
  }

  /**
   * Deletes logs that nothing refers to any more, so this retries until it succeeds. Otherwise they
   * would stay in the store forever.
   *
   * @param purged runs in the partition's actor
   */
  void purge(List<String> persistenceIds, Runnable purged) {
    CompletableFuture<?>[] purges =
        persistenceIds.stream()
            .map(each -> shared.purge().purge(each).toCompletableFuture())
            .toArray(CompletableFuture<?>[]::new);
    context.pipeToSelf(
        CompletableFuture.allOf(purges),
        (done, failure) ->
            new TopicPartition.Resumed(
                failure == null ? purged : () -> purgeAgain(persistenceIds, purged, failure)));
  }

  private void purgeAgain(List<String> persistenceIds, Runnable purged, Throwable failure) {
    Throwable reason = failure.getCause() == null ? failure : failure.getCause();
    StoreTrouble.tell(persistenceIds.get(0), "could not be deleted: " + reason.getMessage());
    Runnable again = () -> purge(persistenceIds, purged);
    context.scheduleOnce(PURGE_AGAIN_AFTER, context.getSelf(), new TopicPartition.Resumed(again));
  }
}
