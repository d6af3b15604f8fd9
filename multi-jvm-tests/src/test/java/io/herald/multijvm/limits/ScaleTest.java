package io.herald.multijvm.limits;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ProcessUsage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** 1,000 idle connections on 100 topics of 2 channels, with a heap of 512 MiB. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("long")
@Tag("campaign")
class ScaleTest {
  private static final int CONNECTIONS = 1000;
  private static final int TOPICS = 100;
  private static final int HEAP_MEBIBYTES = 512;

  /** Non-heap JVM memory: code, metaspace, threads and direct buffers. */
  private static final int OUTSIDE_HEAP_MEBIBYTES = 300;

  private static final Duration SETTLE = Duration.ofSeconds(4);
  private static final Duration WINDOW = Duration.ofSeconds(10);

  private final List<NsqConnection> connections = new ArrayList<>();
  private BrokerProcess node;

  @BeforeAll
  void connect() throws Exception {
    node = BrokerProcess.start(LaunchOptions.defaults().withMaxHeapMebibytes(HEAP_MEBIBYTES));
    for (int i = 0; i < CONNECTIONS; i++) {
      NsqConnection connection = NsqConnection.open(node.tcp());
      connections.add(connection);
      connection.identify("{\"heartbeat_interval\":60000,\"client_id\":\"idle\"}");
      connection.sub("topic-" + i % TOPICS, i / TOPICS % 2 == 0 ? "even" : "odd");
      connection.rdy(10);
    }
  }

  @AfterAll
  void disconnect() throws IOException {
    for (NsqConnection connection : connections) {
      connection.close();
    }
    node.close();
  }

  @Test
  void idleConnectionsCostAlmostNothing() {
    ProcessUsage usage = new ProcessUsage(node.pid());
    Await.pass(SETTLE);
    Duration before = usage.cpu();
    Await.pass(WINDOW);
    double cores = (double) usage.cpu().minus(before).toMillis() / WINDOW.toMillis();
    long mebibytes = usage.residentBytes() / (1024 * 1024);

    System.out.printf("ScaleTest: %.3f cores idle, %d MiB resident%n", cores, mebibytes);
    assertThat(cores).isLessThan(0.05);
    assertThat(mebibytes).isLessThan(HEAP_MEBIBYTES + OUTSIDE_HEAP_MEBIBYTES);
    assertThat(node.loggedFailures()).isEmpty();
  }

  @Test
  void statsListAllClients() throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    HttpProbe.Response answer = http.get("/stats?format=json");
    assertThat(answer.text().split("\"client_id\"", -1)).hasSizeGreaterThan(CONNECTIONS);
  }

  @Test
  void eachChannelHasItsClientsAndStillDelivers() throws Exception {
    NsqConnection consumer = connections.get(0);
    consumer.pub("topic-0", "x");
    var channel = new HttpProbe(node.http()).channelStats("topic-0", "even");
    assertThat(channel.path("client_count").asInt()).isEqualTo(CONNECTIONS / TOPICS / 2);
    assertThat(channel.path("message_count").asInt()).isEqualTo(1);
  }
}
