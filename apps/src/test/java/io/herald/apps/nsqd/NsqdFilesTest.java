package io.herald.apps.nsqd;

import static io.herald.apps.nsqd.NsqdFixtures.bodies;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.apps.nsqd.DiskQueue.Mark;
import io.herald.apps.nsqd.DiskQueue.Message;
import io.herald.apps.nsqd.NsqdFiles.Queue;
import io.herald.config.SettingsLoader;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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

  private List<Message> messages(String name, Optional<Mark> last) throws IOException {
    NsqdFiles files = new NsqdFiles(data, warnings::add);
    Queue queue =
        files.queues().stream().filter(each -> each.name().equals(name)).findFirst().orElseThrow();
    List<Message> all = new ArrayList<>();
    try (DiskQueue reader = files.read(queue, last, 100)) {
      for (Message next = reader.next(); next != null; next = reader.next()) {
        all.add(next);
      }
    }
    return all;
  }

  private List<String> texts(String name, Optional<Mark> last) throws IOException {
    return messages(name, last).stream().map(each -> new String(each.body(), UTF_8)).toList();
  }

  private List<String> texts(String name) throws IOException {
    return texts(name, Optional.empty());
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
  void readingResumesAfterAnyMessage() throws IOException {
    List<Message> all = messages(AUDIT, Optional.empty());
    List<String> texts = texts(AUDIT);
    for (int n = 0; n < all.size(); n++) {
      assertThat(texts(AUDIT, Optional.of(all.get(n).mark())))
          .isEqualTo(texts.subList(n + 1, texts.size()));
    }
    assertThat(warnings).isEmpty();
  }

  @Test
  void aQueueThatHasBeenRecreatedIsReadFromItsReadPosition() throws IOException {
    assertThat(texts(AUDIT, Optional.of(new Mark(1, 0, "0123456789abcdef")))).hasSize(30);
    assertThat(texts(AUDIT, Optional.of(new Mark(1, 9999, "0123456789abcdef")))).hasSize(30);
    assertThat(texts(AUDIT, Optional.of(new Mark(7, 0, "0123456789abcdef")))).hasSize(30);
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
    var unused = NsqdImport.find(SettingsLoader.load(List.of("--data-path=none"), Map.of()), data);
    assertThatThrownBy(() -> NsqdImport.find(SettingsLoader.load(List.of(), Map.of()), data))
        .hasMessageContaining("nsqd.dat is damaged");
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void aRunningNsqdIsDetected() throws Exception {
    var settings = SettingsLoader.load(List.of("--data-path=" + data), Map.of());
    Process nsqd = new ProcessBuilder("flock", data.toString(), "sh", "-c", "echo; cat").start();
    try {
      assertThat(nsqd.getInputStream().read()).isEqualTo((int) '\n');
      assertThatThrownBy(() -> NsqdImport.find(settings, data))
          .hasMessageStartingWith("nsqd is still running on " + data);
    } finally {
      nsqd.getOutputStream().close();
    }
    assertThat(Await.exitCode(nsqd, Duration.ofSeconds(30))).isZero();
    var unused = NsqdImport.find(settings, data);
  }
}
