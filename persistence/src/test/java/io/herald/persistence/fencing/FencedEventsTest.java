package io.herald.persistence.fencing;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.leadership.SoleLeader;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.serialization.GoldenFile;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * A persistence ID with several writers, stored as in Cassandra: rows are ordered by sequence
 * number and then by the writers' clocks. A failure prints its seed; {@code -Dseed=N} replays it.
 */
class FencedEventsTest {
  private static final int SEEDS = Volume.of(200, 1000, 20_000);
  private static final List<String> EMPTY = List.of();

  private record Row(long sequenceNr, long clock, String manifest, Object event) {}

  private final List<Row> rows = new ArrayList<>();
  private long clock;

  /** A leader's actor. Its {@code state} contains the acknowledged events. */
  private final class Writer {
    private final FencedEvents<String, List<String>> events =
        new FencedEvents<>(FencedEventsTest::added);
    private List<String> state;
    private long sequenceNr;

    Writer(long epoch) {
      events.stampWith(new FakeEpoch(epoch));
      recover();
    }

    void recover() {
      state = replayed(events);
      sequenceNr = rows.stream().mapToLong(Row::sequenceNr).max().orElse(0);
    }

    /** Writes the events together, timestamped with the writer's clock. */
    void write(long time, List<String> added) {
      for (Object event : events.toWrite(added)) {
        rows.add(new Row(++sequenceNr, time, events.manifest(event), event));
        state = events.apply(state, event, () -> sequenceNr);
      }
    }
  }

  private static List<String> added(List<String> state, String event) {
    List<String> all = new ArrayList<>(state);
    all.add(event);
    return List.copyOf(all);
  }

  /** Reads like the plugin, which stops at the first row with the highest sequence number. */
  private List<String> replayed(FencedEvents<String, List<String>> events) {
    rows.sort(Comparator.comparingLong(Row::sequenceNr).thenComparingLong(Row::clock));
    long highest = rows.isEmpty() ? 0 : rows.get(rows.size() - 1).sequenceNr();
    List<String> state = EMPTY;
    for (Row row : rows) {
      Object event = events.fromJournal(row.event(), row.manifest()).events().head();
      state = events.apply(state, event, row::sequenceNr);
      if (row.sequenceNr() == highest) {
        break;
      }
    }
    events.recovered();
    return state;
  }

  private List<String> replayed() {
    return replayed(new FencedEvents<>(FencedEventsTest::added));
  }

  @Test
  void aLateFirstEventOfAFormerLeaderDoesNotAffectTheNewLeader() {
    new Writer(1).write(clock++, List.of("a"));
    Writer former = new Writer(2);
    Writer present = new Writer(3);
    present.write(clock++, List.of("b"));
    present.write(clock++, List.of("c"));
    former.write(clock++, List.of("late"));
    assertThat(replayed()).containsExactly("a", "b", "c");
  }

  /** One of several nodes continues alone and is later joined by others again. */
  @Test
  void eventsOfASingleLeaderAreNeverLate() {
    new Writer(0).write(clock++, List.of("a"));
    new Writer(5).write(clock++, List.of("b"));
    new Writer(0).write(clock++, List.of("c"));
    Writer next = new Writer(7);
    assertThat(next.state).containsExactly("a", "b", "c");
    next.write(clock++, List.of("d"));
    assertThat(replayed()).containsExactly("a", "b", "c", "d");
  }

  @Test
  void aWriterWithASlowClockDoesNotReplaceTheNewLeadersLastEvent() {
    Writer former = new Writer(1);
    former.write(10, List.of("a"));
    Writer present = new Writer(2);
    present.write(20, List.of("b"));
    former.write(15, List.of("late", "later"));
    assertThat(replayed()).containsExactly("a", "b");
  }

  @Test
  void anAbandonedWriteThatArrivesAfterRecoveryIsIgnored() {
    Writer writer = new Writer(1);
    writer.write(clock++, List.of("a"));
    Writer same = new Writer(1);
    same.recover();
    same.write(clock + 1, List.of("b"));
    writer.write(clock, List.of("abandoned"));
    assertThat(replayed()).containsExactly("a", "b");
  }

  /** A channel is deleted and re-created at the same offset. */
  @Test
  void aLateEventFromBeforeADeletionIsIgnored() {
    Writer deleted = new Writer(1);
    deleted.write(clock++, List.of("a"));
    rows.clear();
    new Writer(1).write(clock++, List.of("b"));
    deleted.write(clock++, List.of("late"));
    assertThat(replayed()).containsExactly("b");
  }

  @Test
  void eventsOfASoleLeaderAreNotStamped() {
    FencedEvents<String, List<String>> events = new FencedEvents<>(FencedEventsTest::added);
    events.stampWith(SoleLeader.INSTANCE);
    assertThat(events.toWrite(List.of("a"))).containsExactly("a");
    assertThat(events.manifest("a")).isEmpty();
    rows.add(new Row(1, 0, "", "a"));
    Writer next = new Writer(5);
    next.write(1, List.of("b"));
    assertThat(replayed()).as("a store that was written without stamps").containsExactly("a", "b");
  }

  @Test
  void theNextLeaderReadsAllAcknowledgedEvents() {
    Long only = Long.getLong("seed");
    for (long seed = only == null ? 0 : only; seed < (only == null ? SEEDS : only + 1); seed++) {
      play(seed);
    }
  }

  /** Leaders succeed each other. One write by a former leader may arrive late. */
  private void play(long seed) {
    Random random = new Random(seed);
    rows.clear();
    clock = 100;
    List<Writer> former = new ArrayList<>();
    Writer present = new Writer(1);
    for (int step = 0; step < 12; step++) {
      int what = random.nextInt(6);
      if (what == 0) {
        former.add(present);
        present = new Writer(step + 2);
      } else if (what == 1 && !former.isEmpty() && present.events.hasWritten()) {
        Writer late = former.remove(random.nextInt(former.size()));
        late.write(clock + random.nextInt(40) - 20, events(random, "late" + step));
      } else if (what == 2) {
        present.recover();
      } else {
        present.write(clock++, events(random, "e" + step));
        assertThat(replayed()).as("seed %d", seed).isEqualTo(present.state);
      }
    }
    if (present.events.hasWritten()) {
      assertThat(replayed()).as("seed %d", seed).isEqualTo(present.state);
    }
  }

  private static List<String> events(Random random, String name) {
    List<String> events = new ArrayList<>();
    for (int n = random.nextInt(FencedEvents.FIRST_WRITE - 1) + 1; n > 0; n--) {
      events.add(name + "-" + n);
    }
    return events;
  }

  @Test
  void theNoOpEventEncodingIsStable() throws IOException {
    GoldenFile.check(new RecordSerializer(), "lease", "NoOpEvent", FencedEvents.NoOpEvent.INSTANCE);
  }
}
