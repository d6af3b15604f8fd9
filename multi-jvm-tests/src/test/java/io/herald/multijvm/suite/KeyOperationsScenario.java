package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.util.List;
import org.junit.jupiter.api.Test;

/** An operator finds the blocked keys of an ordered channel, and retries or skips them. */
abstract class KeyOperationsScenario extends ClientScenario {
  private String at(String path) {
    return path + "?topic=" + topic + "&channel=c";
  }

  private JsonNode awaitKeys(int blocked, int waiting) throws Exception {
    return Await.until(
        blocked + " keys are blocked, and " + waiting + " messages wait",
        () -> broker.http().get(at("/channel/keys")).json(),
        keys ->
            keys.path("blocked_keys").asInt(-1) == blocked
                && keys.path("waiting_for_key").asInt() == waiting);
  }

  private static ReceivedMessage fail(NsqConnection consumer) throws Exception {
    ReceivedMessage message = consumer.delivery();
    consumer.send("REQ " + message.id() + " 0 dead=no+such+card\n");
    return message;
  }

  @Test
  void blockedKeysAreListedRetriedAndSkipped() throws Exception {
    HttpProbe http = broker.http();
    http.change("/topic/create?partition_num=2&topic=" + topic);
    http.change(at("/channel/create"));
    http.change(at("/channel/config") + "&order-by=key&order-on-failure=block");
    for (String body : List.of("ann 1", "ann 2", "ann 3", "bob 1", "bob 2")) {
      http.post("/pub?topic=" + topic + "&key=" + body.substring(0, 3), body);
    }
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(10);
      fail(consumer);
      fail(consumer);
      JsonNode keys = awaitKeys(2, 3).path("keys");
      assertThat(keys.findValuesAsText("key")).containsExactly("ann", "bob");
      assertThat(keys.findValuesAsText("waiting")).containsExactly("2", "1");
      assertThat(keys.findValuesAsText("state")).containsOnly("blocked");
      assertThat(keys.findValuesAsText("reason")).containsOnly("no such card");

      String ann = at("/channel/unblock") + "&id=" + keys.at("/0/id").asText();
      assertThat(http.post(ann + "&action=skip").json().path("unblocked").asInt()).isEqualTo(1);
      assertThat(consumer.delivery().text()).isEqualTo("ann 2");
      assertThat(http.get(at("/channel/peek") + "&state=dead").json().findValuesAsText("body"))
          .containsExactly("ann 1");
      assertThat(http.post(ann + "&action=retry").json().path("code").asText())
          .isEqualTo("MESSAGE_NOT_BLOCKED");

      JsonNode all = http.post(at("/channel/unblock") + "&action=retry").json();
      assertThat(all.path("unblocked").asInt()).isEqualTo(1);
      assertThat(consumer.delivery().text()).isEqualTo("bob 1");
      assertThat(awaitKeys(0, 2).findValuesAsText("state")).containsOnly("in_flight");
    }
  }
}
