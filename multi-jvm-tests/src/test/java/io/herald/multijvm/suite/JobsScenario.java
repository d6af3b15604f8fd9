package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** Tests a channel's job policy, reminders, schedules and filtered replays together. */
abstract class JobsScenario extends ClientScenario {
  private static final String DECLARATION =
      """
      {"channels": {"c": {"retry-delay": "1h", "msg-timeout": "2h", "max-msg-timeout": "2h",
                          "max-in-flight": 1, "rate-limit": "6000/m"},
                    "other": {}},
       "schedules": {"leap": {"cron": "0 0 29 2 *", "zone": "Europe/Berlin", "body": "leap day"}}}
      """;

  @Test
  void jobsAreReplacedCanceledScheduledRetriedAndReplayed() throws Exception {
    succeed("/topic/apply", "", DECLARATION);
    try (NsqConnection client = broker.connect()) {
      long now = System.currentTimeMillis();
      client.pub(topic + " key=moved at=" + Instant.ofEpochMilli(now), "replaced");
      client.pub(topic + " key=dropped at=" + now, "canceled");
      succeed("/message/cancel", "&key=dropped", "");
      client.pub(topic + " key=moved replace=true at=" + now, "reminder");
      client.sub(topic, "c");
      client.rdy(10);
      ReceivedMessage reminder = client.delivery();
      assertThat(reminder.text()).isEqualTo("reminder");

      succeed("/topic/schedule/run", "&name=leap", "");
      assertThat(awaitChannel("c", "/depth", 1).path("in_flight_count").asInt()).isOne();
      client.fin(reminder.id());
      ReceivedMessage occurrence = client.delivery();
      assertThat(occurrence.text()).isEqualTo("leap day");
      client.req(occurrence.id(), Duration.ZERO);
      awaitState(occurrence, "deferred");

      succeed("/channel/replay", "&channel=c&from=beginning&contains=reminder", "");
      ReceivedMessage copy = client.delivery();
      assertThat(copy.text()).isEqualTo("reminder");
      assertThat(trace(copy).at("/channels/1/state").asText()).isEqualTo("other_channel");
      awaitState(reminder, "finished");
    }
  }

  private void succeed(String path, String options, String body) throws Exception {
    var response = broker.http().post(path + "?topic=" + topic + options, body);
    assertThat(response.status()).as(response.text()).isEqualTo(200);
  }

  private JsonNode trace(ReceivedMessage message) throws Exception {
    return broker.http().get("/message/trace?topic=" + topic + "&id=" + message.id()).json();
  }

  private void awaitState(ReceivedMessage message, String state) throws Exception {
    Await.until(state, () -> trace(message).at("/channels/0/state").asText(), state::equals);
  }
}
