package io.herald.broker.connection;

import static io.herald.broker.connection.SessionFixture.TIMEOUT;
import static io.herald.broker.connection.SessionFixture.pub;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.AppendReply.Appended;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.request.Settlement;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Commands waiting for partitions and channels are charged to the shared client memory. */
@Timeout(120)
class BacklogMemoryTest {
  private static final int COMMANDS = 500;

  private static ActorTestKit kit;

  private final SessionFixture client = new SessionFixture(kit, Optional.empty()).open("orders");
  private final TestProbe<ChannelProtocol.Command> channel = kit.createTestProbe();

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  private void othersUse(long bytes) {
    client.memory.of(new TopicName("orders")).budget().add(bytes);
  }

  private long backlogBytes() {
    return client.session.heapBytes() - client.session.unreservedBytes();
  }

  private void subscribe() {
    client.send("SUB orders ch\n");
    client.session.received(new Subscribed(0, channel.ref(), 0));
  }

  /**
   * Acts as the channel for one settlement and returns its number of FIN, REQ and TOUCH commands.
   */
  private int executeSettlement() {
    Settlement next =
        channel.expectMessageClass(ChannelProtocol.Settle.class, TIMEOUT).settlement();
    int commands = 0;
    for (int n = 0; n < next.size(); n++) {
      if (next.kind(n) == Settlement.READY_ANSWERED) {
        client.session.received(new ReadySet(0, 0, false));
      } else if (next.kind(n) != Settlement.READY) {
        commands++;
      }
    }
    return commands;
  }

  @Test
  void smallAppendsAreChargedForTheirOverhead() {
    client.send(pub("orders once=a", "x").repeat(3000));
    assertThat(client.session.wantsInput()).isFalse();
  }

  @Test
  void whileMemoryIsLowAppendsWaitForEarlierOnes() {
    othersUse(client.memory.bytesMax());
    client.send(pub("orders once=a", "x").repeat(COMMANDS));
    for (int n = 0; n < COMMANDS; n++) {
      assertThat(backlogBytes()).isBetween(1L, (long) ClientMemory.SMALL_BYTES);
      client.store(client.append());
    }
    assertThat(client.frames()).isEqualTo(Collections.nCopies(COMMANDS, "OK"));
    assertThat(client.session.wantsInput()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"FIN ID", "TOUCH ID", "REQ ID 0 reason=because"})
  void whileMemoryIsLowSettlementsWaitForEarlierOnes(String command) {
    subscribe();
    othersUse(client.memory.bytesMax());
    client.send((command.replace("ID", "0000000000000001") + "\n").repeat(COMMANDS));
    assertThat(client.session.wantsInput()).isFalse();
    int executed = 0;
    while (executed < COMMANDS) {
      assertThat(backlogBytes()).isLessThan(ClientMemory.SMALL_BYTES);
      executed += executeSettlement();
    }
    assertThat(client.session.wantsInput()).isTrue();
  }

  @Test
  void aConsumerThatBecomesIdleIsNoLongerCharged() {
    subscribe();
    client.send("FIN 0000000000000001\n".repeat(COMMANDS));
    assertThat(backlogBytes()).isGreaterThan(ClientMemory.SMALL_BYTES);
    assertThat(client.session.needsTick()).isTrue();
    client.session.tick();
    while (backlogBytes() > 0) {
      var unused = executeSettlement();
    }
    assertThat(client.session.needsTick()).isFalse();
  }

  @Test
  void appendsStayChargedAfterTheirConnectionHasEnded() {
    client.send(pub("orders once=a", "x").repeat(COMMANDS));
    client.session.ended();
    assertThat(client.session.hasBacklog()).isTrue();
    int answered = 1;
    while (client.session.awaitsMoreAfter(new Appended(client.append().token(), 0, false))) {
      answered++;
    }
    assertThat(answered).isGreaterThan(COMMANDS - 10);
  }

  @Test
  void settlementsStayChargedAfterTheirConnectionHasEnded() {
    subscribe();
    client.send("FIN 0000000000000001\n".repeat(COMMANDS));
    client.session.ended();
    assertThat(client.session.hasBacklog()).isTrue();
    assertThat(client.session.awaitsMoreAfter(new ReadySet(0, 0, false))).isFalse();
  }

  @Test
  void aSubscriptionIsAwaitedAfterItsConnectionHasEnded() {
    client.send("SUB orders ch\n");
    client.session.ended();
    assertThat(client.session.hasBacklog()).isTrue();
    assertThat(client.session.awaitsMoreAfter(new Subscribed(0, channel.ref(), 0))).isFalse();
  }

  @Test
  void aLargePublishInOneChunkIsRejectedWhileMemoryIsOverBudget() {
    othersUse(2 * client.memory.bytesMax());
    client.send(
        SessionFixture.mpub("orders", Collections.nCopies(2000, "x").toArray(String[]::new)));
    assertThat(client.frames()).singleElement().asString().contains("low on memory");
  }

  @ParameterizedTest
  @ValueSource(strings = {"MPUB_EXT", "MPUB_TRACE"})
  void messagesWithHeadersReserveMemoryForThem(String command) {
    byte[] sizes = ByteBuffer.allocate(8).putInt(4000).putInt(100).array();
    client.send(command + " orders\n" + new String(sizes, StandardCharsets.ISO_8859_1));
    assertThat(client.memory.bytes()).isGreaterThan(100 * 400L);
  }
}
