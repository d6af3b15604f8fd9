package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.tls.CertificateWatch;
import io.herald.config.Settings;
import io.herald.node.tls.ClusterKeys;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.FreePort;
import io.herald.testkit.Loopback;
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
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.SocketFactory;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Unauthenticated peers and certificate renewal on both ports of replicated nodes. */
@Tag("long")
class ClusterPortsTest {
  private static final String SECRET = "7f3c9a1e5b8d2046e1a7";
  private static final ClusterKeys OWN = keys("--cluster-secret=" + SECRET); // costly to derive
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
    Fork node = start(Map.of("HERALD_CLUSTER_SECRET", SECRET + "\n"));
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
    if (Loopback.HAS_MORE_ADDRESSES) {
      for (int port : List.of(ports.get(0), ports.get(0) + 1)) {
        assertThatThrownBy(() -> new Socket("127.0.0.2", port).close())
            .isInstanceOf(ConnectException.class);
      }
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
        .anyMatch(line -> line.contains("Rejected a connection to the cluster port: "))
        .allMatch(line -> line.matches("\\[herald\\] .*(INFO|WARN): .*"))
        .noneMatch(line -> line.contains(SECRET));
  }

  /** The old certificate has expired, so running nodes can no longer reach each other. */
  @Test
  void renewedCertificatesReachBothPortsWithoutARestart() throws Exception {
    TestCertificates ca = TestCertificates.create("cluster CA");
    Path tls = Files.createDirectory(directory.resolve("tls"));
    ca.writeCa(tls.resolve("ca.pem"));
    ca.issueExpired("node", KeyKind.EC_P256).writeTo(tls);
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<NodeUnderTest>> starts = new ArrayList<>();
    try (CapturedLog log = CapturedLog.all()) {
      for (int port : ports) {
        String[] flags = flags(port, "--cluster-tls-path=" + tls, "--drain-timeout=1s");
        starts.add(
            threads.submit(() -> new NodeUnderTest(directory.resolve("node" + port), flags)));
      }
      Await.until(
          () -> "each node logs the reason: " + log.lines(),
          RAFT_TIMEOUT,
          () -> log.lines().stream().filter(this::rejectsANode).count() >= ports.size());
      assertThat(starts).noneMatch(Future::isDone);

      ca.issue("node", KeyKind.EC_P256).writeTo(tls);
      Await.until(
          () -> "all are ready", RAFT_TIMEOUT, () -> starts.stream().allMatch(Future::isDone));
      List<Callable<Object>> stops = new ArrayList<>();
      for (Future<NodeUnderTest> start : starts) {
        stops.add(Executors.callable(start.get().running().stop()));
      }
      for (Future<Object> stop : threads.invokeAll(stops)) {
        stop.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private boolean rejectsANode(String line) {
    // The port is the cluster port, or the one for Raft.
    return ports.stream()
        .flatMap(port -> Stream.of(port, port + 1))
        .anyMatch(port -> line.contains("Cannot use the node at 127.0.0.1:" + port + ","));
  }

  private Fork start(Map<String, String> environment) throws IOException {
    List<String> words = new ArrayList<>(List.of("start"));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http")) {
      words.add("--" + server + "-address=127.0.0.1:0");
    }
    words.addAll(List.of(flags(ports.get(0))));
    Fork started = Fork.main(directory, environment, Main.class, words.toArray(String[]::new));
    nodes.add(started);
    return started;
  }

  private String[] flags(int port, String... more) {
    List<String> flags = new ArrayList<>(List.of(more));
    flags.addAll(
        List.of("--store=replicated", "--console-address=", "--cluster-address=127.0.0.1:" + port));
    ports.forEach(seed -> flags.add("--cluster-seed=127.0.0.1:" + seed));
    return flags.toArray(String[]::new);
  }

  private static ClusterKeys keys(String flag) {
    return ClusterKeys.of(Settings.ofFlags(flag).cluster(), new CertificateWatch());
  }

  /** Whether the Raft port responds to a status request, which any authenticated peer may send. */
  private boolean answers(Optional<ClusterKeys> keys) throws GeneralSecurityException {
    return answers(keys, own()); // so that the node has to reject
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
    } catch (IOException rejected) {
      return false;
    }
  }

  /** A request whose Protocol Buffers message has one short field. */
  private static String frame(int kind, String value) {
    String message = "\n" + (char) value.length() + value;
    return (char) kind + "\0\0\0" + (char) message.length() + message;
  }

  private static ClusterKeys own() {
    return OWN;
  }
}
