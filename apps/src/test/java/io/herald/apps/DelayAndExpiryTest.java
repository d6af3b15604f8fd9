package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Cancels deferred messages and lets old ones expire, with a complete node. */
@Tag("long")
class DelayAndExpiryTest {
  @TempDir private Path directory;
  private NodeUnderTest node;

  @BeforeEach
  void start() throws Exception {
    node = new NodeUnderTest(directory);
    node.post("/topic/create?topic=t");
    node.post("/channel/create?topic=t&channel=c");
  }

  @AfterEach
  void stop() throws Exception {
    node.stop();
  }

  private List<String> peek(String state) throws Exception {
    List<String> ids = new ArrayList<>();
    JsonNode peeked = node.get("/channel/peek?topic=t&channel=c&limit=1000&state=" + state);
    peeked.path("messages").forEach(each -> ids.add(each.path("id").asText()));
    return ids;
  }

  private List<String> all() throws Exception {
    List<String> ids = new ArrayList<>(peek("ready"));
    ids.addAll(peek("deferred"));
    Collections.sort(ids);
    return ids;
  }

  private String rejection(String id) throws Exception {
    return node.post(404, "/channel/cancel?topic=t&channel=c&id=" + id).path("message").asText();
  }

  private void publishLater(int from, int to, Duration delay) throws Exception {
    try (NsqConnection publisher = node.connection()) {
      for (int n = from; n < to; n++) {
        publisher.dpub("t", delay, ("later " + n).getBytes(UTF_8));
      }
    }
  }

  @Test
  void deferredMessagesAreCanceledWhetherReadOrNot() throws Exception {
    node.post("/channel/create?topic=t&channel=other");
    Duration delay = Await.shortTimeout().multipliedBy(15); // long enough to outlast a restart
    publishLater(0, 3, delay);
    node.publish("t", "now"); // no consumer is ready for it, so the channel reads no further
    publishLater(3, 6, delay);
    Await.until("all messages are stored", () -> all().size(), count -> count == 7);
    List<String> later = all();
    String now = later.remove(3);
    assertThat(peek("deferred")).contains(later.get(0), later.get(3));
    assertThat(peek("ready")).containsExactly(now);
    String ids = String.join("&id=", later.get(0), now, later.get(3));
    JsonNode cancelled = node.post("/channel/cancel?topic=t&channel=c&id=" + ids);
    assertThat(cancelled.path("done").asInt()).isEqualTo(2);
    assertThat(cancelled.path("not_deferred")).extracting(JsonNode::asText).containsExactly(now);
    node.restart();
    List<String> got = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      consumer.fin(next(consumer).id());
      Await.until("all messages are read", () -> peek("deferred").size(), count -> count == 4);
      assertThat(node.herald("message", "cancel", "t", "c", later.get(1)))
          .contains("canceled message " + later.get(1) + " in t/c");
      assertThat(rejection(later.get(0)))
          .isEqualTo("message " + later.get(0) + " is canceled in channel c");
      for (int n = 0; n < 3; n++) {
        ReceivedMessage delivery = next(consumer);
        got.add(delivery.text());
        assertThat(rejection(delivery.id())).contains("is in_flight in channel c");
        consumer.req(delivery.id(), Duration.ofMinutes(10));
      }
      assertThat(got).containsExactly("later 2", "later 4", "later 5");
      Await.until(
          "three messages are deferred", () -> peek("deferred").size(), count -> count == 3);
      node.post("/channel/cancel?topic=t&channel=c&id=" + later.get(4)); // by REQ
      assertThat(peek("deferred")).hasSize(2);
    }
    assertThat(rejection("0000000000000001")).startsWith("no message 000");
    assertThat(rejection("0007000000000001")).startsWith("no message 000");
    assertThat(node.counts("t", "c").path("finished").asLong()).isEqualTo(5);
    try (NsqConnection other = node.consumer("t", "other", 10)) {
      for (int n = 0; n < 7; n++) {
        other.fin(next(other).id()); // cancelled in one channel only
      }
    }
  }

  @Test
  void oldMessagesExpireWithAndWithoutConsumersAndTheRestAreDelivered() throws Exception {
    node.publish("t", "old");
    node.publish("t", "held");
    ReceivedMessage held;
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      consumer.fin(next(consumer).id());
      held = next(consumer);
      assertThat(held.text()).isEqualTo("held");
    }
    for (int n = 0; n < 5; n++) {
      node.publish("t", "unread " + n);
    }
    Duration ttl = Await.shortTimeout().multipliedBy(2);
    publishLater(0, 1, ttl.multipliedBy(3));
    node.post("/topic/config?topic=t&confirm=true&ttl=" + ttl.toMillis() + "ms");
    Await.until(
        "six messages have expired",
        () -> node.counts("t", "c").path("expired").asLong(),
        count -> count == 6);
    JsonNode trace = node.get("/message/trace?topic=t&id=" + held.id()).path("channels").get(0);
    assertThat(trace.path("state").asText()).isEqualTo("expired");
    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      node.publish("t", "fresh");
      assertThat(next(consumer).text()).isEqualTo("fresh");
      ReceivedMessage later = next(consumer); // older than the ttl, but not since it has been due
      assertThat(later.text()).isEqualTo("later 0");
      consumer.fin(later.id());
    }
    Await.until(
        "seven messages have expired",
        () -> node.counts("t", "c").path("expired").asLong(),
        count -> count == 7); // it was not finished
    node.restart();
    JsonNode counts = node.counts("t", "c");
    assertThat(counts.path("expired").asLong()).isEqualTo(7);
    assertThat(counts.path("finished").asLong()).isEqualTo(2);
    assertThat(node.herald("verify", "t")).contains("EXPIRED", "no differences");
  }
}
