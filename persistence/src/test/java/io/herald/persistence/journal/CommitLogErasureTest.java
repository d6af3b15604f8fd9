package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Durability;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A deleted log leaves nothing in the commit log. A commit file holds about 45 events here. */
final class CommitLogErasureTest {
  private static final String SECRET = "personal data";

  @TempDir Path root;
  private long keptEvents;

  private RawStore open(Durability durability, Storage storage) {
    var settings =
        new EmbeddedStoreSettings(
            root.resolve("a"),
            durability,
            Duration.ofHours(1),
            4,
            1500,
            8192,
            1 << 20,
            1 << 20,
            256,
            16,
            1024,
            4096);
    return new RawStore(settings, storage);
  }

  private void writeKept(RawStore store, int count) {
    for (int i = 0; i < count; i++) {
      store.write("kept", ++keptEvents, new byte[60]).join();
    }
  }

  /** The first events of a log bypass the commit log. */
  private void writeSecret(RawStore store) {
    long[] nr = {0};
    Await.until(
        "the commit log has the event",
        () -> {
          store.write("deleted", ++nr[0], SECRET.getBytes(US_ASCII)).join();
          return !LiveFiles.containing(root.resolve("a/commit"), SECRET).isEmpty();
        });
  }

  private static void purge(RawStore store) {
    store.store().purge("deleted").toCompletableFuture().join();
    store.store().commitLog().eraseDeleted();
  }

  private void awaitErased() {
    var unused =
        Await.until(
            "no file has the event", () -> LiveFiles.containing(root, SECRET), List::isEmpty);
  }

  /** The event is in the active file, in the spare one, or in the part that is not reused yet. */
  @ParameterizedTest
  @CsvSource({"POWER, 0", "POWER, 30", "POWER, 70", "PROCESS, 0", "PROCESS, 30", "PROCESS, 70"})
  void theEventsOfADeletedLogLeaveTheCommitFiles(Durability durability, int laterEvents) {
    try (var store = open(durability, new Storage.Disk())) {
      writeKept(store, 30);
      writeSecret(store);
      writeKept(store, laterEvents);
      purge(store);

      awaitErased();
      writeKept(store, 100);
      assertThat(store.read("kept", 1)).hasSize((int) keptEvents);
      assertThat(LiveFiles.below(root.resolve("a/commit"))).hasSizeLessThanOrEqualTo(2);
    }
  }

  @Test
  void theOtherLogsSurviveAPowerCutAfterAnErasure() throws IOException {
    var storage = new PowerCutStorage(root.resolve("a"));
    try (var store = open(Durability.POWER, storage)) {
      writeKept(store, 5);
      writeSecret(store);
      purge(store);
      awaitErased();
      writeKept(store, 5);
      storage.copyDurable(store.store().dataDirectory().path(), root.resolve("b"));
    }
    try (var store =
        RawStore.withoutForce(RawStore.settings(root.resolve("b"), Durability.POWER))) {
      assertThat(store.read("kept", 1)).hasSize(10);
      assertThat(LiveFiles.below(root.resolve("b/commit"))).isEmpty();
    }
  }

  @Test
  void deletingALogThatHasLeftTheCommitLogErasesNothing() {
    try (var store = open(Durability.POWER, new Storage.Disk())) {
      writeSecret(store);
      writeKept(store, 200);
      store.write("kept", ++keptEvents, "recent".getBytes(US_ASCII)).join();
      purge(store);
      writeKept(store, 2);

      assertThat(LiveFiles.containing(root, SECRET)).isEmpty();
      assertThat(LiveFiles.containing(root.resolve("a/commit"), "recent")).hasSize(1);
    }
  }

  @Test
  @Tag("long") // waits for the timer
  void aDeletedLogLeavesTheHeapOfAnIdleStore() {
    try (var store = open(Durability.POWER, new Storage.Disk())) {
      writeSecret(store);
      var log = new WeakReference<>(store.log("deleted"));
      store.store().syncAll();
      store.store().purge("deleted").toCompletableFuture().join();

      Await.until(
          () -> "no file has the event",
          Duration.ofMinutes(1),
          () -> LiveFiles.containing(root, SECRET).isEmpty());
      Await.until(
          "the log is garbage",
          () -> {
            System.gc();
            return log.get() == null;
          });
    }
  }
}
