package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import io.herald.persistence.LocalBackupPart;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class BackupTest {
  private static final String MANIFEST = "manifest|t|1|0";
  private static final String SEGMENT = "segment|t|1|0|";
  private static final String CURSOR = "cursor|t|1|0|" + "c".repeat(200); // has an abbreviated name
  private static final int EVENTS = 100;
  private static final int OPENED = 5; // segments in each round

  @TempDir Path directory;

  private RawStore open(String name, Durability durability) {
    return RawStore.withoutForce(RawStore.settings(directory.resolve(name), durability));
  }

  private static Backup backup(RawStore store, String... topics) {
    return new Backup(
        List.of(
            new LocalBackupPart(
                store.store(), LocalBackupPart.ofTopics(Arrays.asList(topics)), () -> {})));
  }

  private Path restore(byte[] backup, String name) throws IOException {
    Path restored = directory.resolve(name);
    List<Long> left = new ArrayList<>();
    Restore.run(
        new ByteArrayInputStream(backup), restored, (bytes, total) -> left.add(total - bytes));
    assertThat(left).as("its progress").isSortedAccordingTo(Comparator.reverseOrder()).endsWith(0L);
    return restored;
  }

  private static void write(RawStore store, String id, long from, long to) {
    for (long event = from; event <= to; event++) {
      store.write(id, event, new byte[200]).join();
    }
  }

  /** While the backup is read, the store keeps running and deletes most of the backed-up data. */
  @ParameterizedTest
  @EnumSource(Durability.class)
  void aBackupContainsTheStoreAsOfItsStart(Durability durability) throws Exception {
    byte[] saved;
    try (RawStore store = open("data", durability)) {
      for (String id : List.of("topic|t", MANIFEST, SEGMENT + 1, SEGMENT + 2, CURSOR)) {
        write(store, id, 1, EVENTS);
      }
      store.store().snapshots().save(CURSOR, RawStore.record(EVENTS, 0, new byte[9]), 1);
      store.deleteTo(CURSOR, EVENTS / 2);
      write(store, "topic|other", 1, 1);
      try (Backup backup = backup(store, "t")) {
        byte[] header = backup.readNBytes(20); // up to the size
        write(store, SEGMENT + 2, EVENTS + 1, 2 * EVENTS);
        store.deleteTo(CURSOR, EVENTS);
        store
            .store()
            .purge(SEGMENT + 1)
            .toCompletableFuture()
            .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
        byte[] rest = backup.readAllBytes();
        saved = ByteBuffer.allocate(20 + rest.length).put(header).put(rest).array();
      }
      assertThat(directory.resolve("data/trash")).isEmptyDirectory();
    }
    Path restored = restore(saved, "restored");
    assertThat(StoreCheck.run(restored, damage -> {}, new NoContents()).damagedPlaces()).isZero();
    try (RawStore store = open("restored", durability)) {
      assertThat(store.useAll()).isEmpty();
      assertThat(store.store().ids())
          .containsExactlyInAnyOrder("topic|t", MANIFEST, SEGMENT + 1, SEGMENT + 2, CURSOR);
      assertThat(store.read(SEGMENT + 1, 1)).hasSize(EVENTS);
      assertThat(store.read(SEGMENT + 2, 1)).hasSize(EVENTS);
      assertThat(store.read(CURSOR, 1)).hasSize(EVENTS / 2);
      assertThat(store.store().snapshots().find(CURSOR, any -> true)).hasSize(1);
      write(store, SEGMENT + 2, EVENTS + 1, EVENTS + 1);
    }
  }

  /** The commit log still has the event, but a backup does not contain the commit log. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aBackupRepairsWhatAFailedFsyncHasLostOrFails(boolean keepsFailing) throws Exception {
    Path data = Files.createDirectory(directory.resolve("data"));
    var disk = new PowerCutStorage(data);
    byte[] saved;
    try (var store = new RawStore(RawStore.settings(data, Durability.POWER), disk);
        Backup backup = backup(store)) {
      write(store, "topic|t", 1, 2);
      disk.failForces(keepsFailing ? Integer.MAX_VALUE : 1, true);
      store.store().syncAll();
      saved = backup.readAllBytes();
      disk.failForces(0, false);
    }
    if (keepsFailing) {
      assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("aborted");
      return;
    }
    restore(saved, "restored");
    try (RawStore store = open("restored", Durability.POWER)) {
      assertThat(store.read("topic|t", 1)).hasSize(2);
    }
  }

  /** An Error skips the cleanup, as kill -9 does. */
  @Test
  void anInterruptedRestoreBlocksStartupAndCanBeRetried() throws Exception {
    byte[] saved;
    try (RawStore store = open("data", Durability.PROCESS)) {
      write(store, "topic|t", 1, EVENTS);
      try (Backup backup = backup(store)) {
        saved = backup.readAllBytes();
      }
    }
    Path restored = directory.resolve("restored");
    Restore.Progress kill =
        (bytes, total) -> {
          throw new AssertionError("killed");
        };
    assertThatThrownBy(() -> Restore.run(new ByteArrayInputStream(saved), restored, kill))
        .hasMessage("killed");
    assertThatThrownBy(() -> DataDirectory.open(restored))
        .hasMessageContaining("herald restore was interrupted");

    restore(saved, "restored");

    try (RawStore store = open("restored", Durability.PROCESS)) {
      assertThat(store.read("topic|t", 1)).hasSize(EVENTS);
    }
    assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("is not empty");
  }

  /** Unlike after a crash, a segment missing from its manifest would cause a conflict. */
  @Test
  void aManifestIsSavedWithExactlyItsSegments() throws Exception {
    int rounds = Volume.of(2, 8, 200);
    var due = new Semaphore(0);
    try (RawStore store = open("data", Durability.PROCESS)) {
      store.write(MANIFEST, 1, new byte[1]).join();
      CompletableFuture<?> partition =
          CompletableFuture.runAsync(
              () -> {
                for (long segment = 1; segment <= (long) rounds * OPENED; segment++) {
                  due.acquireUninterruptibly();
                  store.write(SEGMENT + segment, 1, new byte[1]).join();
                  store.write(MANIFEST, segment + 1, new byte[1]).join(); // opens the next one
                }
              });
      for (int round = 0; round < rounds; round++) {
        due.release(OPENED);
        byte[] saved;
        try (Backup backup = backup(store)) {
          saved = backup.readAllBytes();
        }
        restore(saved, "restored" + round);
        try (RawStore copy = open("restored" + round, Durability.PROCESS)) {
          long opened = copy.highest(MANIFEST);
          Set<String> ids = Set.copyOf(copy.store().ids());
          assertThat(ids).doesNotContain(SEGMENT + (opened + 1));
          assertThat(ids)
              .containsAll(LongStream.range(1, opened).mapToObj(each -> SEGMENT + each).toList());
        }
      }
      partition.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    }
  }

  /** Otherwise deleting messages would not free any space. */
  @Test
  void aBackupIsAbortedWhenDiskSpaceIsLow() throws Exception {
    try (RawStore store = open("data", Durability.PROCESS);
        Backup backup = backup(store)) {
      for (String id : List.of("topic|t", "topic|u")) { // more than a page each
        store.write(id, 1, new byte[Checkpoint.PAGE_BYTES]).join();
      }
      byte[] header = backup.readNBytes(20);
      DiskSpace.of(store.store()).abortBackups();
      Path trash = directory.resolve("data/trash");
      Await.until("the links are gone", () -> trash.toFile().list().length == 0);
      byte[] rest = backup.readAllBytes();
      byte[] saved = ByteBuffer.allocate(20 + rest.length).put(header).put(rest).array();
      assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("disk is too full");
    }
  }

  @Test
  void concurrentBackupsAreLimited() throws Exception {
    try (RawStore store = open("data", Durability.PROCESS)) {
      write(store, "topic|t", 1, 1);
      Deque<Backup> running = new ArrayDeque<>();
      for (int i = 0; i < Checkpoint.RUNNING_MAX; i++) {
        running.add(backup(store));
        running.getLast().readNBytes(20);
      }
      byte[] rejected = backup(store).readAllBytes();
      assertThatThrownBy(() -> restore(rejected, "rejected"))
          .hasMessageContaining("too many backups");
      running.remove().close();
      restore(backup(store).readAllBytes(), "restored");
      for (Backup each : running) {
        each.close();
      }
    }
  }

  @Test
  void aBackupInAnotherFormatIsRejected() throws Exception {
    Path target = Files.createDirectory(directory.resolve("target"));
    for (int format : new int[] {1, 2, 5}) {
      byte[] header = ByteBuffer.allocate(12).putLong(Backup.MAGIC).putInt(format).array();
      assertThatThrownBy(() -> restore(header, "target"))
          .hasMessageStartingWith(
              "the backup has data format %d, but this release reads 4", format);
      assertThat(target).isEmptyDirectory();
    }
  }

  @Test
  @Tag("long")
  void aDamagedOrTruncatedBackupIsRejectedAndLeavesNothing() throws Exception {
    byte[] saved;
    try (RawStore store = open("data", Durability.PROCESS)) {
      write(store, "topic|t", 1, 10);
      saved = backup(store).readAllBytes();
    }
    Path target = Files.createDirectory(directory.resolve("target"));
    for (int at = 0; at < saved.length; at += 31) {
      byte[] truncated = Arrays.copyOf(saved, at);
      assertThatThrownBy(() -> restore(truncated, "target"))
          .hasMessage("the backup is incomplete: it is truncated");
      byte[] damaged = saved.clone();
      damaged[at] ^= 1;
      assertThatThrownBy(() -> restore(damaged, "target")).hasMessageContaining("backup");
      assertThat(target).isEmptyDirectory();
    }
    restore(saved, "target");
    assertThat(target).isNotEmptyDirectory();
    assertThatThrownBy(() -> restore(saved, "target")).hasMessageContaining("is not empty");
  }

  /** Never reports a missing log. */
  private static final class NoContents implements StoreCheck.Contents {
    @Override
    public boolean wants(String persistenceId) {
      return false;
    }

    @Override
    public void read(String persistenceId, long sequenceNr, String manifest, byte[] payload) {}

    @Override
    public List<String> missing(Predicate<String> exists) {
      return List.of();
    }
  }
}
