package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.SettingsLoader;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A complete node in this process, with clients for its TCP and HTTP ports and commands. */
final class NodeUnderTest {
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final HttpClient http = HttpClient.newHttpClient();
  private final Path data;
  private final List<String> flags;
  private RunningNode node;

  NodeUnderTest(Path data, String... flags) throws Exception {
    this.data = data;
    this.flags = List.of(flags);
    start();
  }

  private void start() throws Exception {
    Stream<String> addresses =
        Stream.of("tcp", "http", "lookup-tcp", "lookup-http")
            .map(server -> "--" + server + "-address=127.0.0.1:0");
    List<String> all =
        Stream.of(addresses, flags.stream(), Stream.of("--data-path=" + data))
            .flatMap(each -> each)
            .toList();
    node = Node.start(SettingsLoader.load(all, Map.of()));
  }

  void restart() throws Exception {
    node.stop().run();
    start();
  }

  /** Starts the node again after {@link #stop}; returns what it had to repair. */
  List<String> startAgain() throws Exception {
    start();
    return node.repairs();
  }

  /** Its addresses. */
  RunningNode running() {
    return node;
  }

  void stop() throws Exception {
    node.stop().run();
  }

  /** A consumer with this ready count. */
  NsqConnection consumer(String topic, String channel, int readyCount) throws IOException {
    NsqConnection consumer =
        NsqConnection.open(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), node.tcp().port()));
    consumer.readTimeout(TIMEOUT);
    consumer.sub(topic, channel);
    consumer.rdy(readyCount);
    return consumer;
  }

  NsqConnection connection() throws IOException {
    return NsqConnection.open(
        new InetSocketAddress(InetAddress.getLoopbackAddress(), node.tcp().port()));
  }

  static ReceivedMessage next(NsqConnection consumer) throws IOException {
    return consumer.delivery(TIMEOUT.multipliedBy(2)).orElseThrow();
  }

  JsonNode get(String target) throws Exception {
    return get(200, target);
  }

  JsonNode get(int status, String target) throws Exception {
    return send(status, request(target).GET());
  }

  String text(String target) throws Exception {
    return http.send(request(target).build(), BodyHandlers.ofString()).body();
  }

  JsonNode post(String target) throws Exception {
    return post(200, target);
  }

  JsonNode post(int status, String target) throws Exception {
    return send(status, request(target).POST(BodyPublishers.noBody()));
  }

  void post(String target, String body) throws Exception {
    send(200, request(target).POST(BodyPublishers.ofString(body)));
  }

  void delete(String target) throws Exception {
    send(200, request(target).DELETE());
  }

  void publish(String topic, String body) throws Exception {
    publish(200, topic, body);
  }

  JsonNode publish(int status, String topic, String body) throws Exception {
    return send(status, request("/pub?topic=" + topic).POST(BodyPublishers.ofString(body)));
  }

  private JsonNode send(int status, HttpRequest.Builder request) throws Exception {
    HttpResponse<byte[]> answer = http.send(request.build(), BodyHandlers.ofByteArray());
    String text = new String(answer.body(), UTF_8);
    assertThat(answer.statusCode()).as(text).isEqualTo(status);
    return text.startsWith("{") ? new ObjectMapper().readTree(text) : null;
  }

  private HttpRequest.Builder request(String target) {
    return HttpRequest.newBuilder(URI.create("http://" + node.http() + target))
        .timeout(Await.scaled(TIMEOUT));
  }

  /** The output of a command, which must succeed. */
  String herald(String... arguments) {
    return herald(arguments[0].equals("status") ? List.of(0, 4) : List.of(0), arguments);
  }

  /** The output of a command, which must end with one of these exit codes. */
  String herald(List<Integer> exitCodes, String... arguments) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    String[] all =
        Stream.concat(Stream.of(arguments), Stream.of("--server=" + node.http()))
            .toArray(String[]::new);
    PrintStream print = new PrintStream(out, true, UTF_8);
    int status =
        HeraldCommand.run(
            (settings, serving) -> {
              throw new AssertionError("starts nothing");
            },
            print,
            print,
            all);
    assertThat(status).as(out.toString(UTF_8)).isIn(exitCodes);
    return out.toString(UTF_8);
  }

  /** Expects consistent counts, and returns those of a channel in the first partition. */
  JsonNode counts(String topic, String channel) throws Exception {
    JsonNode counts = get("/verify?topic=" + topic);
    assertThat(counts.path("consistent").asBoolean()).as(counts.toString()).isTrue();
    for (JsonNode each : counts.path("topics").get(0).path("partitions").get(0).path("channels")) {
      if (each.path("channel").asText().equals(channel)) {
        return each;
      }
    }
    throw new AssertionError("no channel " + channel);
  }
}
