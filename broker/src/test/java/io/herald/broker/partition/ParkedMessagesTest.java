package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEFERRED;
import static io.herald.broker.stats.Count.DEPTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.NeededMessages;
import io.herald.broker.delivery.Limits.Parking;
import io.herald.broker.inspect.CancelMessage;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.cluster.runtime.Timeouts;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Deferred messages that wait in the log, in a partition with its actors and its store. */
class ParkedMessagesTest {
  private static final ChannelName C = new ChannelName("c");
  private static final long NO_TIMEOUT = 600_000;
  private static final long DAY = 86_400_000;
  private static final int IN_MEMORY = Parking.DEFAULT.after();

  /** Batches are evicted from the cache immediately, and segments are small. */
  private static final Limits NARROW = new Limits(4096, 1, Duration.ofDays(1), 0);

  @TempDir private Path directory;
  private PartitionWorld world;
  private TestConsumer consumer;

  /** Afterwards, the channel parks every deferred message. */
  private void start(String topic, Limits limits, String... flags) {
    world = PartitionWorld.embedded(directory, topic, limits, flags);
    world.start(false, "c");
    consumer = world.subscribe("c", NO_TIMEOUT).ready(100);
    defer(DAY, Collections.nCopies(IN_MEMORY, "x"));
  }

  @AfterEach
  void close() {
    world.close();
  }

  private long defer(long delayMillis, List<String> bodies) {
    long token = world.append(System.currentTimeMillis() + delayMillis, bodies);
    return world.expectAppended(token).firstId();
  }

  private void restart() {
    world.drain();
    world.stop();
    world.start(false, "c");
    consumer = world.subscribe("c", NO_TIMEOUT).ready(100);
  }

  private void expectOrdinaryMessage() {
    world.publish("now");
    assertThat(consumer.consume(1)).containsExactly("now");
  }

  private void awaitDeferred(long count) {
    Await.until("they are deferred", () -> world.stats("c").value(DEFERRED), n -> n == count);
  }

  private <A> A ask(PartitionRequest request, Class<A> answer) {
    return answer.cast(((PartitionReply.Answered) world.ask(request)).answer());
  }

  private ChannelMessageCounts channelCounts() {
    ChannelMessageCounts channelCounts =
        ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()), PartitionMessageCounts.class)
            .channels()
            .get(0);
    assertThat(channelCounts.differences()).isEmpty();
    return channelCounts;
  }

  private ChannelMessageCounts storedCounts() {
    return Await.until(
        "the cursor is stored",
        this::channelCounts,
        channelCounts ->
            channelCounts.cursor() == ChannelMessageCounts.Cursor.CURRENT
                && channelCounts.inFlight() == 0);
  }

  private State state(long id) {
    return ask(new TraceMessage(id, 1), MessageTrace.class).channels().get(0).state();
  }

  @Test
  void singlePublishesShareASpan() {
    start("t", NARROW);
    for (int n = 1; n <= 20; n++) {
      defer(DAY, List.of("later"));
      expectOrdinaryMessage();
    }
    var replyTo = world.kit.<NeededMessages>createTestProbe();
    consumer.channel().tell(new ChannelProtocol.GetNeeded(replyTo.ref()));
    assertThat(replyTo.receiveMessage(PartitionWorld.TIMEOUT).parked().get(0)).hasSize(1);
  }

  @ParameterizedTest
  @MethodSource("io.herald.broker.partition.CompactionTest#stores")
  void theyAreDeliveredFromTheStoreAfterARestart(String flags) {
    start("t", NARROW, flags.split(" "));
    consumer.ready(1000);
    List<String> bodies = IntStream.range(0, 600).mapToObj(Integer::toString).toList();
    long due = System.currentTimeMillis() + 1500;
    for (int from = 0; from < bodies.size(); from += 200) {
      defer(DAY, List.of("tomorrow"));
      world.expectAppended(world.append(due, bodies.subList(from, from + 200)));
      PublishMetadata other = PublishMetadata.UNKNOWN.to(new ChannelName("other"));
      world.expectAppended(world.append(due, List.of("foreign"), other));
    }
    Await.until(
        "they are read",
        this::channelCounts,
        channelCounts -> channelCounts.deferred() >= IN_MEMORY + 3);
    restart();
    Received first = consumer.next();
    assertThat(System.currentTimeMillis()).isGreaterThanOrEqualTo(due);
    consumer.finish(first);
    assertThat(consumer.consume(bodies.size() - 1))
        .containsExactlyInAnyOrderElementsOf(
            bodies.stream().filter(body -> !body.equals(first.body())).toList());
    expectOrdinaryMessage();
    assertThat(storedCounts().deferred()).isEqualTo(IN_MEMORY + 3);
  }

  @ParameterizedTest
  @ValueSource(strings = {"t", "t#ephemeral"})
  void theyHoldUpNothingAndAreDeliveredFromTheCache(String topic) {
    start(topic, Limits.WIDE, "--max-deferred-per-channel=1");
    defer(DAY, Collections.nCopies(5000, "x"));
    expectOrdinaryMessage();
    defer(100, List.of("soon"));
    assertThat(consumer.consume(1)).containsExactly("soon");
    awaitDeferred(IN_MEMORY + 5000);
    Await.until("none counts as depth", () -> world.stats("c").value(DEPTH), n -> n == 0);
  }

  @Test
  void theyCanBeTracedPeekedAndCancelled() {
    start("t", Limits.WIDE);
    long id = defer(DAY / 2, List.of("a", "b", "c"));
    long second = MessageId.of(0, MessageId.offset(id) + 1);
    expectOrdinaryMessage();
    assertThat(state(second)).isEqualTo(State.DEFERRED);
    ChannelPeek peek =
        ask(PeekChannel.all(C, PeekState.DEFERRED, 1, 1, Map.of()), ChannelPeek.class);
    assertThat(peek.entries().get(0).message().id()).isEqualTo(id);
    assertThat(peek.entries().get(0).trace().state()).isEqualTo(State.DEFERRED);
    assertThat(peek.isTruncated()).isTrue();
    assertThat(peek.total()).isEqualTo(IN_MEMORY + 3);

    world.apply(new CancelMessage(second, C));
    restart();
    assertThat(state(second)).isEqualTo(State.FINISHED);
    assertThat(state(id)).isEqualTo(State.DEFERRED);
    assertThat(storedCounts().deferred()).isEqualTo(IN_MEMORY + 2);
  }

  /** More is published than the limit allows, and each span has a few parked messages. */
  @Test
  @Tag("long")
  void compactionKeepsThemWithoutTheMessagesBetweenThem() {
    start("t", new Limits(1 << 20, 1, Duration.ofDays(1), 2_000_000));
    List<String> ordinary = Collections.nCopies(4000, "y".repeat(10));
    long first = defer(DAY, List.of("parked"));
    consumer.ready(2500);
    for (int round = 0; round < 20; round++) {
      defer(DAY, List.of("parked"));
      world.expectAppended(world.append(0, ordinary));
      assertThat(consumer.consume(ordinary.size())).isEqualTo(ordinary);
      storedCounts();
    }
    restart();
    assertThat(state(first)).isEqualTo(State.DEFERRED);
    assertThat(storedCounts().deferred()).isEqualTo(IN_MEMORY + 21);
  }

  @Test
  void aRejectedDelayIsExplained() {
    start("t", Limits.WIDE, "--max-deferred-per-channel=1");
    world.publish("one", "two");
    Received one = consumer.next();
    Received two = consumer.next();
    consumer.requeue(one, NO_TIMEOUT);
    consumer.requeue(two, NO_TIMEOUT);
    assertThat(consumer.expectFailure().failures().get(0).text())
        .endsWith("failed too many deferred messages");
  }
}
