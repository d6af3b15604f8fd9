package io.herald.broker.shard;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.stats.Count.*;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.AppendReply.Appended;
import io.herald.broker.api.ConnectionMessage.AppendReply.TopicGone;
import io.herald.broker.api.ConnectionMessage.AppendReply.Unconfirmed;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.partition.TestConsumer;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A partition on one node, its publishers and consumers on another, over Artery. */
@Execution(ExecutionMode.CONCURRENT)
@Order(1)
class RemotePartitionTest {
  private static final long NEVER_MILLIS = 600_000;

  @TempDir private Path directory;
  private RemoteWorld world;
  private TestProbe<AppendReply> publisher;
  private ActorRef<PartitionProtocol.Command> remote;

  @BeforeEach
  void start() {
    world = RemoteWorld.start(directory);
    world.leader.start(false, "c");
    publisher = world.other.createTestProbe();
    remote = world.remotePartition();
  }

  @AfterEach
  void stop() {
    world.close();
  }

  private void append(long token, List<byte[]> bodies) {
    append(token, bodies, PublishMetadata.UNKNOWN);
  }

  private void append(long token, List<byte[]> bodies, PublishMetadata metadata) {
    FramedMessages laidOut = FramedMessages.of(bodies, 0, metadata);
    remote.tell(
        new PartitionProtocol.Append(
            token,
            laidOut.frames(),
            laidOut.count(),
            laidOut.bodyBytes(),
            Deferrals.NONE,
            laidOut.metadata(),
            AppendTarget.DIRECT,
            Forwarder.NONE,
            publisher.ref()));
  }

  private void expectAppended(long token) {
    assertThat(publisher.expectMessageClass(Appended.class, TIMEOUT).token()).isEqualTo(token);
  }

  private void publish(int from, int to) {
    append(from, IntStream.range(from, to).mapToObj(n -> ("m" + n).getBytes(US_ASCII)).toList());
    expectAppended(from);
  }

  private TestConsumer consumer() {
    return TestConsumer.subscribed(world.other, remote, "c", NEVER_MILLIS);
  }

  @Test
  void aPublishOnOneNodeIsStoredOnAnother() {
    append(7, List.of("hello".getBytes(US_ASCII)));
    expectAppended(7);
    TestConsumer local = world.leader.subscribe("c", NEVER_MILLIS).ready(1);
    assertThat(local.next().body()).isEqualTo("hello");
  }

  @Test
  @Tag("long")
  void pendingAppendsFailWhenTheirNodeStopsUsingTheTopic() {
    TestProbe<PartitionProtocol.Command> silent = world.other.createTestProbe();
    remote = world.remotePartition(silent.ref());
    append(7, List.of("hello".getBytes(US_ASCII)));
    silent.receiveMessage(TIMEOUT);
    world.other.stop(remote, TIMEOUT);
    assertThat(publisher.expectMessageClass(Unconfirmed.class, TIMEOUT).token()).isEqualTo(7);
  }

  /** Its publisher then re-creates the topic. */
  @Test
  @Tag("long")
  void anAppendThatCrossesTheDeletionOfItsTopicIsReturned() {
    TestProbe<PartitionProtocol.Command> silent = world.other.createTestProbe();
    remote = world.remotePartition(silent.ref());
    append(7, List.of(new byte[1]));
    silent.receiveMessage(TIMEOUT);
    world.isTopicDeleted = true;
    world.other.stop(remote, TIMEOUT);
    publisher.expectMessage(TIMEOUT, new TopicGone(7));
  }

  /**
   * A move therefore causes no error for the publisher, whose connection finds the new location.
   */
  @Test
  @Tag("long")
  void anAppendToAStoppedPartitionIsReturned() {
    world.leader.kit.spawn(UndeliveredResponder.create());
    TestProbe<PartitionProtocol.Command> stopped = world.leader.kit.createTestProbe();
    remote = world.remotePartition(world.fromOther(stopped.ref()));
    stopped.stop();
    world.leader.kit.createTestProbe().expectTerminated(stopped.ref(), TIMEOUT);
    append(7, List.of(new byte[1]));
    publisher.expectMessage(TIMEOUT, new TopicGone(7));
  }

  @Test
  @Tag("long")
  void aSubscriptionToAStoppedPartitionIsRetriedInsteadOfRejected() {
    world.leader.kit.spawn(UndeliveredResponder.create());
    TestProbe<ConnectionMessage> connection = world.other.createTestProbe();
    Subscriber subscriber = consumer().consumer().at(connection.ref());
    world.leader.stop();
    remote.tell(new PartitionProtocol.Subscribe(new ChannelName("c"), 0, subscriber));
    connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
  }

  @Test
  @Tag("long")
  void fiveMebibytesFitIntoOneAppend() {
    byte[] large = new byte[5 << 20];
    Arrays.fill(large, (byte) 'x');
    append(1, List.of(large));
    expectAppended(1);
    assertThat(consumer().ready(1).next().body()).hasSize(5 << 20);
  }

  /** Together, the large ones would exceed the frame size of the transport. */
  @Test
  @Tag("long")
  void appendsOfAnySizeAreBatchedInOrder() {
    int[] sizes = {1, 1, 4 << 20, 3 << 20, 1, 200_000, 200_000, 1};
    for (int token = 0; token < 300; token++) {
      append(token, List.of(new byte[token < sizes.length ? sizes[token] : 1]));
    }
    long firstId = publisher.expectMessageClass(Appended.class, TIMEOUT).firstId();
    for (int token = 1; token < 300; token++) {
      publisher.expectMessage(TIMEOUT, new Appended(token, firstId + token, false));
    }
  }

  @Test
  @Tag("long")
  void manySmallMessagesFitIntoOneAppendDespiteFrameOverhead() {
    append(1, Collections.nCopies(1 << 20, new byte[] {'x'})); // 5 MiB as an MPUB
    expectAppended(1);
    assertThat(consumer().ready(1).next().body()).isEqualTo("x");
  }

  @Test
  void tenThousandMessagesAreDeliveredToAnotherNodeAndFinished() {
    TestConsumer consumer = consumer().ready(500);
    for (int from = 0; from < 10_000; from += 100) {
      publish(from, from + 100);
    }
    for (int n = 0; n < 10_000; n++) {
      Received message = consumer.next();
      assertThat(message.body()).isEqualTo("m" + n);
      assertThat(message.attempts()).isEqualTo(1);
      consumer.finish(message);
    }
    Await.until(
        "everything is finished",
        () -> world.leader.stats("c").value(IN_FLIGHT) + world.leader.stats("c").value(DEPTH),
        left -> left == 0);
    ClientStats client = world.leader.stats("c").clients().iterator().next();
    assertThat(client.remoteAddress()).isEqualTo("test:1");
    Await.until("the client has its count", () -> client.value(FINISHED), count -> count == 10_000);
    assertThat(client.value(MESSAGES)).isEqualTo(10_000);
    assertThat(client.value(READY)).isEqualTo(500);
  }

  @Test
  @Tag("long")
  void messagesInFlightOnADisconnectedNodeAreRedelivered() {
    publish(0, 20);
    TestConsumer lost = consumer().ready(20);
    for (int n = 0; n < 20; n++) {
      lost.next();
    }
    world.cutOffOther();
    TestConsumer local = world.leader.subscribe("c", NEVER_MILLIS).ready(20);
    List<String> bodies = new ArrayList<>();
    for (int n = 0; n < 20; n++) {
      Received again = local.next();
      assertThat(again.attempts()).isEqualTo(2);
      bodies.add(again.body());
    }
    assertThat(bodies)
        .containsExactlyInAnyOrderElementsOf(
            IntStream.range(0, 20).mapToObj(n -> "m" + n).toList());
    Await.until(
        "one consumer is left",
        () -> world.leader.stats("c").clients().size(),
        count -> count == 1);
  }

  @Test
  @Tag("long")
  void remoteAndLocalConsumersGetEqualShares() {
    TestConsumer far = consumer().ready(10);
    TestConsumer near = world.leader.subscribe("c", NEVER_MILLIS).ready(10);
    Await.until(
        "all consumers are ready",
        () ->
            world.leader.stats("c").clients().stream()
                .allMatch(client -> client.value(READY) == 10));
    publish(0, 2);
    assertThat(near.next().offset()).isNotEqualTo(far.next().offset());
  }

  @Test
  @Tag("long")
  void clientsAreNotifiedWhenThePartitionIsDropped() {
    TestConsumer consumer = consumer();
    world.cutOffLeader();
    append(77, List.of("x".getBytes(US_ASCII)));
    remote.tell(RemotePartition.End.LOST);
    assertThat(publisher.expectMessageClass(Unconfirmed.class, TIMEOUT).token()).isEqualTo(77);
    ChannelMoved moved = consumer.connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
    assertThat(moved.partition()).isZero();
    assertThat(moved.channel()).isEqualTo(consumer.channel());
  }

  @Test
  @Tag("long")
  void aLostSettlementIsDetectedAndTheConsumerResubscribes() {
    publish(0, 3);
    TestConsumer consumer = consumer().ready(3);
    for (int n = 0; n < 3; n++) {
      consumer.next();
    }
    // simulates a lost message: the channel receives one more than this node sent
    TestConsumer near =
        world.leader.subscribe("c", NEVER_MILLIS); // has a direct reference to the channel
    near.channel().tell(new ChannelProtocol.Settle(consumer.consumer().id(), new Settlement(), 0));
    consumer.connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
    TestConsumer again = consumer().ready(3);
    assertThat(again.next().attempts()).isEqualTo(2);
  }

  @Test
  @Tag("long")
  void aMovingChannelPersistsItsStateAndNotifiesItsConsumers() {
    publish(0, 10);
    TestConsumer far = consumer().ready(10);
    TestConsumer near = world.leader.subscribe("c", NEVER_MILLIS);
    List<Received> held = new ArrayList<>();
    for (int n = 0; n < 10; n++) {
      held.add(far.next());
    }
    held.subList(0, 6).forEach(far::finish);
    Await.until(
        "four messages are in flight",
        () -> world.leader.stats("c").value(IN_FLIGHT),
        count -> count == 4);
    TestProbe<Done> moved = world.leader.kit.createTestProbe();
    near.channel().tell(new ChannelProtocol.Move(moved.ref()));
    moved.expectMessage(TIMEOUT, Done.getInstance());
    far.connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
    near.connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
    world.leader.stop();
    near.connection.expectNoMessage();
    world.leader.start(false, "c");
    remote = world.remotePartition();
    TestConsumer next = consumer().ready(10);
    List<String> again = next.consume(4);
    assertThat(again).containsExactlyInAnyOrder("m6", "m7", "m8", "m9");
    next.expectNothing();
  }

  @Test
  @Tag("long")
  void aDeletedChannelDisconnectsConsumersOnOtherNodes() {
    TestConsumer consumer = consumer();
    world.leader.apply(new DeleteChannel(new ChannelName("c")));
    consumer.connection.expectMessage(TIMEOUT, Disconnect.INSTANCE);
  }
}
