package io.herald.broker.capacity;

import static io.herald.broker.capacity.TopicHeap.CHANNEL_BYTES;
import static io.herald.broker.capacity.TopicHeap.PARTITION_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TopicHeapTest {
  private static final long LATER = Duration.ofSeconds(11).toNanos();
  private static final TopicName ANY = new TopicName("any");
  private static final ChannelName CHANNEL = new ChannelName("c");

  private final BrokerStats stats = new BrokerStats(Instant.EPOCH, 10_000);
  private final HeapBudget budget = new HeapBudget("topics", 100 * PARTITION_BYTES);
  private long now;

  private boolean create(TopicHeap heap, String topic) {
    now += LATER;
    boolean isThere = heap.take(new TopicName(topic), 1, Map.of(), now);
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
    assertThat(heap.take(ANY, 0, Map.of(CHANNEL, 1L), now + LATER)).isFalse();

    stats.topics().remove(new TopicName("topic0"));
    assertThat(heap.take(ANY, 0, Map.of(CHANNEL, 1L), now + 2 * LATER)).isTrue();
    stats.topic(new TopicName("topic1")).open(new ChannelName("channel"), 0);
    assertThat(heap.take(ANY, 0, Map.of(CHANNEL, 1L), now + 3 * LATER)).isFalse();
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
    assertThatThrownBy(() -> TopicHeap.check(all, 512 << 20))
        .hasMessage(
            "10000 topics with 20000 channels need about 625 MiB of memory, and this node has 512"
                + " MiB; start it with HERALD_HEAP=2500m");
  }

  /** They are loaded a few at a time, while clients create other topics. */
  @Test
  void storedTopicsCountWithTheirWholeSizeBeforeTheyAreLoaded() {
    TopicHeap heap = new TopicHeap(stats, budget, false);
    TopicName wide = new TopicName("wide");
    List<String> logs = new ArrayList<>(List.of("topic|wide"));
    for (int index = 0; index < 50; index++) {
      logs.add(new PartitionId(wide, 1, index).manifestPersistenceId());
      logs.add(new PartitionId(wide, 1, index).cursorPersistenceId(CHANNEL, 0));
    }
    heap.loading(logs);
    assertThat(heap.take(ANY, 20, Map.of(), now)).isFalse();

    stats.partition(wide, 0);
    heap.count(now);
    assertThat(budget.bytes()).isEqualTo(50 * (PARTITION_BYTES + CHANNEL_BYTES));
    heap.loading(List.of());
    assertThat(budget.bytes()).as("the others have moved").isEqualTo(PARTITION_BYTES);

    heap.loading(logs);
    stats.topics().remove(wide);
    heap.release(wide);
    assertThat(budget.bytes()).as("it is deleted").isZero();
  }

  @Test
  void concurrentlyCreatedTopicsCountOnceEvenBeforeTheyRun() {
    TopicHeap heap = new TopicHeap(stats, budget, false);
    assertThat(heap.take(ANY, 60, Map.of(), now)).isTrue();
    assertThat(heap.take(new TopicName("other"), 60, Map.of(), now)).isFalse();

    for (int partition = 0; partition < 50; partition++) {
      stats.partition(ANY, partition);
    }
    heap.count(now);
    assertThat(budget.bytes()).isEqualTo(60 * PARTITION_BYTES);
    heap.count(now + LATER);
    assertThat(budget.bytes()).as("the others run elsewhere").isEqualTo(50 * PARTITION_BYTES);
  }

  @Test
  void whatIsDeletedOrWasNeverCreatedStopsCountingAtOnce() {
    TopicHeap heap = new TopicHeap(stats, budget, true);
    for (int n = 0; n < 1000; n++) {
      ChannelName channel = new ChannelName("c" + n);
      TopicName topic = new TopicName("t" + n);
      assertThat(heap.take(ANY, 0, Map.of(channel, 8L), now)).isTrue();
      assertThat(heap.take(topic, 8, Map.of(channel, 8L), now)).isTrue();
      heap.release(ANY, channel);
      heap.release(topic);
    }
    assertThat(budget.bytes()).isZero();
  }

  @Test
  void consumersThatCreateTheSameChannelReserveItOnce() {
    TopicHeap heap = new TopicHeap(stats, budget, false);
    for (int n = 0; n < 100; n++) {
      assertThat(heap.take(ANY, 0, Map.of(CHANNEL, 8L), now)).isTrue();
    }
    assertThat(budget.bytes()).isEqualTo(8 * CHANNEL_BYTES);
  }

  @Test
  void aTopicThatExceedsTheBudgetAfterAFailoverLeavesOthersTheirMinimum() {
    TopicHeap heap = new TopicHeap(stats, budget, true);
    for (int partition = 0; partition < 100; partition++) {
      stats.partition(ANY, partition);
    }
    assertThat(heap.take(ANY, 0, Map.of(CHANNEL, 1L), now)).isFalse();
    assertThat(heap.take(new TopicName("quiet"), 2, Map.of(CHANNEL, 2L), now)).isTrue();
    assertThat(heap.take(new TopicName("wide"), 7, Map.of(), now)).isFalse();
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

  @ParameterizedTest
  @CsvSource({"true, 175", "false, 1000"})
  void aSurvivorRunsOnlyTheTopicsThatFit(boolean isShared, int fitting) {
    TopicHeap heap = new TopicHeap(stats, budget, isShared);
    assertThat(IntStream.range(0, 1000).filter(n -> start(heap, n))).hasSize(fitting);
    assertThat(heap.startRejection(ANY, TopicState.NONE)).as("needs no room").isEmpty();

    heap.stopped(new TopicName("topic0"));
    assertThat(start(heap, 1000)).isTrue();
  }

  @Test
  void aSurvivorKeepsALimitedNumberOfIdleTopicsAndCanStartThemAgain() {
    TopicHeap heap = new TopicHeap(stats, budget, true);
    int loaded = 0;
    while (loaded < 1000 && start(heap, loaded)) {
      heap.stopped(new TopicName("topic" + loaded++));
    }
    assertThat(loaded).isEqualTo(350);
    assertThat(start(heap, 0)).isTrue();
  }

  private boolean start(TopicHeap heap, int number) {
    var name = new TopicName("topic" + number);
    TopicState state = TopicState.NONE.apply(new TopicEvent.TopicCreated(1, TopicSpec.of(1)));
    boolean isAdmitted = heap.startRejection(name, state).isEmpty();
    if (isAdmitted) {
      stats.partition(name, 0);
    }
    return isAdmitted;
  }

  /** Otherwise, a tenant could take their memory, or exhaust the heap by starting all of them. */
  @ParameterizedTest
  @CsvSource({"false, 1", "false, 25", "true, 1", "true, 25"})
  void idleTopicsKeepTheMemoryToStartAgain(boolean isShared, int partitions) {
    TopicHeap heap = new TopicHeap(stats, budget, isShared);
    for (int n = 0; n < (isShared ? 50 : 100) / partitions; n++) {
      for (int partition = 0; partition < partitions; partition++) {
        stats.partition(new TopicName("idle" + n), partition).idle(true);
      }
    }
    heap.count(now);
    assertThat(budget.bytes()).isEqualTo(budget.bytesMax());
  }
}
