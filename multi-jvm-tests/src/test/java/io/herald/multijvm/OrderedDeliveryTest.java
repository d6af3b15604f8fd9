package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.FreePort;
import io.herald.testkit.Volume;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Sends 100,000 messages through an ordered topic while consumers disconnect and the node is
 * killed.
 */
@HeraldOnly("has no order")
@Timeout(900)
@Tag("long")
class OrderedDeliveryTest {
  private static final int MESSAGES_PER_PRODUCER = Volume.of(5_000, 12_500);
  private static final int KILLS = Volume.of(2, 3);

  private final String address = FreePort.address(); // reserved while the node is down
  private Path dataPath;
  private volatile BrokerProcess node;

  @BeforeEach
  void start() throws Exception {
    dataPath = WorkDirectory.create();
    begin();
    HttpProbe http = new HttpProbe(node.http());
    String topic = "topic=" + OrderedLoad.TOPIC;
    assertThat(http.post("/topic/create?partition_num=4&ordered=true&" + topic).status())
        .isEqualTo(200);
    http.post("/channel/create?" + topic + "&channel=" + OrderedLoad.CHANNEL);
  }

  private void begin() throws Exception {
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(dataPath)
            .with("--tcp-address", address)
            .withHerald("--durability", "process");
    node = BrokerProcess.start(options);
  }

  @AfterEach
  void stop() throws Exception {
    node.close();
    WorkDirectory.delete(dataPath);
  }

  @Test
  void eachProducersOrderSurvivesKills() throws Exception {
    long seed = System.nanoTime();
    try (OrderedLoad load = new OrderedLoad(MESSAGES_PER_PRODUCER, any -> node.tcp(), seed)) {
      load.start();
      for (int kill = 1; kill <= KILLS; kill++) {
        load.awaitArrived(kill / (KILLS + 1.0));
        load.killing();
        node.kill9();
        begin();
      }
      load.assertInOrder();
    }
  }
}
