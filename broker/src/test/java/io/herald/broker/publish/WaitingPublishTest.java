package io.herald.broker.publish;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.Effect;
import akka.actor.testkit.typed.javadsl.BehaviorTestKit;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.pattern.StatusReply;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.broker.topic.TopicFixtures;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.List;
import org.junit.jupiter.api.Test;

class WaitingPublishTest {
  private static final TopicName ORDERS = new TopicName("orders");

  private final TopicDirectory directory = new TopicDirectory();
  private final TestInbox<TopicsProtocol.Command> topics = TestInbox.create("topics");
  private final TestInbox<PartitionProtocol.Command> first = TestInbox.create("first");
  private final TestInbox<PartitionProtocol.Command> second = TestInbox.create("second");
  private final TestInbox<StatusReply<Published>> caller = TestInbox.create("caller");
  private final TopicsProtocol.Publish publish =
      new TopicsProtocol.Publish(
          ORDERS,
          "",
          1,
          FramedMessages.of(List.of(new byte[1]), 0, PublishMetadata.UNKNOWN),
          new Cancellation(),
          caller.getRef());
  private BehaviorTestKit<Object> actor;

  @Test
  void aReturnedAppendFollowsItsPartition() {
    start(1);
    Append append = returned();
    open(2, 1, second);
    actor.run(new ConnectionMessage.TopicOpened(ORDERS));
    second.expectMessage(append);

    actor.run(new AppendReply.Appended(append.token(), 7, false));
    assertThat(caller.receiveMessage().getValue()).isEqualTo(new Published(7, false));
    assertThat(actor.isAlive()).isFalse();
  }

  @Test
  void aPublishStartsOverIfItsPartitionNoLongerExists() {
    start(1);
    returned();
    open(1, 0, second);
    actor.run(new ConnectionMessage.TopicOpened(ORDERS));

    topics.expectMessage(publish);
    assertThat(caller.hasMessages()).isFalse();
    assertThat(actor.isAlive()).isFalse();
  }

  @Test
  void aTopicThatCannotBeReopenedFailsThePublish() {
    start(1);
    returned();
    actor.run(
        new ConnectionMessage.OpenFailed(
            ORDERS, BrokerException.Reason.NOT_STORED, "the disk is full"));
    assertFailed(Reason.NOT_STORED);
  }

  @Test
  void aPublishWaitsForItsPartition() {
    start(0);
    tick();
    open(2, 1, second);
    tick();

    assertThat(first.hasMessages()).isFalse();
    assertThat(second.getAllReceived()).hasSize(1);
    assertThat(actor.hasEffects()).isFalse();
  }

  @Test
  void aCanceledPublishIsNotSentToTheNewLeader() {
    start(0);
    publish.cancellation().cancel();
    open(2, 1, second);
    tick();
    assertThat(second.hasMessages()).isFalse();
    assertFailed(Reason.NOT_STORED);
  }

  @Test
  void theWaitIsLimited() {
    start(0);
    for (int n = 0; n < WaitingPublish.TICKS_MAX; n++) {
      tick();
    }
    assertFailed(Reason.NOT_STORED);
  }

  @Test
  void theWaitEndsWhenTheNodeStops() {
    start(0);
    directory.drain();
    tick();
    assertFailed(Reason.EXITING);
  }

  private void open(int partitions, int available, TestInbox<PartitionProtocol.Command> at) {
    var partition = new PartitionRef(available, at.getRef(), true);
    directory.add(
        TopicFixtures.openTopic(ORDERS, new TopicSpec(partitions, false), List.of(partition)),
        () -> {});
  }

  private void start(int available) {
    open(2, available, first);
    actor =
        BehaviorTestKit.create(
            WaitingPublish.create(directory, topics.getRef(), directory.find(ORDERS), publish, 0));
  }

  private Append returned() {
    Append append = (Append) first.receiveMessage();
    actor.run(new AppendReply.TopicGone(append.token()));
    assertThat(topics.receiveMessage()).isInstanceOf(TopicsProtocol.Open.class);
    return append;
  }

  private void tick() {
    actor.run(((Effect.Scheduled<?>) actor.getEffect()).message());
  }

  private void assertFailed(Reason reason) {
    assertThat(((BrokerException) caller.receiveMessage().getError()).reason()).isEqualTo(reason);
    assertThat(actor.isAlive()).isFalse();
  }
}
