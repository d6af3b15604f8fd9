package io.herald.tools;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.util.List;
import org.junit.jupiter.api.Test;

class StatCommandTest {
  @Test
  void messagesBehindBlockedKeysCountAsDepthAndNotAsEgress() {
    JsonNode before = JsonNodeFactory.instance.objectNode().put("depth", 50);
    JsonNode now = JsonNodeFactory.instance.objectNode().put("depth", 2).put("blocked_depth", 48);
    assertThat(StatCommand.line(List.of(before), List.of(now), 1)).matches(" +0 +0 \\| +50 .*");
  }
}
