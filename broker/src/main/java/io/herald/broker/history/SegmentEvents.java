package io.herald.broker.history;

import akka.NotUsed;
import akka.japi.pf.PFBuilder;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.stream.javadsl.Source;
import io.herald.broker.archive.NodeArchive;
import io.herald.persistence.archive.DamageFinder;
import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.MissingEventsException;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.util.stream.IntStream;
import scala.PartialFunction;

/**
 * Reads a segment's events once. It reads the local copy as far as that copy is intact, and the
 * rest from the archive. Callers never see an omitted message again, so this class omits only
 * corrupt records and messages that an operator has declared lost. If files are missing and not
 * archived, the read fails.
 *
 * <p>Except on a full disk, the manifest lists a segment as archived or deleted before its files
 * are deleted. It is therefore enough to check the manifest when the local events run out.
 */
final class SegmentEvents {
  private final ReadReply.Stored stored;
  private final CurrentEventsByPersistenceIdQuery journal;
  private final long toSequenceNr;
  private volatile long nextSequenceNr;
  private volatile long nextOffset;

  SegmentEvents(ReadReply.Stored stored, CurrentEventsByPersistenceIdQuery journal) {
    this.stored = stored;
    this.journal = journal;
    this.toSequenceNr = stored.toSequenceNr();
    this.nextSequenceNr = stored.fromSequenceNr();
  }

  /** The segment's events. The source may be run only once. */
  Source<EventEnvelope, NotUsed> events(NodeArchive archive) {
    if (nextSequenceNr > toSequenceNr) {
      return Source.empty();
    }
    Source<EventEnvelope, NotUsed> first = stored.isEvicted() ? Source.empty() : local();
    return first
        .takeWhile(this::accept)
        .recoverWithRetries(1, onLocalFailure())
        .concatLazy(Source.lazySource(() -> rest(archive)));
  }

  private Source<EventEnvelope, NotUsed> local() {
    Segment segment = stored.current().get();
    if (segment == null || segment.isArchived() || segment.archived().loss().events().isEmpty()) {
      return read(stored.fromSequenceNr(), toSequenceNr);
    }
    OffsetRanges intact = segment.archived().loss().intactEvents(stored.fromSequenceNr());
    return Source.from(IntStream.range(0, intact.rangeCount()).boxed().toList())
        .flatMapConcat(n -> read(intact.start(n), intact.end(n) - 1));
  }

  private Source<EventEnvelope, NotUsed> read(long from, long to) {
    return journal.currentEventsByPersistenceId(stored.persistenceId(), from, to);
  }

  private boolean accept(EventEnvelope event) {
    if (event.sequenceNr() > nextSequenceNr && stored.isArchived()) {
      return false; // the archive has the events that are missing here
    }
    advancePast(event);
    return true;
  }

  private void advancePast(EventEnvelope event) {
    nextSequenceNr = event.sequenceNr() + 1;
    nextOffset = ((MessagesAppended) event.event()).batch().endOffset();
  }

  private PartialFunction<Throwable, Source<EventEnvelope, NotUsed>> onLocalFailure() {
    return new PFBuilder<Throwable, Source<EventEnvelope, NotUsed>>()
        .match(Exception.class, failure -> stored.isArchived(), failure -> Source.empty())
        .match(MissingEventsException.class, failure -> missing(stored.current().get()))
        .build();
  }

  private Source<EventEnvelope, NotUsed> missing(Segment segment) {
    return segment == null ? Source.empty() : Source.failed(stored.onMissing().apply(segment));
  }

  private Source<EventEnvelope, NotUsed> rest(NodeArchive archive) {
    Segment segment = stored.current().get();
    if (segment == null
        || nextSequenceNr > toSequenceNr
        || Math.max(nextOffset, segment.baseOffset()) >= stored.endOffset()) {
      return Source.empty();
    } else if (segment.isArchived()) {
      return archive.read(stored.persistenceId(), segment, nextSequenceNr, stored.current());
    }
    boolean mayBeEmpty =
        nextOffset == 0
            && segment.readableCount() > 0
            && segment.archived().loss().events().isEmpty();
    return mayBeEmpty ? failIfEmpty(archive) : Source.empty();
  }

  /**
   * Fails the read if the store has no events for a segment that should contain messages. The store
   * cannot detect the loss itself if nothing at all is left of the segment.
   */
  private Source<EventEnvelope, NotUsed> failIfEmpty(NodeArchive archive) {
    return read(1, Long.MAX_VALUE)
        .take(1)
        .fold(true, (isEmpty, first) -> false)
        .flatMapConcat(
            isEmpty -> {
              if (stored.isArchived()) { // the segment was archived and evicted just now
                return rest(archive);
              }
              return isEmpty ? missing(stored.current().get()) : Source.empty();
            });
  }

  /** Reads the whole local copy, and emits what is missing from it. May be run only once. */
  Source<Damage, NotUsed> damage(Segment segment) {
    var finder = new DamageFinder(segment);
    return remains(1, finder)
        .fold(finder, (same, event) -> same)
        .map(
            same -> {
              if (nextOffset == 0) {
                finder.damaged();
              }
              return finder.result();
            });
  }

  /**
   * Reads the events that still exist, continuing past gaps. A gap fails the stream, which discards
   * its buffered events, so the events just before a gap are read a second time.
   */
  private Source<EventEnvelope, NotUsed> remains(long from, DamageFinder finder) {
    return visit(from, Loss.END, finder)
        .recoverWithRetries(
            1,
            new PFBuilder<Throwable, Source<EventEnvelope, NotUsed>>()
                .match(
                    MissingEventsException.class,
                    gap ->
                        visit(Math.max(from, nextSequenceNr), gap.fromSequenceNr() - 1, finder)
                            .concatLazy(Source.lazySource(() -> remainsAfter(gap, finder))))
                .build());
  }

  private Source<EventEnvelope, NotUsed> remainsAfter(
      MissingEventsException gap, DamageFinder finder) {
    finder.damaged();
    return gap.toSequenceNr() == MissingEventsException.TO_THE_END
        ? Source.empty()
        : remains(gap.toSequenceNr() + 1, finder);
  }

  private Source<EventEnvelope, NotUsed> visit(long from, long to, DamageFinder finder) {
    return read(from, to)
        .map(
            event -> {
              finder.intact(event.sequenceNr(), event.event());
              advancePast(event);
              return event;
            });
  }
}
