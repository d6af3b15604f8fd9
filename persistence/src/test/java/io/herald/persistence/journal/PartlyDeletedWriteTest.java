package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** After a crash, Raft replays a write of three events, of which the first has been deleted. */
class PartlyDeletedWriteTest {
  private static final String ID = "log";

  @TempDir private Path data;

  @BeforeEach
  void writeDeleteAndCrash() throws IOException {
    try (RawStore replica = open()) {
      write(replica);
      replica.store().apply(StoreChange.deleteEvents(ID, 1)).join();
    }
    Files.delete(data.resolve("clean"));
  }

  @Test
  void anIntactLogIsNotDamaged() {
    try (RawStore replica = open()) {
      assertThatThrownBy(() -> write(replica)).hasMessageContaining("has already been written");
      assertThat(replica.store().damaged()).isEmpty();
    }
  }

  @Test
  void aLogThatHasLostTheRestOfTheWriteIsDamaged() throws IOException {
    Path file = data.resolve("journal").resolve(ID).resolve(LogFile.name(1));
    Files.write(file, Arrays.copyOf(Files.readAllBytes(file), LogFile.HEADER_BYTES + 20));

    try (RawStore replica = open()) {
      assertThatThrownBy(() -> write(replica)).hasMessageContaining("has already been written");
      assertThat(replica.store().damaged()).containsEntry(ID, 3L);
    }
  }

  private RawStore open() {
    return RawStore.copy(RawStore.settings(data, Durability.PROCESS), new Storage.Disk());
  }

  private static void write(RawStore replica) {
    List<LogRecord> events =
        Stream.of(1, 2, 3).map(n -> RawStore.record(n, 3 - n, new byte[10])).toList();
    replica.store().apply(StoreChange.write(new LogRecord.Batch(ID, List.of(events)))).join();
  }
}
