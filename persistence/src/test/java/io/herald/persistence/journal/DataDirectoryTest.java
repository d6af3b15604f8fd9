package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import io.herald.testkit.Await;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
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

  private void assertRefused(Path path, String found) {
    String reason =
        "data directory "
            + path
            + " has "
            + found
            + ", but this release reads formats 3 and 4: start with an empty --data-path, or with the"
            + " release that wrote it";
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

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5})
  void aDirectoryInAnotherFormatIsRejected(int format) throws Exception {
    Path path = written();
    Files.writeString(path.resolve("format"), format + "\n");
    assertRefused(path, "format " + format);
    assertThat(path.resolve("format")).hasContent(format + "\n");
  }

  @Test
  void aLaterFormatIsNotMistakenForAnEmptyDirectory() throws Exception {
    Files.writeString(root.resolve("format"), "5\n");
    assertRefused(root.toRealPath(), "format 5");
  }

  /** A damaged file may contain part of another file, so the log must not quote it. */
  @ParameterizedTest
  @ValueSource(
      strings = {"{\"card\": 4711}\0\0", "\u00ff\u0080{\"card\": 4711}", "", "99999999999"})
  void aDamagedFormatIsNotQuoted(String content) throws Exception {
    Path path = written();
    Files.write(path.resolve("format"), content.getBytes(StandardCharsets.ISO_8859_1));
    assertRefused(path, "a damaged format file");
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
    assertRefused(path, "data without a format number");
  }

  @Test
  void aDirectoryWithoutDataGetsThisFormat() throws Exception {
    Path path = Files.createDirectories(root.resolve("data"));
    Files.createDirectories(path.resolve("journal"));
    Files.createFile(path.resolve("lock"));
    Files.createFile(path.resolve("format")); // power failed right after it was created
    assertThat(written().resolve("format")).hasContent("3\n");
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
