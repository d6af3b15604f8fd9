package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.herald.client.ClientSettings;
import io.herald.tools.pipe.ServerOptions;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;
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
