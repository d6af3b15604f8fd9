package io.herald.broker.history;

import akka.persistence.query.EventEnvelope;
import akka.persistence.query.javadsl.CurrentEventsByPersistenceIdQuery;
import akka.stream.ActorAttributes;
import akka.stream.Attributes;
import akka.stream.Materializer;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.SinkQueueWithCancel;
import akka.stream.javadsl.Source;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.ReadMemory.Permit;
import io.herald.broker.loop.FairScheduler;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import scala.Option;
import scala.concurrent.ExecutionContext;
import scala.concurrent.Future;
import scala.jdk.javaapi.OptionConverters;

/**
 * Reads a segment from the store as a stream with backpressure. Only a few batches of a stream are
 * in memory at a time, and {@link ReadMemory} limits the number of streams. If the segment is in an
 * archive that is unavailable, or its files are missing, a read fails with an {@link
 * ArchiveException}.
 */
public final class HistoryReader {
  private static final int GROUP_BYTES = 256 * 1024;
  private static final int GROUP_BYTES_MAX = 1024 * 1024;
  private static final String SCAN_DISPATCHER = "herald.scan-dispatcher";

  /**
   * Works around a bug in Akka 2.8 that leaks a stream's actor and its last batch. An optimization
   * in Akka overlooks a stream stage that completes right after another stage. Fuzzing mode is the
   * only public way to disable that optimization. The mode also randomizes the order of stream
   * signals, which is harmless.
   */
  private static final Attributes ENDS_RELIABLY = ActorAttributes.fuzzingMode(true);

  private final CurrentEventsByPersistenceIdQuery journal;
  private final NodeArchive archive;
  private final Materializer materializer;
  private final ReadMemory memory;

  public HistoryReader(
      CurrentEventsByPersistenceIdQuery journal,
      NodeArchive archive,
      Materializer materializer,
      TopicName topic) {
    this(journal, archive, materializer, ReadMemory.OF_THIS_PROCESS.get().of(topic));
  }

  HistoryReader(
      CurrentEventsByPersistenceIdQuery journal,
      NodeArchive archive,
      Materializer materializer,
      ReadMemory memory) {
    this.archive = archive;
    this.journal = journal;
    this.materializer = materializer;
    this.memory = memory;
  }

  /**
   * A position in a segment. Between two pulls, its stream may be closed to free memory for other
   * readers; the next pull opens another one. Thread-safe.
   */
  public final class Reading {
    private final long offset;
    private final long groupBytes;
    private final Runnable closer = this::closeIfIdle;
    private ReadReply.Stored rest;
    private Stream stream; // null while none is open
    private boolean isPulling;
    private boolean isCancelled;

    private Reading(ReadReply.Stored stored, long offset, long groupBytes) {
      this.groupBytes = groupBytes;
      this.rest = stored;
      this.offset = offset;
    }

    /** The next batches, or empty at the end of the segment. Only one pull may be outstanding. */
    public CompletionStage<Optional<List<MessageBatch>>> pull() {
      Stream open;
      ReadReply.Stored location;
      synchronized (this) {
        isPulling = true;
        open = stream;
        location = rest;
      }
      memory.notIdle(closer);
      CompletionStage<Optional<List<EventEnvelope>>> pulled =
          open == null
              ? unlessRejected(location, () -> memory.reserve(location)).thenCompose(this::open)
              : open.pull();
      // Release the read's memory only when the scheduler next runs this topic's work. Otherwise,
      // results would pile up in mailboxes without being counted against the memory budget.
      return pulled
          .whenCompleteAsync(
              (group, failure) -> pulled(failure == null ? group : Optional.empty()),
              FairScheduler.ownersExecutor())
          .thenApply(group -> group.map(all -> all.stream().map(HistoryReader::batch).toList()));
    }

    private CompletionStage<Optional<List<EventEnvelope>>> open(Permit permit) {
      Stream opened = null;
      try {
        synchronized (this) {
          opened = isCancelled ? null : new Stream(groups(rest, offset, groupBytes), permit);
          stream = opened;
        }
      } finally {
        if (opened == null) {
          permit.close();
        }
      }
      return opened == null ? CompletableFuture.completedStage(Optional.empty()) : opened.pull();
    }

    private void pulled(Optional<List<EventEnvelope>> group) {
      boolean isOver;
      synchronized (this) {
        isPulling = false;
        isOver = isCancelled || group.isEmpty();
        if (!isOver) {
          long next = group.get().get(group.get().size() - 1).sequenceNr() + 1;
          rest = rest.from(next);
        }
      }
      if (isOver) {
        closeIfIdle();
      } else {
        memory.idle(closer);
      }
    }

    /** Stops reading; a pull in progress still completes. */
    public void cancel() {
      synchronized (this) {
        isCancelled = true;
      }
      memory.notIdle(closer);
      closeIfIdle();
    }

    private void closeIfIdle() {
      Stream closed;
      synchronized (this) {
        if (isPulling || stream == null) {
          return;
        }
        closed = stream;
        stream = null;
      }
      closed.queue().cancel();
      closed.permit().close();
    }
  }

  private record Stream(SinkQueueWithCancel<List<EventEnvelope>> queue, Permit permit) {
    CompletionStage<Optional<List<EventEnvelope>>> pull() {
      return plain(SinkQueueWithCancel.asScala(queue).pull());
    }
  }

  /** Reads groups of batches, starting with the batch that contains {@code offset}. */
  public Reading read(ReadReply.Stored stored, long offset) {
    return read(stored, offset, GROUP_BYTES);
  }

  /** Reads with a preferred heap size per group. Larger groups need fewer thread handoffs. */
  public Reading read(ReadReply.Stored stored, long offset, long groupBytes) {
    return new Reading(
        stored, offset, Math.max(GROUP_BYTES, Math.min(GROUP_BYTES_MAX, groupBytes)));
  }

  private SinkQueueWithCancel<List<EventEnvelope>> groups(
      ReadReply.Stored stored, long offset, long groupBytes) {
    return events(stored)
        .dropWhile(event -> batch(event).endOffset() <= offset)
        .batchWeighted(
            groupBytes,
            event -> batch(event).heapBytes(),
            event -> (List<EventEnvelope>) new ArrayList<>(List.of(event)),
            (group, event) -> {
              group.add(event);
              return group;
            })
        .toMat( // without the inputBuffer attribute, the queue would buffer 16 groups
            Sink.<List<EventEnvelope>>queue(1).addAttributes(Attributes.inputBuffer(1, 1)),
            Keep.right())
        .addAttributes(ENDS_RELIABLY)
        .run(materializer);
  }

  /** The batch that contains {@code offset}, or else the next one; empty if there is none. */
  public CompletionStage<Optional<MessageBatch>> readOne(ReadReply.Stored stored, long offset) {
    return readFirst(stored, batch -> batch.endOffset() > offset);
  }

  /**
   * Like {@link #readOne}, but with the following batches that start below {@code endOffset}, up to
   * about 1 MiB.
   */
  public CompletionStage<List<MessageBatch>> readSome(
      ReadReply.Stored stored, long offset, long endOffset) {
    AtomicLong bytes = new AtomicLong();
    Source<List<MessageBatch>, akka.NotUsed> some =
        batches(stored.below(endOffset))
            .filter(batch -> batch.endOffset() > offset)
            .takeWhile(
                batch ->
                    batch.endOffset() < endOffset
                        && bytes.addAndGet(batch.heapBytes()) < GROUP_BYTES_MAX,
                true)
            .grouped(Integer.MAX_VALUE);
    return first(stored, some)
        .thenCompose(
            found ->
                found.isPresent()
                    ? CompletableFuture.completedStage(found.get())
                    : readOne(stored, offset).thenApply(next -> next.stream().toList()));
  }

  /** The first batch that satisfies the condition, or empty; reads all batches before it. */
  public CompletionStage<Optional<MessageBatch>> readFirst(
      ReadReply.Stored stored, Predicate<MessageBatch> wanted) {
    return first(stored, batches(stored).filter(wanted::test));
  }

  /**
   * Visits batches on a separate thread until the visitor returns false. Completes with the
   * visitor's last result.
   */
  public CompletionStage<Boolean> scan(ReadReply.Stored stored, Predicate<MessageBatch> visitor) {
    return visit(stored, batches(stored), visitor);
  }

  private <T> CompletionStage<Boolean> visit(
      ReadReply.Stored stored, Source<T, akka.NotUsed> source, Predicate<T> visitor) {
    return first(
            stored,
            source
                .map(visitor::test)
                .takeWhile(wantsMore -> wantsMore, true)
                .fold(true, (before, wantsMore) -> wantsMore)
                .addAttributes(ActorAttributes.dispatcher(SCAN_DISPATCHER)))
        .thenApply(wantsMore -> wantsMore.orElse(true));
  }

  /**
   * Like {@link #scan}, but waits if many API requests are already reading, so that they do not
   * starve the channels' reads.
   */
  CompletionStage<Boolean> scanForClient(ReadReply.Stored stored, Predicate<MessageBatch> visitor) {
    return forClient(stored, memory.runForClient(() -> scan(stored, visitor)));
  }

  /**
   * Like {@link #scanForClient}, with sequence numbers, and with batches that have only markers.
   */
  CompletionStage<Boolean> scanEvents(
      ReadReply.Stored stored, BiPredicate<Long, MessageBatch> visitor) {
    Source<EventEnvelope, akka.NotUsed> all =
        new SegmentEvents(stored, journal)
            .events(archive)
            .takeWhile(event -> batch(event).endOffset() <= stored.endOffset());
    return forClient(
        stored,
        memory.runForClient(
            () -> visit(stored, all, event -> visitor.test(event.sequenceNr(), batch(event)))));
  }

  /**
   * Finds the missing events of a segment that is not archived.
   *
   * @param isSuspect true to read the whole segment. If false, only the first and last batches are
   *     read, unless that check finds damage
   */
  public CompletionStage<Damage> findDamage(
      ReadReply.Locator locator, Segment segment, boolean isSuspect) {
    ReadReply.Stored whole = locator.locate(segment, 1);
    Supplier<CompletionStage<Damage>> readAll =
        () ->
            memory
                .runForClient(() -> first(whole, new SegmentEvents(whole, journal).damage(segment)))
                .thenApply(Optional::orElseThrow);
    if (isSuspect) {
      return readAll.get();
    }
    long lastIndexed = segment.index().floorSequenceNr(segment.endOffset() - 1);
    return scanForClient(whole, batch -> false)
        .thenCompose(any -> scanForClient(locator.locate(segment, lastIndexed), batch -> true))
        .thenApply(any -> new Damage(Loss.NONE, segment.messageCount()))
        .exceptionallyCompose(
            failure ->
                NodeArchive.causeOf(failure).isPresent()
                    ? readAll.get()
                    : CompletableFuture.failedStage(failure));
  }

  /** Limits how long a client's read waits for an archive that hangs. */
  public <T> CompletionStage<T> forClient(ReadReply.Stored stored, CompletionStage<T> read) {
    return stored.isEvicted() ? archive.unlessHanging(read) : read;
  }

  private <T> CompletionStage<Optional<T>> first(
      ReadReply.Stored stored, Source<T, akka.NotUsed> source) {
    var head = akka.stream.scaladsl.Sink.<T>headOption();
    var graph = source.toMat(head, Keep.right()).addAttributes(ENDS_RELIABLY);
    return unlessRejected(stored, () -> memory.run(stored, () -> plain(graph.run(materializer))));
  }

  private <T> CompletionStage<T> unlessRejected(
      ReadReply.Stored stored, Supplier<CompletionStage<T>> read) {
    ArchiveException rejection = archive.readRejection();
    return rejection != null && stored.isEvicted()
        ? CompletableFuture.failedStage(rejection)
        : read.get();
  }

  private Source<MessageBatch, akka.NotUsed> batches(ReadReply.Stored stored) {
    return events(stored).map(HistoryReader::batch);
  }

  /**
   * Converts a Scala future without using the common ForkJoinPool. On a machine with two cores,
   * that pool would start a thread for each step.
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
   * Streams the events up to the end of the segment as recorded by the partition. A former leader
   * may have written further messages, which were never acknowledged.
   */
  private Source<EventEnvelope, akka.NotUsed> events(ReadReply.Stored stored) {
    return new SegmentEvents(stored, journal)
        .events(archive)
        .takeWhile(event -> batch(event).baseOffset() < stored.endOffset())
        .filter(event -> batch(event).count() > 0); // the others have only markers
  }

  private static MessageBatch batch(EventEnvelope envelope) {
    return ((MessagesAppended) envelope.event()).batch();
  }
}
