package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.FindDeferred;
import io.herald.broker.request.FindDeferred.DeferredFound;
import io.herald.broker.request.PartitionReply;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Marker;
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
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How a partition keeps the markers that cancel deferred messages. */
@Isolated("replaces the clock of the process, and fills a budget")
class StoredMarksTest {
  private static final Duration DELAY = Duration.ofHours(5);
  private static final PublishMetadata CLIENT = PublishMetadata.of("client");

  @TempDir private Path directory;
  private final SimulatedClock clock = new SimulatedClock();
  private final HeapBudget budget = HeapBudget.KEYS.of("the markers of topic reminders");
  private PartitionWorld world;

  private void start(String store, long segmentBytes) {
    var limits = new Limits(segmentBytes, 1 << 20, Duration.ZERO, 0);
    world = PartitionWorld.embedded(directory, "reminders", limits, "--store=" + store);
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

  private void remind(String key, String body, PublishMetadata metadata) {
    long due = NodeClock.millis() + DELAY.toMillis();
    world.expectAppended(
        world.append(due, List.of(body), metadata.with(Headers.NONE.withKey(key, 1))));
  }

  private long send(List<String> keys) {
    List<Marker> markers = keys.stream().map(key -> new Marker(0, key)).toList();
    return world.append(0, List.of(), CLIENT.with(Marks.of(markers)));
  }

  private void cancel(String... keys) {
    world.expectAppended(send(List.of(keys)));
  }

  private void cancelMany(int count) {
    for (int from = 0; from < count; from += 1000) {
      world.expectAppended(
          send(IntStream.range(from, from + 1000).mapToObj(n -> "k" + n).toList()));
    }
  }

  /** Lets all reminders become due, and finishes what is delivered. */
  private void expectDelivered(String... bodies) {
    world.stop();
    clock.pass(DELAY.plusMinutes(1));
    world.start(world.store());
    TestConsumer consumer = world.subscribe("c", DELAY.toMillis()).ready(100);
    assertThat(consumer.consume(bodies.length)).containsExactlyInAnyOrder(bodies);
    Await.until("the other reminders have ended", () -> !hasDeferred());
  }

  private boolean hasDeferred() {
    return ((DeferredFound) ((PartitionReply.Answered) world.ask(new FindDeferred())).answer())
        .isAny();
  }

  private long blocks() {
    try {
      return world.storedLogs().stream().filter(id -> id.startsWith("markers|")).count();
    } catch (Exception failure) {
      throw new AssertionError(failure);
    }
  }

  @ParameterizedTest
  @CsvSource({"embedded, 1", "embedded, 1000000", "cassandra, 1000000"})
  void markersCancelOnlyEarlierDeferredMessagesAlsoAfterRestarts(String store, long segmentBytes) {
    start(store, segmentBytes);
    cancel("kept");
    remind("kept", "kept", CLIENT);
    remind("canceled", "canceled", CLIENT);
    remind("replaced", "first", CLIENT.replacing("replaced"));
    world.expectAppended(
        world.append(0, List.of("plain"), CLIENT.with(Headers.NONE.withKey("canceled", 1))));
    restart();
    PublishMetadata once = CLIENT.replacing("replaced").once(DedupKey.of("second"));
    remind("replaced", "second", once);
    remind("replaced", "duplicate", once);
    cancel("canceled");
    restart();
    restart();

    expectDelivered("kept", "second", "plain");
  }

  @Test
  void aMarkerWhoseAnswerWasLostApplies() {
    start("embedded", 1 << 20);
    remind("a", "a", CLIENT);
    remind("b", "b", CLIENT);
    world.loseNextAnswer();
    send(List.of("a"));
    world.publisher.expectMessageClass(AppendReply.Unconfirmed.class, PartitionWorld.TIMEOUT);
    world.publish("later");

    expectDelivered("b", "later");
  }

  @ParameterizedTest
  @ValueSource(strings = {"embedded", "cassandra"})
  void manyMarkersMoveToBlocksWhichAreDeletedAfterTheirMessages(String store) {
    start(store, 1 << 20);
    for (String key : List.of("k0", "k65999", "k69999", "other")) {
      remind(key, key, CLIENT);
    }
    cancelMany(70_000);
    Await.until("a block is written", this::blocks, count -> count > 0);
    clock.pass(Duration.ofMinutes(5));
    world.housekeep();
    clock.pass(Duration.ofMinutes(5));
    world.housekeep();

    expectDelivered("other");

    Await.until(
        "the blocks are deleted and the memory is free",
        () -> {
          clock.pass(Duration.ofMinutes(2));
          world.housekeep();
          return blocks() == 0 && budget.ownBytes() < 200_000;
        });
  }

  @Test
  void supersededMarkersDoNotPileUpInTheStore() {
    start("embedded", 1);
    remind("early", "early", CLIENT);
    remind("other", "other", CLIENT);
    cancel("early");
    for (int round = 0; round < 12; round++) {
      cancelMany(20_000);
      world.publish("seals");
    }

    Await.until(
        "few blocks are left",
        () -> {
          clock.pass(Duration.ofMinutes(11));
          world.housekeep();
          return blocks() <= 6;
        });

    world.subscribe("c", DELAY.toMillis()).ready(100).consume(12);
    world.drain();
    expectDelivered("other");
  }

  @Test
  void aFullBudgetRejectsNewKeysAndEvictsNone() {
    start("embedded", 1 << 20);
    remind("a", "a", CLIENT);
    remind("b", "b", CLIENT);
    cancel("a");
    long filler = budget.limitBytes();
    budget.add(filler);
    try {
      send(List.of("b"));
      assertThat(world.publisher.expectMessageClass(AppendReply.Rejected.class).reason())
          .contains("too many canceled or replaced keys");
      world.housekeep();
      remind("a", "again", CLIENT.replacing("a"));
      world.publish("plain");
    } finally {
      budget.add(-filler);
    }
    expectDelivered("b", "again", "plain");
  }

  @Test
  void deletingTheTopicDeletesItsBlocks() {
    start("embedded", 1);
    remind("a", "a", CLIENT);
    cancelMany(2000);
    world.publish("seals");
    Await.until("a block is written", this::blocks, count -> count > 0);
    var deleted = world.kit.<Done>createTestProbe();
    world.tell(new PartitionProtocol.Delete(deleted.ref()));
    deleted.receiveMessage(PartitionWorld.TIMEOUT);
    assertThat(blocks()).isZero();
  }
}
