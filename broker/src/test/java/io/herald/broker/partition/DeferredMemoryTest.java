package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.request.Settlement;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.Collections;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Isolated, because it fills the budget that all channels of the process share. */
@Isolated
class DeferredMemoryTest {
  private static final String TOPIC = "deferred-memory";
  private static final int COUNT = 300;
  private static final long DELAY_MILLIS = 600_000;

  private final HeapBudget budget = HeapBudget.CHANNELS.of(new TopicName(TOPIC));
  private PartitionWorld world;

  @BeforeEach
  void start(@TempDir Path directory) {
    world = PartitionWorld.embedded(directory, TOPIC, PartitionWorld.Limits.WIDE);
  }

  @AfterEach
  void allMemoryIsReleased() {
    world.close();
    assertThat(budget.ownBytes()).isZero();
  }

  @Test
  void unreadDeferredPublishesAreCharged() {
    world.start(false, "c");
    publishDeferred();
    awaitDeferred(COUNT);
    assertThat(budget.ownBytes()).isGreaterThan(64L * COUNT);
  }

  @Test
  void aPartitionWithoutChannelsIsChargedToo() {
    world.start(false);
    publishDeferred();
    Await.until("they are charged", budget::ownBytes, bytes -> bytes > 0);
  }

  @Test
  void aChannelThatWasQuietWhileTheBudgetFilledUpTakesAlmostNothing() {
    world.start(false, "c");
    world.publish("first");
    Await.until("the channel runs", () -> world.stats("c").value(Count.DEPTH) == 1);
    long filled = budget.bytesMax() / 8 * 5;
    budget.add(filled);
    try {
      publishDeferred();
      awaitDeferred(COUNT);
      assertThat(budget.ownBytes() - filled).isLessThan(2048);
    } finally {
      budget.add(-filled);
    }
  }

  @Test
  void evenAFewDelayedRequeuesAreCharged() {
    world.start(false, "c");
    TestConsumer consumer = world.subscribe("c", DELAY_MILLIS).ready(40);
    world.expectAppended(world.append(0, Collections.nCopies(40, "m")));
    for (int n = 0; n < 40; n++) {
      consumer.settle(Settlement.REQUEUE, consumer.next().offset(), DELAY_MILLIS, 0);
    }
    awaitDeferred(40);
    Await.until("they are charged", budget::ownBytes, bytes -> bytes > 0);
  }

  private void publishDeferred() {
    long due = NodeClock.millis() + DELAY_MILLIS;
    world.expectAppended(world.append(due, Collections.nCopies(COUNT, "m")));
  }

  private void awaitDeferred(int count) {
    Await.until("all are deferred", () -> world.stats("c").value(Count.DEFERRED) == count);
  }
}
