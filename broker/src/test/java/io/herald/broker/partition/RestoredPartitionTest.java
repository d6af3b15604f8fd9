package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.redrive.ReadDeadLetters;
import io.herald.broker.redrive.ReadDeadLetters.DeadLettersRead;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A partition restored from a backup has a gap in its offsets, which must not be counted as
 * messages.
 */
@Isolated("replaces the clock of the process")
class RestoredPartitionTest {
  private static final Duration RETENTION = Duration.ofDays(3);
  private static final long LONG = 60_000;

  private final SimulatedClock clock = new SimulatedClock();
  @TempDir private Path directory;
  private PartitionWorld world;

  @AfterEach
  void stop() {
    world.close();
    clock.close();
  }

  private void start(String store, boolean isPaused) {
    Limits limits = new Limits(1, 1 << 20, RETENTION, 0); // a segment for each message
    world = PartitionWorld.embedded(directory, "orders", limits, "--store=" + store);
    clock.pass(Duration.ofMillis(Math.max(0, world.id.incarnation() - NodeClock.millis())));
    world.start(isPaused, "c");
  }

  private void restoreAfter(Duration time, boolean isPaused) {
    world.drain();
    world.stop();
    clock.pass(time);
    world.restoredAt(NodeClock.millis());
    world.start(isPaused, "c");
  }

  private <A> A ask(PartitionRequest request, Class<A> kind) {
    return kind.cast(((PartitionReply.Answered) world.ask(request)).answer());
  }

  private PartitionContents contents() {
    return ask(new DescribePartition(), PartitionDescription.class).contents();
  }

  private ChannelMessageCounts counts() {
    ChannelMessageCounts counts =
        ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()), PartitionMessageCounts.class)
            .channels()
            .get(0);
    assertThat(counts.differences()).isEmpty();
    return counts;
  }

  private SeekResult seek(long offset) {
    List<Destination> to = List.of(new Destination(0, offset, Direction.EITHER));
    return ask(
        new SeekChannel(new ChannelName("c"), 0, to, DiscardPolicy.CONFIRMED), SeekResult.class);
  }

  @ParameterizedTest(name = "{0}, paused: {1}")
  @CsvSource({"embedded, false", "embedded, true", "cassandra, false"})
  void offsetsSkipAheadOncePerRestoreAndAllCountsStayRight(String store, boolean isPaused) {
    start(store, isPaused);
    world.publish("one");
    restoreAfter(Duration.ofDays(1), isPaused);
    world.publish("two");
    restoreAfter(Duration.ofDays(1), isPaused);
    world.publish("three");
    world.stop();
    world.start(isPaused, "c"); // the mark is still there
    world.publish("four");
    assertThat(contents().messages()).isEqualTo(4);
    assertThat(contents().held()).isEqualTo(isPaused ? 4 : 0);
    assertThat(contents().channels().get(0).lagMessages()).isEqualTo(4);
    world.apply(new PauseTopic(false));
    assertThat(contents().channels().get(0).depth()).isEqualTo(4);
    assertThat(counts().published()).isEqualTo(4);
    assertThat(counts().ready()).isEqualTo(4);

    TestConsumer consumer = world.subscribe("c", LONG).ready(9);
    List<Received> all =
        List.of(consumer.next(), consumer.next(), consumer.next(), consumer.next());
    assertThat(all).extracting(Received::body).containsExactly("one", "two", "three", "four");
    long aDayAtFullSpeed = 250_000L * 86_400;
    assertThat(all.get(1).offset()).isGreaterThan(all.get(0).offset() + aDayAtFullSpeed);
    assertThat(all.get(2).offset()).isGreaterThan(all.get(1).offset() + aDayAtFullSpeed);
    assertThat(all.get(3).offset()).isEqualTo(all.get(2).offset() + 1);
    assertThat(ask(new FindPosition(SeekTarget.count(2), 0), FindPosition.Position.class).offset())
        .isEqualTo(all.get(2).offset());
    all.subList(1, 4).forEach(consumer::finish);
    Await.until("three are finished", this::counts, counts -> counts.finished() == 3);
    world.drain();
    world.stop();
    world.start(false, "c");
    assertThat(counts().finished()).isEqualTo(3);
    assertThat(seek(all.get(0).offset()).replayed()).isEqualTo(3);
    assertThat(seek(all.get(3).offset()).skipped()).isEqualTo(3);
  }

  @Test
  void deadLettersAndTheLastMessagesAreFoundAcrossAGapInOneRequest() {
    start("embedded", false);
    world.publish("one", "two");
    restoreAfter(Duration.ofDays(1), false);
    world.publish("three");
    ChannelName channel = new ChannelName("c");
    var read = new ReadDeadLetters(0, channel, 0, 250, true);
    DeadLettersRead unread = ask(read, DeadLettersRead.class);
    assertThat(unread.messages()).hasSize(3);
    assertThat(unread.lost()).isEmpty();
    assertThat(unread.next()).isEqualTo(unread.end());
    assertThat(ask(new FindPosition(SeekTarget.last(2), 0), FindPosition.Position.class).offset())
        .isEqualTo(MessageId.offset(unread.messages().get(1).id()));

    TestConsumer consumer = world.subscribe("c", LONG).ready(3);
    List.of(consumer.next(), consumer.next(), consumer.next())
        .forEach(each -> assertThat(each.attempts()).isOne());
    DeadLettersRead inFlight = ask(read, DeadLettersRead.class);
    assertThat(inFlight.messages()).hasSize(3);
    assertThat(inFlight.next()).isEqualTo(inFlight.end());
  }

  @Test
  void aFullTopicDropsNoMoreMessagesThanItHas() {
    start("embedded", false);
    world.publish("one");
    restoreAfter(Duration.ofDays(1), false);
    world.publish("two");
    SettingValues full =
        SettingValues.of(Map.of("limit-bytes", "1MiB", "when-full", "drop-oldest"));
    world.configure(new TopicConfig(full, Map.of()));
    world.publish("x".repeat(1 << 20));
    Await.until(
        "all are dropped",
        () -> world.stats("c").value(Count.DEPTH) == 0 && counts().dropped() == 3);
  }

  @Test
  void messagesInAnOldBackupAreKeptForAnotherRetentionPeriod() {
    start("embedded", false);
    world.publish("one", "two");
    world.subscribe("c", LONG).ready(9).consume(2);
    restoreAfter(RETENTION.multipliedBy(5), false);
    clock.pass(RETENTION.minusHours(1));
    world.housekeep();
    world.housekeep();
    assertThat(seek(contents().nextOffset()).skipped()).isZero();
    assertThat(contents().messages()).isEqualTo(2);
    clock.pass(Duration.ofHours(1));
    Await.until("it is deleted", () -> contents().messages() == 0);
    counts();
  }

  @Test
  void aTopicThatWasCreatedWhileTheClockWasAheadSkipsOffsetsToo() {
    start("embedded", false);
    world.publish("one");
    long next = contents().nextOffset();
    clock.error(Duration.ofDays(-365));
    clock.restart(directory.resolve("clock"));
    restoreAfter(Duration.ofDays(1), false);
    world.publish("two");
    assertThat(contents().nextOffset()).isGreaterThan(next + (1L << 32));
  }
}
