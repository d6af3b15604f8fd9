package io.herald.persistence.journal;

import akka.NotUsed;
import akka.actor.ExtendedActorSystem;
import akka.japi.Pair;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.Offset;
import akka.persistence.query.ReadJournalProvider;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import akka.stream.OverflowStrategy;
import akka.stream.javadsl.Source;
import io.herald.common.concurrent.Failures;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/**
 * The read journal backed by the {@link EmbeddedStore}. Obtain it from {@code PersistenceQuery}
 * with {@link #IDENTIFIER}.
 *
 * <p>A stream buffers at most two chunks of {@code read-chunk-bytes} (or two events, if those are
 * larger), reads on the store's dispatcher, seeks directly to its first event, and sees everything
 * committed before it was materialized. It skips corrupt records, but fails with {@link
 * MissingEventsException} where a file is missing, because an operator may put the file back.
 */
public final class EmbeddedReadJournal
    implements ReadJournalProvider, CurrentEventsByPersistenceIdQuery, CurrentPersistenceIdsQuery {
  public static final String IDENTIFIER = "herald.persistence.embedded-query";

  private final EmbeddedStore store;
  private final LogRecord.Converter converter;

  public EmbeddedReadJournal(ExtendedActorSystem system) {
    this.store = EmbeddedStore.of(system);
    this.converter = new LogRecord.Converter(system);
  }

  @Override
  public Source<EventEnvelope, NotUsed> currentEventsByPersistenceId(
      String persistenceId, long fromSequenceNr, long toSequenceNr) {
    return Source.unfoldAsync(
            new Progress(fromSequenceNr, null, false),
            progress -> read(persistenceId, toSequenceNr, progress))
        .buffer(1, OverflowStrategy.backpressure()) // reads one chunk ahead
        .mapConcat(chunk -> chunk)
        .mapError(CompletionException.class, Failures::unwrap);
  }

  /** How far a stream has read. {@code reader} is null before the first chunk. */
  private record Progress(long next, LogReader reader, boolean isAtEnd) {}

  /** Reads a chunk of events, up to the last one that was committed when the stream started. */
  private CompletionStage<Optional<Pair<Progress, List<EventEnvelope>>>> read(
      String persistenceId, long toSequenceNr, Progress progress) {
    if (progress.isAtEnd()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    LogReader known = progress.reader();
    CompletableFuture<LogReader> ready =
        known != null && !known.isStale()
            ? CompletableFuture.completedFuture(known)
            : store
                .afterWrites(persistenceId)
                .thenApply(
                    log -> {
                      long end =
                          log.lacksItsEnd() ? Long.MAX_VALUE : log.view().highestSequenceNr();
                      long to = Math.min(toSequenceNr, end);
                      return new LogReader(log, progress.next(), to).failingAtMissingFiles();
                    });
    return ready.thenCompose(reader -> store.async(() -> Optional.of(chunk(reader))));
  }

  private Pair<Progress, List<EventEnvelope>> chunk(LogReader reader) throws IOException {
    List<EventEnvelope> events = new ArrayList<>();
    LogRecord.Converter.Decoder decoder = converter.decoder();
    boolean hasMore =
        reader.read(
            (header, body) ->
                events.add(
                    new EventEnvelope(
                        Offset.sequence(header.sequenceNr()),
                        reader.persistenceId(),
                        header.sequenceNr(),
                        decoder.payload(header, body),
                        header.timestamp(),
                        decoder.metadata())));
    boolean isAtEnd = !hasMore || reader.isDone();
    return Pair.create(new Progress(reader.nextSequenceNr(), reader, isAtEnd), events);
  }

  @Override
  public Source<String, NotUsed> currentPersistenceIds() {
    return Source.lazyCompletionStage(store::persistenceIds)
        .mapConcat(ids -> ids)
        .mapMaterializedValue(value -> NotUsed.getInstance());
  }

  /** Like {@link #currentPersistenceIds}, but only those on this node's disk. */
  public Source<String, NotUsed> localPersistenceIds() {
    return Source.lazyCompletionStage(store::localIds)
        .mapConcat(ids -> ids)
        .mapMaterializedValue(value -> NotUsed.getInstance());
  }

  @Override
  public akka.persistence.query.javadsl.ReadJournal javadslReadJournal() {
    return this;
  }

  /** Unused: Herald has no Scala code. */
  @Override
  public akka.persistence.query.scaladsl.ReadJournal scaladslReadJournal() {
    return new akka.persistence.query.scaladsl.ReadJournal() {};
  }
}
