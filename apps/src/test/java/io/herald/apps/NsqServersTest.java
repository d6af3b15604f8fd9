package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.Program;
import io.herald.config.SettingsLoader;
import io.herald.node.StandaloneServer;
import io.herald.testkit.Await;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** nsqlookupd, nsqd and nsqadmin running side by side, as in a Compose file. */
class NsqServersTest {
  private final HttpClient http = HttpClient.newHttpClient();
  @TempDir private Path directory;

  private static StandaloneServer.Running start(Program program, String... flags) throws Exception {
    return StandaloneServer.start(program, SettingsLoader.load(program, List.of(flags), Map.of()));
  }

  private JsonNode ask(String method, String url, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + url))
            .method(method, BodyPublishers.ofString(body))
            .build();
    HttpResponse<String> answer = http.send(request, BodyHandlers.ofString());
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    return new ObjectMapper().readTree(answer.body());
  }

  @Test
  void eachDoesItsPart() throws Exception {
    StandaloneServer.Running nsqlookupd =
        start(Program.NSQLOOKUPD, "--tcp-address=127.0.0.1:0", "--http-address=127.0.0.1:0");
    String lookup = nsqlookupd.http().toString();
    NodeUnderTest nsqd =
        new NodeUnderTest(
            directory.resolve("data"),
            "--lookupd-tcp-address=" + nsqlookupd.tcp().orElseThrow(),
            "--broadcast-address=127.0.0.1",
            "--console-address=");
    StandaloneServer.Running nsqadmin =
        start(Program.NSQADMIN, "--lookupd-http-address=" + lookup, "--http-address=127.0.0.1:0");
    String admin = nsqadmin.http().toString();
    try {
      nsqd.publish("orders", "one");
      Await.until(
          "the nsqd has registered",
          () -> ask("GET", lookup + "/topics", "").toString(),
          topics -> topics.contains("orders"));
      JsonNode topic = ask("GET", admin + "/api/topics/orders", "");
      assertThat(topic.path("message_count").asInt()).isEqualTo(1);
      ask("POST", admin + "/api/topics", "{\"topic\":\"new\",\"channel\":\"ch\"}");
      assertThat(ask("GET", admin + "/api/topics", "").path("topics"))
          .extracting(JsonNode::asText)
          .containsExactly("new", "orders");
      ask("POST", admin + "/api/topics/orders", "{\"action\":\"pause\"}");
      assertThat(nsqd.get("/stats?format=json&topic=orders").at("/topics/0/paused").asBoolean())
          .isTrue();
      assertThat(ask("GET", admin + "/view/topic?topic=orders&messages=1", "").at("/messages"))
          .asString()
          .contains("\"body\":\"one\"");

      nsqlookupd.stop().run(); // the nsqd keeps running and can still be inspected
      JsonNode left =
          Await.until(
              "the console has noticed",
              () -> ask("GET", admin + "/api/topics", ""),
              topics -> topics.path("message").asText().startsWith("WARNING: " + lookup));
      assertThat(left.path("topics")).hasSize(2);
    } finally {
      nsqadmin.stop().run();
      nsqd.stop();
      nsqlookupd.stop().run();
    }
    assertThat(Files.exists(Path.of("data"))).isFalse();
  }
}
