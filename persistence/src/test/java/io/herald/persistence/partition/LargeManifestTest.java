package io.herald.persistence.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.RecordSerializer;
import io.herald.persistence.partition.ManifestEvent.PartitionCreated;
import io.herald.persistence.partition.ManifestEvent.SegmentOpened;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.NotSerializableException;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The manifest after a storm of 11 billion log lines. */
@Tag("long")
class LargeManifestTest {
  private static final int SEGMENTS = 30_000;
  private static final int ENTRIES = 256;
  private static final long ENTRY_MESSAGES = 1450;
  private static final long ENTRY_EVENTS = 200;
  private static final long FIRST_OFFSET = 1L << 47; // offsets have 48 bits

  private static ManifestState manifest;

  @BeforeAll
  static void storm() {
    manifest = ManifestState.EMPTY.apply(new PartitionCreated(FIRST_OFFSET));
    long[] sequenceNrs = LongStream.range(0, ENTRIES).map(n -> 1 + n * ENTRY_EVENTS).toArray();
    for (int number = 1; number <= SEGMENTS; number++) {
      long base = FIRST_OFFSET + (number - 1) * ENTRY_MESSAGES * ENTRIES;
      long[] offsets = LongStream.range(0, ENTRIES).map(n -> base + n * ENTRY_MESSAGES).toArray();
      var index = new OffsetIndex(offsets, sequenceNrs);
      long end = base + ENTRY_MESSAGES * ENTRIES;
      manifest =
          manifest
              .apply(new SegmentOpened(number, base))
              .apply(
                  new SegmentSealed(
                      end, 64 << 20, 1_800_000_000_000L + number, 0, index, Audiences.NONE))
              .apply(
                  new ManifestEvent.SegmentArchived(
                      number,
                      base,
                      new ArchivedCopy(
                          Long.MIN_VALUE,
                          Long.MAX_VALUE - number,
                          7 << 20,
                          true,
                          ArchivedCopy.ARCHIVE_ID_MAX)));
    }
  }

  @Test
  void theSnapshotTakesAtMostHalfOfARaftEntry() throws NotSerializableException {
    RecordSerializer serializer = new RecordSerializer();
    byte[] snapshot = serializer.toBinary(manifest);
    assertThat(snapshot.length).isLessThan(ReplicaSettings.CHANGE_BYTES_SAFE / 2);
    assertThat(serializer.fromBinary(snapshot, "ManifestState").equals(manifest)).isTrue();
  }

  @Test
  void oldSegmentsStayInTheArchive() {
    assertThat(manifest.segments().stream().filter(Segment::isEvicted).count()).isEqualTo(SEGMENTS);
  }

  @Test
  void theIndexesTakeAtMostEightMebibytesOfHeap() {
    long entries = manifest.segments().stream().mapToLong(each -> each.index().size()).sum();
    assertThat(entries * 2 * Long.BYTES).isLessThan(8 << 20);
    assertThat(manifest.segments().get(SEGMENTS - 1024).index().size()).isEqualTo(ENTRIES);
  }

  @Test
  void aReadOfAnOldSegmentStartsLessThanEightMebibytesBeforeItsMessage() {
    for (long entry = 0; entry < ENTRIES; entry++) {
      long offset = FIRST_OFFSET + entry * ENTRY_MESSAGES;
      assertThat(manifest.segmentFor(offset).index().floorSequenceNr(offset))
          .isBetween(1 + (entry - 31) * ENTRY_EVENTS, 1 + entry * ENTRY_EVENTS);
    }
  }
}
