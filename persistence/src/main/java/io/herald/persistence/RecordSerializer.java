package io.herald.persistence;

import akka.actor.ExtendedActorSystem;
import akka.serialization.SerializerWithStringManifest;
import io.herald.cluster.node.FormatInUse;
import io.herald.common.format.DataFormat;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import io.herald.persistence.fencing.FencedEvents;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.persistence.serialization.RecordCodecs;
import io.herald.persistence.serialization.UnknownManifest;
import io.herald.persistence.timeline.Timeline;
import io.herald.persistence.timeline.TimelineAppended;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import java.io.NotSerializableException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Serializes all events and snapshots except messages, which use {@link
 * io.herald.persistence.partition.SegmentState.MessagesAppended.Serializer}. The encoding is
 * derived from the record declaration ({@link RecordCodecs}). The manifest is the record's simple
 * name, followed by the {@link DataFormat} in use: {@code TopicPaused@9}. Format 4 has only the
 * name.
 *
 * <p>Every release must be able to read data written by earlier releases. The only change allowed
 * to a released record is therefore to append components, in a new format. They must stay empty
 * until that format is in use. Any other change needs a new event.
 */
public final class RecordSerializer extends SerializerWithStringManifest {
  /** Stored with every record in the journal: never change it. */
  public static final int IDENTIFIER = 1_414_102;

  /** The stored types. Listing a sealed interface includes all events that implement it. */
  private static final List<Class<?>> STORED =
      List.of(
          TopicEvent.class,
          TopicState.class,
          ManifestEvent.class,
          ManifestState.class,
          SegmentState.class,
          CursorEvent.class,
          CursorState.class,
          TimelineAppended.class,
          Timeline.class,
          FencedEvents.NoOpEvent.class);

  private static final Map<Class<?>, Codec<?>> COMPACT =
      Map.of(
          OffsetRanges.class, OffsetRanges.CODEC,
          PendingMessages.class, PendingMessages.CODEC,
          OffsetIndex.class, OffsetIndex.CODEC,
          KeyLog.class, KeyLog.CODEC,
          TimelineAppended.class, TimelineAppended.CODEC);

  private static final Map<Class<?>, Codec<Object>> BY_TYPE = new HashMap<>();
  private static final Map<String, Codec<?>> BY_MANIFEST = new HashMap<>();

  static {
    RecordCodecs codecs = new RecordCodecs(COMPACT);
    Map<Class<?>, Codec<?>> unversioned = FirstLayout.codecs(COMPACT);
    STORED.stream()
        .flatMap(
            type -> type.isSealed() ? Stream.of(type.getPermittedSubclasses()) : Stream.of(type))
        .forEach(type -> add(type, codecs.of(type), unversioned));
  }

  private static void add(Class<?> type, Codec<Object> codec, Map<Class<?>, Codec<?>> unversioned) {
    if (BY_MANIFEST.containsKey(type.getSimpleName())) {
      throw new AssertionError("two stored types are called " + type.getSimpleName());
    }
    BY_TYPE.put(type, codec);
    manifests(type).forEach(manifest -> BY_MANIFEST.put(manifest, codec));
    BY_MANIFEST.put(type.getSimpleName(), unversioned.getOrDefault(type, codec));
  }

  private final Supplier<DataFormat> format;

  /** Writes {@link DataFormat#OLDEST_WRITTEN}. */
  public RecordSerializer() {
    this(() -> DataFormat.OLDEST_WRITTEN);
  }

  /** Called by Akka. Writes the node's {@link FormatInUse}. */
  public RecordSerializer(ExtendedActorSystem system) {
    this(FormatInUse.of(system));
  }

  public RecordSerializer(Supplier<DataFormat> format) {
    this.format = format;
  }

  /** The manifests of a stored type in all formats. The numbers 5 to 8 are aliases of 9. */
  public static Set<String> manifests(Class<?> type) {
    String name = type.getSimpleName();
    Stream<String> numbered =
        IntStream.rangeClosed(DataFormat.V4.number() + 1, DataFormat.NEWEST.number())
            .mapToObj(number -> name + "@" + number);
    return Stream.concat(Stream.of(name), numbered).collect(Collectors.toUnmodifiableSet());
  }

  @Override
  public int identifier() {
    return IDENTIFIER;
  }

  @Override
  public String manifest(Object object) {
    codecOf(object);
    return object.getClass().getSimpleName() + "@" + format.get().number();
  }

  private static Codec<Object> codecOf(Object object) {
    Codec<Object> codec = BY_TYPE.get(object.getClass());
    if (codec == null) {
      throw new IllegalArgumentException("not a stored type: " + object.getClass());
    }
    return codec;
  }

  @Override
  public byte[] toBinary(Object object) {
    VarintWriter out = new VarintWriter();
    codecOf(object).write(object, out);
    return out.toByteArray();
  }

  @Override
  public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
    Codec<?> codec = BY_MANIFEST.get(manifest);
    if (codec == null) {
      throw UnknownManifest.failure(manifest);
    }
    try {
      VarintReader in = new VarintReader(bytes);
      Object read = codec.read(in);
      in.expectEnd();
      return read;
    } catch (IllegalArgumentException | ArithmeticException broken) {
      NotSerializableException failure =
          new NotSerializableException("cannot read " + manifest + ": " + broken.getMessage());
      failure.initCause(broken);
      throw failure;
    }
  }
}
