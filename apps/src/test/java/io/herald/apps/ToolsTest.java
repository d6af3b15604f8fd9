package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.client.Producer;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.sink.FileOutput;
import io.herald.tools.sink.HttpOutput;
import io.herald.tools.sink.NullOutput;
import io.herald.tools.sink.TopicOutput;
import io.herald.tools.source.TopicInput;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The NSQ utilities against a running node. */
final class ToolsTest {
  @TempDir private static Path directory;
  private static NodeUnderTest node;

  @BeforeAll
  static void startNode() throws Exception {
    node = new NodeUnderTest(directory.resolve("data"), "--max-msg-timeout=2s");
  }

  @AfterAll
  static void stopNode() throws Exception {
    node.stop();
  }

  private static String broker() {
    return "--nsqd-tcp-address=" + node.running().tcp();
  }

  private static void channels(String topic, String... names) throws Exception {
    node.post("/topic/create?topic=" + topic);
    for (String name : names) {
      node.post("/channel/create?topic=" + topic + "&channel=" + name);
    }
  }

  private static Pipe pipe(String topic, Output output, String... options) throws Exception {
    TopicInput input = new TopicInput("pipe");
    List<String> words = new ArrayList<>(List.of(options));
    words.addAll(List.of(broker(), topic));
    PartOptions.commandLine(input).parseArgs(words.toArray(String[]::new));
    return Pipe.start(input, List.of(), output);
  }

  private static <T> T part(T part, String... options) {
    PartOptions.commandLine(part).parseArgs(options);
    return part;
  }

  /** An output that has been down for a long time is retried only after 30 s. */
  private static void awaitStored(Pipe pipe, long count) {
    Await.until(
        count + " messages are stored",
        NodeUnderTest.TIMEOUT.plusSeconds(60),
        pipe::stats,
        stats -> stats.stored() >= count);
  }

  @Test
  void nsqTailPrintsMessagesAndEnds() throws Exception {
    channels("tail", "a");
    node.publish("tail", "one");
    node.publish("tail", "{\"two\": 2}");
    node.publish("tail", "three");
    try (Fork tail =
        Fork.main(
            directory,
            Main.class,
            "nsq_tail",
            "-nsqd-tcp-address",
            node.running().tcp().toString(),
            "-topic=tail",
            "-channel=a",
            "-print-topic",
            "-n=2")) {
      assertThat(tail.exitCode()).isZero();
      assertThat(tail.lines()).containsExactly("tail | one", "tail | {\"two\": 2}");
      assertThat(tail.errors()).first().asString().endsWith("Adding consumer for topic: tail");
      assertThat(tail.errors()).element(1).asString().startsWith("[herald] 2");
    }
    assertThat(node.counts("tail", "a").path("finished").asInt()).isEqualTo(2); // is not lost
  }

  /** Each file takes messages until it is larger than the limit, as nsq_to_file's do. */
  @Test
  void filesAreRotatedBySize() throws Exception {
    channels("files", "pipe");
    for (int i = 0; i < 5; i++) {
      node.publish("files", "message " + i); // 10 bytes with its line feed
    }
    Path out = directory.resolve("out");
    FileOutput files =
        part(
            new FileOutput(),
            "--output-dir=" + out,
            "--work-dir=" + directory.resolve("work"),
            "--rotate-size=10",
            "--filename-format=<TOPIC>/<DATETIME><REV>.log",
            "--datetime-format=at%%");
    Files.createDirectories(out.resolve("files"));
    Files.writeString(out.resolve("files/at%-000001.log"), "from another app\n");
    Pipe pipe = pipe("files", files);
    awaitStored(pipe, 5);
    pipe.close();
    Map<String, String> found = new TreeMap<>();
    try (Stream<Path> all = Files.list(out.resolve("files"))) {
      for (Path each : all.toList()) {
        found.put(each.getFileName().toString(), Files.readString(each));
      }
    }
    assertThat(found)
        .isEqualTo(
            Map.of(
                "at%-000000.log", "message 0\nmessage 1\n",
                "at%-000001.log", "from another app\n",
                "at%-000002.log", "message 2\nmessage 3\n",
                "at%-000003.log", "message 4\n"));
    assertThat(directory.resolve("work/files")).isEmptyDirectory();
  }

  /** Answers POSTs, and remembers their bodies. */
  private static HttpServer server(int port, Set<String> bodies) throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 100);
    server.createContext(
        "/",
        exchange -> {
          String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
          boolean isRejected = body.endsWith("7") && bodies.add("rejected " + body);
          if (!isRejected) {
            bodies.add(body);
          }
          exchange.sendResponseHeaders(isRejected ? 503 : 200, -1);
          exchange.close();
        });
    server.start();
    return server;
  }

  @Test
  @Tag("long")
  void everyMessageArrivesDespiteServerCrashesAndErrors() throws Exception {
    int count = 300;
    channels("http", "pipe");
    List<String> messages = IntStream.range(0, count).mapToObj(i -> "message " + i).toList();
    Set<String> bodies = ConcurrentHashMap.newKeySet();
    int port = FreePort.onLoopback().getPort(); // stays reserved while the server is down
    HttpServer first = server(port, bodies);
    Pipe pipe =
        pipe("http", part(new HttpOutput("test"), "-n=5", "--post=http://127.0.0.1:" + port));
    for (String message : messages.subList(0, count / 2)) {
      node.publish("http", message);
    }
    awaitStored(pipe, 50);
    first.stop(0);
    long before = pipe.stats().failedAttempts();
    for (String message : messages.subList(count / 2, count)) {
      node.publish("http", message);
    }
    Await.until("the server is down", pipe::stats, now -> now.failedAttempts() > before);
    HttpServer second = server(port, bodies);
    awaitStored(pipe, count);
    pipe.close();
    second.stop(0);
    assertThat(bodies).containsAll(messages);
    assertThat(node.counts("http", "pipe").path("finished").asInt()).isEqualTo(count);
  }

  /**
   * After {@code --max-msg-timeout}, the node redelivers them, no matter how often they are
   * touched.
   */
  @Test
  @Tag("long")
  void messagesThatWaitLongForTheOutputAreStoredOnce() throws Exception {
    channels("slow", "pipe");
    CompletableFuture<List<Output.Failure>> back = new CompletableFuture<>();
    List<String> stored = new CopyOnWriteArrayList<>();
    Output away =
        items -> {
          items.forEach(item -> stored.add(item.text()));
          return back;
        };
    Pipe pipe = pipe("slow", away, "--consumer-opt=msg_timeout,1s");
    node.publish("slow", "one");
    node.publish("slow", "two");
    Await.until(
        "both were sent again",
        NodeUnderTest.TIMEOUT,
        () -> node.get("/stats?format=json&topic=slow").at("/topics/0/channels/0"),
        channel ->
            channel.path("timeout_count").asInt() >= 2
                && channel.path("in_flight_count").asInt() == 2);
    back.complete(List.of());
    awaitStored(pipe, 2);
    pipe.close();
    assertThat(stored).containsExactly("one", "two");
    assertThat(node.counts("slow", "pipe").path("finished").asInt()).isEqualTo(2);
  }

  /** An nsqlookupd lists any name that was registered with it. */
  @Test
  void anInvalidNameDoesNotEndTheSearchForTopics() throws Exception {
    node.publish("wanted", "one");
    HttpServer lookup =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    String topics = "{\"topics\": [\"a topic\", \"wanted\"]}";
    String found =
        "{\"producers\": [{\"broadcast_address\": \"127.0.0.1\", \"tcp_port\": %d}]}"
            .formatted(node.running().tcp().port());
    lookup.createContext("/topics", exchange -> answer(exchange, topics));
    lookup.createContext("/lookup", exchange -> answer(exchange, found));
    lookup.start();
    TopicInput input = new TopicInput("pipe");
    PartOptions.commandLine(input)
        .parseArgs(
            "--lookupd-http-address=127.0.0.1:" + lookup.getAddress().getPort(),
            "--topic-pattern=.");
    Pipe pipe = Pipe.start(input, List.of(), part(new NullOutput()));
    awaitStored(pipe, 1);
    pipe.close();
    lookup.stop(0);
  }

  private static void answer(HttpExchange exchange, String json) throws IOException {
    exchange.sendResponseHeaders(200, json.length());
    exchange.getResponseBody().write(json.getBytes(UTF_8));
    exchange.close();
  }

  @Test
  void repeatedCopyingCreatesNoDuplicates() throws Exception {
    channels("original", "pipe", "again");
    channels("copy", "all");
    node.publish("original", "one");
    node.publish("original", "two");
    for (String channel : List.of("pipe", "again")) {
      TopicInput input = new TopicInput("test", channel);
      PartOptions.commandLine(input).parseArgs(broker(), "original");
      Pipe pipe =
          Pipe.start(input, List.of(), part(new TopicOutput(), broker(), "--idempotent", "copy"));
      awaitStored(pipe, 2);
      assertThat(node.get("/stats?format=json").path("producers").findValuesAsText("user_agent"))
          .as("who publishes")
          .contains("pipe");
      pipe.close();
    }
    assertThat(node.counts("copy", "all").path("published").asInt()).isEqualTo(2);
  }

  /**
   * Otherwise Elasticsearch, for example, would treat a message as a duplicate of another topic's.
   */
  @Test
  void messagesOfTwoTopicsHaveDifferentIds() throws Exception {
    List<String> topics = List.of("left", "right");
    int count = 50_000; // topics created a moment apart then share many NSQ IDs
    for (String topic : topics) {
      channels(topic, "pipe");
    }
    try (Producer producer = Producer.to(node.running().tcp().toString())) {
      for (int i = 0; i < 2 * count; i++) {
        var unused = producer.send(topics.get(i % 2), new byte[1]);
      }
    }
    Set<String> ids = ConcurrentHashMap.newKeySet();
    Output output =
        items -> {
          items.forEach(item -> ids.add(item.id()));
          return CompletableFuture.completedStage(List.of());
        };
    Pipe pipe = pipe("left", output, "right");
    awaitStored(pipe, 2L * count);
    pipe.close();
    assertThat(ids).hasSize(2 * count);
  }

  /** A WebSocket names its page; an image over plain HTTP need not. */
  private static void assertPagesCannotSubscribe(URI url) throws Exception {
    for (String[] header :
        new String[][] {{"Origin", "http://page.example"}, {"Accept-Language", "en"}}) {
      HttpRequest request = HttpRequest.newBuilder(url).headers(header).build();
      assertThat(
              HttpClient.newHttpClient().send(request, BodyHandlers.ofInputStream()).statusCode())
          .isEqualTo(403);
    }
  }

  @Test
  void pubsubStreamsOverHttpAndWebSocket() throws Exception {
    channels("stream", "http", "socket");
    try (Fork pubsub =
        Fork.main(
            directory,
            Main.class,
            "nsq_pubsub",
            broker(),
            "--http-address=127.0.0.1:0",
            "--allowed-host=shop.example")) {
      String address =
          Await.until(
                  "it listens",
                  NodeUnderTest.TIMEOUT.multipliedBy(2), // a separate process
                  () ->
                      pubsub.errors().stream()
                          .flatMap(line -> Stream.of(line.split("listening on ")).skip(1))
                          .findFirst(),
                  Optional::isPresent)
              .orElseThrow();
      assertPagesCannotSubscribe(
          URI.create("http://" + address + "/sub?topic=stream&channel=http"));
      List<String> frames = new ArrayList<>();
      CompletableFuture<Void> received = new CompletableFuture<>();
      WebSocket socket =
          HttpClient.newHttpClient()
              .newWebSocketBuilder()
              .header("Origin", "https://shop.example")
              .buildAsync(
                  URI.create("ws://" + address + "/sub?topic=stream&channel=socket"),
                  new WebSocket.Listener() {
                    @Override
                    public CompletionStage<?> onText(
                        WebSocket from, CharSequence text, boolean last) {
                      frames.add(text.toString());
                      if (frames.size() == 2) {
                        received.complete(null);
                      }
                      from.request(1);
                      return null;
                    }
                  })
              .join();
      node.publish("stream", "one");
      node.publish("stream", "two");
      received.get(NodeUnderTest.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      assertThat(frames).containsExactly("one", "two");
      socket.abort();
      try (BufferedReader lines =
          new BufferedReader(
              new InputStreamReader(
                  URI.create("http://" + address + "/sub?topic=stream&channel=http")
                      .toURL()
                      .openStream(),
                  UTF_8))) {
        assertThat(Stream.of(lines.readLine(), lines.readLine()).collect(Collectors.toList()))
            .containsExactly("one", "two");
      }
      pubsub.signal("TERM");
      assertThat(pubsub.exitCode()).isZero();
    }
  }
}
