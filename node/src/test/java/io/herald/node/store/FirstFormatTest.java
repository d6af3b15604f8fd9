package io.herald.node.store;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.ActorSystem;
import io.herald.cluster.node.FormatInUse;
import io.herald.common.format.DataFormat;
import io.herald.node.site.FormatAgreement;
import io.herald.persistence.journal.DataDirectory;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The format with which a node begins, before its cluster has agreed on one. */
class FirstFormatTest {
  private final ActorSystem system = ActorSystem.create();

  @AfterEach
  void stop() {
    system.terminate();
    system.getWhenTerminated().toCompletableFuture().join();
  }

  @ParameterizedTest
  @CsvSource({
    "V4, 0, V9, V9",
    "V4, 10, V9, V9",
    "V9, 4, V9, V9",
    "V10, 9, V10, V9",
    "V10, 10, V10, V10"
  })
  void aStoreIsRaisedOnlyWhenTheNodeBeginsToWrite(
      DataFormat before, int saved, DataFormat after, DataFormat written, @TempDir Path path)
      throws Exception {
    try (DataDirectory directory = DataDirectory.open(path)) {
      directory.allow(before);
      if (saved > 0) {
        Files.writeString(path.resolve("format-in-use.json"), "{\"inUse\":" + saved + "}");
      }
      FormatInUse writers = FormatInUse.of(system);
      var store = new EmbeddedNodeStore(null, directory, null);
      var agreement = new FormatAgreement(store, path, writers, Runnable::run);
      assertThat(directory.format()).as("while it may still be refused").isEqualTo(before);

      agreement.beginWriting();

      assertThat(directory.format()).isEqualTo(after);
      assertThat(writers.get()).isEqualTo(written);
      assertThat(agreement.describe().inUse()).isEqualTo(written.number());
    }
  }
}
