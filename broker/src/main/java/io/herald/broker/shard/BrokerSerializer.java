package io.herald.broker.shard;

import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Adapter;
import akka.serialization.ByteBufferSerializer;
import akka.serialization.SerializerWithStringManifest;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DatabindContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectMapper.DefaultTypeResolverBuilder;
import com.fasterxml.jackson.databind.ObjectMapper.DefaultTyping;
import com.fasterxml.jackson.databind.jsontype.BasicPolymorphicTypeValidator;
import com.fasterxml.jackson.databind.jsontype.impl.TypeIdResolverBase;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import com.fasterxml.jackson.dataformat.cbor.CBORGenerator;
import com.fasterxml.jackson.dataformat.cbor.databind.CBORMapper;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.request.BrokerException;
import io.herald.broker.shard.StreamLayouts.Layout;
import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.Transport;
import io.herald.broker.wire.Shapes;
import io.herald.broker.wire.WireReader;
import io.herald.broker.wire.WireWriter;
import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.serialization.Lz4;
import io.herald.protocol.command.SessionPhase;
import java.io.IOException;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Locale;
import java.util.Optional;

/**
 * Serializes the broker's messages between nodes: frequent ones in the compact layouts of {@link
 * StreamLayouts}, every other {@link NodeMessage} as CBOR, identified by its name in {@link
 * Manifests}. Large messages of both kinds are compressed with {@link Lz4}.
 */
public final class BrokerSerializer extends SerializerWithStringManifest
    implements ByteBufferSerializer {
  /** Identifies this serializer between nodes; must never change. */
  public static final int IDENTIFIER = 1_414_201;

  private static final String PACKAGES = "io.herald.";

  private final ActorRefResolver refs;
  private final ObjectMapper cbor;

  /** Called by Akka. */
  public BrokerSerializer(ExtendedActorSystem system) {
    refs = ActorRefResolver.get(Adapter.toTyped(system));
    cbor = mapper(refs);
  }

  @Override
  public int identifier() {
    return IDENTIFIER;
  }

  @Override
  public String manifest(Object message) {

    Layout<?> layout = StreamLayouts.BY_TYPE.get(message.getClass());
    return layout == null ? Manifests.of(message.getClass()) : layout.manifest();
  }

  @Override
  public byte[] toBinary(Object message) {
    byte[] plain = streamed(message).map(WireWriter::toByteArray).orElseGet(() -> cbor(message));
    return Lz4.compress(ByteBuffer.wrap(plain)).orElse(plain);
  }

  /**
   * Throws BufferOverflowException if the message exceeds the buffer, as Akka expects. The check
   * uses the uncompressed size, so the limit does not depend on the content.
   */
  @Override
  public void toBinary(Object message, ByteBuffer out) {
    int start = out.position();
    streamed(message).ifPresentOrElse(head -> head.writeTo(out), () -> out.put(cbor(message)));
    Lz4.compress(out.slice(start, out.position() - start))
        .ifPresent(compressed -> out.position(start).put(compressed));
  }

  private Optional<WireWriter> streamed(Object message) {
    return Optional.ofNullable(StreamLayouts.BY_TYPE.get(message.getClass()))
        .map(layout -> layout.write(message, new WireWriter(refs)));
  }

  private byte[] cbor(Object message) {
    try {
      return cbor.writeValueAsBytes(message);
    } catch (JsonProcessingException impossible) {
      throw new IllegalArgumentException("cannot write " + message.getClass(), impossible);
    }
  }

  @Override
  public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
    return fromBinary(ByteBuffer.wrap(bytes), manifest);
  }

  @Override
  public Object fromBinary(ByteBuffer received, String manifest) throws NotSerializableException {
    try {
      ByteBuffer in = Lz4.decompress(received);
      Layout<?> layout = StreamLayouts.BY_MANIFEST.get(manifest);
      if (layout == null) {
        byte[] bytes = new byte[in.remaining()];
        in.get(bytes);
        return cbor.readValue(bytes, Manifests.typeOf(manifest));
      }
      WireReader reader = new WireReader(refs, in);
      Object message = layout.read().apply(reader);
      reader.expectEnd();
      return message;
    } catch (IOException | IllegalArgumentException | ArithmeticException broken) {
      NotSerializableException failure =
          new NotSerializableException("cannot read " + manifest + ": " + broken.getMessage());
      failure.initCause(broken);
      throw failure;
    }
  }

  private static ObjectMapper mapper(ActorRefResolver refs) {
    CBORFactory cbor =
        CBORFactory.builder()
            .enable(CBORGenerator.Feature.STRINGREF) // names are written once, not for each row
            .build();
    return new Shapes()
        .addText(
            ActorRef.class,
            actor -> refs.toSerializationFormat((ActorRef<?>) actor),
            refs::resolveActorRef)
        .addText(
            Outcome.class, Outcome::word, word -> Outcome.valueOf(word.toUpperCase(Locale.ROOT)))
        .add(BrokerException.class, Rejection.class, Rejection::of, Rejection::exception)
        .add(ClientStats.class, Client.class, Client::of, Client::stats)
        .addTo(CBORMapper.builder(cbor))
        .disable(MapperFeature.USE_ANNOTATIONS) // the annotations are for HTTP
        .enable(
            DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES,
            DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .setDefaultTyping(new SubtypeResolver())
        .build();
  }

  /**
   * Adds a type tag to components declared as one of Herald's interfaces. Jackson accepts only
   * subtypes of that interface.
   */
  private static final class SubtypeResolver extends DefaultTypeResolverBuilder {
    private static final long serialVersionUID = 1L;

    SubtypeResolver() {
      super(
          DefaultTyping.OBJECT_AND_NON_CONCRETE,
          BasicPolymorphicTypeValidator.builder().allowIfSubType(NodeMessage.class).build());
      init(JsonTypeInfo.Id.CUSTOM, new TypeTags());
      inclusion(JsonTypeInfo.As.WRAPPER_ARRAY);
    }

    @Override
    public boolean useForType(JavaType type) {
      return type.isInterface() && type.getRawClass().getName().startsWith(PACKAGES);
    }
  }

  private static final class TypeTags extends TypeIdResolverBase {
    private static final long serialVersionUID = 1L;

    @Override
    public JsonTypeInfo.Id getMechanism() {
      return JsonTypeInfo.Id.CUSTOM;
    }

    @Override
    public String idFromValue(Object value) {
      return Manifests.of(value.getClass());
    }

    @Override
    public String idFromValueAndType(Object value, Class<?> type) {
      return Manifests.of(type);
    }

    @Override
    public JavaType typeFromId(DatabindContext context, String tag) {
      return context.constructType(Manifests.typeOf(tag));
    }
  }

  private record Rejection(BrokerException.Reason reason, String message) {
    static Rejection of(BrokerException rejection) {
      return new Rejection(rejection.reason(), rejection.getMessage());
    }

    BrokerException exception() {
      return new BrokerException(reason, message);
    }
  }

  /**
   * Describes a client to a channel on another node. Counters are not included: the channel's node
   * starts from zero, so its /stats shows only the messages from its own channels.
   */
  private record Client(
      String remoteAddress,
      long connectedAtMillis,
      ClientIdentity identity,
      ClientAuth auth,
      Transport transport) {
    static Client of(ClientStats stats) {
      return new Client(
          stats.remoteAddress(),
          stats.connectedAt().toEpochMilli(),
          stats.identity(),
          stats.auth(),
          stats.transport());
    }

    ClientStats stats() {
      Instant connectedAt = Instant.ofEpochMilli(connectedAtMillis);
      ClientStats stats = new ClientStats(remoteAddress, identity, connectedAt);
      stats.auth(auth);
      stats.transport(transport);
      stats.phase(SessionPhase.SUBSCRIBED); // only subscribers are sent to other nodes
      return stats;
    }
  }
}
