package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerLine;
import io.herald.config.Endpoint;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * One tenant's names and the node's paths carry a marker. While the archive and the store fail,
 * another tenant calls every endpoint and view, and must never see it.
 */
@Tag("long")
class TenantSecrecyTest {
  private static final String MARKER = "zebra";
  private static final List<String> VIEWS =
      List.of(
          "me",
          "overview",
          "topics",
          "topic",
          "channel",
          "search",
          "message",
          "peek",
          "reasons",
          "keys",
          "publishers",
          "connections",
          "config",
          "nodes",
          "node",
          "audit",
          "find");

  private final HttpClient http = HttpClient.newHttpClient();
  private final String operator = BearerToken.random();
  private final String tenant = BearerToken.random();
  private NodeUnderTest node;

  @Test
  void aRestrictedTokenNeverSeesTheMarker(@TempDir Path directory) throws Exception {
    Path archive = Files.createDirectory(directory.resolve(MARKER + "-archive"));
    Path data = directory.resolve(MARKER + "-data");
    Path callers =
        Files.write(
            directory.resolve("callers"),
            List.of(
                CallerLine.of(MARKER, BearerToken.hashText(operator), "admin", List.of())
                    .toString(),
                CallerLine.of("shop", BearerToken.hashText(tenant), "admin", List.of("shop.*"))
                    .toString()));
    node =
        new NodeUnderTest(
            data,
            "--broadcast-address=127.0.0.1",
            "--console-address=127.0.0.1:0",
            "--auth=token",
            "--auth-file=" + callers,
            "--archive=" + archive,
            "--segment-bytes=1MiB",
            "--local-retention-age=0",
            "--retention-check-interval=1s");
    try (NsqConnection other = node.connection()) {
      other.identify("{\"client_id\":\"zebra\",\"hostname\":\"zebra\",\"user_agent\":\"zebra\"}");
      other.auth(operator);
      other.pub(MARKER, MARKER);
      other.sub(MARKER, MARKER);
      asOperator("POST", "/topic/config?publish-rate=1000&topic=" + MARKER, "");
      breakArchive(archive);
      searchEverything();

      Files.move(data.resolve("journal"), data.resolve("moved"));
      Await.until("the store fails", () -> asOperator("GET", "/ping", "").contains(MARKER));
      searchEverything();

    } finally {
      node.stop();
    }
  }

  private void breakArchive(Path archive) throws Exception {
    for (String topic : List.of(MARKER, "shop")) {
      asOperator("POST", "/topic/apply?topic=" + topic, "{\"channels\":\"c\"}");
      for (int i = 0; i < 5; i++) {
        // A caller who may read a message also sees the name of its publisher.
        String publisher = topic.equals(MARKER) ? operator : tenant;
        send(publisher, node.running().http(), "POST", "/pub?topic=" + topic, "x".repeat(600_000));
      }
    }
    for (String topic : List.of(MARKER, "shop")) {
      Await.until(
          "a segment is archived",
          () ->
              asOperator("GET", "/stats?format=json&topic=" + topic, "")
                  .matches("(?s).*\"archived_bytes\":[1-9].*"));
    }
    Files.move(archive, archive.resolveSibling("unmounted"));
    for (String target :
        List.of("/verify?topic=shop", "/verify?topic=" + MARKER, "/stats?format=json")) {
      Await.until(
          "the operator sees the path in " + target,
          () -> asOperator("GET", target, "").contains(MARKER + "-archive"));
    }
  }

  private void searchEverything() throws Exception {
    RunningNode ports = node.running();
    for (String row :
        Files.readAllLines(Path.of("../http-api/src/test/resources/access-matrix.csv"))) {
      String[] columns = row.split("\\|", -1);
      String target = columns[2].replace("TOPIC", "shop");
      if (columns[1].equals("GET")
          || target.matches("/(m?pub|topic/skip-lost|channel/redrive).*")) {
        Endpoint port = columns[0].equals("nsqd") ? ports.http() : ports.lookupHttp().orElseThrow();
        for (String variant :
            List.of(target, target.replaceFirst("\\?.*", ""), target + "&cluster=true")) {
          search(port, columns[1], variant);
        }
      }
    }
    assertThat(send(tenant, ports.http(), "GET", "/topics", "")).contains("\"shop\"");
    search(ports.http(), "GET", "/stats?format=json");
    search(ports.http(), "POST", "/pub?topic=shop-new");
    Endpoint console = ports.console().orElseThrow();
    for (String view : VIEWS) {
      search(console, "GET", "/view/" + view + "?topic=shop&channel=c&node=" + ports.http());
    }
    for (String api :
        List.of("topics", "topics?inactive=true", "topics/shop/c", "nodes", "counter")) {
      search(console, "GET", "/api/" + api);
    }
    for (String probe : List.of("/ping", "/ready", "/ready?access=w", "/alive")) {
      assertThat(send("unknown", ports.http(), "GET", probe, "")).doesNotContain(MARKER);
    }
  }

  private void search(Endpoint port, String method, String target) throws Exception {
    assertThat(send(tenant, port, method, target, method.equals("GET") ? "" : "x"))
        .as(target)
        .doesNotContain(MARKER);
  }

  private String asOperator(String method, String target, String body) throws Exception {
    return send(operator, node.running().http(), method, target, body);
  }

  private String send(String token, Endpoint port, String method, String target, String body)
      throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + port + target))
            .header("Authorization", "Bearer " + token)
            .method(method, BodyPublishers.ofString(body))
            .build();
    return http.send(request, BodyHandlers.ofString()).body();
  }
}
