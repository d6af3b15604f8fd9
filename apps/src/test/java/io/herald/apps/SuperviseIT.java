package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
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
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  @TempDir private Path directory;

  @Test
  void aKilledNodeIsRestartedAndSigtermStopsBoth() throws Exception {
    try (Fork herald = start(directory).awaitLine("READY")) {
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
  }

  @Test
  void aNodeWithoutEnoughMemorySaysWhatToRaise() throws Exception {
    try (Fork herald = startWithHeap("12m", directory).awaitError()) {
      assertThat(herald.errors())
          .contains(
              "herald: the node exited with code 3, because 12m of memory is not enough: raise"
                  + " HERALD_HEAP; restarting it in 1 s");
      herald.signal("TERM");
    }
  }

  @Test
  void aDrainedNodeIsNotRestarted() throws Exception {
    String lookup = FreePort.address();
    try (Fork herald = start(directory, "--lookup-http-address=" + lookup).awaitLine("READY")) {
      URI drain = URI.create("http://" + lookup + "/cluster/drain");
      HttpRequest post =
          HttpRequest.newBuilder(drain).POST(HttpRequest.BodyPublishers.noBody()).build();
      assertThat(HTTP.send(post, BodyHandlers.discarding()).statusCode()).isEqualTo(200);
      assertThat(herald.exitCode()).isZero();
    }
  }

  /** Even if an older version left world-readable directories. */
  @Test
  void otherUsersCannotReadWhatANodeStores() throws Exception {
    Files.createDirectories(directory.resolve("data/journal"));
    try (Fork herald = start(directory).awaitLine("READY");
        Stream<Path> stored = Files.walk(directory.resolve("data"))) {
      assertThat(stored.skip(1))
          .hasSizeGreaterThan(5)
          .allSatisfy(
              file ->
                  assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                      .as("%s", file)
                      .endsWith("------"));
      herald.signal("TERM");
    }
  }

  @Test
  void anInvalidCommandLineIsNotRetried() throws Exception {
    try (Fork herald = start(directory, "--node-id=9999")) {
      assertThat(herald.exitCode()).isEqualTo(2);
      assertThat(herald.errors()).hasSize(1);
    }
  }

  /** Starts a node with a separate directory for its data and output. */
  static Fork start(Path directory, String... flags) throws IOException {
    return startWithHeap("200m", directory, flags);
  }

  private static Fork startWithHeap(String heap, Path directory, String... flags)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.addAll(List.of(LAUNCHER.toString(), "start", "--supervise", "--data-path=data"));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http")) {
      command.add("--" + server + "-address=127.0.0.1:0");
    }
    command.addAll(List.of(flags));
    return Fork.start(
        Files.createDirectories(directory),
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
