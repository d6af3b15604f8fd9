package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

class BrokerOptionsTest {
  private static final String ONE = "{\"broadcast_address\":\"a\",\"tcp_port\":4150}";
  private static final String OTHER = ONE.replace("a\"", "b\"");

  @Test
  void aTopicIsReadFromAllNodesIfTheOneHereKnowsOthers() throws Exception {
    assertThat(chosen(ONE).brokers()).containsExactly("here:4150");
    BrokerOptions several = chosen(ONE + "," + OTHER);
    assertThat(several.brokers()).isEmpty();
    assertThat(several.lookups()).hasSize(1);
  }

  @Test
  void explainsHowToChooseANodeIfNoneRunsLocally() {
    BrokerOptions nothingGiven = BrokerOptions.of(List.of(), List.of());
    nothingGiven.orNodesOf("127.0.0.1:1", "127.0.0.1:1");
    assertThatThrownBy(nothingGiven::requireRunning)
        .hasMessageStartingWith("127.0.0.1:1 is unreachable; choose another node with --nsqd-tcp");
    BrokerOptions.of(List.of("127.0.0.1:1"), List.of()).requireRunning(); // which may start later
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
      BrokerOptions options = BrokerOptions.of(List.of(), List.of());
      options.orNodesOf("here:4150", "127.0.0.1:" + lookup.getAddress().getPort());
      return options;
    } finally {
      lookup.stop(0);
    }
  }
}
