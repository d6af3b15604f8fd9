package io.herald.broker.connection;

import static io.herald.broker.connection.SessionFixture.pub;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.TopicOpened;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.request.Cancellation;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.command.ClientCommand.Publish.Kind;
import io.herald.protocol.command.ClientCommand.Publish.Unfinished;
import io.herald.protocol.name.TopicName;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Large publishes on one connection while other clients need the memory. */
@Timeout(120)
class PublishReservationTest {
  private static final int LONG = 100_000;
  private static final int MANY_TURNS = 500;

  private static ActorTestKit kit;

  private final SessionFixture client = new SessionFixture(kit, Optional.empty()).open("orders");

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  private void passTurns() {
    passTurns(MANY_TURNS);
  }

  private void passTurns(int turns) {
    for (int turn = 0; turn < turns; turn++) {
      client.session.tick();
    }
  }

  /** Makes another client wait for memory. */
  private HeapBudget.Reservation othersWait() {
    long others = client.memory.recount(0, client.memory.bytesMax() / 2);
    assertThat(others).isPositive();
    return client.memory.publishes().enter(client.memory.bytesMax(), () -> {});
  }

  private static String longPub(String topic) {
    return pub(topic, "x".repeat(LONG));
  }

  @Test
  void aPublishThatWaitsTooLongIsRejectedOnce() {
    long others = client.memory.recount(0, client.memory.bytesMax());
    client.send(pub("orders", "1"));
    client.send(longPub("orders").substring(0, LONG / 2));
    assertThat(client.session.wantsInput()).isFalse();
    passTurns();
    assertThat(client.session.needsTick()).isFalse();
    client.store(client.append());
    assertThat(client.frames())
        .hasSize(2)
        .startsWith("OK")
        .last()
        .asString()
        .startsWith("E_PUB_FAILED");
    assertThat(client.memory.bytes()).isEqualTo(others);
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 3 * LONG})
  void aSenderThatStallsLosesItsMemoryWithinTwoSeconds(int sentBytes) {
    client.send(pub("orders", "x".repeat(4 * LONG)).substring(0, sentBytes));
    HeapBudget.Reservation other =
        client.memory.publishes().enter(client.memory.bytesMax(), () -> {});
    assertThat(other.isAdmitted()).isFalse();
    passTurns(21);
    assertThat(client.frames()).singleElement().asString().contains("too slowly");
    assertThat(other.isAdmitted()).isTrue();
  }

  @Test
  void moreMessagesThanTheHeapCanReadBackAreRejected() {
    int count = Math.toIntExact(ClientMemory.PUBLISH_MESSAGES_MAX + 1);
    Unfinished publish =
        new Unfinished("MPUB", Kind.MPUB, new TopicName("orders"), false, LONG, count);
    assertThatThrownBy(() -> new PublishReservation(client.memory).expect(publish, false))
        .hasMessageContaining("messages in one publish");
    assertThat(client.memory.bytes()).isZero();
  }

  @Test
  void timeSpentQueuedDoesNotCountAgainstASender() {
    HeapBudget.Reservation first =
        client.memory.publishes().enter(client.memory.bytesMax(), () -> {});
    String publish = pub("orders", "x".repeat(4 * LONG));
    client.send("NOP\n", publish.substring(0, 20));
    HeapBudget.Reservation last =
        client.memory.publishes().enter(client.memory.bytesMax(), () -> {});
    passTurns(200);
    first.close();
    for (int at = 20; at < publish.length(); at += 7000) {
      passTurns(1);
      assertThat(last.isAdmitted()).isFalse();
      client.send(publish.substring(at, Math.min(publish.length(), at + 7000)));
    }
    client.store(client.append());
    assertThat(client.frames()).containsExactly("OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"half-close", "error", "drain", "disconnect", "upgrade"})
  void aClientThatReadsNoRepliesKeepsNoReservation(String event) {
    String publish = SessionFixture.mpub("orders", "x".repeat(LONG), "y");
    client.send(publish.substring(0, LONG));
    assertThat(client.memory.bytes()).isPositive();
    switch (event) {
      case "half-close" -> client.session.inputEnded();
      case "error" -> client.send(publish.substring(LONG, publish.length() - 5), "\0\0\0\0");
      case "drain" -> client.session.received(ConnectionMessage.Drain.INSTANCE);
      case "disconnect" -> client.session.received(ConnectionMessage.Disconnect.INSTANCE);
      default ->
          client.send(
              publish.substring(LONG),
              SessionFixture.withBody(
                  "IDENTIFY", "{\"feature_negotiation\":true,\"snappy\":true}"));
    }
    assertThat(client.memory.bytes()).isZero();
    assertThat(client.session.unreservedBytes()).isLessThan(1000);
  }

  @Test
  void aSlowTopicDoesNotMakeACompletePublishCountAsSlow() {
    client.send(longPub("new").substring(0, LONG / 2));
    client.send(longPub("new").substring(LONG / 2));
    HeapBudget.Reservation other = othersWait();
    assertThat(other.isAdmitted()).isFalse();
    passTurns();
    client.open("new", client.partition.ref());
    client.session.received(new TopicOpened(new TopicName("new")));
    Append append = client.append();
    client.store(append);
    assertThat(client.frames()).containsExactly("OK");
  }

  @Test
  void aPublishThatWaitsForMemoryIsDiscardedAfterTheEarlierReplies() {
    long others = client.memory.recount(0, client.memory.bytesMax());
    client.send(pub("orders", "1"), longPub("orders").substring(0, LONG / 2));
    assertThat(client.session.isPublishDelayed()).isTrue();
    client.session.discardUnsent();
    assertThat(client.memory.hasWaiters()).isFalse();
    client.store(client.append());
    assertThat(client.frames())
        .containsExactly("OK", "E_PUB_FAILED PUB failed: " + Cancellation.error().getMessage());
    assertThat(client.session.isClosing()).isTrue();
    assertThat(client.memory.bytes()).isEqualTo(others);
  }
}
