package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.FormatInUse;
import io.herald.common.format.DataFormat;
import org.junit.jupiter.api.Test;

class EmptyTopicTest {
  /** A node of the earlier release can only empty the channels too. */
  @Test
  void duringAnUpgradeATopicIsEmptiedOnlyIfItsChannelsAreAskedFor() {
    try (TestNode node = TestNode.start()) {
      HttpProbe http = node.probe();
      http.post("/topic/create?topic=t", "");
      assertThat(http.post("/topic/empty?topic=t&dry_run=false", "").code()).isEqualTo(200);
      assertThat(http.post("/topic/empty?topic=t&dry_run=true", "").code()).isEqualTo(400);

      FormatInUse.of(node.system).turnOn(DataFormat.V5);
      assertThat(http.post("/topic/empty?topic=t", "").code()).isEqualTo(503);
      assertThat(http.post("/topic/empty?topic=t&channels=true", "").code()).isEqualTo(200);
    }
  }
}
