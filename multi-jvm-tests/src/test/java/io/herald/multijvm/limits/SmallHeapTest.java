package io.herald.multijvm.limits;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Clients multiply everything that is only limited individually: partitions, channels, requests,
 * consumers and registered nsqds. A node with 192 MB of heap must survive and reclaim its memory.
 */
@Tag("long")
@HeraldOnly("nsqd's memory has no limit")
@Timeout(900)
class SmallHeapTest {
  private static final int PARTITIONS = 32;
  private static final int MESSAGES = 3 * PARTITIONS;
  private static final byte[] MEBIBYTE = "a".repeat(1 << 20).getBytes(US_ASCII);
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final String NO_ROOM = "cannot create more topics or channels";

  @RegisterExtension
  static final SharedBroker BROKER =
      SharedBroker.with(
          LaunchOptions.defaults().withMaxHeapMebibytes(192).withHerald("--durability", "process"));

  private final List<Closeable> clients = new ArrayList<>();

  @BeforeAll
  static void storeLongMessagesInManyPartitions() throws Exception {
    ok(BROKER.http().post("/topic/create?topic=wide&partition_num=" + PARTITIONS));
    for (String channel : List.of("peeked", "received", "stalled", "healthy")) {
      ok(BROKER.http().post("/channel/create?topic=wide&channel=" + channel));
    }
    for (int n = 0; n < MESSAGES; n++) {
      ok(BROKER.http().post("/pub?topic=wide&partition=" + n % PARTITIONS, MEBIBYTE));
    }
  }

  @AfterEach
  void theNodeGetsItsMemoryBack() throws Exception {
    for (Closeable client : clients) {
      client.close();
    }
    for (String budget : List.of("clients", "deliveries", "connections")) {
      Await.until(budget + " is free", TIMEOUT, () -> used(budget), bytes -> bytes < 1 << 20);
    }
    assertThat(BROKER.process().log()).doesNotContain("OutOfMemory");
  }

  private static HttpProbe.Response ok(HttpProbe.Response answer) {
    assertThat(answer.status()).withFailMessage(answer::text).isEqualTo(200);
    return answer;
  }

  private static long used(String budget) throws Exception {
    String name = "herald_memory_budget_bytes{budget=\"" + budget + "\"} ";
    // A node that has spent much time on queries rejects further ones for a while.
    return Await.until(
            "metrics are served",
            TIMEOUT,
            () -> BROKER.http().get("/metrics?detail=totals"),
            page -> page.status() == 200)
        .text()
        .lines()
        .filter(line -> line.startsWith(name))
        .mapToLong(line -> (long) Double.parseDouble(line.substring(name.length())))
        .findFirst()
        .orElseThrow();
  }

  /** Sends something and reads nothing. */
  private Socket stall(InetSocketAddress port, String text) throws IOException {
    Socket client = new Socket();
    clients.add(client);
    client.setReceiveBufferSize(1024);
    client.setSoTimeout(Await.limitMillis());
    client.connect(port);
    client.getOutputStream().write(text.getBytes(US_ASCII));
    return client;
  }

  @ParameterizedTest
  @ValueSource(strings = {"/message/search?", "/channel/peek?channel=peeked&"})
  void aQueryOfManyPartitionsReturnsAResultMarkedAsPartial(String path) throws Exception {
    JsonNode part = ok(BROKER.http().get(path + "topic=wide&limit=1000&body=full")).json();
    assertThat(part.path("messages").size()).isBetween(1, 8);
    assertThat(part.path("more").asBoolean() || !part.path("complete").asBoolean(true)).isTrue();

    JsonNode previews = ok(BROKER.http().get(path + "topic=wide&limit=1000")).json();
    assertThat(previews.path("messages")).hasSize(MESSAGES);
  }

  @Test
  void aReceiveFromManyPartitionsReturnsAPartialResult() throws Exception {
    Set<String> ids = new HashSet<>();
    while (ids.size() < 15) {
      JsonNode part =
          ok(BROKER.http().post("/channel/receive?topic=wide&channel=received&max=1000")).json();
      assertThat(part.path("messages").size()).isLessThan(16);
      for (JsonNode message : part.path("messages")) {
        ids.add(message.path("id").asText());
        String receipt = message.path("receipt").asText();
        ok(BROKER.http().post("/channel/finish?topic=wide&channel=received", receipt));
      }
    }
  }

  @Test
  void manyRequestsReceiveABodyOfHtmlCharactersConcurrently() throws Exception {
    ok(BROKER.http().post("/topic/create?topic=html"));
    List<Socket> receivers = new ArrayList<>();
    for (int n = 0; n < 50; n++) { // each response has 6 MiB
      String query = "?topic=html&channel=c" + n;
      ok(BROKER.http().post("/channel/create" + query));
      String head = " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
      receivers.add(
          stall(BROKER.process().http(), "POST /channel/receive" + query + "&wait=50s" + head));
    }
    ok(BROKER.http().post("/pub?topic=html", "<".repeat(1 << 20)));
    for (Socket receiver : receivers) {
      try (receiver) {
        receiver.getInputStream().readNBytes(12);
      } catch (SocketException evicted) {
        // allowed, because it reads too little
      }
    }
    ok(BROKER.http().post("/topic/delete?topic=html"));
  }

  @Test
  void manyRequestsWaitWithManyQueryParameters() throws Exception {
    ok(BROKER.http().post("/topic/create?topic=idle"));
    String keys = joined(2000, "&%x");
    for (int n = 0; n < 500; n++) {
      stall(
          BROKER.process().http(),
          post("/channel/receive?topic=idle&channel=c&wait=5s" + keys, ""));
    }
    awaitAnswers();
    ok(BROKER.http().post("/topic/delete?topic=idle"));
  }

  @Test
  void manyRequestsDeclareManyChannels() throws Exception {
    String channels = "{\"channels\":\"" + joined(13_000, "%x,") + "\"}";
    sendAtOnce(250, post("/topic/apply?topic=wide", channels));
  }

  private static String joined(int count, String format) {
    return IntStream.rangeClosed(1, count)
        .mapToObj(n -> format.formatted(n))
        .collect(Collectors.joining());
  }

  private static String post(String target, String body) {
    return "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s"
        .formatted(target, body.length(), body);
  }

  /** Delays the last byte of each request, so that all are complete at the same time. */
  private void sendAtOnce(int count, String request) throws IOException {
    int last = request.length() - 1;
    List<Socket> senders = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      senders.add(stall(BROKER.process().http(), request.substring(0, last)));
    }
    for (Socket sender : senders) {
      try {
        sender.getOutputStream().write(request.charAt(last));
      } catch (SocketException evicted) {
        // allowed, because it has paused
      }
    }
    awaitAnswers();
  }

  /** Waits only for the first clients; the others then disconnect. */
  private void awaitAnswers() throws IOException {
    for (Closeable client : clients.subList(0, 10)) {
      try (Socket socket = (Socket) client) {
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        socket.getInputStream().readNBytes(12);
      } catch (SocketException evicted) {
        // allowed while memory is low
      }
    }
  }

  @Test
  void consumersThatDoNotReadAreEvictedForOneThatDoes() throws Exception {
    for (int n = 0; n < 3; n++) {
      stall(BROKER.process().tcp(), "  V2SUB wide stalled\nRDY 2500\n");
    }
    Await.until("they use memory", TIMEOUT, () -> used("deliveries"), bytes -> bytes > 8 << 20);
    try (NsqConnection consumer = BROKER.connect().readTimeout(TIMEOUT)) {
      consumer.sub("wide", "healthy");
      consumer.rdy(2500);
      Set<String> ids = new HashSet<>();
      while (ids.size() < MESSAGES) {
        String id = consumer.delivery(TIMEOUT).orElseThrow().id();
        ids.add(id);
        consumer.fin(id);
      }
    }
  }

  @Test
  void unreadBackupsAreLimited() throws Exception {
    List<String> statuses = new ArrayList<>();
    for (int n = 0; n < 10; n++) {
      Socket client =
          stall(BROKER.process().http(), "GET /backup HTTP/1.1\r\nHost: localhost\r\n\r\n");
      statuses.add(new String(client.getInputStream().readNBytes(12), US_ASCII));
    }
    assertThat(statuses).containsOnly("HTTP/1.1 200", "HTTP/1.1 503");
    assertThat(statuses).filteredOn("HTTP/1.1 200"::equals).hasSize(4);

    for (Closeable client : clients) {
      client.close();
    }
    ok(BROKER.http().post("/pub?topic=small", "message"));
    Await.until(
        "a backup succeeds", () -> BROKER.http().get("/backup?topic=small").status() == 200);
  }

  /** The first response never ends; the others are small as text but large when parsed. */
  @ParameterizedTest
  @ValueSource(strings = {"", "{},", "0,"})
  void theResponseOfARegisteredNsqdIsLimited(String element) throws Exception {
    byte[] json = ("{\"topics\":[" + element.repeat(2_500_000) + "0]}").getBytes(US_ASCII);
    HttpServer nsqd =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    clients.add(() -> nsqd.stop(0));
    nsqd.createContext(
        "/",
        exchange -> {
          boolean isStats = exchange.getRequestURI().getPath().equals("/stats");
          exchange.sendResponseHeaders(200, 0);
          try (OutputStream body = exchange.getResponseBody()) {
            while (isStats && element.isEmpty()) {
              body.write(MEBIBYTE);
            }
            body.write(isStats ? json : new byte[0]);
          }
        });
    nsqd.start();
    int port = nsqd.getAddress().getPort();
    String identity =
        "{\"broadcast_address\":\"127.0.0.1\",\"tcp_port\":1,\"http_port\":"
            + port
            + ",\"version\":\"1\"}";
    stall(BROKER.process().lookupTcp(), "  V1")
        .getOutputStream()
        .write(CommandBytes.identify(identity));
    Await.until(
        "it is listed", () -> BROKER.lookup().get("/nodes").text().contains(":" + port + ","));

    ok(new HttpProbe(BROKER.process().console()).get("/view/overview"));
    HttpProbe.Response stats = BROKER.http().get("/stats?format=json&topic=small&cluster=true");
    assertThat(stats.status()).isEqualTo(207);
    assertThat(stats.text()).containsAnyOf("the response is larger than", "low on memory");
  }

  @Test
  void channelsCountInEveryPartitionHoweverTheyAreCreated() throws Exception {
    String channels =
        IntStream.range(0, 200)
            .mapToObj(n -> "\"c" + n + "\":{}")
            .collect(Collectors.joining(",", "{\"channels\":{", "}}"));
    assertThat(BROKER.http().post("/topic/apply?topic=wide", channels).text()).contains(NO_ROOM);

    for (int n = 0; n < 10; n++) {
      ok(BROKER.http().post("/pub?topic=narrow", "message"));
      ok(BROKER.http().post("/channel/create?topic=narrow&channel=c" + n));
    }
    assertThat(BROKER.http().post("/topic/partition/expand?topic=narrow&partition_num=1024").text())
        .contains(NO_ROOM);

    Socket nsqd = stall(BROKER.process().lookupTcp(), "  V1");
    String identity =
        "{\"broadcast_address\":\"a\",\"tcp_port\":1,\"http_port\":1,\"version\":\"1\"}";
    nsqd.getOutputStream().write(CommandBytes.identify(identity));
    for (int n = 0; n < 10; n++) {
      nsqd.getOutputStream().write(CommandBytes.line("REGISTER inherited c" + n));
    }
    Await.until(
        "its channels are known",
        () ->
            BROKER.lookup().get("/channels?topic=inherited").json().path("channels").size() == 10);
    HttpProbe.Response rejected =
        BROKER.http().post("/topic/create?topic=inherited&partition_num=1024");
    assertThat(rejected.status()).isEqualTo(503);
    assertThat(rejected.text()).contains(NO_ROOM);
    ok(BROKER.http().post("/topic/create?topic=inherited"));
  }
}
