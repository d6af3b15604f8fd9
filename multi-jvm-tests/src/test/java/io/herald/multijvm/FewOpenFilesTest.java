package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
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

  @Test
  void moreTopicsThanFilesAcceptPublishesWhileClientsConnectUpToTheLimit() throws Exception {
    List<NsqConnection> clients = new ArrayList<>();
    try (BrokerProcess node = BrokerProcess.start(LaunchOptions.defaults().withWrapper(LIMITED))) {
      IOException refusal = null;
      while (refusal == null && clients.size() < 300) {
        NsqConnection client = NsqConnection.open(node.tcp());
        clients.add(client);
        try {
          client.identify("{}");
        } catch (IOException refused) {
          refusal = refused;
        }
      }
      assertThat(refusal).as("%d clients", clients.size()).isNotNull();
      assertThat(
              new HttpProbe(node.http())
                  .get("/stats?format=json")
                  .json()
                  .at("/connections/refused_total")
                  .asInt())
          .isPositive();
      for (int n = 0; n < 450; n++) {
        clients.get(0).pub("topic-" + n, "message");
      }
      assertThat(node.loggedFailures()).isEmpty();
    } finally {
      for (NsqConnection client : clients) {
        client.close();
      }
    }
  }

  /** The HTTP port allows more connections than this node has file descriptors. */
  @Test
  void acceptFailuresAreLoggedOnceAndLaterConnectionsSucceed() throws Exception {
    List<Socket> crowd = new ArrayList<>();
    try (BrokerProcess node = BrokerProcess.start(LaunchOptions.defaults().withWrapper(LIMITED))) {
      Await.until(
          "the node has no files left",
          () -> {
            Socket socket = new Socket();
            crowd.add(socket);
            socket.connect(node.http());
            return !node.logged("cannot accept new connections").isEmpty();
          });
      for (Socket socket : crowd) {
        socket.close();
      }
      try (NsqConnection client = NsqConnection.open(node.tcp())) {
        client.pub("topic", "message");
      }
      assertThat(node.loggedFailures()).isEmpty();
    } finally {
      for (Socket socket : crowd) {
        socket.close();
      }
    }
  }
}
