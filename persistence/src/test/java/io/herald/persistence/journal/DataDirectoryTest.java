package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.format.DataFormat;
import io.herald.config.Durability;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

final class DataDirectoryTest {
  @TempDir Path root;

  @Test
  void aDirectoryIsOpenedOnceInAProcess() {
    Path path = root.resolve("data");
    long pid = ProcessHandle.current().pid();
    try (DataDirectory held = DataDirectory.open(path)) {
      assertThat(held.path().resolve("lock")).exists();
      assertThatThrownBy(() -> DataDirectory.open(path.resolve("../data")))
          .isInstanceOf(DataDirectoryException.class)
          .hasMessage(
              "data directory " + held.path() + " is used by another process (pid " + pid + ")");
    }
    DataDirectory.open(path).close();
  }

  @Test
  @Tag("long")
  void aDirectoryHeldByAnotherProcessIsRejectedWithItsPid() throws Exception {
    Path path = root.resolve("data");
    Process other = startHolder(path);
    try {
      assertThat(other.getInputStream().read()).isEqualTo('L');
      assertThatThrownBy(() -> DataDirectory.open(path))
          .isInstanceOf(DataDirectoryException.class)
          .hasMessageEndingWith("is used by another process (pid " + other.pid() + ")");
    } finally {
      other.destroyForcibly();
      var unused = Await.exitCode(other, Duration.ofSeconds(20));
    }
    // The lock died with its process.
    DataDirectory.open(path).close();
  }

  private static Process startHolder(Path path) throws java.io.IOException {
    return new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-cp",
            System.getProperty("java.class.path"),
            LockHolder.class.getName(),
            path.toString())
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }

  /** Another process that holds the lock until it is killed. */
  static final class LockHolder {
    private LockHolder() {}

    public static void main(String[] args) throws Exception {
      try (DataDirectory held = DataDirectory.open(Path.of(args[0]))) {
        System.out.print(held.path().getNameCount() > 0 ? 'L' : '?');
        System.out.flush();
        // Exits when the parent closes the pipe, unless it is killed first.
        int unused = System.in.read();
      }
    }
  }

  @Test
  void aDirectoryThatCannotBeCreatedIsReported() throws Exception {
    Path file = Files.createFile(root.resolve("file"));
    assertThatThrownBy(() -> DataDirectory.open(file.resolve("data")))
        .hasMessageStartingWith("cannot open data directory " + file.resolve("data"));
  }

  /** A directory with one event, as a store leaves it. */
  private Path written() {
    Path path = root.resolve("data");
    try (var store = RawStore.withoutForce(RawStore.settings(path, Durability.PROCESS))) {
      store.write("p", 1, new byte[9]).join();
    }
    return path;
  }

  private static void assertForeign(Path path) {
    assertThatThrownBy(() -> DataDirectory.open(path))
        .isInstanceOf(DataDirectoryException.class)
        .hasMessageContaining("has no valid format file")
        .hasMessageNotContaining("card");
    assertThatThrownBy(() -> StoreCheck.run(path, damage -> {}, StoreCheckTest.NOTHING))
        .hasMessageMatching(".*(has no valid format file|not a data directory).*");
  }

  private void assertRejected(Path path, int found) {
    int newest = DataFormat.NEWEST.number();
    String reason =
        "data directory %s has format %d, but this release reads ".formatted(path, found)
            + (found < 3
                    ? "formats 3 to %d: start with an empty --data-path, or with the release that wrote it"
                    : "up to %d. It comes from a later release of Herald: use that release or a newer one")
                .formatted(newest);
    assertThatThrownBy(() -> DataDirectory.open(path))
        .isInstanceOf(DataDirectoryException.class)
        .hasMessage(reason);
    assertThatThrownBy(() -> StoreCheck.run(path, damage -> {}, StoreCheckTest.NOTHING))
        .as("herald verify says the same, because the lock was released")
        .isInstanceOf(DataDirectoryException.class)
        .hasMessage(reason);
    assertThat(DataDirectory.isHeld(path)).isFalse();
  }

  @Test
  void aDirectoryInThisFormatCanBeReopened() {
    Path path = written();
    assertThat(path.resolve("format")).hasContent("3\n");
    try (var store = RawStore.withoutForce(RawStore.settings(path, Durability.PROCESS))) {
      assertThat(store.highest("p")).isEqualTo(1);
    }
  }

  @Test
  void theFormatIsRaisedButNeverLowered() throws Exception {
    Path path = written();
    try (DataDirectory data = DataDirectory.open(path)) {
      assertThat(data.format()).isEqualTo(DataFormat.V4);
      data.allow(DataFormat.V9);
      data.allow(DataFormat.V4);
    }
    try (DataDirectory data = DataDirectory.open(path)) {
      assertThat(data.format()).isEqualTo(DataFormat.V9);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 99})
  void aDirectoryInAnotherFormatIsRejected(int format) throws Exception {
    Path path = written();
    Files.writeString(path.resolve("format"), format + "\n");
    assertRejected(path, format);
    assertThat(path.resolve("format")).hasContent(format + "\n");
  }

  @Test
  void aLaterFormatIsNotMistakenForAnEmptyDirectory() throws Exception {
    int next = DataFormat.NEWEST.number() + 1;
    Files.writeString(root.resolve("format"), next + "\n");
    assertRejected(root.toRealPath(), next);
  }

  /** A damaged file may contain part of another file, so the log must not quote it. */
  @ParameterizedTest
  @ValueSource(
      strings = {"{\"card\": 4711}\0\0", "\u00ff\u0080{\"card\": 4711}", "", "99999999999"})
  void aDamagedFormatIsNotQuoted(String content) throws Exception {
    Path path = written();
    Files.write(path.resolve("format"), content.getBytes(StandardCharsets.ISO_8859_1));
    assertForeign(path);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"{\"card\": 4711}", "\u00ff\u0080", "x p\n", "1", "99999999999999999999 p\n"})
  void aDamagedCleanMarkIsIgnored(String content) throws Exception {
    Path path = written();
    Files.write(path.resolve("clean"), content.getBytes(StandardCharsets.ISO_8859_1));
    try (var store = RawStore.withoutForce(RawStore.settings(path, Durability.PROCESS))) {
      assertThat(store.highest("p")).isEqualTo(1);
    }
  }

  @Test
  void aDirectoryWithoutAFormatIsRejected() throws Exception {
    Path path = written();
    Files.delete(path.resolve("format"));
    assertForeign(path);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\0\0", "3\n"})
  void aFirstStartThatCrashedIsRepeated(String format) throws Exception {
    Path path = Files.createDirectories(root.resolve("data"));
    Files.writeString(path.resolve("format"), format);
    assertThat(written().resolve("format")).hasContent("3\n");
  }

  @Test
  void theFormatIsDurableBeforeAnyOtherFileExists() throws Exception {
    var storage = new PowerCutStorage(root);
    storage.failForceOf("format");
    assertThatThrownBy(() -> DataDirectory.open(root, storage)).hasMessageContaining("error");
    assertThat(root.toFile().list()).containsExactly("format");

    DataDirectory.open(root, storage).close();
    storage.copyDurable(root, Files.createDirectory(root.resolve("cut")));
    assertThat(root.resolve("cut/format")).hasContent("3\n");
  }

  static Set<String> names() {
    return DataDirectory.NAMES;
  }

  @ParameterizedTest
  @MethodSource("names")
  void aForeignFileWithOneOfHeraldsNamesIsLeftAlone(String name) throws Exception {
    Files.writeString(root.resolve(name), "card");
    assertForeign(root);
    assertThat(root.toFile().list()).containsExactly(name);
    assertThat(root.resolve(name)).hasContent("card");
  }

  @Test
  void otherFilesAndTheOperatorsRestoreMarkAreAccepted() throws Exception {
    Path path = Files.createDirectories(root.resolve("data/lost+found")).getParent();
    Files.writeString(path.resolve("nsqd.dat"), "{}");
    Files.createFile(path.resolve("restored"));
    assertThat(written().resolve("nsqd.dat")).hasContent("{}");
  }

  @Test
  void aRestoreDoesNotTakeForeignFilesForItsLeftovers() throws Exception {
    Path kept = foreignFile("journal/2026");
    Files.createFile(root.resolve("restoring"));
    assertThatThrownBy(() -> RestoredStore.open(root, "site", false))
        .hasMessageContaining("has no valid format file");
    assertThat(kept).exists();
  }

  private Path foreignFile(String name) throws IOException {
    Files.createDirectories(root.resolve(name).getParent());
    return Files.writeString(root.resolve(name), "p\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"trash", "lock", "journal", "journal/p", "snapshots/p", "raft/0/current"})
  void aLinkInPlaceOfHeraldsFilesIsRejected(String name) throws Exception {
    Path link = written().resolve(name);
    Path kept = foreignFile("elsewhere/report");
    PrivateDirectory.delete(link);
    Files.createDirectories(link.getParent());
    Files.createSymbolicLink(link, kept.getParent());

    assertThatThrownBy(this::written).hasMessageStartingWith(link + " is a symbolic link");
    assertThat(kept).exists();
    assertThat(DataDirectory.isHeld(root.resolve("data"))).isFalse();
  }

  @Test
  void emptyingTheTrashNeverLeavesTheDataDirectory() throws Exception {
    Path path = written();
    List<Path> kept = List.of(foreignFile("elsewhere/purge"), foreignFile("elsewhere/a/report"));
    Files.createSymbolicLink(path.resolve("trash/link"), root.resolve("elsewhere"));
    Path entry = Files.createDirectory(path.resolve("trash/entry"));
    Files.createSymbolicLink(entry.resolve("link"), root.resolve("elsewhere"));
    Files.writeString(entry.resolve("purge"), "../../elsewhere\n");

    try (var store = RawStore.withoutForce(RawStore.settings(path, Durability.PROCESS))) {
      assertThat(store.highest("p")).isEqualTo(1);
    }
    assertThat(path.resolve("trash")).isEmptyDirectory();
    assertThat(kept).allSatisfy(file -> assertThat(file).exists());
  }

  @Test
  void theStoreUsesTheDirectoryThatWasOpenedBeforeTheSystem() {
    try (DataDirectory held = DataDirectory.open(root)) {
      try (var system = new StoreSystem(root, Durability.POWER)) {
        assertThat(system.store().dataDirectory()).isSameAs(held);
      }
      assertThat(DataDirectory.isHeld(root)).isTrue();
    }
    try (var system = new StoreSystem(root, Durability.POWER)) {
      assertThat(system.store().dataDirectory().path()).isEqualTo(root);
    }
    assertThat(DataDirectory.isHeld(root)).isFalse();
  }
}
