package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import io.herald.persistence.MissingSegments;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Files that are away for a while, or cannot be examined, are not overwritten or forgotten. */
class AbsentFilesTest {
  private static final String SEGMENT = "segment|s";

  @TempDir Path root;
  private EmbeddedStoreSettings settings;
  private Path journal;
  private Path away;

  @BeforeEach
  void writeThreeEvents() {
    settings = RawStore.settings(root.resolve("data"), Durability.POWER);
    journal = root.resolve("data/journal");
    away = root.resolve("away");
    try (RawStore store = RawStore.withoutForce(settings)) {
      store.write("p", 1, new byte[1], new byte[2], new byte[3]).join();
    }
  }

  @Test
  void aLogThatIsPutBackIsNotOverwrittenByAWriterThatFoundItEmpty() throws IOException {
    Files.move(journal.resolve("p"), away);
    try (RawStore store = RawStore.withoutForce(settings)) {
      assertThat(store.store().forChange("p").join().view().highestSequenceNr()).isZero();
      Files.move(away, journal.resolve("p"));

      assertThatThrownBy(store.write("p", 1, new byte[9])::join).hasMessageContaining("appeared");

      assertThat(store.read("p", 1)).containsOnlyKeys(1L, 2L, 3L);
    }
  }

  @ParameterizedTest(name = "{0}, directory: {1}, restarts: {2}")
  @CsvSource({"segment|s, true, 0", "segment|s, false, 2", "q, false, 1"})
  void batchesInTheCommitLogWaitForTheirFile(String id, boolean isDirectory, int restarts)
      throws IOException {
    Path file = crash(id, store -> {});
    Path moved = isDirectory ? file.getParent() : file;
    Files.move(moved, away);
    for (int i = 0; i < restarts; i++) {
      RawStore.withoutForce(settings).useAllAndClose();
    }
    try (RawStore store = RawStore.withoutForce(settings)) {
      assertThat(store.highest(id)).isZero();
      assertThat(store.read("p", 1)).containsOnlyKeys(1L, 2L, 3L);
      Files.move(away, moved);

      Await.until("it is back", () -> !store.store().reopen(id).join() && store.highest(id) > 0);
      assertThat(store.read(id, 1)).containsOnlyKeys(1L, 2L, 3L, 4L);
    }
    assertThat(kept(id)).isEmpty();
  }

  @Test
  void batchesWaitWhileTheirFileIsUnreadableOrIncomplete() throws IOException {
    Path file = crash(SEGMENT, store -> {});
    byte[] content = Files.readAllBytes(file);
    Files.delete(file);
    Files.createDirectory(file); // cannot be opened, even by root
    RawStore.withoutForce(settings).close();
    Files.delete(file);

    try (RawStore store = RawStore.withoutForce(settings)) {
      for (int bytes : new int[] {0, LogFile.HEADER_BYTES + 1}) {
        Files.write(file, Arrays.copyOf(content, bytes));
        assertThatThrownBy(() -> store.highest(SEGMENT)).hasMessageContaining("is incomplete");
      }
      Files.write(file, content);
      assertThat(store.read(SEGMENT, 1)).containsOnlyKeys(1L, 2L, 3L, 4L);
    }
  }

  @Test
  void keptBatchesAreCountedAndPurged() throws IOException {
    Files.move(crash(SEGMENT, store -> {}).getParent(), away);
    RawStore.withoutForce(settings).close();
    var summary = StoreCheck.run(settings.directory(), damage -> {}, new MissingSegments());
    assertThat(summary.waitingBatches()).isEqualTo(3);

    try (RawStore store = RawStore.withoutForce(settings)) {
      store.store().purgeHere(SEGMENT).join();
      assertThat(kept(SEGMENT)).isEmpty();
    }
  }

  @Test
  void batchesOfDeletedFilesAreNotKept() throws IOException {
    crash(SEGMENT, store -> store.store().purgeHere(SEGMENT).join());
    Path file = crash("q", store -> store.deleteTo("q", 4));
    Files.deleteIfExists(file);
    RawStore.withoutForce(settings).close();

    assertThat(kept(SEGMENT)).isEmpty();
    assertThat(kept("q")).isEmpty();
  }

  /**
   * Writes four events and continues with the files that a crash would leave. Only the commit log
   * has the last three events. Returns the log file.
   */
  private Path crash(String id, Consumer<RawStore> lastStep) throws IOException {
    Path from = settings.directory();
    Path to = from.resolveSibling(from.getFileName() + "+");
    try (RawStore store = RawStore.withoutForce(settings)) {
      for (int nr = 1; nr <= 4; nr++) {
        store.write(id, nr, new byte[nr]).join();
      }
      lastStep.accept(store);
      try (Stream<Path> files = Files.walk(from)) {
        for (Path file : files.toList()) {
          Files.copy(file, to.resolve(from.relativize(file)));
        }
      }
    }
    settings = RawStore.settings(to, Durability.POWER);
    return to.resolve("journal").resolve(EscapedName.of(id)).resolve(LogFile.name(1));
  }

  private List<Path> kept(String id) throws IOException {
    return KeptBatches.in(settings.directory().resolve("snapshots").resolve(EscapedName.of(id)));
  }

  @Test
  void aLogCannotBeReadWhileTheJournalIsAway() throws IOException {
    try (RawStore store = RawStore.withoutForce(settings)) {
      Files.move(journal, away);
      assertThatThrownBy(() -> store.highest("p")).hasMessageContaining("journal has been deleted");

      Files.move(away, journal);
      assertThat(store.highest("p")).isEqualTo(3);
    }
  }

  @Test
  void aStoreDoesNotOpenWithoutItsJournal() throws IOException {
    Files.move(journal, away);

    try (DataDirectory data = DataDirectory.open(settings.directory())) {
      assertThatThrownBy(
              () ->
                  EmbeddedStore.open(
                      data, settings, new Storage.Disk(), Optional.empty(), Runnable::run))
          .hasMessageContaining("journal is missing. Put it back");
    }
    assertThat(journal).doesNotExist();
  }

  @Test
  void aDiskThatCannotBeExaminedIsNotTakenForFull() throws IOException {
    DiskSpace disk = DiskSpace.of(journal);
    long free = disk.freeBytes();

    Files.move(journal, away);

    assertThat(disk.freeBytes()).isEqualTo(free).isPositive();
  }
}
