package io.herald.broker.connection;

import static io.herald.broker.connection.SessionFixture.TIMEOUT;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.javadsl.Adapter;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ChannelProtocol.Settle;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.ConnectionMessage.Drain;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.Settlement;
import io.herald.broker.wire.FrameSlice;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** One connection that consumes from several partitions. The test acts as their channels. */
@Timeout(120)
class SubscriptionTest {
  private static final int BIG = 200_000; // more than half of UNWRITTEN_BYTES_MAX

  private static ActorTestKit kit;
  private final List<TestProbe<ChannelProtocol.Command>> channels = new ArrayList<>();
  private SessionFixture client;

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  @BeforeEach
  void connect() {
    client = new SessionFixture(kit, Optional.empty());
  }

  private void subscribe(int partitions) {
    client.send("SUB orders ch\n");
    client.topics.expectMessageClass(TopicsProtocol.Subscribe.class, TIMEOUT);
    for (int partition = 0; partition < partitions; partition++) {
      channels.add(kit.createTestProbe());
      client.session.received(new Subscribed(partition, channels.get(partition).ref(), 0));
    }
    assertThat(client.frames()).containsExactly("OK");
  }

  /** The next commands sent to a partition's channel, as {@code kind:offset:argument}. */
  private List<String> told(int partition) {
    return commands(settle(partition));
  }

  private Settle settle(int partition) {
    return channels.get(partition).expectMessageClass(Settle.class, TIMEOUT);
  }

  private static List<String> commands(Settle settle) {
    List<String> commands = new ArrayList<>();
    Settlement said = settle.settlement();
    for (int n = 0; n < said.size(); n++) {
      String kind = List.of("FIN", "REQ", "TOUCH", "RDY", "RDY?", "BUSY").get(said.kind(n));
      commands.add(kind + ":" + said.offset(n) + ":" + said.argument(n));
    }
    return commands;
  }

  private static String id(int partition, long offset) {
    return MessageId.toString(MessageId.of(partition, offset));
  }

  private void deliver(int partition, long offset, int bodyBytes) {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + bodyBytes];
    MessageFrame.layOut(frame, 0, new byte[bodyBytes], 0, bodyBytes);
    MessageFrame.stamp(frame, 0, MessageId.of(partition, offset), 1);
    client.session.received(
        new Deliver(partition, List.of(new FrameSlice(frame, 0, frame.length, 1))));
  }

  /** Writes the whole queue to the socket and notifies the session. */
  private int writeAll() {
    int count = client.frames().size();
    client.session.written();
    return count;
  }

  @Test
  void aConnectionToOnePartitionForwardsReadyCountsAndNeedsNoTicks() {
    subscribe(1);
    client.send("RDY 7\n");
    assertThat(told(0)).containsExactly("RDY:0:7");
    client.send("RDY 3\nFIN " + id(0, 5) + "\n");
    assertThat(told(0)).containsExactly("FIN:5:0", "RDY:0:3");
    assertThat(client.session.needsTick()).isFalse();
  }

  @Test
  void aChunkBecomesOneSettlementPerPartition() {
    subscribe(2);
    told(0);
    told(1);
    client.send(
        "FIN " + id(0, 1) + "\n",
        "REQ " + id(1, 2) + " 50\n",
        "TOUCH " + id(0, 3) + "\n",
        "FIN " + id(1, 4) + "\n");
    assertThat(told(0)).containsExactly("FIN:1:0", "TOUCH:3:0");
    assertThat(told(1)).containsExactly("REQ:2:50", "FIN:4:0");
  }

  @Test
  void onlyTheLastReadyCountOfAChunkIsApplied() {
    subscribe(2);
    told(0);
    client.send("RDY 2500\nRDY 0\n".repeat(1000), "RDY 10\n");
    assertThat(told(0)).containsExactly("RDY?:0:5");
  }

  @ParameterizedTest
  @CsvSource({"1,FIN ID", "3,FIN ID", "1,REQ ID 0", "3,TOUCH ID", "1,RDY N", "3,RDY N"})
  void aFloodIsNotReadUntilTheChannelsHaveCaughtUp(int partitions, String command) {
    subscribe(partitions);
    for (int round = 0; round < 2; round++) {
      flood(command);
      client.send("NOP\n");
      for (int partition = 0; partition < partitions; partition++) {
        answerAll(partition);
      }
      assertThat(client.session.wantsInput()).isTrue();
    }
  }

  @Test
  void noRepliesAreAwaitedFromAMovingPartition() {
    subscribe(2);
    flood("FIN ID");
    client.session.received(new ChannelMoved(0, channels.get(0).ref()));
    assertThat(client.session.wantsInput()).isTrue();
  }

  @Test
  void anUnreachablePartitionDoesNotStopAnOrdinaryConsumer() {
    subscribe(2);
    for (int offset = 0; offset < 2500; offset++) {
      client.send("FIN " + id(0, offset) + "\n");
    }
    assertThat(client.session.wantsInput()).isTrue();
  }

  private void flood(String command) {
    for (int n = 0; n < 10_000 && client.session.wantsInput(); n++) {
      String count = n % 2 == 0 ? " 2500" : " 0";
      client.send(command.replace(" N", count).replace("ID", id(0, n)) + "\n");
    }
    assertThat(client.session.wantsInput()).isFalse();
  }

  /** Confirms the ready counts that a channel has received so far. */
  private void answerAll(int partition) {
    var end = new Settle(-1, new Settlement(), 0);
    channels.get(partition).ref().tell(end);
    for (Settle next = settle(partition); !next.equals(end); next = settle(partition)) {
      commands(next).stream()
          .filter(command -> command.startsWith("RDY?"))
          .forEach(command -> client.session.received(new ReadySet(partition, 0, false)));
    }
  }

  @Test
  void malformedIdsAndIdsOfUnknownPartitionsAreNotInFlight() {
    subscribe(1);
    client.send("FIN " + id(3, 9) + "\n", "TOUCH nonsense12345678\n", "REQ " + id(9, 1) + " 0\n");
    assertThat(client.frames())
        .containsExactly(
            "E_FIN_FAILED FIN " + id(3, 9) + " failed ID not in flight",
            "E_TOUCH_FAILED TOUCH failed ID not in flight",
            "E_REQ_FAILED REQ " + id(9, 1) + " failed ID not in flight");
    assertThat(client.session.isClosing()).isFalse();
  }

  @Test
  void theReadyCountIsDividedAndShiftsToBusyPartitions() {
    subscribe(2);
    told(0);
    told(1);
    client.send("RDY 10\n");
    assertThat(told(0)).containsExactly("RDY?:0:5");
    assertThat(told(1)).containsExactly("RDY?:0:5");
    for (int partition = 0; partition < 2; partition++) {
      client.session.received(
          new ReadySet(partition, 0, false)); // confirms the 0 sent when it joined
      client.session.received(new ReadySet(partition, 0, false));
    }
    client.session.received(new MoreWaits(1));
    assertThat(told(0)).containsExactly("RDY?:0:" + Settlement.ELSEWHERE);
    channels.get(1).expectNoMessage();
    client.session.received(new ReadySet(0, 3, false)); // sent three before it received that
    assertThat(told(1)).containsExactly("RDY?:0:7");
    client.send("FIN " + id(0, 1) + "\n");
    assertThat(told(0))
        .as("asked again")
        .containsExactly("FIN:1:0", "RDY?:0:" + Settlement.ELSEWHERE);
  }

  @Test
  void theFirstPartitionConfirmsSubAndOthersJoin() {
    client.send("SUB orders ch\n");
    TestProbe<ChannelProtocol.Command> late = kit.createTestProbe();
    client.session.received(new Subscribed(5, late.ref(), 0));
    assertThat(client.frames()).containsExactly("OK");
    client.session.received(new SubscribeFailed("exiting"));
    assertThat(client.frames()).isEmpty();
    assertThat(client.session.isClosing()).isFalse();
  }

  @Test
  void aRejectionBeforeAnyPartitionHasJoinedFailsSub() {
    client.send("SUB orders ch\n");
    client.session.received(new SubscribeFailed("exiting"));
    assertThat(client.frames()).containsExactly("E_SUB_FAILED SUB failed exiting");
    assertThat(client.session.isClosing()).isTrue();
  }

  @Test
  void bytesWrittenAreReportedToThePartitionThatDeliveredThem() {
    subscribe(2);
    told(0);
    told(1);
    deliver(0, 1, 100);
    deliver(1, 1, BIG);
    deliver(0, 2, 100);
    assertThat(writeAll()).isEqualTo(3);
    assertThat(settle(1).writtenBytes()).isEqualTo(BIG + MessageFrame.HEADER_BYTES);
    client.send("FIN " + id(0, 1) + "\n");
    assertThat(settle(0).writtenBytes()).isEqualTo(2 * (100 + MessageFrame.HEADER_BYTES));
  }

  @Test
  void theConnectionStaysOpenAndResubscribesWhenAPartitionMoves() {
    subscribe(2);
    client.send("RDY 2\n");
    deliver(1, 8, 1);
    assertThat(writeAll()).isEqualTo(1);
    client.session.received(new ChannelMoved(1, channels.get(1).ref()));
    TopicsProtocol.Resubscribe again =
        client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    assertThat(again.partition()).isEqualTo(1);
    assertThat(again.topic().value()).isEqualTo("orders");
    assertThat(again.channel().value()).isEqualTo("ch");

    client.send("FIN " + id(1, 8) + "\n");
    assertThat(client.frames())
        .containsExactly("E_FIN_FAILED FIN " + id(1, 8) + " failed ID not in flight");
    deliver(1, 9, 1); // from the old channel
    assertThat(client.frames()).isEmpty();

    TestProbe<ChannelProtocol.Command> next = kit.createTestProbe();
    client.session.received(new Subscribed(1, next.ref(), 0));
    client.send("FIN " + id(1, 10) + "\n");
    List<String> commands = new ArrayList<>();
    next.fishForMessage(
        TIMEOUT,
        message -> {
          commands.addAll(commands((Settle) message));
          return commands.contains("FIN:10:0")
              ? FishingOutcomes.complete()
              : FishingOutcomes.continueAndIgnore();
        });
    assertThat(client.session.isClosing()).isFalse();
    assertThat(client.frames()).isEmpty();
  }

  @Test
  void aRemoteChannelThatStopsIsTreatedAsAMove() {
    subscribe(1);
    client.session.terminated(Adapter.toClassic(channels.get(0).ref()));
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    client.session.received(new ChannelMoved(0, channels.get(0).ref())); // a duplicate
    client.topics.expectNoMessage();
    assertThat(client.session.isClosing()).isFalse();
  }

  @Test
  void aSubscriptionRejectedAfterAMoveIsRetried() {
    subscribe(1);
    client.session.received(new ChannelMoved(0, channels.get(0).ref()));
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    client.session.received(new SubscribeFailed("exiting"));
    turns(10);
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
  }

  @Test
  void aChannelThatWasDeletedDuringAMoveEndsTheConnection() {
    subscribe(1);
    client.session.received(new ChannelMoved(0, channels.get(0).ref()));
    client.session.received(new SubscribeFailed(0, "to deleted topic/channel", true));
    assertThat(client.session.isClosing()).isTrue();
  }

  @Test
  void aSubscriptionWithoutAReplyAfterAMoveIsRetried() {
    subscribe(1);
    client.session.received(new ChannelMoved(0, channels.get(0).ref()));
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    for (int ticks : new int[] {100, 200, 400, 400}) {
      turns(ticks - 1);
      client.topics.expectNoMessage(Duration.ZERO);
      turns(1);
      client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    }
    client.session.received(new Subscribed(0, channels.get(0).ref(), 0));
    assertThat(client.session.needsTick()).isFalse();
  }

  @Test
  void aPartitionThatRejectsAfterAnotherHasAcceptedIsRetried() {
    subscribe(1);
    client.session.received(new SubscribeFailed(3, "the partition is moving"));
    turns(10);
    assertThat(
            client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT).partition())
        .isEqualTo(3);
  }

  @Test
  void aPartitionThatMovesWhileSubscribingIsRetried() {
    client.send("SUB orders ch\n");
    client.topics.expectMessageClass(TopicsProtocol.Subscribe.class, TIMEOUT);
    TestProbe<ChannelProtocol.Command> moving = kit.createTestProbe();
    client.session.received(new ChannelMoved(0, moving.ref()));
    turns(10);
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    client.session.received(new ChannelMoved(0, moving.ref())); // still there
    turns(20);
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    client.session.received(
        new Subscribed(0, kit.<ChannelProtocol.Command>createTestProbe().ref(), 0));
    assertThat(client.frames()).containsExactly("OK");
  }

  /** Its next leader may need a moment. */
  @Test
  void aChannelThatHasMovedIsRetriedSoon() {
    subscribe(1);
    client.session.received(new ChannelMoved(0, channels.get(0).ref()));
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    client.session.received(new SubscribeFailed(0, "the partition is being moved or deleted"));
    turns(1);
    client.topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
  }

  private void turns(int count) {
    for (int n = 0; n < count; n++) {
      client.session.tick();
    }
  }

  @Test
  void localChannelsAreNotWatched() {
    subscribe(2);
    assertThat(client.watched).isEmpty();
  }

  @Test
  void clsStopsEveryPartition() {
    subscribe(2);
    client.send("RDY 2\n");
    client.send("CLS\n");
    assertThat(client.frames()).containsExactly("CLOSE_WAIT");
    client.send("FIN " + id(0, 2) + "\n", "FIN " + id(1, 2) + "\n");
    for (int partition = 0; partition < 2; partition++) {
      assertThat(told(partition)).as("joined").containsExactly("RDY?:0:0");
      assertThat(told(partition)).containsExactly("RDY?:0:1");
      assertThat(told(partition)).containsExactly("RDY?:0:0");
      assertThat(told(partition)).containsExactly("FIN:2:0");
    }
    client.session.tick();
    assertThat(client.session.needsTick()).isFalse();
  }

  @Test
  void drainSendsCloseWaitOnce() {
    subscribe(2);
    client.session.received(Drain.INSTANCE);
    assertThat(client.frames()).containsExactly("CLOSE_WAIT");
    assertThat(client.session.isClosing()).isFalse();
    client.session.ended();
    expectUnsubscribes(true);
  }

  @Test
  void everyChannelIsNotifiedWhenTheConnectionCloses() {
    subscribe(3);
    IntStream.range(0, 3).forEach(partition -> deliver(partition, 0, 1));
    client.session.received(Disconnect.INSTANCE);
    assertThat(client.session.isClosing()).isTrue();
    client.session.ended();
    expectUnsubscribes(false);
  }

  @Test
  void aMessageThatCrossesClsIsNotBlamedForTheDisconnect() {
    subscribe(1);
    client.send("RDY 1\n", "CLS\n");
    deliver(0, 0, 1);
    client.session.ended();
    expectUnsubscribes(true);
  }

  private void expectUnsubscribes(boolean isInterrupted) {
    for (TestProbe<ChannelProtocol.Command> channel : channels) {
      channel.fishForMessage(
          TIMEOUT,
          message ->
              message instanceof ChannelProtocol.Unsubscribe left
                      && left.isInterrupted() == isInterrupted
                  ? FishingOutcomes.complete()
                  : FishingOutcomes.continueAndIgnore());
    }
  }

  @Test
  void deliveriesAreWrittenUnchanged() {
    subscribe(2);
    deliver(1, 77, 3);
    List<String> frames = client.frames();
    assertThat(frames).hasSize(1);
    byte[] frame = frames.get(0).getBytes(US_ASCII);
    assertThat(new String(frame, 10, MessageId.LENGTH, US_ASCII)).isEqualTo(id(1, 77));
  }

  @Test
  void aSettlementKeepsItsCommandsInOrder() {
    Settlement settlement = new Settlement();
    for (int n = 0; n < 100; n++) {
      settlement.add((byte) (n % 4), 1000 + n, n % 7 == 6 ? n : 0);
    }
    assertThat(settlement.size()).isEqualTo(100);
    for (int n = 0; n < 100; n++) {
      assertThat(settlement.kind(n)).isEqualTo((byte) (n % 4));
      assertThat(settlement.offset(n)).isEqualTo(1000 + n);
      assertThat(settlement.argument(n)).isEqualTo(n % 7 == 6 ? n : 0);
    }
  }
}
