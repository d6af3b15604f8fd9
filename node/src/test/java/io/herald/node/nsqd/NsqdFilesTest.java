package io.herald.node.nsqd;

import static io.herald.testkit.NsqdFixtures.bodies;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ImportService.Target;
import io.herald.config.SettingsLoader;
import io.herald.node.nsqd.NsqdFiles.Queue;
import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqdFixtures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Reading nsqd's files, as it wrote them and with damage. */
class NsqdFilesTest {
  private static final String AUDIT = "orders:audit";

  @TempDir Path data;
  private final List<String> warnings = new ArrayList<>();

  @BeforeEach
  void install() throws IOException {
    NsqdFixtures.install("first", data);
  }

  private List<String> texts(String name) throws IOException {
    List<String> all = new ArrayList<>();
    try (NsqdFiles files = NsqdFiles.lock(data, warnings::add).orElseThrow()) {
      Target target =
          files.queues().stream()
              .map(Queue::target)
              .filter(each -> NsqdFiles.nameOf(each).equals(name))
              .findFirst()
              .orElseThrow();
      try (DiskQueue reader = files.read(target, 100)) {
        for (Message next = reader.next(); next != null; next = reader.next()) {
          all.add(new String(next.body(), UTF_8));
        }
      }
    }
    return all;
  }

  private Inventory inventory() throws IOException {
    try (NsqdFiles files = NsqdFiles.lock(data, warnings::add).orElseThrow()) {
      return Inventory.of(files, 100);
    }
  }

  private StartupImport find(String... flags) {
    return StartupImport.find(SettingsLoader.load(List.of(flags), Map.of()), data);
  }

  private Path audit(String part) {
    return data.resolve(AUDIT + ".diskqueue." + part + ".dat");
  }

  @Test
  void aQueueIsReadFromItsReadPositionAcrossFiles() throws IOException {
    assertThat(texts(AUDIT)).containsExactlyInAnyOrderElementsOf(bodies("orders", 1, 30));
    assertThat(texts("orders:billing"))
        .containsExactlyInAnyOrderElementsOf(bodies("orders", 19, 30, 3, 9, 17));
    assertThat(texts("orders:idle")).isEmpty();
    assertThat(texts("orders")).isEmpty();
    assertThat(warnings).isEmpty();
  }

  @Test
  void theMetadataOfAnOldNsqdIsReadUnlessItIsAmbiguous() throws IOException {
    Inventory current = inventory();
    Files.move(data.resolve("nsqd.dat"), data.resolve("nsqd.361.dat"));
    assertThat(inventory()).isEqualTo(current);
    Files.writeString(data.resolve("nsqd.7.dat"), "{}");
    assertThatThrownBy(this::inventory).hasMessageContaining("nsqd.361.dat and nsqd.7.dat");
    Files.copy(data.resolve("nsqd.361.dat"), data.resolve("nsqd.dat"));
    assertThat(inventory()).isEqualTo(current);
  }

  @Test
  void theFingerprintCoversTheBodies() throws IOException {
    String before = inventory().fingerprint();
    byte[] bytes = Files.readAllBytes(audit("000001"));
    bytes[bytes.length - 1]++;
    Files.write(audit("000001"), bytes);
    assertThat(inventory().fingerprint()).isNotEqualTo(before);
  }

  @Test
  void staleOrMissingPositionsLoseNothing() throws IOException {
    Files.writeString(audit("meta"), "1\n0,0\n0,38\n");
    assertThat(texts(AUDIT)).hasSize(30);
    Files.delete(audit("meta"));
    assertThat(texts(AUDIT)).hasSize(30);
    assertThat(warnings).isEmpty();
    Files.writeString(audit("meta"), "30\n0,");
    assertThat(texts(AUDIT)).hasSize(30);
    assertThat(warnings).singleElement().asString().contains("meta.dat is damaged");
  }

  @Test
  void damageCostsOnlyTheRestOfItsFileAndIsReported() throws IOException {
    byte[] intact = Files.readAllBytes(audit("000001"));
    Files.write(audit("000001"), Arrays.copyOf(intact, intact.length - 1));
    assertThat(texts(AUDIT)).hasSize(29);
    intact[39] = -1; // the size of the second record
    Files.write(audit("000001"), intact);
    assertThat(texts(AUDIT)).hasSize(19);
    Files.move(audit("000001"), Path.of(audit("000001") + ".bad"));
    assertThat(texts(AUDIT)).hasSize(18);
    assertThat(warnings)
        .satisfiesExactly(
            line -> assertThat(line).contains("000001.dat has no valid message at byte 429 of 467"),
            line -> assertThat(line).contains("000001.dat has no valid message at byte 39 of 468"),
            line -> assertThat(line).contains("000001.dat.bad"),
            line -> assertThat(line).contains("missing or truncated"));
  }

  @Test
  void aReadErrorIsNotTheEndOfAQueue() throws IOException {
    Files.delete(audit("meta"));
    Files.createDirectory(audit("meta"));
    assertThatThrownBy(() -> texts(AUDIT)).isInstanceOf(IOException.class);
  }

  @Test
  void queuesThatAreNotListedAreFoundUnlessTheyAreEphemeral() throws IOException {
    Files.writeString(data.resolve("nsqd.dat"), "{\"topics\":null}");
    Files.copy(audit("000000"), data.resolve("a#ephemeral:b.diskqueue.000000.dat"));
    assertThat(texts("payments:bank")).hasSize(3);
    assertThat(warnings).singleElement().asString().contains("a#ephemeral:b");
  }

  @Test
  void theWorkingDirectoryCountsOnlyWithoutADataPath() throws Exception {
    Files.writeString(data.resolve("nsqd.dat"), "{\"topics\":[");
    find("--data-path=none").close();
    assertThatThrownBy(this::find).hasMessageContaining("nsqd.dat is damaged");
  }

  @Test
  void spellingOutTheWorkingDirectoryDoesNotAbandonTheStore(@TempDir Path other)
      throws IOException {
    createStore(data.resolve("data"));
    assertThatThrownBy(() -> find("--data-path=."))
        .hasMessageContaining("start with --data-path=" + data.resolve("data"));
    createStore(other);
    var defaults = SettingsLoader.load(List.of(), Map.of());
    assertThatThrownBy(() -> StartupImport.find(defaults, other))
        .hasMessageContaining("start with --data-path=" + other);
  }

  private static void createStore(Path directory) throws IOException {
    DataDirectory.open(directory).close();
    Files.createDirectories(directory.resolve("journal/topic"));
  }

  @Test
  void theDefaultStoreStillFindsItsImportIfItsPathIsSpelledOut() throws IOException {
    Files.writeString(data.resolve("nsqd.dat"), "{\"topics\":[");
    find("--data-path=data").close();
    Files.createFile(data.resolve(ImportRecord.FILE));
    assertThatThrownBy(() -> find("--data-path=data")).hasMessageContaining("nsqd.dat is damaged");
  }

  @Test
  void aClusterNodeLeavesTheImportToTheCommand() {
    try (StartupImport node =
            find(
                "--store=replicated",
                "--cluster-address=127.0.0.1:1",
                "--cluster-seed=127.0.0.1:3");
        StartupImport command = find()) {
      assertThat(node.warnings()).singleElement().asString().endsWith("herald import " + data);
      assertThat(command.warnings()).isEmpty();
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void nsqdAndHeraldExcludeEachOther() throws Exception {
    Process nsqd = new ProcessBuilder("flock", data.toString(), "sh", "-c", "echo; cat").start();
    try {
      assertThat(nsqd.getInputStream().read()).isEqualTo((int) '\n');
      assertThatThrownBy(this::find).hasMessageContaining("is still running on " + data);
    } finally {
      nsqd.getOutputStream().close();
    }
    assertThat(Await.exitCode(nsqd, Duration.ofSeconds(30))).isZero();
    StartupImport herald = find();
    assertThat(canLock()).isFalse();
    herald.close();
    assertThat(canLock()).isTrue();
  }

  private boolean canLock() throws IOException {
    Process nsqd = new ProcessBuilder("flock", "-n", data.toString(), "true").start();
    return Await.exitCode(nsqd, Duration.ofSeconds(30)) == 0;
  }
}
