package io.herald.benchmarks;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ProcessUsage;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A broker under load, specified as {@code name=host:port/httpPort@pid}, for example {@code
 * herald=127.0.0.1:4150/4151@1234}. The optional HTTP port is used to delete topics afterward, and
 * the optional process ID to measure memory and CPU time.
 */
record Target(String name, InetSocketAddress tcp, Optional<Integer> httpPort, Optional<Long> pid) {
  private static final Pattern FORM =
      Pattern.compile("(?:([^=]+)=)?([^:]+):(\\d+)(?:/(\\d+))?(?:@(\\d+))?");

  private static final int TOPICS_TRIED = 50;
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final ObjectMapper JSON = new ObjectMapper();

  static Target parse(String text) {
    Matcher form = FORM.matcher(text);
    if (!form.matches()) {
      throw new IllegalArgumentException(
          "invalid broker " + text + "; expected name=host:port/httpPort@pid");
    }
    return new Target(
        form.group(1) == null ? text : form.group(1),
        new InetSocketAddress(form.group(2), Integer.parseInt(form.group(3))),
        Optional.ofNullable(form.group(4)).map(Integer::valueOf),
        Optional.ofNullable(form.group(5)).map(Long::valueOf));
  }

  /** CPU seconds of the server so far; 0 if its pid is not known. */
  double cpuSeconds() {
    return pid.map(id -> new ProcessUsage(id).cpu().toMillis() / 1000.0).orElse(0.0);
  }

  /** Resident MiB of the server; 0 if its pid is not known. */
  long residentMebibytes() {
    return pid.map(id -> new ProcessUsage(id).residentBytes() / (1024 * 1024)).orElse(0L);
  }

  /** Creates the channel by subscribing to it once. */
  void createChannel(String topic, String channel) throws IOException {
    try (NsqConnection connection = NsqConnection.open(tcp)) {
      connection.sub(topic, channel);
    }
  }

  /** Tries {@code order-by} on a temporary topic. nsqd has no such endpoint (404). */
  boolean hasOrderBy() throws IOException, InterruptedException {
    String topic = "bench-probe-" + System.nanoTime();
    int status = orderBy(topic, "channel", "key").statusCode();
    deleteTopic(topic);
    return status != HttpURLConnection.HTTP_NOT_FOUND;
  }

  /** Creates a channel with this {@code order-by}; requires Herald and its HTTP port. */
  void createOrderedChannel(String topic, String channel, String key)
      throws IOException, InterruptedException {
    requireOk(orderBy(topic, channel, key), "set order-by");
  }

  private HttpResponse<String> orderBy(String topic, String channel, String key)
      throws IOException, InterruptedException {
    String wanted = "{\"channels\": {\"%s\": {\"order-by\": \"%s\"}}}".formatted(channel, key);
    return send("POST", "/topic/apply?topic=" + topic, wanted);
  }

  /** The response of {@code /stats} for one topic; a missing node without an HTTP port. */
  JsonNode stats(String topic) throws IOException, InterruptedException {
    if (httpPort.isEmpty()) {
      return MissingNode.getInstance();
    }
    return JSON.readTree(send("GET", "/stats?format=json&topic=" + topic, "").body());
  }

  private HttpResponse<String> send(String method, String path, String body)
      throws IOException, InterruptedException {
    return request(method, tcp.getHostString() + ":" + http().getPort() + path, body);
  }

  /** Sends an HTTP request; {@code url} has no scheme. */
  static HttpResponse<String> request(String method, String url, String body)
      throws IOException, InterruptedException {
    var request = HttpRequest.newBuilder(URI.create("http://" + url)).timeout(TIMEOUT);
    request.method(method, BodyPublishers.ofString(body));
    return HTTP.send(request.build(), BodyHandlers.ofString());
  }

  private static void requireOk(HttpResponse<String> response, String action) {
    if (response.statusCode() != HttpURLConnection.HTTP_OK) {
      throw new IllegalStateException("cannot " + action + ": " + response.body());
    }
  }

  /** Deletes a topic after a measurement; does nothing if the HTTP port is unknown. */
  void deleteTopic(String topic) throws IOException, InterruptedException {
    if (httpPort.isPresent()) {
      send("POST", "/topic/delete?topic=" + topic, "");
    }
  }

  void createTopic(String topic) throws IOException, InterruptedException {
    requireOk(send("POST", "/topic/create?topic=" + topic, ""), "create a topic");
  }

  /** Whether this cluster node leads the topic. */
  boolean runs(String topic) throws IOException, InterruptedException {
    String path = "/stats?format=json&local=true&topic=" + topic;
    return send("GET", path, "").body().contains("\"topic_name\"");
  }

  /** Creates topics until this cluster node leads one, and returns that one's name. */
  String newLedTopic(String prefix, Tasks.Step<String> creation) throws Exception {
    for (int tried = 0; tried < TOPICS_TRIED; tried++) {
      String topic = prefix + System.nanoTime();
      creation.run(topic);
      if (runs(topic)) {
        return topic;
      }
      deleteTopic(topic);
    }
    throw new IllegalStateException(name + " is not being assigned topics; try again in a minute");
  }

  /** The address of the HTTP port; fails if it is unknown. */
  InetSocketAddress http() throws IOException {
    if (httpPort.isEmpty()) {
      throw new IOException(
          "this load requires the HTTP port of %s; specify the broker as name=host:port/httpPort"
              .formatted(name));
    }
    return new InetSocketAddress(tcp.getHostString(), httpPort.get());
  }
}
