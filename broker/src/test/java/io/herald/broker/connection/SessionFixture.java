package io.herald.broker.connection;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply.Appended;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.auth.AuthServers;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.limit.PublishTraffic;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.topic.TopicFixtures;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.Settings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * One connection's session without a socket. The test acts as the client, the topics and their
 * partition, and controls the order of events.
 */
final class SessionFixture {
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  final ConnectionSession session;
  final ClientStats stats;
  final TestProbe<TopicsProtocol.Command> topics;
  final TestProbe<PartitionProtocol.Command> partition;
  final ClientMemory memory;
  long millis; // the clock of the publish limits
  final PublishTraffic traffic =
      new PublishTraffic(new HeapBudget("publishers", 1 << 20), () -> millis);
  final List<ActorRef<?>> watched = new ArrayList<>();
  final List<Long> heartbeatIntervals = new ArrayList<>();
  private final TestProbe<ConnectionMessage> self;
  final TopicDirectory directory = new TopicDirectory();

  SessionFixture(ActorTestKit kit, Optional<AuthServers> authServers) {
    this(kit, authServers, "  V2");
  }

  /** A session whose client sends a different magic. */
  SessionFixture(ActorTestKit kit, Optional<AuthServers> authServers, String magic) {
    this(kit, authServers, magic, 1 << 20);
  }

  /** A session on a node with this much memory for clients. */
  SessionFixture(
      ActorTestKit kit, Optional<AuthServers> authServers, String magic, long memoryBytes) {
    memory = new ClientMemory(memoryBytes);
    topics = kit.createTestProbe();
    partition = kit.createTestProbe();
    self = kit.createTestProbe();
    stats = new ClientStats("10.1.2.3:4", ClientIdentity.unknown("10.1.2.3"), Instant.EPOCH);
    ConnectionContext context =
        new ConnectionContext(
            Settings.defaults().broker(),
            "1.3.0",
            () -> "site",
            true,
            directory,
            topics.ref(),
            new BrokerStats(Instant.EPOCH, 10_000, traffic),
            new Connections(memory),
            false,
            Optional.empty(),
            new Authenticator(Optional.empty(), authServers),
            (command, caller, remoteIp) -> new CompletableFuture<>());
    session =
        new ConnectionSession(
            context,
            1,
            "10.1.2.3",
            new LocalPeer(new EmbeddedChannel()),
            new ConnectionLimits(Port.TCP, 0, 0, context.stats().connectionCounters())
                .slot(InetAddress.getLoopbackAddress(), reason -> {}),
            stats,
            self.ref(),
            watched::add,
            heartbeatIntervals::add);
    send(magic);
  }

  SessionFixture open(String... names) {
    for (String name : names) {
      open(name, partition.ref());
    }
    return this;
  }

  /** Sets the location of the topic's partition. */
  void open(String name, ActorRef<PartitionProtocol.Command> where) {
    TopicFixtures.open(directory, new TopicName(name), where);
  }

  /** Opens an ordered topic with several partitions, of which the given ones are available. */
  void openOrdered(String name, int partitions, PartitionRef... usable) {
    TopicSpec spec = new TopicSpec(partitions, true);
    TopicFixtures.open(directory, new TopicName(name), spec, usable);
  }

  /** Opens an unordered topic with several partitions. */
  void openPlain(String name, int partitions, PartitionRef... usable) {
    TopicFixtures.open(directory, new TopicName(name), new TopicSpec(partitions, false), usable);
  }

  /** Sends one chunk from the client, then reuses the array as the stage does. */
  void send(String... commands) {
    byte[] chunk = String.join("", commands).getBytes(java.nio.charset.StandardCharsets.ISO_8859_1);
    session.received(chunk, 0, chunk.length);
    Arrays.fill(chunk, (byte) '!');
  }

  /** Delivers the next message from the broker to the connection. */
  void hear() {
    session.received(self.receiveMessage(TIMEOUT));
  }

  void hearsNothing() {
    self.expectNoMessage(Duration.ofMillis(200));
  }

  /** The next append reaches the partition. */
  Append append() {
    return partition.expectMessageClass(Append.class, TIMEOUT);
  }

  /** Notifies the connection that the partition has stored the append. */
  void store(Append append) {
    append.replyTo().tell(new Appended(append.token(), 0, false));
    hear();
  }

  /** The frames that are ready for the client. */
  List<String> frames() {
    List<String> frames = new ArrayList<>();
    while (!session.outbound().isEmpty()) {
      ByteBuf write = session.outbound().nextWrite(UnpooledByteBufAllocator.DEFAULT);
      ByteBuffer bytes = write.nioBuffer();
      while (bytes.hasRemaining()) {
        byte[] text = new byte[bytes.getInt() - 4];
        bytes.getInt();
        bytes.get(text);
        frames.add(new String(text, UTF_8));
      }
      write.release();
    }
    return frames;
  }

  static String withBody(String line, String body) {
    return line + "\n" + int32(body.length()) + body;
  }

  static String pub(String topic, String body) {
    return withBody("PUB " + topic, body);
  }

  static String mpub(String topic, String... bodies) {
    StringBuilder all = new StringBuilder(int32(bodies.length));
    for (String body : bodies) {
      all.append(int32(body.length())).append(body);
    }
    return withBody("MPUB " + topic, all.toString());
  }

  private static String int32(int number) {
    return ""
        + (char) 0
        + (char) (number >> 16 & 255)
        + (char) (number >> 8 & 255)
        + (char) (number & 255);
  }
}
