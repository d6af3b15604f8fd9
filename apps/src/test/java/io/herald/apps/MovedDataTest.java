package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The data directory of a running node is moved or deleted. Its open files remain writable, but the
 * messages could never be recovered.
 */
@Tag("long")
class MovedDataTest {
  @TempDir Path directory;

  @Test
  void nothingIsAcknowledgedUntilTheDataDirectoryIsBack() throws Exception {
    Path data = directory.resolve("data");
    NodeUnderTest node = new NodeUnderTest(data);
    node.publish("orders", "one");
    Path elsewhere = directory.resolve("elsewhere");
    Files.move(data, elsewhere);
    JsonNode ready = Await.until("the node notices", () -> rejection(node), found -> found != null);
    assertThat(ready.path("problems").path("store").asText())
        .contains(data.toString(), "has been deleted, moved, replaced or unmounted");
    assertThat(node.publish(503, "orders", "lost").path("message").asText()).contains("moved");
    assertThat(node.publish(503, "new", "lost").path("message").asText()).contains("moved");
    assertThat(node.get(503, "/ready").path("problems").has("store")).isTrue();
    assertThat(data).doesNotExist();

    Files.move(elsewhere, data);
    Await.until("the node is ready", () -> rejection(node) == null);
    node.publish("orders", "two");
    node.restart();
    try (NsqConnection consumer = node.consumer("orders", "c", 2)) {
      assertThat(NodeUnderTest.next(consumer).text()).isEqualTo("one");
      assertThat(NodeUnderTest.next(consumer).text()).isEqualTo("two");
    }
    node.stop();
  }

  private static JsonNode rejection(NodeUnderTest node) {
    try {
      return node.get(503, "/ready?access=w");
    } catch (AssertionError ready) {
      return null;
    } catch (Exception failure) {
      throw new AssertionError(failure);
    }
  }
}
