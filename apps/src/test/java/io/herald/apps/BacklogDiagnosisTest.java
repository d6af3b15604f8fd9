package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real node reports what the diagnosis needs. The test mostly waits for backlogs to age. */
@Tag("long")
class BacklogDiagnosisTest {
  /** Each topic is named after the cause that its channel should get. */
  private static final Map<String, String> CAUSES =
      Map.of(
          "not_ready",
          "not_ready",
          "in_flight_limit",
          "in_flight_limit",
          "rate_limit",
          "rate_limit");

  private final List<NsqConnection> consumers = new ArrayList<>();

  @Test
  void theApiAndTheCommandsNameStalledChannels(@TempDir Path directory) throws Exception {
    NodeUnderTest node = new NodeUnderTest(directory, "--console-address=", "--msg-timeout=10m");
    try {
      stall(node);
      Await.until(
          "all have a diagnosis", Duration.ofMinutes(2), () -> causes(node), CAUSES::equals);

      assertThat(node.herald("status", "--interval=0s").replaceAll("\\s+", " "))
          .contains("not_ready/c has 3 messages waiting, because its consumers are not ready")
          .contains("in_flight_limit/c has 2 messages waiting and 1 in flight")
          .doesNotContain("deferred/c");
      assertThat(node.herald("channel", "describe", "not_ready/c")).contains("(RDY 0)");
      assertThat(node.get("/diagnosis?topic=deferred").toString())
          .isEqualTo("{\"diagnoses\":[],\"complete\":true}");
      node.get(404, "/diagnosis?topic=deferred&channel=misspelled");
    } finally {
      for (NsqConnection consumer : consumers) {
        consumer.close();
      }
      node.stop();
    }
  }

  private void stall(NodeUnderTest node) throws Exception {
    consumers.add(node.consumer("not_ready", "c", 0));
    consumers.add(node.consumer("in_flight_limit", "c", 1));
    consumers.add(node.consumer("rate_limit", "c", 10));
    consumers.add(node.consumer("deferred", "c", 0));
    node.post("/channel/config?topic=rate_limit&channel=c&rate-limit-bytes=1");
    for (int n = 0; n < 3; n++) {
      node.publish("deferred&defer=3000000", "later");
      for (String topic : CAUSES.keySet()) {
        node.publish(topic, "x".repeat(1000));
      }
    }
  }

  private Map<String, String> causes(NodeUnderTest node) throws Exception {
    for (NsqConnection consumer : consumers) {
      consumer.nop(); // instead of answering heartbeats
    }
    Map<String, String> causes = new TreeMap<>();
    for (JsonNode each : node.get("/diagnosis").path("diagnoses")) {
      causes.put(each.path("topic").asText(), each.path("cause").asText());
    }
    return causes;
  }
}
