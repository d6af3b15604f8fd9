package io.herald.broker.shard;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.broker.request.Settlement;
import io.herald.broker.wire.FrameSlice;
import io.herald.broker.wire.WireReader;
import io.herald.broker.wire.WireWriter;
import io.herald.persistence.serialization.PackedMessages;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.PartitionKeys;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.message.Timestamps;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Binary layouts for high-volume inter-node messages: appends, deliveries and consumer commands.
 * They minimize size and copying. Never change a released layout; add a new version instead.
 */
final class StreamLayouts {
  private static final int BYTES_PER_COMMAND = 2; // the smallest encoded command

  // The bits that say which optional parts an append has.
  private static final int HAS_DEDUP_KEY = 1;

  private static final int HAS_PARTITION_KEYS = 2;
  private static final int HAS_TIMESTAMPS = 4;

  /** The position of the two bits that encode the {@link AppendTarget}. */
  private static final int TARGET_SHIFT = 3;

  private static final int TARGET_MASK = 3;
  private static final int HAS_MESSAGE_KEYS = 32;
  private static final int HAS_FORWARDER = 64;
  private static final int HAS_ORIGINS = 128; // since data format 9
  private static final int HAS_MARKS = 256; // since data format 9
  private static final int PARTS_MAX = 511;

  private static final List<AppendTarget> TARGETS =
      List.of(AppendTarget.DIRECT, AppendTarget.NORMAL, AppendTarget.OVERFLOW);

  /**
   * The layout of one message.
   *
   * @param manifest identifies the type and the version of its layout
   * @param write writes all its components
   * @param read reads them in the same order; throws IllegalArgumentException for invalid data
   */
  record Layout<T>(
      Class<T> type,
      String manifest,
      BiConsumer<T, WireWriter> write,
      Function<WireReader, T> read) {
    WireWriter write(Object message, WireWriter out) {
      write.accept(type.cast(message), out);
      return out;
    }
  }

  private static final List<Layout<?>> ALL =
      List.of(
          new Layout<>(
              PartitionProtocol.Appends.class,
              "partition.Appends:1",
              (batch, out) -> {
                out.ref(batch.appends().get(0).replyTo());
                write(batch.appends(), StreamLayouts::write, out);
              },
              in -> {
                ActorRef<AppendReply> replyTo = in.ref();
                return new PartitionProtocol.Appends(list(in, () -> append(in, replyTo)));
              }),
          new Layout<>(
              AppendReply.AllAppended.class,
              "append.AllAppended:1",
              (all, out) -> write(all.replies(), StreamLayouts::write, out),
              in -> new AppendReply.AllAppended(list(in, () -> appended(in)))),
          new Layout<>(
              Deliver.class, "connection.Deliver:1", StreamLayouts::write, StreamLayouts::deliver),
          new Layout<>(
              ChannelProtocol.Settle.class,
              "channel.Settle:1",
              (settle, out) -> {
                out.unsigned(settle.consumer());
                out.unsigned(settle.writtenBytes());
                write(settle.settlement(), out);
              },
              StreamLayouts::settle));

  static final Map<Class<?>, Layout<?>> BY_TYPE =
      ALL.stream().collect(Collectors.toUnmodifiableMap(Layout::type, layout -> layout));
  static final Map<String, Layout<?>> BY_MANIFEST =
      ALL.stream().collect(Collectors.toUnmodifiableMap(Layout::manifest, layout -> layout));

  private StreamLayouts() {}

  private static <T> void write(List<T> items, BiConsumer<T, WireWriter> write, WireWriter out) {
    out.unsigned(items.size());
    items.forEach(item -> write.accept(item, out));
  }

  /** Reads a non-empty list, without preallocating it, because the count cannot be trusted. */
  private static <T> List<T> list(WireReader in, Supplier<T> read) {
    int count = in.unsignedInt();
    if (count == 0) {
      throw new IllegalArgumentException("an empty batch");
    }
    List<T> items = new ArrayList<>();
    while (items.size() < count) {
      items.add(read.get());
    }
    return items;
  }

  private static void write(AppendReply.Appended reply, WireWriter out) {
    out.unsigned(reply.token());
    out.unsigned(reply.firstId());
    out.flag(reply.isDuplicate());
  }

  private static AppendReply.Appended appended(WireReader in) {
    return new AppendReply.Appended(in.unsigned(), in.unsigned(), in.flag());
  }

  private static void write(PartitionProtocol.Append append, WireWriter out) {
    out.unsigned(append.token());
    out.unsigned(append.count());
    PackedMessages.writeDeferrals(append.deferrals(), 0, out);
    writeParts(append, out);
    out.newFrames(append.frames(), append.count());
  }

  private static PartitionProtocol.Append append(WireReader in, ActorRef<AppendReply> replyTo) {
    long token = in.unsigned();
    int count = in.unsignedInt();
    byte[] frames = in.newFrames(count);
    Deferrals deferrals = PackedMessages.readDeferrals(in, count);
    String publisher = in.text();
    int parts = in.unsignedInt();
    AppendTarget target = target(parts);
    PublishMetadata metadata = metadata(in, count, publisher, parts);
    if ((parts & HAS_MESSAGE_KEYS) != 0) {
      metadata = metadata.eachOnce(Stream.generate(() -> dedupKey(in)).limit(count).toList());
    }
    Forwarder forwarder =
        (parts & HAS_FORWARDER) == 0
            ? Forwarder.NONE
            : new Forwarder(in.unsignedInt(), in.unsigned());
    if ((parts & HAS_MARKS) != 0) {
      metadata = metadata.with(PackedMessages.readMarks(in, 0, count));
    }
    if (count == 0 && metadata.marks().markers().isEmpty()) {
      throw new IllegalArgumentException("no messages");
    }
    int bodyBytes = frames.length - count * MessageFrame.HEADER_BYTES;
    return new PartitionProtocol.Append(
        token, frames, count, bodyBytes, deferrals, metadata, target, forwarder, replyTo);
  }

  private static AppendTarget target(int parts) {
    int target = (parts >> TARGET_SHIFT) & TARGET_MASK;
    if (parts > PARTS_MAX
        || target >= TARGETS.size()
        || (target > 0 && (parts & HAS_DEDUP_KEY) == 0)) {
      throw new IllegalArgumentException("unknown parts of an append: " + parts);
    }
    return TARGETS.get(target);
  }

  private static void writeParts(PartitionProtocol.Append append, WireWriter out) {
    PublishMetadata metadata = append.metadata();
    int parts = parts(append);
    out.text(metadata.publisher());
    PartitionKeys keys = metadata.headers().keys();
    Timestamps timestamps = metadata.headers().timestamps();
    Origins origins = metadata.headers().origins();
    out.unsigned(parts);
    metadata.key().ifPresent(key -> write(key, out));
    out.text(metadata.audience().map(ChannelName::value).orElse(""));
    out.unsigned(metadata.headers().jsonByOffset().size());
    for (Map.Entry<Long, String> each : metadata.headers().jsonByOffset().entrySet()) {
      out.unsigned(each.getKey());
      out.text(each.getValue());
    }
    if (!keys.isEmpty()) {
      PackedMessages.writeKeys(keys, 0, out);
    }
    if (!timestamps.isEmpty()) {
      PackedMessages.writeTimestamps(timestamps, 0, out);
    }
    if (!origins.isEmpty()) {
      PackedMessages.writeOrigins(origins, 0, out);
    }
    metadata.messageKeys().forEach(key -> write(key, out));
    if ((parts & HAS_FORWARDER) != 0) {
      out.unsigned(append.forwarder().partition());
      out.unsigned(append.forwarder().epoch());
    }
    if ((parts & HAS_MARKS) != 0) {
      PackedMessages.writeMarks(metadata.marks(), 0, out);
    }
  }

  private static int parts(PartitionProtocol.Append append) {
    PublishMetadata metadata = append.metadata();
    Headers headers = metadata.headers();
    return (metadata.key().isPresent() ? HAS_DEDUP_KEY : 0)
        | (headers.keys().isEmpty() ? 0 : HAS_PARTITION_KEYS)
        | (headers.timestamps().isEmpty() ? 0 : HAS_TIMESTAMPS)
        | (headers.origins().isEmpty() ? 0 : HAS_ORIGINS)
        | (metadata.messageKeys().isEmpty() ? 0 : HAS_MESSAGE_KEYS)
        | (append.forwarder().equals(Forwarder.NONE) ? 0 : HAS_FORWARDER)
        | (metadata.marks().isEmpty() ? 0 : HAS_MARKS)
        | (TARGETS.indexOf(append.target()) << TARGET_SHIFT);
  }

  private static DedupKey dedupKey(WireReader in) {
    return new DedupKey(in.signed(), in.signed());
  }

  private static void write(DedupKey key, WireWriter out) {
    out.signed(key.high());
    out.signed(key.low());
  }

  private static PublishMetadata metadata(
      WireReader in, int messages, String publisher, int parts) {
    Optional<DedupKey> key =
        (parts & HAS_DEDUP_KEY) != 0 ? Optional.of(dedupKey(in)) : Optional.empty();
    String audience = in.text();
    return new PublishMetadata(
        publisher,
        key,
        audience.isEmpty() ? Optional.empty() : Optional.of(new ChannelName(audience)),
        headers(in, messages, (parts & HAS_PARTITION_KEYS) != 0)
            .with(
                (parts & HAS_TIMESTAMPS) != 0
                    ? PackedMessages.readTimestamps(in, 0, messages)
                    : Timestamps.NONE)
            .with(
                (parts & HAS_ORIGINS) != 0
                    ? PackedMessages.readOrigins(in, 0, messages)
                    : Origins.NONE));
  }

  private static Headers headers(WireReader in, int messages, boolean hasKeys) {
    int count = in.count(2);
    if (count == 0 && !hasKeys) {
      return Headers.NONE;
    }
    NavigableMap<Long, String> headers = new TreeMap<>();
    for (int n = 0; n < count; n++) {
      long offset = in.unsigned();
      if (offset >= messages) {
        throw new IllegalArgumentException("headers of message " + offset);
      }
      headers.put(offset, in.text());
    }
    return new Headers(
        headers, hasKeys ? PackedMessages.readKeys(in, 0, messages) : PartitionKeys.NONE);
  }

  private static void write(Deliver deliver, WireWriter out) {
    out.unsigned(deliver.partition());
    out.unsigned(deliver.slices().size());
    for (FrameSlice slice : deliver.slices()) {
      out.unsigned(slice.count());
      out.unsigned(slice.sizeBytes());
      out.frames(slice);
    }
  }

  /** Reads a batch of message frames for a consumer. All of its slices share one byte array. */
  private static Deliver deliver(WireReader in) {
    int partition = in.unsignedInt();
    byte[] frames = in.frames();
    List<FrameSlice> slices = new ArrayList<>();
    int at = 0;
    for (int left = in.count(2); left > 0; left--) {
      int count = in.unsignedInt();
      int end = Math.addExact(at, in.unsignedInt());
      if (end > frames.length) {
        throw new IllegalArgumentException("a slice extends past the end of the frames");
      }
      slices.add(new FrameSlice(frames, at, end, count));
      at = end;
    }
    if (at != frames.length) {
      throw new IllegalArgumentException(frames.length - at + " bytes are not part of any slice");
    }
    return new Deliver(partition, slices);
  }

  private static ChannelProtocol.Settle settle(WireReader in) {
    long consumer = in.unsigned();
    long writtenBytes = in.unsigned();
    return new ChannelProtocol.Settle(consumer, settlement(in), writtenBytes);
  }

  /** Delta-encodes the offsets, so that a FIN usually needs only two bytes. */
  private static void write(Settlement settlement, WireWriter out) {
    out.unsigned(settlement.size());
    long previous = 0;
    for (int n = 0; n < settlement.size(); n++) {
      byte kind = settlement.kind(n);
      out.unsigned(kind);
      if (hasOffset(kind)) {
        out.signed(settlement.offset(n) - previous);
        previous = settlement.offset(n);
      }
      if (hasArgument(kind)) {
        out.signed(settlement.argument(n));
      }
      if (Settlement.isRequeue(kind)) {
        out.text(settlement.why(n));
      }
    }
  }

  private static Settlement settlement(WireReader in) {
    Settlement settlement = new Settlement();
    long previous = 0;
    for (int left = in.count(BYTES_PER_COMMAND); left > 0; left--) {
      byte kind = kind(in.unsigned());
      long offset = hasOffset(kind) ? previous + in.signed() : 0;
      long argument = hasArgument(kind) ? in.signed() : 0;
      settlement.add(kind, offset, argument);
      settlement.because(Settlement.isRequeue(kind) ? in.text() : "");
      previous = hasOffset(kind) ? offset : previous;
    }
    return settlement;
  }

  private static byte kind(long code) {
    if (code > Settlement.BUSY_ELSEWHERE) {
      throw new IllegalArgumentException("unknown command " + code);
    }
    return (byte) code;
  }

  private static boolean hasArgument(byte kind) {
    return Settlement.isRequeue(kind) || !hasOffset(kind);
  }

  private static boolean hasOffset(byte kind) {
    return kind == Settlement.FINISH || Settlement.isRequeue(kind) || kind == Settlement.TOUCH;
  }
}
