package io.herald.persistence.partition;

import io.herald.persistence.journal.CompressedPayload;
import io.herald.persistence.journal.GatheringSerializer;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.persistence.serialization.PackedMessages;
import io.herald.persistence.serialization.UnknownManifest;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PartitionKeys;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.io.NotSerializableException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The state of an open segment: a few numbers and an index, never its messages.
 *
 * @param nextOffset the offset after its last message; −1 while it is empty and has no base offset
 * @param bytes total size of its frames
 * @param lastSequenceNr the sequence number of its last event
 * @param index the sparse offset index
 * @param unindexedBytes bytes written since the last index entry
 * @param lostMessages messages whose events were unreadable during recovery
 * @param keys the unexpired deduplication keys of its messages
 * @param firstMillis when its first message was published; this and the next two are in epoch
 *     milliseconds, and 0 if there is no such message
 * @param lastMillis the latest publish time of its messages
 * @param lastDueMillis the latest due time of its deferred messages
 * @param audiences its messages that are for a single channel
 * @param marks its markers and the occurrences of schedules; since format 9
 */
public record SegmentState(
    long nextOffset,
    long bytes,
    long lastSequenceNr,
    OffsetIndex index,
    long unindexedBytes,
    long lostMessages,
    KeyLog keys,
    long firstMillis,
    long lastMillis,
    long lastDueMillis,
    Audiences audiences,
    SegmentMarks marks) {

  public static final SegmentState EMPTY =
      new SegmentState(
          -1,
          0,
          0,
          OffsetIndex.EMPTY,
          0,
          0,
          KeyLog.EMPTY,
          0,
          0,
          0,
          Audiences.NONE,
          SegmentMarks.NONE);

  /** The number of frame bytes between index entries. */
  private static final long INDEX_BYTES = 256 * 1024;

  /** The number of frame bytes between snapshots, which limits how much a recovery must replay. */
  private static final long SNAPSHOT_BYTES = 8L * 1024 * 1024;

  public SegmentState apply(MessagesAppended event, long sequenceNr) {
    MessageBatch batch = event.batch();
    boolean hasMessages = batch.count() > 0;
    boolean isFirst = bytes == 0;
    long gap = nextOffset < 0 ? 0 : batch.baseOffset() - nextOffset;
    boolean isIndexed = hasMessages && (isFirst || unindexedBytes >= INDEX_BYTES);
    int size = batch.sizeBytes();
    int readBytes = size + batch.metadata().marks().sizeBytes(); // a reader must skip the marks
    long published = hasMessages ? batch.publishedMillis() : 0;
    return new SegmentState(
        batch.endOffset(),
        bytes + size,
        sequenceNr,
        isIndexed ? index.with(batch.baseOffset(), sequenceNr) : index,
        isIndexed ? readBytes : unindexedBytes + readBytes,
        lostMessages + gap,
        batch.metadata().keys().isEmpty() ? keys : keys.with(batch),
        isFirst ? published : firstMillis,
        Math.max(lastMillis, published),
        Math.max(lastDueMillis, batch.deferrals().latestDueMillis()),
        audiences.with(batch),
        marks.with(batch.metadata().marks()));
  }

  /** A copy of this state without the deduplication keys of messages below {@code offset}. */
  public SegmentState withKeysFrom(long offset) {
    return new SegmentState(
        nextOffset,
        bytes,
        lastSequenceNr,
        index,
        unindexedBytes,
        lostMessages,
        keys.from(offset),
        firstMillis,
        lastMillis,
        lastDueMillis,
        audiences,
        marks);
  }

  /** Whether to store a snapshot of this state, whose newest batch is {@code last}. */
  public boolean needsSnapshot(MessageBatch last) {
    return bytes / SNAPSHOT_BYTES > (bytes - last.sizeBytes()) / SNAPSHOT_BYTES;
  }

  /**
   * A batch of messages that were stored together. This is the only event type in a segment.
   *
   * @param batch at least one message or, since format 9, marker
   */
  public record MessagesAppended(MessageBatch batch) {
    /**
     * If frame headers and due times would add more bytes than this to an event, it is stored in
     * the packed format, which omits the frame headers.
     */
    public static final int FRAMING_BYTES_MAX = 2 << 20;

    private static final int DEFERRAL_BYTES = 16;
    private static final int TIMESTAMP_RUN_BYTES_MAX = 20; // three varints
    private static final int ORIGIN_RUN_BYTES_MAX = 36; // six varints

    /**
     * An upper bound on the bytes that precede an event's messages, not counting message headers.
     */
    private static final int HEAD_BYTES_MAX = 4 << 10;

    private static long framingBytes(int count, Deferrals deferrals) {
      return (long) MessageFrame.HEADER_BYTES * count + (long) DEFERRAL_BYTES * deferrals.size();
    }

    private boolean isPacked() {
      return framingBytes(batch.count(), batch.deferrals()) > FRAMING_BYTES_MAX;
    }

    /** A packed event is never compressed, because both expansions would multiply. */
    public boolean isCompressible() {
      return !isPacked();
    }

    /** An upper bound for the stored size of an event that consists of one append, in bytes. */
    public static long bytesMax(int count, int bodyBytes, Deferrals deferrals, Headers headers) {
      long framing = framingBytes(count, deferrals);
      if (framing > FRAMING_BYTES_MAX) {
        long lengths = count + Math.min(bodyBytes / 128, 3L * count); // length varints
        framing = lengths + (long) DEFERRAL_BYTES * PackedMessages.runCount(deferrals);
      }
      long headerBytes = 0;
      for (String json : headers.jsonByOffset().values()) {
        headerBytes += Integer.BYTES + json.getBytes(StandardCharsets.UTF_8).length;
      }
      for (PartitionKeys.Run run : headers.keys().runs()) {
        headerBytes += 3 * Integer.BYTES + run.key().getBytes(StandardCharsets.UTF_8).length;
      }
      headerBytes += (long) TIMESTAMP_RUN_BYTES_MAX * headers.timestamps().runs().size();
      headerBytes += (long) ORIGIN_RUN_BYTES_MAX * headers.origins().runs().size();
      return HEAD_BYTES_MAX + framing + bodyBytes + headerBytes;
    }

    /**
     * Serializes {@link MessagesAppended} as a small prefix followed by the unmodified frames,
     * which are not copied when written or read.
     *
     * <pre>
     * 0            8       12           16                             16 + 16 n
     * ┌────────────┬───────┬────────────┬──────────────────────────────┬────────────┬────────────┬────────
     * │ baseOffset │ count │ deferred n │ n × (offset 8, due millis 8) │ metadata m │ m bytes    │ frames …
     * └────────────┴───────┴────────────┴──────────────────────────────┴────────────┴────────────┴────────
     *  metadata: see BatchMetadataCodec; m = 0: there is none
     * </pre>
     *
     * <p>A packed event has a different manifest. Its message IDs and timestamps are consecutive,
     * so only the first of each is stored; see {@link PackedMessages} for the rest.
     *
     * <pre>
     * baseOffset 8 │ count 4 │ partition 4 │ timestamp 8 │ d 4 │ d bytes: deferrals │ m 4 │ m bytes │ bodies …
     * </pre>
     */
    public static final class Serializer extends GatheringSerializer {
      /** Stored with every record in the journal: never change it. */
      public static final int IDENTIFIER = 1_414_105;

      private static final String MANIFEST = "MessagesAppended";
      private static final String COMPRESSED = MANIFEST + CompressedPayload.SUFFIX;
      private static final int HEAD_BYTES = 20;
      private static final String PACKED = "MessagesPacked";
      private static final int PACKED_HEAD_BYTES = 32;
      private static final byte[] NO_METADATA = new byte[0];

      @Override
      public int identifier() {
        return IDENTIFIER;
      }

      @Override
      public String manifest(Object event) {
        return ((MessagesAppended) event).isPacked() ? PACKED : MANIFEST;
      }

      @Override
      public ByteBuffer[] toBuffers(Object event) {
        MessageBatch batch = ((MessagesAppended) event).batch();
        if (((MessagesAppended) event).isPacked()) {
          ByteBuffer bodies =
              ByteBuffer.allocate(
                  PackedMessages.bodiesBytes(batch.bytes(), batch.from(), batch.count()));
          PackedMessages.writeBodies(batch.bytes(), batch.from(), batch.count(), bodies);
          return new ByteBuffer[] {packedHead(batch), bodies.flip()};
        }
        return new ByteBuffer[] {
          head(batch), ByteBuffer.wrap(batch.bytes(), batch.from(), batch.to() - batch.from())
        };
      }

      @Override
      public byte[] toBinary(Object event) {
        ByteBuffer[] parts = toBuffers(event);
        return ByteBuffer.allocate(parts[0].remaining() + parts[1].remaining())
            .put(parts[0])
            .put(parts[1])
            .array();
      }

      private static ByteBuffer head(MessageBatch batch) {
        Deferrals deferrals = batch.deferrals();
        byte[] metadata = metadata(batch);
        ByteBuffer head =
            ByteBuffer.allocate(HEAD_BYTES + DEFERRAL_BYTES * deferrals.size() + metadata.length);
        head.putLong(batch.baseOffset()).putInt(batch.count()).putInt(deferrals.size());
        for (int n = 0; n < deferrals.size(); n++) {
          head.putLong(deferrals.offset(n)).putLong(deferrals.dueMillis(n));
        }
        return head.putInt(metadata.length).put(metadata).flip();
      }

      private static ByteBuffer packedHead(MessageBatch batch) {
        VarintWriter runs = new VarintWriter();
        PackedMessages.writeDeferrals(batch.deferrals(), batch.baseOffset(), runs);
        byte[] deferrals = runs.toByteArray();
        byte[] metadata = metadata(batch);
        return ByteBuffer.allocate(PACKED_HEAD_BYTES + deferrals.length + metadata.length)
            .putLong(batch.baseOffset())
            .putInt(batch.count())
            .putInt(MessageId.partition(MessageFrame.id(batch.bytes(), batch.from())))
            .putLong(MessageFrame.timestampNanos(batch.bytes(), batch.from()))
            .putInt(deferrals.length)
            .put(deferrals)
            .putInt(metadata.length)
            .put(metadata)
            .flip();
      }

      private static byte[] metadata(MessageBatch batch) {
        return batch.metadata().isUnknown() ? NO_METADATA : BatchMetadataCodec.encode(batch);
      }

      @Override
      public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
        try {
          return fromBytes(bytes, 0, bytes.length, manifest);
        } catch (IllegalArgumentException | BufferUnderflowException broken) {
          throw unreadable(manifest, broken);
        }
      }

      private static NotSerializableException unreadable(String manifest, Exception cause) {
        NotSerializableException failure =
            new NotSerializableException("cannot read " + manifest + ": " + cause.getMessage());
        failure.initCause(cause);
        return failure;
      }

      private static byte[] decompressed(byte[] array, int offset, int length)
          throws NotSerializableException {
        try {
          return CompressedPayload.decompress(array, offset, length);
        } catch (IOException broken) {
          throw unreadable(COMPRESSED, broken);
        }
      }

      /** Reads a number of items, and checks that they exist before anything is allocated. */
      private static int count(ByteBuffer in, int itemBytes) {
        int count = in.getInt();
        if (count < 0 || count > in.remaining() / itemBytes) {
          throw new IllegalArgumentException("the event is truncated");
        }
        return count;
      }

      @Override
      public Object fromBytes(byte[] array, int offset, int length, String manifest)
          throws NotSerializableException {
        if (manifest.equals(COMPRESSED)) {
          byte[] original = decompressed(array, offset, length);
          return fromBytes(original, 0, original.length, MANIFEST);
        } else if (!manifest.equals(MANIFEST) && !manifest.equals(PACKED)) {
          throw UnknownManifest.failure(manifest);
        }
        ByteBuffer in = ByteBuffer.wrap(array, offset, length);
        long baseOffset = in.getLong();
        int count = in.getInt();
        if (manifest.equals(PACKED)) {
          return new MessagesAppended(unpacked(in, baseOffset, count));
        }
        long[] offsets = new long[count(in, DEFERRAL_BYTES)];
        long[] dues = new long[offsets.length];
        for (int n = 0; n < offsets.length; n++) {
          offsets[n] = in.getLong();
          dues[n] = in.getLong();
        }
        Deferrals deferrals = offsets.length == 0 ? Deferrals.NONE : new Deferrals(offsets, dues);
        BatchMetadata metadata = metadata(in, baseOffset, count);
        return new MessagesAppended(
            new MessageBatch(
                baseOffset, count, array, in.position(), offset + length, deferrals, metadata));
      }

      private static MessageBatch unpacked(ByteBuffer in, long baseOffset, int count) {
        int partition = in.getInt();
        long timestampNanos = in.getLong();
        byte[] runs = new byte[count(in, 1)];
        in.get(runs);
        BatchMetadata metadata = metadata(in, baseOffset, count);
        byte[] frames = PackedMessages.readBodies(in, count);
        Deferrals deferrals = PackedMessages.readDeferrals(new VarintReader(runs), count);
        return MessageBatch.stamped(partition, baseOffset, count, frames, deferrals, timestampNanos)
            .with(metadata);
      }

      private static BatchMetadata metadata(ByteBuffer in, long baseOffset, int messages) {
        int length = count(in, 1);
        if (length == 0) {
          return BatchMetadata.UNKNOWN;
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return BatchMetadataCodec.decode(bytes, baseOffset, messages);
      }

      /**
       * Encodes a {@link BatchMetadata}, storing each publisher address once.
       *
       * <pre>
       *   addresses       count { address }
       *   publishers      count { address index   messages }
       *   dedup keys      count { offset delta   key (16 bytes) }
       *                   baseOffset - keptFrom (signed), only if there are keys
       *   target channel  name; empty = all channels
       *   headers         count { offset delta   JSON }
       *   partition keys  count { offset - end of previous run   messages   key }
       *   timestamps      count { offset - end of previous run   messages   timestamp delta (signed) }
       *   origins         see PackedMessages; since data format 9
       *   marks           see PackedMessages; since data format 9
       * </pre>
       *
       * <p>Each of the last five sections is omitted if it and all later sections are empty.
       */
      static final class BatchMetadataCodec {
        private static final int RUN_BYTES = 2; // minimum encoded size
        private static final int KEY_BYTES = 17; // minimum encoded size
        private static final int HEADERS_BYTES = 2; // minimum encoded size

        private BatchMetadataCodec() {}

        static byte[] encode(MessageBatch batch) {
          VarintWriter out = new VarintWriter();
          encode(batch.metadata().publishers(), out);
          encode(batch.metadata().keys(), batch.baseOffset(), out);
          out.text(batch.metadata().audience().map(ChannelName::value).orElse(""));
          encode(
              batch.metadata().headers().within(batch.baseOffset(), batch.endOffset()),
              batch.metadata().marks(),
              batch.baseOffset(),
              out);
          return out.toByteArray();
        }

        private static void encode(
            Headers headers, Marks marks, long baseOffset, VarintWriter out) {
          if (headers.isEmpty() && marks.isEmpty()) {
            return;
          }
          out.unsigned(headers.jsonByOffset().size());
          long before = baseOffset;
          for (Map.Entry<Long, String> entry : headers.jsonByOffset().entrySet()) {
            out.unsigned(entry.getKey() - before);
            out.text(entry.getValue());
            before = entry.getKey();
          }
          boolean needsOrigins = !headers.origins().isEmpty() || !marks.isEmpty();
          if (!headers.keys().isEmpty() || !headers.timestamps().isEmpty() || needsOrigins) {
            PackedMessages.writeKeys(headers.keys(), baseOffset, out);
          }
          if (!headers.timestamps().isEmpty() || needsOrigins) {
            PackedMessages.writeTimestamps(headers.timestamps(), baseOffset, out);
          }
          if (needsOrigins) {
            PackedMessages.writeOrigins(headers.origins(), baseOffset, out);
          }
          if (!marks.isEmpty()) {
            PackedMessages.writeMarks(marks, baseOffset, out);
          }
        }

        private static Headers decodeHeaders(VarintReader in, long baseOffset, int messages) {
          if (in.isAtEnd()) {
            return Headers.NONE;
          }
          NavigableMap<Long, String> headers = new TreeMap<>();
          long offset = baseOffset;
          for (int n = in.count(HEADERS_BYTES); n > 0; n--) {
            offset += in.unsigned();
            if (offset - baseOffset >= messages) {
              throw new IllegalArgumentException(
                  "there are headers for message " + offset + ", which is not in the batch");
            }
            headers.put(offset, in.text());
          }
          PartitionKeys keys =
              in.isAtEnd() ? PartitionKeys.NONE : PackedMessages.readKeys(in, baseOffset, messages);
          Headers all = new Headers(headers, keys);
          if (!in.isAtEnd()) {
            all = all.with(PackedMessages.readTimestamps(in, baseOffset, messages));
          }
          return in.isAtEnd()
              ? all
              : all.with(PackedMessages.readOrigins(in, baseOffset, messages));
        }

        private static void encode(BatchMetadata.Publishers publishers, VarintWriter out) {
          if (publishers.runCount() == 1) { // fast path: the whole batch has one publisher
            out.unsigned(1);
            out.text(publishers.address(0));
            out.unsigned(1);
            out.unsigned(0);
            out.unsigned(publishers.messages(0));
            return;
          }
          Map<String, Integer> table = new LinkedHashMap<>();
          for (int n = 0; n < publishers.runCount(); n++) {
            table.putIfAbsent(publishers.address(n), table.size());
          }
          out.unsigned(table.size());
          table.keySet().forEach(out::text);
          out.unsigned(publishers.runCount());
          for (int n = 0; n < publishers.runCount(); n++) {
            out.unsigned(table.get(publishers.address(n)));
            out.unsigned(publishers.messages(n));
          }
        }

        private static void encode(
            BatchMetadata.DedupKeys keys, long baseOffset, VarintWriter out) {
          out.unsigned(keys.entries().size());
          long before = baseOffset;
          for (BatchMetadata.DedupKeys.Entry entry : keys.entries()) {
            out.unsigned(entry.offset() - before);
            out.fixed(entry.key().high());
            out.fixed(entry.key().low());
            before = entry.offset();
          }
          if (!keys.isEmpty()) {
            out.signed(baseOffset - keys.keptFrom());
          }
        }

        static BatchMetadata decode(byte[] bytes, long baseOffset, int messages) {
          VarintReader in = new VarintReader(bytes);
          BatchMetadata.Publishers publishers = decodePublishers(in, messages);
          BatchMetadata.DedupKeys keys = decodeKeys(in, baseOffset, messages);
          String audience = in.text();
          Headers headers = decodeHeaders(in, baseOffset, messages);
          Marks marks =
              in.isAtEnd() ? Marks.NONE : PackedMessages.readMarks(in, baseOffset, messages);
          in.expectEnd();
          return new BatchMetadata(
              publishers,
              keys,
              audience.isEmpty() ? Optional.empty() : Optional.of(new ChannelName(audience)),
              headers,
              marks);
        }

        private static BatchMetadata.Publishers decodePublishers(VarintReader in, int messages) {
          String[] table = new String[in.count(1)];
          for (int n = 0; n < table.length; n++) {
            table[n] = in.text();
          }
          BatchMetadata.Publishers.Builder runs = new BatchMetadata.Publishers.Builder();
          long left = messages;
          for (int n = in.count(RUN_BYTES); n > 0; n--) {
            long address = in.unsigned();
            long count = in.unsigned();
            left -= count;
            if (address >= table.length || count == 0 || count > messages || left < 0) {
              throw new IllegalArgumentException(
                  "invalid publisher run: address index " + address + ", " + count + " messages");
            }
            runs.add(table[(int) address], (int) count);
          }
          return runs.build();
        }

        private static BatchMetadata.DedupKeys decodeKeys(
            VarintReader in, long baseOffset, int messages) {
          int count = in.count(KEY_BYTES);
          if (count == 0) {
            return BatchMetadata.DedupKeys.NONE;
          }
          List<BatchMetadata.DedupKeys.Entry> entries = new ArrayList<>(count);
          long offset = baseOffset;
          for (int n = 0; n < count; n++) {
            offset += in.unsigned();
            if (offset - baseOffset >= messages) {
              throw new IllegalArgumentException(
                  "a deduplication key refers to message "
                      + offset
                      + ", which is not in the batch");
            }
            entries.add(
                new BatchMetadata.DedupKeys.Entry(offset, new DedupKey(in.fixed(), in.fixed())));
          }
          return new BatchMetadata.DedupKeys(List.copyOf(entries), baseOffset - in.signed());
        }
      }
    }
  }
}
