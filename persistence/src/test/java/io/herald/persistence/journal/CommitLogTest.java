package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import io.herald.config.Durability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commit log: one fsync shared by many logs, and recovery after a crash. */
final class CommitLogTest {
  private static final int LOGS = 20;

  @TempDir Path root;

  private RawStore open(Path directory, Storage storage) {
    return new RawStore(RawStore.settings(directory, Durability.POWER), storage);
  }

  private static byte[] payload(long nr) {
    return ("payload " + nr).getBytes(java.nio.charset.StandardCharsets.US_ASCII);
  }

  /** The first event of each log bypasses the commit log, to make the file's name durable. */
  private static void begin(RawStore store) {
    for (int i = 0; i < LOGS; i++) {
      store.write("log-" + i, 1, payload(1)).join();
    }
  }

  private static void writeAll(RawStore store, long nr) {
    writeAll(store, nr, () -> {});
  }

  /**
   * Produces at most two groups, however fast the disk is, by stalling it until all writes are
   * submitted.
   */
  private static void writeTogether(RawStore store, FaultyStorage storage, long nr) {
    storage.stall();
    writeAll(store, nr, storage::resume);
  }

  private static void writeAll(RawStore store, long nr, Runnable whenSubmitted) {
    var writes = new ArrayList<CompletableFuture<Done>>();
    for (int i = 0; i < LOGS; i++) {
      writes.add(store.write("log-" + i, nr, payload(nr)));
    }
    whenSubmitted.run();
    writes.forEach(CompletableFuture::join);
  }

  private static void check(RawStore store, long highest) {
    for (int i = 0; i < LOGS; i++) {
      var events = store.read("log-" + i, 1);
      assertThat(events).as("log-" + i).hasSize((int) highest);
      for (long nr = 1; nr <= highest; nr++) {
        assertThat(events.get(nr)).isEqualTo(payload(nr));
      }
    }
  }

  @Test
  void manyLogsShareAnFsync() {
    var storage = new FaultyStorage();
    try (var store = open(root, storage)) {
      begin(store);
      int before = storage.forces();
      for (long nr = 2; nr <= 11; nr++) {
        writeTogether(store, storage, nr);
      }
      // 200 events. The writers in a round wait for each other, so there are few groups. The commit
      // files (8 KiB here) occasionally fill up, which triggers fsyncs of the log files.
      int forces = storage.forces() - before;
      assertThat(forces).isLessThan(130);
      check(store, 11);
    }
  }

  @Test
  void oneFsyncCommitsAGroupWhileNoFileIsFull() throws Exception {
    var storage = new FaultyStorage();
    EmbeddedStoreSettings small = RawStore.settings(root, Durability.POWER);
    var large =
        new EmbeddedStoreSettings(
            small.directory(),
            small.durability(),
            small.syncInterval(),
            small.fsyncThreads(),
            small.directCommitBytes(),
            1 << 20,
            1 << 20,
            1 << 20,
            small.indexIntervalBytes(),
            small.openFilesMax(),
            small.rollDeletedBytes(),
            small.readChunkBytes());
    try (var store = new RawStore(large, storage)) {
      begin(store);
      int before = storage.forces();
      for (long nr = 2; nr <= 51; nr++) {
        writeTogether(store, storage, nr);
      }
      // 1,000 events, each of which would otherwise need a separate fsync.
      assertThat(storage.forces() - before).isLessThanOrEqualTo(50 * 2);
      check(store, 51);
    }
  }

  @Test
  void dataOnlyInTheCommitLogSurvivesAPowerCut() throws IOException {
    var storage = new PowerCutStorage(root.resolve("a"));
    try (var store = open(root.resolve("a"), storage)) {
      begin(store);
      writeAll(store, 2);
      storage.copyDurable(store.store().dataDirectory().path(), root.resolve("b"));
    }
    assertThat(commitFiles(root.resolve("b"))).isNotEmpty();
    var replayed = new PowerCutStorage(root.resolve("b"));
    try (var store = open(root.resolve("b"), replayed)) {
      replayed.copyDurable(store.store().dataDirectory().path(), root.resolve("c"));
      check(store, 2);
      assertThat(store.store().repairReports()).isEmpty();
      writeAll(store, 3);
      check(store, 3);
    }
    try (var store = open(root.resolve("c"), new PowerCutStorage(root.resolve("c")))) {
      check(store, 2); // after a second cut, which follows the replay
    }
    assertThat(commitFiles(root.resolve("b"))).as("a clean end leaves nothing").isEmpty();
  }

  @Test
  void aTornGroupIsNotReplayedButEarlierGroupsAre() throws IOException {
    var storage = new PowerCutStorage(root.resolve("a"));
    try (var store = open(root.resolve("a"), storage)) {
      begin(store);
      writeAll(store, 2);
      store.write("log-0", 3, payload(3)).join();
      storage.copyDurable(store.store().dataDirectory().path(), root.resolve("b"));
    }
    damageLastGroup(root.resolve("b"));
    try (var store = open(root.resolve("b"), new Storage.Disk())) {
      check(store, 2);
    }
    assertThat(commitFiles(root.resolve("b"))).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"HERALDCL", "HGRP", "payload 2"})
  void aCommitFileWithGroupsBehindDamageIsKept(String damaged) throws IOException {
    var storage = new PowerCutStorage(root.resolve("a"));
    try (var store = open(root.resolve("a"), storage)) {
      for (long nr = 1; nr <= 3; nr++) {
        store.write("log-0", nr, payload(nr)).join();
      }
      storage.copyDurable(store.store().dataDirectory().path(), root.resolve("b"));
    }
    Path file = commitFiles(root.resolve("b")).get(0);
    byte[] bytes = Files.readAllBytes(file);
    bytes[new String(bytes, java.nio.charset.StandardCharsets.ISO_8859_1).indexOf(damaged)] ^= 1;
    Files.write(file, bytes);
    open(root.resolve("b"), new Storage.Disk()).close();
    assertThat(commitFiles(root.resolve("b"))).singleElement().asString().endsWith(".damaged");
  }

  /** Changes a byte of the last payload in the commit log. */
  private static void damageLastGroup(Path directory) throws IOException {
    Path file = commitFiles(directory).get(0);
    byte[] bytes = Files.readAllBytes(file);
    String text = new String(bytes, java.nio.charset.StandardCharsets.ISO_8859_1);
    int at = text.lastIndexOf("payload 3");
    assertThat(at).isPositive();
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {'X'}), at);
    }
  }

  @Test
  void aPurgedAndRecreatedLogDoesNotGetOldEventsBack() throws IOException {
    var storage = new PowerCutStorage(root.resolve("a"));
    try (var store = open(root.resolve("a"), storage)) {
      begin(store);
      writeAll(store, 2);
      store.store().purge("log-0").toCompletableFuture().join();
      store.write("log-0", 1, "next".getBytes(java.nio.charset.StandardCharsets.US_ASCII)).join();
      storage.copyDurable(store.store().dataDirectory().path(), root.resolve("b"));
    }
    try (var store = open(root.resolve("b"), new Storage.Disk())) {
      assertThat(store.read("log-0", 1)).hasSize(1);
      assertThat(store.read("log-0", 1).get(1L)).asString().isEqualTo("next");
      assertThat(store.store().repairReports()).isEmpty();
    }
  }

  @Test
  void aFailedFsyncDiscardsItsGroupButNotTheNext() throws IOException {
    var storage = new FaultyStorage();
    try (var store = open(root, storage)) {
      begin(store);
      writeAll(store, 2);
      storage.failForce(true);
      assertThatThrownBy(() -> store.write("log-3", 3, new byte[50]).join())
          .hasRootCauseMessage("Input/output error");
      assertThat(store.store().health().isHealthy()).isFalse();
      assertThatThrownBy(() -> store.write("log-4", 3, payload(3)).join())
          .as("nothing is confirmed before the log files are known to be safe")
          .hasRootCauseInstanceOf(IOException.class);
      storage.failForce(false);
      writeAll(store, 3);
      check(store, 3);
      assertThat(store.store().health().isHealthy()).isTrue();
    }
    try (var store = open(root, new Storage.Disk())) {
      check(store, 3);
    }
  }

  /** The new event occupies the position where the old one would be replayed. */
  @Test
  void aFailedGroupDoesNotReappearWithItsFile() throws IOException {
    var storage = new PowerCutStorage(root.resolve("a"));
    var large = new byte[1500]; // bypasses the commit log
    var settings =
        new EmbeddedStoreSettings(
            root.resolve("a"),
            Durability.POWER,
            Duration.ofHours(1),
            4,
            large.length,
            8192,
            1024,
            8192,
            256,
            16,
            1024,
            4096);
    try (var store = new RawStore(settings, storage)) {
      store.write("p", 1, payload(1)).join();
      storage.failForceOf("1.commit");
      assertThat(store.write("p", 2, payload(2))).failsWithin(Duration.ofMinutes(1));
      storage.failForceOf("commit");
      assertThat(store.write("p", 2, payload(2))).failsWithin(Duration.ofMinutes(1));
      store.write("p", 2, large).join();
      storage.copyDurable(store.store().dataDirectory().path(), root.resolve("b"));
    }
    try (var store = open(root.resolve("b"), new Storage.Disk())) {
      assertThat(store.read("p", 1).get(2L)).hasSameSizeAs(large);
    }
  }

  @Test
  void aFullDiskRejectsWritesAndLosesNothing() {
    var storage = new FaultyStorage();
    try (var store = open(root, storage)) {
      begin(store);
      writeAll(store, 2);
      storage.fullAfter(40);
      assertThatThrownBy(() -> store.write("log-5", 3, payload(3)).join())
          .hasRootCauseInstanceOf(IOException.class);
      storage.fullAfter(Long.MAX_VALUE);
      writeAll(store, 3);
      check(store, 3);
    }
  }

  @Test
  void readersSeeDataThatIsOnlyInTheCommitLog() {
    try (var store = open(root, new FaultyStorage())) {
      begin(store);
      for (long nr = 2; nr <= 6; nr++) {
        writeAll(store, nr);
        check(store, nr);
      }
    }
  }

  @Test
  void bufferedDataSurvivesAProcessCrash() throws IOException {
    Path alive = root.resolve("a");
    EmbeddedStoreSettings small = RawStore.settings(alive, Durability.PROCESS);
    var large =
        new EmbeddedStoreSettings(
            alive,
            Durability.PROCESS,
            Duration.ofHours(1),
            4,
            1500,
            1 << 20,
            1 << 20,
            1 << 20,
            256,
            small.openFilesMax(),
            small.rollDeletedBytes(),
            small.readChunkBytes());
    long highest = 1;
    try (var store = new RawStore(large, new Storage.Disk())) {
      begin(store);
      // Commit files are created in the background; until one exists, all writes go to the log
      // files.
      for (int used = 0; used < 5; used += isCommitLogUsed(alive) ? 1 : 0) {
        writeAll(store, ++highest);
      }
      copy(alive, root.resolve("killed"));
      copy(alive, root.resolve("without"));
    }
    assertThat(commitFiles(alive)).as("a clean end leaves nothing").isEmpty();
    try (var store = open(root.resolve("killed"), new Storage.Disk())) {
      check(store, highest);
      assertThat(store.store().repairReports()).isEmpty();
    }
    for (Path file : commitFiles(root.resolve("without"))) {
      Files.delete(file);
    }
    try (var store = open(root.resolve("without"), new Storage.Disk())) {
      assertThat(store.highest("log-0")).as("only the commit log had the rest").isLessThan(highest);
    }
  }

  @Test
  void onlyAllocatedRegionsAreWrittenThroughTheMapping() throws IOException {
    var storage = new FaultyStorage();
    ByteBuffer memory = ByteBuffer.allocate(100);
    try (var file = new Storage.MappedFile(storage.create(root.resolve("mapped")), memory)) {
      storage.fullAfter(40);
      assertThatThrownBy(() -> file.writeFully(ByteBuffer.allocate(60), 0))
          .hasMessageContaining("No space left");
      file.writeFully(ByteBuffer.wrap(new byte[] {7}), 39);
      assertThat(memory.get(39)).isEqualTo((byte) 7);
      assertThatThrownBy(() -> file.writeFully(ByteBuffer.wrap(new byte[] {7}), 40))
          .hasMessageContaining("No space left");
    }
  }

  private static boolean isCommitLogUsed(Path directory) throws IOException {
    for (Path path : commitFiles(directory)) {
      try (Storage.File file = Storage.Disk.openToRead(path)) {
        if (new CommitLog.Reader(file).firstGroup() > 0) {
          return true;
        }
      }
    }
    return false;
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> paths = Files.walk(from)) {
      for (Path path : (Iterable<Path>) paths::iterator) {
        Files.copy(path, to.resolve(from.relativize(path)));
      }
    }
  }

  private static List<Path> commitFiles(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("commit"))) {
      return files.toList();
    }
  }
}
