package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Messages that fail too often or expire. */
abstract class DeadLetterScenario extends ClientScenario {
  @BeforeEach
  void createChannel() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?topic=" + topic + "&channel=c");
  }

  private NsqConnection consumer(String name) throws Exception {
    NsqConnection consumer = broker.connect();
    consumer.sub(name, "c");
    consumer.rdy(1);
    return consumer;
  }

  private void awaitCount(String field, int count) throws Exception {
    Await.until(
        field + " = " + count,
        () ->
            broker
                .http()
                .get("/verify?topic=" + topic)
                .json()
                .at("/topics/0/partitions/0/channels/0"),
        channel -> channel.path(field).asInt() == count);
  }

  @Test
  void aMessageIsDeadLetteredAfterItsLastAttempt() throws Exception {
    String dead = broker.topic();
    String settings = "&channel=c&max-attempts=2&dead-letter-topic=" + dead;
    broker.http().change("/channel/config?topic=" + topic + settings);
    try (NsqConnection consumer = consumer(topic);
        NsqConnection deadLetters = consumer(dead)) {
      consumer.pub(topic, "poison");
      for (int attempt = 1; attempt <= 2; attempt++) {
        ReceivedMessage poison = consumer.delivery();
        assertThat(poison.attempt()).isEqualTo(attempt);
        consumer.req(poison.id(), Duration.ZERO);
      }
      assertThat(deadLetters.delivery().text()).contains(topic);
      consumer.pub(topic, "fine");
      assertThat(consumer.delivery().text()).isEqualTo("fine");
      awaitCount("dead_lettered", 1);
    }
  }

  @Test
  void aMessageThatIsOlderThanTheTtlExpires() throws Exception {
    broker.http().change("/topic/config?topic=" + topic + "&ttl=1s");
    assertThat(broker.http().post("/pub?topic=" + topic, "old").status()).isEqualTo(200);
    awaitCount("expired", 1);
  }
}
