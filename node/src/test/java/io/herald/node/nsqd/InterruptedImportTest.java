package io.herald.node.nsqd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService.Disk;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.imports.ImportService.Target;
import io.herald.common.format.LaterFormatException;
import io.herald.testkit.NsqdFixtures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The importer against a model of a store, which can fail at any call. */
class InterruptedImportTest {
  @TempDir Path data;

  /** Lists its changes in order, and ignores those that it already has. */
  private static final class Store implements ImportTarget {
    final List<String> changes = new ArrayList<>();
    final Set<String> keys = new HashSet<>();
    List<Disk> disks = List.of();
    boolean isDeduplicating = true;
    int stepsUntilFailure = Integer.MAX_VALUE;

    /** Each change has a step before it and one after it, where its response can be lost. */
    private void step() throws IOException {
      if (stepsUntilFailure-- == 0) {
        throw new Unavailable("interrupted");
      }
    }

    private void add(String change) {
      if (!changes.contains(change)) {
        changes.add(change);
      }
    }

    @Override
    public String location() {
      return "here";
    }

    @Override
    public StoreInfo describe() {
      return new StoreInfo("site", 100, disks, true, true);
    }

    @Override
    public Status status(Target target) {
      return new Status(
          changes.contains("create " + target),
          changes.contains("pause " + target),
          Optional.empty(),
          0,
          false);
    }

    @Override
    public void declare(String siteId, Target target, boolean pauses) throws IOException {
      step();
      add("create " + new Target(target.topic(), Optional.empty()));
      add("create " + target);
      step();
      if (pauses) {
        add("pause " + target);
      }
      step();
    }

    @Override
    public void append(String siteId, Target target, String key, ImportBatch batch)
        throws IOException {
      step();
      if (keys.add(key) || !isDeduplicating) {
        batch.messages().forEach(it -> changes.add(target + ": " + new String(it.body(), UTF_8)));
      }
      step();
    }
  }

  @BeforeEach
  void install() throws IOException {
    NsqdFixtures.install("first", data);
  }

  private void run(Store store, Duration retryTimeout) throws IOException {
    try (NsqdFiles files = NsqdFiles.lock(data, warning -> {}).orElseThrow()) {
      new NsqdImport(files, store, retryTimeout, line -> {}).run();
    }
  }

  @Test
  void anImportThatIsInterruptedAnywhereEndsTheSame() throws IOException {
    Store whole = new Store();
    run(whole, Duration.ZERO);
    assertThat(whole.changes)
        .containsSubsequence(
            "channel bank of topic payments: payments 3",
            "pause topic payments",
            "topic payments: payments 4");
    for (int step = 0; step < Integer.MAX_VALUE - whole.stepsUntilFailure; step++) {
      ImportRecord.delete(data);
      Store store = new Store();
      store.stepsUntilFailure = step;
      assertThatThrownBy(() -> run(store, Duration.ZERO)).hasMessage("interrupted");
      run(store, Duration.ZERO);
      assertThat(store.changes).as("after step %d", step).isEqualTo(whole.changes);
    }
  }

  private void migrate(Store store) throws IOException {
    try (NsqdFiles files = NsqdFiles.lock(data, warning -> {}).orElseThrow()) {
      var nsqd = new NsqdImport(files, store, Duration.ZERO, line -> {});
      new ImportMigration(files, nsqd, data, (target, key) -> store.keys.contains(key)).run();
    }
  }

  @Test
  void aMigrationThatIsInterruptedAnywhereCompletesTheImport() throws IOException {
    Store whole = new Store();
    run(whole, Duration.ZERO);
    for (int step = 0; step < Integer.MAX_VALUE - whole.stepsUntilFailure; step++) {
      ImportRecord.delete(data);
      Files.writeString(ImportLog.fileIn(data), "batch torn");
      Store store = new Store();
      store.isDeduplicating = false;
      store.stepsUntilFailure = step;
      assertThatThrownBy(() -> migrate(store)).hasMessage("interrupted");
      migrate(store);
      assertThat(store.changes).as("after step %d", step).isEqualTo(whole.changes);
      assertThat(ImportRecord.read(data).orElseThrow().isFinished()).isTrue();
      assertThat(ImportLog.fileIn(data)).doesNotExist();
    }
  }

  @Test
  void aLogThatACrashHasLeftBesideTheRecordIsDeleted() throws IOException {
    run(new Store(), Duration.ZERO);
    Files.createFile(ImportLog.fileIn(data));
    Store store = new Store();
    migrate(store);
    assertThat(store.changes).isEmpty();
    assertThat(ImportLog.fileIn(data)).doesNotExist();
  }

  @Test
  void aRecordOfALaterReleaseIsRefusedAndKept() throws IOException {
    Path record = Files.writeString(data.resolve(ImportRecord.FILE), "herald-format 2\n?");
    assertThatThrownBy(() -> run(new Store(), Duration.ZERO))
        .isInstanceOf(LaterFormatException.class);
    assertThat(record).hasContent("herald-format 2\n?");
  }

  @Test
  void anUnavailableStoreIsRetried() throws IOException {
    Store store = new Store();
    store.stepsUntilFailure = 0;
    run(store, Duration.ofHours(1));
    assertThat(ImportRecord.read(data).orElseThrow().isFinished()).isTrue();
  }

  @Test
  void nothingIsWrittenUnlessEveryDiskHasRoom() {
    Store store = new Store();
    Disk large = new Disk("node a", Optional.of(1L << 30), 1L << 30);
    store.disks = List.of(large, new Disk("node b", Optional.empty(), 0));
    assertThatThrownBy(() -> run(store, Duration.ZERO))
        .hasMessageContaining("node b, which does not respond");
    store.disks = List.of(large, new Disk("node b", Optional.of(1L << 20), 1L << 30));
    assertThatThrownBy(() -> run(store, Duration.ZERO))
        .hasMessageContaining("needs 2 MiB on node b, which has 1 MiB");
    assertThat(store.changes).isEmpty();
    assertThat(data.resolve(ImportRecord.FILE)).doesNotExist();
  }
}
