package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.herald.testkit.Await;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

@Isolated("changes what belongs to the whole JVM")
class WarmUpTest {
  @TempDir private Path data;

  @BeforeAll
  static void warmUp() {
    System.setProperty(WarmUp.ENABLED_PROPERTY, "true");
  }

  @AfterAll
  static void asOtherTests() {
    System.setProperty(WarmUp.ENABLED_PROPERTY, "false");
  }

  @Test
  void theWarmUpLeavesNoTrace() throws Exception {
    Logger log = (Logger) LoggerFactory.getLogger(WarmUp.class);
    log.setLevel(Level.DEBUG);
    try (SeenLog seen = new SeenLog()) {
      NodeUnderTest node = new NodeUnderTest(data);
      Await.until(
          "it is over",
          seen::lines,
          lines -> lines.stream().anyMatch(line -> line.contains("the warm-up")));
      assertThat(seen.lines()).contains("DEBUG: the warm-up is complete");
      assertThat(node.get("/stats?format=json").path("topics")).isEmpty();
      assertThat(node.get("/audit").toString()).doesNotContain("warm-up-topic");
      node.stop();
    } finally {
      log.setLevel(null);
    }
  }

  @Test
  void anImmediateStopEndsTheWarmUpFirst() throws Exception {
    try (SeenLog seen = new SeenLog()) {
      new NodeUnderTest(data).stop();
      assertThat(seen.lines()).noneMatch(line -> line.startsWith("ERROR"));
    }
  }
}
