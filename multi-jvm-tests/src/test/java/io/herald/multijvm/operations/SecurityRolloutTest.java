package io.herald.multijvm.operations;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HeraldJson;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.GoModule;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Follows the security guide on a running cluster. A service publishes and consumes throughout, and
 * two pipes carry the lines of a file through a topic to that service.
 */
@Tag("long")
@Tag("turn-4")
@HeraldOnly("has no tokens")
@StartsCluster
class SecurityRolloutTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Pattern READY = Pattern.compile("(?m)^READY\\b");
  private static final String TOKENS = "--auth=token --auth-file=callers";
  private static final String TLS =
      "--tls-cert=cert.pem --tls-key=key.pem --tls-root-ca-file=ca.pem";
  private static final String REQUIRED = "--tls-required";

  private final List<Node> nodes = List.of(new Node(), new Node(), new Node());
  private final List<ChildProcess> everStarted = new ArrayList<>();
  private final List<String> nodeFlags = new ArrayList<>();
  private final List<ChildProcess> services = new ArrayList<>(); // only the last one is running
  private final List<PipeProcess> pipes = new ArrayList<>();
  @TempDir private Path directory;
  private List<String> service;
  private boolean clientsHaveTokens;
  private boolean clientsUseTls;
  private int lines;

  private final class Node {
    final String tcp = FreePort.address();
    final String http = FreePort.address();
    final InetSocketAddress https = FreePort.onLoopback();
    final String lookup = FreePort.address();
    final String cluster = "127.0.0.1:" + FreePort.pairOnLoopback().getPort();
    ChildProcess process;

    void start() throws Exception {
      LaunchOptions options =
          LaunchOptions.defaults()
              .withDataPath(file("data" + nodes.indexOf(this)))
              .with("--tcp-address", tcp)
              .with("--http-address", http)
              .with("--https-address", "127.0.0.1:" + https.getPort())
              .with("--lookup-http-address", lookup)
              .with("--store=replicated")
              .with("--cluster-address", cluster);
      for (Node seed : nodes) {
        options = options.with("--cluster-seed", seed.cluster);
      }
      for (String flag : nodeFlags) {
        options = options.with(flag);
      }
      process = BrokerProcess.spawn(options);
      everStarted.add(process);
    }
  }

  @AfterEach
  void stopAll() {
    services.forEach(ChildProcess::kill9);
    pipes.forEach(PipeProcess::close);
    everStarted.forEach(ChildProcess::kill9);
  }

  @ParameterizedTest
  @ValueSource(strings = {"go-nsq", "Java"})
  void tokensAndTlsAreTurnedOnAndRotatedWithoutAnOutage(String client) throws Exception {
    assertThat(Files.readString(Path.of("../docs/guide/security.md")))
        .containsSubsequence("## Secure a running cluster", TOKENS, TLS, REQUIRED);
    service = client.equals("Java") ? javaService() : goService();
    startOpenCluster();

    createToken("ops", "--roles=admin");
    createTeamToken();
    clientsHaveTokens = true;
    restartClients();
    restartNodesWith(TOKENS);

    TestCertificates first = TestCertificates.create("first CA");
    first.writeCa(file("ca.pem"));
    installCertificateFrom(first);
    restartNodesWith(TLS);
    clientsUseTls = true;
    restartClients();
    restartNodesWith(REQUIRED);
    assertThat(everStarted.stream().flatMap(node -> denials(node).stream())).isEmpty();

    rotateToken();
    rotateCa(first);
    restartNode(nodes.get(0)); // the clients reconnect with only the new token and CA
    assertNothingIsLost();
  }

  private List<String> goService() throws Exception {
    Path module = Files.createDirectory(file("service"));
    Files.copy(Path.of("../examples/go/go.mod"), module.resolve("go.mod"));
    Files.copy(Path.of("src/test/resources/go-nsq/main.go"), module.resolve("main.go"));
    GoModule.download(module);
    GoModule.run(module, "go build -mod=mod -o service");
    return List.of(module.resolve("service").toString());
  }

  private static List<String> javaService() {
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-XX:+UseSerialGC", "-cp", System.getProperty("java.class.path")));
    command.add(JavaService.class.getName());
    return command;
  }

  private void startOpenCluster() throws Exception {
    for (Node node : nodes) {
      node.start();
    }
    for (Node node : nodes) {
      node.process.awaitLine(READY, LIMIT);
    }
    awaitHealthy();
    HttpProbe http = new HttpProbe(Endpoint.parse(nodes.get(0).http).socketAddress());
    for (String topic : List.of("payments", "payments.lines")) {
      http.change("/topic/create?topic=" + topic);
      http.change("/channel/create?topic=" + topic + "&channel=ledger");
    }
    Files.createFile(file("app.log"));
    restartClients();
  }

  private void createTeamToken() throws Exception {
    createToken("payments", "--roles=publish,consume,read", "--topics=payments(\\..*)?");
  }

  private void createToken(String name, String... options) throws Exception {
    List<String> command = new ArrayList<>(List.of("token", name, "--file=" + file("callers")));
    command.addAll(List.of(options));
    String output = HeraldTool.result(command.toArray(String[]::new)).output();
    String token = output.replaceFirst("(?s).*?(herald_[\\w-]{40,}).*", "$1");
    Path next = Files.writeString(file("next.token"), token + "\n");
    Files.move(next, file(name + ".token"), ATOMIC_MOVE);
  }

  private void installCertificateFrom(TestCertificates authority) {
    authority.issue("node", KeyKind.EC_P256, "127.0.0.1").writeTo(directory);
  }

  /** The pipes keep running. */
  private void rotateToken() throws Exception {
    Path old = Files.copy(file("payments.token"), file("old.token"));
    createTeamToken();
    awaitOnEveryNode(file("payments.token"), true);
    restartService();
    HeraldTool.run("token", "revoke", "--token-file=" + old, "--file=" + file("callers"));
    awaitOnEveryNode(old, false);
    awaitTraffic();
  }

  private void awaitOnEveryNode(Path token, boolean isValid) throws Exception {
    for (Node node : nodes) {
      Await.until(
          () -> token + " is " + (isValid ? "accepted" : "rejected"),
          LIMIT,
          () -> (herald(address(node), token, "topic", "list").exitCode() == 0) == isValid);
    }
  }

  /** The pipes keep running. */
  private void rotateCa(TestCertificates old) throws Exception {
    TestCertificates next = TestCertificates.create("second CA");
    TestIdentity.writeCertificates(file("ca.pem"), List.of(old.certificate(), next.certificate()));
    restartService();
    installCertificateFrom(next);
    for (Node node : nodes) {
      Await.until(() -> "the new certificate", LIMIT, () -> hasCertificateFrom(node, next));
    }
    awaitTraffic();
    next.writeCa(file("ca.pem"));
    restartService();
  }

  private static boolean hasCertificateFrom(Node node, TestCertificates ca) throws IOException {
    var sockets = ca.clientContext().getSocketFactory();
    try (var socket = (SSLSocket) sockets.createSocket("127.0.0.1", node.https.getPort())) {
      socket.startHandshake();
      return true;
    } catch (SSLException untrusted) {
      return false;
    }
  }

  private void restartNodesWith(String flags) throws Exception {
    for (String flag : flags.split(" ", -1)) {
      nodeFlags.add(flag.replaceFirst("=(callers|\\w+\\.pem)", "=" + directory + "/$1"));
    }
    for (Node node : nodes) {
      restartNode(node);
    }
  }

  private void restartNode(Node node) throws Exception {
    node.process.signalTerminate();
    node.process.awaitEnd(LIMIT);
    awaitTraffic();
    node.start();
    node.process.awaitLine(READY, LIMIT);
    awaitHealthy();
  }

  /** Asks the last node, which forwards to nodes that already have the new flags. */
  private void awaitHealthy() throws Exception {
    Path token = file("ops.token");
    String server = address(nodes.get(2));
    Await.until(
        "the cluster is healthy",
        LIMIT,
        () -> herald(server, token, "cluster", "status", "--json"),
        SecurityRolloutTest::allowsRestart);
  }

  /** Until all nodes have {@code --auth}, the status warns that they differ. */
  private static boolean allowsRestart(HeraldTool.Result status) {
    if (status.exitCode() != 4) {
      return status.exitCode() == 0;
    }
    try {
      List<String> alerts =
          HeraldJson.MAPPER.readValue(status.output(), ClusterResponse.class).alerts();
      return alerts.size() == 1 && alerts.get(0).contains("differ in --auth");
    } catch (IOException notJson) {
      throw new AssertionError(status.output(), notJson);
    }
  }

  private HeraldTool.Result herald(String server, Path token, String... command) throws Exception {
    List<String> words = new ArrayList<>(List.of(command));
    words.add("--server=" + server);
    words.addAll(credentials(token, "--tls-root-ca-file"));
    return HeraldTool.result(words.toArray(String[]::new));
  }

  private List<String> credentials(Path token, String caOption) {
    List<String> options = new ArrayList<>();
    if (clientsHaveTokens) {
      options.add("--token-file=" + token);
    }
    if (clientsUseTls) {
      options.add(caOption + "=" + file("ca.pem"));
    }
    return options;
  }

  private String address(Node node) {
    return clientsUseTls ? "https://127.0.0.1:" + node.https.getPort() : node.http;
  }

  private void restartClients() throws Exception {
    for (PipeProcess pipe : pipes) {
      assertThat(pipe.stop()).as(pipe.logTail()).isZero();
    }
    pipes.clear();
    String servers = " --server=" + all(this::address);
    startPipe(
        "from files %s --positions=%s to topic payments.lines"
                .formatted(file("app.log"), file("positions"))
            + servers);
    startPipe(
        "from topic payments.lines --channel=ledger%1$s to topic payments%1$s".formatted(servers));
    restartService();
  }

  private void startPipe(String words) throws Exception {
    List<String> command = credentials(file("payments.token"), "--tls-root-ca-file");
    command.addAll(List.of(words.split(" ", -1)));
    pipes.add(new PipeProcess(command));
  }

  private void restartService() throws Exception {
    if (!services.isEmpty()) {
      runningService().signalTerminate();
      runningService().awaitEnd(LIMIT);
    }
    List<String> command = new ArrayList<>(service);
    command.add("--prefix=service" + services.size() + "-");
    command.add("--nodes=" + all(node -> node.tcp));
    command.add("--lookups=" + all(node -> (clientsUseTls ? "https://" : "") + node.lookup));
    command.addAll(credentials(file("payments.token"), "--ca-file"));
    services.add(ChildProcess.start(command, WorkDirectory.newLog("service")));
    awaitTraffic();
  }

  private ChildProcess runningService() {
    return services.get(services.size() - 1);
  }

  /** Waits until a new message of the service and a new line of the file have arrived. */
  private void awaitTraffic() throws Exception {
    Set<String> before = printed("stored ");
    String line = "line" + lines++;
    Files.writeString(file("app.log"), line + "\n", APPEND);
    Await.until(
        () -> line + runningService().logTail() + pipes.stream().map(PipeProcess::logTail).toList(),
        LIMIT,
        () -> {
          Set<String> received = printed("received ");
          return received.contains(line)
              && printed("stored ").stream()
                  .anyMatch(body -> !before.contains(body) && received.contains(body));
        });
  }

  private void assertNothingIsLost() throws Exception {
    awaitTraffic();
    Set<String> sent = printed("stored ");
    IntStream.range(0, lines).forEach(line -> sent.add("line" + line));
    Await.until(
        () -> "every message has arrived", LIMIT, () -> printed("received ").containsAll(sent));
    HeraldTool.Result topics = herald(address(nodes.get(1)), file("ops.token"), "topic", "list");
    assertThat(topics.exitCode()).as(topics.output()).isZero();
    assertThat(topics.output()).contains("payments.lines").doesNotContain(".dead");
  }

  private static List<String> denials(ChildProcess node) {
    return node.linesWith("reason=unauthorized", "TLS required");
  }

  private Set<String> printed(String prefix) {
    return services.stream()
        .map(ChildProcess::output)
        .flatMap(output -> output.substring(0, output.lastIndexOf('\n') + 1).lines())
        .filter(line -> line.startsWith(prefix))
        .map(line -> line.substring(prefix.length()))
        .collect(toSet());
  }

  private String all(Function<Node, String> address) {
    return nodes.stream().map(address).collect(joining(","));
  }

  private Path file(String name) {
    return directory.resolve(name);
  }
}
