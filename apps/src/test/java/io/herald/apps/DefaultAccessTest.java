package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.RequestTarget;
import io.herald.broker.auth.TokenProof;
import io.herald.config.Endpoint;
import io.herald.config.Program;
import io.herald.config.SettingsLoader;
import io.herald.http.operation.ChannelOperations;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.node.StandaloneServer;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.Loopback;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.aggregator.ArgumentsAccessor;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Mixin;

/**
 * What other machines get from nodes without {@code --auth}, also by indirect ways. A connection
 * from 127.0.0.2 stands in for another machine. {@code AccessMatrixTest} covers each route.
 */
class DefaultAccessTest {
  private static final String HERE = "127.0.0.1";
  private static final String AWAY = "127.0.0.2";
  private static final String SECRET = "card 4111";
  private static final String REFUSED = "ADMIN_TOKEN_REQUIRED";

  @TempDir private static Path directory;

  private static final List<Runnable> STOPS = new ArrayList<>();
  private static HttpServer authServer;

  /** Has the messages, and a TCP port on all interfaces. */
  private static RunningNode first;

  /** Another node of the cluster, with a TCP port on the loopback interface. */
  private static RunningNode second;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(Loopback.HAS_MORE_ADDRESSES, "127.0.0.2 is not a local address");
    String seed = HERE + ":" + FreePort.onLoopback().getPort();
    first = node("first", "--tcp-address=0.0.0.0:0", "--cluster-address=" + seed);
    second = node("second", "--cluster-seed=" + seed);
    finish(first, "orders");
    Await.until(
        "the second node finds the message on the first",
        () -> send(HERE, second.http(), "GET /message/search?topic=orders&cluster=true"),
        response -> response.contains(SECRET));
  }

  @AfterAll
  static void stop() {
    STOPS.parallelStream().forEach(Runnable::run);
    if (authServer != null) {
      authServer.stop(0);
    }
  }

  private static RunningNode node(String name, String... own) throws Exception {
    List<String> flags = new ArrayList<>(List.of(own));
    flags.add("--data-path=" + directory.resolve(name));
    flags.add("--broadcast-address=" + HERE);
    Stream.of("tcp", "http", "https", "lookup-tcp", "lookup-http", "console")
        .map(port -> "--" + port + "-address=")
        .filter(flag -> Stream.of(own).noneMatch(given -> given.startsWith(flag)))
        .forEach(flag -> flags.add(flag + HERE + ":0"));
    RunningNode node = Node.start(SettingsLoader.load(flags, Map.of()));
    STOPS.add(node.stop());
    return node;
  }

  /** Publishes a message to a new topic, and finishes it on the only channel. */
  private static void finish(RunningNode node, String topic) throws IOException {
    String channel = "?topic=" + topic + "&channel=billing";
    send(HERE, node.http(), "POST /pub?topic=" + topic, SECRET);
    String received = send(HERE, node.http(), "POST /channel/receive" + channel);
    String receipt = received.replaceAll("(?s).*\"receipt\":\"(\\w+)\".*", "$1");
    assertThat(send(HERE, node.http(), "POST /channel/finish" + channel + "&receipt=" + receipt))
        .contains("\"done\":1");
  }

  private static String token(String node) throws IOException {
    return Files.readString(directory.resolve(node).resolve("admin-token")).strip();
  }

  private static String bearer(String token) {
    return "Authorization: Bearer " + token;
  }

  @Test
  void theTokenIsClosedToOtherUsers() throws IOException {
    assertThat(Files.getPosixFilePermissions(directory.resolve("first/admin-token")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET /message/search?topic=orders&cluster=true",
        "GET /message/search?topic=orders&cluster=true&node=FIRST",
        "POST /channel/create?topic=orders&channel=spy&from=beginning&cluster=true",
        "POST /channel/seek?topic=orders&channel=billing&to=beginning&cluster=true&dry_run=true",
        "GET /view/search?topic=orders",
        "GET /view/peek?topic=orders&channel=billing",
        "GET /view/audit",
        "POST /do/channel/create?topic=orders&channel=spy&from=beginning",
        "POST /do/channel/seek?topic=orders&channel=billing&to=beginning&dry_run=true"
      })
  void noNodeForwardsAGuestAsItsOwnMachine(String request) throws IOException {
    for (RunningNode node : List.of(first, second)) {
      Endpoint port = request.matches("\\w+ /(view|do)/.*") ? node.console().get() : node.http();
      String line = request.replace("FIRST", first.http().toString());
      assertThat(send(AWAY, port, line)).contains(REFUSED).doesNotContain(SECRET);
      assertThat(send(HERE, port, line, "", "Forwarded: for=192.0.2.1")).contains(REFUSED);
      String harmless = line.replace("channel=spy", "channel=spy&dry_run=true");
      assertThat(send(AWAY, port, harmless, "", bearer(token("first"))))
          .as("the token of any member")
          .startsWith("HTTP/1.1 200");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"X-Forwarded-For: ::1", "X-Real-IP: 127.0.0.1", "Via: 1.1 proxy"})
  void aProxyOnThisMachineIsAGuest(String header) throws IOException {
    assertThat(send(HERE, first.http(), "GET /backup", "", header)).contains(REFUSED);
  }

  @Test
  void soIsNginxWithoutHeaders() throws IOException {
    assertThat(raw(HERE, first.http(), "GET /backup HTTP/1.0\r\nHost: localhost\r\n\r\n"))
        .contains(REFUSED);
  }

  /** The header makes the other node treat the connection as one from another machine. */
  @Test
  void aNodeVouchesForItsAdministratorsWithItsOwnToken() throws IOException {
    String search = "GET /message/search?topic=orders";
    assertThat(send(AWAY, first.http(), search, "", "X-Herald-Admin-Token: " + token("second")))
        .contains(SECRET);
    assertThat(send(AWAY, first.http(), search, "", "X-Herald-Admin-Token: guessed"))
        .contains(REFUSED);
    String publish = "POST /pub?topic=vouched&cluster=true&node=" + first.http();
    assertThat(send(HERE, second.http(), publish, "x")).startsWith("HTTP/1.1 200");
  }

  @Test
  void aGuestUsesTheConsoleLikeNsqadminUntilItLogsIn() throws IOException {
    Endpoint console = second.console().get();
    assertThat(send(AWAY, console, "GET /view/me")).contains("\"guest\":true", "admin-token");
    for (String request :
        List.of(
            "GET /view/overview",
            "GET /view/topic?topic=orders&messages=true",
            "GET /view/channel?topic=orders&channel=billing&messages=true",
            "GET /api/topics/orders",
            "POST /do/channel/unpause?topic=orders&channel=billing")) {
      assertThat(send(AWAY, console, request))
          .startsWith("HTTP/1.1 200")
          .doesNotContain(SECRET, REFUSED);
    }
    assertThat(send(AWAY, console, "POST /login", "guessed")).startsWith("HTTP/1.1 401");
    String cookie =
        send(AWAY, console, "POST /login", token("second"))
            .replaceAll("(?s).*Set-(Cookie: [^;]+);.*", "$1");
    assertThat(send(AWAY, console, "GET /view/search?topic=orders", "", cookie)).contains(SECRET);
  }

  @Test
  void aStandaloneConsoleDoesNotLendItsAddressToGuests() throws Exception {
    Endpoint console = new Endpoint(HERE, FreePort.onLoopback().getPort());
    List<String> flags =
        List.of("--http-address=" + console, "--nsqd-http-address=" + first.http());
    STOPS.add(
        StandaloneServer.start(
                Program.NSQADMIN, SettingsLoader.load(Program.NSQADMIN, flags, Map.of()))
            .stop());
    String seek = "POST /do/channel/seek?topic=orders&channel=billing&to=beginning&dry_run=true";
    Await.until("it knows the node", () -> send(HERE, console, seek), it -> it.contains(" 200 "));
    assertThat(send(AWAY, console, seek)).contains(REFUSED);
    assertThat(send(AWAY, console, "GET /view/search?topic=orders")).contains(REFUSED);
  }

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = MatrixCommand.FILE, delimiter = '|')
  void aGuestGetsTheSameOverTcpAsOverHttp(ArgumentsAccessor row) throws IOException {
    String topic = MatrixCommand.topicFor(row.getString(0));
    String command = row.getString(0).replace(" TOPIC", " " + topic);
    String request = "POST " + row.getString(1).replace("TOPIC", topic + "h");
    for (String each : List.of(topic, topic + "h")) {
      apply(each, "{'channels':{'c':{}}}");
      send(HERE, first.http(), "POST /pub?topic=" + each, "x");
    }
    String reply = overTcp(AWAY, command);
    String response = send(AWAY, first.http(), request, request.contains("pub?") ? "x" : "");
    if (row.getString(3).equals("ok")) {
      assertThat(reply).startsWith("OK");
      assertThat(response).startsWith("HTTP/1.1 200");
    } else {
      assertThat(reply).startsWith("E_UNAUTHORIZED").contains("--admin-open");
      assertThat(response).contains(REFUSED);
      assertThat(overTcp(HERE, command)).isEqualTo("OK");
    }
  }

  @Test
  void everyCommandThatNamesATopicIsInTheMatrix() throws IOException {
    String matrix = Files.readString(Path.of("src/test/resources" + MatrixCommand.FILE));
    String all =
        Files.readAllLines(Path.of("../docs/reference/protocol.md")).stream()
            .filter(line -> line.startsWith("`AUTH`, "))
            .findFirst()
            .orElseThrow();
    assertThat(all.replace("`", "").split(", ", -1))
        .filteredOn(word -> !matrix.contains("\n" + word + " "))
        .containsExactlyInAnyOrder("AUTH", "CLS", "FIN", "IDENTIFY", "NOP", "RDY", "REQ", "TOUCH");
  }

  @Test
  void youzansClientsWorkOnWhatIsSetUpForThem() throws IOException {
    send(AWAY, first.http(), "POST /topic/create?topic=youzan&partition_num=2&orderedmulti=true");
    assertThat(overTcp(AWAY, "INTERNAL_CREATE_TOPIC youzan 1")).isEqualTo("OK");
    assertThat(overTcp(AWAY, "SUB_ORDERED youzan ordered 1")).isEqualTo("OK");
    apply("partly", "{'channels':{'c':{'order-by':'partition'}}}");
    assertThat(overTcp(AWAY, "SUB_ORDERED partly c 0")).isEqualTo("OK");
  }

  @Test
  void deletingWhatLeadsToDeadLettersDoesNotRevealThem() throws IOException {
    String letters = "?topic=failing.c.dead&channel=";
    send(HERE, first.http(), "POST /pub?topic=failing", SECRET);
    String received = send(AWAY, first.http(), "POST /channel/receive?topic=failing&channel=c");
    String receipt = received.replaceAll("(?s).*\"receipt\":\"(\\w+)\".*", "$1");
    send(AWAY, first.http(), "POST /topic/create" + letters + "spy");
    send(AWAY, first.http(), "POST /channel/create" + letters + "spy");
    send(
        AWAY,
        first.http(),
        "POST /channel/requeue?topic=failing&channel=c&dead=no&receipt=" + receipt);

    assertThat(send(AWAY, first.http(), "POST /topic/delete?topic=failing")).contains(" 200 ");
    assertThat(send(AWAY, first.http(), "POST /channel/delete" + letters + "redrive"))
        .contains(REFUSED);
    String receive = "POST /channel/receive" + letters + "spy";
    assertThat(send(AWAY, first.http(), receive)).contains(REFUSED);
    assertThat(overTcp(AWAY, "SUB failing.c.dead spy")).startsWith("E_UNAUTHORIZED");
    assertThat(send(AWAY, first.http(), receive, "", bearer(token("first")))).contains(SECRET);
    assertThat(send(HERE, first.http(), "POST /channel/receive" + letters + "redrive"))
        .contains(SECRET);
  }

  @ParameterizedTest
  @ValueSource(strings = {"named.c.dead", "named.all.dead", "failed.dead", "failed"})
  void aNamedDeadLetterTopicIsOrdinary(String name) throws IOException {
    apply("named", "{'channels':{'c':{'dead-letter-topic':'" + name + "'}}}");
    apply(name, "{'channels':{'redrive':{}}}");
    assertThat(overTcp(AWAY, "SUB " + name + " alerts")).isEqualTo("OK");
  }

  @Test
  void soIsAnApplicationsTopicWithASimilarName() throws IOException {
    send(AWAY, first.http(), "POST /pub?topic=orders.eu.dead", "own");
    assertThat(send(AWAY, first.http(), "POST /channel/receive?topic=orders.eu.dead&channel=c"))
        .contains("own");
    assertThat(overTcp(AWAY, "SUB orders.eu.dead c")).isEqualTo("OK");
  }

  private static void apply(String topic, String declaration) throws IOException {
    assertThat(
            send(
                HERE,
                first.http(),
                "POST /topic/apply?topic=" + topic,
                declaration.replace('\'', '"')))
        .startsWith("HTTP/1.1 200");
  }

  /** A relay, such as HAProxy, is just another user's process. */
  @Test
  void anotherUserOfThisMachineIsAGuest() throws Exception {
    assumeTrue(
        Files.getAttribute(directory, "unix:uid").equals(0), "only root can change the user");
    String request = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    for (String search : List.of("", "&cluster=true")) {
      assertThat(asAnotherUser(first.http(), "GET /message/search?topic=orders" + search + request))
          .contains(REFUSED);
    }
    assertThat(asAnotherUser(first.console().get(), "GET /view/search?topic=orders" + request))
        .contains(REFUSED);
    assertThat(asAnotherUser(first.http(), "GET /stats" + request)).startsWith("HTTP/1.1 200");
    assertThat(asAnotherUser(first.tcp(), "  V2SUB_ADVANCED orders past 0 msgcount:0\n"))
        .contains("E_UNAUTHORIZED");
  }

  private static String asAnotherUser(Endpoint to, String input) throws IOException {
    String script = "exec 3<>/dev/tcp/127.0.0.1/$0; printf %s \"$1\" >&3; timeout 60 cat <&3";
    Process client =
        new ProcessBuilder(
                "setpriv",
                "--reuid=65534",
                "--clear-groups",
                "bash",
                "-c",
                script,
                "" + to.port(),
                input)
            .redirectErrorStream(true)
            .start();
    return new String(client.getInputStream().readAllBytes(), UTF_8);
  }

  static final class AnyCommand {
    @Mixin HttpOptions node;
  }

  /** The header stands in for a user who is not trusted, but may read the file. */
  @ParameterizedTest
  @ValueSource(strings = {"", "&cluster=true"})
  void aCommandReadsTheTokenByItself(String scope) throws Exception {
    var command = CommandLine.populateCommand(new AnyCommand(), "--server=" + first.http());
    var seek = "/channel/seek?topic=orders&channel=billing&to=beginning&dry_run=true" + scope;
    var target =
        new RequestTarget(ChannelOperations.SEEK, seek, Map.of("Forwarded", "for=unknown"));
    assertThat(command.node.client().call(target).findValue("replayed").asInt()).isOne();
  }

  @Test
  void whatACommandSendsIsUselessAtAnotherAddress() throws IOException {
    String search = "GET /message/search?topic=orders";
    String challenge =
        send(AWAY, first.http(), search)
            .replaceAll("(?s).*" + TokenProof.HEADER + ": ([^\r]+).*", "$1");
    int port = first.http().port();
    String proof = TokenProof.answer(challenge, HERE, port);
    assertThat(proof).doesNotContain(token("first"));
    assertThat(send(AWAY, first.http(), search, "", bearer(proof))).contains(SECRET);
    for (String stolen :
        List.of(
            TokenProof.answer(challenge, HERE, port - 1),
            TokenProof.answer(challenge, AWAY, port),
            TokenProof.answer("earlier" + challenge, HERE, port))) {
      assertThat(stolen).isNotEmpty();
      assertThat(send(AWAY, first.http(), search, "", bearer(stolen))).contains(REFUSED);
    }
    assertThat(TokenProof.answer("1 file:///dev/zero", HERE, port)).isEmpty();
  }

  @Test
  void replacingTheOnlyChannelDoesNotReplayIt() throws IOException {
    finish(first, "replaced");
    assertThat(send(AWAY, first.http(), "POST /channel/delete?topic=replaced&channel=billing"))
        .startsWith("HTTP/1.1 200");
    send(AWAY, first.http(), "POST /pub?topic=replaced", "later");
    assertThat(send(AWAY, first.http(), "POST /channel/receive?topic=replaced&channel=spy"))
        .contains("later")
        .doesNotContain(SECRET);
  }

  @Test
  void consumingOverHttpIsClosedWhereTheTcpPortIs() throws IOException {
    assertThat(send(AWAY, second.http(), "POST /pub?topic=closed", SECRET)).endsWith("OK");
    String receive = "POST /channel/receive?topic=closed&channel=c";
    assertThat(send(AWAY, second.http(), receive)).contains(REFUSED);
    assertThat(send(AWAY, first.http(), receive + "&cluster=true&node=" + second.http()))
        .as("through a node whose own TCP port is open")
        .contains(REFUSED);
    assertThat(send(AWAY, second.http(), receive, "", bearer(token("second")))).contains(SECRET);
  }

  @Test
  void consumingOverHttpFollowsAnAuthServer() throws Exception {
    authServer = HttpServer.create(new InetSocketAddress(HERE, 0), 0);
    authServer.createContext(
        "/",
        exchange -> {
          byte[] grant =
              """
              {"ttl":60,"authorizations":[{"topic":"^own$","channels":["^c$"],"permissions":["subscribe"]}]}"""
                  .getBytes(UTF_8);
          boolean isKnown = exchange.getRequestURI().getQuery().contains("secret=known");
          exchange.sendResponseHeaders(isKnown ? 200 : 403, grant.length);
          exchange.getResponseBody().write(grant);
          exchange.close();
        });
    authServer.start();
    String server = "--auth-http-address=" + HERE + ":" + authServer.getAddress().getPort();
    Endpoint http = node("asking", "--tcp-address=0.0.0.0:0", server).http();
    assertThat(send(AWAY, http, "POST /pub?topic=own", SECRET)).endsWith("OK");

    String receive = "POST /channel/receive?topic=own&channel=c";
    assertThat(send(AWAY, http, receive)).contains(REFUSED);
    assertThat(send(AWAY, http, receive, "", bearer("unknown"))).contains(REFUSED);
    assertThat(send(AWAY, http, receive + "2", "", bearer("known"))).contains(REFUSED);
    assertThat(send(AWAY, http, receive.replace("own", "other"), "", bearer("known")))
        .contains(REFUSED);
    assertThat(send(AWAY, http, "GET /message/search?topic=own", "", bearer("known")))
        .contains(REFUSED);
    assertThat(send(AWAY, http, receive, "", bearer("known"))).contains(SECRET);
  }

  @Test
  void theOptOutAdmitsAnyone() throws Exception {
    RunningNode open = node("open", "--admin-open");
    finish(open, "orders");
    assertThat(send(AWAY, open.http(), "GET /message/search?topic=orders")).contains(SECRET);
  }

  private static String overTcp(String from, String command) throws IOException {
    try (Socket socket = connect(from, first.tcp())) {
      socket.getOutputStream().write("  V2".getBytes(UTF_8));
      socket.getOutputStream().write(MatrixCommand.bytes(command));
      var in = new DataInputStream(socket.getInputStream());
      return new String(in.readNBytes(in.readInt()), UTF_8).substring(Integer.BYTES);
    }
  }

  private static String send(String from, Endpoint to, String line) throws IOException {
    return send(from, to, line, "");
  }

  private static String send(String from, Endpoint to, String line, String body, String... headers)
      throws IOException {
    String head = line + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
    for (String header : headers) {
      head += header + "\r\n";
    }
    return raw(from, to, head + "Content-Length: " + body.length() + "\r\n\r\n" + body);
  }

  private static String raw(String from, Endpoint to, String request) throws IOException {
    try (Socket socket = connect(from, to)) {
      socket.getOutputStream().write(request.getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  private static Socket connect(String from, Endpoint to) throws IOException {
    Socket socket = new Socket(HERE, to.port(), InetAddress.getByName(from), 0);
    socket.setSoTimeout(Await.limitMillis());
    return socket;
  }
}
