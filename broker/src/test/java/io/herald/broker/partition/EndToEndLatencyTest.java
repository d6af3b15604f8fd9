package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.IN_FLIGHT;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.LatencyWindow.Summary;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a FIN contributes to {@code e2e_processing_latency}. */
class EndToEndLatencyTest {
  private static final long LONG = 60_000;

  @TempDir Path directory;

  @Test
  void theTimeFromPublishToFinishIsMeasured() {
    try (PartitionWorld world = world("--e2e-processing-latency-percentile=1.0,0.01")) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", LONG).ready(10);
      long start = System.nanoTime();
      long due = System.currentTimeMillis() + 200;
      world.expectAppended(world.append(due, List.of("deferred")));
      long delayMin = due - System.currentTimeMillis(); // less if storing took a while
      world.expectAppended(world.append(0, List.of("one", "two", "three")));
      Received one = consumer.next();
      consumer.consume(2);
      consumer.requeue(one, 0);
      assertThat(consumer.consume(2)).containsExactly("one", "deferred");
      Summary latency =
          Await.until(
              "all are measured",
              () -> world.stats("c").latency(),
              summary -> summary.count() == 4);
      long slowest = latency.percentiles().get(0).nanos();
      assertThat(slowest)
          .as("includes the delay, as in nsqd")
          .isGreaterThan((delayMin - 10) * 1_000_000);
      assertThat(slowest).isLessThan((System.nanoTime() - start) * 102 / 100);
      assertThat(latency.percentiles().get(1).nanos()).isLessThan(slowest);
    }
  }

  @Test
  void aReplayDoesNotCount() {
    try (PartitionWorld world = world("--e2e-processing-latency-percentile=1.0")) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", LONG).ready(10);
      world.publish("one", "two");
      Received one = consumer.next();
      consumer.finish(one);
      consumer.consume(1);
      ChannelStats stats = world.stats("c");
      Await.until("both are finished", () -> stats.value(FINISHED), count -> count == 2);

      Destination first = new Destination(0, one.offset(), Direction.EITHER);
      world.ask(
          new SeekChannel(
              new ChannelName("c"), PartitionRequest.ALL, List.of(first), DiscardPolicy.CONFIRMED));
      world.publish("three");
      assertThat(consumer.consume(3)).containsExactly("one", "two", "three");

      Await.until("all are finished", () -> stats.value(FINISHED), count -> count == 5);
      assertThat(stats.latency().count()).isEqualTo(3);
      assertThat(stats.finishDelays.read(System.nanoTime()).count()).isEqualTo(3);
    }
  }

  @Test
  void theRestOfAReplayDoesNotCountAfterARestart() {
    try (PartitionWorld world = world("--e2e-processing-latency-percentile=1.0")) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", LONG).ready(1);
      world.publish("one", "two");
      Received one = consumer.next();
      consumer.finish(one);
      consumer.consume(1);
      Destination first = new Destination(0, one.offset(), Direction.EITHER);
      world.ask(
          new SeekChannel(
              new ChannelName("c"), PartitionRequest.ALL, List.of(first), DiscardPolicy.CONFIRMED));

      world.drain();
      world.stop();
      world.start(false, "c");
      world.publish("three");
      expectOnlyTheLastToCount(world, "c", 3, 2);

      world.apply(
          new CreateChannel(
              new ChannelName("late"), List.of(new PartitionOffset(0, first.offset()))));
      world.publish("four");
      expectOnlyTheLastToCount(world, "late", 4, 0);
    }
  }

  /**
   * Reads the rest.
   *
   * @param due the number of remaining messages
   * @param before the number of messages already counted
   */
  private static void expectOnlyTheLastToCount(
      PartitionWorld world, String channel, int due, long before) {
    ChannelStats stats = world.stats(channel);
    Await.until("its backlog is known", () -> stats.value(DEPTH), depth -> depth == due);
    long all = stats.value(FINISHED) + due;
    world.subscribe(channel, LONG).ready(1).consume(due);
    Await.until("all are finished", () -> stats.value(FINISHED), count -> count == all);
    assertThat(stats.latency().count()).isEqualTo(before + 1);
    assertThat(stats.finishDelays.read(System.nanoTime()).count()).isEqualTo(before + 1);
  }

  @Test
  void nothingIsMeasuredUnlessAPercentileIsConfigured() {
    try (PartitionWorld world = world()) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", LONG).ready(10);
      world.publish("one");
      consumer.consume(1);
      Await.until("it is finished", () -> world.stats("c").value(IN_FLIGHT), count -> count == 0);
      assertThat(world.stats("c").latency()).isEqualTo(new Summary(0, List.of()));
    }
  }

  private PartitionWorld world(String... flags) {
    return PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE, flags);
  }
}
