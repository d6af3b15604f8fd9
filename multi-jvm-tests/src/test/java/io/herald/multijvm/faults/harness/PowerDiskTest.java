package io.herald.multijvm.faults.harness;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The disk loses what a real one may lose, and nothing else. */
@Tag("long")
class PowerDiskTest {
  private PowerDisk disk;
  private Path file;

  @BeforeEach
  void mount() throws Exception {
    Optional<String> obstacle = PowerDisk.obstacle();
    assumeTrue(obstacle.isEmpty(), () -> "skipped: " + obstacle.get());
    disk = PowerDisk.mount(PowerDisk.SMALL_BYTES);
    file = disk.path().resolve("file");
  }

  @AfterEach
  void unmount() throws IOException {
    if (disk != null) {
      disk.close();
    }
  }

  private static FileChannel open(Path path) throws IOException {
    return FileChannel.open(path, CREATE, READ, WRITE);
  }

  private static void write(FileChannel channel, String text, long position) throws IOException {
    channel.write(ByteBuffer.wrap(text.getBytes(US_ASCII)), position);
  }

  private static String read(FileChannel channel) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate((int) channel.size());
    channel.read(bytes, 0);
    return new String(bytes.array(), US_ASCII);
  }

  private static void sync(Path directory) throws IOException {
    try (FileChannel channel = FileChannel.open(directory, READ)) {
      channel.force(true);
    }
  }

  private void cut() throws IOException {
    disk.order("cut drop 1", "on");
  }

  @Test
  void aPowerCutLeavesWhatWasFsynced() throws IOException {
    try (FileChannel channel = open(file)) {
      write(channel, "kept", 0);
      channel.force(false);
      write(channel, "lost", 4);
      sync(disk.path());
      disk.order("cut drop 1");
      assertThatThrownBy(() -> Files.size(file)).hasMessageContaining("Input/output error");
      disk.order("on");
      assertThat(Files.readString(file)).isEqualTo("kept");
      assertThatThrownBy(() -> write(channel, "from before", 0))
          .hasMessageContaining("Input/output error");
    }
  }

  @Test
  void aNameSurvivesIfAllParentDirectoriesWereFsynced() throws IOException {
    Path directory = Files.createDirectories(disk.path().resolve("a/b"));
    Files.createFile(directory.resolve("c"));
    sync(directory);
    sync(directory.getParent());
    cut();
    assertThat(disk.path()).isEmptyDirectory();
    Files.createDirectories(directory);
    Files.createFile(directory.resolve("c"));
    sync(directory);
    sync(directory.getParent());
    sync(disk.path());
    Files.move(directory.resolve("c"), disk.path().resolve("moved"));
    cut();
    assertThat(directory.resolve("c")).exists();
    assertThat(disk.path().resolve("moved")).doesNotExist();
  }

  @Test
  void afterAFailedFsyncTheNextOneSucceedsWithoutTheData() throws IOException {
    try (FileChannel channel = open(file)) {
      sync(disk.path());
      write(channel, "lost", 0);
      disk.order("eiofsync 1 file");
      assertThatThrownBy(() -> channel.force(false)).hasMessageContaining("Input/output error");
      assertThat(read(channel)).isEqualTo("lost");
      write(channel, "kept", 4);
      channel.force(false);
      cut();
      assertThat(Files.readString(file)).isEqualTo("\0\0\0\0kept");
    }
  }

  @Test
  void afterAFailedFsyncOldDataMayBeReadAgain() throws IOException {
    try (FileChannel channel = open(file)) {
      write(channel, "old", 0);
      channel.force(false);
      write(channel, "new", 0);
      assertThat(read(channel)).isEqualTo("new");
      disk.order("failed evicted", "eiofsync 1");
      assertThatThrownBy(() -> channel.force(false)).hasMessageContaining("Input/output error");
      assertThat(read(channel)).isEqualTo("old");
    }
  }

  @Test
  void thePowerCanBeCutAtAChosenChange() throws IOException {
    disk.order("cutat 2 drop 1 rename");
    Files.createFile(file);
    Path other = Files.move(file, disk.path().resolve("other"));
    assertThat(disk.isOn()).isTrue();
    assertThatThrownBy(() -> Files.move(other, file)).hasMessageContaining("Input/output error");
    assertThat(disk.isOn()).isFalse();
  }

  @Test
  void onlyTheChosenChangesHangUntilTheDiskIsHealed() throws Exception {
    Files.createFile(file);
    disk.order("hang write file");
    Future<Path> writing = stalledWrite();
    Files.writeString(disk.path().resolve("other"), "passes");
    assertThat(writing).isNotDone();
    disk.heal();
    Await.until("the write has ended", writing::isDone);
    assertThat(writing.get()).hasContent("late");
  }

  @Test
  void aPowerCutFailsAHangingChange() throws Exception {
    disk.order("hang create");
    Future<Path> writing = stalledWrite();
    cut();
    Await.until("the write has ended", writing::isDone);
    assertThatThrownBy(writing::get).hasMessageContaining("Input/output error");
    assertThat(file).doesNotExist();
  }

  @Test
  void aStutteringDiskContinuesByItself() throws Exception {
    disk.order("stutter 50 100 write");
    Await.until(
        "a write has waited",
        () -> {
          Files.writeString(file, "again");
          return disk.stalledCount() > 0;
        });
  }

  private Future<Path> stalledWrite() throws IOException {
    FutureTask<Path> writing = new FutureTask<>(() -> Files.writeString(file, "late"));
    new Thread(writing, "stalled write").start();
    Await.until("a change waits", () -> disk.stalledCount() > 0);
    return writing;
  }

  @Test
  void aWriteCanFailOnceWithTheChosenError() throws IOException {
    disk.order("error enospc", "eiowrite 1");
    assertThatThrownBy(() -> Files.writeString(file, "a")).hasMessageContaining("No space left");
    Files.writeString(file, "b");
    assertThat(disk.failedCount()).isEqualTo(1);
  }

  @Test
  void anOpenFileOutlivesItsName() throws IOException {
    try (FileChannel channel = open(file)) {
      write(channel, "old", 0);
      Path other = Files.writeString(disk.path().resolve("other"), "another");
      Files.move(other, file, java.nio.file.StandardCopyOption.REPLACE_EXISTING);
      assertThat(Files.readString(file)).isEqualTo("another");
      assertThat(read(channel)).isEqualTo("old");
    }
  }

  @Test
  void aFullDiskHasSpaceAgainWhenAFileIsDeleted() throws IOException {
    Files.write(file, new byte[8192]);
    disk.order("room 0");
    Path other = disk.path().resolve("other");
    assertThatThrownBy(() -> Files.write(other, new byte[1])).hasMessageContaining("No space left");
    Files.delete(file);
    Files.write(other, new byte[1]);
    assertThat(Files.getFileStore(other).getUsableSpace()).isEqualTo(4096);
  }
}
