package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.RevocableOwnership;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.ExpandTopic;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.TopicRequest;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A topic whose node was paused for longer than its lease, on a store that does not fence it. */
class DeposedTopicTest {
  /** The next leader may have finished the deletion and re-created the topic. */
  @Test
  void aDeletionDoesNotPurgeTheTopicAfterTheLeaseHasExpired(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      var ownership = new RevocableOwnership(7);
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<TopicProtocol.Command> topic = spawn(world, ownership, partition);
      topic.tell(new TopicProtocol.Delete(0));
      var delete = partition.expectMessageClass(PartitionProtocol.Delete.class, TIMEOUT);

      ownership.lose();
      delete.replyTo().tell(Done.getInstance());
      partition.expectTerminated(topic, TIMEOUT);
      assertThat(EmbeddedStore.of(world.kit.system()).highestSequenceNr("topic|orders").join())
          .isPositive();
    }
  }

  /** The gateway would resend the appends that a re-created topic has already stored. */
  @Test
  void aGatewayIsNotToldThatTheTopicIsGoneAfterTheLeaseHasExpired(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      var ownership = new RevocableOwnership(7);
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<TopicProtocol.Command> topic = spawn(world, ownership, partition);
      topic.tell(new TopicProtocol.Delete(0));
      partition.expectMessageClass(PartitionProtocol.Delete.class, TIMEOUT);

      ownership.lose();
      TestProbe<TopicProtocol.Notice> gateway = world.kit.createTestProbe();
      topic.tell(new TopicProtocol.Attach(false, TopicSpec.of(1), gateway.ref()));
      topic.tell(TopicProtocol.Leave.INSTANCE);
      partition.expectTerminated(topic, TIMEOUT);
      gateway.ref().tell(new TopicProtocol.Refused("the first notice"));
      gateway.expectMessageClass(TopicProtocol.Refused.class, TIMEOUT);
    }
  }

  @Test
  void aTransferWaitsForThePurge(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      var slowPurge = new CompletableFuture<Done>();
      world.purgeAfter(slowPurge);
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      ActorRef<TopicProtocol.Command> topic = spawn(world, new RevocableOwnership(7), partition);
      topic.tell(new TopicProtocol.Delete(0));
      var delete = partition.expectMessageClass(PartitionProtocol.Delete.class, TIMEOUT);
      delete.replyTo().tell(Done.getInstance());
      Await.until("the purge has begun", () -> slowPurge.getNumberOfDependents() > 0);

      topic.tell(TopicProtocol.Leave.INSTANCE);
      slowPurge.complete(Done.getInstance());
      partition.expectMessage(TIMEOUT, Closed.INSTANCE);
    }
  }

  @Test
  void theStateIsResentToAPartitionThatADeposedLeaderHasDescribed(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      TestProbe<PartitionProtocol.Command> states = world.kit.createTestProbe();
      var topic =
          spawn(world, new RevocableOwnership(7), world.kit.createTestProbe(), states.ref());
      TopicState sent =
          states.expectMessageClass(PartitionProtocol.Converge.class, TIMEOUT).topic();

      topic.tell(new TopicProtocol.Converged(0, sent.incarnation(), sent.revision(), Set.of()));
      topic.tell(new TopicProtocol.Converged(0, sent.incarnation(), sent.revision() - 1, Set.of()));

      states.expectMessage(TIMEOUT, new PartitionProtocol.Converge(sent));
    }
  }

  /** After a failover, thousands of consumers subscribe before the first report arrives. */
  @Test
  void aSilentPartitionIsNotSentTheStateWithEveryRequest(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      TestProbe<PartitionProtocol.Command> partition = world.kit.createTestProbe();
      var topic = spawn(world, new RevocableOwnership(7), partition, partition.ref());
      partition.expectMessageClass(PartitionProtocol.Converge.class, TIMEOUT);
      for (int n = 0; n < 100; n++) {
        topic.tell(new TopicProtocol.Ask(new AwaitPartition(0), world.kit.system().ignoreRef()));
      }

      assertThat(partition.receiveSeveralMessages(100, TIMEOUT))
          .filteredOn(PartitionProtocol.Converge.class::isInstance)
          .hasSizeLessThan(20);
    }
  }

  @Test
  void aChannelExpiresOnlyIfAllPartitionsReportItUnderTheSameState(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      TestProbe<PartitionProtocol.Command> states = world.kit.createTestProbe();
      var topic =
          spawn(world, new RevocableOwnership(7), world.kit.createTestProbe(), states.ref());
      var channel = new ChannelName("c");
      Consumer<TopicRequest> ask =
          request -> topic.tell(new TopicProtocol.Ask(request, world.kit.system().ignoreRef()));
      BiConsumer<Integer, TopicState> report =
          (index, state) ->
              topic.tell(
                  new TopicProtocol.Converged(
                      index, state.incarnation(), state.revision(), Set.of(channel)));
      ask.accept(new CreateChannel(channel, List.of()));
      ask.accept(new ExpandTopic(2, false));
      TopicState unmarked = next(states, state -> state.partitions() == 2);
      report.accept(0, unmarked);
      report.accept(1, unmarked);
      TopicState marked = next(states, state -> state.revision() > unmarked.revision());
      assertThat(marked.settings(channel).unusedSince()).isAfter(Instant.EPOCH);

      report.accept(0, marked); // partition 1 is silent
      ask.accept(new PauseTopic(true));
      TopicState paused = next(states, TopicState::paused);
      assertThat(paused.channels()).contains(channel);
      report.accept(0, paused);
      report.accept(1, paused);
      next(states, state -> state.channels().isEmpty());
    }
  }

  private static TopicState next(
      TestProbe<PartitionProtocol.Command> states, Predicate<TopicState> isWanted) {
    return Await.until(
        "the state",
        () -> states.expectMessageClass(PartitionProtocol.Converge.class, TIMEOUT).topic(),
        isWanted::test);
  }

  private enum Closed implements PartitionProtocol.Command {
    INSTANCE
  }

  private static ActorRef<TopicProtocol.Command> spawn(
      PartitionWorld world,
      RevocableOwnership ownership,
      TestProbe<PartitionProtocol.Command> partition) {
    return spawn(world, ownership, partition, world.kit.system().ignoreRef());
  }

  private static ActorRef<TopicProtocol.Command> spawn(
      PartitionWorld world,
      RevocableOwnership ownership,
      TestProbe<PartitionProtocol.Command> partition,
      ActorRef<PartitionProtocol.Command> states) {
    Behavior<TopicProtocol.Command> topic =
        LeadershipLostException.expectedBy(
            Topic.create(
                world.shared,
                world.id.topic(),
                ownership,
                context -> new ProbeHost(context.getSelf(), partition.ref(), states)));
    var create = new TopicProtocol.Attach(true, TopicSpec.of(1), world.kit.system().ignoreRef());
    return world.kit.spawn(
        Behaviors.setup(
            context -> {
              context.getSelf().tell(create); // before the recovery can complete
              return topic;
            }));
  }

  private record ProbeHost(
      ActorRef<TopicProtocol.Command> topic,
      ActorRef<PartitionProtocol.Command> probe,
      ActorRef<PartitionProtocol.Command> states)
      implements Topic.Host {
    @Override
    public boolean isLocal() {
      return true;
    }

    @Override
    public void startPartitions(TopicState state) {
      IntStream.of(state.spec().indexes())
          .forEach(index -> topic.tell(new TopicProtocol.PartitionReady(index)));
    }

    @Override
    public void tell(int partition, PartitionProtocol.Command command) {
      (command instanceof PartitionProtocol.Converge ? states : probe).tell(command);
    }

    @Override
    public void forward(TopicProtocol.Command command) {}

    @Override
    public void opened(TopicState state) {}

    @Override
    public void refused(String reason) {}

    @Override
    public void notCreated(String reason) {}

    @Override
    public void unreadable(String reason) {}

    @Override
    public void hold() {}

    @Override
    public void resume(TopicState state) {}

    @Override
    public void deserted() {}

    @Override
    public void closed(TopicState state) {
      probe.tell(Closed.INSTANCE);
    }
  }
}
