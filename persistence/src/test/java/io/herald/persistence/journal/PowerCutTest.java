package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import akka.persistence.JournalProtocol;
import akka.persistence.SnapshotSelectionCriteria;
import io.herald.config.Durability;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.testkit.Await;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Simulates a power failure after a random workload with occasional fsync failures. With {@link
 * Durability#POWER} all acknowledged events must survive; with {@link Durability#PROCESS}
 * everything up to the last background sync. {@code -Dseed=N} repeats a run.
 */
final class PowerCutTest {
  private static final long SEED = Seeds.first();
  private static final int ROUNDS =
      Integer.getInteger("herald.powercut.rounds", Volume.of(3, 10, 100));

  /** Its events may be lost, but must not leave damage. */
  private static final String LAZY = "lazy";

  @TempDir Path root;

  private long lazySequenceNr;

  /** The data of one persistence ID that must survive. */
  private static final class Expected {
    private final Map<Long, byte[]> events = new TreeMap<>();
    private long highest;
    private long snapshot;
  }

  private final Map<String, Expected> expected = new HashMap<>();

  @Test
  void acknowledgedEventsSurvive() throws IOException {
    for (int round = 0; round < ROUNDS; round++) {
      long seed = SEED + round;
      try {
        expected.clear();
        Path directory = root.resolve("r" + round);
        var random = new Random(seed);
        Durability durability = random.nextBoolean() ? Durability.POWER : Durability.PROCESS;
        // A second run starts from the state left by the first power failure.
        live(random, directory, root.resolve("r" + round + "cut"), durability);
        live(
            random, root.resolve("r" + round + "cut"), root.resolve("r" + round + "x"), durability);
        check(root.resolve("r" + round + "x"), durability);
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
  }

  /** The first start creates the data directory and its parents. */
  @Test
  void aNewDirectorySurvives() throws IOException {
    var storage = new PowerCutStorage(root);
    Path directory = root.resolve("disk/new/data");
    try (var store = new RawStore(RawStore.settings(directory, Durability.POWER), storage)) {
      store.write("p", 1, new byte[] {7}).join();
      storage.copyDurable(root.resolve("disk"), root.resolve("cut"));
    }
    Path afterCut = root.resolve("cut/new/data");
    try (var store =
        new RawStore(RawStore.settings(afterCut, Durability.POWER), new Storage.Disk())) {
      assertThat(store.read("p", 1)).hasSize(1);
    }
  }

  /** A catch-up deletes the snapshots of an earlier log with the same ID in this way. */
  @Test
  void theNewestSnapshotStaysDeleted() throws IOException {
    var storage = new PowerCutStorage(root);
    var settings = RawStore.settings(root.resolve("data"), Durability.PROCESS);
    try (var store = new RawStore(settings, storage)) {
      store.store().saveSnapshot("p", RawStore.record(1, 0, new byte[9]), 1).join();
      store.store().deleteSnapshots("p", SnapshotSelectionCriteria.latest()).join();
      storage.copyDurable(root.resolve("data"), root.resolve("cut"));
    }
    assertThat(root.resolve("cut/snapshots/p")).isEmptyDirectory();
  }

  /** Only lazily stored events may be lost. */
  @Test
  void aPausedChannelStaysPaused() throws IOException {
    var storage = new PowerCutStorage(root);
    Path cut = root.resolve("cut");
    try (DataDirectory data = DataDirectory.open(root.resolve("data"), storage);
        var system = new StoreSystem(data, storage, Durability.POWER)) {
      var journal = new JournalProbe(system, system.journal());
      List<CursorEvent> events =
          List.of(new CursorEvent.CursorOpened(0, 0, 0), new CursorEvent.CursorEmptied(7));
      for (int i = 0; i < events.size(); i++) {
        journal.send(List.of(JournalProbe.atomic(JournalProbe.event("c", i + 1, events.get(i)))));
        journal.expect(JournalProtocol.WriteMessagesSuccessful$.class);
        journal.expect(JournalProtocol.WriteMessageSuccess.class);
      }
      storage.copyDurable(data.path(), cut);
    }
    try (var system = new StoreSystem(cut, Durability.POWER)) {
      assertThat(new JournalProbe(system, system.journal()).replayAll("c").payloads())
          .containsExactly(new CursorEvent.CursorOpened(0, 0, 0), new CursorEvent.CursorEmptied(7));
    }
  }

  private void live(Random random, Path directory, Path afterCut, Durability durability)
      throws IOException {
    var storage = new PowerCutStorage(directory);
    try (var store = new RawStore(RawStore.settings(directory, durability), storage)) {
      int steps = 1 + random.nextInt(60);
      for (int i = 0; i < steps; i++) {
        if (durability == Durability.POWER && random.nextInt(10) == 0) {
          storage.failForces(1 + random.nextInt(3), random.nextBoolean());
        }
        step(random, store);
        if (random.nextInt(5) == 0) {
          checkEvents(store);
        }
      }
      storage.failForces(0, false);
      if (durability == Durability.PROCESS) {
        store.store().syncAll();
      }
      storage.copyAfterCut(store.store().dataDirectory().path(), afterCut, random);
    }
  }

  /** A reader must not skip data that is about to be restored. */
  private void checkEvents(RawStore store) {
    expected.forEach(
        (pid, id) ->
            assertThat(untilItWorks(() -> store.read(pid, 1)).keySet())
                .as(pid)
                .containsAll(id.events.keySet()));
  }

  private void step(Random random, RawStore store) throws IOException {
    // A long ID gets an abbreviated directory name.
    String pid = random.nextInt(4) == 0 ? "Long".repeat(80) : "p-" + random.nextInt(3);
    Expected id = expected.computeIfAbsent(pid, key -> new Expected());
    int kind = random.nextInt(20);
    if (random.nextInt(4) == 0) {
      lazySequenceNr = Math.max(lazySequenceNr, untilItWorks(() -> store.highest(LAZY))) + 1;
      LogRecord event = RawStore.record(lazySequenceNr, 0, new byte[random.nextInt(900)]);
      var batch = new LogRecord.Batch(LAZY, List.of(List.of(event)));
      store.store().write(batch, Durability.PROCESS).join();
    }
    if (kind == 0) {
      untilItWorks(() -> store.store().purge(pid).toCompletableFuture().join());
      expected.put(pid, new Expected());
    } else if (kind == 1) {
      long to = random.nextLong(id.highest + 1);
      untilItWorks(() -> store.store().deleteTo(pid, to).join());
      id.events.keySet().removeIf(nr -> nr <= to);
    } else if (kind == 2 && id.highest > id.snapshot) {
      LogRecord snapshot = RawStore.record(id.highest, 0, new byte[99]);
      untilItWorks(() -> store.store().saveSnapshot(pid, snapshot, 1).join());
      id.snapshot = id.highest;
    } else {
      var payloads = new byte[1 + random.nextInt(3)][];
      for (int j = 0; j < payloads.length; j++) {
        payloads[j] = new byte[random.nextInt(900)];
        random.nextBytes(payloads[j]);
      }
      long next = untilItWorks(() -> store.highest(pid)) + 1;
      assertThat(next).isEqualTo(id.highest + 1);
      untilItWorks(() -> store.write(pid, next, payloads).join());
      for (byte[] payload : payloads) {
        id.highest++;
        id.events.put(id.highest, payload);
      }
    }
  }

  /** Only a few fsyncs fail, and the store retries every second. */
  private static <T> T untilItWorks(Supplier<T> work) {
    AtomicReference<T> result = new AtomicReference<>();
    Await.until(
        "the store works again",
        () -> {
          try {
            result.set(work.get());
            return true;
          } catch (CompletionException | UncheckedIOException failedFsync) {
            return false;
          }
        });
    return result.get();
  }

  private void check(Path directory, Durability durability) throws IOException {
    new RawStore(RawStore.settings(directory, durability), new PowerCutStorage(directory))
        .useAllAndClose();
    var damage = new ArrayList<RepairReport>();
    StoreCheck.run(directory, damage::add, StoreCheckTest.NOTHING);
    assertThat(damage).isEmpty();
    try (var store =
        new RawStore(RawStore.settings(directory, durability), new PowerCutStorage(directory))) {
      for (Map.Entry<String, Expected> entry : expected.entrySet()) {
        String pid = entry.getKey();
        Expected id = entry.getValue();
        assertThat(store.highest(pid)).as(pid).isEqualTo(id.highest);
        Map<Long, byte[]> found = store.read(pid, 1);
        assertThat(found.keySet()).as(pid).containsAll(id.events.keySet());
        id.events.forEach((nr, payload) -> assertThat(found.get(nr)).isEqualTo(payload));
        if (durability == Durability.POWER) {
          assertThat(found).as("deleted stays deleted").hasSameSizeAs(id.events);
        }
        if (id.snapshot > 0) {
          assertThat(store.store().snapshots().find(pid, name -> true).get(0).sequenceNr())
              .isEqualTo(id.snapshot);
        }
      }
    }
  }
}
