package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests publish and subscribe permissions against a real auth server (nsq-facts 1.2 and 7). */
@Tag("long")
class AuthTest {
  private static final String PRODUCER = "producer's+secret&%";
  private static final String CONSUMER = "consumer's secret";
  private static final String HIDDEN = "sesame-open";

  private static final List<String> QUERIES = new CopyOnWriteArrayList<>();
  private static HttpServer authServer;
  private static BrokerProcess broker;

  @BeforeAll
  static void start() throws Exception {
    authServer = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 100);
    authServer.createContext("/auth", AuthTest::answer);
    authServer.start();
    broker = BrokerProcess.start(options());
  }

  @AfterAll
  static void stop() throws IOException {
    broker.close();
    authServer.stop(0);
  }

  @AfterEach
  void noSecretIsInTheLog() {
    assertThat(broker.logTail()).doesNotContain("secret");
  }

  private static LaunchOptions options() {
    return LaunchOptions.defaults()
        .with("--auth-http-address", "127.0.0.1:" + authServer.getAddress().getPort())
        .withHerald("--cassandra-password", HIDDEN); // unused here, but must not be shown
  }

  private static void answer(HttpExchange exchange) throws IOException {
    String query = exchange.getRequestURI().getRawQuery();
    QUERIES.add(query);
    String topic = "\"topic\":\"^orders$\",\"channels\":[\".*\"],";
    String entry = "";
    if (query.contains("secret=producer%27s%2Bsecret%26%25&")) {
      entry = "{" + topic + "\"permissions\":[\"publish\"]}";
    } else if (query.contains("secret=consumer%27s+secret&")) {
      entry = "{" + topic + "\"permissions\":[\"subscribe\"]}";
    }
    int status = query.contains("secret=broken+secret&") ? 500 : 200;
    String json =
        "{\"ttl\":60,\"identity\":\"ann\",\"identity_url\":\"http://ann\",\"authorizations\":["
            + entry
            + "]}";
    try (exchange) {
      byte[] body = json.getBytes(UTF_8);
      exchange.sendResponseHeaders(status, body.length);
      try (OutputStream out = exchange.getResponseBody()) {
        out.write(body);
      }
    }
  }

  private static void isRejected(NsqConnection connection, String error) throws IOException {
    Frame frame = connection.reply();
    assertThat(frame.text()).isEqualTo(error);
    assertThat(frame.type()).isEqualTo(Frame.ERROR);
    Expect.closed(connection);
  }

  /** Any client that can reach the HTTP port can fetch them, unless {@code --auth} is on. */
  @Test
  @HeraldOnly("has no passwords among its flags")
  void diagnosticsContainNoPassword() throws Exception {
    HttpProbe.Response answer = new HttpProbe(broker.http()).get("/debug/pprof/profile?seconds=1");
    assertThat(answer.status()).isEqualTo(200);
    assertThat(answer.text()).hasSizeGreaterThan(100).doesNotContain(HIDDEN);
  }

  @Test
  void anAuthorizedClientPublishesAndConsumes() throws Exception {
    try (NsqConnection producer = NsqConnection.open(broker.tcp());
        NsqConnection consumer = NsqConnection.open(broker.tcp())) {
      assertThat(producer.identify("{\"feature_negotiation\":true}"))
          .contains("\"auth_required\":true");
      assertThat(producer.auth(PRODUCER))
          .isEqualTo(
              "{\"identity\":\"ann\",\"identity_url\":\"http://ann\",\"permission_count\":1}");
      consumer.auth(CONSUMER);
      consumer.sub("orders", "ch");
      consumer.rdy(2);
      producer.pub("orders", "one");
      producer.mpub("orders", List.of("two".getBytes(UTF_8)));
      for (int n = 0; n < 2; n++) {
        ReceivedMessage delivery = consumer.delivery();
        consumer.fin(delivery.id());
      }
      assertThat(QUERIES)
          .contains("common_name=&remote_ip=127.0.0.1&secret=consumer%27s+secret&tls=false");
    }
  }

  @Test
  void anUnauthenticatedClientHasNoPermissions() throws Exception {
    try (NsqConnection connection = NsqConnection.open(broker.tcp())) {
      connection.send(CommandBytes.pub("orders", "x".getBytes(UTF_8)));
      isRejected(connection, "E_AUTH_FIRST AUTH required before PUB");
    }
    try (NsqConnection connection = NsqConnection.open(broker.tcp())) {
      connection.send(CommandBytes.sub("orders", "ch"));
      isRejected(connection, "E_AUTH_FIRST AUTH required before SUB");
    }
  }

  @Test
  void aForbiddenCommandIsRejectedAfterEarlierCommandsAreConfirmed() throws Exception {
    try (NsqConnection producer = NsqConnection.open(broker.tcp())) {
      producer.auth(PRODUCER);
      byte[] body = "x".getBytes(UTF_8);
      producer.send(CommandBytes.pub("orders", body));
      producer.send(CommandBytes.pub("bills", body));
      producer.send(CommandBytes.pub("orders", body));
      Expect.ok(producer);
      isRejected(producer, "E_UNAUTHORIZED AUTH failed for PUB on \"bills\" \"\"");
    }
    try (NsqConnection producer = NsqConnection.open(broker.tcp())) {
      producer.auth(PRODUCER);
      producer.send(CommandBytes.sub("orders", "ch"));
      isRejected(producer, "E_UNAUTHORIZED AUTH failed for SUB on \"orders\" \"ch\"");
    }
  }

  @Test
  void anUnknownSecretIsRejected() throws Exception {
    try (NsqConnection connection = NsqConnection.open(broker.tcp())) {
      connection.send(CommandBytes.auth("a wrong secret"));
      isRejected(connection, "E_UNAUTHORIZED AUTH no authorizations found");
    }
    try (NsqConnection connection = NsqConnection.open(broker.tcp())) {
      connection.send(CommandBytes.auth("broken secret"));
      isRejected(connection, "E_AUTH_FAILED AUTH failed");
    }
  }

  @Test
  void theAuthServerReceivesTheClientCertificate(@TempDir Path directory) throws Exception {
    TestCertificates ca = TestCertificates.create("our CA");
    ca.writeCa(directory.resolve("ca.pem"));
    ca.issue("node", KeyKind.EC_P256).writeTo(directory);
    LaunchOptions options =
        options()
            .with("--tls-cert", directory.resolve("cert.pem").toString())
            .with("--tls-key", directory.resolve("key.pem").toString())
            .with("--tls-root-ca-file", directory.resolve("ca.pem").toString())
            .with("--tls-client-auth-policy", "require-verify");
    var ann =
        ca.clientContext(
            ca.issue("ann & bob", KeyKind.EC_P256)); // before the handshake timeout starts
    try (BrokerProcess tlsBroker = BrokerProcess.start(options);
        NsqConnection producer = NsqConnection.open(tlsBroker.tcp())) {
      producer.identify("{\"feature_negotiation\":true,\"tls_v1\":true}");
      producer.upgradeTls(ann);
      producer.auth(PRODUCER);
      producer.pub("orders", "one");
      assertThat(QUERIES)
          .contains(
              "common_name=ann+%26+bob&remote_ip=127.0.0.1"
                  + "&secret=producer%27s%2Bsecret%26%25&tls=true");
      if (!BrokerProcess.isNsqd()) {
        theLogSaysWhatIsWrongWithCertificates(tlsBroker, ca);
      }
    }
  }

  private static void theLogSaysWhatIsWrongWithCertificates(
      BrokerProcess tlsBroker, TestCertificates ca) throws IOException {
    TestCertificates another = TestCertificates.create("another CA");
    rejects(tlsBroker, ca.clientContext(), "the client sent no certificate");
    rejects(
        tlsBroker,
        ca.clientContext(another.issue("untrusted", KeyKind.EC_P256)),
        "the client's certificate is signed by a CA that is not in --tls-root-ca-file");
    rejects(
        tlsBroker,
        ca.clientContext(ca.issueExpired("old", KeyKind.EC_P256)),
        "the client's certificate has expired (NotAfter: ");
    rejects(
        tlsBroker, another.clientContext(), "the client does not trust this node's certificate");
  }

  /** Reconnects until the log, which is limited to one such line per second, reports the reason. */
  private static void rejects(BrokerProcess tlsBroker, SSLContext context, String reason)
      throws IOException {
    Await.until(
        "the log says that " + reason,
        () -> {
          try (NsqConnection connection = NsqConnection.open(tlsBroker.tcp())) {
            connection.identify("{\"feature_negotiation\":true,\"tls_v1\":true}");
            assertThat(catchThrowable(() -> connection.upgradeTls(context))).isNotNull();
          }
          return tlsBroker.logTail();
        },
        log -> log.contains("TLS handshake failed: " + reason));
  }
}
