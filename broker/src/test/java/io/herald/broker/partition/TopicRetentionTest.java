package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.stats.Count.DROPPED;
import static io.herald.broker.stats.Count.STORED_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.channel.Channel;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.seek.SeekChannel;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests how a topic's settings retain, reject and drop messages, with the embedded store. */
@Isolated("reads the whole log")
class TopicRetentionTest {
  private static final ChannelName C = new ChannelName("c");
  private static final long LONG = 60_000;
  private static final String BODY = "x".repeat(200);
  private static final int MESSAGE_BYTES = 231; // at least

  /** Small segments, and batches that do not stay in memory. */
  private static final Limits SMALL = new Limits(4_000, 1, Duration.ofDays(1), 0);

  @TempDir private Path directory;
  private PartitionWorld world;

  @BeforeEach
  void start() {
    world = PartitionWorld.embedded(directory, "orders", SMALL);
    world.start(false);
  }

  @AfterEach
  void close() {
    world.close();
  }

  private static TopicConfig config(String... namesAndValues) {
    Map<String, String> values = new java.util.TreeMap<>();
    for (int n = 0; n < namesAndValues.length; n += 2) {
      values.put(namesAndValues[n], namesAndValues[n + 1]);
    }
    return new TopicConfig(SettingValues.of(values), Map.of());
  }

  private void configure(String... namesAndValues) {
    world.configure(config(namesAndValues));
  }

  private void publish(int from, int to) {
    for (int n = from; n < to; n += 10) {
      List<String> bodies = new ArrayList<>();
      for (int m = n; m < Math.min(to, n + 10); m++) {
        bodies.add(m + BODY);
      }
      long token = world.append(0, bodies);
      world.expectAppended(token);
    }
  }

  private long storedBytes() {
    return world.shared.stats().topic(world.id.topic()).value(STORED_BYTES);
  }

  /** Waits until the partition is below a limit of 20,000 bytes; at or above it, it drops again. */
  private void awaitLastDrop() {
    Await.until("the topic is no longer full", () -> storedBytes(), seen -> seen < 20_000);
  }

  /** The total size of the segment files. */
  private long fileBytes() {
    try (Stream<Path> files = Files.walk(directory.resolve("journal"))) {
      return files
          .filter(file -> file.getParent().getFileName().toString().contains("segment"))
          .mapToLong(TopicRetentionTest::size)
          .sum();
    } catch (IOException | UncheckedIOException goneMeanwhile) {
      return Long.MAX_VALUE;
    }
  }

  private static long size(Path file) {
    try {
      return Files.size(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private PartitionMessageCounts checkedCounts() {
    PartitionReply reply = world.ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()));
    return (PartitionMessageCounts) ((PartitionReply.Answered) reply).answer();
  }

  private ChannelMessageCounts countsOfC() {
    PartitionMessageCounts all = checkedCounts();
    ChannelMessageCounts checkedCounts = all.channels().get(0);
    assertThat(checkedCounts.differences()).isEmpty();
    assertThat(
            checkedCounts.finished()
                + checkedCounts.dropped()
                + checkedCounts.ready()
                + checkedCounts.inFlight()
                + checkedCounts.deferred())
        .isEqualTo(all.endOffset() - checkedCounts.fromOffset());
    return checkedCounts;
  }

  @Test
  void messagesExpireInATopicWithoutChannels() {
    publish(0, 200);
    long before = storedBytes();
    configure("ttl", "1ms", "retention-age", "1ms");
    Await.until(
        "nothing but the open segment is left", () -> storedBytes(), seen -> seen < before / 4);
    world.open("late");
    TestConsumer late = world.subscribe("late", LONG).ready(9);
    configure("ttl", "0");
    publish(200, 210);
    assertThat(late.consume(1)).first().asString().startsWith("200");
  }

  @Test
  void aRunningPartitionFollowsTheRetentionThatItsClusterAgreesOn() {
    world.open("c");
    publish(0, 200);
    world.subscribe("c", LONG).ready(200).consume(200);
    long before = storedBytes();
    world.agreeOn(Map.of("retention-age", "1ms"));
    Await.until("old segments are gone", () -> storedBytes(), seen -> seen < before / 4);
  }

  /**
   * One in fifty messages is unfinished, which would pin their 17-message segments and all later
   * ones.
   */
  @Test
  void oldSegmentsWithFewUnfinishedMessagesAreCompacted() {
    world.open("c");
    TestConsumer consumer = world.subscribe("c", LONG).ready(2500);
    List<String> unfinished = new ArrayList<>();
    world.expectAppended(world.append(System.currentTimeMillis() + 3_600_000, List.of("later")));
    publish(0, 400);
    for (int n = 0; n < 400; n++) {
      Received message = consumer.next();
      if (n % 50 == 7) {
        consumer.requeue(message, 0);
        unfinished.add(message.body());
        consumer.ready(2500 - n);
      } else {
        consumer.finish(message);
      }
    }
    consumer.leave();
    // Messages whose FIN is not stored yet would also survive compaction, and stay with the others.
    Await.until(
        "every FIN is stored",
        () -> countsOfC(),
        seen ->
            seen.finished() == 400 - unfinished.size()
                && seen.cursor() == ChannelMessageCounts.Cursor.CURRENT);
    configure("retention-age", "1ms");
    Await.until("old segments are gone", () -> fileBytes(), seen -> seen < 6_000 + 9 * 400);
    assertThat(countsOfC().deferred()).isEqualTo(1);

    world.stop();
    world.start(false, "c");
    assertThat(countsOfC().ready()).isEqualTo(unfinished.size());
    TestConsumer next = world.subscribe("c", LONG).ready(100);
    assertThat(next.consume(unfinished.size())).containsExactlyInAnyOrderElementsOf(unfinished);
    next.expectNothing();
  }

  @Test
  void aCompactedMessageKeepsItsKeyAndHeaders() {
    world.open("c");
    TestConsumer consumer = world.subscribe("c", LONG).ready(2500);
    Headers headers = Headers.ofAll("{\"a\":\"1\"}", 3).withKey("José", 3);
    List<String> batch = List.of("before", "kept", "after");
    long first =
        world
            .expectAppended(world.append(0, batch, PublishMetadata.UNKNOWN.with(headers)))
            .firstId();
    publish(0, 100);
    for (int n = 0; n < 103; n++) {
      Received message = consumer.next();
      if (!message.body().equals("kept")) {
        consumer.finish(message);
      }
    }
    Await.until(
        "every FIN is stored",
        () -> countsOfC(),
        seen -> seen.finished() == 102 && seen.cursor() == ChannelMessageCounts.Cursor.CURRENT);
    configure("retention-age", "1ms");
    Await.until("the message before it is gone", () -> traced(first).isEmpty());

    world.stop();
    world.start(false, "c");
    assertThat(traced(first + 1).map(message -> message.key() + " " + message.headers()))
        .contains("José {\"a\":\"1\"}");
  }

  private Optional<StoredMessage> traced(long id) {
    return world.ask(new TraceMessage(id, 10)) instanceof PartitionReply.Answered answered
        ? Optional.of(((TraceMessage.MessageTrace) answered.answer()).message())
        : Optional.empty();
  }

  @Test
  void theTtlOfADeferredMessageBeginsWhenItIsDue() {
    long due = System.currentTimeMillis() + 1_000;
    world.expectAppended(world.append(due, List.of("later")));
    publish(0, 200);
    long before = storedBytes();
    configure("ttl", "1ms", "retention-age", "1ms");
    Await.until(
        "nothing but the open segment is left", () -> storedBytes(), seen -> seen < before / 4);
    assertThat(System.currentTimeMillis()).isGreaterThanOrEqualTo(due);
  }

  @Test
  void aChangedRetentionAgeAppliesAtTheNextCheckAndFilesShrink() {
    world.open("c");
    publish(0, 200);
    TestConsumer c = world.subscribe("c", LONG).ready(100);
    assertThat(c.consume(200)).hasSize(200);
    long before = fileBytes();
    assertThat(before).isGreaterThan(200 * MESSAGE_BYTES);
    configure("retention-age", "0s");
    Await.until("old files are deleted", () -> fileBytes(), seen -> seen < before / 4);
    Await.until("fewer bytes are stored", () -> storedBytes(), seen -> seen < 4_000);
    configure();
    publish(200, 300);
    assertThat(c.consume(100)).hasSize(100);
    publish(300, 310); // written, and checked once more
    assertThat(storedBytes()).isGreaterThan(100 * MESSAGE_BYTES);
  }

  @Test
  void finishedMessagesAreKeptUpToTheSizeLimitAndUnfinishedOnesBeyondIt() {
    world.open("c");
    configure("retention-bytes", "20000");
    publish(0, 200);
    TestConsumer c = world.subscribe("c", LONG).ready(100);
    assertThat(storedBytes()).isGreaterThan(200 * MESSAGE_BYTES);
    assertThat(c.consume(200)).hasSize(200);
    Await.until("fewer bytes are stored", () -> storedBytes(), seen -> seen < 20_000);
    assertThat(storedBytes()).isGreaterThan(10_000);
  }

  @Test
  void aTinyRetentionSizeDoesNotCreateASegmentPerPublish() {
    world.open("c");
    configure("retention-bytes", "1");
    for (int n = 0; n < 100; n++) {
      world.expectAppended(world.append(0, List.of("x")));
    }
    try (Stream<Path> logs = Files.list(directory.resolve("journal"))) {
      assertThat(logs.filter(log -> log.getFileName().toString().contains("segment")))
          .hasSizeBetween(2, 40);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aFullTopicReportsItsNameLimitAndSize() {
    world.open("c");
    publish(0, 100);
    configure("limit-bytes", "20000");
    long token = world.append(0, List.of("too much"));
    AppendReply.Rejected rejected =
        world.publisher.expectMessageClass(AppendReply.Rejected.class, TIMEOUT);
    assertThat(rejected.token()).isEqualTo(token);
    assertThat(rejected.reason())
        .matches("topic orders is full: partition 0 has \\d+ bytes, its limit-bytes is 20000");
    configure("limit-bytes", "1000000");
    publish(100, 101);
    assertThat(world.subscribe("c", LONG).ready(10).consume(101)).hasSize(101);
    assertThat(countsOfC().dropped()).isZero();
  }

  @Test
  void aFullTopicDropsItsOldestMessagesAndEveryChannelSkipsThem() {
    world.open("c");
    world.open("quick");
    TestConsumer quick = world.subscribe("quick", LONG).ready(100);
    TestConsumer c = world.subscribe("c", LONG).ready(2);
    configure("limit-bytes", "20000", "when-full", "drop-oldest");
    publish(0, 20);
    assertThat(quick.consume(20)).hasSize(20);
    Received first = c.next();
    Received second = c.next();
    c.requeue(second, 3_600_000);
    Received third = c.next();
    publish(20, 300);
    Await.until("messages are dropped", () -> world.stats("c").value(DROPPED), seen -> seen > 100);
    awaitLastDrop();
    Await.until("old files are deleted", () -> fileBytes() < 30_000);
    c.ready(0);
    assertThat(countsOfC().dropped()).as("the channel has heard of it").isPositive();
    c.forget();
    for (Received gone : List.of(first, third)) {
      c.finish(gone);
      assertThat(c.expectFailure().failures().get(0).code()).isEqualTo(ErrorCode.E_FIN_FAILED);
    }
    ChannelMessageCounts checkedCounts = countsOfC();
    assertThat(checkedCounts.dropped()).isEqualTo(world.stats("c").value(DROPPED));
    assertThat(checkedCounts.deferred()).as("its segment is gone").isZero();

    TestConsumer heir = world.subscribe("c", LONG).ready(500);
    c.leave();
    long left = 300 - checkedCounts.dropped();
    List<String> rest = heir.consume((int) left);
    assertThat(rest).doesNotHaveDuplicates().contains("299" + BODY);
    assertThat(rest).doesNotContain(first.body(), second.body(), third.body());
    assertThat(countsOfC().finished()).isEqualTo(left);
    heir.expectNothing();
  }

  @Test
  void droppedMessagesStayDroppedAndCountedAfterARestart() {
    world.open("c");
    configure("limit-bytes", "20000", "when-full", "drop-oldest");
    publish(0, 300);
    awaitLastDrop();
    long dropped = countsOfC().dropped();
    assertThat(dropped).isPositive();
    long first = checkedCounts().firstOffset();
    world.drain();
    world.stop();
    world.start(false, "c");
    assertThat(checkedCounts().firstOffset()).isEqualTo(first);
    Await.until(
        "the cursor is recovered",
        () -> countsOfC().cursor(),
        seen -> seen == ChannelMessageCounts.Cursor.CURRENT);
    assertThat(countsOfC().dropped()).isEqualTo(dropped);
    TestConsumer c = world.subscribe("c", LONG).ready(10);
    assertThat(c.next().offset()).isEqualTo(first);
  }

  @Test
  void aCrashRightAfterADropLosesNoCount() {
    world.open("c");
    publish(0, 300);
    configure("limit-bytes", "20000", "when-full", "drop-oldest");
    world.append(0, List.of("one more"));
    world.publisher.receiveMessage(TIMEOUT);
    world.stop(); // at any point in the three steps
    world.start(false, "c");
    Await.until(
        "the cursor is stored",
        () -> countsOfC().cursor(),
        seen -> seen == ChannelMessageCounts.Cursor.CURRENT);
    PartitionMessageCounts all = checkedCounts();
    ChannelMessageCounts checkedCounts = countsOfC();
    assertThat(checkedCounts.dropped()).isEqualTo(all.firstOffset() - checkedCounts.fromOffset());
    assertThat(checkedCounts.ready()).isEqualTo(all.endOffset() - all.firstOffset());
  }

  @Test
  void aSeekToDroppedMessagesIsRejected() {
    world.open("c");
    long first = checkedCounts().firstOffset();
    configure("limit-bytes", "20000", "when-full", "drop-oldest");
    publish(0, 300);
    Await.until("messages are dropped", () -> checkedCounts().firstOffset(), seen -> seen > first);
    SeekChannel seek =
        new SeekChannel(
            C, 0, List.of(new Destination(0, first, Direction.EITHER)), DiscardPolicy.CONFIRMED);
    PartitionReply.Rejected rejected = (PartitionReply.Rejected) world.ask(seek);
    assertThat(rejected.reason().reason()).isEqualTo(Reason.INVALID);
    assertThat(rejected.reason()).hasMessageContaining("partition 0 now starts at offset");
  }

  @Test
  void messagesHeldForAFirstChannelAreAlsoDropped() {
    configure("limit-bytes", "20000", "when-full", "drop-oldest");
    publish(0, 300);
    awaitLastDrop();
    long first = checkedCounts().firstOffset();
    world.open("c");
    TestConsumer c = world.subscribe("c", LONG).ready(10);
    assertThat(c.next().offset()).isEqualTo(first);
    assertThat(countsOfC().dropped()).as("they belonged to no channel").isZero();
  }

  @Test
  void aPausedTopicDropsForItsChannels() {
    world.open("c");
    world.apply(new PauseTopic(true));
    configure("limit-bytes", "20000", "when-full", "drop-oldest");
    publish(0, 300);
    awaitLastDrop();
    world.apply(new PauseTopic(false));
    long first = checkedCounts().firstOffset();
    TestConsumer c = world.subscribe("c", LONG).ready(10);
    assertThat(c.next().offset()).isEqualTo(first);
    ChannelMessageCounts checkedCounts = countsOfC();
    assertThat(checkedCounts.dropped()).isEqualTo(first - checkedCounts.fromOffset());
  }

  @Test
  void lostMessagesAreLoggedByTheChannelLogger() {
    world.open("c");
    boolean isLost =
        LoggingTestKit.warn("the topic is full; dropped")
            .withLoggerName(Channel.class.getName())
            .withOccurrences(1)
            .expect(
                world.kit.system(),
                () -> {
                  publish(0, 200);
                  configure("limit-bytes", "20000", "when-full", "drop-oldest");
                  Await.until(
                      "messages are dropped", () -> countsOfC().dropped(), seen -> seen > 0);
                  return true;
                });
    assertThat(isLost).isTrue();
  }
}
