package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Settings;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import javax.net.SocketFactory;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Unauthenticated peers and certificate renewal on both ports of replicated nodes. */
class ClusterPortsTest {
  private static final String SECRET = "7f3c9a1e5b8d2046e1a7";
  private static final int BYTES_MAX = 300;

  private static final Duration RAFT_TIMEOUT = Duration.ofMinutes(3);

  @TempDir private Path directory;

  private final List<Integer> ports =
      IntStream.range(0, 3).mapToObj(node -> FreePort.pairOnLoopback().getPort()).toList();
  private final List<Fork> nodes = new ArrayList<>();

  @AfterEach
  void stop() {
    nodes.forEach(Fork::close);
  }

  @Test
  void onlyPeersWithTheSecretGetAResponse() throws Exception {
    Fork node = start(0, Map.of("HERALD_CLUSTER_SECRET", SECRET + "\n"));
    Optional<ClusterKeys> own = Optional.of(own());
    Await.until(() -> "Raft answers", RAFT_TIMEOUT, () -> answers(own));

    TestCertificates ca = TestCertificates.create("foreign");
    ca.issue("foreign", KeyKind.EC_P256).writeTo(directory);
    ca.writeCa(directory.resolve("ca.pem"));
    for (String flag :
        List.of(
            "--cluster-secret=in" + SECRET, "--cluster-open", "--cluster-tls-path=" + directory)) {
      assertThat(answers(Optional.of(keys(flag)))).as(flag).isFalse();
    }
    assertThat(answers(Optional.empty())).isFalse();
    assertThat(answers(own, keys("--cluster-open"))).as("to a client with other keys").isFalse();
    for (int port : List.of(ports.get(0), ports.get(0) + 1)) {
      assertThatThrownBy(() -> new Socket("127.0.0.2", port).close())
          .isInstanceOf(ConnectException.class);
    }
    Random random = new Random(1);
    for (int i = 0; i < BYTES_MAX; i++) {
      try (Socket intruder = new Socket(InetAddress.getLoopbackAddress(), ports.get(0) + i % 2)) {
        byte[] bytes = new byte[random.nextInt(BYTES_MAX)];
        random.nextBytes(bytes);
        intruder.getOutputStream().write(bytes);
      }
    }
    assertThat(answers(own)).isTrue();

    assertThat(node.errors())
        .anyMatch(line -> line.contains("Refused a connection to the cluster port: "))
        .allMatch(line -> line.matches("\\[herald\\] .*(INFO|WARN): .*"))
        .noneMatch(line -> line.contains(SECRET));
  }

  /** The old certificate has expired, so running nodes can no longer reach each other. */
  @Test
  @Tag("long")
  void renewedCertificatesReachBothPortsWithoutARestart() throws Exception {
    TestCertificates ca = TestCertificates.create("cluster CA");
    Path tls = Files.createDirectory(directory.resolve("tls"));
    ca.writeCa(tls.resolve("ca.pem"));
    ca.issueExpired("node", KeyKind.EC_P256).writeTo(tls);
    for (int node = 0; node < ports.size(); node++) {
      start(node, Map.of("HERALD_CLUSTER_TLS_PATH", tls.toString()));
    }
    for (Fork node : nodes) {
      Await.until(
          "the reason is logged",
          RAFT_TIMEOUT,
          node::errors,
          lines -> lines.stream().anyMatch(line -> line.matches(".*Cannot use the node at .*")));
    }

    ca.issue("node", KeyKind.EC_P256).writeTo(tls);
    for (Fork node : nodes) {
      Await.until("it is ready", RAFT_TIMEOUT, node::lines, lines -> lines.contains("READY"));
    }
  }

  private Fork start(int node, Map<String, String> environment) throws IOException {
    Path own = Files.createDirectories(directory.resolve("node" + node));
    List<String> flags = new ArrayList<>(List.of("start", "--store=replicated"));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http", "console")) {
      flags.add("--" + server + "-address=127.0.0.1:0");
    }
    flags.add("--cluster-address=127.0.0.1:" + ports.get(node));
    ports.forEach(port -> flags.add("--cluster-seed=127.0.0.1:" + port));
    Fork started = Fork.main(own, environment, Main.class, flags.toArray(String[]::new));
    nodes.add(started);
    return started;
  }

  private static ClusterKeys keys(String flag) {
    return ClusterKeys.of(Settings.ofFlags(flag).cluster());
  }

  /** Whether the Raft port responds to a status request, which any authenticated peer may send. */
  private boolean answers(Optional<ClusterKeys> keys) throws GeneralSecurityException {
    return answers(keys, own()); // so that the node has to refuse
  }

  private boolean answers(Optional<ClusterKeys> keys, ClusterKeys trusting)
      throws GeneralSecurityException {
    SocketFactory sockets = SocketFactory.getDefault();
    if (keys.isPresent()) {
      SSLContext tls = SSLContext.getInstance("TLS");
      tls.init(
          new KeyManager[] {keys.get().keyManager()},
          new TrustManager[] {trusting.trustManager()},
          null);
      sockets = tls.getSocketFactory();
    }
    try (Socket socket = sockets.createSocket(InetAddress.getLoopbackAddress(), ports.get(0) + 1)) {
      socket.setSoTimeout(Await.limitMillis());
      String hello = frame(0, "a:1 127.0.0.1:" + ports.get(0));
      String status = frame(1, "{\"from\":\"a:1\",\"digest\":\"\",\"announces\":false}");
      socket.getOutputStream().write((hello + status).getBytes(UTF_8));
      return socket.getInputStream().read() == 0;
    } catch (IOException refused) {
      return false;
    }
  }

  /** A request whose Protocol Buffers message has one short field. */
  private static String frame(int kind, String value) {
    String message = "\n" + (char) value.length() + value;
    return (char) kind + "\0\0\0" + (char) message.length() + message;
  }

  private static ClusterKeys own() {
    return keys("--cluster-secret=" + SECRET);
  }
}
