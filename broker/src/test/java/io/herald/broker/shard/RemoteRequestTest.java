package io.herald.broker.shard;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.request.PartitionRequest.ALL;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.request.Applied;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.MoveChannel.Direction;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.request.SeekResult;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.seek.SeekTarget;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Requests from one node to a partition on another, over TCP. */
class RemoteRequestTest {
  private static final ChannelName C = new ChannelName("c");

  @TempDir private Path directory;
  private RemoteWorld world;

  @BeforeEach
  void start() {
    world = RemoteWorld.start(directory);
    world.leader.start(false);
    world.leader.open("c");
  }

  @AfterEach
  void close() {
    world.close();
  }

  /** The result that the collector on the other node produces. */
  private StatusReply<PartitionResults> ask(TopicRequest request) {
    TestProbe<StatusReply<PartitionResults>> replyTo = world.other.createTestProbe();
    ActorRef<PartitionReply> collector =
        world.other.spawn(ReplyCollector.create(request.isChange(), TIMEOUT, replyTo.ref()));
    collector.tell(new PartitionReply.Expected(List.of(0), false));
    TopicState topic = world.leader.store(request);
    var partition = world.fromOther(world.leader.partition());
    partition.tell(new PartitionProtocol.Converge(topic));
    partition.tell(new PartitionProtocol.Ask(request.inPartitions(), topic.revision(), collector));
    return replyTo.receiveMessage(TIMEOUT);
  }

  @Test
  void requestsAndRepliesCrossNodes() {
    world.leader.publish("one", "two", "three");
    Position first =
        ask(new FindPosition(SeekTarget.BEGINNING, ALL)).getValue().as(Position.class).get(0);
    assertThat(first.end()).isEqualTo(first.first() + 3);
    List<Destination> last = List.of(new Destination(0, first.end() - 1, Direction.EITHER));
    assertThat(
            ask(new SeekChannel(C, ALL, last, DiscardPolicy.CONFIRMED))
                .getValue()
                .as(SeekResult.class)
                .get(0))
        .isEqualTo(new SeekResult(first.first(), first.end() - 1, first.end(), 0, 2, 0));
    assertThat(ask(new PauseChannel(C, true)).getValue().as(Applied.class)).containsOnlyKeys(0);
    assertThat(world.leader.stats("c").paused()).isTrue();
  }

  @Test
  void rejectionsKeepTheirReason() {
    BrokerException rejection =
        (BrokerException) ask(new PauseChannel(new ChannelName("x"), true)).getError();
    assertThat(rejection.reason()).isEqualTo(Reason.CHANNEL_NOT_FOUND);
  }
}
