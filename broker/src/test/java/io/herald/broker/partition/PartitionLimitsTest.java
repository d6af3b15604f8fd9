package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.stats.Count.IN_FLIGHT;
import static io.herald.broker.stats.Count.STORED_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.Subscriber;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests a partition at its limits, with small segments, small caches and slow consumers. */
@Isolated("reads the whole log")
class PartitionLimitsTest {
  private static final long LONG = 60_000;
  private static final String BODY = "x".repeat(200);

  @TempDir Path directory;

  private static List<String> bodies(int from, int to) {
    List<String> bodies = new ArrayList<>();
    for (int n = from; n < to; n++) {
      bodies.add(n + BODY);
    }
    return bodies;
  }

  private static void publish(PartitionWorld world, int from, int to) {
    for (int n = from; n < to; n += 20) {
      long token = world.append(0, bodies(n, Math.min(to, n + 20)));
      world.expectAppended(token);
    }
  }

  @Test
  void aLaggingChannelReadsItsBacklogAcrossManySegmentsAndARestart() {
    Limits small = new Limits(20_000, 8000, Duration.ofDays(1), 0);
    try (PartitionWorld world = PartitionWorld.embedded(directory, "lag", small)) {
      world.start(false);
      world.open("c");
      publish(world, 0, 600);
      TestConsumer c = world.subscribe("c", LONG).ready(50);
      assertThat(c.consume(250)).isEqualTo(bodies(0, 250));
      world.drain();
    }
    try (PartitionWorld world = PartitionWorld.embedded(directory, "lag", small)) {
      world.start(false, "c");
      publish(world, 600, 700);
      TestConsumer c = world.subscribe("c", LONG).ready(50);
      List<String> rest = c.consume(450);
      assertThat(rest).containsExactlyInAnyOrderElementsOf(bodies(250, 700));
      c.expectNothing();
    }
  }

  @Test
  void retentionDeletesOnlySegmentsThatEveryChannelHasFinished() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "old", new Limits(5000, 1 << 20, Duration.ZERO, 0))) {
      world.start(false);
      world.open("fast");
      world.open("slow");
      publish(world, 0, 200);
      assertThat(world.subscribe("fast", LONG).ready(100).consume(200)).hasSize(200);
      TestConsumer slow = world.subscribe("slow", LONG).ready(100);
      assertThat(slow.consume(100)).isEqualTo(bodies(0, 100));
      awaitStoredBytesBelow(world, 35_000);
      assertThat(slow.consume(100)).isEqualTo(bodies(100, 200));
      awaitStoredBytesBelow(world, 6_000);
    }
  }

  private static void awaitStoredBytesBelow(PartitionWorld world, long limit) {
    Await.until(
        "fewer than " + limit + " bytes are stored",
        () -> world.shared.stats().topic(world.id.topic()).value(STORED_BYTES),
        bytes -> bytes < limit);
  }

  @Test
  void aFullTopicRejectsPublishesUntilItsMessagesAreFinished() {
    try (PartitionWorld world =
        PartitionWorld.embedded(
            directory, "full", new Limits(2000, 1 << 20, Duration.ofDays(1), 20_000))) {
      world.start(false);
      world.open("c");
      publish(world, 0, 100);
      long token = world.append(0, List.of("too much"));
      AppendReply.Rejected rejected =
          world.publisher.expectMessageClass(AppendReply.Rejected.class, TIMEOUT);
      assertThat(rejected.token()).isEqualTo(token);
      assertThat(rejected.reason())
          .matches("topic full is full: partition 0 has \\d+ bytes, its retention-bytes is 20000");
      assertThat(world.subscribe("c", LONG).ready(200).consume(100)).isEqualTo(bodies(0, 100));
      awaitStoredBytesBelow(world, 20_000);
      world.publish("again");
    }
  }

  @Test
  void deliveryToAConsumerIsSuspendedUntilItReads() {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "slow", Limits.WIDE)) {
      world.start(false);
      world.open("c");
      TestConsumer c = world.subscribe("c", LONG).ready(2500);
      publish(world, 0, 2400); // 570 KB of frames
      List<Received> got = new ArrayList<>();
      long bytes = 0;
      while (bytes <= Subscriber.UNWRITTEN_BYTES_MAX) {
        got.add(c.next());
        bytes += got.get(got.size() - 1).frameBytes();
      }
      c.connection.expectNoMessage(Duration.ofMillis(200));
      assertThat(world.stats("c").value(IN_FLIGHT)).isBetween(600L, 2100L);
      for (int n = 0; n < 2400; n++) {
        if (n == got.size()) {
          got.add(c.next());
        }
        c.finish(got.get(n)); // also reports that its bytes have been written
      }
      assertThat(got).extracting(Received::body).isEqualTo(bodies(0, 2400));
    }
  }

  @Test
  void anEphemeralTopicKeepsItsNewestMessages() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "tmp#ephemeral", Limits.WIDE, "--mem-queue-size=100")) {
      world.start(false);
      world.open("c");
      publish(world, 0, 1000);
      TestConsumer c = world.subscribe("c", LONG);
      List<String> got = new ArrayList<>();
      LoggingTestKit.warn("messages") // a slow consumer would otherwise cause many log lines
          .withOccurrences(0)
          .expect(
              world.kit.system(),
              () -> {
                c.ready(2000);
                while (!got.contains("999" + BODY)) {
                  got.addAll(c.consume(1));
                }
                return null;
              });
      assertThat(got)
          .hasSizeLessThanOrEqualTo(120)
          .endsWith(bodies(900, 1000).toArray(String[]::new));
      c.expectNothing();
      publish(world, 1000, 1020);
      assertThat(c.consume(20)).isEqualTo(bodies(1000, 1020));
    }
  }

  @Test
  void aChannelLimitsItsConsumersAndAcceptsAnotherWhenOneLeaves() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "crowd", Limits.WIDE, "--max-channel-consumers=1")) {
      world.start(false);
      world.open("c");
      TestConsumer first = world.subscribe("c", LONG);
      TestConsumer second = new TestConsumer(world, "c", LONG);
      world.tell(new PartitionProtocol.Subscribe(new ChannelName("c"), 0, second.consumer()));
      second.connection.expectMessage(
          TIMEOUT, new SubscribeFailed(0, "consumers for crowd:c exceeds limit of 1"));
      first.leave();
      world.publish("one");
      assertThat(world.subscribe("c", LONG).ready(1).consume(1)).containsExactly("one");
    }
  }
}
