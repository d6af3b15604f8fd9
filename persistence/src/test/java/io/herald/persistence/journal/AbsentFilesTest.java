package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files that are away for a while, or cannot be examined, are not overwritten or forgotten. */
class AbsentFilesTest {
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
