package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEFERRED;
import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.OLDEST;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.herald.broker.delivery.Seek;
import io.herald.broker.inspect.CancelMessage;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.redrive.FinishDeadLetters;
import io.herald.broker.request.Applied;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.SeekResult;
import io.herald.broker.stats.TopicStats;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a channel's backlog counters. */
class BacklogStatsTest {
  private static final long LONG = 60_000;
  private static final long MILLI = 1_000_000;
  private static final ChannelName C = new ChannelName("c");

  @TempDir private Path directory;
  private PartitionWorld world;

  @BeforeEach
  void start() {
    start(false);
  }

  private void start(boolean hasChannel) {
    Limits small = new Limits(4096, 1, Duration.ofDays(1), 0); // hardly anything in memory
    world = PartitionWorld.embedded(directory, "orders", small);
    world.start(false, hasChannel ? new String[] {"c"} : new String[0]);
  }

  @AfterEach
  void close() {
    world.close();
  }

  private long oldest() {
    return world.stats("c").value(OLDEST);
  }

  private void awaitOldest(long from, long to) {
    Await.until("the oldest message is shown", this::oldest, at -> at >= from && at < to);
  }

  private static long now() {
    return System.currentTimeMillis() * MILLI;
  }

  @Test
  void theOldestMessageIsShownUntilItIsFinished() {
    world.open("c");
    assertThat(oldest()).isZero();
    long before = now();
    world.publish("one");
    long between = now() + MILLI;
    Await.until("a millisecond has passed", () -> now(), now -> now > between);
    world.publish("two");
    long after = now() + MILLI;
    awaitOldest(before, between);

    TestConsumer consumer = world.subscribe("c", LONG).ready(2);
    Received one = consumer.next();
    Received two = consumer.next();
    consumer.finish(one);
    awaitOldest(between, after);
    assertThat(world.stats("c").value(FINISHED)).isEqualTo(1);

    consumer.requeue(two, LONG);
    awaitOldest(0, 1);
    assertThat(world.stats("c").value(DEFERRED)).isEqualTo(1);
  }

  @Test
  void aDeferredMessageAgesFromItsDueTime() {
    world.open("c");
    long due = System.currentTimeMillis() + 300;
    world.expectAppended(world.append(due, List.of("later")));
    assertThat(oldest()).isZero();
    awaitOldest(due * MILLI, Long.MAX_VALUE);
  }

  /** There are more deferred messages than the channel tracks individually. */
  @Test
  void messagesThatAreFinishedBeforeTheyAreReadAreNotCounted() {
    world.open("c");
    world.publish("stays", "redriven", "stays");
    world.expectAppended(
        world.append(System.currentTimeMillis() + 10 * LONG, Collections.nCopies(1100, "later")));
    awaitBacklog(3, 1100);
    long first = seek(0).was();
    world.apply(new FinishDeadLetters(0, C, List.of(first + 1)));
    for (long offset : new long[] {first + 3, first + 1090, first + 1090}) {
      world.apply(new CancelMessage(MessageId.of(0, offset), C));
    }
    awaitBacklog(2, 1098);
    world.drain();
    close();
    start(true);
    awaitBacklog(2, 1098);
    assertThat(seek(first + 1103).skipped()).isEqualTo(1100);
  }

  @Test
  void messagesForOtherChannelsAreNeitherTheOldestNorSkippedByASeek() {
    world.open("c");
    PublishMetadata redriven = PublishMetadata.UNKNOWN.to(new ChannelName("other"));
    world.expectAppended(world.append(0, List.of("one", "two"), redriven));
    long between = now() + MILLI;
    Await.until("a millisecond has passed", () -> now(), now -> now > between);
    world.publish("three");
    awaitOldest(between, Long.MAX_VALUE);
    assertThat(seek(seek(0).end()).skipped()).isOne();
  }

  /** The result of a seek, without moving the channel. */
  private SeekResult seek(long offset) {
    CompletableFuture<SeekResult> result = new CompletableFuture<>();
    world.apply(
        new ChannelRequest() {
          @Override
          public ChannelName channel() {
            return C;
          }

          @Override
          public void handle(ChannelAccess access, ReplyTarget replyTo) {
            result.complete(SeekResult.from(access, Seek.skipTo(offset)));
            replyTo.answer(Applied.INSTANCE);
          }
        });
    return result.join();
  }

  private void awaitBacklog(long depth, long deferred) {
    Await.until(
        "depth and deferred are " + depth + " and " + deferred,
        () -> List.of(world.stats("c").value(DEPTH), world.stats("c").value(DEFERRED)),
        List.of(depth, deferred)::equals);
  }

  @Test
  void aBacklogIsMeasuredAfterARestart() {
    world.open("c");
    long before = now();
    for (int n = 0; n < 100; n++) {
      world.publish("x".repeat(70));
    }
    world.drain();
    long after = now() + MILLI;
    close();
    start(true);
    awaitOldest(before, after);
    assertThat(backlogBytes()).isEqualTo(100 * (70 + MessageFrame.HEADER_BYTES));

    world.subscribe("c", LONG).ready(10).consume(40);
    Await.until("it is finished", () -> world.stats("c").value(FINISHED), count -> count == 40);
    assertThat((double) backlogBytes())
        .isCloseTo(60 * (70 + MessageFrame.HEADER_BYTES), within(1.));
  }

  private long backlogBytes() {
    TopicStats topic = world.shared.stats().topic(world.id.topic());
    return topic.backlogBytes(world.stats("c"));
  }
}
