package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.persistence.cassandra.CassandraConfig;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan.Changes;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A former leader of a channel's cursor writes to the same Cassandra rows after its successor has.
 * This happens when a node is paused between checking its lease and writing.
 */
@Tag("long")
@HeraldOnly("has no such store")
class LateWriterOnCassandraTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final String ID = "cursor|orders|1|0|billing|0";

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private ActorSystem<Void> system;
  private int cursors;

  @Test
  void aLateWriteByAFormerLeaderChangesNothing() throws Exception {
    String keyspace = SharedCassandra.newKeyspace();
    SharedCassandra.applySchema(CASSANDRA.process(), keyspace);
    String address = CASSANDRA.process().address();
    CassandraContact contact =
        new CassandraContact(List.of(address), "datacenter1", keyspace, "", "");
    system =
        ActorSystem.create(
            Behaviors.empty(),
            "late",
            CassandraConfig.of(contact).withFallback(ConfigFactory.load()));
    try {
      play();
    } finally {
      system.terminate();
      system.getWhenTerminated().toCompletableFuture().get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    }
  }

  private void play() throws Exception {
    Cursor first = new Cursor(1);
    first.store(new CursorOpened(0, 0, 0));
    first.store(advanced(10));
    Cursor former = new Cursor(2); // writes nothing, so it has no events
    Cursor present = new Cursor(3);
    present.store(new CursorSeeked(5, 0, false));
    for (int floor = 20; floor <= 40; floor += 10) {
      present.store(advanced(floor));
    }
    former.store(advanced(11));
    CursorState next = new Cursor(4).kept.state();
    assertThat(next.seeks().lastOffset()).as("the seek of the present leader").isEqualTo(5);
    assertThat(next.ackFloor()).as("what it has stored as finished").isEqualTo(40);
  }

  private static CursorAdvanced advanced(long floor) {
    return new CursorAdvanced(
        floor,
        OffsetRanges.EMPTY,
        floor,
        PendingMessages.EMPTY,
        OffsetRanges.EMPTY,
        OffsetRanges.EMPTY,
        0,
        OffsetRanges.EMPTY,
        0,
        Counters.ZERO,
        Changes.NONE);
  }

  /** One leader's view of the cursor, with this test acting as the leader's actor. */
  private final class Cursor {
    private final BlockingQueue<EventKeeper.Reply<CursorState>> replies =
        new LinkedBlockingQueue<>();
    private final KeptState<CursorEvent, CursorState> kept;

    Cursor(long epoch) throws Exception {
      kept =
          new KeptState<>(
              system.systemActorOf(
                  EventKeeper.durable(
                      ID,
                      CassandraConfig.PLUGINS,
                      CursorState.startingAt(0),
                      CursorState::apply,
                      replies::add),
                  "cursor" + cursors++,
                  Props.empty()),
              new Leader(epoch));
      answer(); // what the others have stored
    }

    void store(CursorEvent event) throws Exception {
      AtomicBoolean isKept = new AtomicBoolean();
      kept.persist(List.of(event), () -> isKept.set(true), () -> {});
      answer();
      assertThat(isKept).as("%s is stored", event).isTrue();
    }

    private void answer() throws Exception {
      EventKeeper.Reply<CursorState> reply = replies.poll(LIMIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(reply).as("an answer of Cassandra within %s", LIMIT).isNotNull();
      kept.replied(reply);
    }
  }

  private record Leader(long epoch) implements LeaderEpoch {
    @Override
    public boolean isValid() {
      return true;
    }
  }
}
