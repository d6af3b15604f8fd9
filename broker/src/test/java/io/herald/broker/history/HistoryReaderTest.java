package io.herald.broker.history;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.NotUsed;
import akka.actor.ActorSystem;
import akka.japi.Pair;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.Offset;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.stream.snapshot.MaterializerState;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.stats.ArchiveStats;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.testkit.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import scala.jdk.javaapi.FutureConverters;

/** Many readers share the memory for two streams. */
class HistoryReaderTest {
  private static final int EVENTS = 40;
  private static final byte[] FRAMES = new byte[100 << 10];
  private static final NodeArchive NO_ARCHIVE = NodeArchive.none(new ArchiveStats());
  private static final ReadReply.Stored SEGMENT =
      new ReadReply.Stored("segment", 1, EVENTS, 1, OffsetIndex.EMPTY, () -> null, null);
  private static final ActorSystem SYSTEM =
      ActorSystem.create("history", ConfigFactory.defaultReference());

  private final HeapBudget budget = new HeapBudget("reads", 2 * ReadMemory.STREAM_BYTES);
  private final HistoryReader reader =
      new HistoryReader(
          HistoryReaderTest::events,
          NO_ARCHIVE,
          Materializer.matFromSystem(SYSTEM),
          new ReadMemory(budget));

  private static Source<EventEnvelope, NotUsed> events(String id, long from, long to) {
    if (!id.equals(SEGMENT.persistenceId())) {
      return Source.failed(new IllegalStateException("unreadable"));
    }
    return Source.range((int) from, (int) Math.min(to, EVENTS))
        .map(
            n -> {
              var batch = new MessageBatch(n - 1L, 1, FRAMES, 0, FRAMES.length, Deferrals.NONE);
              return new EventEnvelope(Offset.sequence(n), id, n, new MessagesAppended(batch), 0);
            });
  }

  private static <T> T result(CompletionStage<T> stage) throws Exception {
    return stage.toCompletableFuture().get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  @AfterEach
  void allMemoryIsReleased() {
    Await.until("the budget is empty", () -> budget.bytes() == 0);
  }

  @AfterAll
  static void stop() {
    var unused = SYSTEM.terminate();
  }

  private static CompletionStage<List<Long>> rest(HistoryReader.Reading reading, List<Long> read) {
    return reading
        .pull()
        .thenCompose(
            group -> {
              group.orElse(List.of()).forEach(batch -> read.add(batch.baseOffset()));
              return group.isEmpty()
                  ? CompletableFuture.completedFuture(read)
                  : rest(reading, read);
            });
  }

  @Test
  void eachReadsEverythingOnceAndInOrder() throws Exception {
    List<CompletionStage<List<Long>>> all =
        IntStream.range(0, 20)
            .mapToObj(from -> rest(reader.read(SEGMENT, from), new ArrayList<>()))
            .toList();
    for (int from = 0; from < all.size(); from++) {
      assertThat(budget.fits(0)).isTrue();
      assertThat(result(all.get(from))).isEqualTo(LongStream.range(from, EVENTS).boxed().toList());
    }
  }

  @Test
  void stalledReadersDoNotBlockOthersAndResumeWhereTheyWere() throws Exception {
    List<HistoryReader.Reading> stalled = new ArrayList<>();
    List<Long> ofFirst = new ArrayList<>();
    for (int n = 0; n < 10; n++) {
      stalled.add(reader.read(SEGMENT, 0));
      List<MessageBatch> group = result(stalled.get(n).pull()).orElseThrow();
      if (n == 0) {
        group.forEach(batch -> ofFirst.add(batch.baseOffset()));
      }
    }
    assertThat(result(reader.readOne(SEGMENT, 7)).map(MessageBatch::baseOffset))
        .isEqualTo(Optional.of(7L));
    assertThat(result(rest(stalled.get(0), ofFirst)))
        .isEqualTo(LongStream.range(0, EVENTS).boxed().toList());
    stalled.forEach(HistoryReader.Reading::cancel);
  }

  @Test
  void clientScansLeaveAStreamForChannels() throws Exception {
    CompletableFuture<NotUsed> disk = new CompletableFuture<>();
    HistoryReader slow =
        new HistoryReader(
            (id, from, to) ->
                id.equals("slow")
                    ? Source.completionStage(disk).flatMapConcat(go -> events("segment", from, to))
                    : events(id, from, to),
            NO_ARCHIVE,
            Materializer.matFromSystem(SYSTEM),
            new ReadMemory(budget));
    ReadReply.Stored searched =
        new ReadReply.Stored("slow", 1, EVENTS, 1, OffsetIndex.EMPTY, () -> null, null);
    List<CompletionStage<Boolean>> scans =
        IntStream.range(0, 10).mapToObj(n -> slow.scanForClient(searched, batch -> true)).toList();
    assertThat(result(rest(slow.read(SEGMENT, 0), new ArrayList<>()))).hasSize(EVENTS);
    disk.complete(NotUsed.getInstance());
    for (CompletionStage<Boolean> scan : scans) {
      assertThat(result(scan)).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1 << 20, 2 * ReadMemory.STREAM_BYTES})
  void readsFromTheArchiveLeaveMemoryForLocalReads(long bytes) throws Exception {
    ReadMemory memory = new ReadMemory(new HeapBudget("reads", bytes));
    ReadMemory.Permit hanging = result(memory.reserve(evicted()));
    CompletionStage<ReadMemory.Permit> waiting = memory.reserve(evicted());
    assertThat(waiting).isNotDone();
    result(memory.reserve(SEGMENT)).close();
    hanging.close();
    result(waiting).close();
  }

  @Test
  void aReadFromTheArchiveIsNotOvertakenByLaterLocalReads() throws Exception {
    ReadMemory memory = new ReadMemory(budget);
    ReadMemory.Permit first = result(memory.reserve(SEGMENT));
    ReadMemory.Permit second = result(memory.reserve(SEGMENT));
    CompletionStage<ReadMemory.Permit> archived = memory.reserve(evicted());
    CompletionStage<ReadMemory.Permit> later = memory.reserve(SEGMENT);
    first.close();
    ReadMemory.Permit admitted = result(archived);
    assertThat(later).isNotDone();
    admitted.close();
    second.close();
    result(later).close();
  }

  private static ReadReply.Stored evicted() {
    ArchivedCopy copy = new ArchivedCopy(1, 1, 1, true, 1);
    Segment segment =
        new Segment(1, 0, EVENTS, 1, SegmentTimes.NONE, OffsetIndex.EMPTY, 0, 0, copy);
    return new ReadReply.Stored("evicted", 1, EVENTS, 1, OffsetIndex.EMPTY, () -> segment, null);
  }

  @Test
  void aSegmentWithAHugeEventIsReadByOneStreamAtATime() throws Exception {
    OffsetIndex index = OffsetIndex.EMPTY.with(0, 1).with(10, 2).with(1_000_010, 3);
    Segment segment = new Segment(0, 0, 1_000_020, 35_000_000, SegmentTimes.NONE, index);
    ReadMemory memory = new ReadMemory(budget);
    ReadMemory.Permit first =
        result(
            memory.reserve(
                new ReadReply.Stored(
                    "segment",
                    1,
                    segment.endOffset(),
                    segment.eventMessagesMax(),
                    OffsetIndex.EMPTY,
                    () -> segment,
                    null)));
    CompletionStage<ReadMemory.Permit> second = memory.reserve(SEGMENT);
    assertThat(second).isNotDone();
    first.close();
    result(second).close();
  }

  /** The journal's stream completes while the reader is cancelling it. */
  @Test
  void aReadOfTheLastBatchDoesNotLeakAStream() throws Exception {
    Materializer own = Materializer.createMaterializer(SYSTEM);
    EventEnvelope only = result(events("segment", 1, 1).runWith(Sink.head(), SYSTEM));
    CompletableFuture<Optional<Pair<Boolean, List<EventEnvelope>>>> chunk =
        new CompletableFuture<>();
    HistoryReader ofOneChunk =
        new HistoryReader(
            (id, from, to) ->
                Source.unfoldAsync(
                        false,
                        (Boolean isAtEnd) ->
                            isAtEnd
                                ? CompletableFuture.completedFuture(
                                    Optional.<Pair<Boolean, List<EventEnvelope>>>empty())
                                : chunk)
                    .mapConcat(events -> events),
            NO_ARCHIVE,
            own,
            new ReadMemory(budget));
    var read = ofOneChunk.readOne(SEGMENT, 0);
    Await.until("the stream waits for the disk", () -> chunk.getNumberOfDependents() > 0);
    chunk.complete(Optional.of(Pair.create(true, List.of(only))));
    assertThat(result(read)).isPresent();
    Await.until(
        "the stream has ended",
        () -> {
          var streams = FutureConverters.asJava(MaterializerState.streamSnapshots(own));
          return result(streams.handle((all, justEnded) -> all != null && all.isEmpty()));
        });
  }

  @Test
  void readsThatFailOrAreCancelledReleaseTheirMemory() {
    ReadReply.Stored damaged =
        new ReadReply.Stored("damaged", 1, EVENTS, 1, OffsetIndex.EMPTY, () -> null, null);
    for (int n = 0; n < 10; n++) {
      assertThatThrownBy(() -> result(reader.readOne(damaged, 0))).hasMessageContaining("unread");
      assertThatThrownBy(() -> result(reader.read(damaged, 0).pull()))
          .hasMessageContaining("unread");
      HistoryReader.Reading cancelled = reader.read(SEGMENT, 0);
      var unused = cancelled.pull();
      cancelled.cancel();
    }
  }
}
