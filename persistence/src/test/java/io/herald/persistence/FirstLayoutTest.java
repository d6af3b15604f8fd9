package io.herald.persistence;

import static io.herald.persistence.partition.SegmentTimes.UNKNOWN_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.persistence.serialization.GoldenFile;
import io.herald.persistence.serialization.RecordCodecs;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Seeds;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The golden files in {@code first-layout} are those of commit 2b79d8423. */
class FirstLayoutTest {
  private static final long BASE = 5_000_000_000L;
  private static final long END = BASE + 2500;
  private static final long SEALED = 1_800_000_000_000L;
  private static final SegmentTimes TIMES = SegmentTimes.NONE.sealed(SEALED, UNKNOWN_MILLIS);
  private static final OffsetIndex INDEX =
      new OffsetIndex(new long[] {BASE, BASE + 900, BASE + 2000}, new long[] {1, 10, 21});

  private final RecordSerializer serializer = new RecordSerializer();
  private final RecordCodecs codecs =
      new RecordCodecs(
          Map.of(OffsetIndex.class, OffsetIndex.CODEC, OffsetRanges.class, OffsetRanges.CODEC));

  private record OldSegment(
      long number,
      long baseOffset,
      long endOffset,
      long bytes,
      long sealedAtMillis,
      OffsetIndex index,
      long carriedCount,
      ArchivedCopy archived) {}

  /** The first components of a manifest, which are the same in both layouts. */
  private record OldManifest(long firstOffset, List<OldSegment> segments) {}

  private record NewManifest(long firstOffset, List<Segment> segments) {}

  private Object golden(String manifest) throws IOException {
    return serializer.fromBinary(GoldenFile.bytes("first-layout", manifest), manifest);
  }

  private List<Segment> segmentsOf(Record manifest) throws IOException {
    var out = new VarintWriter();
    codecs.of(manifest.getClass()).write(manifest, out);
    return ((ManifestState) serializer.fromBinary(out.toByteArray(), "ManifestState")).segments();
  }

  @Test
  void aSealKeepsItsIndexAndHasNoKnownDueTime() throws IOException {
    assertThat(golden("SegmentSealed"))
        .isEqualTo(new SegmentSealed(END, 300_000, SEALED, UNKNOWN_MILLIS, INDEX, Audiences.NONE));
  }

  @Test
  void aCompactedSegmentMayHaveGapsAnywhere() throws IOException {
    assertThat(golden("SegmentsCarriedOver"))
        .isEqualTo(new SegmentsCarriedOver(BASE, END, -1, 300, SEALED, INDEX, 0, END));
  }

  @Test
  void theMessagesOfAnOpenSegmentDoNotLookExpired() throws IOException {
    var state = (SegmentState) golden("SegmentState");
    assertThat(state.nextOffset()).isEqualTo(END);
    assertThat(state.keys().size()).isEqualTo(2);
    assertThat(List.of(state.lastMillis(), state.lastDueMillis())).containsOnly(UNKNOWN_MILLIS);
  }

  @Test
  void aManifestKeepsItsSegmentsAndWhatFollowsThem() throws IOException {
    var state = (ManifestState) golden("ManifestState");
    assertThat(state.segments())
        .containsExactly(new Segment(3, BASE, END, 300_000, TIMES, INDEX), Segment.open(4, END));
    assertThat(state.channels()).containsEntry(new ChannelName("b"), BASE + 7).hasSize(2);
    assertThat(state.keys().size()).isEqualTo(2);
  }

  @Test
  void anEvictedCompactedSegmentKeepsItsObject() throws IOException {
    var copy = new ArchivedCopy(5, 9, 40_000, true, 0);
    var old = new OldSegment(-7, 0, END, 300, SEALED, INDEX, 3, copy);
    assertThat(segmentsOf(new OldManifest(0, List.of(old))))
        .containsExactly(new Segment(-7, 0, END, 300, TIMES, INDEX, 3, END, copy));
  }

  @Test
  void noRecordOfTheSecondLayoutIsTakenForOneOfTheFirst() throws IOException {
    long seed = Seeds.first();
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    for (int n = 0; n < 5_000; n++) {
      long[] values = random.longs(10, 1, SEALED).map(v -> random.nextBoolean() ? 0 : v).toArray();
      var times = new SegmentTimes(values[0], values[1], values[2], values[3]);
      OffsetIndex index = values[1] == 0 && random.nextBoolean() ? OffsetIndex.EMPTY : INDEX;
      var copy = random.nextBoolean() ? ArchivedCopy.NONE : new ArchivedCopy(5, 9, 7, true, 0);
      var segment =
          new Segment(
              values[4], values[5], values[6], values[7], times, index, values[8], values[9], copy);
      assertThat(segmentsOf(new NewManifest(0, List.of(segment)))).containsExactly(segment);
      var sealed =
          new SegmentSealed(values[4], values[5], values[0], values[1], index, Audiences.NONE);
      assertThat(serializer.fromBinary(serializer.toBinary(sealed), "SegmentSealed"))
          .isEqualTo(sealed);
    }
  }
}
