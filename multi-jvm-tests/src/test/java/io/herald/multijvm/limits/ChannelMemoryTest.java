package io.herald.multijvm.limits;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.Volume;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Many channels with many unfinished messages, on a node with a small heap. */
@HeraldOnly("keeps every deferred message and every message in flight in memory")
@Tag("long")
@Timeout(900)
class ChannelMemoryTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int CHANNELS = Volume.of(10, 30);
  private static final int MESSAGES = 80_000;
  private static final int REQUESTS = 14; // more than a million messages
  private static final String BODY = "x\n".repeat(MESSAGES);

  @Test
  void deferredMessagesUseNoHeapAndBlockNothing() throws Exception {
    Path data = WorkDirectory.create();
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(data)
            .withMaxHeapMebibytes(384)
            .withHerald("--max-heartbeat-interval", "10m");
    try {
      try (BrokerProcess node = BrokerProcess.start(options)) {
        expectOrdinaryMessage(node, REQUESTS);
        node.kill9();
      }
      try (BrokerProcess node = BrokerProcess.start(options)) {
        expectOrdinaryMessage(node, 0);
      }
    } finally {
      WorkDirectory.delete(data);
    }
  }

  private static void expectOrdinaryMessage(BrokerProcess node, int requests) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    List<NsqConnection> consumers = new ArrayList<>();
    try {
      for (int n = 0; n < CHANNELS; n++) {
        NsqConnection consumer = NsqConnection.open(node.tcp()).readTimeout(LIMIT);
        consumers.add(consumer);
        consumer.identify("{\"heartbeat_interval\":600000}"); // it is silent during the publishes
        consumer.sub("t", "c" + n);
        consumer.rdy(10);
      }
      for (int n = 0; n < requests; n++) {
        assertThat(http.post("/mpub?topic=t&defer=3600000", BODY).status()).isEqualTo(200);
      }
      String ordinary = "after " + requests;
      assertThat(http.post("/pub?topic=t", ordinary).status()).isEqualTo(200);
      for (NsqConnection consumer : consumers) {
        ReceivedMessage message;
        do {
          message = consumer.delivery(); // the crash may bring back the previous one
          assertThat(message.text()).startsWith("after ");
          consumer.fin(message.id());
        } while (!message.text().equals(ordinary));
      }
      Await.until(
          "all are deferred",
          LIMIT,
          () -> http.channelStats("t", "c0").path("deferred_count").asInt(),
          count -> count == REQUESTS * MESSAGES);
      assertThat(node.logged("OutOfMemoryError")).isEmpty();
    } finally {
      for (NsqConnection consumer : consumers) {
        consumer.close();
      }
    }
  }
}
