package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import io.herald.broker.stats.ClientConnection;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.MetricsHistory;
import io.herald.config.Endpoint;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpListener;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Token authentication: rejections, audit log entries, and reloading the callers file. */
@Isolated("reads the whole log")
class HttpAuthTest {
  @TempDir private Path directory;
  private CapturedLog audit;
  private CapturedLog all;
  private Callers callers;
  private TestNode node;
  private HttpProbe http;

  @BeforeEach
  void start() {
    callers =
        new Callers(directory)
            .token("ops", "admin")
            .token("orders", "publish,read", "orders", "orders[.].*")
            .write();
    node = TestNode.configured("herald.auth-file-interval = 20ms", callers.flags());
    http = node.probe();
    audit = CapturedLog.of("audit");
    all = CapturedLog.all();
  }

  @AfterEach
  void stop() {
    node.close();
    audit.close();
    all.close();
  }

  @Test
  void aPublishIsCheckedAndAuditedAlikeWithAndWithoutTheFastPath() throws Exception {
    HttpListener withoutFastPath =
        node.server
            .bind(new Endpoint("127.0.0.1", 0), request -> node.routes.handle(request))
            .toCompletableFuture()
            .get();
    List<String> outcomes = publishAsEveryone(node.port());
    assertThat(outcomes).isEqualTo(publishAsEveryone(withoutFastPath.port()));
    assertThat(String.join("\n", outcomes)).contains("200 OK", "401 ", "403 ", "topic=other");
  }

  /** The responses, the audit log, and the publishers of the stored messages. */
  private List<String> publishAsEveryone(int port) {
    int logged = audit.lines().size();
    node.broker.publishes.clear();
    List<String> outcomes = new ArrayList<>();
    for (String header :
        List.of(callers.header("ops"), callers.header("orders"), callers.header("?"), "X-A: b")) {
      for (String query : List.of("topic=orders", "topic=other", "topic=orders&topic=other")) {
        Reply reply = new HttpProbe(port).send("POST", "/pub?" + query, new byte[1], header);
        outcomes.add(reply.code() + " " + reply.text() + reply.headers().get("www-authenticate"));
      }
    }
    audit.lines().stream().skip(logged).forEach(outcomes::add);
    node.broker.publishes.forEach(
        each -> outcomes.add(each.metadata().publisher().replaceAll(":[0-9]+", "")));
    return outcomes;
  }

  @Test
  void anUnknownCallerCannotDiscoverPaths() {
    for (String request :
        List.of(
            "GET /nothing/here",
            "OPTIONS /stats",
            "OPTIONS /nothing",
            "DELETE /stats",
            "HEAD /ping",
            "GET /ping/",
            "GET /PING",
            "POST //pub")) {
      String[] words = request.split(" ", 2);
      Reply reply = http.send(words[0], words[1], new byte[0]);

      assertThat(reply.code()).as(request).isEqualTo(401);
      assertThat(reply.headers()).as(request).doesNotContainKeys("allow", "location");
    }
  }

  @Test
  void aKnownCallerCanDiscoverPaths() {
    assertThat(asOps("GET", "/nothing").code()).isEqualTo(404);
    assertThat(asOps("DELETE", "/stats").headers()).containsEntry("allow", "GET, OPTIONS");
    assertThat(asOps("OPTIONS", "/stats").code()).isEqualTo(200);
    assertThat(asOps("GET", "/ping/").code()).isEqualTo(301);
  }

  @Test
  void acceptsOnlyBearerTokens() {
    String token = callers.header("ops").substring("Authorization: Bearer ".length());
    for (String header :
        List.of(
            "Authorization: TOKEN",
            "Authorization: Basic TOKEN",
            "Authorization: Bearer",
            "Authorization: Bearer ",
            "Authorization: BearerTOKEN",
            "Authorization: Bearer TOKENx",
            "X-Authorization: Bearer TOKEN")) {
      assertThat(http.send("GET", "/info", new byte[0], header.replace("TOKEN", token)).code())
          .as(header)
          .isEqualTo(401);
    }
    assertThat(http.get("/info?access_token=" + token).code()).isEqualTo(401);
    assertThat(http.send("GET", "/info", new byte[0], "authorization: bearer  " + token).code())
        .isEqualTo(200);
  }

  @Test
  void aLimitedCallerCannotReachAnotherTopic() {
    client(1, "secret");
    for (String query :
        List.of(
            "topic=secret&topic=orders",
            "topic=orders&topic=secret",
            "topic=secret%26topic=orders",
            "Topic=orders&topic=secret",
            "topic=",
            "topic",
            "topic=orders%00secret",
            "topic=orders%23ephemeral",
            "topic=%6frders2",
            "topic=orders;topic=secret",
            "channel=orders",
            "")) {
      for (String path : List.of("/pub", "/mpub")) {
        assertThat(asOrders("POST", path + "?" + query, "x").code()).as(query).isEqualTo(403);
      }
      for (String format : List.of("json", "text")) {
        String stats = "/stats?format=" + format + "&" + query;
        assertThat(asOrders("GET", stats, "").text()).doesNotContain("secret");
        assertThat(asOps("GET", stats.replace(query, "")).text()).contains("secret");
      }
      assertThat(node.broker.publishes).isEmpty();
    }
  }

  @Test
  void aLimitedCallerReachesItsOwnTopics() {
    assertThat(asOrders("POST", "/pub?topic=orders&topic=orders.eu", "x").text()).isEqualTo("OK");
    assertThat(asOrders("POST", "/pub?topic=%6frders", "x").text()).isEqualTo("OK");
    assertThat(asOrders("POST", "/mpub?topic=orders.eu", "x\ny").text()).isEqualTo("OK");
    assertThat(node.broker.publishes)
        .extracting(publish -> publish.topic().value())
        .containsExactly("orders", "orders", "orders.eu");
  }

  @Test
  void statsHideOtherTopicsFromALimitedCaller() {
    client(1, "orders");
    client(2, "secret");

    String own = asOrders("GET", "/stats?format=json&topic=orders", "").text();
    assertThat(own).contains("host-orders").doesNotContain("secret");
    assertThat(asOps("GET", "/stats?format=json&topic=orders").text()).contains("host-secret");
  }

  @Test
  void aLimitedCallerGetsOnlyTheMetricsHistoryOfItsTopics(@TempDir Path files) {
    node.broker.stats().metricsHistory(MetricsHistory.open(files));
    String history = "/stats/history?topic=orders&topic=orders.eu";

    assertThat(asOrders("GET", history, "").code()).isEqualTo(200);
    assertThat(asOrders("GET", history + "&topic=secret", "").code()).isEqualTo(403);
    assertThat(asOrders("GET", history + "&topic=", "").code()).isEqualTo(403);
    assertThat(asOrders("GET", "/stats/history?topic=&topic=orders", "").code()).isEqualTo(403);
    assertThat(asOps("GET", history + "&topic=secret").code()).isEqualTo(200);
  }

  @Test
  void aClientThatIsStillSendingSeesTheError() {
    byte[] large = new byte[4 << 20];

    assertThat(http.send("POST", "/pub?topic=t", large).code()).isEqualTo(401);
    assertThat(http.send("POST", "/mpub?topic=t", large, callers.header("orders")).code())
        .isEqualTo(403);
    assertThat(http.send("POST", "/topic/create?topic=t", large).code()).isEqualTo(401);
  }

  @Test
  void expectContinueIsRejectedBeforeTheBodyIsSent() {
    byte[] head =
        ("POST /pub?topic=t HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\n"
                + "Content-Length: 1000000\r\n\r\n")
            .getBytes(UTF_8);

    assertThat(HttpProbe.parse(http.raw(head, false)).code()).isEqualTo(401);
  }

  @Test
  void rejectionsAndActionsAreAudited() {
    http.post("/pub?topic=t", "x");
    asOrders("POST", "/topic/delete?topic=orders", "");
    asOrders("POST", "/pub?topic=orders", "x");
    asOps("POST", "/topic/create?topic=made");
    asOps("POST", "/channel/delete?topic=made&channel=none");
    asOps("GET", "/stats");
    http.get("/ping");

    assertThat(audit.lines())
        .containsExactly(
            "who=- what=\"POST /pub\" topic=t channel=- from=127.0.0.1 result=401",
            "who=orders what=\"POST /topic/delete\" topic=orders channel=- from=127.0.0.1"
                + " result=403",
            "who=ops what=\"POST /topic/create\" topic=made channel=- from=127.0.0.1 result=200",
            "who=ops what=\"POST /channel/delete\" topic=made channel=none from=127.0.0.1"
                + " result=404");
  }

  /** Unauthenticated clients can send any number of requests. */
  @Test
  void rejectionsNeitherFillTheLogNorHideChanges() {
    asOps("POST", "/topic/create?topic=hidden");
    for (int i = 0; i < 300; i++) {
      http.get("/stats");
    }

    assertThat(audit.lines()).hasSizeBetween(101, 250);
    assertThat(asOps("GET", "/audit").text()).contains("\"topic\":\"hidden\"");
  }

  @Test
  void noLineCanBeForged() {
    http.get("/x%0d%0awho=ops%20y?topic=a%0aresult=200&channel=%22%5c" + "c".repeat(300));

    assertThat(audit.lines())
        .singleElement()
        .asString()
        .startsWith("who=- what=\"GET /x")
        .contains("topic=a\\u000aresult=200 channel=\\u0022\\u005ccc")
        .endsWith("c... from=127.0.0.1 result=401")
        .doesNotContain("\n", "\r");
  }

  @Test
  void noTokenReachesAnyLog() {
    try (CapturedLog routes = CapturedLog.of(RouteTable.class).atLevel(Level.DEBUG)) {
      asOps("POST", "/topic/create?topic=t");
      asOps("GET", "/stats");
      asOps("GET", "/nothing");
      asOrders("POST", "/pub?topic=secret", "x");
      http.send("GET", "/stats", new byte[0], "Authorization: Bearer herald_unknown");
      assertThat(routes.lines()).isNotEmpty();
    }

    assertThat(all.lines()).hasSizeGreaterThan(3);
    for (String line : all.lines()) {
      assertThat(line).doesNotContain("herald_unknown");
      assertThat(callers.tokens()).allSatisfy(token -> assertThat(line).doesNotContain(token));
    }
  }

  @Test
  void theFileMayChangeWhileTheNodeRuns() throws IOException {
    callers.token("late", "read").write();
    Await.until(
        "the new caller is let in",
        () -> http.send("GET", "/stats", new byte[0], callers.header("late")).code(),
        code -> code == 200);

    Files.writeString(callers.file(), "broken\n");
    Await.until(
        "the bad line is logged",
        () -> all.lines().stream().anyMatch(line -> line.contains("line 1: ")));
    assertThat(http.send("GET", "/stats", new byte[0], callers.header("late")).code())
        .isEqualTo(200);

    new Callers(directory).token("other", "read").write();
    Await.until(
        "the caller is rejected again",
        () -> http.send("GET", "/stats", new byte[0], callers.header("late")).code(),
        code -> code == 401);
  }

  @Test
  void aNodeDoesNotStartWithABrokenFile() throws IOException {
    Files.writeString(callers.file(), "broken\n");

    assertThatThrownBy(() -> TestNode.start(callers.flags()).close())
        .hasMessage(
            "--auth-file "
                + callers.file()
                + " line 1: needs a name, a credential, roles, and topic patterns or * for all topics");
  }

  private void client(long id, String topic) {
    ClientStats client =
        new ClientStats(
            "127.0.0.1:" + id,
            new ClientIdentity("cid", "host-" + topic, "ua", 0, "", ""),
            Instant.EPOCH);
    client.published(new TopicName(topic), 1);
    node.broker.stats().topic(new TopicName(topic));
    node.broker
        .stats()
        .add(new ClientConnection(id, ClientConnection.Protocol.TCP, client, () -> {}));
  }

  private Reply asOps(String method, String target) {
    return http.send(method, target, new byte[0], callers.header("ops"));
  }

  private Reply asOrders(String method, String target, String body) {
    return http.send(method, target, body.getBytes(UTF_8), callers.header("orders"));
  }
}
