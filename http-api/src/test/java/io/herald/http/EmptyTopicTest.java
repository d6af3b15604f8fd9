package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class EmptyTopicTest {
  @Test
  void emptyingHasNoPreview() {
    try (TestNode node = TestNode.start()) {
      HttpProbe http = node.probe();
      http.post("/topic/create?topic=t", "");
      assertThat(http.post("/topic/empty?topic=t&dry_run=false", "").code()).isEqualTo(200);
      assertThat(http.post("/topic/empty?topic=t&dry_run=true", "").code()).isEqualTo(400);
      assertThat(http.post("/topic/empty?topic=t", "").code()).isEqualTo(200);
      assertThat(http.post("/topic/empty?topic=t&channels=true", "").code()).isEqualTo(200);
    }
  }
}
