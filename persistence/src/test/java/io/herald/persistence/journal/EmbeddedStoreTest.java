package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import akka.persistence.SnapshotSelectionCriteria;
import io.herald.config.Durability;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class EmbeddedStoreTest {
  @TempDir Path directory;

  private final FaultyStorage storage = FaultyStorage.withoutForce();

  private RawStore open(Durability durability) {
    return new RawStore(RawStore.settings(directory, durability), storage);
  }

  private List<Path> files(String persistenceId, String suffix) throws IOException {
    Path log = directory.resolve("journal").resolve(EscapedName.of(persistenceId));
    if (!Files.exists(log)) {
      return List.of();
    }
    try (Stream<Path> paths = Files.list(log)) {
      return paths.filter(path -> path.toString().endsWith(suffix)).sorted().toList();
    }
  }

  private static void writeMany(
      RawStore store, String persistenceId, long from, long to, int bytes) {
    for (long i = from; i <= to; i++) {
      store.write(persistenceId, i, new byte[bytes]).join();
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void aLogIsSplitIntoFilesNamedAfterTheirFirstSequenceNumber(Durability durability)
      throws IOException {
    try (RawStore store = open(durability)) {
      writeMany(store, "p", 1, 100, 200);
      List<Path> files = files("p", ".log");
      assertThat(files).hasSizeBetween(6, 12);
      for (Path file : files) {
        assertThat(Files.size(file)).isLessThanOrEqualTo(4096);
        long first = LogFile.firstSequenceNrOf(file).orElseThrow();
        assertThat(store.read("p", first).keySet())
            .containsExactlyElementsOf(LongStream.rangeClosed(first, 100).boxed().toList());
      }
    }
    // Closing completes the indexes, so the next startup needs no scan.
    assertThat(files("p", ".idx")).hasSameSizeAs(files("p", ".log"));
  }

  @Test
  void thousandsOfWaitingDeletionsThatFailAtOnceDoNotOverflowTheStack() throws IOException {
    Deque<Runnable> tasks = new ArrayDeque<>();
    try (var raw =
        new RawStore(RawStore.settings(directory, Durability.PROCESS), storage, tasks::add)) {
      Files.createFile(directory.resolve("journal").resolve(EscapedName.of("p"))); // unreadable
      var unused = raw.store().deleteSnapshots("p", SnapshotSelectionCriteria.latest());
      List<CompletableFuture<Done>> deletions =
          LongStream.range(1, 20_000).mapToObj(to -> raw.store().deleteTo("p", to)).toList();
      while (!tasks.isEmpty()) {
        tasks.removeLast().run(); // the log fails to open before the first change ends
      }

      assertThat(deletions.stream().filter(each -> !each.isDone()).count()).isZero();
      assertThatThrownBy(deletions.get(deletions.size() - 1)::join)
          .hasCauseInstanceOf(IOException.class);
    }
  }

  @Test
  void anEventLargerThanAFileIsStored() {
    try (RawStore store = open(Durability.PROCESS)) {
      var large = new byte[3_000_000];
      large[2_999_999] = 9;
      store.write("p", 1, new byte[10]).join();
      store.write("p", 2, large, new byte[10]).join();
      store.write("p", 4, new byte[10]).join();
      assertThat(store.read("p", 1)).hasSize(4);
      assertThat(store.read("p", 2).get(2L)).isEqualTo(large);
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  @Tag("long")
  void thousandsOfLogsNeedFewOpenFiles(Durability durability) {
    int count = durability == Durability.PROCESS ? 1000 : 200;
    try (RawStore store = open(durability)) {
      for (long nr = 1; nr <= 2; nr++) {
        var writes = new ArrayList<CompletableFuture<?>>();
        for (int i = 0; i < count; i++) {
          writes.add(store.write("p-" + i, nr, new byte[] {(byte) i, (byte) nr}));
        }
        CompletableFuture.allOf(writes.toArray(CompletableFuture[]::new)).join();
      }
      assertThat(store.store().openFileCount()).isLessThanOrEqualTo(17);
      for (int i = 0; i < count; i += 61) {
        assertThat(store.read("p-" + i, 1).get(2L)).containsExactly((byte) i, (byte) 2);
      }
    }
    try (RawStore store = open(durability)) {
      assertThat(store.store().persistenceIds().join()).hasSize(count);
      assertThat(store.highest("p-" + (count - 1))).isEqualTo(2);
    }
  }

  @Test
  void deletionDropsWholeFilesAndRollsALargeActiveOne() throws IOException {
    try (RawStore store = open(Durability.PROCESS)) {
      writeMany(store, "p", 1, 100, 200);
      int before = files("p", ".log").size();
      store.deleteTo("p", 50);
      assertThat(files("p", ".log").size()).isBetween(before / 2, before / 2 + 1);
      assertThat(store.read("p", 1).keySet()).first().isEqualTo(51L);
      store.deleteTo("p", 100);
      assertThat(files("p", ".log")).isEmpty();
      assertThat(files("p", ".idx")).isEmpty();
    }
    try (RawStore store = open(Durability.PROCESS)) {
      assertThat(store.highest("p")).isEqualTo(100);
      assertThat(store.read("p", 1)).isEmpty();
      store.write("p", 101, new byte[5]).join();
      store.deleteTo("p", Long.MAX_VALUE);
      // Too small to roll the file, but the events are still deleted.
      assertThat(files("p", ".log")).hasSize(1);
      assertThat(store.read("p", 1)).isEmpty();
    }
    try (RawStore store = open(Durability.PROCESS)) {
      assertThat(store.highest("p")).isEqualTo(101);
      assertThat(store.read("p", 1)).isEmpty();
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void aPurgeDeletesAllFilesAndTheIdCanBeReused(Durability durability) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(2);
    var settings = RawStore.settings(directory, durability);
    try (var store = new RawStore(settings, storage, threads)) {
      writeMany(store, "p", 1, 50, 200);
      writeMany(store, "q", 1, 3, 20);
      store.store().snapshots().save("p", RawStore.record(50, 0, new byte[9]), 1);
      var purged = store.store().purge("p").toCompletableFuture();
      // Written during the purge, so it belongs to the new incarnation of the ID.
      CompletableFuture<?> again = store.write("p", 1, new byte[] {7});
      purged.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      again.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      assertThat(store.read("p", 1)).hasSize(1);
      assertThat(store.read("p", 1).get(1L)).containsExactly(7);
      assertThat(directory.resolve("snapshots/p")).doesNotExist();
      assertThat(store.read("q", 1)).hasSize(3);
      try (Stream<Path> trash = Files.list(directory.resolve("trash"))) {
        assertThat(trash).isEmpty();
      }
      store
          .store()
          .purge("never-written")
          .toCompletableFuture()
          .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    } finally {
      threads.shutdown();
    }
    try (RawStore store = open(durability)) {
      assertThat(store.highest("p")).isEqualTo(1);
    }
  }

  @Test
  void nothingOfAnUnknownIdStaysInMemoryAndItCanStillBeWritten() throws Exception {
    try (RawStore store = open(Durability.PROCESS)) {
      for (int i = 0; i < 100; i++) {
        assertThat(store.highest("missing-" + i)).isZero();
      }
      assertThat(store.store().logCount()).isZero();

      for (int i = 0; i < 100; i++) {
        var read = store.store().highestSequenceNr("missing-" + i);
        store.write("missing-" + i, 1, new byte[1]).join();
        read.join();
        assertThat(store.highest("missing-" + i)).isOne();
      }
    }
  }

  @Test
  void nothingStaysInMemoryOfALogThatARepairFindsPurged() throws Exception {
    try (RawStore store = open(Durability.PROCESS)) {
      store.write("p", 1, new byte[1]).join();

      store.store().replaceLog("p", target -> {}).join();

      assertThat(store.store().logCount()).isZero();
    }
  }

  @Test
  void nothingOfAPurgedIdStaysInMemory() throws Exception {
    try (RawStore store = open(Durability.PROCESS)) {
      store.write("kept", 1, new byte[1]).join();
      for (int i = 0; i < 100; i++) {
        store.write("p-" + i, 1, new byte[1]).join();
        store
            .store()
            .purge("p-" + i)
            .toCompletableFuture()
            .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
      assertThat(store.store().logCount()).isEqualTo(1);
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void anIdCanBeWrittenAgainAtAnyMomentAfterItsPurge(Durability durability) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(2);
    try (var store = new RawStore(RawStore.settings(directory, durability), storage, threads)) {
      for (int round = 0; round < Volume.of(40, 200, 2_000); round++) {
        store.write("p", 1, new byte[] {1}).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        store
            .store()
            .purge("p")
            .toCompletableFuture()
            .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        for (int spins = round % 500 * 20; spins > 0; spins--) {
          Thread.onSpinWait();
        }
        store.write("p", 1, new byte[] {2}).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        store.write("p", 2, new byte[] {3}).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        assertThat(store.read("p", 1)).as("round %d", round).hasSize(2);
        store
            .store()
            .purge("p")
            .toCompletableFuture()
            .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
    } finally {
      threads.shutdown();
    }
  }

  @Test
  void theRetryOfAFailedPurgeFreesTheSpace() throws IOException {
    var disk = new PowerCutStorage(directory);
    try (var store = new RawStore(RawStore.settings(directory, Durability.POWER), disk)) {
      writeMany(store, "p", 1, 5, 20);
      store.store().syncAll();
      disk.failForceOf("trash");
      assertThatThrownBy(store.store().purge("p").toCompletableFuture()::join)
          .hasRootCauseInstanceOf(IOException.class);
      store.store().purge("p").toCompletableFuture().join();
      assertThat(directory.resolve("trash")).isEmptyDirectory();
    }
  }

  @Test
  void anInterruptedPurgeIsFinishedAtTheNextStart() throws IOException {
    try (RawStore store = open(Durability.PROCESS)) {
      writeMany(store, "p", 1, 5, 20);
      store.store().snapshots().save("p", RawStore.record(5, 0, new byte[9]), 1);
    }
    // The state after a crash in the middle: intent written, one of two directories moved.
    Path entry = Files.createDirectories(directory.resolve("trash/1"));
    Files.writeString(entry.resolve("purge"), "p\n");
    Files.move(directory.resolve("journal/p"), entry.resolve("journal"));
    try (RawStore store = open(Durability.PROCESS)) {
      assertThat(store.highest("p")).isZero();
      assertThat(directory.resolve("snapshots/p")).doesNotExist();
      assertThat(entry).doesNotExist();
    }
  }

  @Test
  void aLateFileOfARejectedStartIsNotMistakenForALog() throws IOException {
    try (RawStore store = open(Durability.PROCESS)) {
      writeMany(store, "p", 1, 5, 20);
    }
    Files.writeString(directory.resolve("journal/p/notes.log"), "hello");
    Files.writeString(directory.resolve("journal/README"), "hello");
    try (RawStore store = open(Durability.PROCESS)) {
      assertThat(store.read("p", 1)).hasSize(5);
      assertThat(store.store().persistenceIds().join()).containsExactly("p");
    }
  }

  @Test
  void allLogsAreRecoveredAndReportedOnRequest() throws IOException {
    try (RawStore store = open(Durability.PROCESS)) {
      for (int i = 0; i < 20; i++) {
        writeMany(store, "p-" + i, 1, 3, 50);
      }
    }
    Path torn = files("p-7", ".log").get(0);
    Files.write(torn, java.util.Arrays.copyOf(Files.readAllBytes(torn), 200));
    try (RawStore store = open(Durability.PROCESS)) {
      assertThat(store.store().repairReports()).isEmpty();
      List<RepairReport> reports = store.useAll();
      assertThat(reports).hasSize(1);
      assertThat(store.store().repairReports()).hasSize(1);
      assertThat(reports.get(0).toString())
          .startsWith("TORN_TAIL in " + torn)
          .contains("p-7", "sequence numbers from 2");
    }
  }

  /**
   * The second write arrives just as the first completes, and the third right after it. The third
   * used to overtake the second, in about one round in 100,000.
   */
  @Test
  void writesToALogThatIsBeingOpenedStayInOrder() {
    ExecutorService thread = Executors.newSingleThreadExecutor();
    try {
      for (int round = 0; round < Volume.of(1_000, 5_000, 50_000); round++) {
        List<Integer> written = Collections.synchronizedList(new ArrayList<>());
        CommitStage stage =
            new CommitStage() {
              @Override
              public void submit(Commit commit) {
                written.add(commit.batch().writes().size());
                commit.confirmed().complete(Done.getInstance());
              }

              @Override
              public void close() {}
            };
        CompletableFuture<EventLog> opening = new CompletableFuture<>();
        var slot = new EmbeddedStore.LogSlot(opening, thread);
        CompletableFuture<Done> first = slot.write(stage, batch(0));
        opening.complete(null);
        for (int spins = round % 200; spins > 0 || written.isEmpty(); spins--) {
          Thread.onSpinWait();
        }
        CompletableFuture<Done> second = slot.write(stage, batch(1));
        CompletableFuture<Done> third = slot.write(stage, batch(2));
        CompletableFuture.allOf(first, second, third).join();
        assertThat(written).as("round %d", round).containsExactly(0, 1, 2);
      }
    } finally {
      thread.shutdown();
    }
  }

  private static LogRecord.Batch batch(int writes) {
    return new LogRecord.Batch("p", Collections.nCopies(writes, List.of()));
  }
}
