package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.javadsl.Adapter;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.inspect.ReadHistory.HistoryPart;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.Settlement;
import io.herald.broker.tls.SharedSecret;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.routing.ShardHost;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.message.Timestamps;
import io.herald.protocol.name.ChannelName;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.interfaces.ECPrivateKey;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Messages as 1.0.0 sends them: every layout in {@link StreamLayouts}, and every way in which a
 * component is encoded. {@code FrozenFormatsTest} checks the components of all other messages.
 */
class GoldenMessagesTest {
  private static final ActorTestKit KIT = ActorTestKit.create("herald");
  private static final ChannelName CHANNEL = new ChannelName("billing");
  private static final Instant TIME = Instant.parse("2027-01-02T03:04:05.678Z");

  private final BrokerSerializer serializer =
      new BrokerSerializer((ExtendedActorSystem) Adapter.toClassic(KIT.system()));

  @AfterAll
  static void stop() {
    KIT.shutdownTestKit();
  }

  @ParameterizedTest
  @MethodSource("samples")
  void aMessageOfTheFirstReleaseIsRead(Object sample) throws Exception {
    String manifest = serializer.manifest(sample);
    Path file = Path.of("src/test/resources/messages", manifest.replace(':', '-') + ".hex");
    byte[] golden = HexFormat.of().parseHex(Files.readString(file).strip());
    assertThat(Shown.of(serializer.fromBinary(golden, manifest))).isEqualTo(Shown.of(sample));
    if (StreamLayouts.BY_MANIFEST.containsKey(manifest)) { // the others may gain components
      assertThat(serializer.toBinary(sample)).isEqualTo(golden);
    }
  }

  @Test
  void everyLayoutHasASample() {
    assertThat(samples().map(serializer::manifest)).containsAll(StreamLayouts.BY_MANIFEST.keySet());
  }

  /** Nodes that derive different keys from the cluster secret reject each other. */
  @Test
  void theKeyOfASecretIsUnchanged() {
    var key = (ECPrivateKey) SharedSecret.identity("secret", "herald", "node").key();
    assertThat(key.getS().toString(16))
        .isEqualTo("a9f237882882e216fe427370b6797cce6c35f530cb6508578cbe4f5f34844807");
  }

  static Stream<Object> samples() {
    PublishMetadata plain = PublishMetadata.of("10.0.0.7:4711");
    Timestamps.Builder timestamps = new Timestamps.Builder();
    timestamps.add(0, 1, 1_500_000_000_000_000_000L);
    Headers headers = Headers.ofFirst("{\"a\":\"b\"}").withKey("key", 1).with(timestamps.build());
    var declare = DeclareTopic.of(3, Map.of("ttl", "1h"), Map.of(CHANNEL, Map.of("skip", "true")));
    return Stream.of(
        new PartitionProtocol.Appends(
            List.of(
                append(
                    plain.once(new DedupKey(1, -2)).with(headers).to(CHANNEL),
                    AppendTarget.NORMAL,
                    Forwarder.NONE),
                append(plain.once(new DedupKey(3, 4)), AppendTarget.OVERFLOW, new Forwarder(5, 6)),
                append(
                    plain.eachOnce(List.of(new DedupKey(7, 8))),
                    AppendTarget.DIRECT,
                    Forwarder.NONE))),
        new AppendReply.AllAppended(
            List.of(new AppendReply.Appended(1, 300, false), new AppendReply.Appended(2, 9, true))),
        new Deliver(2, List.of(new FrameSlice(frame(), 0, frame().length, 1))),
        new ChannelProtocol.Settle(7, settlement(), 4096),
        new ShardHost.Envelope(
            new TopicOrPartition("orders", -1),
            new TopicProtocol.Ask(declare, KIT.system().deadLetters()),
            9),
        new PartitionReply.Answered(1, new HistoryRange(2, 3, Optional.of(TIME), Optional.empty())),
        new PartitionReply.Rejected(1, new BrokerException(BrokerException.Reason.INVALID, "why")),
        new HistoryPart(1, 2, 3, frame()),
        TopicProtocol.Gone.INSTANCE);
  }

  private static PartitionProtocol.Append append(
      PublishMetadata metadata, AppendTarget target, Forwarder forwarder) {
    var deferrals = new Deferrals(new long[] {0}, new long[] {TIME.toEpochMilli()});
    return new PartitionProtocol.Append(
        11, frame(), 1, 2, deferrals, metadata, target, forwarder, KIT.system().deadLetters());
  }

  private static byte[] frame() {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + 2];
    MessageFrame.layOut(frame, 0, new byte[] {'h', 'i'}, 0, 2);
    return frame;
  }

  private static Settlement settlement() {
    Settlement settlement = new Settlement();
    settlement.add(Settlement.FINISH, 1000, 0);
    settlement.add(Settlement.REQUEUE, 998, 5000);
    settlement.because("busy");
    settlement.add(Settlement.TOUCH, 1001, 0);
    settlement.add(Settlement.READY, 0, 20);
    settlement.add(Settlement.READY_ANSWERED, 0, 30);
    return settlement;
  }
}
