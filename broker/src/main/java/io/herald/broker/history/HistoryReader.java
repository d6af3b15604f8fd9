package io.herald.broker.history;

import akka.persistence.query.EventEnvelope;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.stream.ActorAttributes;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.SinkQueueWithCancel;
import akka.stream.javadsl.Source;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import scala.Option;
import scala.concurrent.ExecutionContext;
import scala.concurrent.Future;
import scala.jdk.javaapi.OptionConverters;

/**
 * Reads a segment from the store as a stream with backpressure, for a channel with a backlog. Only
 * a few batches are in memory at a time.
 */
public record HistoryReader(CurrentEventsByPersistenceIdQuery journal, Materializer materializer) {
  private static final int GROUP_BYTES = 256 * 1024;
  private static final String SCAN_DISPATCHER = "herald.scan-dispatcher";

  /**
   * An open stream; {@code pull} returns the next batches, or empty at the segment's current end.
   */
  public record Reading(SinkQueueWithCancel<List<MessageBatch>> queue) {
    public CompletionStage<Optional<List<MessageBatch>>> pull() {
      return plain(SinkQueueWithCancel.asScala(queue).pull());
    }

    public void cancel() {
      queue.cancel();
    }
  }

  /**
   * Reads batches from the one that contains {@code offset}; small ones are grouped.
   *
   * @param stored their location; batches after its end are not read
   */
  public Reading read(ReadReply.Stored stored, long offset) {
    return new Reading(
        batches(stored)
            .dropWhile(batch -> batch.endOffset() <= offset)
            .batchWeighted(
                GROUP_BYTES,
                batch -> (long) batch.sizeBytes(),
                batch -> (List<MessageBatch>) new ArrayList<>(List.of(batch)),
                (group, batch) -> {
                  group.add(batch);
                  return group;
                })
            .runWith(Sink.queue(1), materializer));
  }

  /** The batch that contains {@code offset}, or else the next one; empty if there is none. */
  public CompletionStage<Optional<MessageBatch>> readOne(ReadReply.Stored stored, long offset) {
    return readFirst(stored, batch -> batch.endOffset() > offset);
  }

  /** The first batch that satisfies the condition, or empty; reads all batches before it. */
  public CompletionStage<Optional<MessageBatch>> readFirst(
      ReadReply.Stored stored, Predicate<MessageBatch> wanted) {
    return plain(
        batches(stored)
            .filter(wanted::test)
            .asScala()
            .runWith(akka.stream.scaladsl.Sink.headOption(), materializer));
  }

  /**
   * Passes batches to a visitor one by one, on a separate thread, until it returns false.
   *
   * @return whether it returned true to the end
   */
  public CompletionStage<Boolean> scan(ReadReply.Stored stored, Predicate<MessageBatch> visitor) {
    return plain(
            batches(stored)
                .map(visitor::test)
                .takeWhile(wantsMore -> wantsMore, true)
                .fold(true, (before, wantsMore) -> wantsMore)
                .addAttributes(ActorAttributes.dispatcher(SCAN_DISPATCHER))
                .asScala()
                .runWith(akka.stream.scaladsl.Sink.headOption(), materializer))
        .thenApply(wantsMore -> wantsMore.orElse(true));
  }

  /**
   * Converts a Scala future without Java's common pool. On a machine with two cores, that pool
   * would start a thread for each step.
   */
  private static <T> CompletionStage<Optional<T>> plain(Future<Option<T>> future) {
    CompletableFuture<Optional<T>> plain = new CompletableFuture<>();
    future.onComplete(
        result ->
            result.isSuccess()
                ? plain.complete(OptionConverters.toJava(result.get()))
                : plain.completeExceptionally(result.failed().get()),
        ExecutionContext.parasitic$.MODULE$);
    return plain;
  }

  /**
   * Stops at the end of the segment as the partition knows it. A former owner may have written
   * further messages, which were never acknowledged.
   */
  private Source<MessageBatch, akka.NotUsed> batches(ReadReply.Stored stored) {
    return journal
        .currentEventsByPersistenceId(
            stored.persistenceId(), stored.fromSequenceNr(), Long.MAX_VALUE)
        .map(HistoryReader::batch)
        .takeWhile(batch -> batch.baseOffset() < stored.endOffset());
  }

  private static MessageBatch batch(EventEnvelope envelope) {
    return ((MessagesAppended) envelope.event()).batch();
  }
}
