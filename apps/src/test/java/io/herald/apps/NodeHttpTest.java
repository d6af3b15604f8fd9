package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import io.herald.apps.admin.NsqStatCommand;
import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerFileException;
import io.herald.broker.auth.CallerLine;
import io.herald.config.Endpoint;
import io.herald.config.SettingsLoader;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Loopback;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import io.herald.tools.Tool;
import io.herald.tools.pipe.PartOptions;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The HTTP ports of a complete node, with TLS and client certificates. */
class NodeHttpTest {
  private final TestCertificates authority = TestCertificates.create("Test CA");
  @TempDir private Path directory;
  private Path callers;

  @BeforeEach
  void writeCertificates() {
    callers = directory.resolve("callers");
    authority.writeCa(directory.resolve("ca.pem"));
    authority.issue("localhost", KeyKind.EC_P256).writeTo(directory);
  }

  @Test
  void clientsMayHaveTlsWithoutAnHttpsPortAsInNsqd() throws Exception {
    RunningNode node = start("--https-address=");
    try {
      assertThat(node.https()).isEmpty();
      HttpClient client = HttpClient.newHttpClient();
      assertThat(get(client, "http", node.http(), "/config/https_address", "").body()).isEmpty();
    } finally {
      node.stop().run();
    }
  }

  @Test
  void changesThatNeedTlsAreNotForwardedFromThePlainPort() throws Exception {
    RunningNode node = start("--tls-required=tcp-https");
    try {
      HttpClient client = client(authority.clientContext());
      String tombstone = "/topic/tombstone?cluster=true&topic=t";
      for (String change :
          List.of(
              tombstone,
              "/topic/delete?cluster=true&topic=t&name_only=true",
              "/cluster/drain",
              "/cluster/remove?cluster=true")) {
        HttpRequest plain =
            request("http", node.http(), change, "").POST(BodyPublishers.noBody()).build();
        assertThat(client.send(plain, BodyHandlers.ofString()).body()).contains("TLS_REQUIRED");
      }
      assertNsqClientsNeedTls(node);
      assertThat(status("--server=http://" + node.https().orElseThrow())).contains("expects HTTPS");
      assertThat(status("--server=https://" + node.http())).contains("usually on port 4152");
      assertThat(post(client, node.https().orElseThrow(), tombstone, "").body())
          .contains("MISSING_ARG_NODE");
    } finally {
      node.stop().run();
    }
  }

  private static String status(String server) {
    var printed = new ByteArrayOutputStream();
    var both = new PrintStream(printed, true, UTF_8);
    assertThat(HeraldCommand.run(Main.NODE, both, both, new String[] {"status", server}))
        .isNotZero();
    return printed.toString(UTF_8);
  }

  @Test
  void tokensAndTlsProtectAllAddresses() throws Exception {
    String token = BearerToken.random();
    String limited = BearerToken.random();
    write(
        CallerLine.of("ops", BearerToken.hashText(token), "admin", List.of()).toString()
            + "\n"
            + CallerLine.of("team", BearerToken.hashText(limited), "admin", List.of("a.*"))
                .toString());
    RunningNode node = start("--tls-required", "--auth=token", "--broadcast-address=127.0.0.1");
    try {
      HttpClient client = client(authority.clientContext());
      Endpoint https = node.https().orElseThrow();

      assertNsqClientsNeedTls(node);
      assertListensOnlyOnItsAddresses(node);
      HttpResponse<String> plain = get(client, "http", node.http(), "/ping", "");
      assertThat(plain.statusCode()).isEqualTo(403);
      assertThat(plain.body())
          .isEqualTo("{\"message\": \"TLS_REQUIRED\", \"https_port\": " + https.port() + "}");
      assertThat(get(client, "https", https, "/info", "").statusCode()).isEqualTo(401);
      assertThat(post(client, https, "/pub?topic=t", token).body()).isEqualTo("OK");
      assertThat(get(client, "https", https, "/stats?format=json", token).body())
          .contains("\"topic_name\":\"t\"")
          .contains("\"connections\":{\"open\":");
      assertThat(
              get(client, "https", node.lookupHttp().orElseThrow(), "/lookup?topic=t", "")
                  .statusCode())
          .isEqualTo(401);
      assertThat(
              get(client, "https", node.lookupHttp().orElseThrow(), "/lookup?topic=t", token)
                  .body())
          .contains("\"producers\":[{");
      Endpoint console = node.console().orElseThrow();
      assertThat(get(client, "https", console, "/api/topics", "").body())
          .isEqualTo("{\"message\":\"UNAUTHORIZED\"}");
      assertThat(get(client, "https", console, "/api/topics", token).body()).contains("[\"t\"]");
      assertThat(get(client, "https", console, "/api/topics", limited).body()).contains("null");
      assertThat(get(client, "https", console, "/api/topics/t", limited).statusCode())
          .isEqualTo(403);
      assertThat(get(client, "https", console, "/api/nodes/" + node.http(), limited).statusCode())
          .isEqualTo(403);
      HttpRequest login =
          request("https", console, "/login", "").POST(BodyPublishers.ofString(token)).build();
      HttpHeaders session = client.send(login, BodyHandlers.discarding()).headers();
      assertThat(session.firstValue("Set-Cookie").orElseThrow()).endsWith("; Secure");
      assertThat(session.firstValue("Content-Security-Policy").orElseThrow())
          .contains("script-src 'self';", "frame-ancestors 'none'");
      assertThat(node.warnings()).isEmpty();

      Path tokenFile = Files.writeString(directory.resolve("token"), token + "\n");
      String authorities = "--tls-root-ca-file=" + directory.resolve("ca.pem");
      String[] list = {"topic", "list", "--interval=0", "--server=" + https};
      assertThat(herald(list, authorities, "--token-file=" + tokenFile))
          .startsWith("0: TOPIC ")
          .contains("\nt ");
      assertThat(herald(list, authorities, "--token=" + token))
          .startsWith("0: TOPIC ")
          .contains("\nt ");
      assertThat(herald(list, authorities))
          .startsWith("1: herald: " + https + " requires a token; pass it with --token-file");
      assertThat(herald(list, authorities, "--token=herald_wrong"))
          .contains(": the token is invalid or has been revoked; check --token-file");
      assertThat(herald(list, "--tls")).startsWith("1: herald: " + https + ": TLS failed: ");
      assertThat(herald(new String[] {"topic", "list", "--server=" + node.http()}))
          .isEqualTo(
              "1: herald: %s: this request requires HTTPS (HTTPS is on port %d)\n"
                  .formatted(node.http(), https.port()));
      assertThat(post(client, https, "/channel/create?topic=t&channel=c", token).statusCode())
          .isEqualTo(200);
      assertNsqStatWorks(node, tokenFile);
    } finally {
      node.stop().run();
    }
  }

  @Test
  void aRegisteredNsqdListsChannelsWithoutATokenOrTls() throws Exception {
    String limited = BearerToken.random();
    write(CallerLine.of("team", BearerToken.hashText(limited), "admin", List.of("a")).toString());
    RunningNode node = start("--tls-required", "--auth=token");
    try {
      HttpClient client = client(authority.clientContext());
      Endpoint lookup = node.lookupHttp().orElseThrow();
      String channels = "/channels?topic=a";
      assertThat(post(client, lookup, "/channel/create?topic=a&channel=c", limited).statusCode())
          .isEqualTo(200);
      assertThat(get(client, "http", lookup, channels, "").body()).contains("TLS_REQUIRED");

      try (Socket nsqd = new Socket()) {
        nsqd.connect(node.lookupTcp().orElseThrow().socketAddress());
        String identity =
            "{\"broadcast_address\":\"n\",\"tcp_port\":1,\"http_port\":2,\"version\":\"1\"}";
        DataOutputStream out = new DataOutputStream(nsqd.getOutputStream());
        out.writeBytes("  V1IDENTIFY\n");
        out.writeInt(identity.length());
        out.writeBytes(identity);
        assertThat(nsqd.getInputStream().readNBytes(5)).endsWith('{');

        assertThat(get(client, "http", lookup, channels, "").body()).contains("[\"c\"]");
        assertThat(get(client, "https", lookup, "/lookup?topic=a", "").statusCode()).isEqualTo(401);
        assertThat(get(client, "https", lookup, "/channels?topic=b", limited).statusCode())
            .isEqualTo(403);
      }
      Await.until(
          "the route closes when the nsqd has left",
          () -> get(client, "https", lookup, channels, "").statusCode() == 401);
    } finally {
      node.stop().run();
    }
  }

  private void assertNsqStatWorks(RunningNode node, Path tokenFile) {
    Map<String, String> environment =
        Map.of(
            "HERALD_TOKEN_FILE",
            tokenFile.toString(),
            "HERALD_CLIENT_CA_FILE",
            directory.resolve("ca.pem").toString());
    for (String address :
        List.of(
            "--nsqd-http-address=" + node.http(),
            "--nsqd-http-address=" + node.https().orElseThrow(),
            "--nsqd-http-address=https://" + node.https().orElseThrow(),
            "--lookupd-http-address=" + node.lookupHttp().orElseThrow(),
            "--lookupd-http-address=https://" + node.lookupHttp().orElseThrow())) {
      ByteArrayOutputStream printed = new ByteArrayOutputStream();
      PrintStream both = new PrintStream(printed, true, UTF_8);
      var stat = new NsqStatCommand(new Tool.Console(System.in, both, both, ""), environment);
      int code =
          PartOptions.commandLine(stat)
              .execute(
                  "t",
                  "c",
                  "--count=1",
                  "--interval=1ms",
                  "--http-client-request-timeout=1m",
                  address);
      assertThat(code + ": " + printed.toString(UTF_8)).as(address).startsWith("0: ------rate");
    }
  }

  /** The token is revoked before its file is replaced. */
  @Test
  @Tag("long")
  void tailSurvivesTheRotationOfItsToken() throws Exception {
    String old = BearerToken.random();
    String next = BearerToken.random();
    write(adminLine(old));
    Path file = Files.writeString(directory.resolve("token"), old);
    RunningNode node = start("--auth=token");
    try {
      String[] access = {"--server=" + node.http(), "--token-file=" + file};
      String[] publish = {"publish", "t", "hello"};
      assertThat(herald(publish, access)).startsWith("0: ");
      var tail = new ByteArrayOutputStream();
      var consumer = new ByteArrayOutputStream();
      List<CompletableFuture<String>> tails =
          List.of(
              inBackground(tail, "tail t -n 2 --from=beginning", access),
              inBackground(consumer, "tail t -n 2 --channel=c", access));
      Await.until("the tails print", () -> tail.size() > 0 && consumer.size() > 0);

      write(adminLine(next));
      Await.until("tail is rejected", () -> tail.toString(UTF_8).contains("revoked"));
      Files.writeString(file, next);

      assertThat(herald(publish, access)).startsWith("0: ");
      for (var each : tails) {
        Await.until("the command ends", each::isDone);
        assertThat(each.join()).startsWith("0: ");
      }
    } finally {
      node.stop().run();
    }
  }

  private static String adminLine(String token) {
    return CallerLine.of("ops", BearerToken.hashText(token), "admin", List.of()).toString();
  }

  private static CompletableFuture<String> inBackground(
      ByteArrayOutputStream printed, String command, String... options) {
    return CompletableFuture.supplyAsync(
        () -> herald(printed, command.split(" "), options), task -> new Thread(task).start());
  }

  private static void assertNsqClientsNeedTls(RunningNode node) throws IOException {
    for (byte[] command :
        List.of(
            CommandBytes.pub("t", new byte[1]),
            CommandBytes.sub("t", "c"),
            CommandBytes.auth("x"))) {
      try (NsqConnection plain = NsqConnection.open(node.tcp().socketAddress())) {
        plain.identify("{}");
        plain.send(command);
        assertThat(plain.reply().text()).endsWith("(TLS required)");
      }
    }
  }

  private static void assertListensOnlyOnItsAddresses(RunningNode node) {
    if (!Loopback.HAS_MORE_ADDRESSES) {
      return;
    }
    Stream.concat(
            Stream.of(
                node.tcp(),
                node.http(),
                node.lookupTcp().orElseThrow(),
                node.lookupHttp().orElseThrow()),
            Stream.of(node.https().orElseThrow(), node.console().orElseThrow()))
        .forEach(
            own ->
                assertThatThrownBy(() -> new Socket("127.0.0.2", own.port()).close(), "%s", own)
                    .isInstanceOf(ConnectException.class));
  }

  /**
   * Port 4160 has no authentication, as in nsqlookupd. The console queries any server that
   * registers there, which must neither receive the users' tokens nor be able to corrupt their
   * pages.
   */
  @Test
  void theConsoleSendsNoTokenToAnNsqd() throws Exception {
    String token = BearerToken.random();
    write(CallerLine.of("ops", BearerToken.hashText(token), "admin", List.of()).toString());
    List<Headers> asked = new CopyOnWriteArrayList<>();
    HttpServer untrusted =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    untrusted.createContext(
        "/",
        exchange -> {
          asked.add(exchange.getRequestHeaders());
          exchange.sendResponseHeaders(200, 2);
          exchange.getResponseBody().write("{}".getBytes(UTF_8));
          exchange.close();
        });
    untrusted.start();
    RunningNode node = start("--auth=token");
    try (Socket nsqd =
        nsqd(node.lookupTcp().orElseThrow(), "127.0.0.1", untrusted.getAddress().getPort())) {
      assertThat(nsqd.isConnected()).isTrue();
      HttpClient client = HttpClient.newHttpClient();
      Endpoint console = node.console().orElseThrow();
      Await.until(
          "it is asked",
          () -> {
            assertThat(get(client, "http", console, "/view/overview", token).statusCode())
                .isEqualTo(200);
            return !asked.isEmpty();
          });
      assertThat(asked).noneMatch(headers -> headers.containsKey("Authorization"));
    } finally {
      node.stop().run();
      untrusted.stop(0);
    }
  }

  /** The cookie used to be the token itself, and stayed valid as long as the token. */
  @Test
  void aLoginEndsWithTheLogoutOrWithTheCaller() throws Exception {
    String token = BearerToken.random();
    String other =
        CallerLine.of("other", BearerToken.hashText(BearerToken.random()), "read", List.of())
            .toString();
    write(
        CallerLine.of("ops", BearerToken.hashText(token), "admin", List.of()).toString()
            + "\n"
            + other);
    RunningNode node = start("--auth=token");
    try {
      String left = login(node, token);
      String stays = login(node, token);
      assertThat(asLoggedIn(node, left, "GET", "/view/me").body()).contains("\"name\":\"ops\"");
      String name = left.replaceFirst(".*=", "");
      HttpClient client = HttpClient.newHttpClient();
      assertThat(get(client, "http", node.http(), "/info", name).statusCode()).isEqualTo(401);

      assertThat(asLoggedIn(node, left, "POST", "/logout").statusCode()).isEqualTo(200);
      assertThat(asLoggedIn(node, left, "GET", "/view/me").statusCode()).isEqualTo(401);
      assertThat(asLoggedIn(node, stays, "GET", "/view/me").statusCode()).isEqualTo(200);

      write(other);
      Await.until(
          "the caller is forgotten",
          () -> asLoggedIn(node, stays, "GET", "/view/me").statusCode() == 401);
    } finally {
      node.stop().run();
    }
  }

  /** Logs in at the console; returns the cookie. */
  private static String login(RunningNode node, String token) throws Exception {
    HttpRequest login =
        request("http", node.console().orElseThrow(), "/login", "")
            .POST(BodyPublishers.ofString(token))
            .build();
    HttpResponse<String> answer = HttpClient.newHttpClient().send(login, BodyHandlers.ofString());
    return answer.headers().firstValue("Set-Cookie").orElseThrow().replaceFirst(";.*", "");
  }

  private static HttpResponse<String> asLoggedIn(
      RunningNode node, String cookie, String method, String target) throws Exception {
    URI url = URI.create("http://" + node.console().orElseThrow() + target);
    HttpRequest request =
        HttpRequest.newBuilder(url)
            .method(method, BodyPublishers.noBody())
            .header("Cookie", cookie)
            .build();
    return HttpClient.newHttpClient().send(request, BodyHandlers.ofString());
  }

  /** Registers an nsqd until the socket is closed. */
  private static Socket nsqd(Endpoint lookup, String address, int httpPort) throws IOException {
    Socket nsqd = new Socket(lookup.host(), lookup.port());
    byte[] identity =
        "{\"broadcast_address\":\"%s\",\"hostname\":\"x\",\"tcp_port\":1,\"http_port\":%d,\"version\":\"1.3.0\"}"
            .formatted(address, httpPort)
            .getBytes(UTF_8);
    DataOutputStream out = new DataOutputStream(nsqd.getOutputStream());
    out.writeBytes("  V1IDENTIFY\n");
    out.writeInt(identity.length);
    out.write(identity);
    return nsqd;
  }

  /**
   * Java rejects names such as {@code my_nsqd_1}; this name is also rejected, but resolves on every
   * machine.
   */
  @Test
  void theConsoleExplainsWhyItCannotQueryANodeOverHttps() throws Exception {
    HttpServer strict =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    strict.createContext(
        "/",
        exchange -> {
          byte[] answer = "{\"message\":\"TLS_REQUIRED\",\"https_port\":4152}".getBytes(UTF_8);
          exchange.sendResponseHeaders(403, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    strict.start();
    RunningNode node = start();
    int port = strict.getAddress().getPort();
    try (Socket nsqd = nsqd(node.lookupTcp().orElseThrow(), "127.1", port)) {
      assertThat(nsqd.isConnected()).isTrue();
      HttpClient client = HttpClient.newHttpClient();
      Endpoint console = node.console().orElseThrow();
      Await.until(
          "the reason is there",
          () -> get(client, "http", console, "/api/nodes/127.1:" + port, "").body(),
          answer -> answer.contains("has a host name that Java cannot use with https"));
    } finally {
      node.stop().run();
      strict.stop(0);
    }
  }

  @Test
  void aCertificateIdentifiesItsCallerOnEveryPort() throws Exception {
    write("ops cn:ops read *\napp cn:app publish orders");
    RunningNode node =
        start(
            "--tls-client-auth-policy=require-verify",
            "--tls-root-ca-file=" + directory.resolve("ca.pem"),
            "--auth=certificate");
    try {
      TestIdentity ops = authority.issue("ops", KeyKind.EC_P256);
      HttpClient client = client(authority.clientContext(ops));

      assertThat(get(client, "https", node.lookupHttp().orElseThrow(), "/topics", "").body())
          .isEqualTo("{\"topics\":[]}");
      assertThat(
              post(client, node.lookupHttp().orElseThrow(), "/topic/create?topic=t", "")
                  .statusCode())
          .isEqualTo(403);
      assertThat(get(client, "http", node.http(), "/ping", "").body()).contains("TLS_REQUIRED");

      assertThat(publishOverTcp(node, "app", "orders")).isEqualTo("OK");
      assertThat(publishOverTcp(node, "app", "t")).startsWith("E_UNAUTHORIZED ");
      assertThat(publishOverTcp(node, "ops", "orders")).startsWith("E_UNAUTHORIZED ");
      assertThat(publishOverTcp(node, "unknown", "orders")).startsWith("E_AUTH_FAILED ");

      Path files = Files.createDirectories(directory.resolve("ops"));
      ops.writeTo(files);
      assertThat(
              herald(
                  new String[] {"cluster", "status", "--server=" + node.lookupHttp().orElseThrow()},
                  "--tls-root-ca-file=" + directory.resolve("ca.pem"),
                  "--tls-cert=" + files.resolve("cert.pem"),
                  "--tls-key=" + files.resolve("key.pem")))
          .startsWith("0: cluster herald\nNAME ");
    } finally {
      node.stop().run();
    }
  }

  /**
   * The console used to accept plain HTTP from anyone, while all other ports required a
   * certificate.
   */
  @Test
  void noPortMakesChangesWithoutTheCertificateThatNsqClientsNeed() throws Exception {
    RunningNode node =
        start(
            "--tls-client-auth-policy=require-verify",
            "--tls-root-ca-file=" + directory.resolve("ca.pem"));
    try {
      HttpClient anybody = client(authority.clientContext());
      HttpClient ops = client(authority.clientContext(authority.issue("ops", KeyKind.EC_P256)));
      Endpoint console = node.console().orElseThrow();
      Endpoint lookup = node.lookupHttp().orElseThrow();

      assertThat(get(anybody, "http", console, "/view/topics", "").statusCode()).isEqualTo(400);
      assertThatThrownBy(() -> post(anybody, console, "/do/topic/create?topic=t", ""))
          .isInstanceOf(IOException.class);
      assertThat(post(ops, console, "/do/topic/create?topic=t", "").statusCode()).isEqualTo(200);

      HttpRequest drain =
          request("http", lookup, "/cluster/drain", "").POST(BodyPublishers.noBody()).build();
      assertThat(anybody.send(drain, BodyHandlers.ofString()).body())
          .isEqualTo(
              "{\"code\":\"TLS_REQUIRED\",\"message\":\"this request requires HTTPS\",\"https_port\":"
                  + lookup.port()
                  + "}");
      assertThat(get(anybody, "http", lookup, "/lookup?topic=t", "").body())
          .as("consumers find their topics as at nsqlookupd")
          .contains("\"producers\":[{");
      assertThat(post(ops, lookup, "/topic/create?topic=u", "").statusCode()).isEqualTo(200);
    } finally {
      node.stop().run();
    }
  }

  @Test
  void aBrokenFileOfCallersLeavesTheDataDirectoryAlone() throws IOException {
    write("broken");

    assertThatThrownBy(() -> start("--auth=token"))
        .isInstanceOf(CallerFileException.class)
        .hasMessageContaining("callers line 1: ");
    assertThat(directory.resolve("data")).doesNotExist();
  }

  /** Publishes without AUTH, which go-nsq could not send without a secret. */
  private String publishOverTcp(RunningNode node, String commonName, String topic)
      throws Exception {
    try (NsqConnection client = NsqConnection.open(node.tcp().socketAddress())) {
      assertThat(client.identify("{\"feature_negotiation\":true,\"tls_v1\":true}"))
          .contains("\"auth_required\":false");
      client.upgradeTls(authority.clientContext(authority.issue(commonName, KeyKind.EC_P256)));
      client.send(CommandBytes.pub(topic, new byte[1]));
      return client.reply().text();
    }
  }

  private void write(String line) throws IOException {
    Files.writeString(callers, line + "\n");
  }

  private RunningNode start(String... flags) throws Exception {
    Stream<String> addresses =
        Stream.of("tcp", "http", "https", "lookup-tcp", "lookup-http", "console")
            .map(server -> "--" + server + "-address=127.0.0.1:0");
    Stream<String> common =
        Stream.of(
            "--data-path=" + directory.resolve("data"),
            "--tls-cert=" + directory.resolve("cert.pem"),
            "--tls-key=" + directory.resolve("key.pem"),
            "--auth-file=" + (String.join(" ", flags).contains("--auth=") ? callers : ""));
    List<String> all =
        Stream.of(addresses, common, Stream.of(flags)).flatMap(some -> some).toList();
    return Node.start(SettingsLoader.load(all, Map.of()));
  }

  /** Exit code and output of a command. */
  private static String herald(String[] command, String... options) {
    return herald(new ByteArrayOutputStream(), command, options);
  }

  private static String herald(ByteArrayOutputStream printed, String[] command, String... options) {
    PrintStream both = new PrintStream(printed, true, UTF_8);
    String[] all = Stream.of(command, options).flatMap(Stream::of).toArray(String[]::new);
    int code =
        HeraldCommand.run(
            (settings, serving) -> {
              throw new AssertionError("starts nothing");
            },
            both,
            both,
            all);
    return code + ": " + printed.toString(UTF_8);
  }

  private static HttpClient client(SSLContext context) {
    return HttpClient.newBuilder().sslContext(context).build();
  }

  private static HttpResponse<String> get(
      HttpClient client, String scheme, Endpoint address, String target, String token)
      throws Exception {
    return client.send(
        request(scheme, address, target, token).GET().build(), BodyHandlers.ofString());
  }

  private static HttpResponse<String> post(
      HttpClient client, Endpoint address, String target, String token) throws Exception {
    return client.send(
        request("https", address, target, token).POST(BodyPublishers.ofString("x")).build(),
        BodyHandlers.ofString());
  }

  private static HttpRequest.Builder request(
      String scheme, Endpoint address, String target, String token) {
    return HttpRequest.newBuilder(URI.create(scheme + "://" + address + target))
        .header("Authorization", "Bearer " + token);
  }
}
