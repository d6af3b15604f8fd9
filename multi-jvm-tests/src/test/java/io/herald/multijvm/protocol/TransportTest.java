package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.FailedStart;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.StandardConstants;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Every transport that NSQ can negotiate must carry messages of mixed sizes byte for byte, with
 * both whole and randomly split writes. The client uses the JDK's engine, snappy-java and
 * java.util.zip, whereas the broker uses Netty. The seed is printed; {@code -Dseed=N} reproduces a
 * run.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(900) // a third-party client that cannot connect retries forever
@Tag("long")
class TransportTest {
  private static final int MESSAGES = Volume.of(2000, 100_000);

  /** As on a machine with a noexec /tmp. */
  private static final String NO_IO_URING = "-Dio.netty.native.workdir=/proc";

  private final long seed = Seeds.first();
  private final MixedMessages messages = new MixedMessages(seed, MESSAGES);
  private final TestCertificates authority = TestCertificates.create("transport test CA");
  private final TestIdentity client = authority.issue("transport client", KeyKind.RSA_2048);
  private Path directory;
  private BrokerProcess node;
  private BrokerProcess strictNode;

  @BeforeAll
  void start() throws Exception {
    System.out.println("TransportTest: -Dseed=" + seed + ", " + messages.totalBytes() + " bytes");
    directory = WorkDirectory.create();
    authority.writeCa(directory.resolve("ca.pem"));
    String timeout = BrokenInputScenario.FIRST_COMMAND_TIMEOUT.toSeconds() + "s";
    node =
        BrokerProcess.start(
            options("ec", KeyKind.EC_P256, KeyFormat.SEC1_WITH_PARAMETERS)
                .withHerald("--first-command-timeout", timeout));
    strictNode =
        BrokerProcess.start(
            options("rsa", KeyKind.RSA_2048, KeyFormat.PKCS1)
                .withJavaOption(NO_IO_URING)
                .with("--tls-required=tcp-https")
                .with("--tls-client-auth-policy", "require-verify")
                .with("--tls-root-ca-file", directory.resolve("ca.pem").toString()));
  }

  private LaunchOptions options(String name, KeyKind kind, KeyFormat format) {
    Path certificate = directory.resolve(name + "-cert.pem");
    Path key = directory.resolve(name + "-key.pem");
    TestIdentity server = authority.issue(name, kind);
    server.writeCertificate(certificate);
    server.writeKey(key, format);
    return LaunchOptions.defaults()
        .withMaxHeapMebibytes(BrokenInputScenario.HEAP_MEBIBYTES)
        .withJavaOption("-Dio.netty.leakDetection.level=paranoid")
        .withJavaOption("-Dio.netty.leakDetection.targetRecords=0") // only where it was allocated
        .with("--tls-cert", certificate.toString())
        .with("--tls-key", key.toString())
        .withHerald("--durability", "process");
  }

  @AfterAll
  void stop() throws Exception {
    node.close();
    strictNode.close();
    WorkDirectory.delete(directory);
  }

  @Nested
  @Order(1) // it counts connections, and third-party clients may leave theirs open
  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  class BrokenInput extends BrokenInputScenario {
    BrokenInput() {
      super(node, strictNode, authority, seed);
    }
  }

  @Nested
  class ThirdPartyClients extends ThirdPartyTransportScenario {
    ThirdPartyClients() {
      super(node, authority);
    }
  }

  @Test
  @HeraldOnly("has one way to use sockets")
  void withoutIoUringANodeUsesNioUnlessIoUringIsRequired() {
    String log = strictNode.log();
    assertThat(log.substring(0, log.indexOf("READY")))
        .containsPattern("transport.* nio\n")
        .doesNotContain("WARN", "ERROR");
    FailedStart.expect(
        LaunchOptions.defaults().withJavaOption(NO_IO_URING).withHerald("--transport", "io_uring"),
        "--transport=io_uring is not available on this machine: ");
  }

  static Stream<Arguments> modes() {
    return Stream.of(TransportMode.values())
        .flatMap(mode -> Stream.of(Arguments.of(mode, false), Arguments.of(mode, true)));
  }

  @ParameterizedTest(name = "{0}, cut: {1}")
  @MethodSource("modes")
  void everyMessagePassesByteForByte(TransportMode mode, boolean cut) throws Exception {
    BrokerProcess broker = mode == TransportMode.MUTUAL_TLS ? strictNode : node;
    String topic = "transport-" + mode + (cut ? "-cut" : "");
    UnaryOperator<OutputStream> wire =
        cut ? out -> new CutOutput(out, seed) : UnaryOperator.identity();
    ExecutorService publishing = Executors.newSingleThreadExecutor();
    try (NsqConnection in = mode.open(broker.tcp(), authority.clientContext(client), wire);
        NsqConnection out = mode.open(broker.tcp(), authority.clientContext(client), wire)) {
      out.sub(topic, "channel");
      Future<?> published =
          publishing.submit(
              () -> {
                new MixedPublisher(in, topic, messages, seed).run();
                return null;
              });
      new MixedConsumer(out, messages).run();
      published.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    } catch (Exception | AssertionError e) {
      throw new AssertionError("-Dseed=" + seed + "\n" + broker.logTail(), e);
    } finally {
      publishing.shutdownNow();
    }
    assertAllFinished(broker, topic);
    assertThat(broker.loggedFailures()).isEmpty();
  }

  /** Go and OpenSSL clients send such names; Java clients reject them locally. */
  @ParameterizedTest
  @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
  void aClientMayRequestAHostWithAnUnderscore(String protocol) throws Exception {
    SSLParameters parameters = new SSLParameters(null, new String[] {protocol});
    byte[] name = "my_nsqd_1".getBytes(US_ASCII);
    parameters.setServerNames(List.of(new SNIServerName(StandardConstants.SNI_HOST_NAME, name) {}));
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.identify(TransportMode.MUTUAL_TLS.identify());
      connection.upgradeTls(authority.clientContext(), parameters);
      connection.pub("underscore", "x");
    }
  }

  @ParameterizedTest
  @EnumSource
  void statsShowAConnectionsTlsAndCompression(TransportMode mode) throws Exception {
    BrokerProcess broker = mode == TransportMode.MUTUAL_TLS ? strictNode : node;
    String topic = "shown-" + mode;
    try (NsqConnection connection = mode.open(broker.tcp(), authority.clientContext(client))) {
      connection.sub(topic, "channel");
      JsonNode shown =
          new HttpProbe(broker.http()).channelStats(topic, "channel").path("clients").path(0);
      assertThat(shown.path("client_id").asText()).isEqualTo(mode.toString());
      assertThat(shown.path("tls").asBoolean()).isEqualTo(mode.isTls());
      assertThat(shown.path("snappy").asBoolean()).isEqualTo(mode.isSnappy());
      assertThat(shown.path("deflate").asBoolean()).isEqualTo(mode.isDeflate());
      assertThat(shown.path("tls_version").asText()).isEqualTo(mode.protocol().replace("v", ""));
      assertThat(shown.path("tls_cipher_suite").asText().isEmpty()).isEqualTo(!mode.isTls());
    }
  }

  private static void assertAllFinished(BrokerProcess broker, String topic) throws Exception {
    HttpProbe http = new HttpProbe(broker.http());
    Await.until(
        "nothing is in flight in " + topic,
        () -> http.channelStats(topic, "channel"),
        stats -> stats.path("in_flight_count").asInt() == 0);
    JsonNode channel = http.channelStats(topic, "channel");
    assertThat(channel.path("depth").asInt()).isZero();
    assertThat(channel.path("message_count").asInt()).isEqualTo(MESSAGES);
    assertThat(channel.path("requeue_count").asInt()).isZero();
    assertThat(channel.path("timeout_count").asInt()).isZero();
    assertThat(http.post("/topic/delete?topic=" + topic).status()).isEqualTo(200);
  }
}
