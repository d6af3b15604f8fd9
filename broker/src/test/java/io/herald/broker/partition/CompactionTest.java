package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.SeekResult;
import io.herald.broker.request.Settlement;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** A few unfinished messages never keep a partition full, with any store. */
class CompactionTest {
  private static final Limits LIMITS = new Limits(1 << 20, 1, Duration.ofDays(1), 20_000);
  private static final long NO_TIMEOUT = 600_000;
  private static final String BODY = "x".repeat(1_000);

  @TempDir private Path directory;

  static Stream<String> stores() {
    return Stream.of(
        "--store=embedded",
        "--store=cassandra",
        "--store=replicated --cluster-address=127.0.0.1:1 --cluster-seed=127.0.0.1:1"
            + " --cluster-seed=127.0.0.1:3 --cluster-seed=127.0.0.1:5");
  }

  /**
   * The oldest message is larger than the excess over the limit. The consumer always holds one
   * more, which is compacted and finished afterwards.
   */
  @ParameterizedTest
  @MethodSource("stores")
  @Tag("long")
  void publishingContinuesDespiteAnUnfinishedMessage(String flags) {
    try (var world = PartitionWorld.embedded(directory, "t", LIMITS, flags.split(" "))) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", NO_TIMEOUT).ready(100);
      String oldest = "o".repeat(6_000);
      world.publish(oldest);
      consumer.next();
      Queue<Received> held = new ArrayDeque<>();
      for (int n = 0; n < 120; n++) {
        Await.until("message " + n + " is stored", () -> isStored(world));
        Received message = consumer.next();
        if (n % 6 == 0) {
          held.add(message);
        } else {
          consumer.finish(message);
        }
        if (held.size() > 3) {
          consumer.finish(held.remove());
        }
      }
      world.stop();
      world.start(false, "c");
      assertThat(world.subscribe("c", NO_TIMEOUT).ready(1).next().body()).isEqualTo(oldest);
      assertThat(search(world, "ooo", false).hits()).hasSize(1);
      assertThat(search(world, "OOO", true).hits()).hasSize(1);
    }
  }

  private static SearchFound search(PartitionWorld world, String text, boolean isNewestFirst) {
    MessageFilter filter = MessageFilter.containing(text);
    var search =
        new SearchMessages(
            0, SeekTarget.BEGINNING, Long.MAX_VALUE, filter, 10, 1 << 30, 10, isNewestFirst);
    return (SearchFound) ((PartitionReply.Answered) world.ask(search)).answer();
  }

  @Test
  void aRewindKeepsTheUnfinishedMessagesOfCompactedSegments() {
    try (var world = PartitionWorld.embedded(directory, "t", LIMITS)) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", NO_TIMEOUT).ready(100);
      world.expectAppended(world.append(System.currentTimeMillis() + 86_400_000, List.of("later")));
      world.publish("held");
      Received held = consumer.next();
      for (int n = 0; n < 50; n++) {
        Await.until("message " + n + " is stored", () -> isStored(world));
        consumer.finish(consumer.next());
      }
      PartitionReply reply =
          Await.until(
              "the seek is not overtaken by a compaction",
              () -> rewind(world),
              PartitionReply.Answered.class::isInstance);
      SeekResult result = (SeekResult) ((PartitionReply.Answered) reply).answer();
      assertThat(result.offset()).isGreaterThan(held.offset());
      assertThat(result.skipped()).isZero();
      assertThat(result.dropped()).as("the held one is replayed too").isPositive();
      world.stop();
      world.start(false, "c");
      TestConsumer after = world.subscribe("c", NO_TIMEOUT).ready(1);
      assertThat(after.consume((int) (result.end() - result.offset()) + 1)).contains("held");
      assertThat(world.stats("c").value(Count.DEFERRED)).isEqualTo(1);
    }
  }

  private static PartitionReply rewind(PartitionWorld world) {
    var found = (PartitionReply.Answered) world.ask(new FindPosition(SeekTarget.BEGINNING, 0));
    var to =
        new Destination(0, ((FindPosition.Position) found.answer()).offset(), Direction.BACKWARD);
    return world.ask(new SeekChannel(new ChannelName("c"), 0, List.of(to), DiscardPolicy.REJECT));
  }

  /** The space can be freed, so no publish is rejected. */
  @Test
  @Tag("long")
  void publishesToAFullPartitionWaitWhileItFreesSpace() {
    try (var world = PartitionWorld.embedded(directory, "t", LIMITS)) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", NO_TIMEOUT).ready(100);
      world.expectAppended(world.append(System.currentTimeMillis() + 86_400_000, List.of("later")));
      for (int n = 0; n < 50; n++) {
        world.publish(BODY);
        consumer.finish(consumer.next());
        Await.until("the FIN is stored", () -> isCursorCurrent(world));
      }
    }
  }

  /** Whether the remaining messages are many or large, the space of later messages is freed. */
  @ParameterizedTest
  @CsvSource({"17, 1", "150, 1", "11, 1000"})
  void publishingContinuesDespiteDeferredMessages(int count, int size) {
    try (var world = PartitionWorld.embedded(directory, "t", LIMITS)) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", NO_TIMEOUT).ready(100);
      for (int n = 0; n < count; n++) {
        long due = System.currentTimeMillis() + 86_400_000;
        world.expectAppended(world.append(due, List.of("d".repeat(size))));
      }
      for (int n = 0; n < 50; n++) {
        Await.until("message " + n + " is stored", () -> isStored(world));
        consumer.finish(consumer.next());
      }
      world.stop();
      world.start(false, "c");
      Await.until("all are kept", () -> world.stats("c").value(Count.DEFERRED), n -> n == count);
    }
  }

  /** Each segment is copied in several chunks, and has many gaps. */
  @Test
  void everyThirdMessageOfLargeSegmentsIsKept() {
    Limits limits = new Limits(1 << 20, 1, Duration.ofDays(1), 4 << 20);
    try (var world = PartitionWorld.embedded(directory, "t", limits)) {
      world.start(false, "c");
      TestConsumer consumer = world.subscribe("c", NO_TIMEOUT).ready(2_500);
      Set<String> held = new HashSet<>();
      for (int round = 0; round < 60; round++) {
        int first = round * 90;
        List<String> bodies = IntStream.range(first, first + 90).mapToObj(n -> n + BODY).toList();
        Await.until("round " + round + " is stored", () -> isStored(world, bodies));
        for (int n = 0; n < bodies.size(); n++) {
          Received message = consumer.next();
          if (n % 3 == 0) {
            held.add(message.body());
            consumer.settle(Settlement.TOUCH, message.offset(), 0, message.frameBytes());
          } else {
            consumer.finish(message);
          }
        }
      }
      world.stop();
      world.start(false, "c");
      TestConsumer second = world.subscribe("c", NO_TIMEOUT).ready(2_500);
      while (!held.isEmpty()) { // the last FINs may not have been stored
        held.removeAll(second.consume(1));
      }
    }
  }

  private static boolean isCursorCurrent(PartitionWorld world) {
    var answered =
        (PartitionReply.Answered) world.ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()));
    ChannelMessageCounts channelCounts =
        ((PartitionMessageCounts) answered.answer()).channels().get(0);
    return channelCounts.inFlight() == 0
        && channelCounts.cursor() == ChannelMessageCounts.Cursor.CURRENT;
  }

  private static boolean isStored(PartitionWorld world) {
    return isStored(world, List.of(BODY));
  }

  private static boolean isStored(PartitionWorld world, List<String> bodies) {
    world.append(0, bodies);
    return world.publisher.receiveMessage(TIMEOUT) instanceof AppendReply.Appended;
  }

  @Test
  void theDataOfAnInterruptedCompactionIsDeleted() {
    try (var world = PartitionWorld.embedded(directory, "t", LIMITS)) {
      world.start(false, "c");
      world.stop();
      store(world, new ManifestEvent.CarryOverStarted(-7));
      String target = world.id.segmentPersistenceId(-7);
      byte[] frame = new byte[MessageFrame.HEADER_BYTES + 1];
      MessageFrame.layOut(frame, 0, new byte[1], 0, 1);
      var batch = new MessageBatch(0, 1, frame, 0, frame.length, Deferrals.NONE);
      world.shared.eventWriter().orElseThrow().write(target, 1, new MessagesAppended(batch)).join();
      assertThat(logs(world)).contains(target);
      world.start(false, "c");
      Await.until("it is deleted", () -> logs(world), ids -> !ids.contains(target));
    }
  }

  private static void store(PartitionWorld world, ManifestEvent event) {
    TestProbe<EventKeeper.Reply<ManifestState>> parent = world.kit.createTestProbe();
    ActorRef<EventKeeper.Command<ManifestEvent>> keeper =
        world.kit.spawn(
            EventKeeper.durable(
                world.id.manifestPersistenceId(),
                world.shared.plugins(),
                ManifestState.EMPTY,
                ManifestState::apply,
                parent.ref()::tell));
    keeper.tell(new EventKeeper.Persist<>(List.of(event)));
    assertThat(parent.receiveSeveralMessages(2, TIMEOUT).get(1))
        .isInstanceOf(EventKeeper.Persisted.class);
    world.kit.stop(keeper, TIMEOUT);
  }

  private static List<String> logs(PartitionWorld world) {
    try {
      return world.storedLogs();
    } catch (Exception failure) {
      throw new AssertionError(failure);
    }
  }
}
