package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.file.FileStatus;
import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import io.herald.config.Durability;
import io.herald.persistence.backup.BackupPart;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.backup.BackupStream;
import io.herald.persistence.backup.LocalBackupPart;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.journal.BackedUpStore.Partition;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Backup files of a store without a broker. */
class BackupTest {
  private static final int EVENTS = 100;
  private static final int OPENED = 5; // segments in each round

  @TempDir Path directory;

  private BackedUpStore open() {
    return new BackedUpStore(directory.resolve("data"));
  }

  private static InputStream backup(BackupSource source, String... topics) {
    return BackedUpStore.backups(source, "site").open(List.of(topics));
  }

  private static byte[] save(BackupSource source) throws IOException {
    try (InputStream backup = backup(source)) {
      return backup.readAllBytes();
    }
  }

  private PointCheck.Result restore(byte[] backup, String name) throws IOException {
    return Restore.run(
        new ByteArrayInputStream(backup), directory.resolve(name), Set.of(), Progress.NONE);
  }

  private Map<String, String> restored(byte[] backup, String name) throws IOException {
    assertThat(restore(backup, name).damage()).isEmpty();
    return BackedUpStore.contents(directory.resolve(name));
  }

  private static Partition filled(BackedUpStore store, String topic) throws IOException {
    Partition partition = store.partition(topic);
    for (int event = 1; event <= 2 * EVENTS; event++) {
      partition.publish(new byte[200]);
      store.append(partition.cursor(), new byte[] {(byte) event});
      if (event == EVENTS) {
        partition.roll();
        store.snapshot(partition.cursor(), new byte[9]);
      }
    }
    return partition;
  }

  /** Reads a backup until its logs are pinned, runs an action, and reads the rest. */
  private byte[] saveAround(InputStream backup, FileTask action) throws IOException {
    try (backup) {
      var saved = new ByteArrayOutputStream();
      while (!hasLinks()) {
        int next = backup.read();
        assertThat(next).as("the backup has pinned its logs").isNotNegative();
        saved.write(next);
      }
      action.run();
      backup.transferTo(saved);
      return saved.toByteArray();
    }
  }

  private boolean hasLinks() throws IOException {
    try (var all = Files.walk(directory.resolve("data/trash"))) {
      return all.anyMatch(Files::isRegularFile);
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void aPointIsNotAffectedByLaterWritesDeletionsOrCompression(Durability durability)
      throws Exception {
    Path data = directory.resolve("data");
    try (var store =
        new BackedUpStore(RawStore.withoutForce(RawStore.settings(data, durability)))) {
      Partition partition = filled(store, "t");
      Map<String, String> before = store.contents();
      filled(store, "other");

      byte[] saved =
          saveAround(
              backup(store.source(), "t"),
              () -> {
                partition.publish(new byte[1]);
                new LogCompression(store.raw.store(), new Storage.Disk(), () -> false)
                    .compress(partition.segment(2));
                store.snapshot(partition.cursor(), new byte[3]);
                partition.delete();
              });

      assertThat(data.resolve("trash")).isEmptyDirectory();
      assertThat(restored(saved, "restored")).isEqualTo(before);
    }
  }

  /** The calls before it are for the sealed segments and the cursors. */
  private static final int BEFORE_MESSAGES = 3;

  /** Reports each call that waits for other replicas, which precedes each step that reads logs. */
  private static BackupSource observed(BackedUpStore store, IntConsumer step, List<Boolean> holds) {
    var replica =
        new LocalBackupPart.Replica() {
          private int calls;

          @Override
          public void catchUp() {
            step.accept(++calls);
          }
        };
    return new BackupSource() {
      @Override
      public DataFormat format() throws IOException {
        return store.source().format();
      }

      @Override
      public List<BackupPart> parts(List<String> topics) {
        return List.of(new LocalBackupPart(store.raw.store(), Optional.empty(), topics, replica));
      }

      @Override
      public void hold(long id, boolean isHeld) {
        holds.add(isHeld);
      }
    };
  }

  @Test
  void theCaptureIsRepeatedUnderAHoldIfRetentionRunsAfterTheCursorsWerePinned() throws Exception {
    try (BackedUpStore store = open()) {
      Partition partition = filled(store, "t");
      List<Boolean> holds = new ArrayList<>();
      var unused = save(observed(store, step -> {}, holds));
      assertThat(holds).as("an undisturbed point needs no hold").isEmpty();

      IntConsumer finishAndRemove =
          step -> {
            if (step == BEFORE_MESSAGES) {
              store.append(partition.cursor(), new byte[1]);
              partition.removeOldest();
            }
          };
      byte[] saved = save(observed(store, finishAndRemove, holds));

      assertThat(holds).containsExactly(true, false);
      assertThat(restored(saved, "restored")).isEqualTo(store.contents());
    }
  }

  @Test
  void aHoldDelaysOnlyWhatWasRequestedDuringItAndEndsWhenTheDiskIsLow() {
    try (BackedUpStore store = open()) {
      RunningBackups backups = store.raw.store().backups();
      backups.hold(1, true);
      CompletableFuture<?> first = backups.afterHolds();
      backups.hold(2, true);
      CompletableFuture<?> second = backups.afterHolds();

      backups.hold(1, false);
      assertThat(first).isDone();

      DiskSpace.of(store.raw.store()).abortBackups();
      assertThat(second).isDone();
    }
  }

  @Test
  void aDamagedRecordIsReportedByTheBackupAndTheRestoreAndTheRestIsKept() throws Exception {
    try (BackedUpStore store = open()) {
      String segment = filled(store, "t").segment(1);
      store.damage(segment);

      byte[] saved = save(store.source());

      var stream = new BackupStream(new ByteArrayInputStream(saved));
      assertThat(PointCheck.of(stream, false, Progress.NONE).damage())
          .isEqualTo(restore(saved, "restored").damage())
          .singleElement()
          .asString()
          .contains(segment, "damaged");
      try (var copy = new BackedUpStore(directory.resolve("restored"))) {
        assertThat(copy.raw.read(segment, 1)).hasSize(EVENTS - 1);
      }
    }
  }

  /** The commit log still has the event, but a backup does not contain the commit log. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aBackupRepairsWhatAFailedFsyncHasLostOrFails(boolean keepsFailing) throws Exception {
    Path data = Files.createDirectory(directory.resolve("data"));
    var disk = new PowerCutStorage(data);
    String cursor = "cursor|t|1|0|c|1";
    byte[] saved;
    try (var store =
        new BackedUpStore(new RawStore(RawStore.settings(data, Durability.POWER), disk))) {
      store.append(cursor, new byte[200]);
      store.append(cursor, new byte[200]);
      disk.failForces(keepsFailing ? Integer.MAX_VALUE : 1, true);
      store.raw.store().syncAll();
      saved = save(store.source());
      disk.failForces(0, false);
    }

    if (keepsFailing) {
      assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("aborted");
    } else {
      assertThat(restored(saved, "restored").get(cursor)).startsWith("2 records");
    }
  }

  /** An Error skips the cleanup, as kill -9 does. */
  @Test
  void anInterruptedRestoreBlocksStartupAndCanBeRetried() throws Exception {
    try (BackedUpStore store = open()) {
      filled(store, "t");
      byte[] saved = save(store.source());
      Path restored = directory.resolve("restored");
      Progress kill = (bytes, total) -> assertThat(bytes).withFailMessage("killed").isZero();

      assertThatThrownBy(
              () -> Restore.run(new ByteArrayInputStream(saved), restored, Set.of(), kill))
          .hasMessage("killed");

      assertThatThrownBy(() -> DataDirectory.open(restored))
          .hasMessageContaining("herald restore was interrupted");
      assertThat(restored(saved, "restored")).isEqualTo(store.contents());
      assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("is not empty");
    }
  }

  /** Unlike after a crash, a segment missing from its manifest would cause a conflict. */
  @Test
  void aManifestIsSavedWithExactlyItsSegments() throws Exception {
    int rounds = Volume.of(2, 8, 200);
    var due = new Semaphore(0);
    try (BackedUpStore store = open()) {
      Partition partition = store.partition("t");
      CompletableFuture<?> publisher =
          CompletableFuture.runAsync(
              () -> {
                for (int segment = 0; segment < rounds * OPENED; segment++) {
                  due.acquireUninterruptibly();
                  partition.publish(new byte[1]);
                  partition.roll();
                }
              });
      for (int round = 0; round < rounds; round++) {
        due.release(OPENED);
        var unused = restore(save(store.source()), "restored" + round);
        try (var copy = new BackedUpStore(directory.resolve("restored" + round))) {
          long opened = copy.raw.highest(partition.manifest()) / 2;
          assertThat(copy.raw.store().ids())
              .doesNotContain(partition.segment(opened + 1))
              .containsAll(LongStream.range(1, opened).mapToObj(partition::segment).toList());
        }
      }
      publisher.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    }
  }

  /** Otherwise a slow client would keep deleted messages on the disk. */
  @Test
  void sealedSegmentsAreNotPinnedWhileTheyWaitToBeSent() throws Exception {
    try (BackedUpStore store = open()) {
      Partition partition = store.partition("t");
      var noise = new byte[300_000];
      for (int segment = 0; segment < OPENED; segment++) {
        new Random(segment).nextBytes(noise);
        partition.publish(noise);
        partition.roll();
      }
      var saved = new ByteArrayOutputStream();
      try (InputStream backup = backup(store.source())) {
        saved.write(backup.readNBytes(noise.length));
        assertThat(hasLinks()).isFalse();
        partition.removeOldest();
        partition.removeOldest();
        backup.transferTo(saved);
      }

      assertThat(restored(saved.toByteArray(), "restored")).isEqualTo(store.contents());
    }
  }

  /** Otherwise deleting messages would not free any space. */
  @Test
  void aBackupIsAbortedWhenDiskSpaceIsLow() throws Exception {
    try (BackedUpStore store = open()) {
      filled(store, "t");

      byte[] saved =
          saveAround(backup(store.source()), DiskSpace.of(store.raw.store())::abortBackups);

      assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("disk is too full");
    }
  }

  @Test
  void concurrentBackupsAreLimited() throws Exception {
    try (BackedUpStore store = open()) {
      String manifest = store.partition("t").manifest();
      Deque<PinnedLogs> running = new ArrayDeque<>();
      for (int i = 0; i < PinnedLogs.RUNNING_MAX; i++) {
        running.add(new PinnedLogs(store.raw.store()));
        var unused = running.getLast().pin(manifest, 0, 0);
      }

      byte[] rejected = save(store.source());
      assertThatThrownBy(() -> restore(rejected, "rejected"))
          .hasMessageContaining("too many backups");
      running.remove().close();
      assertThat(restored(save(store.source()), "restored")).containsKey(manifest);
    }
  }

  @ParameterizedTest
  @CsvSource({"V4, 1", "V9, 9"})
  void aBackupAndItsRestoreHaveTheFormatOfTheNode(DataFormat format, int version) throws Exception {
    try (BackedUpStore store = open()) {
      store.allow(format);
      store.partition("t");

      byte[] saved = save(store.source());

      assertThat(ByteBuffer.wrap(saved).getInt(8)).isEqualTo(version);
      assertThat(restore(saved, "restored").damage()).isEmpty();
      assertThat(directory.resolve("restored/format")).hasContent("" + format.number());
      saved[11] ^= 8; // the other version
      assertThatThrownBy(() -> restore(saved, "other")).hasMessage("the backup is damaged");
    }
  }

  @Test
  void aBackupFailsIfTheFormatIsRaisedMeanwhile() throws Exception {
    try (BackedUpStore store = open()) {
      filled(store, "t");

      byte[] saved = saveAround(backup(store.source()), () -> store.allow(DataFormat.V9));

      assertThatThrownBy(() -> restore(saved, "restored")).hasMessageContaining("was raised");
    }
  }

  @Test
  void aLaterBackupIsRejectedBeforeTheTargetIsChanged() throws Exception {
    Path target = Files.createDirectory(directory.resolve("target"));
    Path interrupted = Files.createFile(target.resolve(DataDirectory.RESTORING));
    byte[] header = ByteBuffer.allocate(12).putLong(0x48455241_4C44424BL).putInt(99).array();

    assertThatThrownBy(() -> restore(header, "target"))
        .isInstanceOf(LaterFormatException.class)
        .hasMessageStartingWith("the backup has format 99");
    assertThat(FileStatus.list(target)).containsExactly(interrupted);
  }

  @Test
  @Tag("long")
  void aDamagedOrTruncatedBackupIsRejectedAndLeavesNothing() throws Exception {
    byte[] saved;
    try (BackedUpStore store = open()) {
      store.partition("t").publish(new byte[10]);
      saved = save(store.source());
    }
    Path target = Files.createDirectory(directory.resolve("target"));
    for (int at = 0; at < saved.length; at += 7) {
      byte[] truncated = Arrays.copyOf(saved, at);
      assertThatThrownBy(() -> restore(truncated, "target"))
          .hasMessage("the backup is incomplete: it is truncated");
      byte[] damaged = saved.clone();
      damaged[at] ^= 1;
      assertThatThrownBy(() -> restore(damaged, "target")).hasMessageContaining("backup");
      assertThat(target).isEmptyDirectory();
    }
  }
}
