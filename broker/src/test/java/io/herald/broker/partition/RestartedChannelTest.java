package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.SeekResult;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.seek.SeekChannel;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a channel without consumers reports after its partition has crashed, or after a rewind. */
class RestartedChannelTest {
  private static final ChannelName MAIL = new ChannelName("mail");

  private PartitionWorld world;

  @BeforeEach
  void start(@TempDir Path directory) {
    world = PartitionWorld.embedded(directory, "t", new Limits(200, 1, Duration.ofDays(1), 0));
    world.start(false, "mail");
  }

  @AfterEach
  void stop() {
    world.close();
  }

  private void crash() {
    world.stop();
    world.start(false, "mail");
  }

  private <T> T ask(TopicRequest request, Class<T> result) {
    return result.cast(((PartitionReply.Answered) world.ask(request)).answer());
  }

  private ChannelPeek peek(PeekState state) {
    return ask(PeekChannel.all(MAIL, state, 100, 100, Map.of()), ChannelPeek.class);
  }

  /**
   * Lists the deferred messages. A query waits for their scan, but only for a second. If a busy
   * machine may have used up that time since the scan began, this waits for the scan itself.
   */
  private ChannelPeek peekDeferred(long beganMillis, long expected) {
    ChannelPeek first = peek(PeekState.DEFERRED);
    if (NodeClock.monotonicMillis() - beganMillis < 900) {
      return first;
    }
    Await.until("the scan has ended", () -> peek(PeekState.DEFERRED).total() == expected);
    return peek(PeekState.DEFERRED);
  }

  private void defer(String... bodies) {
    world.expectAppended(world.append(NodeClock.millis() + 3_600_000, List.of(bodies)));
  }

  @Test
  void deferredMessagesAreCountedAndListed() {
    for (int n = 0; n < 10; n++) { // several segments
      world.publish("now");
      defer("later", "later");
    }
    long beganMillis = NodeClock.monotonicMillis();
    crash();
    defer("after the crash");

    ChannelPeek deferred = peekDeferred(beganMillis, 21);
    assertThat(deferred.total()).isEqualTo(21);
    assertThat(deferred.entries()).hasSize(21);
    assertThat(peek(PeekState.READY).total()).isEqualTo(10);
  }

  @Test
  void deferredMessagesAreCountedAndListedAfterARewind() {
    long first = MessageId.offset(world.expectAppended(world.append(0, List.of("now"))).firstId());
    for (int n = 0; n < 10; n++) {
      defer("later", "later");
      world.publish("now");
    }
    world.apply(new EmptyChannel(MAIL));
    defer("after emptying");

    for (int round = 0; round < 2; round++) { // the second follows a consumer's reads
      var start = List.of(new Destination(0, first, Direction.EITHER));
      long beganMillis = NodeClock.monotonicMillis();
      ask(new SeekChannel(MAIL, 0, start, DiscardPolicy.CONFIRMED), SeekResult.class);
      assertThat(peekDeferred(beganMillis, 21).total()).isEqualTo(21);
      assertThat(peek(PeekState.READY).total()).isEqualTo(11);
      TestConsumer consumer = world.subscribe("mail", 60_000).ready(11);
      consumer.consume(11);
      consumer.leave();
    }
  }

  @Test
  void anOutcomeIsStoredBeforeEmptyingIsConfirmed() {
    long id = world.expectAppended(world.append(0, List.of("emptied"))).firstId();
    world.apply(new EmptyChannel(MAIL));
    crash();
    MessageTrace trace = ask(new TraceMessage(id, 0), MessageTrace.class);
    assertThat(trace.channels().get(0).word()).isEqualTo("emptied");
  }
}
