package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node whose standard error is a pipe without an active reader. */
@Tag("long")
class StalledLogTest {
  private final HttpClient client = HttpClient.newHttpClient();
  private final String http = FreePort.address();

  @Test
  void messagesFlowChangesAreNotMadeUnauditedAndTheNodeStops(@TempDir Path directory)
      throws Exception {
    List<String> command =
        new ArrayList<>(List.of("sh", "-c", "mkfifo log && exec \"$@\" 2<>log", "sh"));
    command.addAll(JavaCommand.shortLived());
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
    command.addAll(List.of("nsqd", "--tcp-address=127.0.0.1:0", "--http-address=" + http));
    try (Fork node = Fork.start(directory, Map.of(), command).awaitLine("READY")) {
      String response = "";
      for (int i = 0; i < 10_000 && !response.contains("audit log"); i++) {
        response = send("PUT", "/config/log_level", "debug");
      }

      assertThat(response).contains("accepts no changes while its audit log cannot be written");
      assertThat(send("POST", "/pub?topic=t", "message")).isEqualTo("OK");
      assertThat(send("GET", "/metrics", "")).containsPattern("log_dropped_lines_total [1-9]");
      node.signal("TERM");
      assertThat(node.exitCode()).isZero();
    }
  }

  private String send(String method, String target, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + http + target))
            .version(HttpClient.Version.HTTP_1_1)
            .method(method, BodyPublishers.ofString(body))
            .timeout(Duration.ofMinutes(1))
            .build();
    return client.send(request, BodyHandlers.ofString()).body();
  }
}
