package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import akka.persistence.testkit.PersistenceTestKitPlugin;
import akka.persistence.testkit.PersistenceTestKitSnapshotPlugin;
import akka.persistence.testkit.ProcessingSuccess;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Ledgers;
import io.herald.broker.delivery.Limits;
import io.herald.broker.delivery.Proximity;
import io.herald.broker.delivery.Seek;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.partition.RevocableEpoch;
import io.herald.broker.request.StoredCursor;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.StoredOutcomes;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Tests a channel's cursor on the Akka in-memory journal, with events passing through their
 * serializer.
 */
@Isolated // reads the JVM-wide count of store failures
class ChannelCursorTest {
  private static final Config CONFIG =
      ConfigFactory.parseString("akka.loglevel = OFF")
          .withFallback(PersistenceTestKitPlugin.getInstance().config())
          .withFallback(PersistenceTestKitSnapshotPlugin.config())
          .withFallback(ConfigFactory.load());
  private static final ActorTestKit KIT = ActorTestKit.create("cursor", CONFIG);
  private static final PersistenceTestKit JOURNAL = PersistenceTestKit.create(KIT.system());
  private static final AtomicInteger TESTS = new AtomicInteger();
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final Limits LIMITS = new Limits(1000, 60_000, 60_000);

  private final String id = "cursor|orders|0|billing" + TESTS.incrementAndGet();

  @AfterAll
  static void shutdown() {
    KIT.shutdownTestKit();
  }

  /** Runs a task in the actor that owns the cursor. */
  private record Run(Consumer<Life> task) implements ChannelProtocol.Command {}

  /** One incarnation of a cursor and its ledger, running in an actor as they do in a channel. */
  private final class Life {
    final TestProbe<CursorState> opened = KIT.createTestProbe();
    final TestProbe<Object> answers = KIT.createTestProbe();
    final AtomicLong progress = new AtomicLong();
    final ActorRef<ChannelProtocol.Command> actor;
    private ChannelCursor cursor;
    private ChannelLedger ledger;

    Life(long startOffset, long tail, LeaderEpoch leaderEpoch) {
      actor =
          KIT.spawn(
              Behaviors.<ChannelProtocol.Command>setup(
                  context ->
                      Behaviors.withTimers(
                          timers -> {
                            cursor =
                                new ChannelCursor(
                                    context,
                                    timers,
                                    id,
                                    PersistencePlugins.DEFAULTS,
                                    Duration.ofMillis(1),
                                    new CursorOpened(startOffset, 0, 0),
                                    progress,
                                    leaderEpoch);
                            cursor.open(tail);
                            return Behaviors.receiveMessage(
                                command -> {
                                  on(command);
                                  return Behaviors.same();
                                });
                          })));
    }

    private void on(ChannelProtocol.Command command) {
      if (command instanceof ChannelCursor.Answered answered) {
        CursorState state = cursor.answered(answered);
        if (state != null) {
          ledger = Ledgers.of(LIMITS, state, new SplittableRandom(1));
          opened.ref().tell(state);
        }
      } else if (command == ChannelCursor.FlushTick.INSTANCE) {
        cursor.flush(ledger);
      } else if (command instanceof Run run) {
        run.task().accept(this);
      }
    }

    CursorState state() {
      return opened.receiveMessage(TIMEOUT);
    }

    /** Finishes everything before {@code offset} and waits until that is stored. */
    void finishTo(long offset) {
      actor.tell(
          new Run(
              life -> {
                finishUnread(life.ledger, offset);
                life.cursor.drain(life.ledger, () -> life.answers.ref().tell(Done.getInstance()));
              }));
      answers.expectMessage(TIMEOUT, Done.getInstance());
    }

    private static void finishUnread(ChannelLedger ledger, long to) {
      long from = ledger.readOffset();
      ledger.addConsumer(2, 60_000, 0, Proximity.ZONE, null);
      ledger.ready(2, (int) (to - from));
      ledger.offer(from, (int) (to - from), Deferrals.NONE, 1, 1, (consumer, first, count) -> {});
      // Consumer 1, which some tests add, may have got a part of them.
      LongStream.range(from, to).forEach(at -> ledger.finish(ledger.isInFlight(2, at) ? 2 : 1, at));
      ledger.removeConsumer(2);
    }

    StoredCursor stored() {
      actor.tell(new Run(life -> life.cursor.stored(life.ledger, life.answers.ref()::tell)));
      return answers.expectMessageClass(StoredCursor.class, TIMEOUT);
    }

    StatusReply<?> change(Consumer<Life> change) {
      actor.tell(new Run(change));
      return answers.expectMessageClass(StatusReply.class, TIMEOUT);
    }

    /** Stores an event that changes nothing. */
    void write() {
      cursor.empty(ledger, 0, answers.ref()::tell);
    }

    void stop() {
      KIT.stop(actor, TIMEOUT);
    }
  }

  private Life start(long startOffset, long tail) {
    return new Life(startOffset, tail, SoleLeader.INSTANCE);
  }

  @Test
  void aNewCursorOpensAtTheStartOffsetAndStoresNothing() {
    Life life = start(42, 100);
    assertThat(life.state()).isEqualTo(CursorState.startingAt(42));
    assertThat(life.progress.get()).isEqualTo(42);
    assertThat(JOURNAL.persistedInStorage(id)).isEmpty();
    life.stop();
  }

  @Test
  void confirmedChangesSurviveARestart() {
    Life first = start(0, 100);
    first.state();
    first.actor.tell(
        new Run(
            life -> {
              life.ledger.addConsumer(1, 60_000, 0, Proximity.ZONE, null);
              life.ledger.ready(1, 3);
              long now = System.currentTimeMillis();
              life.ledger.offer(0, 3, Deferrals.NONE, now, now, (consumer, offset, count) -> {});
              life.ledger.finish(1, 1);
              Ledgers.requeue(life.ledger, 1, 2, 50_000, now);
            }));

    first.finishTo(12);
    CursorState stored = first.stored().cursor().orElseThrow();
    first.stop();

    Life second = start(0, 100);
    CursorState recovered = second.state();
    second.stop();
    assertThat(recovered).isEqualTo(stored);

    assertThat(recovered.readTo()).isEqualTo(12);
    assertThat(recovered.unfinished()).isEqualTo(OffsetRanges.of(0, 1, 2, 3));
    assertThat(recovered.pending().size()).as("the requeued one has a due time").isEqualTo(1);
  }

  @Test
  void aLargeFlushIsSplitAndRetriedIfAnyPartFails() {
    int count = 120_000;
    Life life = start(0, count);
    life.state();
    JOURNAL.failNextPersisted(id);
    life.actor.tell(
        new Run(
            own -> {
              own.ledger.addConsumer(1, 60_000, 0, Proximity.ZONE, null);
              own.ledger.ready(1, count);
              own.ledger.offer(0, count, Deferrals.NONE, 1, 1, (consumer, offset, length) -> {});
              for (int offset = 1; offset < count; offset += 2) {
                own.ledger.finish(1, offset);
              }
            }));
    life.finishTo(count);
    assertThat(life.stored().cursor().orElseThrow().acked().rangeCount()).isEqualTo(count / 2);
    assertThat(JOURNAL.persistedInStorage(id)).as("three parts").hasSize(3);
    life.stop();
  }

  @Test
  void emptyingSurvivesARestart() {
    Life first = start(0, 1000);
    first.state();
    StatusReply<?> emptied =
        first.change(life -> life.cursor.empty(life.ledger, 1000, life.answers.ref()::tell));
    assertThat(emptied).isEqualTo(StatusReply.ack());
    first.stop();
    Life second = start(0, 1000);
    assertThat(second.state()).isEqualTo(CursorState.startingAt(1000));
    second.stop();
  }

  /** A cursor without the number that each flush gives its outcomes. */
  private static CursorState unnumbered(CursorState state) {
    StoredOutcomes all = state.outcomes();
    return new CursorState(
        state.ackFloor(),
        state.acked(),
        state.readTo(),
        state.pending(),
        state.retired(),
        state.replayedTo(),
        state.counters(),
        state.parked(),
        state.flushNumber(),
        state.seeks(),
        new StoredOutcomes(0, all.unknownTo(), all.unsure(), all.byOutcome()),
        state.reasons(),
        state.leases());
  }

  @Test
  void aSeekSurvivesARestartEvenIfItsFirstWriteFails() {
    Life first = start(0, 1000);
    first.state();
    first.finishTo(500);
    JOURNAL.failNextPersisted(id);
    StatusReply<?> sought =
        first.change(
            life -> life.cursor.seek(life.ledger, Seek.skipTo(200), life.answers.ref()::tell));
    assertThat(sought).isEqualTo(StatusReply.ack());
    CursorState replaying = CursorState.startingAt(0).apply(new CursorSeeked(200, 500, false));
    assertThat(first.stored().cursor().map(ChannelCursorTest::unnumbered)).contains(replaying);
    assertThat(first.progress.get()).isEqualTo(200);
    first.stop();
    Life second = start(0, 1000);
    assertThat(unnumbered(second.state())).isEqualTo(replaying);
    second.stop();
  }

  @Test
  void aTruncatedLogRewindsTheCursor() {
    Life first = start(0, 100);
    first.state();
    first.finishTo(100);
    first.stop();
    Life second = start(0, 80);
    assertThat(unnumbered(second.state())).isEqualTo(CursorState.startingAt(80));
    second.stop();
  }

  @Test
  void aLogThatIsLongEnoughNeedsNoEvent() {
    Life first = start(0, 80);
    first.state();
    first.finishTo(80);
    first.stop();
    Life second = start(0, 80);
    assertThat(second.state().ackFloor()).isEqualTo(80);
    second.actor.tell(new Run(life -> life.cursor.prepareForBacklog()));
    second.stored();
    assertThat(JOURNAL.persistedInStorage(id)).hasSize(1);
    second.stop();
  }

  @Test
  void aFailedWriteIsReportedAndTheNextSucceeds() {
    Life life = start(0, 100);
    life.state();
    JOURNAL.failNextPersisted(id);
    assertThat(life.change(Life::write).isError()).isTrue();
    assertThat(life.stored().cursor()).contains(CursorState.startingAt(0));
    assertThat(life.change(Life::write)).isEqualTo(StatusReply.ack());
    life.stop();
  }

  @Test
  void aFailedFlushIsRetriedUntilItIsStored() {
    Life life = start(0, 100);
    life.state();
    JOURNAL.failNextPersisted(id);
    life.finishTo(10);
    assertThat(life.stored().cursor().map(ChannelCursorTest::unnumbered))
        .contains(CursorState.startingAt(10));
    life.stop();
  }

  @Test
  void aFailedFirstWriteOfALeasedCursorIsRetried() {
    JOURNAL.failNextPersisted(id);
    Life life = new Life(7, 100, new RevocableEpoch(5));
    assertThat(life.state()).isEqualTo(CursorState.startingAt(7));
    life.stop();
  }

  @Test
  void writesDoNotCountWhileTheLeaseIsInDoubt() {
    RevocableEpoch leaderEpoch = new RevocableEpoch(5);
    Life life = new Life(0, 100, leaderEpoch);
    life.state();
    leaderEpoch.valid(false);
    life.finishTo(10); // completes, because no valid write is possible now
    assertThat(life.progress.get()).isZero();
    assertThat(life.change(Life::write).isError()).isTrue();
    leaderEpoch.valid(true);
    life.finishTo(20);
    assertThat(life.progress.get()).isEqualTo(20);
    life.stop();
  }

  @Test
  void anEventThatTheJournalRejectsIsReported() {
    Life life = start(0, 100);
    life.state();
    JOURNAL.rejectNextPersisted(id);
    assertThat(life.change(Life::write).isError()).isTrue();
    life.stop();
  }

  /** This happens when the topic is deleted; it must not be logged as a store error. */
  @Test
  void anAbandonedWriteIsNotReportedAsFailed() {
    Life life = start(0, 100);
    life.state();
    long failures = StoreErrorLog.count();
    CompletableFuture<Done> stopped = new CompletableFuture<>();
    JOURNAL.withPolicy(
        (persistenceId, operation) -> {
          stopped.join();
          return ProcessingSuccess.getInstance();
        });
    try {
      life.actor.tell(new Run(Life::write));
      life.answers.expectNoMessage(Duration.ofMillis(50));
      life.stop();
      assertThat(StoreErrorLog.count()).isEqualTo(failures);
    } finally {
      stopped.complete(Done.getInstance());
      JOURNAL.resetPolicy();
    }
  }

  @Test
  @Tag("long")
  void snapshotsReplaceTheEventsBeforeThem() {
    Life first = start(0, 10_000);
    first.state();
    for (int offset = 1; offset <= 3500; offset++) {
      first.finishTo(offset);
    }
    Await.until("old events are deleted", () -> JOURNAL.persistedInStorage(id).size() < 1600);
    first.stop();
    Life second = start(0, 10_000);
    assertThat(unnumbered(second.state())).isEqualTo(CursorState.startingAt(3500));
    second.stop();
  }
}
