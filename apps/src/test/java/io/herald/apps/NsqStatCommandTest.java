package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.herald.testkit.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class NsqStatCommandTest {
  private final ByteArrayOutputStream printed = new ByteArrayOutputStream();

  private int run(String flags) {
    PrintStream both = new PrintStream(printed, true, UTF_8);
    return HeraldCommand.run(Main.NODE, both, both, ("nsq_stat " + flags).split(" ", -1));
  }

  @Test
  void errorsMatchTheOriginalAndNameAnUnreachableServer() {
    String unused = FreePort.address();
    assertThat(run("--topic=t")).isEqualTo(1);
    assertThat(run("t c --nsqd-http-address=" + unused)).isEqualTo(1);
    assertThat(run("t c --lookupd-http-address=" + unused)).isEqualTo(1);
    String refused = "ERROR: " + unused + ": Connection refused";
    assertThat(printed.toString(UTF_8).lines().map(line -> line.split(" ", 3)[2]))
        .containsExactly("--topic and --channel are required", refused, refused);
  }

  @Test
  void aMovedPartitionIsNoTrafficAndItsConsumerCountsOnce() throws IOException {
    String first = "\"depth\": 50, \"message_count\": 50";
    String moved =
        "\"depth\": 2, \"blocked_depth\": 8, \"message_count\": 900, \"inherited_count\": 850";
    HttpServer one = serve(first, moved);
    HttpServer two = serve(first, first);
    try {
      String flags =
          "t c --count=1 --interval=1ms --nsqd-http-address=127.0.0.1:%d --nsqd-http-address=127.0.0.1:%d";
      assertThat(run(flags.formatted(one.getAddress().getPort(), two.getAddress().getPort())))
          .isZero();
    } finally {
      one.stop(0);
      two.stop(0);
    }
    assertThat(printed.toString(UTF_8).replaceAll(" +", " "))
        .contains(" 0 0 | 60 60 0 0 0 | 0 0 950 1");
  }

  /** A node that reports these fields of a channel, one set for each request. */
  private static HttpServer serve(String... readings) throws IOException {
    String stats =
        """
        {"topics": [{"topic_name": "t", "channels": [{"channel_name": "c", %s,
          "finish_count": 0, "client_count": 1, "client_ids": [7]}]}]}""";
    AtomicInteger requests = new AtomicInteger();
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext(
        "/stats",
        exchange -> {
          byte[] body = stats.formatted(readings[requests.getAndIncrement()]).getBytes(UTF_8);
          exchange.sendResponseHeaders(200, body.length);
          exchange.getResponseBody().write(body);
          exchange.close();
        });
    server.start();
    return server;
  }
}
