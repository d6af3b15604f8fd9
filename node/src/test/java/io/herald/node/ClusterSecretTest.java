package io.herald.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.tls.CertificateWatch;
import io.herald.cluster.membership.AkkaStartupLog;
import io.herald.cluster.node.Rejections;
import io.herald.config.Settings;
import io.herald.node.tls.ClusterKeys;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which peers a node with a {@code --cluster-secret} accepts, and how rejections are logged. */
@Tag("long")
@Isolated("reads the whole log")
class ClusterSecretTest {
  private static final String SECRET = "--cluster-secret=7f3c9a1e5b8d2046e1a7";
  private static final String DIFFERENT =
      "it has a different --cluster-secret or --cluster-name than this node";

  private final CapturedLog log = CapturedLog.all();
  private ClusterNode seed;

  @BeforeEach
  void start() {
    AkkaStartupLog.restore(); // nodes of other tests may have turned lines off
    seed = ClusterNode.start(SECRET).alone();
  }

  @AfterEach
  void stop() {
    seed.close();
    log.close();
  }

  @Test
  void aSlowHandshakeIsNotBlamedOnTheSecret() {
    String reason = "handshake timed out after 4711ms";
    ClusterKeys keys =
        ClusterKeys.of(Settings.ofFlags("--cluster-open").cluster(), new CertificateWatch());
    try (CapturedLog seen = CapturedLog.all()) {
      Rejections rejections = new Rejections();
      keys.countIn(rejections);
      keys.rejected(new IllegalStateException(reason));
      assertThat(rejections.total(Rejections.Reason.TLS_HANDSHAKE)).isOne();
      assertThat(seen.lines())
          .filteredOn(line -> line.contains(reason))
          .singleElement()
          .asString()
          .contains("overloaded")
          .doesNotContain("--cluster-secret");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "--cluster-secret=incorrect horse battery, " + DIFFERENT,
    SECRET + " --cluster-name=blue, " + DIFFERENT,
    "--cluster-open, 'it has a --cluster-secret, and this node has none'"
  })
  void aDifferentOrMissingSecretIsLoggedOnBothSides(String flags, String reason) {
    try (ClusterNode node = ClusterNode.start(flags.split(" (?=--)", -1))) {
      node.join(seed);
      expectLine(
          "WARN: Cannot use the node at %s, because %s; retrying"
              .formatted(seed.endpoint(), reason));
      expectLine(
          "WARN: Rejected a connection to the cluster port: the other side does not accept this"
              + " node's key. All nodes of a cluster need the same --cluster-secret and"
              + " --cluster-name");
      assertThat(node.members()).isEmpty();
      assertThat(seed.members()).containsExactly(seed.address());
    }
  }

  @Test
  void nodesWithTheSameSecretJoinDespiteGarbageFromUnknownPeers() throws IOException {
    List<String> garbage =
        List.of(
            "AKKA\3\u00dc\u00dd\u00de\u00df", // once kept Akka busy until a restart
            "AKKA\1\0\0\0\0",
            "\26\3\1\2\0\1\0\1\u00fc\3\3", // the beginning of a handshake
            "GET / HTTP/1.0\r\n\r\n",
            "");
    List<Socket> intruders = new ArrayList<>();
    for (int i = 0; i < 20 * garbage.size(); i++) {
      Socket intruder = new Socket(InetAddress.getLoopbackAddress(), seed.endpoint().port());
      intruder.getOutputStream().write(garbage.get(i % garbage.size()).getBytes(ISO_8859_1));
      if (i % 2 == 0) {
        intruder.shutdownOutput();
      }
      intruders.add(intruder);
    }
    try (ClusterNode node = ClusterNode.start(SECRET)) {
      expectMember(node);
    }
    for (Socket intruder : intruders) {
      expectEnd(intruder);
    }
  }

  private static void expectEnd(Socket socket) throws IOException {
    socket.setSoTimeout(Await.limitMillis());
    try (socket) {
      socket.getInputStream().readAllBytes(); // perhaps an alert
    } catch (SocketTimeoutException open) {
      throw open;
    } catch (IOException reset) {
      assertThat(reset).hasMessageContaining("reset");
    }
  }

  private void expectMember(ClusterNode node) {
    node.join(seed);
    Await.until(
        "both are members",
        () -> seed.members().size() + node.members().size(),
        count -> count == 4);
  }

  private void expectLine(String start) {
    Await.until(
        "the log says: " + start,
        log::linesWithLevel,
        lines -> lines.stream().anyMatch(line -> line.startsWith(start)));
  }
}
