package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.backup.Restore;
import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.DiskTrace;
import io.herald.testkit.LiveFiles;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The data directory, archive and backup of a node are durable and private. */
@Isolated // records the fsyncs of the whole JVM
class DataFilesTest {
  private static final String OBJECT = "\\d+-[0-9a-f]{16}";

  @TempDir private static Path root;
  private static NodeUnderTest node;
  private static DiskTrace.Operations disk;

  @BeforeAll
  static void archiveBackUpAndRestore() throws Exception {
    try (var trace = new DiskTrace()) {
      node =
          new NodeUnderTest(
              root.resolve("data"),
              "--archive=" + Files.createDirectory(root.resolve("archive")),
              "--segment-bytes=1MiB",
              "--local-retention-age=0",
              "--retention-check-interval=100ms",
              "--min-free-space=17MiB");
      node.post("/topic/create?topic=t");
      node.post("/channel/create?topic=t&channel=c");
      node.publish("t", "x".repeat(600_000));
      Path first =
          LiveFiles.below(root.resolve("data/journal"))
              .filter(file -> file.getParent().getFileName().toString().startsWith("segment"))
              .findFirst()
              .orElseThrow();
      node.publish("t", "y".repeat(600_000)); // seals the segment
      Await.until("the segment is evicted", () -> Files.notExists(first.getParent()));
      Path file = Files.createDirectory(root.resolve("backups")).resolve("file");
      node.herald("backup", file.toString());
      try (InputStream backup = Files.newInputStream(file)) {
        Restore.run(backup, root.resolve("restored"), Set.of(), (bytes, total) -> {});
      }
      disk = trace.completed().in(root);
    }
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "data/format data",
        "data/archive-owner.tmp data data/archive-claim.tmp data",
        "archive/.+/topic=t/.+/.upload-.+ archive/.+/topic=t/[^/]+/0 archive",
        "backups/file.+part backups",
        "restored/journal/.+.log restored/restored.tmp restored"
      })
  void filesAreFsyncedAndThenTheirNames(String paths) {
    String[] inOrder = ("fsync /" + paths.replace(" ", ",fsync /")).split(",", -1);

    assertThat(disk).matches(all -> all.hasInOneThread(inOrder), paths);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "data",
        "data/journal",
        "data/commit",
        "data/snapshots",
        "data/trash",
        "data/history",
        "backups/file",
        "restored",
        "restored/journal"
      })
  void otherUsersHaveNoAccess(String path) throws IOException {
    assertThat(permissions(root.resolve(path))).endsWith("------");
  }

  /** Otherwise a foreign file with that name would not be noticed. */
  @Test
  void theDataDirectoryKnowsEveryNameInIt() {
    assertThat(root.resolve("data").toFile().list()).isSubsetOf(DataDirectory.NAMES);
  }

  @Test
  void lostObjectsAreSkippedOnlyOnceThatIsConfirmed() throws Exception {
    Path object =
        LiveFiles.below(root.resolve("archive"))
            .filter(file -> file.getFileName().toString().matches(OBJECT))
            .findFirst()
            .orElseThrow();
    assertThat(permissions(object.getParent())).endsWith("---");
    Files.delete(object);

    Await.until(
        "the command asks",
        DataFilesTest::skipWithoutConfirmation,
        printed -> printed.matches("(?s).*would discard 2 unfinished messages.*needs --yes.*"));

    node.herald("topic", "skip-lost", "t", "--yes");
    Await.until("they are skipped", DataFilesTest::depth, depth -> depth == 0);
  }

  private static String skipWithoutConfirmation() throws Exception {
    var printed = new ByteArrayOutputStream();
    var both = new PrintStream(printed, true, UTF_8);
    HeraldCommand.run(
        Main.NODE, both, both, "topic", "skip-lost", "t", "--server=" + node.running().http());
    assertThat(depth()).isEqualTo(2);
    return printed.toString(UTF_8);
  }

  @Test
  void anEphemeralTopicIsNotStored() throws Exception {
    try (NsqConnection consumer = node.consumer("fleeting#ephemeral", "c", 1)) {
      node.publish("fleeting%23ephemeral", "one");
      assertThat(NodeUnderTest.next(consumer).text()).isEqualTo("one");

      assertThat(root.resolve("data/journal").toFile().list())
          .isNotEmpty()
          .noneMatch(log -> log.contains("fleeting"));
    }
  }

  @Test
  void theConfiguredSpaceIsKeptFree() throws Exception {
    long reserve =
        Await.until(
            "the disk has been measured",
            () -> node.get("/stats?format=json").findPath("min_free_bytes").asLong(),
            bytes -> bytes > 0);

    assertThat(reserve).isEqualTo(17 << 20);
  }

  private static long depth() throws Exception {
    return node.get("/stats?format=json&topic=t").at("/topics/0/channels/0/depth").asLong();
  }

  private static String permissions(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }
}
