package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.capacity.DiskKeeper;
import io.herald.broker.capacity.DiskPressure;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a channel whose partition may now be led by another node. */
class ChannelLeaseTest {
  private static final ChannelName CHANNEL = new ChannelName("c");
  private static final long LONG = 60_000;

  @TempDir Path directory;

  private final RevocableEpoch leaderEpoch = new RevocableEpoch(7);

  private PartitionWorld world(String... flags) {
    return PartitionWorld.embedded(directory, "leased", Limits.WIDE, flags).ledIn(leaderEpoch);
  }

  /**
   * Leaves no write in progress, because a write that completes without a valid lease would stop
   * the partition.
   */
  private static void startWithChannel(PartitionWorld world) {
    world.start(false);
    world.open("c");
    world.open("other"); // stored after all the writes for opening c
  }

  private static void expectRejection(PartitionReply reply) {
    assertThat(reply).isInstanceOf(PartitionReply.Rejected.class);
    assertThat(((PartitionReply.Rejected) reply).reason()).hasMessageContaining("may no longer");
  }

  @Test
  void consumersStayConnectedWhenTheLeaseOfAPartitionInASharedStoreExpires() {
    try (PartitionWorld world = world("--store=cassandra")) {
      world.start(false, "c", "deleted");
      TestConsumer stays = world.subscribe("c", LONG);
      TestConsumer goes = world.subscribe("deleted", LONG);
      world.apply(new DeleteChannel(new ChannelName("deleted")));
      goes.connection.expectMessage(TIMEOUT, Disconnect.INSTANCE);
      leaderEpoch.valid(false);
      world.append(0, List.of("late"));
      stays.connection.expectMessageClass(ChannelMoved.class, TIMEOUT);
    }
  }

  @Test
  void aDeposedTopicLeaderCannotMakeAStartingPartitionDeleteANewerChannel() {
    try (PartitionWorld world = world()) {
      world.start(false);
      TopicState stale = world.store();
      TopicState alsoStale = world.store(new PauseTopic(false));
      world.open("c");
      world.publish("kept");
      world.stop();
      world.start(stale);
      world.tell(new PartitionProtocol.Converge(alsoStale));
      assertThat(world.subscribe("c", LONG).ready(5).consume(1)).containsExactly("kept");
    }
  }

  @Test
  void aDeposedTopicLeaderCannotMakeAStartingPartitionReopenADeletedChannel() {
    try (PartitionWorld world = world()) {
      world.start(false, "d");
      TopicState stale = world.store();
      world.apply(new DeleteChannel(new ChannelName("d")));
      world.publish("held");

      world.stop();
      world.start(stale);
      world.open("c");
      assertThat(world.subscribe("c", LONG).ready(5).consume(1)).containsExactly("held");
    }
  }

  /** The next leader may have rewound a channel to these messages. */
  @Test
  void noSegmentIsDeletedWhenTheLeaseMayHaveExpired() throws Exception {
    try (PartitionWorld world = world("--store=cassandra")) {
      world.start(false, "c");
      world.publish("one");
      world.apply(new EmptyChannel(CHANNEL));
      world.drain();
      world.stop();
      world.start(false, "c"); // seals the first segment
      world.publish("two");
      world.subscribe("c", LONG);
      leaderEpoch.valid(false);
      TestProbe<DiskKeeper.Command> keeper = world.kit.createTestProbe();
      world.tell(
          new DiskKeeper.DiskLow(
              1, new DiskPressure(DiskPressure.Step.DELETE, Long.MAX_VALUE, 1), keeper.ref()));
      keeper.expectTerminated(world.partition(), TIMEOUT);
      assertThat(world.storedLogs()).contains(world.id.segmentPersistenceId(1));
    }
  }

  @Test
  void pausingAndEmptyingAreAcknowledgedUnderAValidLease() {
    try (PartitionWorld world = world()) {
      world.start(false);
      world.open("c");
      world.apply(new PauseChannel(CHANNEL, true));
      world.apply(new EmptyChannel(CHANNEL));
    }
  }

  @Test
  void neitherIsAcknowledgedOrAppliedWhenTheLeaseMayHaveExpired() {
    try (PartitionWorld world = world()) {
      startWithChannel(world);
      world.publish("kept");
      leaderEpoch.valid(false);
      expectRejection(world.ask(new PauseChannel(CHANNEL, true)));
      expectRejection(world.ask(new EmptyChannel(CHANNEL)));
      expectRejection(world.ask(new EmptyTopic()));
      leaderEpoch.valid(true);
      assertThat(world.subscribe("c", LONG).ready(5).consume(1)).containsExactly("kept");
    }
  }

  @Test
  void nothingIsDeliveredWhileTheLeaseMayHaveExpired() {
    try (PartitionWorld world = world()) {
      startWithChannel(world);
      world.publish("waits");
      TestConsumer consumer = world.subscribe("c", LONG);
      leaderEpoch.valid(false);
      consumer.ready(5).expectNothing();
      leaderEpoch.valid(true);
      assertThat(consumer.consume(1)).containsExactly("waits");
    }
  }

  @Test
  void pendingFinishesAreStoredWhenTheLeaseIsValidAgain() {
    try (PartitionWorld world = world()) {
      startWithChannel(world);
      world.publish("one", "two");
      TestConsumer consumer = world.subscribe("c", LONG).ready(5);
      List<TestConsumer.Received> both = List.of(consumer.next(), consumer.next());
      leaderEpoch.valid(false);
      both.forEach(consumer::finish);
      consumer.expectNothing(); // longer than the interval between flushes
      leaderEpoch.valid(true);
      world.drain();
      world.stop();
      world.start(false, "c");
      world.publish("three");
      assertThat(world.subscribe("c", LONG).ready(5).consume(1)).containsExactly("three");
    }
  }
}
