package io.herald.broker.history;

import akka.NotUsed;
import akka.japi.pf.PFBuilder;
import akka.persistence.query.EventEnvelope;
import akka.stream.javadsl.Source;
import io.herald.broker.archive.NodeArchive;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.util.function.Supplier;
import scala.PartialFunction;

/**
 * One pass over a segment that may be archived, now or while it is read. It reads the local copy as
 * far as that is intact, and the rest from the archive. Readers take a segment that ends early for
 * lost messages, so an eviction must not look like that.
 *
 * <p>A segment is recorded as archived before its local copy is purged. It is therefore enough to
 * consult the manifest after the local copy has ended.
 */
final class SegmentEvents {
  private final ReadReply.Stored stored;
  private final NodeArchive archive;
  private volatile long nextSequenceNr;
  private volatile long nextOffset;

  private SegmentEvents(ReadReply.Stored stored, NodeArchive archive) {
    this.stored = stored;
    this.archive = archive;
    this.nextSequenceNr = stored.fromSequenceNr();
  }

  /** The events, for a single run. */
  static Source<EventEnvelope, NotUsed> of(
      ReadReply.Stored stored,
      Supplier<Source<EventEnvelope, NotUsed>> local,
      NodeArchive archive) {
    if (!archive.isConfigured() && !stored.isArchived()) {
      return local.get();
    }
    SegmentEvents pass = new SegmentEvents(stored, archive);
    Source<EventEnvelope, NotUsed> first = stored.isEvicted() ? Source.empty() : local.get();
    return first
        .takeWhile(pass::accept)
        .recoverWithRetries(1, pass.endIfArchived())
        .concatLazy(Source.lazySource(pass::rest));
  }

  private boolean accept(EventEnvelope event) {
    if (event.sequenceNr() > nextSequenceNr && stored.isArchived()) {
      return false; // the archive has the events that are missing here
    }
    nextSequenceNr = event.sequenceNr() + 1;
    nextOffset = ((MessagesAppended) event.event()).batch().endOffset();
    return true;
  }

  private PartialFunction<Throwable, Source<EventEnvelope, NotUsed>> endIfArchived() {
    return new PFBuilder<Throwable, Source<EventEnvelope, NotUsed>>()
        .match(Exception.class, failure -> stored.isArchived(), failure -> Source.empty())
        .build();
  }

  private Source<EventEnvelope, NotUsed> rest() {
    Segment segment = stored.current().get();
    return segment == null || !segment.isArchived() || nextOffset >= stored.endOffset()
        ? Source.empty()
        : archive.read(stored.persistenceId(), segment, nextSequenceNr, stored.current());
  }
}
