package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.SettleFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.Subscriber;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.wire.FrameSlice;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** A manually driven connection that consumes from one channel. */
public final class TestConsumer {
  private static final AtomicLong IDS = new AtomicLong();

  /** A delivered message. */
  public record Received(long offset, int attempts, String body, int frameBytes) {}

  public final TestProbe<ConnectionMessage> connection;
  private final Subscriber consumer;
  private final Deque<Received> unread = new ArrayDeque<>();
  private ActorRef<ChannelProtocol.Command> channel;

  public TestConsumer(PartitionWorld world, String channelName, long timeoutMillis) {
    this(world.kit, channelName, timeoutMillis);
  }

  private TestConsumer(ActorTestKit kit, String channelName, long timeoutMillis) {
    connection = kit.createTestProbe(channelName.replace('#', '-'), ConnectionMessage.class);
    ClientStats stats = new ClientStats("test:1", ClientIdentity.unknown("test"), Instant.EPOCH);
    consumer =
        new Subscriber(
            IDS.incrementAndGet(),
            connection.ref(),
            stats,
            timeoutMillis,
            Headers.Layout.NONE,
            HeaderFilter.NONE,
            false,
            false,
            false);
  }

  /** Creates a subscribed consumer, on any node. */
  public static TestConsumer subscribed(
      ActorTestKit kit,
      ActorRef<PartitionProtocol.Command> partition,
      String channelName,
      long timeoutMillis) {
    TestConsumer consumer = new TestConsumer(kit, channelName, timeoutMillis);
    partition.tell(
        new PartitionProtocol.Subscribe(new ChannelName(channelName), 0, consumer.consumer()));
    consumer.expectSubscribed();
    return consumer;
  }

  public ActorRef<ChannelProtocol.Command> channel() {
    return channel;
  }

  public Subscriber consumer() {
    return consumer;
  }

  public void expectSubscribed() {
    channel = connection.expectMessageClass(Subscribed.class, TIMEOUT).channel();
  }

  public TestConsumer ready(int count) {
    settle(Settlement.READY, -1, count, 0);
    return this;
  }

  public void finish(Received message) {
    settle(Settlement.FINISH, message.offset(), 0, message.frameBytes());
  }

  public void requeue(Received message, long delayMillis) {
    settle(Settlement.REQUEUE, message.offset(), delayMillis, message.frameBytes());
  }

  public void settle(byte kind, long offset, long argument, long writtenBytes) {
    Settlement settlement = new Settlement();
    settlement.add(kind, offset, argument);
    channel.tell(new ChannelProtocol.Settle(consumer.id(), settlement, writtenBytes));
  }

  public void leave() {
    channel.tell(new ChannelProtocol.Unsubscribe(consumer.id(), false));
  }

  /** Disconnects as a consumer does when its node stops. */
  public void interrupt() {
    channel.tell(new ChannelProtocol.Unsubscribe(consumer.id(), true));
  }

  /** The next message, whatever it is. */
  public Received next() {
    while (unread.isEmpty()) {
      read(connection.expectMessageClass(Deliver.class, TIMEOUT));
    }
    return unread.remove();
  }

  private void read(Deliver deliver) {
    for (FrameSlice slice : deliver.slices()) {
      int at = slice.from();
      int count = 0;
      for (; at < slice.to(); at = MessageFrame.next(slice.array(), at), count++) {
        int end = MessageFrame.next(slice.array(), at);
        int body = at + MessageFrame.HEADER_BYTES;
        unread.add(
            new Received(
                MessageId.offset(MessageFrame.id(slice.array(), at)),
                MessageFrame.attempts(slice.array(), at),
                new String(slice.array(), body, end - body, StandardCharsets.US_ASCII),
                end - at));
      }
      assertThat(count).isEqualTo(slice.count());
    }
  }

  /** Discards the messages delivered so far. */
  public void forget() {
    unread.clear();
    connection.ref().tell(ConnectionMessage.Drain.INSTANCE);
    ConnectionMessage told;
    do {
      told = connection.receiveMessage(TIMEOUT);
    } while (told != ConnectionMessage.Drain.INSTANCE);
  }

  /** The bodies of the next messages, each of which is finished. */
  public List<String> consume(int count) {
    List<String> bodies = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      Received message = next();
      bodies.add(message.body());
      finish(message);
    }
    return bodies;
  }

  public void expectNothing() {
    assertThat(unread).isEmpty();
    connection.expectNoMessage(Duration.ofMillis(200));
  }

  public SettleFailed expectFailure() {
    return connection.expectMessageClass(SettleFailed.class, TIMEOUT);
  }
}
