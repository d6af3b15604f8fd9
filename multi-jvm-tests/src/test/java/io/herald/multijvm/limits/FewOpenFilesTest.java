package io.herald.multijvm.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ProcessUsage;
import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests a node limited to 450 open files, including sockets. The jars on the test class path use
 * about 260 of them.
 */
@HeraldOnly("nsqd has no connection limit")
@Timeout(900)
@Tag("long")
class FewOpenFilesTest {
  private static final List<String> LIMITED =
      List.of("sh", "-c", "ulimit -n 450 && exec \"$@\"", "sh");

  private final List<Closeable> sockets = new ArrayList<>();

  @AfterEach
  void disconnect() throws IOException {
    for (Closeable socket : sockets) {
      socket.close();
    }
  }

  @Test
  void neitherClientsNorTopicsCauseFailures() throws Exception {
    try (BrokerProcess node = BrokerProcess.start(LaunchOptions.defaults().withWrapper(LIMITED));
        NsqConnection publisher = NsqConnection.open(node.tcp())) {
      publisher.identify("{\"heartbeat_interval\":-1}");
      exhaustWithHttpConnections(node);

      connectUpToTheLimit(node);
      for (int n = 0; n < 200; n++) { // more than there are files left
        publisher.pub("topic-" + n, "message");
      }

      assertThat(node.loggedFailures()).isEmpty();
    }
  }

  /** The HTTP port allows more connections than this node has file descriptors. */
  private void exhaustWithHttpConnections(BrokerProcess node) throws Exception {
    ProcessUsage usage = new ProcessUsage(node.pid());
    long before = usage.openFiles();
    Await.until(
        "the node has no files left",
        () -> {
          for (int n = 0; n < 5; n++) {
            sockets.add(new Socket(node.http().getAddress(), node.http().getPort()));
          }
          return !node.logged("cannot accept new connections").isEmpty();
        });
    disconnect();
    Await.until("it accepts again", () -> new HttpProbe(node.http()).get("/ping").status() == 200);
    Await.until("the files are free", usage::openFiles, files -> files < before + 20);
  }

  private void connectUpToTheLimit(BrokerProcess node) throws Exception {
    assertThatIOException()
        .isThrownBy(
            () -> {
              for (int n = 0; n < 300; n++) {
                NsqConnection client = NsqConnection.open(node.tcp());
                sockets.add(client);
                client.identify("{}");
              }
            });
    JsonNode stats = new HttpProbe(node.http()).get("/stats?format=json").json();
    assertThat(stats.at("/connections/rejected_total").asInt()).isPositive();
  }
}
