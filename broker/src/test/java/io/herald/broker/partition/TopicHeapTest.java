package io.herald.broker.partition;

import static io.herald.broker.partition.TopicHeap.CHANNEL_BYTES;
import static io.herald.broker.partition.TopicHeap.PARTITION_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.stats.BrokerStats;
import io.herald.config.HeapBudget;
import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("fast")
class TopicHeapTest {
  private static final long LATER = Duration.ofSeconds(11).toNanos();
  private static final TopicName ANY = new TopicName("any");

  private final BrokerStats stats = new BrokerStats(Instant.EPOCH, 10_000);
  private final HeapBudget budget = new HeapBudget("topics", 100 * PARTITION_BYTES);
  private long now;

  private boolean create(TopicHeap heap, String topic) {
    now += LATER;
    boolean isThere = heap.take(new TopicName(topic), PARTITION_BYTES, now);
    if (isThere) {
      stats.partition(new TopicName(topic), 0);
    }
    return isThere;
  }

  @Test
  void topicsAndChannelsAreCreatedUntilTheirBudgetIsExhausted() {
    TopicHeap heap = new TopicHeap(stats, budget, false);
    int created = 0;
    while (create(heap, "topic" + created)) {
      created++;
    }
    assertThat(created).isEqualTo(100);
    assertThat(heap.take(ANY, CHANNEL_BYTES, now + LATER)).isFalse();

    stats.remove(new TopicName("topic0"));
    assertThat(heap.take(ANY, CHANNEL_BYTES, now + 2 * LATER)).isTrue();
    stats.topic(new TopicName("topic1")).open(new ChannelName("channel"), 0);
    assertThat(heap.take(ANY, CHANNEL_BYTES, now + 3 * LATER)).isFalse();
  }

  @Test
  void aNodeWhoseTopicsDoNotFitInMemoryExplainsTheFix() {
    PartitionId partition = new PartitionId(new TopicName("orders"), 1, 0);
    List<String> stored =
        List.of(
            "topic|orders",
            partition.manifestPersistenceId(),
            partition.segmentPersistenceId(1),
            partition.cursorPersistenceId(new ChannelName("billing"), 0),
            partition.cursorPersistenceId(new ChannelName("archive"), 0));
    List<String> all = Collections.nCopies(10_000, stored).stream().flatMap(List::stream).toList();
    TopicHeap.check(all, 1L << 30);
    assertThatThrownBy(() -> TopicHeap.check(all, 256 << 20))
        .hasMessage(
            "10000 topics with 20000 channels need about 449 MiB of memory, and this node has 256"
                + " MiB; start it with HERALD_HEAP=898m");
  }

  /** They are opened one at a time, while clients create other topics. */
  @Test
  void storedTopicsCountBeforeTheyAreOpen() {
    TopicHeap heap = new TopicHeap(stats, budget, false);
    heap.unopened(100);
    assertThat(heap.take(ANY, PARTITION_BYTES, now)).isFalse();
    heap.unopened(10);
    assertThat(heap.take(ANY, PARTITION_BYTES, now + LATER)).isTrue();
  }

  @Test
  void concurrentlyCreatedTopicsCountOnceEvenBeforeTheyRun() {
    TopicHeap heap = new TopicHeap(stats, budget, false);
    assertThat(heap.take(ANY, 60 * PARTITION_BYTES, now)).isTrue();
    assertThat(heap.take(new TopicName("other"), 60 * PARTITION_BYTES, now)).isFalse();

    for (int partition = 0; partition < 50; partition++) {
      stats.partition(ANY, partition);
    }
    heap.count(now);
    assertThat(budget.bytes()).isEqualTo(60 * PARTITION_BYTES);
    heap.count(now + LATER);
    assertThat(budget.bytes()).as("the others run elsewhere").isEqualTo(50 * PARTITION_BYTES);
  }

  @Test
  void aSharedStoreLeavesCapacityForThePartitionsOfAFailedNode() {
    TopicHeap heap = new TopicHeap(stats, budget, true);
    int created = 0;
    while (create(heap, "topic" + created)) {
      created++;
    }
    assertThat(created).isEqualTo(50);
  }
}
