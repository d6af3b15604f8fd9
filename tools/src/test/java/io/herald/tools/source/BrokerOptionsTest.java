package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.HttpServer;
import io.herald.client.ClientSettings;
import io.herald.tools.pipe.ServerOptions;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class BrokerOptionsTest {
  private static final String ONE = "{\"broadcast_address\":\"a\",\"tcp_port\":4150}";
  private static final String OTHER = ONE.replace("a\"", "b\"");

  @Test
  void aTopicIsReadFromAllNodesIfTheOneHereKnowsOthers() throws Exception {
    assertThat(chosen(ONE).brokers()).containsExactly("127.0.0.1:4150");
    BrokerOptions several = chosen(ONE + "," + OTHER);
    assertThat(several.brokers()).isEmpty();
    assertThat(several.lookups()).hasSize(1);
  }

  @Test
  void aServerThatIsNotRunningYetBecomesTheLookup() {
    assertThat(connected("127.0.0.1:1").lookups()).containsExactly("http://127.0.0.1:1");
  }

  @ParameterizedTest
  @CsvSource({
    "--tls, --nsqd-tcp-address=a:1, '', true, ''",
    "--server=https://node, --nsqd-tcp-address=a:1, '', true, ''",
    "--tls, --lookupd-http-address=a:1, '', true, https://a:1",
    "--tls, --lookupd-http-address=http://a:1, '', true, http://a:1",
    "--tls, --lookupd-http-address=a:1, 'tls_v1,false', false, a:1",
    "--server=node, --lookupd-http-address=a:1, tls_v1, true, a:1",
    "--server=node, --lookupd-http-address=https://a:1, '', true, https://a:1"
  })
  void theTokenAndTlsApplyToNsqAddresses(
      String flag, String address, String option, boolean isTls, String lookup) {
    ServerOptions server = new ServerOptions(Map.of());
    server.inherit(CommandLine.populateCommand(new ServerOptions(), flag, "--token=x"));
    BrokerOptions brokers = CommandLine.populateCommand(BrokerOptions.of(server), address);

    ClientSettings settings =
        brokers.connect(ClientSettings.DEFAULTS, option.isEmpty() ? List.of() : List.of(option));
    assertThat(settings.value(ClientSettings.AUTH_SECRET).value()).isEqualTo("x");
    assertThat(settings.value(ClientSettings.TLS_V1)).isEqualTo(isTls);
    assertThat(String.join(" ", brokers.lookups())).isEqualTo(lookup);
  }

  @ParameterizedTest
  @CsvSource({
    "HERALD_TLS, true, --token=x, true",
    "HERALD_TLS_ROOT_CA_FILE, ca.pem, --token=x, true",
    "HERALD_TLS_REQUIRED, tcp-https, --token=x, true",
    "HERALD_TLS_REQUIRED, false, --token=x, false",
    "HERALD_TLS, true, --token=x --tls, false",
    "HERALD_TLS, true, --server=node, false"
  })
  void aTlsVariableKeepsTheTokenOffPlainConnections(
      String name, String value, String flags, boolean isRejected) {
    ServerOptions server = new ServerOptions(Map.of(name, value));
    server.inherit(CommandLine.populateCommand(new ServerOptions(), flags.split(" ", -1)));
    BrokerOptions brokers =
        CommandLine.populateCommand(BrokerOptions.of(server), "--nsqd-tcp-address=a:1");

    Throwable failure = catchThrowable(() -> brokers.connect(ClientSettings.DEFAULTS, List.of()));
    if (isRejected) {
      assertThat(failure).hasMessageContainingAll(name, "HERALD_CLIENT_CA_FILE", "--tls");
    } else {
      assertThat(failure).isNull();
    }
  }

  private static BrokerOptions connected(String server) {
    BrokerOptions options =
        BrokerOptions.of(CommandLine.populateCommand(new ServerOptions(), "-s", server));
    var unused = options.connect(ClientSettings.DEFAULTS, List.of());
    return options;
  }

  private static BrokerOptions chosen(String producers) throws Exception {
    HttpServer lookup =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    byte[] answer = ("{\"producers\":[" + producers + "]}").getBytes(UTF_8);
    lookup.createContext(
        "/nodes",
        exchange -> {
          exchange.sendResponseHeaders(200, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    lookup.start();
    try {
      return connected("127.0.0.1:" + lookup.getAddress().getPort());
    } finally {
      lookup.stop(0);
    }
  }
}
