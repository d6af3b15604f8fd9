package io.herald.broker.read;

import static org.assertj.core.api.Assertions.assertThat;

import akka.NotUsed;
import akka.actor.ActorSystem;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.Offset;
import akka.stream.Materializer;
import akka.stream.javadsl.Source;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.broker.stats.ArchiveStats;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The log has one segment of ten messages, each in a separate batch. */
class ChannelReaderTest implements ChannelReader.Host {
  private static final int END = 10;
  private static final OffsetIndex INDEX = OffsetIndex.EMPTY.with(0, 1).with(5, 6);
  private static final Segment LOCAL = new Segment(1, 0, END, 1, SegmentTimes.NONE, INDEX);
  private static final ActorSystem SYSTEM =
      ActorSystem.create("reader", ConfigFactory.defaultReference());

  private final Queue<Runnable> mailbox = new ConcurrentLinkedQueue<>();
  private final Deque<Runnable> timers = new ArrayDeque<>();
  private final List<String> seen = new ArrayList<>();
  private final List<Throwable> logged = new ArrayList<>();
  private final AtomicInteger opened = new AtomicInteger();
  private final AtomicInteger closed = new AtomicInteger();
  private final HistoryReader history =
      new HistoryReader(
          this::events,
          NodeArchive.none(new ArchiveStats()),
          Materializer.matFromSystem(SYSTEM),
          new TopicName("read"));
  private final ChannelReader reader =
      new ChannelReader(this, () -> this.neededFrom, (from, to) -> note("readable", from, to));

  private volatile Segment segment = LOCAL;
  private volatile LongFunction<Source<EventEnvelope, NotUsed>> store = ChannelReaderTest::intact;
  private LongFunction<ReadReply> partition = this::stored;
  private long neededFrom;

  @AfterEach
  void everyStreamIsClosed() {
    runUntil(() -> closed.get() == opened.get());
  }

  @AfterAll
  static void stop() {
    var unused = SYSTEM.terminate();
  }

  @Test
  void cachedMessagesNeedNoStream() {
    partition = offset -> new ReadReply.Found(List.of(batch(offset), batch(offset + 1)));

    assertThat(scan(1, 2, 7)).containsExactly("read 1", "read 2", "read 7");
    assertThat(opened).hasValue(0);
  }

  @Test
  void nearbyMessagesShareAStream() {
    assertThat(scan(1, 2, 7)).containsExactly("read 1", "read 2", "read 7");
    assertThat(opened).hasValue(1);
  }

  @Test
  void whatThePartitionHasDeletedIsMissing() {
    partition = offset -> offset < 5 ? new ReadReply.Missing(5) : stored(offset);

    assertThat(scan(1, 4, 5)).containsExactly("missing 1", "missing 4", "read 5");
  }

  @Test
  void anOffsetBeyondTheLogIsMissing() {
    partition = offset -> new ReadReply.Missing(END);

    assertThat(scan(END, END + 1)).containsExactly("missing 10", "missing 11");
  }

  @Test
  void whatAListedSegmentLacksIsMissing() {
    store = offset -> offset == 2 || offset == 9 ? Source.empty() : intact(offset);

    assertThat(scan(1, 2, 3, 9)).containsExactly("read 1", "missing 2", "read 3", "missing 9");
    assertThat(reader.isAnyUnreadable()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"gap", "end", "failure"})
  void aSegmentThatIsReplacedDuringAReadLosesNothing(String symptom) {
    replaceDuringTheRead(symptom);

    assertThat(scan(1, 2)).containsExactly("read 1", "read 2");
    assertThat(logged).isEmpty();
    assertThat(reader.isAnyUnreadable()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"gap", "end", "failure"})
  void aSingleReadIsRepeatedIfItsSegmentIsReplaced(String symptom) {
    replaceDuringTheRead(symptom);

    assertThat(first(1)).isEqualTo("read 1");
  }

  private void replaceDuringTheRead(String symptom) {
    partition = offset -> segment == null ? cached(offset) : stored(offset);
    store =
        offset -> {
          segment = null;
          return symptom.equals("failure")
              ? broken()
              : symptom.equals("gap") && offset > 2 ? intact(offset) : Source.empty();
        };
  }

  @Test
  void aFailedReadIsUnreadableUpToTheNextIndexEntryUntilAProbeSucceeds() {
    store = offset -> offset < 5 ? broken() : intact(offset);
    assertThat(scan(1, 4, 5)).containsExactly("unreadable 1", "unreadable 4", "read 5");

    int streams = opened.get();
    assertThat(scan(2)).containsExactly("unreadable 2");
    assertThat(opened).hasValue(streams);

    timers.remove().run();
    runUntil(() -> !timers.isEmpty());
    assertThat(reader.isAnyUnreadable()).isTrue();

    store = ChannelReaderTest::intact;
    timers.remove().run();
    runUntil(() -> seen.contains("readable 1-5"));
    assertThat(scan(2)).containsExactly("read 2");
    assertThat(logged).hasSize(1);
  }

  @Test
  void anUnreadableRangeIsForgottenOnceTheChannelHasPassedIt() {
    store = offset -> broken();
    assertThat(scan(1)).containsExactly("unreadable 1");

    neededFrom = 5;
    timers.remove().run();

    runUntil(() -> !reader.isAnyUnreadable());
    assertThat(timers).isEmpty();
  }

  @Test
  void anArchivedSegmentThatIsTooSlowIsUnreadableToItsEnd() {
    var answer = new CompletableFuture<Long>();
    segment = LOCAL.with(new ArchivedCopy(1, 1, 1, false, 1));
    store = offset -> Source.completionStage(answer).flatMapConcat(any -> intact(offset));
    Wanted wanted = new Wanted(1, 9);
    reader.scan(wanted);
    runUntil(() -> !timers.isEmpty() && opened.get() == 1);

    timers.remove().run();
    runUntil(() -> wanted.isEnded);
    answer.complete(0L);
    runUntil(() -> closed.get() == 1);

    assertThat(seen).containsExactly("unreadable 1", "unreadable 9");
  }

  @Test
  void theFailureOfAnOptionalScanIsNeitherLoggedNorRemembered() {
    store = offset -> broken();
    Wanted wanted = new Wanted(1, 9);
    wanted.isOptional = true;

    assertThat(scan(wanted)).containsExactly("unreadable 1", "unreadable 9");
    assertThat(logged).isEmpty();
    assertThat(reader.isAnyUnreadable()).isFalse();
  }

  @Test
  void aSkippedSegmentIsNotRead() {
    Wanted wanted = new Wanted(1, 9);
    wanted.skips = true;

    assertThat(scan(wanted)).containsExactly("unreadable 1", "unreadable 9");
    assertThat(opened).hasValue(0);
  }

  @Test
  void aSingleReadFindsTheNextMessageThatExists() {
    partition = offset -> offset < 5 || offset >= END ? new ReadReply.Missing(5) : stored(offset);
    store = offset -> offset == 5 ? Source.empty() : intact(offset);
    assertThat(first(1)).isEqualTo("read 6");
    assertThat(first(END)).isEqualTo("none");

    store = offset -> broken();
    assertThat(first(1)).isEqualTo("failed");
    assertThat(reader.isAnyUnreadable()).isFalse();
  }

  @Test
  void aStoppedChannelClosesItsStreams() {
    store = offset -> offset == 0 ? intact(offset) : Source.never();
    reader.scan(new Wanted(0, 9));
    mailbox.remove().run(); // the partition's reply
    Await.until("the first batch is read", () -> !mailbox.isEmpty());
    mailbox.clear();

    reader.release();

    Await.until("the stream is closed", () -> closed.get() == 1);
    assertThat(opened).hasValue(1);
  }

  private final class Wanted implements ChannelReader.Visitor {
    private final TreeSet<Long> left = new TreeSet<>();
    boolean isOptional;
    boolean skips;
    boolean isEnded;

    Wanted(long... offsets) {
      LongStream.of(offsets).forEach(left::add);
    }

    private void take(String what, long from, long to) {
      left.subSet(from, to).forEach(offset -> seen.add(what + " " + offset));
      left.subSet(from, to).clear();
    }

    @Override
    public long next() {
      return left.isEmpty() ? ChannelReader.NONE : left.first();
    }

    @Override
    public void batch(MessageBatch batch) {
      take("read", batch.baseOffset(), batch.endOffset());
    }

    @Override
    public void missing(long from, long to) {
      take("missing", from, to);
    }

    @Override
    public void unreadable(long from, long to) {
      take("unreadable", from, to);
    }

    @Override
    public void ended() {
      isEnded = true;
    }

    @Override
    public boolean isOptional() {
      return isOptional;
    }

    @Override
    public boolean skips(Segment any) {
      return skips;
    }
  }

  private List<String> scan(long... offsets) {
    return scan(new Wanted(offsets));
  }

  private List<String> scan(Wanted wanted) {
    seen.clear();
    reader.scan(wanted);
    runUntil(() -> wanted.isEnded);
    return seen;
  }

  private String first(long from) {
    seen.clear();
    reader.first(
        from,
        (offset, batch, failure) ->
            seen.add(failure != null ? "failed" : batch == null ? "none" : "read " + offset));
    runUntil(() -> !seen.isEmpty());
    return seen.get(0);
  }

  private void note(String what, long from, long to) {
    seen.add(what + " " + from + "-" + to);
  }

  private void runUntil(BooleanSupplier condition) {
    Await.until(
        "the reader has got that far",
        () -> {
          for (Runnable next = mailbox.poll(); next != null; next = mailbox.poll()) {
            next.run();
          }
          return condition.getAsBoolean();
        });
  }

  private static MessageBatch batch(long offset) {
    return new MessageBatch(offset, 1, new byte[100], 0, 100, Deferrals.NONE);
  }

  private static Source<EventEnvelope, NotUsed> intact(long offset) {
    var event = new MessagesAppended(batch(offset));
    return Source.single(new EventEnvelope(Offset.noOffset(), "segment", offset + 1, event, 0));
  }

  private static Source<EventEnvelope, NotUsed> broken() {
    return Source.failed(new IOException("bad sector"));
  }

  private Source<EventEnvelope, NotUsed> events(String id, long from, long to) {
    opened.incrementAndGet();
    return Source.range((int) from, (int) Math.min(to, END))
        .flatMapConcat(sequenceNr -> store.apply(sequenceNr - 1L))
        .watchTermination(
            (unused, done) -> {
              var ignored = done.whenComplete((any, failure) -> closed.incrementAndGet());
              return unused;
            });
  }

  private static ReadReply cached(long offset) {
    return new ReadReply.Found(List.of(batch(offset)));
  }

  private ReadReply stored(long offset) {
    return new ReadReply.Stored(
        "segment", INDEX.floorSequenceNr(offset), END, 1, INDEX, () -> segment, null);
  }

  @Override
  public HistoryReader history() {
    return history;
  }

  @Override
  public void locate(long offset, int aheadBytes, Consumer<ReadReply> next) {
    mailbox.add(() -> next.accept(partition.apply(offset)));
  }

  @Override
  public <T> void when(CompletionStage<T> stage, BiConsumer<T, Throwable> next) {
    var unused =
        stage.whenComplete((value, failure) -> mailbox.add(() -> next.accept(value, failure)));
  }

  @Override
  public void after(Duration pause, Runnable next) {
    timers.add(next);
  }

  @Override
  public void logUnreadable(Throwable failure) {
    logged.add(failure);
  }
}
