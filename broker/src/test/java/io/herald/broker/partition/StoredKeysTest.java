package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.delivery.DedupTable;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.PublishMetadata;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Isolated("replaces the clock of the process, and fills a budget")
class StoredKeysTest {
  private static final int KEYS = 5000;
  private static final String AUTOMATIC = DedupKey.AUTOMATIC_PREFIX;

  @TempDir private Path directory;
  private final SimulatedClock clock = new SimulatedClock();
  private PartitionWorld world;

  private void start(String store) {
    var limits = new Limits(60_000, 1 << 20, Duration.ZERO, 0);
    world =
        PartitionWorld.embedded(
            directory, "orders", limits, "--dedup-keys-max=50", "--store=" + store);
    world.start(false, "c");
  }

  @AfterEach
  void stop() {
    world.close();
    clock.close();
  }

  private void restart() {
    world.stop();
    world.start(world.store());
  }

  private long send(String key) {
    return world.append(0, List.of("m"), PublishMetadata.of("client").once(DedupKey.of(key)));
  }

  /** Publishes a message for each key in a range, and returns how many were duplicates. */
  private long publish(String prefix, int from, int to) {
    long duplicates = 0;
    for (int first = from; first < to; first += 250) {
      int count = Math.min(250, to - first);
      IntStream.range(first, first + count).forEach(n -> send(prefix + n));
      duplicates +=
          world.publisher.receiveSeveralMessages(count, PartitionWorld.TIMEOUT).stream()
              .filter(reply -> ((AppendReply.Appended) reply).isDuplicate())
              .count();
    }
    return duplicates;
  }

  private long blocks() {
    try {
      return world.storedLogs().stream().filter(id -> id.startsWith("keys|")).count();
    } catch (Exception failure) {
      throw new AssertionError(failure);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"embedded", "cassandra"})
  void chosenKeysOutlastTheirMessagesAndCrashesUntilTheWindowEnds(String store) {
    start(store);
    for (int from = 0; from < KEYS; from += 1250) {
      assertThat(publish("k", from, from + 1250)).isZero();
      assertThat(publish(AUTOMATIC, from, from + 1250)).isZero();
      restart();
    }
    world.subscribe("c", 1 << 30).ready(1000).consume(2 * KEYS);
    Await.until(
        "the messages are deleted",
        () -> world.shared.stats().partition(world.id.topic(), 0).value(Count.STORED),
        n -> n == 0);
    clock.pass(Duration.ofMinutes(8));
    restart();

    assertThat(blocks()).isPositive();
    assertThat(publish("k", 0, KEYS)).isEqualTo(KEYS);
    assertThat(publish(AUTOMATIC, KEYS - 50, KEYS)).isEqualTo(50);
    assertThat(publish(AUTOMATIC, 0, 1)).isZero();

    clock.pass(Duration.ofMinutes(3));
    Await.until("the blocks are deleted", this::blocks, count -> count == 0);
    assertThat(publish("k", 0, 10)).isZero();
  }

  @Test
  void theManifestListsABlockOnlyAfterAnFsync() {
    start("embedded");
    world.failSyncs(true);
    publish("k", 0, 1250);
    Await.until("a block is written", this::blocks, count -> count > 0);
    publish("k", 1250, 2000);
    assertThat(stopAndListBlocks()).isEmpty();

    world.failSyncs(false);
    world.start(world.store());
    assertThat(publish("k", 0, KEYS)).isEqualTo(2000);
    Await.until("further blocks are written", this::blocks, count -> count > 1);
    assertThat(stopAndListBlocks()).isNotEmpty();
  }

  /** A backup copies the blocks after the manifest, so one may have expired in between. */
  @Test
  void aListedBlockThatExpiredDuringABackupIsNotNeeded() {
    start("embedded");
    publish("old", 0, KEYS / 2);
    Await.until("two blocks are written", this::blocks, count -> count > 1);
    clock.pass(Duration.ofMinutes(8));
    publish("new", 0, KEYS / 2);
    long oldest = stopAndListBlocks().get(0).number();
    clock.pass(Duration.ofMinutes(3));
    world.shared.purge().purge(world.id.keysPersistenceId(oldest)).toCompletableFuture().join();

    world.start(world.store());
    assertThat(publish("new", 0, KEYS / 2)).isEqualTo(KEYS / 2);
    assertThat(publish("old", 0, 10)).isZero();
  }

  private List<KeyBlocks.Block> stopAndListBlocks() {
    world.stop();
    var replies = world.kit.<EventKeeper.Reply<ManifestState>>createTestProbe();
    var keeper =
        world.kit.spawn(
            EventKeeper.<ManifestEvent, ManifestState>durable(
                world.id.manifestPersistenceId(),
                world.shared.plugins(),
                ManifestState.EMPTY,
                ManifestState::apply,
                replies.ref()::tell));
    var found =
        (EventKeeper.Recovered<ManifestState>) replies.receiveMessage(PartitionWorld.TIMEOUT);
    world.kit.stop(keeper, PartitionWorld.TIMEOUT);
    return found.state().keyBlocks().all();
  }

  @Test
  void aFullBudgetRejectsOnlyNewChosenKeys() {
    start("embedded");
    publish("k", 0, 1);
    HeapBudget budget = HeapBudget.KEYS.of(world.id.topic());
    long filler = budget.limitBytes();
    budget.add(filler);
    try {
      send("k1");
      assertThat(world.publisher.expectMessageClass(AppendReply.Rejected.class).reason())
          .contains("too many deduplication keys", "not stored");
      assertThat(publish("k", 0, 1)).isOne();
      assertThat(publish(AUTOMATIC, 0, 100)).isZero();
      world.publish("without a key");
    } finally {
      budget.add(-filler);
    }
    assertThat(publish("k", 1, 2)).isZero();
  }

  @Test
  void aGibibyteOfHeapHoldsTheKeysOf5000ASecond() {
    start("embedded");
    long bytes =
        (long) (5000 * 600.0 * DedupTable.KEY_BYTES * Runtime.getRuntime().maxMemory() / (1 << 30));
    HeapBudget budget = HeapBudget.KEYS.of(world.id.topic());
    budget.add(bytes);
    try {
      assertThat(publish("k", 0, 1)).isZero();
    } finally {
      budget.add(-bytes);
    }
  }

  @Test
  void deletingTheTopicDeletesItsBlocks() {
    start("embedded");
    publish("k", 0, KEYS);
    Await.until("a block is written", this::blocks, count -> count > 0);
    var deleted = world.kit.<Done>createTestProbe();
    world.tell(new PartitionProtocol.Delete(deleted.ref()));
    deleted.receiveMessage(PartitionWorld.TIMEOUT);
    assertThat(blocks()).isZero();
  }
}
