package io.herald.persistence.partition;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.format.LaterFormatException;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.serialization.GoldenFile;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Marker;
import io.herald.protocol.message.Marks.Occurrence;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.message.Timestamps;
import io.herald.protocol.name.ChannelName;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class MessagesSerializerTest {
  private static final String MANIFEST = "MessagesAppended";

  private final MessagesAppended.Serializer serializer = new MessagesAppended.Serializer();

  /** Two messages at offsets 7000 and 7001, the second of them deferred. */
  private static MessageBatch batch() {
    byte[] frames = new byte[2 * MessageFrame.HEADER_BYTES + 5];
    byte[] bodies = "abcde".getBytes(US_ASCII);
    MessageFrame.layOut(frames, MessageFrame.layOut(frames, 0, bodies, 0, 2), bodies, 2, 3);
    Deferrals second = new Deferrals(new long[] {1}, new long[] {1_800_000_000_000L});
    return MessageBatch.stamped(3, 7000, 2, frames, second, 1_700_000_000_000_000_000L);
  }

  /** The same messages from two publishers, for one channel; the second has a deduplication key. */
  private static MessageBatch batchOf() {
    BatchMetadata.Publishers.Builder publishers = new BatchMetadata.Publishers.Builder();
    publishers.add("10.0.0.7:53124", 1);
    publishers.add("10.0.0.8:53125", 1);
    BatchMetadata.DedupKeys keys =
        new BatchMetadata.DedupKeys(
            List.of(new BatchMetadata.DedupKeys.Entry(7001, DedupKey.of("order-17"))), 6990);
    return batch()
        .with(
            new BatchMetadata(
                publishers.build(), keys, Optional.of(new ChannelName("dead")), Headers.NONE));
  }

  private static void assertSame(MessageBatch read, MessageBatch written) {
    assertThat(read.baseOffset()).isEqualTo(written.baseOffset());
    assertThat(read.count()).isEqualTo(written.count());
    assertThat(read.deferrals()).isEqualTo(written.deferrals());
    assertThat(read.metadata()).isEqualTo(written.metadata());
    assertThat(Arrays.copyOfRange(read.bytes(), read.from(), read.to()))
        .isEqualTo(Arrays.copyOfRange(written.bytes(), written.from(), written.to()));
  }

  @Test
  void theEncodingMatchesTheGoldenFiles() throws IOException {
    byte[] golden = GoldenFile.bytes("partition", "MessagesAppended");
    MessagesAppended event = new MessagesAppended(batchOf());
    assertThat(serializer.manifest(event)).isEqualTo(MANIFEST);
    assertThat(HexFormat.of().formatHex(serializer.toBinary(event)))
        .isEqualTo(HexFormat.of().formatHex(golden));
    assertSame(((MessagesAppended) serializer.fromBinary(golden, MANIFEST)).batch(), batchOf());
  }

  /** Only reading is fixed, because another release of zstd may write other bytes. */
  @Test
  void aCompressedBatchIsReadFromItsGoldenFile() throws IOException {
    String manifest = "MessagesAppended+zstd";
    byte[] golden = GoldenFile.bytes("partition", manifest);
    assertSame(((MessagesAppended) serializer.fromBinary(golden, manifest)).batch(), batchOf());
    assertThatThrownBy(() -> serializer.fromBinary(golden, "MessagesPacked+zstd"))
        .hasCauseInstanceOf(LaterFormatException.class);
    assertThat(new MessagesAppended(batch()).isCompressible()).isTrue();
    assertThat(new MessagesAppended(manyShortMessages(43_000)).isCompressible()).isFalse();
  }

  @Test
  void aHugeNumberOfDeferralsIsRejectedBeforeItIsAllocated() throws IOException {
    byte[] bytes = GoldenFile.bytes("partition", MANIFEST);
    ByteBuffer.wrap(bytes).putInt(12, Integer.MAX_VALUE);
    assertThatThrownBy(() -> serializer.fromBinary(bytes, MANIFEST))
        .isInstanceOf(NotSerializableException.class);
  }

  @Test
  void headersAndPartitionKeysRoundTrip() throws IOException {
    Headers json = Headers.ofFirst("{\"a\":\"ü\"}");
    assertRoundTrip(json.shifted(7001));
    assertRoundTrip(json.withKey("José", 2).shifted(7000));
    assertRoundTrip(Headers.NONE.withKey("José", 1).shifted(7001));
    Timestamps times = Timestamps.ofOption("1795685400000000000,-5", 2);
    assertRoundTrip(Headers.NONE.with(times).shifted(7000));
    assertRoundTrip(json.withKey("José", 2).with(times).shifted(7000));
    assertRoundTrip(Headers.NONE.with(origins()).shifted(7000));
    assertRoundTrip(json.withKey("José", 2).with(origins()).with(times).shifted(7000));
  }

  private static Origins origins() {
    Origins.Builder origins = new Origins.Builder();
    origins.add(0, 1, new Origin(1_600_000_000_000_000_007L, 1_600_000_000_000L, 65_535, 3));
    origins.add(1, 2, new Origin(1_500_000_000_000_000_000L, 0, 0, 0));
    return origins.build();
  }

  @Test
  void theEncodingOfOriginsMatchesItsGoldenFile() throws IOException {
    byte[] golden = GoldenFile.bytes("partition", "MessagesWithOrigins");
    BatchMetadata known = batchOf().metadata();
    Headers headers = Headers.NONE.with(origins()).shifted(7000);
    MessageBatch batch =
        batch()
            .with(new BatchMetadata(known.publishers(), known.keys(), known.audience(), headers));
    assertThat(HexFormat.of().formatHex(serializer.toBinary(new MessagesAppended(batch))))
        .isEqualTo(HexFormat.of().formatHex(golden));
    assertSame(((MessagesAppended) serializer.fromBinary(golden, MANIFEST)).batch(), batch);
  }

  @Test
  void theEncodingOfMarksMatchesItsGoldenFile() throws IOException {
    List<Marker> markers = List.of(new Marker(7000, "José"), new Marker(7002, "b"));
    var marks = new Marks(markers, List.of(new Occurrence("nightly", 6, 1_800_000_000_000L)));
    MessageBatch batch = batch().with(withMarks(marks));
    byte[] golden = GoldenFile.bytes("partition", "MessagesWithMarks");
    assertThat(serializer.toBinary(new MessagesAppended(batch))).isEqualTo(golden);
    assertSame(((MessagesAppended) serializer.fromBinary(golden, MANIFEST)).batch(), batch);
  }

  @Test
  void aBatchOfOnlyMarkersGivesItsSegmentNeitherATimeNorAnIndexEntry() throws IOException {
    BatchMetadata metadata = withMarks(Marks.of(List.of(new Marker(7000, "a"))));
    var batch = new MessageBatch(7000, 0, new byte[0], 0, 0, Deferrals.NONE, metadata);
    byte[] bytes = serializer.toBinary(new MessagesAppended(batch));
    var read = (MessagesAppended) serializer.fromBinary(bytes, MANIFEST);
    assertSame(read.batch(), batch);

    SegmentState state = SegmentState.EMPTY.apply(read, 1).apply(new MessagesAppended(batch()), 2);

    assertThat(state.firstMillis()).isEqualTo(batch().publishedMillis());
    assertThat(state.index()).isEqualTo(OffsetIndex.EMPTY.with(7000, 2));
    assertThat(state.marks().markers()).isEqualTo(KeyLog.EMPTY.with(7000, 0, DedupKey.of("a")));
  }

  private static BatchMetadata withMarks(Marks marks) {
    BatchMetadata none = BatchMetadata.UNKNOWN;
    return new BatchMetadata(none.publishers(), none.keys(), none.audience(), Headers.NONE, marks);
  }

  /** Compaction stores parts of batches. */
  @Test
  void aPartOfABatchKeepsItsOrigins() {
    Origins.Builder origins = new Origins.Builder();
    origins.add(0, 2, new Origin(100, 5, 2, 1));
    origins.add(2, 3, new Origin(102, 5, 2, 1));

    Origins part = Headers.NONE.with(origins.build()).shifted(10).within(11, 20).origins();

    assertThat(part.runs()).containsExactly(new Origins.Run(11, 13, new Origin(101, 5, 2, 1)));
  }

  private void assertRoundTrip(Headers headers) throws IOException {
    BatchMetadata known = batchOf().metadata();
    MessageBatch batch =
        batch()
            .with(new BatchMetadata(known.publishers(), known.keys(), known.audience(), headers));
    byte[] bytes = serializer.toBinary(new MessagesAppended(batch));
    assertSame(((MessagesAppended) serializer.fromBinary(bytes, MANIFEST)).batch(), batch);
  }

  @Test
  void aBatchWithoutMetadataRoundTrips() throws IOException {
    byte[] bytes = serializer.toBinary(new MessagesAppended(batch()));
    assertSame(((MessagesAppended) serializer.fromBinary(bytes, MANIFEST)).batch(), batch());
  }

  @Test
  void theRestOfABatchKeepsItsMetadata() throws IOException {
    MessageBatch rest = batchOf().from(7001);
    assertThat(rest.publisher(7001)).isEqualTo("10.0.0.8:53125");
    byte[] restBytes = serializer.toBinary(new MessagesAppended(rest));
    assertSame(((MessagesAppended) serializer.fromBinary(restBytes, MANIFEST)).batch(), rest);
  }

  @Test
  void damagedMetadataIsEitherReadOrRejected() throws IOException {
    byte[] golden = GoldenFile.bytes("partition", "MessagesAppended");
    Random random = new Random(17);
    for (int n = 0; n < 5_000; n++) {
      byte[] bytes = golden.clone();
      bytes[36 + random.nextInt(70)] = (byte) random.nextInt();
      try {
        assertThat(serializer.fromBinary(bytes, MANIFEST)).isNotNull();
      } catch (NotSerializableException rejected) {
        assertThat(rejected).hasMessageContaining(MANIFEST);
      }
    }
  }

  @Test
  void theBuffersShareTheFramesAndMatchToBinary() {
    MessageBatch batch = batch();
    MessagesAppended event = new MessagesAppended(batch);
    ByteBuffer[] parts = serializer.toBuffers(event);
    assertThat(parts[1].array()).isSameAs(batch.bytes());
    ByteArrayOutputStream joined = new ByteArrayOutputStream();
    for (ByteBuffer part : parts) {
      joined.write(part.array(), part.arrayOffset() + part.position(), part.remaining());
    }
    assertThat(joined.toByteArray()).isEqualTo(serializer.toBinary(event));
  }

  @Test
  void theRestOfABatchIsWrittenWithoutEarlierMessages() throws NotSerializableException {
    MessageBatch rest = batch().from(7001);
    byte[] bytes = serializer.toBinary(new MessagesAppended(rest));
    assertSame(((MessagesAppended) serializer.fromBinary(bytes, MANIFEST)).batch(), rest);
  }

  @Test
  void anEventIsReadInPlaceFromALargerArray() throws NotSerializableException {
    byte[] bytes = serializer.toBinary(new MessagesAppended(batch()));
    byte[] larger = new byte[bytes.length + 50];
    System.arraycopy(bytes, 0, larger, 13, bytes.length);
    Object read = serializer.fromBytes(larger, 13, bytes.length, MANIFEST);
    MessageBatch found = ((MessagesAppended) read).batch();
    assertThat(found.bytes()).as("nothing is copied").isSameAs(larger);
    assertThat(found.from()).isEqualTo(13 + 20 + 16);
    assertSame(found, batch());
  }

  @Test
  void aBatchWithoutDeferralsHasNone() throws NotSerializableException {
    MessageBatch whole = batch();
    MessageBatch plain = new MessageBatch(7000, 2, whole.bytes(), 0, whole.to(), Deferrals.NONE);
    byte[] bytes = serializer.toBinary(new MessagesAppended(plain));
    assertThat(bytes).hasSize(20 + whole.sizeBytes());
    MessagesAppended read = (MessagesAppended) serializer.fromBinary(bytes, MANIFEST);
    assertThat(read.batch().deferrals()).isSameAs(Deferrals.NONE);
  }

  @Test
  void akkaFindsTheSerializerAndAnotherReleaseIsRejected() {
    GoldenFile.checkBinding(serializer, List.of(new MessagesAppended(batch())));
    assertThatThrownBy(() -> serializer.fromBytes(new byte[20], 0, 20, "MessagesAppended@6"))
        .hasCauseInstanceOf(LaterFormatException.class);
    assertThatThrownBy(() -> serializer.fromBinary(new byte[20], "MessagesAppended:2"))
        .isInstanceOf(NotSerializableException.class);
  }

  /** Offsets from 7000; the bodies have 1 to 200 bytes, and all but a few are deferred. */
  private static MessageBatch manyShortMessages(int count) {
    ByteBuffer frames = ByteBuffer.allocate(count * (MessageFrame.HEADER_BYTES + 200));
    byte[] bodies = new byte[400];
    new Random(1).nextBytes(bodies);
    int at = 0;
    for (int n = 0; n < count; n++) {
      at = MessageFrame.layOut(frames.array(), at, bodies, n % 199, 1 + n % 200);
    }
    long[] deferred = LongStream.range(3, count).filter(n -> n % 10_000 != 0).toArray();
    long[] dues = LongStream.of(deferred).map(n -> 1_800_000_000_000L + n / 25_000).toArray();
    return MessageBatch.stamped(
        3, 7000, count, frames.array(), new Deferrals(deferred, dues), 1_700_000_000_000_000_000L);
  }

  @Test
  void manySmallMessagesUseLittleMoreThanTheirBodies() throws Exception {
    MessageBatch batch = manyShortMessages(100_000).with(batchOf().metadata());
    MessagesAppended event = new MessagesAppended(batch);
    byte[] stored = serializer.toBinary(event);
    int bodyBytes = batch.to() - batch.count() * MessageFrame.HEADER_BYTES;
    assertThat(stored.length).isLessThan(bodyBytes + 2 * batch.count());

    MessageBatch read =
        ((MessagesAppended) serializer.fromBinary(stored, serializer.manifest(event))).batch();
    assertThat(ByteBuffer.wrap(read.bytes(), read.from(), read.to() - read.from()))
        .isEqualTo(ByteBuffer.wrap(batch.bytes(), 0, batch.to()));
    assertThat(read.baseOffset()).isEqualTo(7000);
    assertThat(read.deferrals()).isEqualTo(batch.deferrals());
    assertThat(read.metadata()).isEqualTo(batch.metadata());
  }

  @Test
  void theSizeOfAnEventIsKnownBeforeItIsWritten() {
    for (int count : new int[] {10, 41_000, 43_000}) { // the last one is packed
      MessageBatch batch = manyShortMessages(count);
      int bodyBytes = batch.to() - count * MessageFrame.HEADER_BYTES;
      long size = serializer.toBinary(new MessagesAppended(batch)).length;
      assertThat(MessagesAppended.bytesMax(count, bodyBytes, batch.deferrals(), Headers.NONE))
          .isBetween(size, size + size / 100 + 5_000);
    }
  }
}
