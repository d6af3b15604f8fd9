package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.redrive.FinishDeadLetters;
import io.herald.broker.request.Change;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.SeekResult;
import io.herald.broker.request.Settlement;
import io.herald.broker.seek.DescribeUndo;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.broker.seek.PreviewReplay;
import io.herald.broker.seek.PreviewReplay.Undelivered;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.seek.Undo;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Discards;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a partition keeps and deletes over days, during which its node restarts. */
@Isolated("replaces the clock of the process")
class AgingTest {
  private static final Duration DAY = Duration.ofDays(1);
  private static final Duration AGE = DAY.multipliedBy(3);
  private static final long YEAR_MILLIS = Duration.ofDays(365).toMillis();
  private static final ChannelName C = new ChannelName("c");

  private SimulatedClock clock;
  private PartitionWorld world;

  @BeforeEach
  void start(@TempDir Path directory) {
    clock = new SimulatedClock();
    world = PartitionWorld.embedded(directory, "orders", new Limits(1 << 20, 1 << 20, AGE, 0));
  }

  @AfterEach
  void stop() {
    world.close();
    clock.close();
  }

  private void restartAfter(Duration downtime) {
    world.drain();
    world.stop();
    clock.pass(downtime);
    world.start(world.store());
    world.housekeep();
  }

  private long count(Count count) {
    return world.shared.stats().partition(world.id.topic(), 0).value(count);
  }

  private void awaitStored(long messages) {
    Await.until("the stored messages", () -> count(Count.STORED), stored -> stored == messages);
  }

  /** Waits until the messages so far are in sealed segments. */
  private void awaitSealed() {
    Await.until(
        "the open segment is empty",
        world::extent,
        log -> log.segments().get(log.segments().size() - 1).bytes() == 0);
  }

  /** Gives retention time to delete what it should not. Each round trip waits for the channels. */
  private void clean() {
    IntStream.range(0, 20).forEach(round -> world.housekeep());
  }

  private TestConsumer consumer() {
    return world.subscribe("c", YEAR_MILLIS).ready(100);
  }

  private void finish(TestConsumer consumer, int count) {
    consumer.consume(count);
    Await.until("none is in flight", () -> world.stats("c").value(Count.IN_FLIGHT), n -> n == 0);
  }

  @Test
  void aSlowTopicKeepsFinishedMessagesForOneToTwoRetentionAges() {
    world.start(false, "c");
    for (int day = 1; day <= 12; day++) {
      world.publish("day " + day);
      finish(consumer(), 1);
      restartAfter(DAY.plusMinutes(1));
      if (day % 3 == 0) {
        awaitSealed();
      }
      Await.until("old messages are deleted", () -> count(Count.STORED), stored -> stored < 6);
      assertThat(count(Count.STORED)).isGreaterThanOrEqualTo(Math.min(day, 2));
    }
    restartAfter(AGE);
    awaitStored(0);
  }

  @Test
  void aBacklogAddsNoSegments() {
    world.start(false, "c");
    for (int round = 0; round < 3; round++) {
      world.publish("waiting");
      restartAfter(AGE);
      clean();
    }
    assertThat(world.extent().segments()).hasSize(1);
  }

  @Test
  void oneFinishedMessageLeavesALogOfUnfinishedOnes() {
    world.start(false, "c");
    world.expectAppended(world.append(NodeClock.millis() + YEAR_MILLIS, List.of("a", "b", "c")));
    world.publish("finished");
    finish(consumer(), 1);
    restartAfter(Duration.ZERO);
    world.publish("unread 1", "unread 2");
    restartAfter(AGE);
    awaitStored(5);

    assertThat(consumer().consume(2)).containsExactly("unread 1", "unread 2");
    restartAfter(Duration.ofDays(365));
    assertThat(consumer().consume(3)).contains("a");
  }

  @Test
  void theTtlOfATopicWithoutChannelsCountsFromTheStoredTimes() {
    world.start(false);
    world.configure(new TopicConfig(SettingValues.of(Map.of("ttl", "24h")), Map.of()));
    world.publish("plain");
    restartAfter(DAY);
    Await.until("it expires", () -> count(Count.DEPTH), depth -> depth == 0);

    world.expectAppended(world.append(NodeClock.millis() + YEAR_MILLIS, List.of("deferred")));
    restartAfter(Duration.ofDays(365));
    clean();
    assertThat(count(Count.DEPTH)).isEqualTo(1);
    restartAfter(DAY);
    awaitStored(0);
  }

  /** The node's limits are the defaults of 30 days, so these delays predate a lower limit. */
  @Test
  void aDelayAboveTodaysLimitIsKept() {
    world.start(false, "c");
    world.expectAppended(world.append(NodeClock.millis() + YEAR_MILLIS, List.of("next year")));
    for (int start = 0; start < 2; start++) { // the due time comes from the log, then the cursor
      restartAfter(DAY);
      TestConsumer consumer = consumer();
      world.publish("now");
      assertThat(consumer.consume(1)).containsExactly("now");
      consumer.expectNothing();
    }
  }

  private enum Mistake {
    EMPTY_CHANNEL,
    EMPTY_TOPIC,
    SEEK_TO_END,
    SKIP,
    DELETE_CHANNEL
  }

  /** The backlog has a requeued message, and then a gap that compaction has left. */
  @ParameterizedTest
  @EnumSource(Mistake.class)
  void anOldBacklogCanBeReplayedForTheRetentionAgeAfterAMistake(Mistake mistake) {
    world.start(false, "c");
    world.publish("finished", "requeued", "finished");
    TestConsumer consumer = consumer();
    consumer.finish(consumer.next());
    Received requeued = consumer.next();
    consumer.settle(Settlement.REQUEUE, requeued.offset(), YEAR_MILLIS, requeued.frameBytes());
    finish(consumer, 1);
    restartAfter(Duration.ZERO);
    world.publish("unread 1", "unread 2");
    restartAfter(AGE);
    awaitStored(3);

    Undo undo = answer(new DescribeUndo(Optional.of(C), 0), Undo.class);
    assertThat(undo.obstacle()).isEqualTo(Undo.Obstacle.NONE);
    make(mistake);
    restartAfter(AGE.minusHours(1));
    clean();
    if (mistake == Mistake.DELETE_CHANNEL) {
      world.apply(new CreateChannel(C, List.of(new PartitionOffset(0, 0))));
    } else {
      assertThat(replayedFrom(undo.from().orElseThrow()))
          .as("skip=true leaves the requeued message unfinished")
          .isEqualTo(mistake == Mistake.SKIP ? 2 : 3);
      seek(0, Direction.BACKWARD);
    }
    consumer = consumer();
    assertThat(consumer.consume(3)).containsExactly("requeued", "unread 1", "unread 2");
    finish(consumer, 0);
    assertThat(world.shared.stats().discards().total(Discards.Reason.LOST)).isZero();

    restartAfter(Duration.ofHours(1));
    awaitStored(0);
  }

  private <A> A answer(PartitionRequest request, Class<A> kind) {
    return kind.cast(((PartitionReply.Answered) world.ask(request)).answer());
  }

  /** The number of messages that a rewind reports. */
  private long replayedFrom(Instant time) {
    long offset = answer(new FindPosition(SeekTarget.time(time), 0), Position.class).offset();
    var to = List.of(new Destination(0, offset, Direction.BACKWARD));
    long undelivered = answer(new PreviewReplay(Optional.of(C), to), Undelivered.class).count();
    return answer(new SeekChannel(C, 0, to, DiscardPolicy.DRY_RUN), SeekResult.class)
        .withoutUndelivered(undelivered)
        .replayed();
  }

  private void make(Mistake mistake) {
    switch (mistake) {
      case EMPTY_CHANNEL -> world.apply(new Change.EmptyChannel(C));
      case EMPTY_TOPIC -> world.apply(new Change.EmptyTopic());
      case SEEK_TO_END -> seek(end(), Direction.FORWARD);
      case DELETE_CHANNEL -> world.apply(new DeleteChannel(C));
      case SKIP -> {
        skip(true);
        skip(false);
      }
    }
  }

  private void skip(boolean isOn) {
    Await.until("all is skipped", () -> isOn || world.stats("c").value(Count.DEPTH) == 0);
    SettingValues skip = SettingValues.of(Map.of("skip", String.valueOf(isOn)));
    world.configure(new TopicConfig(SettingValues.NONE, Map.of(C, skip)));
  }

  private long end() {
    return world.extent().segments().get(world.extent().segments().size() - 1).endOffset();
  }

  private void seek(long offset, Direction direction) {
    var to = List.of(new Destination(0, offset, direction));
    assertThat(world.ask(new SeekChannel(C, 0, to, DiscardPolicy.CONFIRMED)))
        .isInstanceOf(PartitionReply.Answered.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void heldMessagesCanBeReplayedAfterAMistake(boolean isEmptied) {
    world.start(false);
    world.publish("held");
    restartAfter(AGE.multipliedBy(2));
    if (isEmptied) {
      world.apply(new Change.EmptyTopic());
    }
    world.apply(new CreateChannel(C, List.of(new PartitionOffset(0, end()))));
    restartAfter(DAY);
    awaitSealed();
    clean();
    seek(0, Direction.BACKWARD);
    assertThat(consumer().consume(1)).containsExactly("held");
  }

  @Test
  void aBacklogThatIsSkippedWhenItsTopicIsUnpausedCanBeReplayed() {
    world.start(true, "c");
    world.publish("held");
    restartAfter(AGE.multipliedBy(2));
    skip(true);
    world.apply(new PauseTopic(false));
    skip(false);
    restartAfter(DAY);
    awaitSealed();
    clean();
    seek(0, Direction.BACKWARD);
    assertThat(consumer().consume(1)).containsExactly("held");
  }

  /** This is how a redrive finishes dead letters. */
  @Test
  void aChannelWithoutConsumersPassesTheGapsOfARewind() {
    world.start(false, "c");
    world.publish("kept", "finished", "kept", "finished");
    TestConsumer consumer = consumer();
    long first = consumer.next().offset();
    consumer.finish(consumer.next());
    consumer.next();
    consumer.finish(consumer.next());
    Await.until("two are left", () -> world.stats("c").value(Count.IN_FLIGHT), n -> n == 2);
    restartAfter(AGE);
    awaitStored(2);

    make(Mistake.EMPTY_CHANNEL);
    seek(0, Direction.BACKWARD);
    world.apply(new FinishDeadLetters(0, C, List.of(first, first + 2)));
    Await.until("nothing is left", () -> world.stats("c").value(Count.DEPTH), n -> n == 0);
  }

  @Test
  void emptyingAnEmptyChannelRetainsNothing() {
    world.start(false, "c");
    world.publish("finished");
    finish(consumer(), 1);
    restartAfter(AGE.minusHours(1));
    world.apply(new Change.EmptyChannel(C));
    restartAfter(Duration.ofHours(1));
    awaitStored(0);
  }
}
