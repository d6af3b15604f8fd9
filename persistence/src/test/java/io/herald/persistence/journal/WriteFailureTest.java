package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.herald.config.Durability;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The store's behavior on a full or failing disk. */
final class WriteFailureTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @TempDir Path directory;

  private final FaultyStorage disk = new FaultyStorage();

  private RawStore open(Durability durability) {
    return new RawStore(RawStore.settings(directory, durability), disk);
  }

  private void assertIsWhole(RawStore store, int count) {
    assertThat(store.read("p", 1)).hasSize(count);
    assertThat(store.highest("p")).isEqualTo(count);
    assertThat(store.store().repairReports()).isEmpty();
  }

  /** Background work may report a failure late, and only a write makes the store healthy again. */
  private static void awaitHealth(RawStore store) {
    Await.until(
        "the store is healthy",
        () -> {
          store.write("other", store.highest("other") + 1, new byte[1]).join();
          return store.store().health().isHealthy();
        });
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void aFullDiskFailsTheWriteAndLeavesNoPartialRecord(Durability durability) {
    try (RawStore store = open(durability)) {
      store.write("p", 1, new byte[100]).join();
      assertThat(store.store().health().isHealthy()).isTrue();
      disk.fullAfter(70);
      assertThat(store.write("p", 2, new byte[100]))
          .failsWithin(LIMIT)
          .withThrowableThat()
          .withMessageContaining("No space left");
      assertThat(store.store().health().isHealthy()).isFalse();
      assertThat(store.store().health().reason()).contains("No space left");
      assertIsWhole(store, 1);
      disk.fullAfter(Long.MAX_VALUE);
      store.write("p", 2, new byte[100]).join();
      awaitHealth(store);
      assertIsWhole(store, 2);
    }
    try (RawStore store = open(durability)) {
      assertIsWhole(store, 2);
    }
  }

  /** A nearly full disk accepts some writes. The failed ones are recorded only in memory. */
  @Test
  void aReplicaRestartedBeforeItsRepairRecoversFromTheRaftLog() {
    EmbeddedStoreSettings settings = RawStore.settings(directory, Durability.PROCESS);
    try (RawStore store = RawStore.copy(settings, disk)) {
      store.apply("p", 1).join();
      disk.fullAfter(0);
      assertThat(store.apply("p", 2)).failsWithin(LIMIT);
      disk.fullAfter(Long.MAX_VALUE);
      store.apply("p", 3).exceptionally(rejected -> null).join();
      assertThat(store.store().damaged()).containsOnlyKeys("p");
    }
    try (RawStore store = RawStore.copy(settings, disk)) {
      for (int event = 1; event <= 3; event++) {
        store.apply("p", event).exceptionally(alreadyWritten -> null).join();
      }
      assertIsWhole(store, 3);
    }
  }

  /** Its Raft group would wait too, although the Raft log already has the events. */
  @Test
  void aReplicaAppliesWritesOfAnySizeWithoutAnFsync() {
    EmbeddedStoreSettings settings = RawStore.settings(directory, Durability.PROCESS);
    int events = (int) settings.segmentFileBytes() / 20; // more than five full files
    try (RawStore store = RawStore.copy(settings, disk)) {
      int forces = disk.forces();
      for (int event = 1; event <= events; event++) {
        store.apply("p", event).join();
      }
      assertThat(disk.forces()).isEqualTo(forces);
      assertIsWhole(store, events);
    }
  }

  /** The timer would never call {@code syncAll} again if that threw anything. */
  @Test
  void filesAreForcedAgainAfterAnOutOfMemoryError() {
    try (RawStore store = open(Durability.PROCESS)) {
      disk.lackMemory(true);
      store.write("p", 1, new byte[100]).join();
      store.write("q", 1, new byte[100]).join();
      store.store().syncAll();
      assertThat(store.store().health().isHealthy()).isFalse();
      disk.lackMemory(false);
    }
    try (RawStore store = open(Durability.PROCESS)) {
      assertIsWhole(store, 1);
    }
  }

  /** Message segments are like this: they have snapshots and still retain all their events. */
  @Test
  void aFullDiskCanBeEmptied() throws IOException {
    try (RawStore store = open(Durability.PROCESS)) {
      store.write("p", 1, new byte[100]).join();
      store.store().snapshots().save("p", RawStore.record(1, 0, new byte[9]), 1);
      disk.fullAfter(0);
      assertThat(store.store().purge("p")).succeedsWithin(LIMIT);
    }
  }

  @Test
  void aDeletionThatFailedWorksOnceThereIsSpace() throws IOException {
    try (RawStore store = open(Durability.PROCESS)) {
      store.write("p", 1, new byte[100]).join();
      store.store().snapshots().save("p", RawStore.record(1, 0, new byte[9]), 1);
      store.deleteTo("p", 1); // the snapshot is needed from now on
      disk.fullAfter(0); // removing two directories requires an intent file
      assertThat(store.store().purge("p")).failsWithin(LIMIT);
      disk.fullAfter(Long.MAX_VALUE);
      assertThat(store.store().purge("p")).succeedsWithin(LIMIT);
      assertIsWhole(store, 0);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 10, 16, 50})
  void aNewFileThatDoesNotFitLeavesNoTrace(long bytesFree) {
    try (RawStore store = open(Durability.PROCESS)) {
      disk.fullAfter(bytesFree);
      assertThat(store.write("p", 1, new byte[100])).isCompletedExceptionally();
      assertIsWhole(store, 0);
      disk.fullAfter(Long.MAX_VALUE);
      store.write("p", 1, new byte[100]).join();
      assertIsWhole(store, 1);
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void aFailedTruncationIsRetriedBeforeTheNextUse(Durability durability) {
    try (RawStore store = open(durability)) {
      store.write("p", 1, new byte[100]).join();
      disk.fullAfter(70);
      disk.failTruncate(true);
      // Large enough to go directly to the log file at either durability level.
      assertThat(store.write("p", 2, new byte[2000])).failsWithin(LIMIT);
      disk.fullAfter(Long.MAX_VALUE);
      disk.failTruncate(false);
      store.write("p", 2, new byte[100]).join();
      assertIsWhole(store, 2);
    }
    try (RawStore store = open(durability)) {
      assertIsWhole(store, 2);
    }
  }

  /** A clean-shutdown marker would make the next startup assume that these bytes are on disk. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFailedTruncationIsRetriedAtShutdownOrTheShutdownIsNotClean(boolean recovers) {
    Path cleanMark;
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[100]).join();
      cleanMark = store.log("p").context().data().cleanMark();
      disk.failForce(true);
      disk.failTruncate(true);
      assertThat(store.write("p", 2, new byte[2000])).failsWithin(LIMIT);
      disk.failForce(false);
      disk.failTruncate(!recovers);
    }
    assertThat(Files.exists(cleanMark)).isEqualTo(recovers);
    try (RawStore store = open(Durability.POWER)) {
      assertIsWhole(store, recovers ? 1 : 2);
    }
  }

  /** In the replicated store, the Raft state provides the log lengths at each startup. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCleanShutdownDoesNotVouchForALogThatWasNotOpenedSinceACrash(boolean isExpected)
      throws IOException {
    Path cleanMark;
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[100]).join();
      cleanMark = store.log("p").context().data().cleanMark();
    }
    Files.delete(cleanMark);
    try (RawStore store = open(Durability.POWER)) {
      if (isExpected) {
        store.store().expect("p", 1);
      }
    }
    for (boolean isForced : new boolean[] {true, false}) {
      try (RawStore store = open(Durability.POWER)) {
        if (isExpected) {
          store.store().expect("p", 1);
        }
        int before = disk.forces();
        assertIsWhole(store, 1);
        assertThat(disk.forces() > before).isEqualTo(isForced);
      }
    }
  }

  /** After a standalone recovery, only the marker records the length of an unused log. */
  @Test
  void aCleanShutdownKeepsTheLengthOfALogThatWasNotOpened() {
    try (RawStore store = open(Durability.POWER)) {
      store.store().expect("p", 7);
    }
    open(Durability.POWER).close();
    try (RawStore store = open(Durability.POWER)) {
      assertThat(store.useAll()).extracting(RepairReport::toSequenceNr).containsExactly(7L);
    }
  }

  @Test
  void aFileThatFailsToCloseDoesNotKeepOthersOpen() throws IOException {
    try (var handles = new FileHandles(disk, 2)) {
      disk.failClose(true);
      handles.create(directory.resolve("a")).close();
      handles.create(directory.resolve("b")).close();
      assertThatIOException().isThrownBy(() -> handles.forgetAll(directory));
      assertThat(handles.openCount()).isZero();
      handles.open(directory.resolve("a")).close();
      handles.open(directory.resolve("b")).close();
      assertThatIOException().isThrownBy(() -> handles.create(directory.resolve("c"))); // evicts a
      assertThat(handles.openCount()).isOne();
      disk.failClose(false);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 60})
  void aFailedFsyncFailsAndRollsBackTheWrite(int before) {
    try (RawStore store = open(Durability.POWER)) {
      for (int i = 1; i <= before; i++) {
        store.write("p", i, new byte[100]).join();
      }
      disk.failForce(true);
      assertThat(store.write("p", before + 1, new byte[100]))
          .failsWithin(LIMIT)
          .withThrowableThat()
          .withMessageContaining("Input/output error");
      assertThat(store.store().health().isHealthy()).isFalse();
      disk.failForce(false);
      assertIsWhole(store, before);
      store.write("p", before + 1, new byte[100]).join();
      awaitHealth(store);
      assertIsWhole(store, before + 1);
    }
    try (RawStore store = open(Durability.POWER)) {
      assertIsWhole(store, before + 1);
    }
  }

  /** Otherwise, the log would reject this sequence number until the next restart. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 60})
  void anOutOfMemoryErrorFailsAndRollsBackTheWrite(int before) {
    try (RawStore store = open(Durability.POWER)) {
      for (int i = 1; i <= before; i++) {
        store.write("p", i, new byte[100]).join();
      }
      disk.lackMemory(true);
      assertThat(store.write("p", before + 1, new byte[100])).failsWithin(LIMIT);
      disk.lackMemory(false);
      assertIsWhole(store, before);
      assertThat(store.write("p", before + 1, new byte[50])).succeedsWithin(LIMIT);
      assertIsWhole(store, before + 1);
    }
    try (RawStore store = open(Durability.POWER)) {
      assertIsWhole(store, before + 1);
    }
  }

  /** As with btrfs, or when Linux needs the memory. The commit log still has the event. */
  @Test
  void aReaderGetsDataLostByAFailedFsync() throws IOException {
    var cut = new PowerCutStorage(directory);
    try (var store = new RawStore(RawStore.settings(directory, Durability.POWER), cut)) {
      store.write("p", 1, new byte[100]).join();
      store.write("p", 2, new byte[100]).join();
      assertIsWhole(store, 2); // from the log file, which has it now
      cut.failForces(1, true);
      store.store().syncAll();
      assertIsWhole(store, 2);
    }
  }

  /** Linux forgets a failed background write if it evicts the inode of the closed file. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWriteLostWhileItsFileWasClosedIsRestored(boolean isLost) throws IOException {
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[100]).join();
      store.write("p", 2, new byte[100]).join();
      assertIsWhole(store, 2); // from the log file, which has it now
      closeFile(store, id -> store.write(id, 1, new byte[1]), isLost);

      store.store().syncAll();
      assertThat(store.log("p").failedFsyncs()).isEqualTo(isLost ? 1 : 0);
      store.store().syncAll();
      assertIsWhole(store, 2);
    }
    try (RawStore store = open(Durability.POWER)) {
      assertIsWhole(store, 2);
    }
  }

  /** Otherwise, the Raft log would drop the entries that this replica lacks. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReplicaNoticesAWriteLostWhileItsFileWasClosed(boolean isLost) throws IOException {
    try (RawStore store = RawStore.copy(RawStore.settings(directory, Durability.PROCESS), disk)) {
      store.apply("p", 1).join();
      store.apply("p", 2).join();
      closeFile(store, id -> store.apply(id, 1), isLost);

      store.store().syncAll();
      assertThat(store.store().damaged().containsKey("p")).isEqualTo(isLost);
    }
  }

  /** Uses other logs until the file of "p" is closed, and optionally zeroes its last record. */
  private void closeFile(
      RawStore store, Function<String, CompletableFuture<?>> write, boolean losesWrite)
      throws IOException {
    Path file = store.log("p").view().files().get(0).path();
    for (int other = 0;
        other < RawStore.settings(directory, Durability.POWER).openFilesMax();
        other++) {
      write.apply("other" + other).join();
    }
    if (losesWrite) {
      try (Storage.File target = disk.open(file)) {
        target.writeFully(ByteBuffer.allocate(120), target.bytes() - 120);
      }
    }
  }

  /** Linux reports a failure to one caller only, and the commit log lacks a large batch. */
  @Test
  void aWriteLostByAnotherThreadsFsyncIsNotAcknowledged() throws IOException {
    var cut = new PowerCutStorage(directory);
    try (var store = new RawStore(RawStore.settings(directory, Durability.POWER), cut)) {
      store.write("p", 1, new byte[100]).join();
      store.write("p", 2, new byte[100]).join();
      assertIsWhole(store, 2);
      Path file =
          LiveFiles.below(directory).filter(any -> any.endsWith(LogFile.name(1))).findAny().get();
      var large = new CompletableFuture<CompletableFuture<?>>();
      cut.whileFailing(
          () -> {
            large.complete(store.write("p", 3, new byte[2000]));
            Await.until("it is in the file", () -> LiveFiles.bytes(file) > 2200);
          });
      cut.failForces(1, true);
      store.store().syncAll();

      assertThat(large.getNow(null)).failsWithin(LIMIT);
      assertIsWhole(store, 2);
      store.write("p", 3, new byte[2000]).join();
      assertIsWhole(store, 3);
    }
  }

  /** The next file has the same name, and only one of the two would see a failed fsync. */
  @Test
  void aRolledBackFileIsNoLongerFsynced() {
    try (RawStore store = open(Durability.POWER)) {
      disk.failForce(true);
      assertThat(store.write("p", 1, new byte[2000])).failsWithin(LIMIT);
      disk.failForce(false);
      store.write("p", 1, new byte[100]).join();
      int before = disk.forces();
      store.store().syncAll();
      assertThat(store.store().health().isHealthy()).isTrue();
      assertThat(disk.forces() - before).isOne();
    }
  }

  /** It would fail a concurrent write. */
  @Test
  void deletingAFileBeforeItsFsyncIsNotAFailure() throws IOException {
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[9000]).join();
      store.write("p", 2, new byte[100]).join();
      store.deleteTo("p", 1);
      store.store().syncAll();
      assertThat(store.log("p").failedFsyncs()).isZero();
    }
  }

  @Test
  void anIndexThatIsDeletedWhileItGrowsIsWrittenAgain() throws IOException {
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[300]).join();
      store.write("p", 2, new byte[300]).join();
      store.store().syncAll();
      Path index = store.log("p").view().files().get(0).indexPath();
      Files.delete(index);
      store.write("p", 3, new byte[2000]).join();
      store.store().syncAll();
      assertThat(store.store().health().isHealthy()).isTrue();
      assertThat(index).exists();
    }
  }

  @Test
  void aPendingTruncationIsDroppedWhenTheFileIsDeleted() throws IOException {
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[2000]).join();
      disk.fullAfter(70);
      disk.failTruncate(true);
      assertThat(store.write("p", 2, new byte[1600])).failsWithin(LIMIT);
      disk.fullAfter(Long.MAX_VALUE);
      disk.failTruncate(false);
      store.deleteTo("p", 1);
      assertThat(store.write("p", 2, new byte[100])).succeedsWithin(LIMIT);
    }
  }

  /** Otherwise the next log with this name would be written to the deleted file. */
  @Test
  void aReaderDuringAPurgeLeavesNoFileOpen() throws IOException {
    try (RawStore store = open(Durability.POWER)) {
      store.write("p", 1, new byte[100]).join();
      EventLog log = store.log("p");
      log.purge(() -> new LogReader(log, 1, 1).read((header, body) -> true));
      assertThat(store.store().openFileCount()).isZero();
    }
  }

  /**
   * A failed write is on disk at the end of one file, and the next file starts with its sequence
   * number.
   */
  @Test
  void aRolledBackWriteDoesNotReappearAfterAPowerCut(@TempDir Path image) throws IOException {
    var cut = new PowerCutStorage(directory);
    try (var store = new RawStore(RawStore.settings(directory, Durability.POWER), cut)) {
      store.write("p", 1, new byte[100]).join();
      var group = new CompletableFuture<CompletableFuture<?>>();
      cut.whileFailing( // blocks the store so that these two are written together
          () -> {
            var unused = store.write("p", 2, new byte[100]);
            group.complete(store.write("p", 3, new byte[9000]));
          });
      cut.failForces(1, false);
      cut.failForceOf(LogFile.name(3));
      assertThat(store.write("other", 1, new byte[100])).failsWithin(LIMIT);
      assertThat(group.getNow(null)).failsWithin(LIMIT);
      store.write("p", 2, new byte[200]).join();
      cut.copyDurable(directory, image);
    }
    try (var store = new RawStore(RawStore.settings(image, Durability.POWER), disk)) {
      assertThat(store.read("p", 1).get(2L)).hasSize(200);
      assertIsWhole(store, 2);
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void onlyPowerDurabilityWaitsForTheDisk(Durability durability) {
    try (RawStore store = open(durability)) {
      int before = disk.forces();
      store.write("p", 1, new byte[100]).join();
      store.write("p", 2, new byte[100]).join();
      assertThat(disk.forces() - before).isEqualTo(durability == Durability.POWER ? 2 : 0);
    }
    assertThat(disk.forces()).isPositive();
  }
}
