package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.CancelMessage;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.ChannelMessageCounts;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribeHistory;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekChannel.ChannelPeek.Entry;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.seek.SeekChannel;
import io.herald.cluster.runtime.Timeouts;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests trace, peek and the consistency check on one partition with the embedded store. */
class InspectPartitionTest {
  private static final ChannelName C = new ChannelName("c");
  private static final long LONG = 60_000;

  /**
   * Batches are evicted from the cache immediately and segments are small, so everything is read
   * from the store.
   */
  private static final Limits NARROW = new Limits(4096, 1, Duration.ofDays(1), 0);

  @TempDir Path directory;
  private PartitionWorld world;

  private void start(Limits limits) {
    world = PartitionWorld.embedded(directory, "orders", limits);
    world.start(false);
  }

  @AfterEach
  void close() {
    world.close();
  }

  private <A extends PartitionResult> A ask(PartitionRequest request, Class<A> answer) {
    PartitionReply reply = world.ask(request);
    assertThat(reply).isInstanceOf(PartitionReply.Answered.class);
    return answer.cast(((PartitionReply.Answered) reply).answer());
  }

  private HistoryRange history() {
    return ask(new DescribeHistory(), HistoryRange.class);
  }

  private MessageTrace trace(long offset) {
    return ask(new TraceMessage(MessageId.of(0, offset), 100), MessageTrace.class);
  }

  private ChannelTrace inC(long offset) {
    return trace(offset).channels().stream()
        .filter(each -> each.channel().equals(C))
        .findFirst()
        .orElseThrow();
  }

  private ChannelPeek peek(PeekState state, int limit) {
    return peek(state, limit, 0);
  }

  private ChannelPeek peek(PeekState state, int limit, int skip) {
    return ask(PeekChannel.all(C, state, limit, 100, Map.of(0, skip)), ChannelPeek.class);
  }

  private List<String> bodies(PeekState state, int limit) {
    return peek(state, limit).entries().stream().map(entry -> text(entry.message())).toList();
  }

  private static String text(StoredMessage message) {
    return new String(message.body(), StandardCharsets.US_ASCII);
  }

  private ChannelMessageCounts channelCounts() {
    PartitionMessageCounts all =
        ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()), PartitionMessageCounts.class);
    ChannelMessageCounts channelCounts =
        all.channels().stream().filter(each -> each.channel().equals(C)).findFirst().orElseThrow();
    assertThat(channelCounts.differences()).isEmpty();
    assertThat(
            channelCounts.finished()
                + channelCounts.ready()
                + channelCounts.inFlight()
                + channelCounts.deferred())
        .isEqualTo(all.endOffset() - channelCounts.fromOffset());
    return channelCounts;
  }

  /** The counts once everything is flushed. */
  private ChannelMessageCounts flushedCounts() {
    return Await.until(
        "the cursor is stored",
        this::channelCounts,
        channelCounts -> channelCounts.cursor() == ChannelMessageCounts.Cursor.CURRENT);
  }

  @Test
  void everyStateIsShownForTheRightMessage() {
    start(Limits.WIDE);
    world.open("c");
    world.publish("0", "1", "2", "3", "4");
    TestConsumer consumer = world.subscribe("c", LONG).ready(4);
    List<Received> got = IntStream.range(0, 4).mapToObj(n -> consumer.next()).toList();
    long first = got.get(0).offset();
    consumer.ready(3);
    long beforeRequeue = System.currentTimeMillis();
    consumer.requeue(got.get(1), LONG);
    consumer.finish(got.get(0));
    world.open("late");

    assertThat(inC(first).state()).isEqualTo(State.FINISHED);
    ChannelTrace deferred = inC(first + 1);
    assertThat(deferred.state()).isEqualTo(State.DEFERRED);
    assertThat(deferred.attempts()).isEqualTo(1);
    assertThat(deferred.untilMillis())
        .isBetween(beforeRequeue + LONG / 2, System.currentTimeMillis() + LONG);
    ChannelTrace inFlight = inC(first + 2);
    assertThat(inFlight.state()).isEqualTo(State.IN_FLIGHT);
    assertThat(inFlight.remoteAddress()).isEqualTo("test:1");
    assertThat(inFlight.clientId()).isEqualTo("test");
    assertThat(inFlight.untilMillis()).isEqualTo(inFlight.sinceMillis() + LONG);

    MessageTrace seen = trace(first + 2);
    assertThat(text(seen.message())).isEqualTo("2");
    assertThat(seen.message().bodyBytes()).isEqualTo(1);
    assertThat(seen.message().id()).isEqualTo(MessageId.of(0, first + 2));
    assertThat(seen.channels())
        .extracting(each -> each.channel().value())
        .containsExactly("c", "late");
    assertThat(seen.channels().get(1).state()).isEqualTo(State.BEFORE_START);

    assertThat(bodies(PeekState.INFLIGHT, 10)).containsExactly("2", "3", "4");
    assertThat(bodies(PeekState.DEFERRED, 10)).containsExactly("1");
    assertThat(bodies(PeekState.READY, 10)).isEmpty();
    ChannelMessageCounts channelCounts = flushedCounts();
    assertThat(channelCounts.finished()).isEqualTo(1);
    assertThat(channelCounts.inFlight()).isEqualTo(3);
    assertThat(channelCounts.deferred()).isEqualTo(1);

    world.apply(new PauseChannel(C, true));
    consumer.requeue(got.get(2), 0);
    consumer.requeue(got.get(3), 0);
    world.publish("5");
    assertThat(inC(first + 2).state()).isEqualTo(State.WAITING);
    assertThat(inC(first + 2).attempts()).isEqualTo(1);
    assertThat(inC(first + 5).state()).isEqualTo(State.UNREAD);
    assertThat(bodies(PeekState.READY, 10)).containsExactly("2", "3", "5");
    assertThat(bodies(PeekState.READY, 2)).containsExactly("2", "3");
    assertThat(flushedCounts().ready()).isEqualTo(3);
  }

  @Test
  void theCountsAreConsistentAfterAnySeek() {
    start(Limits.WIDE);
    world.publish("0", "1", "2", "3", "4", "5");
    world.open("first");
    world.open("c");
    world.publish("6", "7", "8", "9");
    TestConsumer consumer = world.subscribe("c", LONG).ready(2);
    consumer.finish(consumer.next());
    long first = history().firstOffset();
    for (int target : new int[] {2, 9, 0, 10, 7}) {
      world.apply(new PauseChannel(C, true));
      SeekChannel seek =
          new SeekChannel(
              C,
              0,
              List.of(new Destination(0, first + target, Direction.EITHER)),
              DiscardPolicy.CONFIRMED);
      assertThat(world.ask(seek)).isInstanceOf(PartitionReply.Answered.class);
      assertThat(inC(first + 9).state()).isEqualTo(target > 9 ? State.FINISHED : State.UNREAD);
      ChannelMessageCounts channelCounts = flushedCounts();
      assertThat(channelCounts.ready()).isEqualTo(10 - target);
      assertThat(channelCounts.inFlight()).isZero();
    }
  }

  @Test
  void aDeferredPublishShowsItsDueTime() {
    start(Limits.WIDE);
    world.open("c");
    assertThat(bodies(PeekState.READY, 1)).isEmpty(); // the channel is awake
    long due = System.currentTimeMillis() + LONG;
    world.append(due, List.of("later"));
    world.publisher.receiveMessage(TIMEOUT);
    long offset = history().firstOffset();
    MessageTrace seen = trace(offset);
    assertThat(seen.message().dueMillis()).isGreaterThanOrEqualTo(due);
    assertThat(seen.channels().get(0).state()).isEqualTo(State.DEFERRED);
    assertThat(seen.channels().get(0).untilMillis()).isEqualTo(seen.message().dueMillis());
    assertThat(seen.channels().get(0).attempts()).isZero();
  }

  @Test
  void deferredMessagesThatTheChannelHasNotReadAreNotReady() {
    start(Limits.WIDE);
    world.open("c");
    long due = System.currentTimeMillis() + LONG;
    world.publish("now"); // it is not consumed, so the others stay unread
    world.expectAppended(world.append(due + LONG, List.of("latest")));
    world.expectAppended(world.append(due, List.of("later", "later, too")));
    world.publish("next", "last");
    assertThat(bodies(PeekState.READY, 10)).containsExactly("now", "next", "last");
    assertThat(bodies(PeekState.READY, 2)).containsExactly("now", "next");
    assertThat(bodies(PeekState.DEFERRED, 10)).containsExactly("later", "later, too", "latest");
    assertThat(bodies(PeekState.DEFERRED, 1)).containsExactly("later");
    long latest = history().firstOffset() + 1;
    assertThat(inC(latest).state()).isEqualTo(State.DEFERRED);
    assertThat(inC(latest).untilMillis()).isGreaterThanOrEqualTo(due + LONG);

    assertThat(world.ask(new CancelMessage(MessageId.of(0, latest), C)))
        .isInstanceOf(PartitionReply.Answered.class);
    assertThat(bodies(PeekState.DEFERRED, 10)).containsExactly("later", "later, too");

    world.drain();
    world.stop();
    world.start(false, "c");
    assertThat(bodies(PeekState.READY, 10)).containsExactly("now", "next", "last");
  }

  @Test
  void messagesOfAPausedTopicAreHeld() {
    start(Limits.WIDE);
    world.open("c");
    world.apply(new PauseTopic(true));
    world.publish("held");
    assertThat(inC(history().firstOffset()).state()).isEqualTo(State.HELD);
    assertThat(bodies(PeekState.READY, 10)).isEmpty();
  }

  @Test
  void messagesAreReadFromAnySegmentAndAfterARestart() {
    start(NARROW);
    world.open("c");
    String body = "x".repeat(90);
    for (int n = 0; n < 200; n++) {
      world.publish("%3d%s".formatted(n, body));
    }
    TestConsumer consumer = world.subscribe("c", LONG).ready(10);
    List<Received> got = IntStream.range(0, 10).mapToObj(n -> consumer.next()).toList();
    consumer.finish(got.get(3));
    consumer.requeue(got.get(4), LONG);
    flushedCounts();
    long first = history().firstOffset();
    for (int n : new int[] {0, 1, 57, 120, 199}) {
      assertThat(text(trace(first + n).message())).isEqualTo("%3d%s".formatted(n, body));
    }
    world.drain();
    world.stop();
    world.start(false, "c");
    assertThat(trace(first + 150).channels().get(0).state()).isEqualTo(State.UNREAD);
    assertThat(inC(first + 2).state()).isEqualTo(State.WAITING);
    assertThat(inC(first + 3).state()).isEqualTo(State.FINISHED);
    assertThat(inC(first + 4).state()).isEqualTo(State.DEFERRED);
    assertThat(bodies(PeekState.READY, 1000)).hasSize(198);
    ChannelMessageCounts channelCounts = flushedCounts();
    assertThat(channelCounts.ready()).isEqualTo(198);
    assertThat(channelCounts.finished()).isEqualTo(1);
  }

  @Test
  void aPeekReportsTheMessagesOfAMissingSegmentAsUnreadable() {
    start(NARROW);
    world.open("c");
    for (int n = 0; n < 100; n++) {
      world.publish("%3d%s".formatted(n, "x".repeat(90)));
    }
    TestConsumer consumer = world.subscribe("c", LONG).ready(2);
    List<Long> held =
        IntStream.range(0, 2).mapToObj(n -> MessageId.of(0, consumer.next().offset())).toList();
    assertThat(peek(PeekState.INFLIGHT, 10).unreadable()).isEmpty();
    for (long segment = 0; segment < 2; segment++) {
      String log = world.id.segmentPersistenceId(segment);
      world.shared.purge().purge(log).toCompletableFuture().join();
    }
    ChannelPeek peek = peek(PeekState.INFLIGHT, 10);
    assertThat(peek.entries()).isEmpty();
    assertThat(peek.unreadable()).isEqualTo(held);
  }

  @Test
  void aMessageThatNeverExistedIsNotFound() {
    start(Limits.WIDE);
    world.open("c");
    HistoryRange empty = history();
    assertThat(empty.firstOffset()).isEqualTo(empty.endOffset());
    assertThat(empty.firstPublishedAt()).isEmpty();
    world.publish("one", "two");
    HistoryRange history = history();
    assertThat(history.endOffset()).isEqualTo(history.firstOffset() + 2);
    assertThat(history.firstPublishedAt().orElseThrow())
        .isBeforeOrEqualTo(history.lastPublishedAt().orElseThrow());
    for (long offset : new long[] {0, history.firstOffset() - 1, history.endOffset()}) {
      PartitionReply reply = world.ask(new TraceMessage(MessageId.of(0, offset), 100));
      assertThat(((PartitionReply.Rejected) reply).reason().reason())
          .isEqualTo(Reason.MESSAGE_NOT_FOUND);
    }
  }

  @Test
  void bodiesAreTruncatedAndTheTotalSizeIsLimited() {
    start(Limits.WIDE);
    world.open("c");
    String large = "y".repeat(100_000);
    world.publish(large, large, large, large);
    long first = history().firstOffset();
    assertThat(trace(first).message().body()).hasSize(100);
    assertThat(trace(first).message().bodyBytes()).isEqualTo(100_000);
    ChannelPeek whole =
        ask(
            PeekChannel.all(C, PeekState.READY, 10, Integer.MAX_VALUE, Map.of()),
            ChannelPeek.class);
    assertThat(whole.isTruncated()).isTrue();
    assertThat(whole.entries()).hasSize(3); // the third one crosses 256 KiB
    assertThat(peek(PeekState.READY, 10).isTruncated()).isFalse();
    assertThat(peek(PeekState.READY, 10).entries()).hasSize(4);
  }

  @Test
  void aListContinuesAfterTheMessagesAlreadySeen() {
    start(Limits.WIDE);
    world.open("c");
    world.publish("in flight", "0", "1", "2", "3", "4");
    world.subscribe("c", LONG).ready(1).next();

    ChannelPeek first = peek(PeekState.READY, 3);
    assertThat(first.entries())
        .extracting(entry -> text(entry.message()))
        .containsExactly("0", "1", "2");
    assertThat(first.hasMore()).isTrue();
    assertThat(first.total()).isEqualTo(5);
    ChannelPeek second = peek(PeekState.READY, 3, first.seen());
    assertThat(second.entries())
        .extracting(entry -> text(entry.message()))
        .containsExactly("3", "4");
    assertThat(second.entries()).extracting(Entry::before).containsExactly(3, 4);
    assertThat(second.hasMore()).isFalse();
    assertThat(peek(PeekState.READY, 3, 9).entries()).isEmpty();
  }

  @Test
  void aMissingChannelCannotBeInspected() {
    start(Limits.WIDE);
    PartitionReply reply = world.ask(PeekChannel.all(C, PeekState.READY, 1, 1, Map.of()));
    assertThat(((PartitionReply.Rejected) reply).reason().reason())
        .isEqualTo(Reason.CHANNEL_NOT_FOUND);
    assertThat(
            ask(
                    new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()),
                    PartitionMessageCounts.class)
                .channels())
        .isEmpty();
  }
}
