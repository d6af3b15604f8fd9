package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.herald.client.Producer;
import io.herald.common.http.UrlDialer;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.testkit.Loopback;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Connections to a host whose first address is down. Only a new JVM can use a hosts file. */
@Tag("long")
class SeveralAddressesTest {
  @Test
  void everyKindOfClientReachesTheSecondAddressUnderTheHostsName(@TempDir Path directory)
      throws Exception {
    assumeTrue(Loopback.HAS_MORE_ADDRESSES, "only 127.0.0.1 is local");
    String names = " server.test impostor.test my_server\n";
    Path hosts =
        Files.writeString(directory.resolve("hosts"), "127.0.0.2" + names + "127.0.0.1" + names);
    var node = new NodeUnderTest(directory.resolve("data"));
    String tcp = "server.test:" + node.running().tcp().port();
    String http = "server.test:" + node.running().http().port();
    Map<String, String> resolver = Map.of("JDK_JAVA_OPTIONS", "-Djdk.net.hosts.file=hosts");
    try (Fork clients = Fork.main(hosts.getParent(), resolver, Clients.class, tcp, http)) {
      assertThat(clients.exitCode()).as("%s", clients.errors()).isZero();
      assertThat(clients.lines()).contains("from the client");
    } finally {
      node.stop();
    }
  }

  static final class Clients {
    private Clients() {}

    public static void main(String[] arguments) {
      Main.prepare();
      try {
        checkHttp();
        try (Producer producer = Producer.to(arguments[0])) {
          producer.publish("t", "from the client".getBytes(UTF_8));
        }
        Main.main(new String[] {"tail", "t", "-n", "1", "--server=" + arguments[1]});
      } catch (Exception | AssertionError failure) {
        failure.printStackTrace(System.err);
        System.exit(1); // the servers have threads
      }
    }

    private static void checkHttp() throws Exception {
      TestCertificates authority = TestCertificates.create("ca");
      var anyPort = new InetSocketAddress("127.0.0.1", 0);
      HttpServer plain = HttpServer.create(anyPort, 0);
      HttpsServer secure = HttpsServer.create(anyPort, 0);
      secure.setHttpsConfigurator(
          new HttpsConfigurator(
              authority.issue("s", KeyKind.EC_P256, "server.test").serverContext()));
      for (HttpServer server : List.of(plain, secure)) {
        server.createContext("/", Clients::echoHost);
        server.start();
      }
      SSLContext tls = authority.clientContext();
      int port = plain.getAddress().getPort();
      int tlsPort = secure.getAddress().getPort();
      for (Getter client : List.<Getter>of(Clients::withHttpClient, Clients::withUrlConnection)) {
        assertThat(client.get("http://server.test:" + port, tls)).isEqualTo("server.test:" + port);
        assertThat(client.get("https://server.test:" + tlsPort, tls))
            .isEqualTo("server.test:" + tlsPort);
        // The certificate is valid for the address, but not for this name.
        assertThatThrownBy(() -> client.get("https://impostor.test:" + tlsPort, tls))
            .hasMessageContaining("impostor.test");
      }
      assertThat(withHttpClient("http://my_server:" + port, tls)).isEqualTo("my_server:" + port);
    }

    private interface Getter {
      String get(String url, SSLContext tls) throws Exception;
    }

    private static String withHttpClient(String url, SSLContext tls) {
      Duration limit = Duration.ofMinutes(1);
      var client = new WebClient(WebClient.Servers.CONFIGURED, tls, null, limit, Runnable::run);
      return new String(client.send(new WebRequest(url, limit)).join().body, UTF_8);
    }

    private static String withUrlConnection(String url, SSLContext tls) throws IOException {
      return UrlDialer.exchange(
          URI.create(url + "/").toURL(),
          tls.getSocketFactory(),
          connection -> new String(connection.getInputStream().readAllBytes(), UTF_8));
    }

    private static void echoHost(HttpExchange exchange) throws IOException {
      byte[] host = exchange.getRequestHeaders().getFirst("Host").getBytes(UTF_8);
      exchange.sendResponseHeaders(200, host.length);
      exchange.getResponseBody().write(host);
      exchange.close();
    }
  }
}
