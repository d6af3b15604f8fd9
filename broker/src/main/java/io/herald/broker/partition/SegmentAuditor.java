package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.broker.history.MissingSegment;
import io.herald.broker.keeper.EventKeeper;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds and reports the segments that the manifest lists but the store lacks. Their messages wait
 * until the files are put back, or until {@code herald topic skip-lost} skips them. {@link
 * ObjectAuditor} does the same for archived segments. Part of the actor {@link TopicPartition}.
 */
final class SegmentAuditor {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentAuditor.class);
  private static final Duration RECHECK_DELAY = Duration.ofMillis(250);

  private final PartitionLog log;
  private final Set<Long> suspects = ConcurrentHashMap.newKeySet(0); // segment numbers
  private LogLimit lines; // rate-limits the error log; created lazily; guarded by this

  SegmentAuditor(PartitionLog log) {
    this.log = log;
  }

  /** Reports that a segment's files are missing, and returns the error to throw. Thread-safe. */
  ArchiveException missing(Segment segment) {
    var unused = lookForReturnedFiles(segment);
    suspects.add(segment.number());
    String problem = describe(segment);
    if (log.leaderEpoch.isValid()) { // otherwise the next leader may have deleted the segment
      report(problem);
    }
    return new ArchiveException(ArchiveException.Kind.LOCAL, problem);
  }

  /** Makes the store look for files that an operator restored; true if it finds any. */
  CompletableFuture<Boolean> lookForReturnedFiles(Segment segment) {
    String id = log.id.segmentPersistenceId(segment.number());
    return log.writer == null ? CompletableFuture.completedFuture(false) : log.writer.reopen(id);
  }

  /** Says which messages are missing, and what the operator can do. */
  String describe(Segment segment) {
    return ("%s, which starts at offset %d, is wholly or partly missing from the store."
            + " Restore its files, or skip its messages with: herald topic skip-lost %s")
        .formatted(
            log.id.segmentPersistenceId(segment.number()), segment.baseOffset(), log.id.topic());
  }

  private synchronized void report(String problem) {
    Incident.DISK_DAMAGE.report();
    lines = lines == null ? new LogLimit(Duration.ofMinutes(1)) : lines;
    if (lines.allows(NodeClock.monotonicNanos())) {
      LOG.error("partition {}: {}. Channels that need these messages are blocked", log.id, problem);
    }
  }

  /**
   * Looks for missing segments until the time limit, starting with those that have failed a read.
   * Fails on an I/O error, which does not prove that a segment is missing.
   */
  CompletionStage<List<MissingSegment>> audit(Duration limit) {
    List<Segment> segments =
        log.extent().segments().stream()
            .filter(
                each ->
                    isOpen(each)
                        ? mayCheckOpen(each)
                        : !each.isArchived() && each.readableCount() > 0)
            .sorted(Comparator.comparing(each -> !suspects.contains(each.number())))
            .toList();
    suspects.retainAll(Set.copyOf(segments.stream().map(Segment::number).toList()));
    var audit = new Audit(segments.iterator(), limit);
    audit.checkNext();
    return audit.result;
  }

  private boolean isOpen(Segment segment) {
    Segment open = log.manifest().openSegment();
    return open != null && open.number() == segment.number();
  }

  /**
   * Whether to check the open segment too. Lost messages can be skipped only after their segment is
   * sealed, and with Cassandra a segment cannot be sealed on demand.
   */
  private boolean mayCheckOpen(Segment open) {
    return log.isOpenSegmentMissing() || (log.writer != null && open.readableCount() > 0);
  }

  private final class Audit {
    private final CompletableFuture<List<MissingSegment>> result = new CompletableFuture<>();
    private final List<MissingSegment> found = new ArrayList<>();

    private final Iterator<Segment> segments;
    private final long untilMillis;

    Audit(Iterator<Segment> segments, Duration limit) {

      this.segments = segments;
      this.untilMillis = NodeClock.monotonicMillis() + limit.toMillis();
    }

    void checkNext() {
      if (!segments.hasNext() || NodeClock.monotonicMillis() > untilMillis) {
        result.complete(List.copyOf(found));
        return;
      }
      awaitReturnedFiles(segments.next());
    }

    /** Waits until the store has loaded any files that an operator restored, then checks them. */
    private void awaitReturnedFiles(Segment segment) {
      log.when(
          lookForReturnedFiles(segment),
          (hasReturned, failure) -> {
            if (failure != null) {
              result.completeExceptionally(failure);
            } else if (!hasReturned) {
              check(segment);
            } else if (NodeClock.monotonicMillis() > untilMillis) {
              String id = log.id.segmentPersistenceId(segment.number());
              result.completeExceptionally(
                  new IOException("files of " + id + " are still being put back"));
            } else {
              log.after(RECHECK_DELAY, () -> awaitReturnedFiles(segment));
            }
          });
    }

    private void check(Segment segment) {
      log.when(
          log.reader.findDamage(log::locate, segment, suspects.contains(segment.number())),
          (damage, failure) -> {
            if (failure == null) {
              checked(segment, damage);
              checkNext();
            } else {
              result.completeExceptionally(failure);
            }
          });
    }

    private void checked(Segment segment, Damage damage) {
      Segment current = log.current(segment); // it may have been evicted or deleted meanwhile
      if (isOpen(segment) && log.isOpenSegmentMissing()) {
        found.add(new MissingSegment(segment, damage, true));
      } else if (current == null
          || current.isArchived()
          || damage.loss().offsets().without(current.archived().loss().offsets()).isEmpty()) {
        suspects.remove(segment.number());
      } else {
        found.add(new MissingSegment(segment, damage, false));
      }
    }
  }

  /**
   * Estimates the end of the log while the open segment's files are missing, as the highest offset
   * in the manifest and the channels' cursors. A lower estimate would make the channels rewind.
   */
  void findKnownEnd(LongConsumer then) {
    ManifestState manifest = log.manifest();
    CompletableFuture<Long> end =
        CompletableFuture.completedFuture(Math.max(manifest.heldFrom(), manifest.droppedTo()));
    for (Map.Entry<ChannelName, Long> channel : manifest.channels().entrySet()) {
      end = end.thenCombine(readPosition(channel.getKey(), channel.getValue()), Math::max);
    }
    log.when(end, (offset, never) -> then.accept(offset));
  }

  private CompletableFuture<Long> readPosition(ChannelName channel, long startOffset) {
    CompletableFuture<Long> position = new CompletableFuture<>();
    ActorRef<?> keeper =
        log.context.spawnAnonymous(
            EventKeeper.durable(
                log.id.cursorPersistenceId(channel, startOffset),
                log.shared.plugins(),
                CursorState.startingAt(startOffset),
                CursorState::apply,
                reply -> {
                  if (reply instanceof EventKeeper.Recovered<CursorState> recovered) {
                    position.complete(recovered.state().readTo());
                  }
                }));
    log.when(position, (offset, never) -> log.context.stop(keeper));
    return position;
  }
}
