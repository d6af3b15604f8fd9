package io.herald.broker.shard;

import akka.actor.typed.ActorRef;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.Settlement;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.Transport;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.node.NodeMessage;
import io.herald.protocol.command.SessionPhase;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.message.Timestamps;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.lang.reflect.Constructor;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Generates arbitrary inter-node messages from a seed. */
final class RandomMessages {
  /** Interfaces whose messages are nested inside other messages. */
  private static final Set<Class<?>> NESTED =
      Set.of(
          ChannelProtocol.Command.class,
          PartitionResult.class,
          PartitionRequest.class,
          PartitionProtocol.Command.class,
          TopicRequest.class);

  private static final JavaClasses CLASSES =
      new ClassFileImporter()
          .withImportOption(new ImportOption.DoNotIncludeTests())
          .importPackages(
              "io.herald.broker", "io.herald.cluster.routing", "io.herald.cluster.placement");

  private final Random random;
  private final List<ActorRef<?>> actors;
  private final List<Class<?>> types;

  RandomMessages(long seed, List<ActorRef<?>> actors, List<Class<?>> types) {
    this.random = new Random(seed);
    this.actors = actors;
    this.types = types;
  }

  /** The broker's non-private implementations of these interfaces, sorted by name. */
  static List<Class<?>> types(List<Class<?>> families) {
    return CLASSES.stream()
        .filter(type -> !type.isInterface())
        .filter(type -> families.stream().anyMatch(type::isAssignableTo))
        .<Class<?>>map(JavaClass::reflect)
        .filter(type -> !Modifier.isPrivate(type.getModifiers()))
        .sorted(Comparator.comparing(Class::getName))
        .toList();
  }

  /** A message of this class. */
  Object message(Class<?> type) throws ReflectiveOperationException {
    if (type == PartitionProtocol.Appends.class) {
      ActorRef<AppendReply> replyTo = any(actors).unsafeUpcast();
      return new PartitionProtocol.Appends(
          IntStream.rangeClosed(0, random.nextInt(3)).mapToObj(n -> append(replyTo)).toList());
    }
    if (type == AppendReply.AllAppended.class) {
      List<AppendReply.Appended> replies = new ArrayList<>();
      for (int left = 1 + random.nextInt(3); left > 0; left--) {
        replies.add((AppendReply.Appended) record(AppendReply.Appended.class));
      }
      return new AppendReply.AllAppended(replies);
    }
    if (type.isEnum()) {
      return any(Arrays.asList(type.getEnumConstants()));
    }
    if (type == BrokerException.class) {
      return new BrokerException(any(List.of(Reason.values())), text());
    }
    return record(type);
  }

  private Object record(Class<?> type) throws ReflectiveOperationException {
    RecordComponent[] components = type.getRecordComponents();
    Object[] values = new Object[components.length];
    Class<?>[] classes = new Class<?>[components.length];
    for (int n = 0; n < components.length; n++) {
      classes[n] = components[n].getType();
      values[n] = value(classes[n], components[n].getGenericType());
    }
    Constructor<?> constructor = type.getDeclaredConstructor(classes);
    constructor.setAccessible(true);
    return constructor.newInstance(values);
  }

  private Object value(Type type) throws ReflectiveOperationException {
    return value(
        (Class<?>) (type instanceof ParameterizedType generic ? generic.getRawType() : type), type);
  }

  private Object value(Class<?> type, Type generic) throws ReflectiveOperationException {
    if (type == long.class || type == Long.class) {
      return random.nextLong() >>> (1 + random.nextInt(63));
    } else if (type == int.class || type == Integer.class) {
      return random.nextInt() >>> (1 + random.nextInt(31));
    } else if (type == Double.class) {
      return random.nextDouble();
    } else if (type == byte.class) {
      return (byte) random.nextInt();
    } else if (type == boolean.class) {
      return random.nextBoolean();
    } else if (type == String.class) {
      return text();
    } else if (type == byte[].class) {
      return bytes(random.nextInt(300));
    } else if (type == ActorRef.class) {
      return any(actors);
    } else if (type == Instant.class) {
      return Instant.ofEpochSecond(0, random.nextLong() >>> 1);
    } else if (type == ChannelName.class) {
      return channel();
    } else if (type == TopicName.class) {
      return new TopicName(channel().value());
    } else if (type == Settlement.class) {
      return settlement();
    } else if (type == FrameSlice.class) {
      return slice();
    } else if (type == ClientStats.class) {
      return stats();
    } else if (type == List.class || type == Set.class) {
      Class<?> element = (Class<?>) ((ParameterizedType) generic).getActualTypeArguments()[0];
      return type == List.class ? many(element) : new LinkedHashSet<>(many(element));
    } else if (type == Map.class || type == SortedMap.class) {
      return map((ParameterizedType) generic);
    } else if (type == Optional.class) {
      Type element = ((ParameterizedType) generic).getActualTypeArguments()[0];
      return random.nextBoolean() ? Optional.of(value(element)) : Optional.empty();
    } else if (type == BrokerException.class) {
      return message(type);
    } else if (type == NodeMessage.class) { // the command in an envelope
      Class<?> family =
          random.nextBoolean() ? TopicProtocol.Command.class : PartitionEntity.Command.class;
      return message(any(types.stream().filter(family::isAssignableFrom).toList()));
    } else if (NESTED.contains(type)) {
      return message(
          any(
              types.stream()
                  .filter(type::isAssignableFrom)
                  .filter(each -> each != PartitionProtocol.Appends.class) // never inside another
                  .toList()));
    } else if (type.isEnum()) {
      return any(Arrays.asList(type.getEnumConstants()));
    } else if (type.isRecord()) {
      return record(type);
    }
    throw new AssertionError("nothing for " + type);
  }

  private SortedMap<Object, Object> map(ParameterizedType generic)
      throws ReflectiveOperationException {
    Class<?> key = (Class<?>) generic.getActualTypeArguments()[0];
    Type held = generic.getActualTypeArguments()[1];
    SortedMap<Object, Object> all = new TreeMap<>();
    for (int left = random.nextInt(4); left > 0; left--) {
      all.put(value(key, key), value(held));
    }
    return all;
  }

  private List<Object> many(Class<?> element) throws ReflectiveOperationException {
    List<Object> all = new ArrayList<>();
    for (int left = random.nextInt(4); left > 0; left--) {
      all.add(element == Failure.class ? record(element) : value(element, element));
    }
    return all;
  }

  private PartitionProtocol.Append append(ActorRef<AppendReply> replyTo) {
    if (random.nextInt(5) == 0) {
      return cancellation(replyTo);
    }
    int count = 1 + random.nextInt(5);
    byte[][] bodies = array(count, byte[][]::new);
    int bodyBytes = 0;
    for (int n = 0; n < count; n++) {
      bodies[n] = bytes(1 + random.nextInt(300));
      bodyBytes += bodies[n].length;
    }
    byte[] frames = new byte[bodyBytes + count * MessageFrame.HEADER_BYTES];
    int at = 0;
    for (byte[] body : bodies) {
      at = MessageFrame.layOut(frames, at, body, 0, body.length);
    }
    long[] deferred =
        IntStream.range(0, count).filter(n -> random.nextInt(3) == 0).asLongStream().toArray();
    long[] dues = random.longs(deferred.length, -(1L << 41), 1L << 41).toArray();
    PublishMetadata metadata = metadata();
    if (random.nextInt(5) == 0) {
      metadata = metadata.eachOnce(random.longs(count).mapToObj(n -> new DedupKey(n, ~n)).toList());
    }
    return new PartitionProtocol.Append(
        random.nextLong() >>> 1,
        frames,
        count,
        bodyBytes,
        new Deferrals(deferred, dues),
        metadata,
        metadata.key().isEmpty() ? AppendTarget.DIRECT : any(List.of(AppendTarget.values())),
        random.nextBoolean()
            ? PartitionProtocol.Forwarder.NONE
            : new PartitionProtocol.Forwarder(random.nextInt(1024), random.nextInt(1000)),
        replyTo);
  }

  private PartitionProtocol.Append cancellation(ActorRef<AppendReply> replyTo) {
    return new PartitionProtocol.Append(
        random.nextLong() >>> 1,
        new byte[0],
        0,
        0,
        Deferrals.NONE,
        PublishMetadata.of("10.0.0.7:1").replacing("k" + text()),
        AppendTarget.DIRECT,
        PartitionProtocol.Forwarder.NONE,
        replyTo);
  }

  private PublishMetadata metadata() {
    PublishMetadata metadata =
        PublishMetadata.of(random.nextBoolean() ? "" : "10.0.0.7:" + random.nextInt(65_536));
    if (random.nextInt(3) == 0) {
      metadata = metadata.once(new DedupKey(random.nextLong(), random.nextLong()));
    }
    if (random.nextInt(3) == 0) {
      metadata = metadata.replacing("José");
    }
    Headers headers = Headers.ofFirst(random.nextBoolean() ? "" : "{}");
    Origins.Builder origins = new Origins.Builder();
    if (random.nextBoolean()) {
      origins.add(0, 1, new Origin(random.nextLong(1, 1L << 62), random.nextLong(1L << 42), 7, 3));
    }
    Timestamps.Builder timestamps = new Timestamps.Builder();
    if (random.nextBoolean()) {
      timestamps.add(0, 1, random.nextLong(1, Long.MAX_VALUE));
    }
    metadata =
        metadata.with(
            headers
                .withKey(random.nextBoolean() ? "" : "José", 1)
                .with(timestamps.build())
                .with(origins.build()));
    return random.nextInt(3) == 0 ? metadata.to(new ChannelName("dead")) : metadata;
  }

  private static <T> T[] array(int length, IntFunction<T[]> make) {
    return make.apply(length);
  }

  private FrameSlice slice() {
    byte[] array = bytes(1 + random.nextInt(500));
    int from = random.nextInt(array.length);
    return new FrameSlice(
        array, from, from + random.nextInt(array.length - from + 1), random.nextInt(9));
  }

  private Settlement settlement() {
    Settlement settlement = new Settlement();
    for (int left = random.nextInt(40); left > 0; left--) {
      byte kind = (byte) random.nextInt(Settlement.READY_ANSWERED + 1);
      boolean isKnown = random.nextInt(9) > 0;
      long offset = isKnown ? random.nextLong() >>> (1 + random.nextInt(62)) : -1;
      boolean isReady = kind == Settlement.READY || kind == Settlement.READY_ANSWERED;
      settlement.add(
          kind,
          isReady ? 0 : offset,
          isReady || kind == Settlement.REQUEUE ? random.nextInt(1 << random.nextInt(31)) : 0);
      settlement.because(kind == Settlement.REQUEUE ? text() : "");
    }
    return settlement;
  }

  private ClientStats stats() throws ReflectiveOperationException {
    Instant connected = Instant.ofEpochMilli(random.nextLong(1L << 41));
    ClientStats stats =
        new ClientStats(text(), (ClientIdentity) record(ClientIdentity.class), connected);
    stats.auth((ClientAuth) record(ClientAuth.class));
    stats.transport((Transport) record(Transport.class));
    stats.phase(SessionPhase.SUBSCRIBED);
    return stats;
  }

  private ChannelName channel() {
    String name = Long.toString(random.nextLong() & Long.MAX_VALUE, 36);
    return new ChannelName(random.nextBoolean() ? name : name + "#ephemeral");
  }

  private String text() {
    byte[] ascii = bytes(random.nextInt(20));
    String text = new String(ascii, StandardCharsets.ISO_8859_1);
    return random.nextBoolean() ? text : text + "€";
  }

  private byte[] bytes(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }

  private <T> T any(List<T> from) {
    return from.get(random.nextInt(from.size()));
  }
}
