package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code herald backup} of a node with clients, and {@code herald restore}. */
class BackupCommandTest {
  private static final int MESSAGES = 200;
  private static final int FINISHED = 50;

  @TempDir Path directory;

  @Test
  @Tag("long")
  void aNodeIsBackedUpWhileClientsKeepRunning() throws Exception {
    Path file = directory.resolve("today");
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"), "--segment-bytes=1MiB");
    node.post("/topic/create?topic=t");
    node.post("/channel/create?topic=t&channel=idle");
    node.post("/channel/create?topic=t&channel=c");
    node.publish("other", "not saved");
    Set<String> acknowledged = new TreeSet<>();
    for (int i = 0; i < MESSAGES; i++) {
      acknowledged.add("before " + i);
      node.publish("t", "before " + i);
    }
    AtomicBoolean isEnding = new AtomicBoolean();
    try (NsqConnection consumer = node.consumer("t", "c", MESSAGES)) {
      Set<String> finished = new TreeSet<>();
      for (int i = 0; i < MESSAGES; i++) { // the others are in flight
        ReceivedMessage message = NodeUnderTest.next(consumer);
        if (i < FINISHED) {
          consumer.fin(message.id());
          finished.add(message.text());
        }
      }
      CompletableFuture<?> publisher = CompletableFuture.runAsync(() -> publish(node, isEnding));
      assertThat(node.herald("backup", file.toString(), "--topic=t")).contains("is complete");
      isEnding.set(true);
      publisher.join();
      acknowledged.removeAll(finished);
    } finally {
      node.stop();
    }
    try (var files = Files.list(directory)) {
      assertThat(files).hasSize(2); // no temporary file
    }

    Path restored = directory.resolve("restored");
    assertThat(run("restore", file.toString(), "--data-path=" + restored)).isEmpty();
    assertThat(run("verify", "--data-path=" + restored)).isEmpty();
    NodeUnderTest copy = new NodeUnderTest(restored);
    assertThat(copy.running().repairs()).isEmpty();
    copy.get(404, "/topic/config?topic=other");
    assertThat(copy.counts("t", "idle").path("ready").asInt()).isGreaterThanOrEqualTo(MESSAGES);
    try (NsqConnection consumer = copy.consumer("t", "c", 1)) {
      while (!acknowledged.isEmpty()) {
        ReceivedMessage message = NodeUnderTest.next(consumer);
        acknowledged.remove(message.text());
        consumer.fin(message.id());
      }
    }
    copy.publish("t", "after the restore");
    copy.stop();
  }

  @Test
  void noIdIsIssuedTwiceHoweverOftenABackupIsRestored() throws Exception {
    Path file = directory.resolve("today");
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"));
    node.post("/topic/create?topic=t");
    node.post("/channel/create?topic=t&channel=c");
    node.herald("backup", file.toString());
    Set<String> ids = new TreeSet<>(Set.of(nextId(node)));
    for (String name : List.of("first", "second")) {
      Path restored = directory.resolve(name);
      assertThat(run("restore", file.toString(), "--data-path=" + restored)).isEmpty();
      ids.add(nextId(new NodeUnderTest(restored)));
    }
    assertThat(ids).hasSize(3);
  }

  @Test
  void noCommandChangesOrMisjudgesALaterBackup() throws Exception {
    byte[] later = ByteBuffer.allocate(99).put("HERALDBK".getBytes(UTF_8)).putInt(99).array();
    Path file = Files.write(directory.resolve("later"), later);
    Path target = directory.resolve("target");

    assertThat(
            List.of(
                run("restore", file.toString(), "--data-path=" + target),
                run("verify", "--backup=" + file),
                run("backup", file.toString(), "--list"),
                run("backup", file.toString())))
        .allMatch(line -> line.contains("has format 99") && line.contains("a later release"));
    assertThat(file).hasBinaryContent(later);
    assertThat(target).doesNotExist();
  }

  /** Publishes a message, and stops the node. */
  private static String nextId(NodeUnderTest node) throws Exception {
    node.publish("t", "new");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      return NodeUnderTest.next(consumer).id();
    } finally {
      node.stop();
    }
  }

  private static void publish(NodeUnderTest node, AtomicBoolean isEnding) {
    String body = "meanwhile".repeat(10_000);
    while (!isEnding.get()) {
      try {
        node.publish("t", body);
      } catch (Exception failure) {
        throw new AssertionError(failure);
      }
    }
  }

  @Test
  @Tag("long")
  void backupAndRestoreErrorsAreOneLine() throws Exception {
    Path file = directory.resolve("today");
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"));
    node.publish("t", "a message");
    String http = "--server=" + node.running().http();
    assertThat(run("backup", file.toString(), "--topic=none", http))
        .contains("topic none does not exist");
    assertThat(run("backup", directory.toString(), http)).contains("is not empty");
    assertThat(run("backup", "/dev/null", http)).contains("is not a regular file");
    assertThat(file).doesNotExist();
    assertThat(run("backup", file.toString(), http)).isEmpty();
    node.stop();
    assertThat(run("restore", file.toString(), "--data-path=" + directory)).contains("not empty");
    Files.write(file, Arrays.copyOf(Files.readAllBytes(file), (int) Files.size(file) - 1));
    String target = "--data-path=" + directory.resolve("new");
    assertThat(run("restore", file.toString(), target)).contains("it is truncated");
    assertThat(run("restore", file + "s", target)).contains("does not exist");
  }

  @Test
  void anEmptyMountPointIsNoNewDestination() throws Exception {
    Path mount = Files.createDirectory(directory.resolve("mount"));
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"));
    try {
      String server = "--server=" + node.running().http();
      node.herald("backup", mount.toString());
      Files.move(mount, directory.resolve("disk"));

      assertThat(run("backup", mount.toString(), server)).contains("missing or empty. Mount it");
      Files.createDirectory(mount);
      assertThat(run("backup", mount.toString(), server)).contains("missing or empty. Mount it");
      assertThat(mount).isEmptyDirectory();
      Files.createFile(mount.resolve(".herald-archive"));
      assertThat(run("backup", mount.toString(), server)).isEmpty();
    } finally {
      node.stop();
    }
  }

  @Test
  void oneOfSeveralIndependentNodesIsNoCompleteBackup() throws Exception {
    Path file = directory.resolve("today");
    NodeUnderTest node = new NodeUnderTest(directory.resolve("data"));
    try {
      String servers =
          "--server=%s,%s"
              .formatted(node.running().http(), "127.0.0.1:" + FreePort.onLoopback().getPort());

      assertThat(run("backup", file.toString(), servers))
          .contains("each node has its own messages");
      assertThat(file).doesNotExist();
    } finally {
      node.stop();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "s3://bucket, --sse=yes, --sse must be",
    "s3://bucket, --sse-kms-key=k, also needs --sse=kms",
    "backups/, --sse=s3, a directory is not encrypted"
  })
  void encryptionThatWouldBeIgnoredIsRejected(String destination, String option, String reason) {
    assertThat(run("backup", destination, "--list", option)).contains(reason);
  }

  /** Returns a command's error output; empty if it succeeds. */
  static String run(String... arguments) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, UTF_8);
    int status = HeraldCommand.run(Main.NODE, print, print, arguments);
    String text = out.toString(UTF_8);
    assertThat(status == 0 || text.lines().count() == 1).as(text).isTrue();
    return status == 0 ? "" : text;
  }
}
