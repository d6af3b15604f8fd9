package io.herald.broker.keeper;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.persistence.testkit.PersistenceTestKitPlugin;
import akka.persistence.testkit.PersistenceTestKitSnapshotPlugin;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import akka.persistence.testkit.javadsl.SnapshotTestKit;
import com.typesafe.config.ConfigFactory;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorState;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests when a keeper takes snapshots and what it deletes. Event n raises the ack floor to n. */
class SnapshotScheduleTest {
  private static final ActorTestKit KIT =
      ActorTestKit.create(
          "snapshots",
          PersistenceTestKitPlugin.getInstance()
              .config()
              .withFallback(PersistenceTestKitSnapshotPlugin.config())
              .withFallback(ConfigFactory.load()));
  private static final PersistenceTestKit JOURNAL = PersistenceTestKit.create(KIT.system());
  private static final SnapshotTestKit SNAPSHOTS = SnapshotTestKit.create(KIT.system());
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @AfterAll
  static void shutdown() {
    KIT.shutdownTestKit();
  }

  @Test
  void twoSnapshotsAndTheEventsAfterTheOlderOneAreRetained() {
    write("small", SnapshotSchedule.every(10), 35, 20, 30);
  }

  @Test
  void aLargeStateIsStoredLessOften() {
    write("large", new SnapshotSchedule<>(10, event -> 0, state -> 64 * 25), 80, 50, 75);
  }

  @Test
  void largeEventsShortenTheIntervalAgain() {
    write("busy", new SnapshotSchedule<>(10, event -> 64, state -> 64 * 23), 40, 24, 36);
  }

  @Test
  void restartsPostponeNeitherSnapshotsNorDeletions() {
    write("restarted", SnapshotSchedule.every(10), 15, 10);
    write("restarted", SnapshotSchedule.every(10), 30, 20, 30);
    write("restarted", SnapshotSchedule.every(10), 41, 30, 40);
  }

  /** Starts a keeper, writes events up to {@code last}, and expects these snapshots to remain. */
  private static void write(
      String id, SnapshotSchedule<CursorEvent, CursorState> schedule, int last, long... expected) {
    TestProbe<EventKeeper.Reply<CursorState>> parent = KIT.createTestProbe();
    ActorRef<EventKeeper.Command<CursorEvent>> keeper =
        KIT.spawn(
            EventKeeper.durable(
                id,
                PersistencePlugins.DEFAULTS,
                CursorState.startingAt(0),
                CursorState::apply,
                schedule,
                parent.ref()::tell));
    var recovered = (EventKeeper.Recovered<CursorState>) parent.receiveMessage(TIMEOUT);
    for (long n = recovered.state().ackFloor() + 1; n <= last; n++) {
      keeper.tell(new EventKeeper.Persist<>(List.of(new CursorEmptied(n))));
      parent.expectMessage(TIMEOUT, new EventKeeper.Persisted<>(CursorState.startingAt(n)));
    }
    Await.until(
        "only these snapshots remain",
        () -> Arrays.toString(snapshots(id)),
        Arrays.toString(expected)::equals);
    long deleted = expected.length == 1 ? 0 : expected[0];
    Await.until(
        "old events are deleted",
        () -> JOURNAL.persistedInStorage(id).size(),
        count -> count == last - deleted);
    KIT.stop(keeper, TIMEOUT);
  }

  private static long[] snapshots(String id) {
    return SNAPSHOTS.persistedInStorage(id).stream()
        .mapToLong(snapshot -> snapshot.first().sequenceNr())
        .toArray();
  }
}
