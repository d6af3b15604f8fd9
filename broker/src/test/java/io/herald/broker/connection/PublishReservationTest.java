package io.herald.broker.connection;

import static io.herald.broker.connection.SessionByHand.pub;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import io.herald.broker.connection.ConnectionMessage.TopicOpened;
import io.herald.broker.partition.TopicPartition.Append;
import io.herald.config.HeapBudget;
import io.herald.protocol.name.TopicName;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Long publishes on one connection while other clients need the memory. */
@Timeout(120)
class PublishReservationTest {
  private static final int LONG = 100_000;
  private static final int MANY_TURNS = 500;

  private static ActorTestKit kit;

  private final SessionByHand client = new SessionByHand(kit, Optional.empty()).open("orders");

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  private void passTurns() {
    for (int turn = 0; turn < MANY_TURNS; turn++) {
      client.session.turn();
    }
  }

  /** Another client waits for memory from now on. */
  private HeapBudget.Place othersWait() {
    long others = client.memory.recount(0, client.memory.bytesMax() / 2);
    assertThat(others).isPositive();
    return client.memory.publishes().enter(client.memory.bytesMax(), () -> {});
  }

  private static String longPub(String topic) {
    return pub(topic, "x".repeat(LONG));
  }

  @Test
  void aPublishThatWaitsForTooLongIsRefusedOnce() {
    long others = client.memory.recount(0, client.memory.bytesMax());
    client.send(pub("orders", "1"));
    client.send(longPub("orders").substring(0, LONG / 2));
    assertThat(client.session.wantsInput()).isFalse();
    passTurns();
    assertThat(client.session.needsTurn()).isFalse();
    client.store(client.append());
    assertThat(client.frames())
        .hasSize(2)
        .startsWith("OK")
        .last()
        .asString()
        .startsWith("E_PUB_FAILED");
    assertThat(client.memory.bytes()).isEqualTo(others);
  }

  @Test
  void aPublishThatHasArrivedIsNotTooSlowBecauseItsTopicIs() {
    client.send(longPub("new").substring(0, LONG / 2));
    client.send(longPub("new").substring(LONG / 2));
    HeapBudget.Place other = othersWait();
    assertThat(other.isAdmitted()).isFalse();
    passTurns();
    client.open("new", client.partition.ref());
    client.session.received(new TopicOpened(new TopicName("new")));
    Append append = client.append();
    client.store(append);
    assertThat(client.frames()).containsExactly("OK");
  }
}
