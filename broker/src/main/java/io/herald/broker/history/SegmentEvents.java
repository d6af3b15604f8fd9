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
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.util.stream.IntStream;
import scala.PartialFunction;

/**
 * One pass over a segment. It reads the local copy as far as that is intact, and the rest from the
 * archive. Readers skip the messages that a pass leaves out, so it leaves out only corrupt records
 * and what an operator has declared lost. If files are missing and the archive has no copy, the
 * pass fails.
 *
 * <p>The manifest records that a segment is archived or deleted before its local copy is purged. It
 * is therefore enough to consult the manifest after the local copy has ended.
 */
final class SegmentEvents {
  private final ReadReply.Stored stored;
  private final CurrentEventsByPersistenceIdQuery journal;
  private volatile long nextSequenceNr;
  private volatile long nextOffset;

  SegmentEvents(ReadReply.Stored stored, CurrentEventsByPersistenceIdQuery journal) {
    this.stored = stored;
    this.journal = journal;
    this.nextSequenceNr = stored.fromSequenceNr();
  }

  /** The events, for a single run. */
  Source<EventEnvelope, NotUsed> events(NodeArchive archive) {
    Source<EventEnvelope, NotUsed> first = stored.isEvicted() ? Source.empty() : local();
    return first
        .takeWhile(this::accept)
        .recoverWithRetries(1, onLocalFailure())
        .concatLazy(Source.lazySource(() -> rest(archive)));
  }

  private Source<EventEnvelope, NotUsed> local() {
    Segment segment = stored.current().get();
    if (segment == null || segment.isArchived() || segment.archived().loss().events().isEmpty()) {
      return read(stored.fromSequenceNr(), Long.MAX_VALUE);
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
    return segment == null ? Source.empty() : Source.failed(stored.files().missing(segment));
  }

  private Source<EventEnvelope, NotUsed> rest(NodeArchive archive) {
    Segment segment = stored.current().get();
    if (segment == null || Math.max(nextOffset, segment.baseOffset()) >= stored.endOffset()) {
      return Source.empty();
    } else if (segment.isArchived()) {
      return archive.read(stored.persistenceId(), segment, nextSequenceNr, stored.current());
    }
    boolean isSkipped =
        !endsEarly(segment)
            || segment.archived().loss().includesEnd()
            || stored.files().mayHaveLostItsEnd(segment);
    return isSkipped ? Source.empty() : missing(segment);
  }

  /** A compacted segment has gaps in its offsets, so only its index tells what it must have. */
  private boolean endsEarly(Segment segment) {
    OffsetIndex index = segment.index();
    return segment.isCompacted()
        ? index.size() > 0 && nextSequenceNr <= index.sequenceNr(index.size() - 1)
        : nextOffset < stored.endOffset();
  }

  /** Reads the whole local copy, and emits what is missing from it. For a single run. */
  Source<Damage, NotUsed> damage(Segment segment) {
    var finder = new DamageFinder(segment);
    return remains(1, finder)
        .fold(finder, (same, event) -> same)
        .map(
            same -> {
              if (endsEarly(segment)) {
                finder.damaged();
              }
              return finder.result();
            });
  }

  /** A failure overtakes buffered events, so the events before a gap are read a second time. */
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
    return remains(gap.toSequenceNr() + 1, finder);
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
