package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code ./herald start --supervise}: which exits lead to a restart. */
@Tag("long")
class SuperviseIT {
  private static final Path LAUNCHER =
      Path.of(System.getProperty("herald.launcher", "../herald")).toAbsolutePath().normalize();

  @TempDir private Path directory;

  @Test
  void aKilledNodeIsRestartedSigtermStopsBothAndTheDataIsPrivate() throws Exception {
    DataDirectory.open(directory.resolve("data")).close();
    for (String file : List.of("data/lock", "data/format")) { // as under the launcher's umask
      Files.setPosixFilePermissions(
          directory.resolve(file), PosixFilePermissions.fromString("rw-------"));
    }
    Files.setPosixFilePermissions(
        Files.createDirectories(directory.resolve("data/journal")),
        PosixFilePermissions.fromString("rwxr-xr-x"));
    try (Fork herald = start("200m").awaitLine("READY")) {
      ProcessHandle node = herald.child().orElseThrow();
      assertThat(node.destroyForcibly()).isTrue();
      herald.awaitLine("READY", 2);
      assertThat(herald.errors())
          .contains(
              "herald: the node exited with code 137, because it was killed, possibly by the"
                  + " OOM killer; restarting it in 1 s");
      ProcessHandle second = herald.child().orElseThrow();
      assertThat(second.pid()).isNotEqualTo(node.pid());

      herald.signal("TERM");
      assertThat(herald.exitCode()).isZero();
      assertThat(second.isAlive()).isFalse();
    }
    assertOtherUsersCannotReadTheData();
  }

  private void assertOtherUsersCannotReadTheData() throws IOException {
    try (Stream<Path> stored = Files.walk(directory.resolve("data"))) {
      assertThat(stored.skip(1))
          .hasSizeGreaterThan(5)
          .allSatisfy(
              file ->
                  assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                      .as("%s", file)
                      .endsWith("------"));
    }
  }

  @Test
  void aNodeWithoutEnoughMemorySaysWhatToRaise() throws Exception {
    String advice =
        "herald: the node exited with code 3, because 12m of memory is not enough: raise"
            + " HERALD_HEAP; restarting it in 1 s";
    try (Fork herald = start("12m")) {
      Await.until("the advice is printed", Fork.LIMIT, herald::errors, all -> all.contains(advice));
      herald.signal("TERM");
    }
  }

  @Test
  void anInvalidCommandLineIsNotRetried() throws Exception {
    try (Fork herald = start("200m", "--node-id=9999")) {
      assertThat(herald.exitCode()).isEqualTo(2);
      // The first use of a build also says that it creates the startup caches.
      assertThat(herald.errors()).filteredOn(line -> !line.startsWith("Optimizing")).hasSize(1);
    }
  }

  private Fork start(String heap, String... flags) throws IOException {
    List<String> command = new ArrayList<>();
    command.addAll(List.of(LAUNCHER.toString(), "start", "--supervise", "--data-path=data"));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http")) {
      command.add("--" + server + "-address=127.0.0.1:0");
    }
    command.addAll(List.of(flags));
    return Fork.start(
        directory,
        Map.of(
            "HERALD_HEAP",
            heap,
            "HERALD_GC",
            "Serial",
            "HERALD_JAVA_OPTS",
            String.join(" ", JavaCommand.SHORT_LIVED)),
        command);
  }
}
