package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.stats.Count.DEAD_LETTERED;
import static io.herald.broker.stats.Count.DEPTH;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.pattern.StatusReply;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Change.SettleMessages.Settled;
import io.herald.broker.request.FailMessages;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Settlement;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.lang.ref.WeakReference;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A channel of a real partition dead-letters a message, and the test simulates the dead-letter
 * topic.
 */
@Order(1)
class DeadLetterPublisherTest {
  @TempDir private Path directory;

  @Test
  void aDeadLetterIsRetainedAndRetriedUntilItIsStored() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      TestProbe<TopicsProtocol.Command> topics = world.kit.createTestProbe();
      world.shared.directory().openedBy(topics.ref());
      world.start(false);
      world.open("c");
      TestConsumer c = world.subscribe("c", 60_000).ready(1);
      c.channel().tell(new ChannelProtocol.Configured(TopicSettings.DEFAULTS, once(), 1));
      world.publish("poison");
      c.requeue(c.next(), 0);
      TopicsProtocol.Publish first = expectLetter(topics);
      assertThat(letter(first).attempts()).isEqualTo(1);
      first.replyTo().tell(StatusReply.error("the disk is full"));
      TopicsProtocol.Publish second = expectLetter(topics);
      assertThat(letter(second).id()).isEqualTo(letter(first).id());
      assertThat(world.stats("c").value(DEAD_LETTERED)).as("not stored yet").isZero();
      assertThat(world.stats("c").value(DEPTH)).isEqualTo(1);
      second.replyTo().tell(StatusReply.success(new Published(1, false)));
      world.publish("next"); // the channel keeps delivering throughout
      assertThat(c.consume(1)).containsExactly("next");
      topics.awaitAssert(
          TIMEOUT, () -> assertThat(world.stats("c").value(DEAD_LETTERED)).isEqualTo(1));
      c.expectNothing();
    }
  }

  /** Otherwise, the consumer's FIN could finish a redelivery after a failover. */
  @Test
  void deadLetteringByIdIsAnsweredOnlyWhenTheDeadLetterIsStored() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      TestProbe<TopicsProtocol.Command> topics = world.kit.createTestProbe();
      world.shared.directory().openedBy(topics.ref());
      world.start(false, "c");
      TestConsumer c = world.subscribe("c", 60_000).ready(1);
      world.publish("poison");
      List<Long> ids = List.of(MessageId.of(0, c.next().offset()));
      TestProbe<PartitionReply> caller = world.kit.createTestProbe();
      FailMessages request =
          new FailMessages(
              new ChannelName("c"),
              ids,
              FailMessages.TCP_CONSUMER,
              0,
              Settlement.NEVER,
              "no",
              false,
              false);
      c.channel().tell(new ChannelProtocol.Ask(request, new ReplyTarget(0, caller.ref())));

      expectLetter(topics).replyTo().tell(StatusReply.error("the disk is full"));
      TopicsProtocol.Publish retry = expectLetter(topics);
      assertThat(letter(retry).reason()).isEqualTo("no");
      caller.expectNoMessage(Duration.ofMillis(1));

      retry.replyTo().tell(StatusReply.success(new Published(1, false)));
      caller.expectMessage(TIMEOUT, new PartitionReply.Answered(0, new Settled(List.of())));
    }
  }

  /** Takes the 15 s for which rejections must persist. */
  @Test
  @Tag("long")
  void aMessageIsRedeliveredAndItsRequestFailsIfTheDeadLetterKeepsBeingRejected() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      TestProbe<TopicsProtocol.Command> topics = world.kit.createTestProbe();
      world.shared.directory().openedBy(topics.ref());
      world.start(false, "c");
      TestConsumer c = world.subscribe("c", 600_000).ready(1);
      world.publish("poison");
      TestProbe<PartitionReply> caller = world.kit.createTestProbe();
      report(c, List.of(MessageId.of(0, c.next().offset())), Settlement.NEVER, caller);
      for (int n = 0; n < 6; n++) {
        topics
            .expectMessageClass(TopicsProtocol.CreateTopic.class, TIMEOUT.plusSeconds(8))
            .replyTo()
            .tell(StatusReply.error(BrokerException.unknown("too many topics")));
      }
      caller.expectMessageClass(PartitionReply.Rejected.class, TIMEOUT);
      assertThat(c.consume(1)).containsExactly("poison");
    }
  }

  /** An unresponsive dead-letter topic can keep a request waiting indefinitely. */
  @Test
  void aWaitingRequestRetainsNoLaterOnesAndItsIdsAreLimited() throws Exception {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      world.shared.directory().openedBy(world.kit.<TopicsProtocol.Command>createTestProbe().ref());
      world.start(false, "c");
      TestConsumer c = world.subscribe("c", 60_000).ready(1);
      world.publish("poison");
      long held = MessageId.of(0, c.next().offset());
      TestProbe<PartitionReply> caller = world.kit.createTestProbe();
      List<Long> ids = LongStream.range(held, held + 10_000).boxed().toList();
      report(c, ids, Settlement.NEVER, caller);

      WeakReference<FailMessages> answered = report(c, List.of(held), 0, caller);
      caller.expectMessageClass(PartitionReply.Answered.class, TIMEOUT);
      report(c, List.of(held), Settlement.NEVER, caller);
      PartitionReply last = caller.receiveMessage(TIMEOUT);
      Await.until(
          "the answered request is garbage",
          () -> {
            System.gc();
            return answered.get() == null;
          },
          isCollected -> isCollected);
      assertThat(last).isInstanceOf(PartitionReply.Rejected.class);
    }
  }

  private static WeakReference<FailMessages> report(
      TestConsumer client, List<Long> ids, long delay, TestProbe<PartitionReply> caller) {
    FailMessages request =
        new FailMessages(
            new ChannelName("c"), ids, FailMessages.TCP_CONSUMER, 0, delay, "no", false, false);
    client.channel().tell(new ChannelProtocol.Ask(request, new ReplyTarget(0, caller.ref())));
    return new WeakReference<>(request);
  }

  @Test
  void aConsumerWhoseNodeStopsUsesUpNoAttempt() {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      world.start(false, "c");
      TestConsumer first = world.subscribe("c", 60_000).ready(1);
      first.channel().tell(new ChannelProtocol.Configured(TopicSettings.DEFAULTS, once(), 1));
      world.publish("innocent");
      first.next();
      first.interrupt();
      assertThat(world.subscribe("c", 60_000).ready(1).next().body()).isEqualTo("innocent");
    }
  }

  private static ChannelSettings once() {
    return ChannelSettings.of(Map.of("max-attempts", "1"));
  }

  /** The topic and its channel are created each time, in case they have been deleted. */
  private static TopicsProtocol.Publish expectLetter(TestProbe<TopicsProtocol.Command> topics) {
    TopicsProtocol.CreateTopic create =
        topics.expectMessageClass(TopicsProtocol.CreateTopic.class, TIMEOUT);
    assertThat(create.topic().value()).isEqualTo("orders.c.dead");
    assertThat(create.isForDeadLetters()).isTrue();
    create.replyTo().tell(StatusReply.ack());
    TopicsProtocol.Ask ask = topics.expectMessageClass(TopicsProtocol.Ask.class, TIMEOUT);
    assertThat(ask.request()).isEqualTo(new CreateChannel(DeadLetterTopic.REDRIVE, List.of()));
    ask.replyTo().tell(StatusReply.success(new PartitionResults(new TreeMap<>())));
    return topics.expectMessageClass(TopicsProtocol.Publish.class, TIMEOUT);
  }

  private static DeadLetter letter(TopicsProtocol.Publish publish) {
    byte[] frames = publish.layout().frames();
    byte[] body = Arrays.copyOfRange(frames, MessageFrame.HEADER_BYTES, frames.length);
    return DeadLetter.parse(body)
        .orElseThrow(() -> new AssertionError(new String(body, StandardCharsets.UTF_8)));
  }
}
