package io.herald.broker.shard;

import static java.util.Optional.empty;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import akka.serialization.Serialization;
import akka.serialization.SerializationExtension;
import akka.serialization.SerializerWithStringManifest;
import akka.serialization.Serializers;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.cbor.CBORGenerator;
import com.fasterxml.jackson.dataformat.cbor.databind.CBORMapper;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.ReadHistory.HistoryPart;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.Change.SettleMessages;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Settlement;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.serialization.Lz4;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.io.NotSerializableException;
import java.lang.reflect.RecordComponent;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BrokerSerializerTest {
  private static final ActorTestKit KIT = ActorTestKit.create();
  private static final ExtendedActorSystem SYSTEM =
      (ExtendedActorSystem) Adapter.toClassic(KIT.system());
  private static final List<Class<?>> TYPES = RandomMessages.types(List.of(NodeMessage.class));
  private static final List<ActorRef<?>> ACTORS =
      List.of(
          KIT.spawn(Behaviors.ignore(), "a"),
          KIT.spawn(Behaviors.ignore(), "b"),
          KIT.createTestProbe().ref());

  private final BrokerSerializer serializer = new BrokerSerializer(SYSTEM);

  @AfterAll
  static void stop() {
    KIT.shutdownTestKit();
  }

  private static long seed() {
    return Seeds.first();
  }

  @Test
  void everyMessageSurvivesARoundTrip() throws Exception {
    long seed = seed();
    RandomMessages messages = new RandomMessages(seed, ACTORS, TYPES);
    assertThat(TYPES).hasSizeGreaterThan(30);
    for (Class<?> type : TYPES) {
      for (int n = 0; n < Volume.of(4, 20, 200); n++) {
        Object message = messages.message(type);
        String manifest = serializer.manifest(message);
        byte[] bytes = serializer.toBinary(message);
        assertThat(Shown.of(serializer.fromBinary(bytes, manifest)))
            .as("seed %d", seed)
            .isEqualTo(Shown.of(message));
        ByteBuffer buffer = ByteBuffer.allocate(100_000).order(ByteOrder.LITTLE_ENDIAN);
        serializer.toBinary(message, buffer.position(7));
        assertThat(buffer.position()).isEqualTo(7 + bytes.length);
        assertThat(Shown.of(serializer.fromBinary(buffer.flip().position(7), manifest)))
            .as("seed %d", seed)
            .isEqualTo(Shown.of(message));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLargeMessageShrinksUnlessItIsIncompressible(boolean isText) throws Exception {
    byte[] bytes = "GET /cart\n".repeat(5000).getBytes(StandardCharsets.US_ASCII);
    if (!isText) {
      new Random(1).nextBytes(bytes);
    }
    var deliver = new Deliver(0, List.of(new FrameSlice(bytes, 0, bytes.length, 1)));
    for (Object message : List.of(deliver, new HistoryPart(1, 2, 3, bytes))) {
      ByteBuffer buffer = ByteBuffer.allocateDirect(100_000).order(ByteOrder.LITTLE_ENDIAN);
      serializer.toBinary(message, buffer.position(7));
      assertThat(buffer.flip().position(7).remaining()).isLessThan(isText ? 1000 : 50_100);
      assertThat(Shown.of(serializer.fromBinary(buffer, serializer.manifest(message))))
          .isEqualTo(Shown.of(message));
    }
  }

  @Test
  void akkaFindsTheSerializerOfEveryMessage() throws Exception {
    RandomMessages messages = new RandomMessages(seed(), ACTORS, TYPES);
    Serialization serialization = SerializationExtension.get(SYSTEM);
    for (Class<?> type : TYPES) {
      assertThat(serialization.findSerializerFor(messages.message(type)).identifier())
          .isEqualTo(BrokerSerializer.IDENTIFIER);
    }
  }

  @Test
  @Tag("long")
  void truncatedInputIsRejected() throws Exception {
    long seed = seed();
    RandomMessages messages = new RandomMessages(seed, ACTORS, TYPES);
    for (Class<?> type : TYPES) {
      Object message = messages.message(type);
      String manifest = serializer.manifest(message);
      byte[] bytes = serializer.toBinary(message);
      for (int length = 0; length < bytes.length; length++) {
        byte[] cut = Arrays.copyOf(bytes, length);
        assertThatThrownBy(() -> serializer.fromBinary(cut, manifest))
            .as("seed %d: %d bytes of %s", seed, length, message)
            .isInstanceOf(NotSerializableException.class);
      }
    }
  }

  @Test
  void corruptInputIsEitherRejectedOrParsed() throws Exception {
    long seed = seed();
    Random random = new Random(seed);
    RandomMessages messages = new RandomMessages(seed, ACTORS, TYPES);
    int rejected = 0;
    int count = Volume.of(3_000, 20_000);
    for (int n = 0; n < count; n++) {
      Object message = messages.message(TYPES.get(random.nextInt(TYPES.size())));
      byte[] bytes = serializer.toBinary(message);
      for (int changes = 1 + random.nextInt(3); changes > 0; changes--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      }
      try {
        serializer.fromBinary(bytes, serializer.manifest(message));
      } catch (NotSerializableException expected) {
        rejected++;
      }
    }
    assertThat(rejected).as("seed %d", seed).isBetween(count / 20, count - 1);
  }

  @Test
  void rejectsMessagesFromANewerNode() {
    assertThatThrownBy(() -> serializer.fromBinary(new byte[4], "partition.Append:4"))
        .isInstanceOf(NotSerializableException.class)
        .hasMessage("cannot read partition.Append:4: unknown message type");
  }

  /** Numbers, booleans and Optionals may be added to a message between versions. */
  @Test
  void aMessageFromAnotherVersionMayHaveMoreOrFewerComponents() throws Exception {
    assertThat(
            read(
                "request.SettleMessages",
                Map.of("channel", "c", "kind", 0, "ids", List.of(7), "unheard", true)))
        .isEqualTo(new SettleMessages(new ChannelName("c"), (byte) 0, List.of(7L), 0, 0));
    assertThat(read("request.ConfigChange", Map.of("values", Map.of())))
        .isEqualTo(new ConfigChange(empty(), Map.of()));
  }

  /** A string in an unknown component shifts the numbers by which later strings are repeated. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void everyRecordInAMessageMayHaveUnknownComponents(boolean comeFirst) throws Exception {
    long seed = seed();
    RandomMessages messages = new RandomMessages(seed, ACTORS, TYPES);
    CBORMapper newer = CBORMapper.builder().enable(CBORGenerator.Feature.STRINGREF).build();
    for (Class<?> type : TYPES) {
      for (int n = 0; n < Volume.of(3, 10) && !StreamLayouts.BY_TYPE.containsKey(type); n++) {
        Object message = messages.message(type);
        JsonNode tree =
            newer.readTree(Lz4.decompress(ByteBuffer.wrap(serializer.toBinary(message))).array());
        addUnknown(message, tree, comeFirst);
        Object read =
            serializer.fromBinary(newer.writeValueAsBytes(tree), serializer.manifest(message));
        assertThat(Shown.of(read)).as("seed %d", seed).isEqualTo(Shown.of(message));
      }
    }
  }

  private static void addUnknown(Object value, JsonNode tree, boolean comeFirst) throws Exception {
    if (value instanceof List<?> list) {
      for (int n = 0; n < list.size(); n++) {
        addUnknown(list.get(n), tree.get(n), comeFirst);
      }
    } else if (value instanceof Record && tree.isArray()) { // with a type tag
      addUnknown(value, tree.get(1), comeFirst);
    } else if (value instanceof Record && tree instanceof ObjectNode fields) {
      for (RecordComponent component : value.getClass().getRecordComponents()) {
        component.getAccessor().setAccessible(true);
        addUnknown(component.getAccessor().invoke(value), tree.get(component.getName()), comeFirst);
      }
      ObjectNode known = fields.deepCopy();
      (comeFirst ? fields.removeAll() : fields)
          .put("newNumber", 7)
          .put("newText", "some text")
          .putNull("newEmpty")
          .putObject("newRecord")
          .put("newBytes", new byte[9]);
      fields.setAll(known);
    }
  }

  @Test
  void aComponentAcceptsOnlySubtypesOfItsInterface() throws Exception {
    String actor = ActorRefResolver.get(KIT.system()).toSerializationFormat(ACTORS.get(0));
    assertThat(read("topic.Ask", asking("request.EmptyTopic", Map.of(), actor)))
        .isEqualTo(new TopicProtocol.Ask(new EmptyTopic(), ACTORS.get(0).unsafeUpcast()));
    for (String other :
        List.of(
            "result.Applied",
            "connection.Disconnect",
            "topic.Delete",
            EmptyTopic.class.getName(),
            "java.io.File",
            "io.herald.broker.request.PartitionAccess$ChannelVisit")) {
      assertThatThrownBy(() -> read("topic.Ask", asking(other, Map.of(), actor)))
          .isInstanceOf(NotSerializableException.class);
    }
  }

  private static Map<String, ?> asking(String type, Object request, String replyTo) {
    return Map.of("request", List.of(type, request), "replyTo", replyTo);
  }

  private Object read(String manifest, Map<String, ?> components) throws IOException {
    return serializer.fromBinary(new CBORMapper().writeValueAsBytes(components), manifest);
  }

  @Test
  void aLengthBeyondTheEndIsRejectedBeforeMemoryIsAllocated() {
    byte[] map = {(byte) 0xa1, 0x66, 'r', 'e', 'a', 's', 'o', 'n'}; // one entry: "reason" and …
    for (int type : List.of(0x5a, 0x7a, 0x9a)) { // … two gigabytes of bytes, text or array
      byte[] bytes = Arrays.copyOf(map, map.length + 5);
      ByteBuffer.wrap(bytes, map.length, 5).put((byte) type).putInt(Integer.MAX_VALUE);
      assertThatThrownBy(() -> serializer.fromBinary(bytes, "topic.Rejected"))
          .isInstanceOf(NotSerializableException.class);
    }
  }

  @Test
  void rejectsNodeLocalMessages() {
    assertThatThrownBy(() -> serializer.manifest(ChannelProtocol.Close.INSTANCE))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("not an inter-node message");
  }

  @Test
  void aDeliveryContainsOnlyTheBytesOfItsSlices() {
    byte[] batch = new byte[1 << 20];
    Deliver deliver =
        new Deliver(
            0, List.of(new FrameSlice(batch, 0, 100, 1), new FrameSlice(batch, 999, 1099, 2)));
    assertThat(serializer.toBinary(deliver)).hasSizeLessThan(220);
  }

  @Test
  void aThousandFinishesTakeTwoBytesEach() {
    Settlement settlement = new Settlement();
    for (int n = 0; n < 1000; n++) {
      settlement.add(Settlement.FINISH, 1_000_000_000_000L + n, 0);
    }
    assertThat(serializer.toBinary(new ChannelProtocol.Settle(7, settlement, 200_000)))
        .hasSizeLessThan(2030);
  }

  /** Bodies may use half of the space that an inter-node message has in addition to one command. */
  @Test
  void anOutcomeIsSentAsTheWordThatRelease1Shows() throws Exception {
    var trace =
        new ChannelTrace(
            new ChannelName("c"),
            ChannelTrace.State.FINISHED,
            5,
            "",
            "",
            "",
            0,
            0,
            List.of(),
            Optional.of(Outcome.GAVE_UP),
            empty(),
            false,
            false);
    var message =
        new StoredMessage(
            1, 1, 0, "", empty(), "", "", 1, new byte[0], empty(), empty(), empty(), 0, 0);
    var sent = new TraceMessage.MessageTrace(message, List.of(trace));
    byte[] bytes = serializer.toBinary(sent);
    assertThat(new String(bytes, StandardCharsets.ISO_8859_1)).contains("gave_up");
    var received =
        (TraceMessage.MessageTrace) serializer.fromBinary(bytes, serializer.manifest(sent));
    assertThat(received.channels()).containsExactly(trace);
  }

  @Test
  void aThousandPeekedMessagesFitIntoOne() {
    List<ChannelPeek.Entry> entries = new ArrayList<>();
    for (int n = 0; n < PeekChannel.LIMIT_MAX; n++) {
      String address = "192.168.100.100:" + (50_000 + n);
      long nanos = 1_750_000_000_000_000_000L + n;
      entries.add(
          new ChannelPeek.Entry(
              new StoredMessage(
                  nanos,
                  nanos,
                  0,
                  address,
                  empty(),
                  "",
                  "",
                  1,
                  new byte[0],
                  empty(),
                  empty(),
                  empty(),
                  0,
                  0),
              new ChannelTrace(
                  new ChannelName("c"),
                  ChannelTrace.State.IN_FLIGHT,
                  1,
                  "client",
                  "host.example.com",
                  address,
                  1_750_000_000_000L + n,
                  1_750_000_060_000L + n,
                  List.of(),
                  empty(),
                  empty(),
                  false,
                  false),
              n));
    }
    assertThat(
            serializer.toBinary(new ChannelPeek(entries, List.of(), List.of(), true, 0, true, 0)))
        .hasSizeLessThan(256 << 10);
  }

  @Test
  void aRejectionKeepsItsReasonInsideAStatusReply() throws Exception {
    StatusReply<Object> rejection =
        StatusReply.error(new BrokerException(Reason.CHANNEL_NOT_FOUND, "no such channel"));
    Serialization serialization = SerializationExtension.get(SYSTEM);
    var akkas = (SerializerWithStringManifest) serialization.findSerializerFor(rejection);
    Object arrived =
        akkas.fromBinary(akkas.toBinary(rejection), Serializers.manifestFor(akkas, rejection));
    Throwable error = ((StatusReply<?>) arrived).getError();
    assertThat(error).isInstanceOf(BrokerException.class).hasMessage("no such channel");
    assertThat(((BrokerException) error).reason()).isEqualTo(Reason.CHANNEL_NOT_FOUND);
  }
}
