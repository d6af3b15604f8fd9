package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerLine;
import io.herald.config.Endpoint;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import io.herald.config.SettingException;
import io.herald.http.response.HeraldJson;
import io.herald.http.route.AuditLog;
import io.herald.http.route.RecentAudit;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.aggregator.ArgumentsAccessor;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Access rules beyond a request's first name, on a node with tokens, an auth server and a
 * registered nsqd: forwarded requests, dead-letter topics, and what the nsqd sends to a terminal.
 */
class AuthorizationTest {
  private static final String STATS =
      """
      {"version":"1.3.0","health":"OK\\u001b[2J","start_time":1,"topics":[
       {"topic_name":"shop","channels":[{"channel_name":"c\\u001b]0;x\\u0007\\u009b\\nforged",
        "clients":[]},{"channel_name":"c","clients":[{"client_id":"\\u001b[2J\\u009b2J",
        "hostname":"\\u202e\\u001b[H","user_agent":"\\u001b[5m\\r"}]}]},
       {"topic_name":"payments","channels":[]},{"topic_name":"t\\u001b[2J\\u009b\\nforged"}],
       "producers":[{"client_id":"bank","pub_counts":[{"topic":"payments","count":1}]},
        {"message_count":4711,"pub_counts":[{"topic":"shop","count":1}]}]}""";

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final Map<String, String> TOKENS = new HashMap<>();

  /** Every request that has reached the nsqd, such as {@code POST /topic/delete?topic=t}. */
  private static final List<String> FORWARDED = new CopyOnWriteArrayList<>();

  /** The query of every request that has reached the auth server. */
  private static final List<String> ASKED = new CopyOnWriteArrayList<>();

  private static HttpServer server; // both the nsqd and the auth server
  private static Socket registration;
  private static NodeUnderTest node;
  private static String nsqd;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", AuthorizationTest::answerAsNsqd);
    server.createContext("/auth", AuthorizationTest::answerAsAuthServer);
    server.start();
    nsqd = "127.0.0.1:" + server.getAddress().getPort();
    List<String> callers =
        List.of(
            caller("root", "admin"),
            caller("reader", "read"),
            caller("worker", "publish,consume"),
            caller("consumer", "consume"),
            caller("byid", "publish,consume", "byid"),
            caller("blocker", "admin", "blocking"),
            caller("shop", "admin", "shop"),
            caller("team", "admin", "shop.*"));
    node =
        new NodeUnderTest(
            directory.resolve("data"),
            "--console-address=127.0.0.1:0",
            "--auth-http-address=" + nsqd,
            "--auth=token",
            "--auth-file=" + Files.write(directory.resolve("callers"), callers));
    register();
  }

  private static String caller(String name, String roles, String... topics) {
    TOKENS.put(name, BearerToken.random());
    return CallerLine.of(name, BearerToken.hashText(TOKENS.get(name)), roles, List.of(topics))
        .toString();
  }

  private static void register() throws Exception {
    Endpoint lookup = node.running().lookupTcp().orElseThrow();
    registration = new Socket(InetAddress.getLoopbackAddress(), lookup.port());
    byte[] identity =
        """
        {"broadcast_address":"127.0.0.1","hostname":"x","tcp_port":1,"http_port":%d,"version":"1.3.0"}"""
            .formatted(server.getAddress().getPort())
            .getBytes(UTF_8);
    DataOutputStream out = new DataOutputStream(registration.getOutputStream());
    out.writeBytes("  V1IDENTIFY\n");
    out.writeInt(identity.length);
    out.write(identity);
    out.writeBytes("REGISTER shop c\nREGISTER doomed\nREGISTER payments c\n");
    Await.until(
        "the nsqd is registered",
        () -> send("root", "lookup GET /lookup?topic=payments").body().contains("\"tcp_port\":1,"));
  }

  private static void answerAsNsqd(HttpExchange exchange) throws IOException {
    FORWARDED.add(exchange.getRequestMethod() + " " + exchange.getRequestURI());
    answer(exchange, exchange.getRequestURI().getPath().equals("/stats") ? STATS : "{}");
  }

  /** Every secret may subscribe to everything; {@code trusted} may also publish dead letters. */
  private static void answerAsAuthServer(HttpExchange exchange) throws IOException {
    ASKED.add(exchange.getRequestURI().getQuery());
    String secret = exchange.getRequestURI().getQuery().replaceAll(".*secret=|&.*", "");
    if (secret.startsWith("status-")) {
      exchange.sendResponseHeaders(Integer.parseInt(secret.substring("status-".length())), -1);
      exchange.close();
      return;
    }
    if (secret.equals("one-channel")) {
      answer(
          exchange,
          """
          {"ttl":3600,"authorizations":[{"topic":"^in$","channels":["^c$"],"permissions":["subscribe"]},
            {"topic":"^out$","channels":[".*"],"permissions":["publish"]}]}""");
      return;
    }
    String published = exchange.getRequestURI().getQuery().contains("trusted") ? "dead$" : "^$";
    answer(
        exchange,
        """
        {"ttl":3600,"authorizations":[{"topic":".*","channels":[".*"],"permissions":["subscribe"]},
         {"topic":"%s","channels":[".*"],"permissions":["publish"]}]}"""
            .formatted(published));
  }

  private static void answer(HttpExchange exchange, String json) throws IOException {
    byte[] body = json.getBytes(UTF_8);
    exchange.sendResponseHeaders(200, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  @AfterAll
  static void stop() throws Exception {
    registration.close();
    node.stop();
    server.stop(0);
  }

  /** Every change in the route matrix of {@code http-api}, through each forwarding path. */
  @Test
  void unauthorizedChangesAreNotForwarded() throws Exception {
    List<String> requests =
        new ArrayList<>(
            List.of(
                "console DELETE /api/topics/payments",
                "console DELETE /api/topics/payments/c",
                "console DELETE /api/nodes/" + nsqd + " {\"topic\":\"payments\"}",
                "console POST /api/topics {\"topic\":\"payments\",\"channel\":\"c\"}",
                "console POST /api/topics/payments {\"action\":\"empty\"}",
                "console POST /api/topics/payments/c {\"action\":\"pause\"}"));
    for (String row :
        Files.readAllLines(Path.of("../http-api/src/test/resources/access-matrix.csv"))) {
      String[] columns = row.split("\\|", -1);
      boolean isForAdmins = columns[3].equals("403") && columns[4].equals("403");
      if (isForAdmins && !columns[2].matches("/channel/(receive|finish|requeue|touch).*")) {
        for (String topic : List.of("payments", "shop&%74opic=payments")) {
          String target = columns[2].replace("TOPIC", topic);
          requests.add("nsqd " + columns[1] + " " + target + "&cluster=true");
          requests.add("nsqd " + columns[1] + " " + target + "&cluster=true&node=" + nsqd);
          if (!columns[1].equals("GET")) {
            requests.add("console " + columns[1] + " /do" + target);
            requests.add("console " + columns[1] + " /do" + target + "&node=" + nsqd);
          }
        }
      }
    }
    FORWARDED.clear();
    for (String request : requests) {
      boolean hasTwoTopics = request.contains("topic=shop&");
      for (String caller : hasTwoTopics ? List.of("team") : List.of("reader", "team")) {
        int status = send(caller, request).statusCode();
        assertThat(changes()).as("%s: %s", caller, request).isEmpty();
        assertThat(status).as("%s: %s", caller, request).isGreaterThanOrEqualTo(400);
      }
    }
    assertThat(send("reader", "nsqd POST /pub?topic=payments&cluster=true x").statusCode())
        .isEqualTo(403);
    assertThat(send("team", "console POST /do/pub?topic=payments x").statusCode()).isEqualTo(403);
    assertThat(changes()).isEmpty();
  }

  private static List<String> changes() {
    return FORWARDED.stream().filter(request -> !request.startsWith("GET ")).toList();
  }

  @Test
  void anAuthorizedChangeOnAnNsqdIsMadeAndAudited() throws Exception {
    expect(200, "root", "nsqd POST /topic/delete?topic=doomed&cluster=true");

    assertThat(changes()).contains("POST /topic/delete?topic=doomed");
    assertThat(audited())
        .filteredOn(entry -> entry.topic().equals("doomed") && entry.query().startsWith("node="))
        .singleElement()
        .satisfies(entry -> assertThat(entry.who() + " " + entry.result()).isEqualTo("root 200"));
  }

  @Test
  void anNsqdShowsCallersOnlyTheirTopics() throws Exception {
    String stats = "nsqd GET /stats?cluster=true&node=" + nsqd;
    assertThat(send("reader", stats + "&format=json").body()).contains("payments", "bank");
    assertThat(send("team", stats + "&format=json").body())
        .contains("shop")
        .doesNotContain("payments", "bank", ":4711,");
    expect(403, "team", stats + "&topic=payments");
    expect(403, "worker", stats);
    expect(403, "team", "console GET /render?target=nsq.*");
    expect(403, "team", "console GET /api/graphite?metric=rate&target=nsq.*");
  }

  @Test
  void aSharedConnectionShowsNoDeliveriesOfOtherTopics() throws Exception {
    try (NsqConnection router = node.connection().readTimeout(NodeUnderTest.TIMEOUT)) {
      router.auth(TOKENS.get("root"));
      router.pub("shop.routed", "x");
      router.pub("routed", "x");
      router.sub("routed", "c");
      router.rdy(1);
      NodeUnderTest.next(router);
      String stats = "/stats?format=json&topic=shop.routed";
      Await.until(
          "the delivery is counted",
          () -> json(stats).get("producers").toString().contains("\"message_count\":1,"));
      JsonNode shown = new ObjectMapper().readTree(expect(200, "team", "nsqd GET " + stats));
      assertThat(shown.get("producers").toString())
          .contains("\"ready_count\":0,\"in_flight_count\":0,\"message_count\":0,");
    }
  }

  /** Such a request used to retain the parameter and bounce between two nodes. */
  @Test
  void onlyTheParameterClusterForwardsARequest() throws Exception {
    assertThat(send("root", "nsqd GET /stats?format=json&xcluster=true").body())
        .doesNotContain("answers");
  }

  /** Covers every setting that accepts a topic name, including future ones. */
  @Test
  void noSettingNamesAnotherCallersTopic() throws Exception {
    List<String> requests = new ArrayList<>();
    for (String name : takingATopic(RuntimeSettings.TOPIC)) {
      requests.add("/topic/config?topic=shop&" + name + "=payments");
      requests.add("/topic/apply?topic=shop {\"" + name + "\":\"payments\"}");
    }
    for (String name : takingATopic(RuntimeSettings.CHANNEL)) {
      String other = name.replace('-', '_');
      requests.add("/channel/config?topic=shop&channel=c&" + name + "=payments");
      requests.add("/channel/config?topic=shop&channel=c&" + other + "=%70ayments");
      String both = name + "=shop2&" + other + "=payments";
      expect(400, "team", "nsqd POST /channel/config?topic=shop&channel=c&" + both);
      requests.add(
          "/topic/apply?topic=shop {\"channels\":{\"b\":{},\"c\":{\""
              + other
              + "\":\"payments\"}}}");
    }
    assertThat(requests).isNotEmpty();
    FORWARDED.clear();
    for (String request : requests) {
      String forAll = request.replace("?", "?cluster=true&");
      for (String way :
          List.of("nsqd POST " + request, "nsqd POST " + forAll, "console POST /do" + request)) {
        assertThat(expect(403, "team", way)).contains("topic payments");
      }
      if (request.startsWith("/topic/apply")) {
        expect(403, "team", "lookup POST " + request);
      }
    }
    assertThat(changes()).isEmpty();
    expect(404, "root", "nsqd GET /topic/config?topic=shop"); // not even created
  }

  private static List<String> takingATopic(RuntimeSettings settings) {
    return settings.all().stream()
        .map(Setting::name)
        .filter(
            name -> {
              try {
                return settings.checkGiven(name, "payments").equals("payments");
              } catch (SettingException otherType) {
                return false;
              }
            })
        .toList();
  }

  @Test
  void deadLettersNeedAccessToTheirTopic() throws Exception {
    assertThat(expect(403, "shop", "nsqd POST /channel/config?topic=shop&channel=c&max-attempts=1"))
        .contains("topic shop.c.dead");
    expect(403, "shop", "nsqd POST /channel/config?topic=shop&channel=c&dead-letter-topic=");
    declare("team", "shop1", "\"max-attempts\":1");
    expect(200, "team", "nsqd POST /channel/redrive?topic=shop1&channel=c");

    declare("root", "shop1", "\"dead-letter-topic\":\"all.dead\"");
    assertThat(audited())
        .anyMatch(entry -> entry.value().equals("channel c: dead-letter-topic=all.dead"));
    expect(403, "team", "nsqd POST /channel/redrive?topic=shop1&channel=c");
    expect(403, "team", "nsqd GET /channel/peek?topic=shop1&channel=c&state=dead");
    expect(403, "team", "nsqd GET /channel/dead/reasons?topic=shop1&channel=c");
  }

  @Test
  void importedDeadLettersNeedAccessToTheTopicThatTheyName() throws Exception {
    expect(200, "team", "nsqd POST /topic/create?topic=shop.imported");
    String site = json("/import/store").path("site_id").asText();
    String request = "nsqd POST /import/messages?topic=shop.imported&layout=dead_letters&once=1";
    for (String source : List.of("bank", "shop")) {
      String letter =
          "{\"topic\":\"%s\",\"id\":\"%016d\",\"at\":\"2027-01-01T00:00:00Z\",\"body\":\"x\"}"
              .formatted(source, 1);
      String batch = "\0\0\0" + (char) letter.length() + "\0".repeat(8) + letter + "\0".repeat(12);
      expect(source.equals("shop") ? 200 : 403, "team", request + "&site_id=" + site + " " + batch);
    }
  }

  @Test
  void releasingBlockedMessagesNeedsAccessToTheDeadLetterTopic() throws Exception {
    String blocking = "\"order-by\":\"key\",\"order-on-failure\":\"block\"";
    declare("blocker", "blocking", blocking);
    declare("blocker", "blocking", blocking);
    String channel = "?topic=blocking&channel=c";
    for (String request :
        List.of(
            "/channel/unblock" + channel + "&action=skip",
            "/channel/config" + channel + "&order-on-failure=skip",
            "/channel/config" + channel + "&order_by=json:none",
            "/topic/apply?topic=blocking {\"channels\":{\"c\":{\"order-on-failure\":\"skip\"}}}")) {
      assertThat(expect(403, "blocker", "nsqd POST " + request)).contains("topic blocking.c.dead");
      expect(403, "blocker", "console POST /do" + request);
    }
    expect(200, "blocker", "nsqd POST /channel/unblock" + channel + "&action=retry");
    expect(200, "root", "nsqd POST /channel/unblock" + channel + "&action=skip");
  }

  @Test
  void anAuthServerGrantsTheSameRightsOverHttp() throws Exception {
    declare("root", "in", "");
    expect(200, "one-channel", "nsqd POST /pub?topic=out x");
    expect(403, "one-channel", "nsqd POST /pub?topic=in x");
    expect(200, "one-channel", "lookup GET /lookup?topic=out");
    expect(403, "one-channel", "lookup GET /lookup?topic=payments");
    String finish = "nsqd POST /channel/finish?receipt=00000000000000010000000000000002&topic=";
    expect(404, "one-channel", finish + "in&channel=c");
    expect(403, "one-channel", finish + "in&channel=d");
    expect(403, "one-channel", finish + "in&channel=c&channel=d");
    expect(403, "one-channel", finish + "out&channel=c");
    expect(403, "one-channel", "nsqd GET /stats");
    assertThat(ASKED).anyMatch(query -> query.contains("remote_ip=127.0.0.1&secret=one-channel"));
  }

  /** The 200 has no body, and is therefore invalid. */
  @ParameterizedTest
  @CsvSource({"401, 401", "403, 401", "200, 503", "404, 503", "429, 503", "500, 503"})
  void onlyADenialByAnAuthServerIsPermanent(int ofServer, int expected) throws Exception {
    for (String request :
        List.of(
            "nsqd POST /pub?topic=out x",
            "nsqd POST /pub?topic=out&cluster=true x",
            "nsqd POST /v1/logs?topic=out {}",
            "lookup GET /lookup?topic=out",
            "console GET /api/topics",
            "console POST /do/pub?topic=out x")) {
      expect(expected, "status-" + ofServer, request);
    }
    expect(200, "status-" + ofServer, "nsqd GET /ping");
  }

  /** This auth server accepts every secret, so it would undo a revocation. */
  @Test
  void aTokenIsDecidedByTheFileAlone() throws Exception {
    String revoked = BearerToken.random();
    expect(401, revoked, "lookup GET /lookup?topic=shop");
    try (NsqConnection listed = node.connection();
        NsqConnection unlisted = node.connection()) {
      listed.auth(TOKENS.get("byid"));
      listed.send("SUB payments c\n");
      assertThat(listed.reply().text()).startsWith("E_UNAUTHORIZED ");
      unlisted.send(CommandBytes.auth(revoked));
      assertThat(unlisted.reply().text()).startsWith("E_AUTH_FAILED ").contains("token is invalid");
    }
    String token = TOKENS.get("root");
    for (String secret : List.of("Bearer " + token, '"' + token + '"', token.replace("", "\0"))) {
      try (NsqConnection wrapped = node.connection()) {
        wrapped.send(CommandBytes.auth(secret));
        assertThat(wrapped.reply().text()).startsWith("E_AUTH_FAILED ");
      }
    }
    expect(401, "Bearer " + token, "nsqd GET /stats");
    assertThat(ASKED).noneMatch(query -> query.contains("herald_"));
  }

  @Test
  void aMisplacedTokenIsInNoErrorOrStatistic() throws Exception {
    String token = TOKENS.get("root");
    for (String line : List.of(token, "SUB " + token + " c", "SUB t x" + token + "x")) {
      try (NsqConnection client = node.connection()) {
        client.auth(token);
        client.send(line + "\n");
        assertThat(client.reply().text()).startsWith("E_").doesNotContain(token);
      }
    }
    for (String query : List.of("topic=" + token, "topic=t&" + token + "x=1")) {
      assertThat(expect(400, "root", "nsqd POST /topic/config?" + query)).doesNotContain(token);
    }
    try (NsqConnection client = node.connection()) {
      client.identify("{\"client_id\":\"%1$s\",\"user_agent\":\"a/%1$s\"}".formatted(token));
      client.auth(token);
      client.sub("named", "c");
      for (String path : List.of("/stats?format=json", "/connections", "/metrics", "/audit")) {
        assertThat(expect(200, "root", "nsqd GET " + path)).doesNotContain(token);
      }
    }
  }

  @Test
  void changesAndDenialsOnTheTcpPortAreAudited() throws Exception {
    try (CapturedLog audit = CapturedLog.of(AuditLog.NAME)) {
      overTcp("root", "SUB_ORDERED audited c 0");
      overTcp("root", "SUB_ORDERED audited c 0"); // changes nothing
      overTcp("consumer", "SUB_ORDERED audited c 0");
      overTcp("consumer", "SUB_ORDERED audited d 0");
      overTcp("reader", "SUB audited c");
      overTcp("", "SUB audited c");
      assertThat(audit.lines())
          .filteredOn(line -> line.contains("topic=audited"))
          .map(line -> line.replaceAll(" (topic|from)=\\S+", ""))
          .containsExactly(
              "who=root what=\"TCP SUB_ORDERED\" channel=c result=200",
              "who=consumer what=\"TCP SUB_ORDERED\" channel=d result=403",
              "who=reader what=\"TCP SUB\" channel=c result=403",
              "who=- what=\"TCP SUB\" channel=c result=401");
    }
  }

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = MatrixCommand.FILE, delimiter = '|')
  void aCommandRequiresItsRole(ArgumentsAccessor row) throws Exception {
    String topic = MatrixCommand.topicFor(row.getString(0));
    byte[] command = MatrixCommand.bytes(row.getString(0).replace(" TOPIC", " " + topic));
    String role = String.valueOf(row.getString(2));
    declare("root", topic, "");
    assertThat(replyTo("", command)).startsWith("E_AUTH_FIRST");
    for (String caller : List.of("reader", "shop", "consumer", "worker", "root")) {
      boolean isAllowed =
          switch (caller) {
            case "consumer" -> role.equals("consume");
            case "worker" -> role.matches("publish|consume");
            default -> caller.equals("root");
          };
      assertThat(replyTo(caller, command))
          .as(caller)
          .startsWith(isAllowed ? "OK" : "E_UNAUTHORIZED");
    }
  }

  private static String replyTo(String caller, byte[] command) throws IOException {
    try (NsqConnection client = node.connection().readTimeout(NodeUnderTest.TIMEOUT)) {
      if (!caller.isEmpty()) {
        client.auth(TOKENS.get(caller));
      }
      client.send(command);
      return client.reply().text();
    }
  }

  private static void overTcp(String caller, String line) throws IOException {
    replyTo(caller, MatrixCommand.bytes(line));
  }

  @Test
  void aSubscriberCannotMoveItsChannel() throws Exception {
    try (NsqConnection consumer = node.connection()) {
      consumer.auth("guest");
      consumer.send("SUB_ADVANCED moved c 0 special:-1\n");
      assertThat(consumer.reply().text()).contains("needs the admin role");
    }
  }

  @Test
  void aSubscriberCreatesNoDeadLetterTopic() throws Exception {
    declare("root", "jobs", "");
    expect(200, "root", "nsqd POST /pub?topic=jobs x");
    try (NsqConnection consumer = consumer("guest", "jobs")) {
      for (int attempt = 0; attempt < 11; attempt++) { // more than the default limit
        consumer.send("REQ " + NodeUnderTest.next(consumer).id() + " 0 reason=no\n");
      }
      consumer.send("REQ " + NodeUnderTest.next(consumer).id() + " 0 dead=no\n");
      assertThat(consumer.reply().text()).startsWith("E_REQ_FAILED ").contains("no permission");
    }
    expect(404, "root", "nsqd GET /topic/config?topic=jobs.c.dead");
    assertThat(json("/channel/peek?topic=jobs&channel=c&state=deferred").path("total").asInt())
        .isOne();
  }

  @Test
  void deadLetteringOverHttpNeedsTheSamePermission() throws Exception {
    declare("root", "byid", "");
    expect(200, "root", "nsqd POST /pub?topic=byid x");
    try (NsqConnection consumer = consumer("guest", "byid")) {
      String requeue = "nsqd POST /channel/requeue?topic=byid&channel=c&id=";
      String id = "";
      for (int attempt = 0; attempt < 11; attempt++) { // more than the default limit
        consumer.send(id.isEmpty() ? "NOP\n" : "REQ " + id + " 0\n");
        id = NodeUnderTest.next(consumer).id();
        expect(200, "consumer", requeue + id + "&reason=no");
      }
      expect(403, "consumer", requeue + id + "&dead=no");
      expect(403, "byid", requeue + id + "&dead=no");
      expect(404, "root", "nsqd GET /topic/config?topic=byid.c.dead");
      expect(200, "worker", requeue + id + "&dead=no");
    }
  }

  @Test
  void aSubscriberCanDeadLetterIfPermittedOrConfigured() throws Exception {
    declare("root", "permitted", "");
    assertThat(deadLetterOf("trusted", "permitted", "x").reason()).isEqualTo("no");
    declare("root", "configured", "\"max-attempts\":5");
    assertThat(deadLetterOf("guest", "configured", "x").reason()).isEqualTo("no");
  }

  @Test
  void aForgedDeadLetterIsAnOrdinaryMessage() throws Exception {
    declare("root", "forged", "");
    DeadLetter real = deadLetterOf("trusted", "forged", "x");
    String imitation = new String(real.toJson(), UTF_8);
    expect(200, "worker", "nsqd POST /pub?topic=forged.c.dead " + imitation);

    assertThat(json("/channel/peek?topic=forged&channel=c&state=dead").path("messages")).hasSize(1);
    assertThat(expect(200, "root", "nsqd POST /channel/redrive?topic=forged&channel=c"))
        .contains("\"redriven\":1,\"left\":1");

    String lastRound = imitation.replace(",\"body\"", ",\"rounds\":5,\"body\"");
    declare("root", "wrapped", "");
    DeadLetter wrapped = deadLetterOf("trusted", "wrapped", lastRound);
    assertThat(wrapped.rounds()).isOne();
    assertThat(new String(wrapped.body(), UTF_8)).isEqualTo(lastRound);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "topic list --interval=0",
        "topic list --interval=0 --json",
        "channel list shop --interval=0",
        "channel list shop --interval=0 --json",
        "channel describe shop c",
        "channel describe shop c --json"
      })
  void nothingFromAnNsqdControlsTheTerminal(String command) {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream both = new PrintStream(printed, true, UTF_8);
    String line = command + " --server=" + node.running().http() + " --token=" + TOKENS.get("root");

    assertThat(HeraldCommand.run(Main.NODE, both, both, line.split(" ", -1)))
        .as("%s", printed)
        .isZero();
    assertThat(printed.toString(UTF_8))
        .doesNotContainPattern("[\\p{Cc}\\p{Cf}&&[^\\n]]")
        .doesNotContain("\nforged");
  }

  @Test
  void nothingFromAClientControlsTheTerminalOfCurl() throws Exception {
    try (NsqConnection client = node.connection()) {
      client.identify("{\"hostname\":\"\\u001b[2Jevil\",\"user_agent\":\"\\nforged\"}");
      client.auth("guest");
      client.sub("seen", "c");
      assertThat(expect(200, "root", "nsqd GET /stats?topic=seen"))
          .contains("evil")
          .doesNotContain("\u001b", "\nforged");
    }
  }

  private static void declare(String caller, String topic, String settings) throws Exception {
    expect(
        200,
        caller,
        "nsqd POST /topic/apply?topic=" + topic + " {\"channels\":{\"c\":{" + settings + "}}}");
  }

  private static NsqConnection consumer(String secret, String topic) throws IOException {
    NsqConnection consumer = node.connection().readTimeout(NodeUnderTest.TIMEOUT);
    consumer.auth(secret);
    consumer.sub(topic, "c");
    consumer.rdy(1);
    return consumer;
  }

  /** Publishes a message, which a consumer dead-letters. */
  private static DeadLetter deadLetterOf(String secret, String topic, String body)
      throws Exception {
    expect(200, "root", "nsqd POST /pub?topic=" + topic + " " + body);
    try (NsqConnection consumer = consumer(secret, topic)) {
      consumer.send("REQ " + NodeUnderTest.next(consumer).id() + " 0 dead=no\n");
      String peek = "/channel/peek?body=full&channel=redrive&topic=" + topic + ".c.dead";
      Await.until("the dead letter is stored", () -> !json(peek).path("messages").isEmpty());
      return DeadLetter.parse(json(peek).at("/messages/0/body").asText().getBytes(UTF_8))
          .orElseThrow();
    }
  }

  private static JsonNode json(String target) throws Exception {
    return new ObjectMapper().readTree(send("root", "nsqd GET " + target).body());
  }

  private static List<RecentAudit.Entry> audited() throws Exception {
    String json = expect(200, "root", "nsqd GET /audit");
    return HeraldJson.MAPPER.readValue(json, RecentAudit.Content.class).changes();
  }

  private static String expect(int status, String caller, String request) throws Exception {
    HttpResponse<String> answer = send(caller, request);
    assertThat(answer.statusCode()).as("%s: %s", request, answer.body()).isEqualTo(status);
    return answer.body();
  }

  /** Sends {@code PORT METHOD TARGET [BODY]}. */
  private static HttpResponse<String> send(String caller, String request) throws Exception {
    String[] words = request.split(" ", 4);
    Endpoint port =
        switch (words[0]) {
          case "console" -> node.running().console().orElseThrow();
          case "lookup" -> node.running().lookupHttp().orElseThrow();
          default -> node.running().http();
        };
    return HTTP.send(
        HttpRequest.newBuilder(URI.create("http://" + port + words[2]))
            .header("Authorization", "Bearer " + TOKENS.getOrDefault(caller, caller))
            .method(words[1], BodyPublishers.ofString(words.length > 3 ? words[3] : ""))
            .timeout(Await.scaled(NodeUnderTest.TIMEOUT))
            .build(),
        BodyHandlers.ofString());
  }
}
