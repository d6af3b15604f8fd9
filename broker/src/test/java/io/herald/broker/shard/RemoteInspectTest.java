package io.herald.broker.shard;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribeHistory;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.Age;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.partition.TestConsumer;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.cluster.runtime.Timeouts;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Trace, peek and the consistency check for a partition on another node, over TCP. */
class RemoteInspectTest {
  private static final ChannelName C = new ChannelName("c");

  @TempDir private Path directory;

  private static PartitionReply ask(RemoteWorld world, PartitionRequest request) {
    TestProbe<PartitionReply> replyTo = world.other.createTestProbe();
    world
        .fromOther(world.leader.partition())
        .tell(new PartitionProtocol.Ask(request, 0, replyTo.ref()));
    return replyTo.receiveMessage(TIMEOUT);
  }

  private static <A extends PartitionResult> A ask(
      RemoteWorld world, PartitionRequest request, Class<A> answer) {
    return answer.cast(((PartitionReply.Answered) ask(world, request)).answer());
  }

  @Test
  void inspectionResultsCrossNodes() {
    try (RemoteWorld world = RemoteWorld.start(directory)) {
      world.leader.start(false);
      world.leader.open("c");
      world.leader.publish("one", "two", "three");
      TestConsumer consumer = world.leader.subscribe("c", 60_000).ready(1);
      long first = consumer.next().offset();

      HistoryRange history = ask(world, new DescribeHistory(), HistoryRange.class);
      assertThat(history.firstOffset()).isEqualTo(first);
      assertThat(history.endOffset()).isEqualTo(first + 3);
      MessageTrace trace =
          ask(world, new TraceMessage(MessageId.of(0, first), 100), MessageTrace.class);
      assertThat(new String(trace.message().body(), StandardCharsets.US_ASCII)).isEqualTo("one");
      assertThat(trace.channels().get(0).state()).isEqualTo(ChannelTrace.State.IN_FLIGHT);
      assertThat(trace.channels().get(0).clientId()).isEqualTo("test");
      PartitionReply none = ask(world, new TraceMessage(MessageId.of(0, first + 3), 0));
      assertThat(((PartitionReply.Rejected) none).reason().reason())
          .isEqualTo(Reason.MESSAGE_NOT_FOUND);
      ChannelPeek peek =
          ask(world, PeekChannel.all(C, PeekState.READY, 9, 3, Map.of()), ChannelPeek.class);
      assertThat(peek.entries())
          .extracting(entry -> new String(entry.message().body(), StandardCharsets.US_ASCII))
          .containsExactly("two", "thr");
      PartitionMessageCounts counts =
          ask(
              world,
              new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()),
              PartitionMessageCounts.class);
      assertThat(counts.channels().get(0).inFlight()).isEqualTo(1);
      assertThat(counts.channels().get(0).ready()).isEqualTo(2);
      assertThat(counts.channels().get(0).differences()).isEmpty();
      PartitionDescription described =
          ask(world, new DescribePartition(), PartitionDescription.class);
      assertThat(described.contents().firstOffset()).isEqualTo(first);
      ChannelLag lag = described.contents().channels().get(0);
      assertThat(lag.lagMessages()).isEqualTo(3);
      assertThat(lag.oldestUnfinishedAgeMs().map(Age::since)).isEqualTo(history.firstPublishedAt());
    }
  }
}
