package io.herald.multijvm.harness;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Plain requests to one HTTP address of a broker; redirects are not followed. */
public final class HttpProbe {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final HttpClient CLIENT =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private static final ObjectMapper MAPPER = new ObjectMapper();

  private final String base;
  private final String token; // empty = none

  public HttpProbe(InetSocketAddress address) {
    this(address, "");
  }

  /** Sends requests with a token. */
  public HttpProbe(InetSocketAddress address, String token) {
    this.base = "http://" + address.getHostString() + ":" + address.getPort();
    this.token = token;
  }

  /** An HTTP response. */
  public record Response(int status, HttpResponse<byte[]> response) {
    public String text() {
      return new String(response.body(), UTF_8);
    }

    public JsonNode json() throws IOException {
      return MAPPER.readTree(response.body());
    }

    public Optional<String> header(String name) {
      return response.headers().firstValue(name);
    }
  }

  public Response get(String path) throws IOException, InterruptedException {
    return request("GET", path, new byte[0]);
  }

  public Response post(String path) throws IOException, InterruptedException {
    return request("POST", path, new byte[0]);
  }

  public Response post(String path, byte[] body) throws IOException, InterruptedException {
    return request("POST", path, body);
  }

  public Response post(String path, String body) throws IOException, InterruptedException {
    return request("POST", path, body.getBytes(UTF_8));
  }

  /**
   * Makes an idempotent change, retrying on 503 and 504 as the documentation recommends. A cluster
   * may return these whenever a node or the store is slow.
   */
  public void change(String path) throws Exception {
    change(path, "");
  }

  /** Like {@link #change(String)}, with a body. */
  public Response change(String path, String body) throws Exception {
    Response answer =
        Await.until(
            path + " is answered",
            Duration.ofMinutes(2),
            () -> post(path, body),
            seen -> seen.status() != 503 && seen.status() != 504);
    assertThat(answer.status()).as("%s: %s", path, answer.text()).isEqualTo(200);
    return answer;
  }

  /** Waits until the channels have persisted their consumers' progress. */
  public void awaitStoredCursors() throws Exception {
    Await.until(
        "all cursors are stored",
        () -> get("/verify").json().findValuesAsText("cursor"),
        cursors -> cursors.contains("current") && !cursors.contains("behind"));
  }

  public Response put(String path, String body) throws IOException, InterruptedException {
    return request("PUT", path, body.getBytes(UTF_8));
  }

  public Response request(String method, String path, byte[] body)
      throws IOException, InterruptedException {
    return send(HttpRequest.newBuilder(URI.create(base + path)), method, body);
  }

  /** Publishes with a deduplication key, so that the publish can be retried. */
  public Response publish(String path, String key, byte[] body)
      throws IOException, InterruptedException {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + path));
    return send(request.header("Idempotency-Key", key), "POST", body);
  }

  public Response postJson(String path, String body) throws IOException, InterruptedException {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + path));
    return send(request.header("Content-Type", "application/json"), "POST", body.getBytes(UTF_8));
  }

  /** The URL of a path. */
  public String url(String path) {
    return base + path;
  }

  public Response postWith(Map<String, String> headers, String path, byte[] body)
      throws IOException, InterruptedException {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + path));
    headers.forEach(request::header);
    return send(request, "POST", body);
  }

  /** Posts a body that is already compressed with gzip. */
  public Response postGzip(String path, byte[] body) throws IOException, InterruptedException {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + path));
    return send(request.header("Content-Encoding", "gzip"), "POST", body);
  }

  private Response send(HttpRequest.Builder request, String method, byte[] body)
      throws IOException, InterruptedException {
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    request
        .timeout(Await.scaled(TIMEOUT))
        .method(
            method, body.length == 0 ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body));
    HttpResponse<byte[]> response = CLIENT.send(request.build(), BodyHandlers.ofByteArray());
    return new Response(response.statusCode(), response);
  }

  /**
   * The TCP ports of the nodes that run partitions of a topic, from the {@code /nodes} response.
   * With a shared store, {@code /lookup} may list one more.
   */
  public static List<Integer> producersOf(String topic, JsonNode nodes) {
    List<Integer> ports = new ArrayList<>();
    for (JsonNode node : nodes.path("producers")) {
      for (JsonNode name : node.path("topics")) {
        if (name.asText().equals(topic)) {
          ports.add(node.path("tcp_port").asInt());
        }
      }
    }
    return ports;
  }

  /** The topic's object in /stats, or a missing node. Waits while the node may be loading it. */
  public JsonNode topicStats(String topic) throws IOException, InterruptedException {
    long begun = System.nanoTime();
    while (true) {
      JsonNode stats = get("/stats?format=json&topic=" + topic.replace("#", "%23")).json();
      boolean isPending = stats.path("topics").isEmpty() && stats.has("loading");
      if (!isPending || System.nanoTime() - begun > TIMEOUT.toNanos()) {
        return stats.at("/topics/0");
      }
      Await.pass(Duration.ofMillis(50));
    }
  }

  /** The channel's object in /stats, or a missing node. */
  public JsonNode channelStats(String topic, String channel)
      throws IOException, InterruptedException {
    for (JsonNode node : topicStats(topic).path("channels")) {
      if (node.path("channel_name").asText().equals(channel)) {
        return node;
      }
    }
    return topicStats(topic).path("no such channel");
  }
}
