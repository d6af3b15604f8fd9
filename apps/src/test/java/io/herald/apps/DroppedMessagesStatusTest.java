package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DroppedMessagesStatusTest {
  @Test
  void statusWarnsOfMessagesThatAFullTopicHasDropped(@TempDir Path directory) throws Exception {
    NodeUnderTest node = new NodeUnderTest(directory);
    try {
      node.post("/topic/create?topic=t");
      node.post("/channel/create?topic=t&channel=c");
      node.post("/topic/config?topic=t&limit-bytes=1MiB&when-full=drop-oldest");
      assertThat(node.herald("status", "--interval=0s")).doesNotContain("has lost");
      Await.until(
          "messages are dropped",
          () -> {
            node.publish("t", "x".repeat(300_000));
            return node.counts("t", "c").path("dropped").asLong();
          },
          dropped -> dropped > 0);
      assertThat(node.herald("status", "--interval=0s")).contains("Channel t/c has lost");
    } finally {
      node.stop();
    }
  }
}
