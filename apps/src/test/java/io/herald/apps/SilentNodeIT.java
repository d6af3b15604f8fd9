package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two nodes started by {@code ./herald start --supervise}, one of which is stopped for a while. */
@Tag("long")
class SilentNodeIT {
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  @TempDir private Path directory;

  /** Independent nodes keep running without agreement from the others. */
  @Test
  void aNodeResumesAfterALongPauseAndIsListedAgain() throws Exception {
    List<String> addresses = List.of(FreePort.address(), FreePort.address());
    String lookup = FreePort.address();
    String[] timing = {"--cluster-failure-after=1s", "--inactive-producer-timeout=2s"};
    try (Fork stays =
            SuperviseIT.start(
                    directory.resolve("stays"),
                    "--cluster-address=" + addresses.get(0),
                    "--lookup-http-address=" + lookup,
                    timing[0],
                    timing[1])
                .awaitLine("READY");
        Fork sleeps =
            SuperviseIT.start(
                    directory.resolve("sleeps"),
                    "--cluster-address=" + addresses.get(1),
                    "--cluster-seed=" + addresses.get(0),
                    timing[0],
                    timing[1])
                .awaitLine("READY")) {
      assertThat(stays.errors()) // Akka warns of a slow machine
          .noneMatch(line -> line.contains("WARN") && !line.contains("heartbeat was delayed"));
      String sleeper = "\"address\":\"" + addresses.get(1) + "\",\"status\":\"up\"";
      Await.until(
          "the paused node is a member", () -> cluster(lookup), text -> text.contains(sleeper));
      long pid = sleeps.child().orElseThrow().pid();
      kill("STOP", pid);
      Await.until(
          "the paused node is lost",
          () -> cluster(lookup),
          text -> text.contains(sleeper.replace("up", "lost")));
      kill("CONT", pid);

      Await.until(
          "the node is a member again", () -> cluster(lookup), text -> text.contains(sleeper));
      assertThat(sleeps.child().orElseThrow().pid()).isEqualTo(pid);
      assertThat(sleeps.errors()).noneMatch(line -> line.startsWith("herald: "));
    }
  }

  private static String cluster(String lookup) throws IOException, InterruptedException {
    HttpRequest get = HttpRequest.newBuilder(URI.create("http://" + lookup + "/cluster")).build();
    try {
      return HTTP.send(get, BodyHandlers.ofString()).body();
    } catch (ConnectException notYet) {
      return "";
    }
  }

  private static void kill(String signal, long pid) throws Exception {
    new ProcessBuilder("kill", "-" + signal, Long.toString(pid)).start().waitFor();
  }
}
