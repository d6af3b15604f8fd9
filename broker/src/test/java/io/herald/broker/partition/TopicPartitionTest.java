package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.stats.Count.*;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Change.DropHeld;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.Settlement;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.ChannelStats;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests publishing, delivery and administration on one partition with the embedded store. */
class TopicPartitionTest {
  private static final ChannelName C = new ChannelName("c");
  private static final ChannelName D = new ChannelName("d");
  private static final long LONG = 60_000;

  @TempDir Path directory;
  private PartitionWorld world;

  @BeforeEach
  void start() {
    world = PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE);
    world.start(false);
  }

  @AfterEach
  void close() {
    world.close();
  }

  @Test
  void everyChannelGetsEveryMessageOnce() {
    world.open("c");
    world.open("d");
    TestConsumer c = world.subscribe("c", LONG).ready(2);
    world.publish("one", "two", "three");
    assertThat(c.consume(3)).containsExactly("one", "two", "three");
    TestConsumer d = world.subscribe("d", LONG).ready(10);
    assertThat(d.consume(3)).containsExactly("one", "two", "three");
    c.expectNothing();
    d.expectNothing();
    assertThat(world.stats("c").value(MESSAGES)).isEqualTo(3);
    Await.until(
        "nothing is in flight", () -> world.stats("c").value(IN_FLIGHT), count -> count == 0);
  }

  @Test
  void aConsumerHoldsNoMoreThanItsReadyCount() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    world.publish("one", "two");
    Received one = c.next();
    c.expectNothing();
    c.finish(one);
    assertThat(c.next().body()).isEqualTo("two");
  }

  @Test
  void theFirstChannelGetsTheBacklogAndLaterOnesStartAtTheTail() {
    world.publish("held");
    world.open("c");
    world.open("d");
    world.publish("new");
    assertThat(world.subscribe("c", LONG).ready(9).consume(2)).containsExactly("held", "new");
    assertThat(world.subscribe("d", LONG).ready(9).consume(1)).containsExactly("new");
  }

  @Test
  void onlyMessagesThatAChannelMayReadAreCached() {
    List<Boolean> cached = new CopyOnWriteArrayList<>();
    world.stop();
    world.listener(
        new TopicListener() {
          @Override
          public LongSupplier registryVersion() {
            return () -> { // runs right after each write, before housekeeping can clear the cache
              cached.add(world.shared.cacheBudget().bytes() > 0);
              return 0;
            };
          }
        });
    world.start(false);
    world.publish("held");
    world.open("c");
    world.publish("new");
    world.stop();
    assertThat(cached).containsExactly(false, true);
  }

  @Test
  void aBacklogCountsAsReceivedOnceAndCreatesTheCursor() throws Exception {
    world.publish("held");
    world.open("c");
    world.subscribe("c", LONG);
    assertThat(world.stats("c").value(MESSAGES)).isEqualTo(1);
    Await.until("it has a log", () -> world.storedLogs().stream().anyMatch(PartitionId::isCursor));
    world.stop();
    world.start(false, "c");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("held");
    assertThat(world.stats("c").value(MESSAGES)).isEqualTo(1);
  }

  @Test
  void aRestartRedeliversOnlyUnfinishedMessages() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(9);
    world.publish("one", "two", "three");
    Received one = c.next();
    c.next();
    c.finish(c.next());
    c.requeue(one, 0);
    assertThat(c.next().attempts()).isEqualTo(2);
    world.drain();
    world.stop();
    world.start(false, "c");
    TestConsumer again = world.subscribe("c", LONG).ready(9);
    List<Received> rest = List.of(again.next(), again.next());
    again.expectNothing();
    assertThat(rest).extracting(Received::body).containsExactlyInAnyOrder("one", "two");
    assertThat(rest).extracting(Received::attempts).as("a restart is no failure").containsOnly(2);
  }

  @Test
  void aPausedChannelDeliversNothing() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(9);
    pauseChannel(true);
    world.publish("one");
    c.expectNothing();
    assertThat(world.stats("c").paused()).isTrue();
    pauseChannel(false);
    assertThat(c.consume(1)).containsExactly("one");
  }

  private void pauseChannel(boolean paused) {
    world.apply(new PauseChannel(C, paused));
  }

  @Test
  void aPausedTopicHoldsItsMessagesForAllChannelsNewOnesIncluded() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(9);
    world.apply(new PauseTopic(true));
    world.publish("one");
    c.expectNothing();
    assertThat(world.shared.stats().topic(world.id.topic()).value(DEPTH)).isEqualTo(1);
    world.open("d");
    world.apply(new PauseTopic(false));
    assertThat(c.consume(1)).containsExactly("one");
    assertThat(world.subscribe("d", LONG).ready(9).consume(1)).containsExactly("one");
    assertThat(world.stats("c").value(MESSAGES)).isEqualTo(1);
    assertThat(world.stats("d").value(MESSAGES)).isEqualTo(1);
  }

  @Test
  void emptyingAChannelDropsWaitingAndInFlightMessages() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    world.publish("one", "two");
    Received one = c.next();
    world.apply(new EmptyChannel(C));
    c.finish(one);
    assertThat(c.expectFailure().failures().get(0).code()).isEqualTo(ErrorCode.E_FIN_FAILED);
    assertThat(world.stats("c").value(DEPTH)).isZero();
    world.publish("three");
    assertThat(c.consume(1)).containsExactly("three");
  }

  @Test
  void emptyingATopicDropsItsHeldMessages() {
    world.publish("one");
    world.apply(new EmptyTopic());
    world.open("c");
    world.publish("two");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("two");
  }

  @Test
  void droppingHeldMessagesLeavesTheBacklogsEvenAfterARestart() {
    world.open("behind");
    world.open("current");
    TestConsumer current = world.subscribe("current", LONG).ready(9);
    world.publish("before");
    Received inFlight = current.next();
    world.apply(new DropHeld()); // nothing is held
    world.apply(new PauseTopic(true));
    world.expectAppended(world.append(0, Collections.nCopies(10_000, "held")));
    world.expectAppended(world.append(System.currentTimeMillis() + LONG, List.of("deferred")));
    world.apply(new DropHeld());
    world.expectAppended(world.append(0, List.of("after")));
    assertThat(world.stats("behind").value(DEPTH)).isEqualTo(1);
    world.apply(new PauseTopic(false));
    current.finish(inFlight);
    assertThat(current.consume(1)).containsExactly("after");

    world.stop();
    world.start(false, "behind", "current");
    TestConsumer behind = world.subscribe("behind", LONG).ready(9);
    assertThat(behind.consume(2)).containsExactly("before", "after");
    behind.expectNothing();
  }

  @Test
  void aRequeuedMessageIsRedeliveredAndADelayedOneWhenItIsDue() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    world.publish("one");
    c.requeue(c.next(), 0);
    Received second = c.next();
    assertThat(second.attempts()).isEqualTo(2);
    long askedAt = System.nanoTime();
    c.requeue(second, 300);
    assertThat(c.next().attempts()).isEqualTo(3);
    assertThat(System.nanoTime() - askedAt).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(299));
    Await.until(
        "two messages are requeued", () -> world.stats("c").value(REQUEUED), count -> count == 2);
  }

  @Test
  void aTimedOutMessageIsRedeliveredAndIsNoLongerHeld() {
    world.open("c");
    TestConsumer slow = world.subscribe("c", 1500).ready(1);
    world.publish("one");
    Received held = slow.next();
    slow.ready(0);
    TestConsumer other = world.subscribe("c", LONG).ready(1);
    Received again = other.next();
    assertThat(again.attempts()).isEqualTo(2);
    assertThat(again.offset()).isEqualTo(held.offset());
    Await.until(
        "the message has timed out", () -> world.stats("c").value(TIMED_OUT), count -> count == 1);
    slow.finish(held);
    assertThat(slow.expectFailure().failures().get(0).code()).isEqualTo(ErrorCode.E_FIN_FAILED);
    slow.settle(Settlement.TOUCH, -1, 0, 0);
    assertThat(slow.expectFailure().failures().get(0).text())
        .isEqualTo("TOUCH failed ID not in flight");
  }

  @Test
  void inFlightMessagesGoToOtherConsumersWhenTheirConsumerLeaves() {
    world.open("c");
    TestConsumer first = world.subscribe("c", LONG).ready(1);
    world.publish("one");
    first.next();
    first.leave();
    assertThat(world.subscribe("c", LONG).ready(1).next().attempts()).isEqualTo(2);
  }

  @Test
  void aDeferredPublishWaitsEvenAcrossARestart() {
    world.open("c");
    long due = System.currentTimeMillis() + 2500;
    long token = world.append(due, List.of("later"));
    world.expectAppended(token);
    world.publish("now");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("now");
    world.drain();
    world.stop();
    world.start(false, "c");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("later");
    assertThat(System.currentTimeMillis()).isGreaterThanOrEqualTo(due);
  }

  @Test
  void aDeletedChannelDisconnectsItsConsumersAndItsSuccessorStartsFresh() {
    world.open("c");
    world.open("other");
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    world.publish("one");
    c.next();
    world.apply(new DeleteChannel(C));
    assertThat(c.connection.receiveMessage(TIMEOUT)).isEqualTo(Disconnect.INSTANCE);
    world.open("c");
    world.publish("two");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("two");
  }

  @Test
  void aPartitionCatchesUpOnMissedTopicChanges() {
    world.open("c");
    world.open("passing#ephemeral");
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    TestConsumer passing = world.subscribe("passing#ephemeral", LONG).ready(9);
    world.publish("one");
    c.next();
    assertThat(passing.consume(1)).containsExactly("one");
    world.tell(
        new PartitionProtocol.Converge(
            world.store(new DeleteChannel(C), create(D), new PauseTopic(true))));
    assertThat(c.connection.receiveMessage(TIMEOUT)).isEqualTo(Disconnect.INSTANCE);
    TestConsumer d = world.subscribe("d", LONG).ready(9);
    world.publish("two");
    d.expectNothing();
    world.tell(new PartitionProtocol.Converge(world.store(create(C), new PauseTopic(false))));
    assertThat(d.consume(1)).containsExactly("two");
    assertThat(passing.consume(1)).containsExactly("two");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)) // without c's earlier backlog
        .containsExactly("two");
  }

  private static CreateChannel create(ChannelName channel) {
    return new CreateChannel(channel, List.of());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aChannelThatWasRecreatedUnnoticedLosesItsBacklog(boolean isRestarted) {
    world.open("c");
    world.open("d"); // stored after the release of the held messages
    world.publish("old");
    TopicState recreated = world.store(new DeleteChannel(C), create(C));
    if (isRestarted) {
      world.stop();
      world.start(recreated);
    } else {
      world.tell(new PartitionProtocol.Converge(recreated));
    }
    world.publish("new");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("new");
  }

  @Test
  void aChannelStartsAtItsPositionEvenIfThePartitionCrashedBeforeItHeardOfIt() {
    world.open("d");
    long first = MessageId.offset(world.expectAppended(world.append(0, List.of("one"))).firstId());
    world.stop();
    world.start(world.store(new CreateChannel(C, List.of(new PartitionOffset(0, first)))));
    world.publish("two");
    assertThat(world.subscribe("c", LONG).ready(9).consume(2)).containsExactly("one", "two");
  }

  @Test
  void aChangeIsNotConfirmedByAPartitionThatHasMissedIt() {
    PauseTopic pause = new PauseTopic(true);
    assertThat(world.askAt(world.store(pause).revision(), pause.inPartitions()))
        .isInstanceOf(PartitionReply.Rejected.class);
  }

  /** The state was held on another node during a failover. */
  @Test
  void aLateStateDoesNotUndoLaterChanges() {
    TopicState late =
        world.store(
            create(D),
            new PauseTopic(true),
            new ConfigChange(Optional.empty(), Map.of("ttl", "1s")));
    world.store(
        new DeleteChannel(D),
        new PauseTopic(false),
        new ConfigChange(Optional.empty(), Map.of("ttl", "")));
    world.open("c");
    world.publish("one");

    world.tell(new PartitionProtocol.Converge(late));

    assertThat(world.askAt(late.revision(), new ShowConfig()))
        .isEqualTo(
            new PartitionReply.Answered(
                0, new ConfigShown(Set.of(C), TopicConfig.NONE, TopicSpec.of(1))));
    world.publish("two");
    assertThat(world.subscribe("c", LONG).ready(9).consume(2)).containsExactly("one", "two");
  }

  @Test
  void lateRequestsDoNotDropNewerMessages() {
    long before = world.store().revision();
    world.open("c");
    world.publish("kept");

    expectSuperseded(world.askAt(before, new EmptyTopic()));
    expectSuperseded(world.askAt(before, new EmptyChannel(C)));

    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("kept");
  }

  private static void expectSuperseded(PartitionReply reply) {
    assertThat(reply)
        .isInstanceOfSatisfying(
            PartitionReply.Rejected.class,
            rejected ->
                assertThat(rejected.reason()).hasMessageContaining("the topic has changed"));
  }

  @Test
  void aChannelRecreatedDuringItsDeletionOpensFresh() {
    world.open("c");
    world.open("d"); // otherwise c would be the first channel, which gets the waiting messages
    for (int time = 0; time < 20; time++) {
      world.tell(new PartitionProtocol.Converge(world.store(new DeleteChannel(C))));
      world.tell(new PartitionProtocol.Converge(world.store(create(C))));
      TestConsumer consumer = world.subscribe("c", LONG).ready(1);
      world.publish("first " + time, "unread " + time);
      assertThat(consumer.next().body()).isEqualTo("first " + time); // and never finished
    }
  }

  @Test
  void aChannelRecreatedDuringItsDeletionStartsWhereItWasRequested() {
    CompletableFuture<Done> purged = new CompletableFuture<>();
    world.purgeAfter(purged);
    world.open("c");
    world.open("d");
    world.publish("old");

    world.tell(
        new PartitionProtocol.Converge(world.store(new DeleteChannel(C), new PauseTopic(true))));
    world.publish("held");
    world.tell(new PartitionProtocol.Converge(world.store(create(C), new PauseTopic(false))));
    world.publish("new");
    purged.complete(Done.getInstance());
    assertThat(world.subscribe("c", LONG).ready(9).consume(2)).containsExactly("held", "new");
  }

  @Test
  void aChannelDeletionThatACrashInterruptsLeavesNoCursor() throws Exception {
    world.open("c");
    world.publish("one");
    world.subscribe("c", LONG).ready(1).consume(1);
    Await.until("it has a cursor", () -> world.storedLogs().toString().contains("cursor|"));
    CompletableFuture<Done> never = new CompletableFuture<>();
    world.purgeAfter(never);
    world.send(new DeleteChannel(C));
    Await.until("the purge has begun", () -> never.getNumberOfDependents() > 0);
    world.stop();

    world.purgeAfter(CompletableFuture.completedFuture(Done.getInstance()));
    world.start(false);
    Await.until("it is deleted", () -> !world.storedLogs().toString().contains("cursor|"));
  }

  @Test
  void administeringAMissingChannelFails() {
    expectNotFound(new PauseChannel(C, true));
    expectNotFound(new EmptyChannel(C));
    expectNotFound(new DeleteChannel(new ChannelName("c#ephemeral")));
  }

  private void expectNotFound(TopicRequest request) {
    PartitionReply.Rejected rejected = (PartitionReply.Rejected) world.ask(request);
    assertThat(rejected.reason().reason()).isEqualTo(BrokerException.Reason.CHANNEL_NOT_FOUND);
  }

  @Test
  void subscribingToADeletedChannelFailsPermanently() {
    TestConsumer late = new TestConsumer(world, "c", LONG);
    world.tell(new PartitionProtocol.Subscribe(C, 0, late.consumer()));
    assertThat(late.connection.receiveMessage(TIMEOUT))
        .isEqualTo(new SubscribeFailed(0, "to deleted topic/channel", true));
  }

  @Test
  void aDeletedTopicRejectsPublishersAndLeavesNoData() {
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    world.publish("one");
    c.next();
    TestProbe<Done> deleted = world.kit.createTestProbe();
    world.tell(new PartitionProtocol.Delete(deleted.ref()));
    assertThat(c.connection.receiveMessage(TIMEOUT)).isEqualTo(Disconnect.INSTANCE);
    deleted.expectMessage(TIMEOUT, Done.getInstance());
    long token = world.append(0, List.of("late"));
    world.publisher.expectMessage(TIMEOUT, new AppendReply.TopicGone(token));
    world.stop();
    world.start(false);
    world.open("c");
    world.publish("two");
    assertThat(world.subscribe("c", LONG).ready(9).consume(1)).containsExactly("two");
  }

  /** The deletion arrives while the new channel is being stored. */
  @Test
  void aTopicCanBeDeletedWhileAChannelIsBeingCreated() {
    TestProbe<Done> deleted = world.kit.createTestProbe();
    TestProbe<PartitionReply> creator = world.send(create(C));
    world.tell(new PartitionProtocol.Delete(deleted.ref()));

    assertThat(world.ask(new PauseTopic(true))).isInstanceOf(PartitionReply.Rejected.class);
    creator.receiveMessage(TIMEOUT);
    deleted.expectMessage(TIMEOUT, Done.getInstance());
  }

  /** The deletion arrives while the channel stores that it is empty. */
  @Test
  void aRequestToAChannelThatIsBeingDeletedGetsAReply() {
    world.open("c");
    TestProbe<PartitionReply> replyTo = world.kit.createTestProbe();
    TestProbe<Done> deleted = world.kit.createTestProbe();
    world.tell(
        new PartitionProtocol.Ask(new EmptyChannel(C), world.store().revision(), replyTo.ref()));
    world.tell(
        new PartitionProtocol.Ask(new EmptyTopic(), world.store().revision(), replyTo.ref()));
    world.tell(new PartitionProtocol.Delete(deleted.ref()));
    for (int n = 0; n < 2; n++) { // either may have been quicker than the deletion
      assertThat(replyTo.receiveMessage(TIMEOUT))
          .isInstanceOfAny(PartitionReply.Rejected.class, PartitionReply.Answered.class);
    }
    deleted.expectMessage(TIMEOUT, Done.getInstance());
  }

  @Test
  void deletingATopicWaitsUntilItsDataIsDeletedEvenIfTheStoreFailsAtFirst() throws Exception {
    world.open("c");
    world.publish("one");
    long failures = StoreErrorLog.count();
    world.purgeAfter(CompletableFuture.failedFuture(new IOException("the store is away")));
    TestProbe<Done> deleted = world.kit.createTestProbe();
    world.tell(new PartitionProtocol.Delete(deleted.ref()));
    Await.until("a deletion has failed", () -> StoreErrorLog.count() > failures);
    world.purgeAfter(CompletableFuture.completedFuture(Done.getInstance()));
    deleted.expectMessage(TIMEOUT, Done.getInstance());
    assertThat(world.storedLogs()).isEmpty();
  }

  /** The hold outlasts the opening if another channel is still being stored, or after a pause. */
  @Test
  void aFirstChannelThatStartsAmongHeldMessagesCountsOnlyItsOwn() {
    world.publish("one", "two");
    long last = MessageId.offset(world.expectAppended(world.append(0, List.of("three"))).firstId());
    world.apply(new PauseTopic(true));
    world.apply(new CreateChannel(C, List.of(new PartitionOffset(0, last))));
    TestConsumer c = world.subscribe("c", LONG).ready(9);
    c.expectNothing();
    assertThat(world.stats("c").value(DEPTH)).isZero();

    world.apply(new PauseTopic(false));
    assertThat(c.consume(1)).containsExactly("three");
    assertThat(world.stats("c").value(MESSAGES)).isEqualTo(1);
  }

  /** Otherwise, each of thousands of channels would start a purge of all of them. */
  @Test
  void aPartitionIsPurgedOnceAlthoughItsChannelsStopLater() {
    world.open("c");
    CompletableFuture<Done> purged = new CompletableFuture<>();
    world.purgeAfter(purged);
    world.tell(new PartitionProtocol.Delete(world.kit.system().ignoreRef()));
    Await.until("the purge has begun", () -> purged.getNumberOfDependents() > 0);
    world.ask(new EmptyTopic()); // waits for the actor
    int purges = purged.getNumberOfDependents();

    world.tell(new PartitionChannels.ChannelStopped(C)); // as when an interrupted deletion resumes
    world.ask(new EmptyTopic());
    assertThat(purged.getNumberOfDependents()).isEqualTo(purges);
  }

  @Test
  void aRecreatedChannelDoesNotResumeFromALeftoverCursor() {
    long first = MessageId.offset(world.expectAppended(world.append(0, List.of("one"))).firstId());
    CreateChannel fromFirst = new CreateChannel(C, List.of(new PartitionOffset(0, first)));
    world.apply(fromFirst);
    assertThat(world.subscribe("c", LONG).ready(1).consume(1)).containsExactly("one");
    world.drain();
    world.stop();
    world.start(world.store());
    long failures = StoreErrorLog.count();
    world.purgeAfter(CompletableFuture.failedFuture(new IOException("the store is away")));
    TestProbe<PartitionReply> replyTo = world.send(new DeleteChannel(C));
    Await.until("a deletion has failed", () -> StoreErrorLog.count() > failures);
    world.purgeAfter(CompletableFuture.completedFuture(Done.getInstance()));
    replyTo.receiveMessage(TIMEOUT);
    world.apply(fromFirst);
    assertThat(world.subscribe("c", LONG).ready(1).consume(1)).containsExactly("one");
  }

  @Test
  void aRecreatedChannelDoesNotResumeAfterAnInterruptedDeletion() {
    long first = MessageId.offset(world.expectAppended(world.append(0, List.of("one"))).firstId());
    CreateChannel fromFirst = new CreateChannel(C, List.of(new PartitionOffset(0, first)));
    world.apply(fromFirst);
    TestConsumer c = world.subscribe("c", LONG).ready(1);
    assertThat(c.consume(1)).containsExactly("one");
    world.drain();
    world.stop();
    world.start(world.store());
    c = world.subscribe("c", LONG);
    world.purgeAfter(new CompletableFuture<>()); // the node stops before the cursor is deleted
    world.send(new DeleteChannel(C));
    assertThat(c.connection.receiveMessage(TIMEOUT)).isEqualTo(Disconnect.INSTANCE);
    world.stop();
    world.purgeAfter(CompletableFuture.completedFuture(Done.getInstance()));
    world.start(false);
    world.apply(fromFirst);
    assertThat(world.subscribe("c", LONG).ready(1).consume(1)).containsExactly("one");
  }

  @Test
  void appendsAndSubscriptionsBetweenHandOffAndStopAreRedirected() {
    world.open("c");
    TestProbe<Done> left = world.kit.createTestProbe();
    world.tell(new PartitionProtocol.HandOff(left.ref()));
    left.expectMessage(TIMEOUT, Done.getInstance());
    long token = world.append(0, List.of("late"));
    TestConsumer late = new TestConsumer(world, "c", LONG);
    world.tell(new PartitionProtocol.Subscribe(C, 0, late.consumer()));
    assertThat(late.connection.receiveMessage(TIMEOUT)).isInstanceOf(ChannelMoved.class);
    world.stop();
    world.publisher.expectMessage(TIMEOUT, new AppendReply.TopicGone(token));
  }

  @Test
  void aConsumerThatLeftBeforeItHadSubscribedDoesNotStay() {
    world.open("tmp#ephemeral");
    TestConsumer gone = new TestConsumer(world, "tmp#ephemeral", LONG);
    gone.connection.stop();
    ChannelName name = new ChannelName("tmp#ephemeral");
    world.tell(new PartitionProtocol.Subscribe(name, 0, gone.consumer()));
    var channels = world.shared.stats().topic(world.id.topic()).channels();
    Await.until("the channel is gone", () -> !channels.containsKey(name));
  }

  @Test
  void anUnknownChannelRejectsItsConsumer() {
    TestConsumer stray = new TestConsumer(world, "none", LONG);
    world.tell(new PartitionProtocol.Subscribe(new ChannelName("none"), 0, stray.consumer()));
    ConnectionMessage rejection = stray.connection.receiveMessage(TIMEOUT);
    assertThat(rejection).isInstanceOf(SubscribeFailed.class);
  }

  @Test
  void anEphemeralChannelIsDeletedWithItsLastConsumer() {
    world.open("keeps");
    world.open("tmp#ephemeral");
    TestConsumer first = world.subscribe("tmp#ephemeral", LONG).ready(9);
    world.publish("one");
    assertThat(first.consume(1)).containsExactly("one");
    first.leave();
    ChannelName name = new ChannelName("tmp#ephemeral");
    var channels = world.shared.stats().topic(world.id.topic()).channels();
    Await.until("the channel is gone", () -> !channels.containsKey(name));
  }

  @Test
  void deferredMessagesDoNotCountAsDepthWhetherReadOrUnread() {
    long later = System.currentTimeMillis() + LONG;
    long soon = System.currentTimeMillis() + 700;
    world.expectAppended(world.append(later, List.of("held at the topic")));
    world.open("c");
    for (int n = 0; n < 100; n++) {
      world.expectAppended(world.append(n % 10 == 0 ? soon : later, List.of("m" + n)));
    }
    world.publish("now");
    ChannelStats stats = world.stats("c");
    Await.until(
        "depth and deferred are right",
        () -> List.of(stats.value(DEPTH), stats.value(DEFERRED)),
        List.of(11L, 91L)::equals);
    assertThat(System.currentTimeMillis()).isGreaterThanOrEqualTo(soon);
  }
}
