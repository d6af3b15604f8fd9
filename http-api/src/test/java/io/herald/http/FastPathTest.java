package io.herald.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.config.Endpoint;
import io.herald.http.server.RequestFramingTest;
import io.herald.protocol.message.PublishMetadata;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Publishes and HTTP consumers take the fast path, which clients can detect only by its latency.
 */
@Order(1)
class FastPathTest {
  private static final String HOST = "Host: x\r\n";
  private static final String PUB = "POST /pub?topic=t HTTP/1.1\r\n" + HOST;
  private static final String MPUB = "POST /mpub?topic=t HTTP/1.1\r\n" + HOST;
  private static final String GZIP = "Content-Encoding: gzip\r\n";
  private static final String SKIPPING = MPUB.replace("=t", "=t&skip_oversized=true");
  private static final String BINARY = "POST /mpub?topic=t&binary=true HTTP/1.1\r\n" + HOST;

  /** Without this request, timing would determine whether the previous response is the last. */
  private static final String LAST = "GET /ping HTTP/1.1\r\n" + HOST + "Connection: close\r\n\r\n";

  private static final int RANDOM_REQUESTS = Volume.of(300, 10_000);

  @RegisterExtension
  static final TestNode node = TestNode.start("--max-msg-size=1000", "--max-body-size=3000");

  /** The same endpoints without the fast path. */
  private static final int LONG_WAY =
      node.server
          .bind(new Endpoint("127.0.0.1", 0), request -> node.routes.handle(request))
          .toCompletableFuture()
          .orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS)
          .join()
          .port();

  @BeforeEach
  void forget() {
    node.broker.publishes.clear();
    node.broker.rejectPublish = null;
  }

  @Test
  void oddRequestsGetTheSameResponseOnBothPaths() throws IOException {
    for (String request :
        List.of(
            publish(PUB, "", "x"),
            publish(PUB, "Connection: close\r\n", "x"),
            publish(PUB, "connection:  CLOSE\r\n", "x"),
            publish(PUB, "Connection: keep-alive\r\n", "x"),
            publish(PUB, "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n", "x"),
            publish(PUB, "Connection: Upgrade\r\nUpgrade: websocket\r\n", "x"),
            publish(PUB, "Content-Type: text/plain\r\nAccept: */*\r\nUser-Agent: a b\r\n", "x"),
            publish(PUB, "Traceparent: 00-1-2-01\r\nX-A: b\r\nX-A: c\r\n", "x"),
            publish(PUB, "X-A: b\r\n".repeat(90), "x"),
            publish(PUB, "X-" + "a".repeat(70) + ": b\r\n", "x"),
            publish(PUB, "X-Forwarded-For: 1.2.3.4, ::1\r\nX-Real-Ip: z\r\n", "x"),
            publish(PUB, "Content-Type: ;;;\r\nAccept: ;;q\r\nUser-Agent:\r\n", "x"),
            publish(PUB, "Content-Type: a/b\r\nContent-Type: c/d\r\n", "x"),
            publish(PUB, "Content-Length: 1\r\n", "x"),
            publish(PUB, "Content-Length: 2\r\n", "x"),
            publish(PUB, "Expect: 100-continue\r\n", "x"),
            publish(PUB, "Transfer-Encoding: chunked\r\n", "1\r\nx\r\n0\r\n\r\n"),
            publish(PUB, "Idempotency-Key: k\r\n", "x"),
            publish(PUB, "Idempotency-Key: a b\r\n", "x"),
            publish(PUB, "X-Other: \u00e9\r\n", "x"),
            publish(PUB, "Accept: \u0001\r\n", "x"),
            publish(PUB, "Accept: a\r\n b\r\n", "x"),
            publish(PUB, "Accept : a\r\n", "x"),
            publish(PUB, "Accept\r\n", "x"),
            publish(PUB, "Host: y\r\n", "x"),
            publish(PUB, "", ""),
            publish(PUB, "", "x".repeat(1000)),
            publish(PUB, "", "x".repeat(1001)),
            publish(PUB, "Accept: " + "a".repeat(2000) + "\r\n", "x"),
            PUB + "Content-Length: 5\r\n\r\nabc",
            PUB + "Content-Length: 99999999999999\r\n\r\nabc",
            PUB + "Content-Length: -1\r\n\r\nabc",
            PUB + "Content-Length: +1\r\n\r\na",
            PUB + "\r\nabc",
            PUB.replace("\r\n", "\n") + "Content-Length: 1\n\nx",
            "\r\n" + publish(PUB, "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost:\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost: a_b:4151\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost: [::1]:4151\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost: x:0\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost: x:65536\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost: x:\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.1\r\nHost: -.-\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.0\r\n", "", "x"),
            publish("POST /pub?topic=t HTTP/1.0\r\n", "Connection: Keep-Alive\r\n", "x"),
            publish("POST /pub?topic=t HTTP/1.0\r\n", "Connection: close\r\n", "x"),
            publish("POST /pub?topic=t HTTP/1.0\r\n", "Connection: keep-alive\r\n", "x")
                + publish(PUB, "", "y"),
            publish("POST /pub?topic=t HTTP/1.2\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=t  HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=a%20b HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=a%23ephemeral HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=a#ephemeral HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic= HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=" + "t".repeat(65) + " HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=t&defer=7 HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=t&key=k&header.a=b HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /mpub?topic=t&binary=true&onec=k HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=t&topic=u HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /pub?topic=t&binary=true HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /mpub?topic=t&binary=false HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /put HTTP/1.1\r\n" + HOST, "", "x"),
            publish("POST /PUB?topic=t HTTP/1.1\r\n" + HOST, "", "x"),
            publish("GET /pub?topic=t HTTP/1.1\r\n" + HOST, "", "x"),
            publish(MPUB, "", "a\nb\r\n\n\nc"),
            publish(MPUB, "", "a\n"),
            publish(MPUB, "", "\n\n"),
            publish(MPUB, "", ""),
            publish(SKIPPING, "", "a\nb"),
            publish(SKIPPING, "", "a\n" + "x".repeat(1001)),
            publish(SKIPPING, "", "a\n" + "x".repeat(3001)),
            publish(MPUB, "", "a\n" + "x".repeat(1000)),
            publish(MPUB, "", "a\n" + "x".repeat(1001)),
            publish(MPUB, "", "a\n".repeat(1500)),
            publish(MPUB, "", "a\n".repeat(1501)),
            publish(BINARY, "", "\0\0\0\2\0\0\0\1a\0\0\0\2bc"),
            publish(BINARY, "", "\0\0\0\1\0\0\0\1abc"),
            publish(BINARY, "", "\0\0\0\2\0\0\0\1a\0\0\0\2b"),
            publish(BINARY, "", "\0\0\0\2\0\0\0\1a\0\0"),
            publish(BINARY, "", "\0\0\0\1\0\0\0\0"),
            publish(BINARY, "", "\0\0\0\1\u00ff\u00ff\u00ff\u00ffa"),
            publish(BINARY, "", "\0\0\0\0"),
            publish(BINARY, "", "\u00ff\0\0\0\0\0\0\1a"),
            publish(BINARY, "", "\0\0"),
            publish(PUB, "", "x")
                + "GET /ping HTTP/1.1\r\n"
                + HOST
                + "\r\n"
                + publish(PUB, "", "y"),
            publish(PUB, "", "x") + publish(PUB, "", "") + publish(PUB, "", "y"),
            publish(PUB, "", "x") + "nonsense")) {
      assertAlike(request);
    }
  }

  @Test
  void optionsGetTheSameResponseOnBothPaths() throws IOException {
    String options =
        "once=a once= once=a&once=b once=%41%2b+ once=%ff once=%f once=a|b once=a;b once=a?/:@!$'()*,"
            + " key=k&replace=true replace=true at=1800000000 at=2001-02-03T04:05:06+07:00 at=soon"
            + " defer=1&at=1 header.a=b header.=b %6bey=k partition=0 partition=x cluster=false ext={}";
    for (String option : options.split(" ", -1)) {
      assertAlike(publish(PUB.replace("=t", "=t&" + option), "", "x"));
      assertAlike(publish(MPUB.replace("=t", "=t&" + option), "", "x\ny"));
    }
    for (String header :
        List.of(
            "Herald-Key: a%20b",
            "Herald-Delay: 1",
            "X-Nsqext-Tenant:  shop ",
            "Idempotency-Key: \"k\"\r\nIdempotency-Key: other",
            "Authorization: Bearer x",
            "Origin: http://elsewhere",
            "Origin: http://x",
            "Baggage: a=b",
            "Ce-Id: 1",
            "Content-Encoding: gzip",
            "Content-Encoding: br",
            "Content-Encoding: identity, ")) {
      assertAlike(publish(PUB, header + "\r\n", "x"));
    }
    for (int size : new int[] {0, 1000, 1001, 100_000}) {
      assertAlike(publish(PUB, GZIP, gzip("x".repeat(size))));
      assertAlike(publish(MPUB, GZIP, gzip("x\n".repeat(size))));
    }
  }

  @Test
  void consumersGetTheSameResponseOnBothPaths() throws IOException {
    for (String target :
        List.of(
            "receive?topic=t&channel=c",
            "receive?topic=t&channel=c&max=0",
            "receive?topic=t&channel=c&mux=1",
            "receive?topic=t",
            "finish?topic=t&channel=c",
            "touch?topic=t&channel=c&receipt=" + "0".repeat(32),
            "requeue?topic=t&channel=c&receipt=1")) {
      String start = "POST /channel/" + target + " HTTP/1.1\r\n" + HOST;
      assertAlike(start + "\r\n");
      assertAlike(publish(start, "Connection: close\r\n", "0".repeat(32)));
    }
  }

  @Test
  void optionsAndConsumingDoNotLeaveTheFastPath() throws IOException {
    String requests =
        publish(PUB.replace("=t", "=t&once=a&key=k&replace=true&at=1"), "", "x")
            + "POST /channel/receive?topic=t&channel=c HTTP/1.1\r\nHost: x\r\n\r\n"
            + publish(PUB, "Traceparent: 00-1-2-01\r\nAuthorization: Bearer x\r\n", "x")
            + publish(PUB, GZIP, gzip("x"))
            + LAST;
    answers(node.port(), requests); // the first request to a route may run elsewhere
    forget();
    answers(node.port(), requests);
    assertThat(node.broker.publishes)
        .hasSize(3)
        .allSatisfy(publish -> assertThat(publish.thread()).matches("herald-http-[0-9-]+"));
  }

  private static String gzip(String body) throws IOException {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
      out.write(body.getBytes(ISO_8859_1));
    }
    return compressed.toString(ISO_8859_1);
  }

  /** A proxy might parse these differently, which would allow request smuggling. */
  @Test
  void ambiguousFramingIsRejectedOnBothPathsAndLaterInputIsIgnored() throws IOException {
    String chunked = PUB + "Transfer-Encoding: chunked\r\n\r\n";
    List<String> all = new ArrayList<>(RequestFramingTest.AMBIGUOUS_HEADS);
    RequestFramingTest.MALFORMED_CHUNKS.forEach(body -> all.add(chunked + body));
    for (String request : all) {
      for (int port : List.of(node.port(), LONG_WAY)) {
        String answer = answers(port, publish(PUB, "", "x") + request + publish(PUB, "", "y"));
        assertThat(answer.split("(?=HTTP/1.1 )"))
            .as(request)
            .hasSize(2)
            .satisfies(
                both ->
                    assertThat(both[1])
                        .startsWith("HTTP/1.1 400 ")
                        .contains("Connection: close", "INVALID_REQUEST"));
        assertThat(takePublished()).as(request).containsExactly("t 0 x");
      }
    }
  }

  /** The first request of each connection takes the fast path, and the second one leaves it. */
  @Test
  void headersThatAPublishDoesNotUseMayHaveAnyValue() throws IOException {
    String names =
        "X-Cashier User-Agent Cookie Referer Accept Content-Type X-Forwarded-For Authorization"
            + " Connection Upgrade Tracestate";
    List<String> values =
        List.of(
            "Zo\u00eb",
            "\u0080\u00ff",
            "a\u00e2\u0082",
            "a/b; c=\"\u00f0\"",
            "(;\"",
            "a/b",
            "\u00e9".repeat(20_000));
    for (String name : names.split(" ", -1)) {
      StringBuilder requests = new StringBuilder(publish(PUB, "", "x"));
      for (String value : values) {
        requests.append(publish(PUB, name + ": " + value + "\r\n" + name + ": c/d\r\n", "x"));
      }
      assertThat(answers(node.port(), requests + LAST)).as(name).doesNotContain("HTTP/1.1 4");
      assertThat(takePublished()).as(name).hasSize(1 + values.size()).containsOnly("t 0 x");
    }
  }

  @Test
  void nearlyValidRequestsGetTheSameResponseOnBothPaths() throws IOException {
    Random random = new Random(20261220);
    List<String> right =
        List.of(
            publish(PUB, "User-Agent: a\r\nAccept: */*\r\nConnection: keep-alive\r\n", "one"),
            publish(MPUB, "Content-Type: text/plain\r\nX-Request-Id: 7\r\n", "one\ntwo"),
            publish(PUB.replace("=t", "=t&once=a%2Fb&key=k"), "Herald-Key: k\r\n", "one"),
            publish(BINARY, "", "\0\0\0\2\0\0\0\1a\0\0\0\2bc"));
    for (int i = 0; i < RANDOM_REQUESTS; i++) {
      byte[] request = right.get(i % right.size()).getBytes(ISO_8859_1);
      for (int changes = 1 + random.nextInt(2); changes > 0; changes--) {
        request[random.nextInt(request.length)] =
            (byte) random.nextInt(random.nextBoolean() ? 256 : 128);
      }
      assertAlike(new String(request, ISO_8859_1));
    }
  }

  /** Requests as sent by curl, Go, Python requests, Java and ab. */
  @Test
  void commonClientsUseTheFastPath() throws IOException {
    for (String headers :
        List.of(
            "User-Agent: curl/8.5.0\r\nAccept: */*\r\n"
                + "Content-Type: application/x-www-form-urlencoded\r\n",
            "User-Agent: Go-http-client/1.1\r\nAccept-Encoding: gzip\r\n",
            "User-Agent: python-requests/2.34.2\r\nAccept-Encoding: gzip, deflate, br, zstd\r\n"
                + "Accept: */*\r\nConnection: keep-alive\r\n",
            "Connection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAEAAEAAAAIAAAAB\r\n"
                + "Upgrade: h2c\r\nUser-Agent: Java-http-client/17.0.16\r\n")) {
      exchange(node.port(), publish(PUB, headers, "x"));
      exchange(node.port(), publish(BINARY, headers, "\0\0\0\1\0\0\0\1a"));
    }
    exchange(
        node.port(),
        publish(
            "POST /pub?topic=t HTTP/1.0\r\nConnection: Keep-Alive\r\nContent-type: text/plain\r\n",
            HOST + "User-Agent: ApacheBench/2.3\r\nAccept: */*\r\n",
            "x"));
    exchange(node.port(), publish(SKIPPING, "", "x"));
    assertThat(node.broker.publishes)
        .hasSize(10)
        .allSatisfy(publish -> assertThat(publish.thread()).startsWith("herald-http-"));
  }

  @Test
  void errorsAreTheSameOnBothPaths() throws IOException {
    for (BrokerException rejection :
        List.of(
            new BrokerException(Reason.NOT_STORED, "topic t is \"full\""),
            BrokerException.unknown("the message log cannot be written"),
            new BrokerException(Reason.EXITING, "exiting"))) {
      node.broker.rejectPublish = rejection;
      assertAlike(publish(PUB, "", "x") + publish(PUB, "", "y"));
      assertAlike(publish(MPUB, "Connection: close\r\n", "x"));
      assertAlike(publish(PUB, "Idempotency-Key: k\r\n", "x"));
    }
  }

  @Test
  void aRequestMayBeSplitAnywhere() throws IOException {
    String request = publish(BINARY, "", "\0\0\0\2\0\0\0\1a\0\0\0\2bc");
    try (Socket socket = connect(node.port())) {
      for (int cut = 1; cut < request.length(); cut++) {
        send(socket, request.substring(0, cut));
        Await.pass(Duration.ofMillis(1));
        send(socket, request.substring(cut));
        assertThat(answer(socket).text()).isEqualTo("OK");
      }
    }
    assertThat(node.broker.publishes)
        .hasSize(request.length() - 1)
        .allSatisfy(publish -> assertThat(texts(publish)).containsExactly("a", "bc"));
  }

  @Test
  void clientsMayPipelineRequests() throws IOException {
    StringBuilder requests = new StringBuilder();
    List<String> sent = new ArrayList<>();
    for (int i = 0; i < 3000; i++) {
      String topic = "t" + i / 7 % 3;
      sent.add(topic + " " + i);
      requests.append(
          publish("POST /pub?topic=" + topic + " HTTP/1.1\r\n" + HOST, "", Integer.toString(i)));
    }
    requests.append(publish(PUB, "Connection: close\r\n", "last"));
    sent.add("t last");
    String answers = exchange(node.port(), requests.toString());
    assertThat(answers.split("HTTP/1.1 200 OK", -1)).hasSize(sent.size() + 1);
    assertThat(
            node.broker.publishes.stream()
                .flatMap(
                    publish -> texts(publish).stream().map(body -> publish.topic() + " " + body))
                .toList())
        .isEqualTo(sent);
    assertThat(node.broker.publishes.size()).as("together").isLessThan(sent.size() / 2);
  }

  @Test
  @Tag("long")
  void aSlowBodyFallsBackToAkkaHttp() throws IOException {
    try (TestNode impatient =
            TestNode.start("--first-command-timeout=" + Await.shortTimeout().toMillis() + "ms");
        Socket socket = impatient.probe().connectWith(publish(PUB, "", "x"))) {
      Rejections rejections = impatient.broker.stats().rejections();
      long before = rejections.total(Rejections.Reason.SLOW_REQUEST);
      send(socket, PUB + "Content-Length: 100\r\n\r\nabc");
      assertThat(socket.getInputStream().read()).as("closed").isEqualTo(-1);
      assertThat(rejections.total(Rejections.Reason.SLOW_REQUEST)).isEqualTo(before + 1);
    }
  }

  @Test
  @Tag("long")
  void closesAnIdlePublisher() throws IOException {
    try (TestNode hasty =
            TestNode.configured(
                "herald.http.server.idle-timeout = " + Await.shortTimeout().toMillis() + "ms");
        Socket socket = hasty.probe().connectWith(publish(PUB, "", "x"))) {
      assertThat(socket.getInputStream().read()).isEqualTo(-1);
    }
  }

  @Test
  void aLargePublishWaitsForMemory() throws Exception {
    try (TestNode narrow = TestNode.narrow("");
        Socket socket = connect(narrow.port())) {
      ClientMemory memory = narrow.runtime.memory();
      assertThat(memory.publishes().tryTake(900_000)).isTrue();
      send(socket, publish(PUB, "", "x".repeat(600_000)));
      Await.until("it waits", memory::hasWaiters);
      assertThat(narrow.probe().get("/ping").text()).isEqualTo("OK");
      assertThat(narrow.broker.publishes).isEmpty();

      memory.publishes().release(900_000);
      assertThat(answer(socket).text()).isEqualTo("OK");
      Await.until("all is given back", memory::bytes, bytes -> bytes == 0);
    }
  }

  private static void assertAlike(String odd) throws IOException {
    String request = odd + LAST;
    String shortWay = told(exchange(node.port(), request));
    List<String> options = options();
    List<String> published = takePublished();
    assertThat(shortWay).as(request).isEqualTo(told(exchange(LONG_WAY, request)));
    assertThat(options).as(request).isEqualTo(options());
    assertThat(published).as(request).isEqualTo(takePublished());
  }

  /** For each published message, what has been stored with it. */
  private static List<String> options() {
    List<String> all = new ArrayList<>();
    for (MemoryBroker.Publish each : node.broker.publishes) {
      PublishMetadata stored = each.metadata();
      for (int n = 0; n < each.bodies().size(); n++) {
        all.add(each.key() + stored.key() + stored.marks().isEmpty() + stored.headers().of(n));
      }
    }
    return all;
  }

  private static List<String> takePublished() {
    List<String> all =
        node.broker.publishes.stream()
            .flatMap(
                publish ->
                    texts(publish).stream()
                        .map(body -> publish.topic() + " " + publish.deferMillis() + " " + body))
            .toList();
    node.broker.publishes.clear();
    return all;
  }

  /** A response without the parts that vary between requests. */
  private static String told(String answer) {
    return answer
        .replaceAll("Date: [^\r]*", "Date")
        .replaceAll("Herald-Message-Id: [0-9a-f]{16}", "Id");
  }

  private static String publish(String start, String headers, String body) {
    return start + headers + "Content-Length: " + body.length() + "\r\n\r\n" + body;
  }

  private static List<String> texts(MemoryBroker.Publish publish) {
    return publish.bodies().stream()
        .map(body -> new String(body, ISO_8859_1))
        .collect(Collectors.toList());
  }

  /** The responses for a client that does not signal the end of its requests. */
  private static String answers(int port, String request) throws IOException {
    try (Socket socket = connect(port)) {
      send(socket, request);
      return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
    }
  }

  /** Everything received until the server closes the connection. */
  private static String exchange(int port, String request) throws IOException {
    ByteArrayOutputStream answer = new ByteArrayOutputStream();
    try (Socket socket = connect(port)) {
      send(socket, request);
      socket.shutdownOutput();
      socket.getInputStream().transferTo(answer);
    } catch (SocketException reset) {
      // closed before all input was read, which both paths may do
    }
    return answer.toString(ISO_8859_1);
  }

  private static Socket connect(int port) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket.setSoTimeout(Await.limitMillis());
    socket.setTcpNoDelay(true);
    return socket;
  }

  private static void send(Socket socket, String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(ISO_8859_1));
  }

  private static HttpProbe.Reply answer(Socket socket) throws IOException {
    return HttpProbe.parse(HttpProbe.read(socket.getInputStream(), false));
  }
}
