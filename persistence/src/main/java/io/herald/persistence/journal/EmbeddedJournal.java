package io.herald.persistence.journal;

import akka.Done;
import akka.actor.ExtendedActorSystem;
import akka.dispatch.Futures;
import akka.persistence.AtomicWrite;
import akka.persistence.PersistentRepr;
import akka.persistence.journal.japi.AsyncWriteJournal;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.config.Durability;
import io.herald.persistence.serialization.LazilyStored;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import scala.Option;
import scala.concurrent.Future;
import scala.concurrent.Promise;

/**
 * The Akka Persistence journal backed by the {@link EmbeddedStore}. It acknowledges events
 * according to {@code herald.embedded-store.durability}, except that {@link LazilyStored} events
 * always use {@link Durability#PROCESS}.
 *
 * <p>Serialization and page cache writes run on the actor's dispatcher; everything else runs on the
 * store's dispatcher.
 */
public final class EmbeddedJournal extends AsyncWriteJournal {
  private final EmbeddedStore store;
  private final LogRecord.Converter converter;

  /** The latest write of each persistence ID, while it is in flight. */
  private final Map<String, CompletableFuture<Done>> writing = new ConcurrentHashMap<>();

  public EmbeddedJournal() {
    var system = (ExtendedActorSystem) context().system();
    this.store = EmbeddedStore.of(system);
    this.converter = new LogRecord.Converter(system);
  }

  @Override
  public Future<Iterable<Optional<Exception>>> doAsyncWriteMessages(
      Iterable<AtomicWrite> messages) {
    long now = NodeClock.millis();
    var rejections = new ArrayList<Optional<Exception>>();
    Map<String, List<List<LogRecord>>> writes = new LinkedHashMap<>(2);
    boolean anyRejected = false;
    Durability durability = Durability.PROCESS;
    for (AtomicWrite message : messages) {
      if (!isLazilyStored(message)) {
        durability = store.durability();
      }
      try {
        List<LogRecord> records = converter.records(message, now);
        writes.computeIfAbsent(message.persistenceId(), id -> new ArrayList<>(1)).add(records);
        rejections.add(Optional.empty());
      } catch (Exception e) {
        rejections.add(Optional.of(e));
        anyRejected = true;
      }
    }
    CompletableFuture<Done> written = CompletableFuture.completedFuture(Done.getInstance());
    for (Map.Entry<String, List<List<LogRecord>>> entry : writes.entrySet()) {
      var batch = new LogRecord.Batch(entry.getKey(), entry.getValue());
      CompletableFuture<Done> one = store.write(batch, durability);
      track(entry.getKey(), one);
      written = writes.size() == 1 ? one : written.thenCombine(one, (done, too) -> done);
    }
    // Akka treats an empty result as "nothing rejected".
    return answer(written, anyRejected ? rejections : List.of());
  }

  private void track(String persistenceId, CompletableFuture<Done> write) {
    if (!write.isDone()) {
      writing.put(persistenceId, write);
      var unused = write.whenComplete((done, failure) -> writing.remove(persistenceId, write));
    }
  }

  private static boolean isLazilyStored(AtomicWrite write) {
    return write.payload().forall(event -> event.payload() instanceof LazilyStored);
  }

  @Override
  public Future<Void> doAsyncDeleteMessagesTo(String persistenceId, long toSequenceNr) {
    return answer(store.deleteTo(persistenceId, toSequenceNr), null);
  }

  /**
   * Reads the highest sequence number, as the first step of an actor's recovery. First waits for
   * any write that the actor's previous instance still has in flight, because a write is invisible
   * locally until it is replicated. That write might seal a segment, and the new instance must not
   * append to a sealed segment.
   */
  @Override
  public Future<Long> doAsyncReadHighestSequenceNr(String persistenceId, long fromSequenceNr) {
    return scala(
        writing
            .getOrDefault(persistenceId, CompletableFuture.completedFuture(Done.getInstance()))
            .exceptionally(failure -> Done.getInstance())
            .thenCompose(written -> store.highestSequenceNr(persistenceId)));
  }

  @Override
  public Future<Void> doAsyncReplayMessages(
      String persistenceId,
      long fromSequenceNr,
      long toSequenceNr,
      long max,
      Consumer<PersistentRepr> replayCallback) {
    CompletableFuture<Done> replayed =
        store
            .afterWrites(persistenceId)
            .thenCompose(
                log ->
                    max <= 0
                        ? CompletableFuture.completedFuture(Done.getInstance())
                        : replay(
                            new LogReader(log, fromSequenceNr, toSequenceNr),
                            new ReplaySink(persistenceId, max, replayCallback)));
    return answer(replayed, null);
  }

  /** Reads one chunk at a time, so that a long replay does not block the store's threads. */
  private CompletableFuture<Done> replay(LogReader reader, ReplaySink sink) {
    return store
        .async(() -> reader.read(sink))
        .thenCompose(
            hasMore ->
                hasMore
                    ? replay(reader, sink)
                    : CompletableFuture.completedFuture(Done.getInstance()));
  }

  private final class ReplaySink implements LogReader.Sink {
    private final String persistenceId;
    private final Consumer<PersistentRepr> target;
    private final LogRecord.Converter.Decoder decoder = converter.decoder();
    private long left;

    ReplaySink(String persistenceId, long max, Consumer<PersistentRepr> target) {
      this.persistenceId = persistenceId;
      this.left = max;
      this.target = target;
    }

    @Override
    public boolean accept(LogRecord.Header header, java.nio.ByteBuffer body) {
      Object payload = decoder.payload(header, body);
      PersistentRepr event =
          PersistentRepr.apply(
                  payload,
                  header.sequenceNr(),
                  persistenceId,
                  decoder.adapterManifest(),
                  false,
                  null,
                  decoder.writer())
              .withTimestamp(header.timestamp());
      Option<Object> metadata = decoder.metadata();
      target.accept(metadata.isEmpty() ? event : event.withMetadata(metadata.get()));
      left--;
      return left > 0;
    }
  }

  private static <T> Future<T> answer(CompletableFuture<Done> work, T result) {
    if (work.isDone() && !work.isCompletedExceptionally()) {
      return Futures.successful(result);
    }
    return scala(work.thenApply(done -> result));
  }

  /** Converts to a Scala future. Unwraps failures, because Akka expects the original cause. */
  static <T> Future<T> scala(CompletableFuture<T> work) {
    Promise<T> promise = Futures.promise();
    var unused =
        work.whenComplete(
            (value, error) -> {
              if (error == null) {
                promise.success(value);
              } else {
                promise.failure(Failures.unwrap(error));
              }
            });
    return promise.future();
  }
}
