package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.config.Endpoint;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.Loopback;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Scripts that were written for nsqadmin, at the console of a complete node. */
class NsqadminApiTest {
  private static final String FROM_OTHER_SITE = "Host: localhost\r\nSec-Fetch-Site: cross-site";

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final BlockingQueue<JsonNode> NOTIFIED = new LinkedBlockingQueue<>();

  @TempDir private static Path directory;
  private static HttpServer web;
  private static NodeUnderTest node;

  /** Starts a node that notifies a web server, which also plays Graphite. */
  @BeforeAll
  static void start() throws Exception {
    web = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    web.createContext(
        "/hook",
        exchange -> {
          NOTIFIED.add(new ObjectMapper().readTree(exchange.getRequestBody()));
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
        });
    web.createContext(
        "/render",
        exchange -> {
          assertThat(exchange.getRequestURI().getQuery()).contains("from=-120sec&until=-60sec");
          byte[] answer = "[{\"target\": \"x\", \"datapoints\": [[90.0, 1]]}]".getBytes(UTF_8);
          exchange.getResponseHeaders().add("Content-Type", "application/json");
          exchange.sendResponseHeaders(200, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    web.createContext("/channel/seek", NsqadminApiTest::seek);
    web.createContext("/topic/empty", NsqadminApiTest::echoQuery);
    web.createContext(
        "/stats",
        exchange -> {
          byte[] rejection = "x".repeat(100_000).getBytes(UTF_8);
          exchange.sendResponseHeaders(500, rejection.length);
          exchange.getResponseBody().write(rejection);
          exchange.close();
        });
    web.start();
    String url = "http://127.0.0.1:" + web.getAddress().getPort();
    node =
        new NodeUnderTest(
            directory,
            "--console-address=127.0.0.1:0",
            "--broadcast-address=127.0.0.1",
            "--base-path=/nsq",
            "--admin-user=ann",
            "--acl-http-header=X-Person",
            "--allow-config-from-cidr=127.0.0.1/32",
            "--notification-http-endpoint=" + url + "/hook",
            "--graphite-url=" + url,
            "--proxy-graphite");
  }

  /** Responds like a node whose retained messages start after the requested time. */
  private static void seek(HttpExchange exchange) throws IOException {
    boolean isFound = exchange.getRequestURI().getQuery().contains("to=beginning");
    String answer =
        isFound
            ? "{\"replayed\": 7}"
            : "{\"message\": \"timestamp 1 is before the retained range\"}";
    exchange.sendResponseHeaders(isFound ? 200 : 400, answer.length());
    exchange.getResponseBody().write(answer.getBytes(UTF_8));
    exchange.close();
  }

  private static void echoQuery(HttpExchange exchange) throws IOException {
    byte[] answer = ("\"" + exchange.getRequestURI().getQuery() + "\"").getBytes(UTF_8);
    exchange.sendResponseHeaders(200, answer.length);
    exchange.getResponseBody().write(answer);
    exchange.close();
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
    web.stop(0);
  }

  private static HttpResponse<String> send(String method, String path, String body, String user)
      throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(
                URI.create("http://" + node.running().console().orElseThrow() + "/nsq" + path))
            .timeout(Await.scaled(NodeUnderTest.TIMEOUT))
            .method(method, BodyPublishers.ofString(body));
    if (!user.isEmpty()) {
      request.header("X-Person", user);
    }
    return HTTP.send(request.build(), BodyHandlers.ofString());
  }

  @ParameterizedTest
  @CsvSource({
    "GET, /view/none, 404 NOT_FOUND",
    "GET, /static/none.js, 404 NOT_FOUND",
    "DELETE, /view/topics, 405 METHOD_NOT_ALLOWED",
    "GET, /view/node, 400 MISSING_ARG_NODE",
    "GET, /view/search?topic=none&field=a, 400 INVALID_ARG",
    "GET, /view/peek?topic=none&channel=c&state=x, 400 INVALID_ARG",
    "GET, /view/config?topic=none, 404 TOPIC_NOT_FOUND",
    "POST, /do/none?topic=t, 404 NOT_FOUND",
    "POST, /do/pub?topic=t, 400 MSG_EMPTY",
    "POST, /do/topic/create?topic=t&orderd=true, 400 INVALID_ARG",
    "GET, /view/message?topic=none&id=0000000000000001&span=day, 404 TOPIC_NOT_FOUND"
  })
  void theConsolesOwnEndpointsHaveHeraldsErrorFormat(String method, String path, String expected)
      throws Exception {
    HttpResponse<String> answer = send(method, path, "", "ann");
    JsonNode error = new ObjectMapper().readTree(answer.body());
    assertThat(answer.statusCode() + " " + error.path("code").asText()).isEqualTo(expected);
    assertThat(error.path("message").asText()).as("a sentence").contains(" ");
    assertThat(answer.headers().firstValue("X-NSQ-Content-Type")).isEmpty();
  }

  private static JsonNode get(String path) throws Exception {
    HttpResponse<String> answer = send("GET", path, "", "");
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    return new ObjectMapper().readTree(answer.body());
  }

  /** Makes a change; returns its message. */
  private static String change(String method, String path, String body) throws Exception {
    HttpResponse<String> answer = send(method, path, body, "ann");
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    return new ObjectMapper().readTree(answer.body()).path("message").asText();
  }

  private static String action() throws InterruptedException {
    JsonNode change = NOTIFIED.poll(Await.limitMillis(), TimeUnit.MILLISECONDS);
    assertThat(change.path("user").asText()).isEqualTo("ann");
    return change.path("action").asText()
        + " "
        + change.path("topic").asText()
        + "/"
        + change.path("channel").asText();
  }

  @Test
  void aTopicIsCreatedPausedEmptiedAndDeleted() throws Exception {
    assertThat(change("POST", "/api/topics", "{\"topic\": \"t\", \"channel\": \"ch\"}")).isEmpty();
    assertThat(action()).isEqualTo("create_topic t/");
    assertThat(action()).isEqualTo("create_channel t/ch");
    node.publish("t", "hello");
    assertThat(get("/api/topics").path("topics").toString()).contains("\"t\"");
    try (NsqConnection consumer = node.consumer("t", "ch", 1)) {
      NodeUnderTest.next(consumer);
      JsonNode channel = get("/api/topics/t/ch");
      assertThat(channel.path("in_flight_count").asInt()).isEqualTo(1);
      assertThat(channel.path("clients").size()).isEqualTo(1);
      assertThat(get("/api/nodes/" + node.running().http()).path("total_clients").asInt())
          .isEqualTo(1);
    }

    assertThat(change("POST", "/api/topics/t/ch", "{\"action\": \"pause\"}")).isEmpty();
    assertThat(action()).isEqualTo("pause_channel t/ch");
    assertThat(get("/api/topics/t/ch").path("paused").asBoolean()).isTrue();
    assertThat(change("POST", "/api/topics/t", "{\"action\": \"empty\"}")).isEmpty();
    assertThat(action()).isEqualTo("empty_topic t/");
    assertThat(get("/api/topics/t/ch").path("depth").asInt()).isEqualTo(1);
    assertThat(change("POST", "/api/topics/t/ch", "{\"action\": \"empty\"}")).isEmpty();
    assertThat(action()).isEqualTo("empty_channel t/ch");
    assertThat(get("/api/topics/t").path("channels").path(0).path("depth").asInt()).isZero();
    assertThat(get("/api/counter").path("stats").path("t:ch:" + node.running().http()).toString())
        .contains("\"message_count\":1");

    assertThat(change("DELETE", "/api/topics/t/ch", "")).isEmpty();
    assertThat(action()).isEqualTo("delete_channel t/ch");
    assertThat(change("DELETE", "/api/topics/t", "")).isEmpty();
    assertThat(action()).isEqualTo("delete_topic t/");
    Await.until("the topic to go", () -> send("GET", "/api/topics/t", "", "").statusCode() == 502);
  }

  @Test
  void changesFromTheConsoleAlsoSendNotifications() throws Exception {
    assertThat(send("POST", "/do/topic/create?topic=page", "", "ann").statusCode()).isEqualTo(200);
    assertThat(action()).isEqualTo("create_topic page/");
    assertThat(send("POST", "/do/pub?topic=page", "hello", "ann").statusCode()).isEqualTo(200);
    assertThat(action()).isEqualTo("pub page/");
  }

  @Test
  void onlyListedUsersCanMakeChanges() throws Exception {
    for (String user : new String[] {"", "bob"}) {
      assertThat(send("POST", "/api/topics", "{\"topic\": \"no\"}", user).body())
          .isEqualTo("{\"message\":\"FORBIDDEN\"}");
      assertThat(send("PUT", "/config/log_level", "debug", user).statusCode()).isEqualTo(403);
      assertThat(send("POST", "/do/topic/create?topic=no", "", user).statusCode()).isEqualTo(403);
      assertThat(send("GET", "/view/me", "", user).body()).contains("\"may_change\":false");
    }
    assertThat(send("GET", "/view/me", "", "ann").body()).contains("\"may_change\":true");
    assertThat(get("/view/audit?limit=100").toString()).contains("bob tried to create no");
    assertThat(get("/api/topics").toString()).doesNotContain("\"no\"");
  }

  /**
   * DNS rebinding: its host name points to this machine, so the browser treats the console as the
   * same site.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET /nsq/view/search?topic=t",
        "GET /nsq/api/topics",
        "GET /nsq/config/log_level",
        "GET /nsq/render?target=x",
        "POST /nsq/do/topic/create?topic=stolen",
        "DELETE /nsq/api/topics/t"
      })
  void aForeignPageReceivesNoData(String line) throws Exception {
    assertThat(askFromForeignPage(node.running().console().orElseThrow(), line))
        .startsWith("HTTP/1.1 403 ")
        .contains("--allowed-host=evil.example");
  }

  /** Uses an image or a form, which send fewer headers than a script but still send the request. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "4171 GET /nsq/view/search?topic=t",
        "4171 GET /nsq/api/topics",
        "4171 GET /nsq/config/log_level",
        "4171 GET /nsq/render?target=x",
        "4171 POST /nsq/login",
        "4171 POST /nsq/do/topic/create?topic=stolen",
        "4151 GET /message/search?cluster=true&topic=t",
        "4151 POST /topic/delete?cluster=true&topic=t"
      })
  void crossSiteRequestsChangeNothing(String line) throws Exception {
    Endpoint port =
        line.startsWith("4171") ? node.running().console().orElseThrow() : node.running().http();
    assertThat(ask(port, line.substring(5), FROM_OTHER_SITE + "\r\nSec-Fetch-Mode: no-cors"))
        .startsWith("HTTP/1.1 403 ")
        .contains("FOREIGN_ORIGIN");
  }

  @Test
  void scriptsMayUseAnyHostName() throws Exception {
    Endpoint port = node.running().console().orElseThrow();
    assertThat(ask(port, "GET /nsq/api/topics", "Host: lb.example")).startsWith("HTTP/1.1 200 ");
  }

  @Test
  void otherSitesMayLinkToTheConsole() throws Exception {
    assertThat(
            ask(
                node.running().console().orElseThrow(),
                "GET /nsq/topics/orders?tab=search",
                FROM_OTHER_SITE))
        .startsWith("HTTP/1.1 200 ");
  }

  private static String askFromForeignPage(Endpoint port, String line) throws IOException {
    return ask(
        port, line, "Host: evil.example:4171\r\nOrigin: http://evil.example:4171\r\nX-Person: ann");
  }

  private static String ask(Endpoint port, String line, String headers) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port.port())) {
      socket.setSoTimeout((int) NodeUnderTest.TIMEOUT.toMillis());
      String head = " HTTP/1.1\r\n" + headers + "\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write((line + head).getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  @Test
  void theConsoleSaysWhereTheOpenApiDescriptionIs() throws Exception {
    HttpResponse<String> response = send("GET", "/openapi.json", "", "");
    assertThat(response.statusCode()).isEqualTo(404);
    assertThat(response.body()).contains("4151", "4161");
  }

  @Test
  void errorsHaveNsqadminsCodes() throws Exception {
    assertThat(send("GET", "/api/nodes/x:1", "", "").body())
        .isEqualTo("{\"message\":\"NODE_NOT_FOUND\"}");
    assertThat(send("POST", "/api/topics", "{\"topic\": \"a b\"}", "ann").body())
        .isEqualTo("{\"message\":\"INVALID_TOPIC\"}");
    HttpResponse<String> unknown = send("GET", "/api/topics/unknown", "", "");
    assertThat(unknown.statusCode()).isEqualTo(502);
    assertThat(unknown.body()).startsWith("{\"message\":\"UPSTREAM_ERROR: ");
  }

  @Test
  void settingsAreThoseOfTheNode() throws Exception {
    assertThat(get("/config/log_level").asInt()).isEqualTo(2);
    assertThat(get("/config/nsqlookupd_http_addresses").path(0).asText())
        .isEqualTo(node.running().lookupHttp().orElseThrow().toString());
    assertThat(send("PUT", "/config/base_path", "/x", "ann").body())
        .isEqualTo("{\"message\":\"INVALID_OPTION\"}");
  }

  @Test
  void settingsAreHiddenFromOtherAddresses() throws Exception {
    assumeTrue(Loopback.HAS_MORE_ADDRESSES, "only 127.0.0.1 is local");
    int port = node.running().console().orElseThrow().port();
    try (Socket far = new Socket("127.0.0.1", port, InetAddress.getByName("127.0.0.2"), 0)) {
      far.setSoTimeout(Await.limitMillis());
      far.getOutputStream()
          .write("GET /nsq/config/log_level HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(UTF_8));
      assertThat(new String(far.getInputStream().readNBytes(12), UTF_8)).isEqualTo("HTTP/1.1 403");
    }
  }

  @Test
  void ratesComeFromGraphite() throws Exception {
    assertThat(get("/api/graphite?metric=rate&target=x").path("rate").asText()).isEqualTo("1.50");
    assertThat(get("/render?from=-120sec&until=-60sec").path(0).path("target").asText())
        .isEqualTo("x");
  }

  /** An nsqd that has registered but does not respond. */
  @Test
  void aSilentNodeIsAWarningAndCanBeHidden() throws Exception {
    int port = FreePort.onLoopback().getPort();
    String silent = "127.0.0.1:" + port;
    node.post("/topic/create?topic=half");
    try (Socket nsqd =
        new Socket(
            InetAddress.getLoopbackAddress(), node.running().lookupTcp().orElseThrow().port())) {
      register(nsqd, port, "half");
      JsonNode topic = get("/api/topics/half");
      assertThat(topic.path("message").asText()).startsWith("WARNING: " + silent + ": ");
      assertThat(topic.path("nodes").size()).isEqualTo(1);
      assertThat(get("/api/nodes").path("nodes").size()).isEqualTo(2);

      assertThat(change("DELETE", "/api/nodes/" + silent, "{\"topic\": \"half\"}"))
          .startsWith("WARNING: " + silent);
      assertThat(action()).isEqualTo("tombstone_topic_producer half/");
      assertThat(get("/api/topics/half").path("message").asText()).isEmpty();
    }
  }

  /** A topic does not disappear from the page because its node does not respond. */
  @Test
  void topicsWithoutStatisticsAreListed() throws Exception {
    int port = FreePort.onLoopback().getPort();
    try (Socket nsqd =
        new Socket(
            InetAddress.getLoopbackAddress(), node.running().lookupTcp().orElseThrow().port())) {
      register(nsqd, port, "lost");
      assertThat(get("/view/topics?filter=lost").path("unseen").toString())
          .isEqualTo("[{\"topic\":\"lost\",\"nodes\":[\"127.0.0.1:" + port + "\"]}]");
      assertThat(send("GET", "/view/topic?topic=lost", "", "").body())
          .contains("lost is on node 127.0.0.1:" + port + ", which is not responding");
    }
    Await.until(
        "the node to go", () -> get("/view/topics?filter=lost").at("/unseen/0/nodes").isEmpty());
    String delete = "/do/topic/delete?name_only=true&topic=lost";
    assertThat(send("POST", delete, "", "ann").statusCode()).isEqualTo(200);
    assertThat(action()).isEqualTo("delete_topic lost/");
    assertThat(get("/view/topics?filter=lost").path("unseen")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/api/topics", "/config/log_level", "/do/topic/apply?topic=t", "/login"})
  void onlyAMessageMayHaveALargeBody(String path) throws Exception {
    byte[] body = ("[" + "{},".repeat(22_000) + "{}]").getBytes(UTF_8);
    HttpRequest chunked =
        HttpRequest.newBuilder(
                URI.create("http://" + node.running().console().orElseThrow() + "/nsq" + path))
            .timeout(Await.scaled(NodeUnderTest.TIMEOUT))
            .header("X-Person", "ann")
            .POST(BodyPublishers.ofInputStream(() -> new ByteArrayInputStream(body)))
            .build();
    assertThat(HTTP.send(chunked, BodyHandlers.discarding()).statusCode()).isEqualTo(413);
  }

  @Test
  void theTopicsOfANodeArePaginated() throws Exception {
    node.post("/topic/create?topic=one_more");
    String view = "/view/node?node=" + get("/view/me").path("node").asText();
    JsonNode all = // statistics are up to a second old
        Await.until("it is seen", () -> get(view), seen -> seen.toString().contains("one_more"));
    JsonNode rest = get(view + "&offset=1");
    assertThat(rest.path("total")).isEqualTo(all.path("total"));
    assertThat(rest.path("topics")).hasSize(all.path("total").asInt() - 1);
  }

  @Test
  void aReplayIncludesNodesWhoseLogStartsLater() throws Exception {
    node.post("/topic/create?topic=again");
    node.post("/channel/create?topic=again&channel=ch");
    node.publish("again", "hello");
    try (Socket nsqd =
        new Socket(
            InetAddress.getLoopbackAddress(), node.running().lookupTcp().orElseThrow().port())) {
      register(nsqd, web.getAddress().getPort(), "again");
      String seek = "/do/channel/seek?topic=again&channel=ch&to=timestamp:";
      String now = seek + (System.currentTimeMillis() + 1);
      assertThat(send("POST", now, "", "ann").body())
          .contains("would discard 1 unfinished message;");
      HttpResponse<String> moved = send("POST", now + "&confirm=true", "", "ann");
      assertThat(moved.body()).contains("\"replayed\":7").contains("\"problems\":[]");
    }
    assertThat(action()).isEqualTo("seek_channel again/ch");
  }

  /** A node of 1.0 always empties the channels too, and rejects {@code dry_run}. */
  @ParameterizedTest
  @CsvSource({
    "topic=again, topic=again&dry_run=false",
    "topic=again&channels=true, topic=again&channels=true",
    "topic=again&node=NSQD, topic=again&node=NSQD&dry_run=false"
  })
  void emptyingReachesAllNodesAndSparesChannelsUnlessAsked(String query, String forwarded)
      throws Exception {
    node.post("/topic/create?topic=again");
    try (Socket nsqd =
        new Socket(
            InetAddress.getLoopbackAddress(), node.running().lookupTcp().orElseThrow().port())) {
      register(nsqd, web.getAddress().getPort(), "again");
      String name = "127.0.0.1:" + web.getAddress().getPort();
      String body =
          send("POST", "/do/topic/empty?" + query.replace("NSQD", name), "", "ann").body();
      assertThat(action()).isEqualTo("empty_topic again/");
      JsonNode answers = new ObjectMapper().readTree(body).path("answers");
      assertThat(answers.path(name).asText()).isEqualTo(forwarded.replace("NSQD", name));
      assertThat(answers).hasSize(2);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/metrics", "/backup"})
  void aStreamIsNotCollectedForTheCluster(String path) throws Exception {
    URI url = URI.create("http://" + node.running().http() + path + "?cluster=true");
    for (int i = 0; i < 6; i++) { // more than the limit of concurrent backups
      Await.until(
          "it is rejected",
          () -> HTTP.send(HttpRequest.newBuilder(url).build(), BodyHandlers.ofString()).body(),
          body -> body.contains("query each node"));
    }
  }

  /** The console retains errors without charging them to a budget. */
  @Test
  void theRejectionOfAnNsqdIsTruncated() throws Exception {
    try (Socket nsqd =
        new Socket(
            InetAddress.getLoopbackAddress(), node.running().lookupTcp().orElseThrow().port())) {
      register(nsqd, web.getAddress().getPort(), "again");
      String name = "127.0.0.1:" + web.getAddress().getPort();
      JsonNode ofNode = // statistics are up to a second old
          Await.until(
              "it is the first problem",
              () -> get("/view/nodes").at("/problems/0"),
              problem -> problem.path("node").asText().equals(name));
      assertThat(ofNode.path("code").asText()).isEqualTo("NODE_ERROR");
      String problem = ofNode.path("message").asText();
      assertThat(problem).isEqualTo("x".repeat(500) + "...");
    }
  }

  private static void register(Socket nsqd, int httpPort, String topic) throws IOException {
    nsqd.setSoTimeout(Await.limitMillis());
    byte[] identity =
        """
        {"broadcast_address": "127.0.0.1", "hostname": "silent", "tcp_port": 1, "http_port": %d,
         "version": "1.2.0"}"""
            .formatted(httpPort)
            .getBytes(UTF_8);
    DataOutputStream out = new DataOutputStream(nsqd.getOutputStream());
    out.writeBytes("  V1IDENTIFY\n");
    out.writeInt(identity.length);
    out.write(identity);
    out.writeBytes("REGISTER " + topic + "\n");
    DataInputStream in = new DataInputStream(nsqd.getInputStream());
    in.skipNBytes(in.readInt());
    assertThat(new String(in.readNBytes(in.readInt()), UTF_8)).isEqualTo("OK");
  }
}
