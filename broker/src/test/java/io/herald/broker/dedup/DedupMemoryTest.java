package io.herald.broker.dedup;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.DedupTable;
import io.herald.broker.delivery.DedupWindow;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DedupMemoryTest {
  private static final int KEY_BYTES = DedupMemory.AUTOMATIC_BYTES;
  private static final int KEYS = 100_000;

  private final HeapBudget budget = new HeapBudget("keys", (long) KEYS * KEY_BYTES);

  private final HeapBudget chosen = new HeapBudget("keys", (long) KEYS * DedupTable.KEY_BYTES);

  private final class Partition {
    final DedupWindow window =
        new DedupWindow(() -> 1000, () -> KEYS, age -> true, 0x9E3779B97F4A7C15L);
    final DedupMemory memory;
    long tail;

    Partition() {
      this("orders");
    }

    Partition(String topic) {
      memory = new DedupMemory(new PartitionId(new TopicName(topic), 1, 0), window, chosen, budget);
    }

    /** Publishes chosen keys until one is rejected, and returns the number of keys. */
    int flood(long millis) {
      while (memory.hasRoom()) {
        window.add(new DedupKey(1, tail), tail++, millis);
        count();
      }
      return window.size();
    }

    void publish(int key) {
      window.add(new DedupKey(0, key).asAutomatic(), key, 0);
      count();
    }

    void count() {
      memory.recount(0, window.automatic().size());
      if (memory.evict()) {
        memory.recount(0, window.automatic().size());
      }
    }
  }

  @Test
  void aFloodOfKeysIsRejectedAndLeavesRoomForOtherTopics() {
    Partition flooded = new Partition("flooded");
    assertThat(flooded.flood(0)).isEqualTo(KEYS / 5 * 4);
    assertThat(flooded.window.find(new DedupKey(1, 0), 1000)).isZero();
    assertThat(flooded.memory.rejection()).contains("not stored", "retry");
    assertThat(new Partition("other").flood(0)).isEqualTo(KEYS / 25 * 4);

    flooded.window.evict(1001);
    flooded.count();
    assertThat(flooded.memory.hasRoom()).isTrue();
  }

  @Test
  void automaticKeysTakeNoRoomFromChosenOnes() {
    Partition partition = new Partition();
    IntStream.range(0, 2 * KEYS).forEach(partition::publish);
    partition.tail = 2 * KEYS;
    partition.flood(0);
    assertThat(partition.window.chosen().size()).isEqualTo(KEYS / 5 * 4);
    partition.memory.release();
  }

  @Test
  void largeBatchesToOnePartitionAfterAnotherStayNearTheBudget() {
    List<Partition> all = IntStream.range(0, 200).mapToObj(n -> new Partition()).toList();
    for (Partition partition : all) {
      for (int key = 0; key < 5000; key++) {
        partition.window.add(new DedupKey(0, key).asAutomatic(), key, 0);
      }
      partition.count();
    }
    long bytes = budget.bytes();
    all.forEach(partition -> partition.memory.release());

    assertThat(bytes).isLessThan(2 * budget.bytesMax());
    assertThat(all.get(199).window.find(new DedupKey(0, 4999), 0)).isEqualTo(4999);
  }

  @Test
  void floodedPartitionsEvictTheirOldestKeysAndOthersKeepTheirs() {
    Partition quiet = new Partition();
    List<Partition> flooded = IntStream.range(0, 4).mapToObj(n -> new Partition()).toList();
    for (int key = 0; key < KEYS; key++) {
      for (Partition partition : flooded) {
        partition.publish(key);
      }
      if (key % 500 == 0) {
        quiet.publish(key);
      }
    }

    assertThat(budget.bytes()).isLessThan(budget.bytesMax() / 10 * 11);
    assertThat(quiet.window.size()).isEqualTo(KEYS / 500);
    assertThat(flooded.get(0).window.find(new DedupKey(0, KEYS - 1), 0)).isEqualTo(KEYS - 1);
    quiet.memory.release();
    flooded.forEach(partition -> partition.memory.release());
    assertThat(budget.bytes()).isZero();
  }
}
