package io.herald.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import akka.actor.ExtendedActorSystem;
import akka.remote.RemoteActorRefProvider;
import akka.remote.artery.ArteryTransport;
import akka.stream.stage.GraphStageLogic;
import io.herald.cluster.membership.AkkaStartupLog;
import io.herald.node.tls.ClusterTls;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Set;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import scala.jdk.javaapi.FutureConverters;

/** Which nodes can join each other, with real actor systems and generated certificates. */
@Isolated("reads the whole log")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("long")
class ClusterTlsTest {
  private static final String REJECTED = "WARN: Rejected a connection to the cluster port: ";

  /** How long to wait for a rejection that must not come. */
  private static final int SILENCE_MILLIS = 300;

  private final TestCertificates ca = TestCertificates.create("cluster CA");
  private final TestIdentity seedIdentity = ca.issue("seed", KeyKind.RSA_2048); // takes seconds
  private final TestCertificates otherCa = TestCertificates.create("other CA");
  private CapturedLog log;
  private Path directory;
  private Path seedFiles;
  private ClusterNode seed;

  @BeforeEach
  void start(@TempDir Path temporary) throws IOException {
    directory = temporary;
    log = CapturedLog.all();
    AkkaStartupLog.restore(); // nodes of other tests may have turned lines off
    seedFiles = files("seed", seedIdentity, KeyFormat.PKCS1);
    seed = ClusterNode.start(seedFiles).alone();
  }

  @AfterEach
  void stop() {
    seed.close();
    log.close();
  }

  @Test
  void nodesOfOneCaJoinWhateverTheirKeysAndNames() throws Exception {
    expectMember(files("joiner", ca.issue("joiner", KeyKind.EC_P256), KeyFormat.SEC1));
    assertThat(log.linesWithLevel()).noneMatch(line -> line.contains("TLS"));
  }

  @Test
  void aConnectionThatIsMeantForAnotherHostIsRejected() throws Exception {
    Path files = files("joiner", ca.issue("joiner", KeyKind.EC_P256), KeyFormat.SEC1);
    try (ClusterNode node = ClusterNode.start(files)) {
      String other = "akka://herald@localhost:" + seed.endpoint().port() + "/user";
      node.system().classicSystem().actorSelection(other).tell("hello", null);
      expectLine(
          "WARN: Rejected a connection to the cluster port that was meant for localhost, because"
              + " this node is 127.0.0.1");
      assertThat(log.linesWithLevel()).noneMatch(line -> line.startsWith(REJECTED));
    }
  }

  @Test
  void nodesWithHostNamesJoin() {
    try (ClusterNode first = ClusterNode.startAt("localhost").alone();
        ClusterNode second = ClusterNode.startAt("localhost")) {
      second.join(first);
      Await.until("both are members", second::members, members -> members.size() == 2);
    }
  }

  /** A firewall may reset only the other end of a connection, and this end then hears nothing. */
  @Test
  void aHandshakeWithoutAResponseIsAbandoned() throws Exception {
    try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      ClusterTls.reconnectUnless(seed.system(), Set::of);
      String other = "akka://herald@127.0.0.1:" + silent.getLocalPort() + "/user";
      seed.system().classicSystem().actorSelection(other).tell("hello", null);
      silent.setSoTimeout(Await.limitMillis());
      try (Socket first = silent.accept()) {
        first.setSoTimeout(Await.limitMillis());
        Throwable end = catchThrowable(() -> first.getInputStream().readAllBytes());
        assertThat(end instanceof SocketTimeoutException).as("still open").isFalse();
      }
    }
  }

  @Test
  void aHandshakeInTinyFragmentsIsAborted() throws Exception {
    try (var client = new Socket(seed.endpoint().host(), seed.endpoint().port())) {
      client.setSoTimeout(45_000); // shorter than the handshake timeout
      String longHello = "160303000401007ff0";
      client
          .getOutputStream()
          .write(HexFormat.of().parseHex(longHello + "160303000103".repeat(200)));
      Throwable end = catchThrowable(() -> client.getInputStream().readAllBytes());
      assertThat(end instanceof SocketTimeoutException).as("still open").isFalse();
    }
  }

  /** Reproduces a rare order in which Artery's streams end. */
  @Test
  void aNodeEndsEvenIfItsOutgoingStreamHasEndedFirst() throws Exception {
    Path files = files("joiner", ca.issue("joiner", KeyKind.EC_P256), KeyFormat.SEC1);
    try (ClusterNode node = ClusterNode.start(files)) {
      Duration limit = Duration.ofMillis(Await.limitMillis());
      var system = (ExtendedActorSystem) node.system().classicSystem();
      assertThat(system.actorSelection(seed.address() + "/user").resolveOne(limit))
          .succeedsWithin(limit);
      var transport = (ArteryTransport) ((RemoteActorRefProvider) system.provider()).transport();
      ((GraphStageLogic) transport.association(seed.address()).controlSubject()).postStop();
      assertThat(FutureConverters.asJava(transport.shutdown())).succeedsWithin(limit);
    }
  }

  @Test
  void aNodeOfAnotherCaIsRejected() throws Exception {
    TestIdentity identity = otherCa.issue("joiner", KeyKind.EC_P256);
    try (ClusterNode node = ClusterNode.start(files("other", identity, KeyFormat.PKCS8))) {
      expectRejection(node, "its certificate is not accepted here: unable to find valid");
    }
  }

  @Test
  void aNodeWithASelfSignedCertificateIsRejected() throws Exception {
    Path files = Files.createDirectories(directory.resolve("selfmade"));
    ca.writeCa(files.resolve("ca.pem"));
    TestCertificates.selfSigned().writeTo(files);
    try (ClusterNode node = ClusterNode.start(files)) {
      expectRejection(node, "its certificate is not accepted here: unable to find valid");
    }
  }

  @Test
  void aNodeWithoutCertificatesIsRejectedAndLogsWhy() {
    try (ClusterNode node = ClusterNode.start()) {
      expectRejection(node, "the other side does not accept this node's key");
      expectLine(
          "WARN: Cannot use the node at "
              + seed.endpoint()
              + ", because it uses --cluster-tls-path");
    }
  }

  @Test
  void aNodeDoesNotTrustASeedOfAnotherCa() throws Exception {
    Path files = files("other", ca.issue("joiner", KeyKind.EC_P256), KeyFormat.PKCS8);
    otherCa.writeCa(files.resolve("ca.pem"));
    try (ClusterNode node = ClusterNode.start(files)) {
      expectRejection(node, "the other side does not accept this node's key");
    }
  }

  @Test
  void ciphersNeedForwardSecrecyAndAuthenticatedEncryption() throws Exception {
    try (SSLSocket socket = connect(ca.clientContext(ca.issue("insider", KeyKind.EC_P256)))) {
      socket.setEnabledCipherSuites(
          new String[] {
            "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "TLS_RSA_WITH_AES_128_GCM_SHA256"
          });
      assertThatThrownBy(socket::startHandshake).isInstanceOf(IOException.class);
    }
  }

  @Test
  void peersMustPresentACertificateFromTheCa() throws Exception {
    TestIdentity insider = ca.issue("insider", KeyKind.EC_P256);
    TestIdentity outsider = otherCa.issue("outsider", KeyKind.EC_P256);
    TestIdentity late = ca.issueExpired("late", KeyKind.EC_P256);

    assertThat(isHeard(ca.clientContext(insider), SILENCE_MILLIS)).isTrue();
    assertThat(isHeard(ca.clientContext(), Await.limitMillis())).isFalse();
    assertThat(isHeard(ca.clientContext(outsider), Await.limitMillis())).isFalse();
    assertThat(isHeard(ca.clientContext(late), Await.limitMillis())).isFalse();
    expectLine(REJECTED, "Empty client certificate chain");
  }

  @Test
  void changedFilesAreUsedForNewConnectionsAndBrokenOnesAreNot() throws Exception {
    TestIdentity renewed = otherCa.issue("renewed", KeyKind.EC_P256);
    renewed.writeTo(seedFiles);
    trustBoth(seedFiles);
    SSLContext client = otherCa.clientContext(otherCa.issue("client", KeyKind.EC_P256));
    Await.until("the renewed certificate is shown", () -> shows(client, renewed.chain().get(0)));
    Path unchanged = files("old", ca.issue("old", KeyKind.EC_P256), KeyFormat.PKCS8);
    trustBoth(unchanged);
    expectMember(unchanged);

    Files.writeString(seedFiles.resolve("key.pem"), "nothing");
    String complaint =
        "WARN: Cluster TLS: the changed certificate files cannot be used, keeping the"
            + " previous ones: "
            + seedFiles.resolve("key.pem")
            + ": has no private key";
    Await.until(
        "the broken file is reported, and the certificate from before is still shown",
        () -> shows(client, renewed.chain().get(0)) && log.linesWithLevel().contains(complaint));
  }

  private void expectMember(Path files) {
    try (ClusterNode node = ClusterNode.start(files)) {
      node.join(seed);
      Await.until(
          "both are members",
          () -> seed.members().size() + node.members().size(),
          count -> count == 4);
    }
    Await.until("it has left", seed::members, members -> members.size() == 1);
  }

  private void expectRejection(ClusterNode untrusted, String reason) {
    untrusted.join(seed);
    expectLine(REJECTED, reason);
    assertThat(untrusted.members()).isEmpty();
    assertThat(seed.members()).containsExactly(seed.address());
  }

  private void expectLine(String start) {
    expectLine(start, "");
  }

  /** Newer versions of Java put the alert's name in front of a reason. */
  private void expectLine(String start, String reason) {
    Await.until(
        "the log says: " + start + reason,
        log::linesWithLevel,
        lines -> lines.stream().anyMatch(line -> line.startsWith(start) && line.contains(reason)));
  }

  /**
   * Whether the seed accepts Artery's opening bytes. It never replies to them, but a rejected peer
   * receives an alert or end of stream.
   */
  private boolean isHeard(SSLContext context, int silenceMillis) throws IOException {
    try (SSLSocket socket = connect(context)) {
      socket.startHandshake();
      assertThat(socket.getSession().getCipherSuite()).contains("AES_256_GCM");
      socket.getOutputStream().write("AKKA\1".getBytes(US_ASCII));
      socket.setSoTimeout(silenceMillis);
      return socket.getInputStream().read() >= 0;
    } catch (SocketTimeoutException silence) {
      return true;
    } catch (SSLException | SocketException rejected) {
      return false;
    }
  }

  private boolean shows(SSLContext context, X509Certificate certificate) {
    try (SSLSocket socket = connect(context)) {
      socket.startHandshake();
      return socket.getSession().getPeerCertificates()[0].equals(certificate);
    } catch (IOException notYet) {
      return false;
    }
  }

  private SSLSocket connect(SSLContext context) throws IOException {
    SSLSocket socket =
        (SSLSocket)
            context.getSocketFactory().createSocket(seed.endpoint().host(), seed.endpoint().port());
    socket.setSoTimeout(Await.limitMillis());
    return socket;
  }

  private Path files(String node, TestIdentity identity, KeyFormat format) throws IOException {
    Path files = Files.createDirectories(directory.resolve(node));
    ca.writeCa(files.resolve("ca.pem"));
    identity.writeCertificate(files.resolve("cert.pem"));
    identity.writeKey(files.resolve("key.pem"), format);
    return files;
  }

  private void trustBoth(Path files) throws IOException {
    Path second = directory.resolve("second.pem");
    otherCa.writeCa(second);
    Files.writeString(files.resolve("ca.pem"), Files.readString(second), StandardOpenOption.APPEND);
  }
}
