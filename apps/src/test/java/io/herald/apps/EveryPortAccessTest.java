package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerLine;
import io.herald.broker.auth.Role;
import io.herald.config.Endpoint;
import io.herald.config.SettingsLoader;
import io.herald.http.response.HeraldJson;
import io.herald.http.route.RecentAudit;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.PrintStream;
import java.net.Socket;
import java.net.SocketException;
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
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Every operation on every client port, for every kind of caller. It runs on each node of a
 * replicated cluster, so a topic is reached both on its leader and through nodes that forward.
 */
@Tag("long")
@Isolated("changes the log level of the JVM")
class EveryPortAccessTest {
  private static final String NO_TOKEN = "no token";
  private static final String INVALID = "invalid";
  private static final String FOREIGN = "foreign"; // an admin of another topic
  private static final List<String> ROLES =
      Stream.of(Role.values()).filter(role -> role != Role.MANAGE).map(Role::toString).toList();
  private static final List<String> CALLERS =
      Stream.concat(Stream.of(NO_TOKEN, INVALID, FOREIGN), ROLES.stream()).toList();

  private static final String ALLOWED = "allowed";
  private static final String UNKNOWN = "unknown caller";
  private static final String DENIED = "denied";

  private static final byte[] BODY = {'x'};
  private static final byte[] WITH_HEADERS = "\0\2{}x".getBytes(UTF_8);
  private static final byte[] WITH_TRACE_ID = "\0\0\0\0\0\0\0\1x".getBytes(UTF_8);

  /** An NSQ command and the role that it needs. */
  private record Command(byte[] bytes, String role) {
    Command(String line, String role) {
      this(CommandBytes.line(line), role);
    }

    Command(String line, byte[] body) {
      this(CommandBytes.withBody(line, body), "publish");
    }

    String line() {
      return new String(bytes, UTF_8).lines().findFirst().orElseThrow();
    }
  }

  private static final List<Command> COMMANDS =
      List.of(
          new Command("PUB tcp", BODY),
          new Command("DPUB tcp 1", BODY),
          new Command("MPUB tcp", CommandBytes.batch(List.of(BODY))),
          new Command("PUB_EXT tcp", WITH_HEADERS),
          new Command("DPUB_EXT tcp 1", WITH_HEADERS),
          new Command("MPUB_EXT tcp", CommandBytes.batch(List.of(WITH_HEADERS))),
          new Command("PUB_TRACE tcp", WITH_TRACE_ID),
          new Command("MPUB_TRACE tcp", CommandBytes.batch(List.of(WITH_TRACE_ID))),
          new Command("SUB tcp c", "consume"),
          new Command("SUB_ADVANCED tcp c 0", "consume"),
          new Command("SUB_ADVANCED tcp c 0 special:-1", "admin"),
          new Command("SUB_ORDERED tcp ordered 0", "consume"),
          new Command("SUB_ORDERED tcp UNIQUE 0", "admin"), // it would order the channel
          new Command("INTERNAL_CREATE_TOPIC tcp 0", "admin"));

  /** The commands that only a connection with an accepted SUB can send. */
  private static final List<String> AFTER_SUB =
      List.of(
          "RDY 1",
          "FIN 0000000000000001",
          "REQ 0000000000000001 0",
          "TOUCH 0000000000000001",
          "CLS");

  /** The commands that involve no topic. */
  private static final Set<String> HANDSHAKE = Set.of("IDENTIFY", "AUTH", "NOP");

  /**
   * The console's own endpoints, with the role that each needs. An asterisk allows a caller from
   * another team, who then sees only its own topics.
   */
  private static final List<String> CONSOLE =
      """
      GET / | open
      GET /static/main.js | open
      GET /ping | open
      GET /openapi.json | open
      POST /login TOKEN | anyone*
      POST /logout | open
      POST /do/topic/unpause?topic=web | admin
      PUT /config/log_level info | admin
      GET /view/me | anyone*
      GET /view/overview | monitor*
      GET /view/topics | monitor*
      GET /view/topic?topic=web | monitor
      GET /view/channel?topic=web&channel=c | monitor
      GET /view/search?topic=web | read
      GET /view/message?topic=web&id=0000000000000001 | read
      GET /view/peek?topic=web&channel=c | read
      GET /view/reasons?topic=web&channel=c | read
      GET /view/keys?topic=web&channel=c | read
      GET /view/publishers?topic=web | read
      GET /view/config?topic=web | monitor
      GET /view/undo?topic=web&action=empty | monitor
      GET /view/exists?topic=web | monitor
      GET /view/schedules?topic=web | read
      GET /view/nodes | monitor*
      GET /view/node?node=NODE | monitor*
      GET /view/connections | monitor*
      GET /view/connections?topic=web | monitor
      GET /view/audit | read
      GET /view/find?q=web | monitor*
      GET /config/log_level | monitor
      GET /render?target=x | monitor
      GET /api/topics | monitor*
      GET /api/topics/web | monitor
      GET /api/topics/web/c | monitor
      GET /api/nodes | monitor*
      GET /api/nodes/NODE | monitor
      GET /api/counter | monitor*
      GET /api/graphite?metric=rate&target=x | monitor
      POST /api/topics {"topic":"web","channel":"d"} | admin
      POST /api/topics/web {"action":"unpause"} | admin
      POST /api/topics/web/c {"action":"unpause"} | admin
      DELETE /api/topics/doomed/c | admin
      DELETE /api/topics/doomed | admin
      DELETE /api/nodes/NODE {"topic":"doomed"} | admin
      """
          .lines()
          .toList();

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();
  private static final Map<String, String> TOKENS = new HashMap<>();
  private static final List<RunningNode> NODES = new ArrayList<>();
  private static final List<Path> FILES = new ArrayList<>();

  private final List<String> mismatches = new ArrayList<>();

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    TOKENS.put(INVALID, BearerToken.random());
    List<String> callers = new ArrayList<>(List.of(caller(FOREIGN, "admin", "other")));
    ROLES.forEach(role -> callers.add(caller(role, role)));
    Stream.of("revoked", "narrowed", "demoted", "kept")
        .forEach(name -> callers.add(caller(name, "publish,consume")));
    List<String> seeds =
        Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort()).limit(3).toList();
    List<Callable<RunningNode>> starts = new ArrayList<>();
    for (String own : seeds) {
      Path file = Files.write(directory.resolve("callers" + FILES.size()), callers);
      List<String> flags =
          new ArrayList<>(
              List.of(
                  "--store=replicated",
                  "--cluster-address=" + own,
                  "--broadcast-address=127.0.0.1",
                  "--data-path=" + directory.resolve("node" + FILES.size()),
                  "--auth=token",
                  "--auth-file=" + file));
      FILES.add(file);
      seeds.forEach(seed -> flags.add("--cluster-seed=" + seed));
      Stream.of("tcp", "http", "lookup-http", "console")
          .forEach(port -> flags.add("--" + port + "-address=127.0.0.1:0"));
      starts.add(() -> Node.start(SettingsLoader.load(flags, Map.of())));
    }
    for (Future<RunningNode> started : THREADS.invokeAll(starts)) {
      NODES.add(started.get());
    }
    for (RunningNode node : NODES) {
      for (RunningNode other : NODES) {
        Await.until(
            "the nodes can forward requests to each other",
            () -> send(node.http(), "admin", "GET /info?cluster=true&node=" + other.http()),
            response -> response.statusCode() == 200);
      }
    }
  }

  private static String caller(String name, String roles, String... topics) {
    String token = TOKENS.computeIfAbsent(name, any -> BearerToken.random());
    return CallerLine.of(name, BearerToken.hashText(token), roles, List.of(topics)).toString();
  }

  @AfterAll
  static void stop() throws Exception {
    THREADS.invokeAll(NODES.stream().map(node -> Executors.callable(node.stop())).toList());
    THREADS.shutdown();
  }

  @Test
  void nsqdsCannotRegister() {
    assertThat(NODES).allMatch(node -> node.lookupTcp().isEmpty());
  }

  @Test
  void everyNsqCommandNeedsItsRole() throws Exception {
    declare("tcp", "\"c\":{},\"ordered\":{\"order-by\":\"partition\"}");
    for (RunningNode node : NODES) {
      for (String caller : CALLERS) {
        for (Command command : COMMANDS) {
          String unique = "c" + NODES.indexOf(node) + CALLERS.indexOf(caller);
          byte[] bytes =
              command.line().contains("UNIQUE")
                  ? CommandBytes.line(command.line().replace("UNIQUE", unique))
                  : command.bytes;
          String expected = outcome(caller, caller.equals(command.role) || caller.equals("admin"));
          compare(expected, overTcp(node, caller, bytes), node, caller, command.line());
        }
        for (String line : AFTER_SUB) {
          assertThat(overTcp(node, caller, CommandBytes.line(line)))
              .matches("E_INVALID .*|" + UNKNOWN);
        }
      }
    }
    assertThat(mismatches).isEmpty();
    assertThat(audited())
        .filteredOn(entry -> entry.topic().equals("tcp") && entry.what().startsWith("TCP "))
        .filteredOn(entry -> entry.result() == 200)
        .extracting(entry -> entry.who() + " " + entry.what())
        .containsOnly(
            "admin TCP SUB_ADVANCED", "admin TCP SUB_ORDERED", "admin TCP INTERNAL_CREATE_TOPIC");
  }

  private static List<RecentAudit.Entry> audited() throws IOException {
    List<RecentAudit.Entry> entries = new ArrayList<>();
    for (RunningNode node : NODES) {
      String json = send(node.http(), "read", "GET /audit").body();
      entries.addAll(HeraldJson.MAPPER.readValue(json, RecentAudit.Content.class).changes());
    }
    return entries;
  }

  private static String overTcp(RunningNode node, String caller, byte[] command)
      throws IOException {
    try (NsqConnection connection = open(node)) {
      if (!caller.equals(NO_TOKEN)) {
        connection.send(CommandBytes.auth(TOKENS.get(caller)));
        if (connection.reply().text().startsWith("E_AUTH_FAILED")) {
          return UNKNOWN;
        }
      }
      connection.send(command);
      Frame reply = connection.reply();
      if (reply.type() != Frame.ERROR) {
        return ALLOWED;
      }
      return switch (reply.errorCode()) {
        case "E_AUTH_FIRST" -> UNKNOWN;
        case "E_UNAUTHORIZED" -> DENIED;
        default -> reply.text();
      };
    }
  }

  @Test
  void everyEndpointNeedsItsRoleOnEveryPathToIt() throws Exception {
    for (RunningNode node : NODES) {
      for (String[] row : endpoints()) {
        String path = row[2].replaceAll("\\?.*", "");
        for (String caller : CALLERS) {
          boolean isProbe = path.matches("/(ping|ready|alive)");
          String expected = isProbe ? ALLOWED : outcome(caller, isGranted(row, caller));
          Endpoint port = row[0].equals("nsqd") ? node.http() : node.lookupHttp().orElseThrow();
          String target = row[2].replace("TOPIC", "http");
          String request = row[1] + " " + (expected.equals(ALLOWED) ? harmless(target) : target);
          compare(expected, outcome(send(port, caller, request)), node, caller, request);
          if (row[0].equals("nsqd") && !isProbe) {
            expectTheSameWhenForwarded(expected, node, caller, request);
          } else if (path.matches("/(lookup|nodes|topics|cluster(/.*)?)")) { // also on port 4151
            compare(expected, outcome(send(node.http(), caller, request)), node, caller, request);
          }
        }
      }
    }
    assertThat(mismatches).isEmpty();
  }

  /** The rows of {@code AccessMatrixTest}, which describes the columns. */
  private static List<String[]> endpoints() throws IOException {
    return Files.readAllLines(Path.of("../http-api/src/test/resources/access-matrix.csv")).stream()
        .map(row -> row.split("\\|", -1))
        .toList();
  }

  /** An unknown parameter, which is rejected after authorization, keeps the nodes running. */
  private static String harmless(String target) {
    return target.matches("/(cluster/|debug/|loglevel|backup|verify|channel/receive).*")
        ? target + "&unknown=1"
        : target;
  }

  private static boolean isGranted(String[] row, String caller) {
    return switch (caller) {
      case "publish" -> row[3].equals("ok");
      case "read" -> row[4].equals("ok");
      case "admin" -> row[5].equals("ok");
      case "consume" -> row[10].equals("ok");
      case "monitor" -> row[11].equals("ok");
      case NO_TOKEN, INVALID, FOREIGN -> row[7].equals("ok");
      default -> throw new AssertionError("access-matrix.csv has no column for " + caller);
    };
  }

  private void expectTheSameWhenForwarded(
      String expected, RunningNode node, String caller, String request) throws Exception {
    String separator = request.contains("?") ? "&" : "?";
    Endpoint other = NODES.get((NODES.indexOf(node) + 1) % NODES.size()).http();
    String forwarded = request + separator + "cluster=true&node=" + other;
    String viaConsole = request.replace(" /", " /do/");
    compare(expected, outcome(send(node.http(), caller, forwarded)), node, caller, forwarded);
    if (!request.startsWith("GET")) {
      HttpResponse<String> response = send(node.console().orElseThrow(), caller, viaConsole);
      if (response.statusCode() != 404 && response.statusCode() != 405) { // it offers only some
        compare(expected, outcome(response), node, caller, viaConsole);
      }
    }
  }

  @Test
  void everyConsoleEndpointNeedsItsRole() throws Exception {
    declare("web", "\"c\":{}");
    for (RunningNode node : NODES) {
      declare("doomed", "\"c\":{}");
      for (String row : CONSOLE) {
        String request = row.replaceAll(" \\|.*", "").replace("NODE", node.http().toString());
        String role = row.replaceAll(".*\\| |\\*", "");
        for (String caller : CALLERS) {
          boolean hasRole =
              List.of(role, "admin").contains(caller)
                  || (role.equals("monitor") && caller.equals("read"));
          boolean isGranted =
              caller.equals(FOREIGN) ? row.endsWith("*") : role.equals("anyone") || hasRole;
          HttpResponse<String> response =
              send(
                  node.console().orElseThrow(),
                  caller,
                  request.replace("TOKEN", TOKENS.getOrDefault(caller, "none")));
          String expected = role.equals("open") ? ALLOWED : outcome(caller, isGranted);
          compare(expected, outcome(response), node, caller, request);
          if (caller.equals(FOREIGN) && isGranted) {
            assertThat(response.body()).as(request).doesNotContain("\"web\"");
          }
        }
      }
    }
    assertThat(mismatches).isEmpty();
  }

  @Test
  void everyCommandAndEndpointHasARow() throws Exception {
    Stream<String> lines = Stream.concat(COMMANDS.stream().map(Command::line), AFTER_SUB.stream());
    assertThat(Stream.concat(lines.map(line -> line.replaceAll(" .*", "")), HANDSHAKE.stream()))
        .hasSameElementsAs(
            Stream.of(
                    Class.forName("io.herald.protocol.command.CommandLine$Word").getEnumConstants())
                .map(Object::toString)
                .toList());

    List<String> rows =
        endpoints().stream().map(row -> row[1] + " " + row[2].replaceAll("\\?.*", "")).toList();
    for (Endpoint port : List.of(NODES.get(0).http(), NODES.get(0).lookupHttp().orElseThrow())) {
      JsonNode paths = json(send(port, "read", "GET /openapi.json")).path("paths");
      assertThat(paths).isNotEmpty();
      for (Map.Entry<String, JsonNode> path : paths.properties()) {
        for (Map.Entry<String, JsonNode> method : path.getValue().properties()) {
          String route = method.getKey() + " " + path.getKey().replaceAll("\\{.*}", "log_level");
          assertThat(rows).as(route).anyMatch(route::equalsIgnoreCase);
        }
      }
    }

    // The console dispatches with switch statements, so only its source lists its endpoints.
    for (String first : caseLabels("ConsoleSite")) {
      assertThat(CONSOLE).as(first).anyMatch(row -> row.matches("\\w+ /" + first + "[/? ].*"));
    }
    for (String view : caseLabels("Views")) {
      assertThat(CONSOLE).as(view).anyMatch(row -> row.matches("GET /view/" + view + "[? ].*"));
    }
    for (String route : caseLabels("NsqadminApi")) {
      String regex = route.replace(" ", " /api/").replace("*", "[^/ ]+") + "[? ].*";
      assertThat(CONSOLE).as(route).anyMatch(row -> row.matches(regex));
    }
  }

  /** All strings in the case labels of a class. */
  private static List<String> caseLabels(String consoleClass) throws IOException {
    Path source = Path.of("../console/src/main/java/io/herald/console", consoleClass + ".java");
    List<String> labels =
        Pattern.compile("(?:\\bcase|\\G,)\\s+\"([^\"]*)\"")
            .matcher(Files.readString(source))
            .results()
            .map(it -> it.group(1))
            .toList();
    assertThat(labels).isNotEmpty();
    return labels;
  }

  @Test
  void aMonitorSeesNothingThatIsDerivedFromAMessage() throws Exception {
    declare("watched", "\"c\":{\"order-by\":\"key\"}");
    RunningNode node = NODES.get(0);
    String publish = "POST /pub?topic=watched&key=marker&header.herald-publisher=marker marker";
    assertThat(send(node.http(), "publish", publish).statusCode()).isEqualTo(200);
    send(node.http(), "admin", "POST /channel/redrive?topic=watched&channel=c&contains=marker");
    Map<String, Endpoint> requests = new HashMap<>();
    for (String[] row : endpoints()) {
      Endpoint port = row[0].equals("nsqd") ? node.http() : node.lookupHttp().orElseThrow();
      requests.put(row[1] + " " + row[2].replace("TOPIC", "watched"), port);
    }
    for (String row : CONSOLE) {
      String request = row.replaceAll(" \\|.*", "").replace("NODE", node.http().toString());
      requests.put(request.replace("web", "watched"), node.console().orElseThrow());
    }
    requests.put("GET /view/topic?topic=watched&messages=9", node.console().orElseThrow());
    requests.keySet().removeIf(request -> !request.startsWith("GET"));
    Function<String, List<String>> revealing =
        caller ->
            requests.keySet().stream()
                .filter(it -> send(requests.get(it), caller, it).body().contains("marker"))
                .toList();
    assertThat(revealing.apply("read"))
        .contains("GET /view/topic?topic=watched&messages=9", "GET /view/audit");
    assertThat(revealing.apply("monitor")).isEmpty();
  }

  @Test
  void aChangedFileAppliesToOpenConnectionsAndLongPolls() throws Exception {
    declare("live", "\"c\":{},\"polled\":{}");
    RunningNode node = NODES.get(0);
    try (NsqConnection revoked = subscribed(node, "revoked");
        NsqConnection narrowed = subscribed(node, "narrowed");
        NsqConnection demoted = subscribed(node, "demoted");
        NsqConnection kept = subscribed(node, "kept");
        NsqConnection publisher = open(node);
        NsqConnection idle = open(node);
        Socket slow = new Socket(node.http().host(), node.http().port())) {
      String head =
          "POST /pub?topic=published HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\nContent-Length: 200001\r\n\r\n%s";
      slow.getOutputStream()
          .write(head.formatted(TOKENS.get("revoked"), "x".repeat(200_000)).getBytes(UTF_8));
      publisher.auth(TOKENS.get("narrowed"));
      publisher.pub("published", "before");
      idle.auth(TOKENS.get("revoked"));
      String receive = "POST /channel/receive?topic=live&channel=polled&wait=50s";
      var revokedPoll = sendAsync(node.http(), "revoked", receive);
      var narrowedPoll = sendAsync(node.http(), "narrowed", receive);
      var keptPoll = sendAsync(node.http(), "kept", receive);
      String stats = "GET /stats?format=json&topic=live&channel=polled";
      Await.until(
          "all polls wait",
          () ->
              json(send(node.http(), "read", stats))
                  .at("/topics/0/channels/0/client_count")
                  .asInt(),
          count -> count == 3);

      herald("token", "revoke", "revoked", "--file=" + FILES.get(0));
      List<String> callers = new ArrayList<>(Files.readAllLines(FILES.get(0)));
      callers.removeIf(line -> line.matches("(narrowed|demoted) .*"));
      callers.add(caller("narrowed", "publish,consume", "other"));
      callers.add(caller("demoted", "consume"));
      Files.write(FILES.get(0), callers);

      for (NsqConnection closed : List.of(revoked, narrowed, demoted, idle)) {
        assertThatThrownBy(closed::reply).isInstanceOf(EOFException.class); // without an error
      }
      assertThat(revokedPoll.get().statusCode()).isEqualTo(401);
      assertThat(narrowedPoll.get().statusCode()).isEqualTo(403);
      slow.getOutputStream().write('x');
      assertThat(new String(slow.getInputStream().readNBytes(12), UTF_8)).isEqualTo("HTTP/1.1 401");
      publisher.send(CommandBytes.pub("published", BODY));
      assertThat(publisher.reply().text()).startsWith("E_UNAUTHORIZED ");
      kept.pub("live", "after");
      assertThat(NodeUnderTest.next(kept).text()).isEqualTo("after");
      assertThat(keptPoll.get().body()).contains("after");

      String[] status = {
        "status", "--interval=0", "--server=" + NODES.get(1).http(), "--token=" + TOKENS.get("read")
      };
      Await.until("status warns", () -> herald(status), text -> text.contains("nodes differ"));
      assertThat(metrics(1))
          .contains("\nherald_callers_differ 1", "\nherald_callers_reload_failed 0");
      Files.write(FILES.get(1), callers);
      Files.writeString(FILES.get(2), "broken");
      Await.until("status warns", () -> herald(status), text -> text.contains("cannot load"));
      assertThat(metrics(2)).contains("\nherald_callers_reload_failed 1");
      Files.writeString(FILES.get(2), "# a comment\n" + String.join("\n", callers) + "\n");
      Await.until("the files agree", () -> herald(status), text -> !text.contains("--auth"));
      assertThat(metrics(1)).contains("\nherald_callers_differ 0");
    }
  }

  private static String metrics(int node) {
    return send(NODES.get(node).http(), "admin", "GET /metrics").body();
  }

  @Test
  void aTraceNamesThePublisherWhicheverNodeItUsed() throws Exception {
    declare("traced", "\"c\":{}");
    for (RunningNode node : NODES) {
      try (NsqConnection publisher = publisher(node, "shop-1")) {
        publisher.pub("traced", "tcp");
      }
      for (String query : List.of("", "&cluster=true&node=" + NODES.get(0).http())) {
        String request = "POST /pub?topic=traced" + query + " http";
        assertThat(send(node.http(), "publish", request).statusCode()).isEqualTo(200);
      }
    }
    Endpoint http = NODES.get(1).http();
    JsonNode found = json(send(http, "read", "GET /message/search?topic=traced")).get("messages");
    assertThat(found).hasSize(3 * NODES.size());
    for (JsonNode message : found) {
      assertThat(heraldAs("read", "trace", "traced", message.get("id").asText()))
          .containsPattern(
              message.get("body").asText().equals("tcp")
                  ? "by 127.0.0.1:\\d+, 3 B client id: shop-1 identity: kept body"
                  : "by 127.0.0.1:\\d+, 4 B identity: publish body");
    }
  }

  @Test
  void connectionsAreListedAndClosedWithinTheCallersTopics() throws Exception {
    List.of("mine", "other").forEach(topic -> declare(topic, "\"c\":{}"));
    try (NsqConnection hidden = publisher(NODES.get(0), "team-hidden");
        NsqConnection shared = publisher(NODES.get(1), "team-shared");
        NsqConnection own = publisher(NODES.get(2), "team-own")) {
      hidden.pub("mine", "x");
      shared.pub("mine", "x");
      shared.pub("other", "x");
      own.sub("other", "c");
      Map<String, String> ids = new HashMap<>();
      new ObjectMapper()
          .readTree(heraldAs("read", "connection", "list", "--contains=TEAM-", "--json"))
          .get("connections")
          .forEach(each -> ids.put(each.get("client_id").asText(), each.get("id").asText()));
      assertThat(ids).containsOnlyKeys("team-hidden", "team-shared", "team-own");
      assertThat(heraldAs(FOREIGN, "connection", "list", "--contains=team-"))
          .contains("team-shared kept - - publishes to other; uses more topics")
          .containsPattern("team-own kept [0-9. ]+ consumes other/c")
          .doesNotContain("team-hidden", "mine");

      assertThat(heraldAs(FOREIGN, "connection", "close", ids.get("team-hidden")))
          .contains("no open connection");
      assertThat(heraldAs(FOREIGN, "connection", "close", ids.get("team-shared")))
          .contains("may not administer");
      assertThat(heraldAs(FOREIGN, "connection", "close", ids.get("team-own")))
          .startsWith("closed connection");
      assertThatThrownBy(own::reply).isInstanceOfAny(EOFException.class, SocketException.class);
      hidden.pub("mine", "still open");
      shared.pub("mine", "still open");
      assertThat(audited())
          .anyMatch(entry -> entry.who().equals(FOREIGN) && entry.toString().contains("team-own"));
    }
  }

  private static NsqConnection publisher(RunningNode node, String clientId) throws IOException {
    NsqConnection connection = open(node);
    connection.identify("{\"client_id\":\"" + clientId + "\"}");
    connection.auth(TOKENS.get("kept"));
    return connection;
  }

  private static String heraldAs(String caller, String... arguments) {
    Stream<String> node =
        Stream.of("--server=" + NODES.get(0).http(), "--token=" + TOKENS.get(caller));
    return herald(Stream.concat(Stream.of(arguments), node).toArray(String[]::new));
  }

  private static NsqConnection subscribed(RunningNode node, String caller) throws IOException {
    NsqConnection connection = open(node);
    assertThat(connection.identify("{\"feature_negotiation\":true}"))
        .contains("\"auth_required\":true");
    assertThat(connection.auth(TOKENS.get(caller))).contains("\"identity\":\"" + caller + "\"");
    connection.sub("live", "c");
    connection.rdy(1);
    return connection;
  }

  private static NsqConnection open(RunningNode node) throws IOException {
    return NsqConnection.open(node.tcp().socketAddress()).readTimeout(NodeUnderTest.TIMEOUT);
  }

  private static String herald(String... arguments) {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream both = new PrintStream(printed, true, UTF_8);
    HeraldCommand.run(Main.NODE, both, both, arguments);
    return printed.toString(UTF_8).replaceAll("\\s+", " ");
  }

  private static void declare(String topic, String channels) {
    String request = "POST /topic/apply?topic=" + topic + " {\"channels\":{" + channels + "}}";
    Await.until(
        topic + " exists",
        () -> send(NODES.get(0).http(), "admin", request).statusCode(),
        status -> status == 200);
  }

  private static String outcome(String caller, boolean isGranted) {
    if (caller.equals(NO_TOKEN) || caller.equals(INVALID)) {
      return UNKNOWN;
    }
    return isGranted ? ALLOWED : DENIED;
  }

  private static String outcome(HttpResponse<String> response) {
    return switch (response.statusCode()) {
      case 401 -> UNKNOWN;
      case 403 -> DENIED;
      default -> ALLOWED;
    };
  }

  private void compare(
      String expected, String actual, RunningNode node, String caller, String request) {
    if (!actual.equals(expected)) {
      mismatches.add(
          "node %d, %s, %s: %s instead of %s\n"
              .formatted(NODES.indexOf(node), caller, request, actual, expected));
    }
  }

  private static JsonNode json(HttpResponse<String> response) throws IOException {
    return new ObjectMapper().readTree(response.body());
  }

  private static HttpResponse<String> send(Endpoint port, String caller, String request) {
    return sendAsync(port, caller, request).join();
  }

  /** Sends {@code METHOD TARGET [BODY]}. */
  private static CompletableFuture<HttpResponse<String>> sendAsync(
      Endpoint port, String caller, String request) {
    String[] words = request.split(" ", 3);
    HttpRequest.Builder builder =
        HttpRequest.newBuilder(URI.create("http://" + port + words[1]))
            .version(HttpClient.Version.HTTP_1_1)
            .header("User-Agent", caller) // makes each caller a separate HTTP consumer
            .method(words[0], BodyPublishers.ofString(words.length > 2 ? words[2] : ""))
            .timeout(Await.scaled(NodeUnderTest.TIMEOUT.multipliedBy(3)));
    if (!caller.equals(NO_TOKEN)) {
      builder.header("Authorization", "Bearer " + TOKENS.get(caller));
    }
    return HTTP.sendAsync(builder.build(), BodyHandlers.ofString());
  }
}
