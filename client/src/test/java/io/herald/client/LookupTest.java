package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a lookup that uses HTTPS and requires client certificates, as Herald's can. */
class LookupTest {
  private static final byte[] ANSWER =
      "{\"producers\":[{\"broadcast_address\":\"broker\",\"tcp_port\":4150}]}".getBytes(UTF_8);

  @TempDir private Path directory;
  private HttpsServer server;
  private ClientSettings trusting;
  private ClientSettings complete;

  @BeforeEach
  void start() throws Exception {
    TestCertificates authority = TestCertificates.create("ours");
    authority.writeCa(directory.resolve("ca.pem"));
    authority.issue("localhost", KeyKind.EC_P256).writeTo(directory);
    trusting =
        ClientSettings.DEFAULTS.with("tls_root_ca_file", directory.resolve("ca.pem").toString());
    complete =
        trusting
            .with("tls_cert", directory.resolve("cert.pem").toString())
            .with("tls_key", directory.resolve("key.pem").toString());
    server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.setHttpsConfigurator(
        new HttpsConfigurator(TlsFiles.context(complete)) {
          @Override
          public void configure(HttpsParameters parameters) {
            SSLParameters wanted = getSSLContext().getDefaultSSLParameters();
            wanted.setNeedClientAuth(true);
            parameters.setSSLParameters(wanted);
          }
        });
    server.createContext(
        "/lookup",
        exchange -> {
          exchange.sendResponseHeaders(200, ANSWER.length);
          exchange.getResponseBody().write(ANSWER);
          exchange.close();
        });
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private Lookup lookup(String scheme, ClientSettings settings) {
    return new Lookup(scheme + "127.0.0.1:" + server.getAddress().getPort(), settings);
  }

  @Test
  void httpsUsesTheConfiguredCertificates() throws Exception {
    assertThat(lookup("https://", complete).brokersOf("orders")).containsExactly("broker:4150");
  }

  @Test
  void aClientWithTlsSendsNoTokenOverPlainHttp() throws Exception {
    List<String> received = new CopyOnWriteArrayList<>();
    HttpServer plain =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    plain.createContext(
        "/",
        exchange -> {
          received.add(String.valueOf(exchange.getRequestHeaders().getFirst("Authorization")));
          exchange.sendResponseHeaders(401, -1);
          exchange.close();
        });
    plain.start();
    try {
      String address = "127.0.0.1:" + plain.getAddress().getPort();
      ClientSettings settings = trusting.with("auth_secret", "sesame");
      assertThatIOException()
          .isThrownBy(new Lookup(address, settings)::topics)
          .withMessageEndingWith("use https://" + address);
      assertThatIOException()
          .isThrownBy(new Lookup(address, settings.with("tls_v1", "false"))::topics);
      assertThat(received).containsExactly("null", "Bearer sesame");
    } finally {
      plain.stop(0);
    }
  }

  @Test
  void aLookupNamesItsClientAndExplainsMissingTls() throws Exception {
    List<String> agents = new CopyOnWriteArrayList<>();
    byte[] answer = "{\"message\": \"TLS_REQUIRED\", \"https_port\": 4252}".getBytes(UTF_8);
    HttpServer plain =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    plain.createContext(
        "/",
        exchange -> {
          agents.add(exchange.getRequestHeaders().getFirst("User-Agent"));
          exchange.sendResponseHeaders(403, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    plain.start();
    try {
      String address = "127.0.0.1:" + plain.getAddress().getPort();
      assertThatIOException()
          .isThrownBy(
              new Lookup(address, ClientSettings.DEFAULTS.with("user_agent", "shop"))::topics)
          .withMessageContaining("use https://127.0.0.1:4252");
      assertThat(agents).containsExactly("shop");
    } finally {
      plain.stop(0);
    }
  }

  @Test
  void aReaderWithTlsUsesOnlyHttps() {
    String address = "127.0.0.1:" + server.getAddress().getPort();
    assertThatIOException()
        .isThrownBy(new TopicReader(address, "t", complete)::partitions)
        .withMessageContaining("returned 404");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new TopicReader("http://" + address, "t", complete));
  }

  @Test
  void tlsFailuresHaveReadableMessages() {
    assertThatIOException()
        .isThrownBy(() -> lookup("https://", ClientSettings.DEFAULTS).brokersOf("orders"))
        .withMessageStartingWith("its certificate is signed by an unknown CA");
    assertThatIOException()
        .isThrownBy(() -> lookup("https://", trusting).brokersOf("orders"))
        .withMessageContaining("(tls-cert, tls-key)"); // sometimes after a plain close
    assertThatIOException()
        .isThrownBy(() -> lookup("", complete).brokersOf("orders"))
        .withMessageStartingWith("it did not send an HTTP response");
  }
}
