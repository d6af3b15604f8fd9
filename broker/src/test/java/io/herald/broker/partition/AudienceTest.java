package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEPTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.SeekResult;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Messages that are for one channel only. */
class AudienceTest {
  private static final long NEVER_MILLIS = 600_000;
  private static final PublishMetadata FOR_C =
      PublishMetadata.of("10.0.0.7:1").to(new ChannelName("c"));

  /** Everything is read from the store. */
  private static final Limits NARROW = new Limits(1 << 26, 1, Duration.ofDays(1), 0);

  @TempDir Path directory;
  private PartitionWorld world;

  private void start(Limits limits) {
    world = PartitionWorld.embedded(directory, "orders", limits);
    world.start(false, "c", "other");
  }

  @AfterEach
  void close() {
    world.close();
  }

  private void publishForC(String... bodies) {
    world.expectAppended(world.append(0, List.of(bodies), FOR_C));
  }

  private long depth(String channel) {
    return world.stats(channel).partition(0).value(DEPTH);
  }

  @Test
  void onlyTheChannelTheyAreForGetsThem() {
    start(Limits.WIDE);
    TestConsumer c = world.subscribe("c", NEVER_MILLIS).ready(10);
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    world.publish("one");
    publishForC("two", "three");
    world.publish("four");
    assertThat(List.of(c.next().body(), c.next().body(), c.next().body(), c.next().body()))
        .containsExactly("one", "two", "three", "four");
    assertThat(List.of(other.next().body(), other.next().body())).containsExactly("one", "four");
  }

  @Test
  void theyDoNotCountAsDepthOfOtherChannelsEvenWithoutConsumersOrWithABacklog() {
    start(Limits.WIDE);
    publishForC("one", "two");
    Await.until("depth of c", () -> depth("c"), seen -> seen == 2);
    Await.until("nothing for the other", () -> depth("other"), seen -> seen == 0);
    world.publish("three");
    publishForC("four", "five");
    Await.until("depth of c", () -> depth("c"), seen -> seen == 5);
    Await.until("one for the other", () -> depth("other"), seen -> seen == 1);
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    assertThat(other.next().body()).isEqualTo("three");
    Await.until("it is read", () -> depth("other"), seen -> seen == 0);
  }

  @Test
  void theyAreStillForOneChannelWhenReadFromTheStoreAfterARestart() {
    start(NARROW);
    world.publish("one");
    publishForC("two", "three");
    world.publish("four");
    world.drain();
    world.close();
    start(NARROW);
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    assertThat(List.of(other.next().body(), other.next().body())).containsExactly("one", "four");
    TestConsumer c = world.subscribe("c", NEVER_MILLIS).ready(10);
    assertThat(List.of(c.next().body(), c.next().body())).containsExactly("one", "two");
  }

  /** The range exceeds the addressed batch, because the index of today's logs already has that. */
  @ParameterizedTest
  @CsvSource({"nsqd, 0", "10.0.0.7:1, 1"})
  void theRangesOfAnEarlierImportApplyOnlyToItsLog(String publisher, int depthOfOther) {
    start(Limits.WIDE);
    var forC = PublishMetadata.of(publisher).to(new ChannelName("c"));
    world.expectAppended(world.append(0, List.of("one"), forC));
    world.publish("two");
    long first = world.extent().segments().get(0).baseOffset();
    var range = Map.of("imported-" + first, (first + 2) + " c");
    TopicState state = world.store(new ConfigChange(Optional.empty(), range));
    world.drain();
    world.close();
    world = PartitionWorld.embedded(directory, "orders", Limits.WIDE);
    world.start(state);
    Await.until("depth of c", () -> depth("c"), seen -> seen == 2);
    world.publish("three", "four");
    Await.until("depth of the other", () -> depth("other"), seen -> seen == depthOfOther + 2);
  }

  /** The backlogs are in sealed segments and in the open one, which nothing has snapshotted. */
  @ParameterizedTest
  @ValueSource(strings = {"--store=embedded", "--store=cassandra"})
  void otherChannelsNeitherCountNorReadThemAfterACrash(String store) {
    Limits limits = new Limits(7 << 20, 1, Duration.ofDays(1), 0);
    world = PartitionWorld.embedded(directory, "orders", limits, store);
    world.start(false, "c", "other");
    for (String live : List.of("one", "two")) {
      world.publish(live);
      for (int n = 0; n < 50; n++) {
        publishForC(Collections.nCopies(10, "x".repeat(20_000)).toArray(String[]::new));
      }
    }
    world.close();

    world = PartitionWorld.embedded(directory, "orders", limits, store);
    AtomicInteger batchesRead = new AtomicInteger();
    world.isLost = offset -> batchesRead.incrementAndGet() < 0;
    world.start(false, "c", "other");
    assertThat(lag("c").lagMessages()).isEqualTo(1002);
    assertThat(List.of(lag("other").depth(), lag("other").lagMessages())).containsOnly(2L);
    assertThat(lag("other").lagBytes()).isLessThan(100_000);
    assertCounts("other", 0, 1000, 2);

    batchesRead.set(0);
    world.publish("three");
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    assertThat(other.consume(3)).containsExactly("one", "two", "three");
    assertThat(batchesRead).hasValueLessThan(50);

    Await.until("all are finished", () -> lag("other").lagMessages(), seen -> seen == 0);
    var start =
        new MoveChannel.Destination(0, contents().firstOffset(), MoveChannel.Direction.BACKWARD);
    var rewind = new MoveChannel(new ChannelName("other"), start, DiscardPolicy.REJECT);
    PartitionRequest request = (access, replyTo) -> access.seek(rewind, replyTo);
    assertThat(((SeekResult) ((PartitionReply.Answered) world.ask(request)).answer()).replayed())
        .isEqualTo(3);
    assertThat(other.consume(3)).containsExactly("one", "two", "three");
  }

  @Test
  void aPausedTopicHoldsThemOnlyForTheirChannel() {
    world = PartitionWorld.embedded(directory, "orders", NARROW);
    world.start(true, "c", "other");
    publishForC("one", "two");
    assertThat(lag("c").lagMessages()).isEqualTo(2);
    assertThat(List.of(lag("other").lagMessages(), lag("other").lagBytes())).containsOnly(0L);
    assertThat(lag("other").oldestUnfinishedAgeMs()).isEmpty();
  }

  @Test
  void aChannelWithoutConsumersDoesNotRetainThem() {
    start(new Limits(4_000, 1, Duration.ZERO, 0));
    long first = contents().firstOffset();
    for (int n = 0; n < 10; n++) {
      publishForC("x".repeat(1000));
    }
    world.subscribe("c", NEVER_MILLIS).ready(10).consume(10);
    Await.until("they are deleted", () -> contents().firstOffset(), seen -> seen > first);
  }

  /** The offset of a failed write is used again, and an unconfirmed write may be stored. */
  @Test
  void onlyStoredBatchesAreSkipped() {
    start(NARROW);
    world.failNextWrite();
    world.append(0, List.of("failed"), FOR_C);
    world.publisher.receiveMessage(PartitionWorld.TIMEOUT);
    world.publish("one");
    world.loseNextAnswer();
    world.append(0, List.of("unconfirmed"), FOR_C);
    world.publisher.receiveMessage(PartitionWorld.TIMEOUT);
    world.publish("two");
    assertThat(List.of(lag("c").depth(), lag("other").depth())).containsExactly(3L, 2L);
    assertThat(world.subscribe("other", NEVER_MILLIS).ready(10).consume(2))
        .containsExactly("one", "two");
  }

  private PartitionContents contents() {
    PartitionReply reply = world.ask(new DescribePartition());
    return ((PartitionDescription) ((PartitionReply.Answered) reply).answer()).contents();
  }

  private ChannelLag lag(String channel) {
    return contents().channels().stream()
        .filter(each -> each.channel().value().equals(channel))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void otherChannelsCountThemAsSkippedEvenAfterARestart() {
    start(Limits.WIDE);
    world.publish("one");
    publishForC("two", "three");
    TestConsumer other = world.subscribe("other", NEVER_MILLIS).ready(10);
    other.finish(other.next());
    Await.until(
        "the cursor is stored",
        () -> channelCounts("other").cursor(),
        seen -> seen == ChannelMessageCounts.Cursor.CURRENT);
    assertCounts("other", 1, 2, 0);
    assertCounts("c", 0, 0, 3);
    world.drain();
    world.close();
    start(Limits.WIDE);
    Await.until(
        "the cursor is recovered",
        () -> channelCounts("other").cursor(),
        seen -> seen == ChannelMessageCounts.Cursor.CURRENT);
    assertCounts("other", 1, 2, 0);
    assertCounts("c", 0, 0, 3);
  }

  @Test
  void droppingThemFromAFullTopicIsNotALossForOtherChannels() {
    start(new Limits(4_000, 1 << 26, Duration.ofDays(1), 0)); // small segments
    var settings = SettingValues.of(Map.of("limit-bytes", "20000", "when-full", "drop-oldest"));
    world.configure(new TopicConfig(settings, Map.of()));
    for (int n = 0; n < 300; n++) {
      world.publish(n + "x".repeat(100));
      publishForC(n + "y".repeat(100));
    }
    Await.until("messages are dropped", () -> channelCounts("other").dropped(), seen -> seen > 0);
    // queried one after the other, while segments may still be deleted
    Await.until(
        "half of what c loses is for the other",
        () -> isHalf(channelCounts("other"), channelCounts("c")));
    assertThat(channelCounts("c").skipped()).isZero();
  }

  private static boolean isHalf(ChannelMessageCounts other, ChannelMessageCounts c) {
    return other.cursor() == ChannelMessageCounts.Cursor.CURRENT
        && other.skipped() == 300
        && other.dropped() == c.dropped() / 2;
  }

  private void assertCounts(String channel, long finished, long skipped, long ready) {
    ChannelMessageCounts channelCounts = channelCounts(channel);
    assertThat(List.of(channelCounts.finished(), channelCounts.skipped(), channelCounts.ready()))
        .as("finished, skipped and ready in %s", channel)
        .containsExactly(finished, skipped, ready);
  }

  private ChannelMessageCounts channelCounts(String channel) {
    PartitionReply reply = world.ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()));
    PartitionMessageCounts all =
        (PartitionMessageCounts) ((PartitionReply.Answered) reply).answer();
    ChannelMessageCounts channelCounts =
        all.channels().stream()
            .filter(each -> each.channel().value().equals(channel))
            .findFirst()
            .orElseThrow();
    assertThat(channelCounts.differences()).isEmpty();
    return channelCounts;
  }
}
