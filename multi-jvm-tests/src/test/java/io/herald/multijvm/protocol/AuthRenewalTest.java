package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sproutsocial.nsq.Client;
import com.sproutsocial.nsq.Config;
import com.sproutsocial.nsq.Publisher;
import com.sproutsocial.nsq.Subscriber;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.multijvm.protocol.AuthServer.Answer;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Permissions are fetched again when the auth server's response expires, and anything but an
 * explicit grant is a denial (nsq-facts 1.2 and 7).
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("long")
class AuthRenewalTest {
  private static final String SECRET = "the secret of this test";
  private static final String TOPIC = "renewal#ephemeral";
  private static final Duration TTL = Duration.ofMillis(1100);
  private static final Duration SOON = Duration.ofSeconds(20);

  private final TestCertificates authority = TestCertificates.create("auth test CA");
  private AuthServer server;
  private Path directory;
  private BrokerProcess node;

  @BeforeAll
  void start() throws Exception {
    directory = WorkDirectory.create();
    authority.issue("node", KeyKind.EC_P256).writeTo(directory);
    server = new AuthServer();
    node =
        BrokerProcess.start(
            LaunchOptions.defaults()
                .with("--tls-cert", directory.resolve("cert.pem").toString())
                .with("--tls-key", directory.resolve("key.pem").toString())
                .with("--auth-http-address", server.address())
                .with("--auth-http-request-method", "post"));
  }

  @AfterAll
  void stop() throws Exception {
    node.close();
    server.close();
    WorkDirectory.delete(directory);
  }

  @AfterEach
  void noSecretIsInTheLog() {
    server.answer(Answer.EVERYTHING);
    assertThat(node.logged(SECRET)).isEmpty();
    assertThat(node.loggedFailures()).isEmpty();
  }

  @Test
  void theServerIsQueriedOncePerTtlNotPerCommand() throws Exception {
    long start = System.nanoTime();
    IntSupplier ttls = () -> (int) Duration.ofNanos(System.nanoTime() - start).dividedBy(TTL);
    try (NsqConnection client = authenticated()) {
      int before = server.requests().size();
      for (int i = 0; i < 10; i++) {
        client.pub(TOPIC, "x");
      }
      assertThat(server.requests().size() - before).isBetween(0, 2 * ttls.getAsInt() + 1);
      Await.pass(TTL);
      for (int i = 0; i < 10; i++) {
        client.pub(TOPIC, "x");
      }
      assertThat(server.requests().size() - before).isBetween(1, 2 * ttls.getAsInt() + 1);
      assertThat(server.requests()).last().asString().contains("\"secret\":[\"" + SECRET + "\"]");
    }
  }

  @ParameterizedTest
  @CsvSource({"NOTHING, E_UNAUTHORIZED", "FAILURE, E_AUTH_FAILED"})
  void aGrantExpiresIfItIsNotRenewed(Answer answer, String error) throws Exception {
    try (NsqConnection client = authenticated()) {
      client.pub(TOPIC, "x");
      server.answer(answer);
      Await.pass(TTL);
      client.send(CommandBytes.pub(TOPIC, new byte[] {1}));
      Expect.fatal(client, error);
    }
  }

  @Test
  void aClientFromMavenCentralAuthenticatesOverTls() throws Exception {
    Set<String> received = ConcurrentHashMap.newKeySet();
    Client client = new Client();
    client.setSSLSocketFactory(authority.clientContext().getSocketFactory());
    client.setAuthSecret(SECRET);
    Config config = new Config();
    config.setTlsV1(true);
    Publisher publisher =
        new Publisher(client, node.tcp().getHostString() + ":" + node.tcp().getPort(), null);
    publisher.setConfig(config);
    publisher.publish("third-party-auth", "hello".getBytes(UTF_8));
    Subscriber subscriber =
        new Subscriber(
            client, 1, 10, node.lookupHttp().getHostString() + ":" + node.lookupHttp().getPort());
    subscriber.setConfig(config);
    subscriber.subscribe(
        "third-party-auth",
        "channel",
        10,
        message -> {
          received.add(new String(message.getData(), UTF_8));
          message.finish();
        });
    Await.until("the message", SOON, () -> received, bodies -> bodies.contains("hello"));
    HttpProbe http = new HttpProbe(node.http());
    var shown = http.channelStats("third-party-auth", "channel").path("clients").path(0);
    assertThat(shown.path("tls").asBoolean()).isTrue();
    assertThat(shown.path("authed").asBoolean()).isTrue();
    assertThat(shown.path("auth_identity").asText()).isEqualTo("ann");
    client.stop();
  }

  private NsqConnection authenticated() throws IOException {
    NsqConnection client = NsqConnection.open(node.tcp());
    assertThat(client.auth(SECRET)).contains("\"identity\":\"ann\"");
    return client;
  }
}
