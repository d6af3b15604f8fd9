package io.herald.persistence.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ManifestEvent.ChannelClosed;
import io.herald.persistence.partition.ManifestEvent.ChannelOpened;
import io.herald.persistence.partition.ManifestEvent.MessagesDropped;
import io.herald.persistence.partition.ManifestEvent.MessagesHeld;
import io.herald.persistence.partition.ManifestEvent.MessagesReleased;
import io.herald.persistence.partition.ManifestEvent.PartitionCreated;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import io.herald.persistence.partition.ManifestEvent.SegmentDeleted;
import io.herald.persistence.partition.ManifestEvent.SegmentOpened;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.persistence.serialization.GoldenFile;
import io.herald.persistence.serialization.GoldenFilesTest;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Marks.Occurrence;
import io.herald.protocol.name.ChannelName;
import java.io.IOException;
import java.io.NotSerializableException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ManifestRecordsTest extends GoldenFilesTest {
  private static final long BASE = 5_000_000_000L;
  private static final OffsetIndex INDEX =
      new OffsetIndex(new long[] {BASE, BASE + 900, BASE + 2000}, new long[] {1, 10, 21});

  private static final KeyLog KEYS =
      KeyLog.EMPTY
          .with(BASE + 40, 1_800_000_000_000L, DedupKey.of("order"))
          .with(BASE + 90, 1_799_999_999_990L, DedupKey.of("order-2"));

  private static final KeyLog MARKERS =
      KeyLog.EMPTY.with(BASE + 40, 0, DedupKey.of("a")).with(BASE + 40, 0, DedupKey.of("b"));

  private static final ManifestEvent MARKS_KEPT =
      new ManifestEvent.MarksKept(
          3,
          new SegmentMarks(
              MARKERS, Map.of("nightly", new Occurrence("nightly", 7, 1_800_000_000_000L))));

  private static final ManifestEvent MARKERS_MOVED =
      new ManifestEvent.MarkersMoved(KeyBlocks.NONE.with(MARKERS), 2, MARKERS.newest(1));

  /** Manifest → the object that its golden file holds. */
  static Map<String, Object> samples() {
    return Map.ofEntries(
        Map.entry("PartitionCreated", new PartitionCreated(BASE)),
        Map.entry(
            "PartitionRestored",
            new ManifestEvent.PartitionRestored(1_800_000_000_000L, BASE, 2 * BASE)),
        Map.entry("SegmentOpened", new SegmentOpened(3, BASE)),
        Map.entry(
            "SegmentSealed",
            new SegmentSealed(
                BASE + 2500,
                300_000,
                1_800_000_000_000L,
                1_800_000_060_000L,
                INDEX,
                Audiences.NONE)),
        Map.entry(
            "SegmentArchived",
            new ManifestEvent.SegmentArchived(3, BASE, new ArchivedCopy(5, 9, 40_000, false, 0))),
        Map.entry("SegmentEvicted", new ManifestEvent.SegmentEvicted(3, BASE)),
        Map.entry("SegmentUnarchived", new ManifestEvent.SegmentUnarchived(3, BASE, 9)),
        Map.entry(
            "MessagesLost",
            new ManifestEvent.MessagesLost(
                3,
                BASE,
                9,
                new ArchivedCopy.Loss(
                    OffsetRanges.of(10, ArchivedCopy.Loss.END),
                    OffsetRanges.of(BASE + 900, BASE + 2500)))),
        Map.entry("SegmentDeleted", new SegmentDeleted(3)),
        Map.entry(
            "SegmentsCarriedOver",
            new SegmentsCarriedOver(
                BASE, BASE + 2500, -1, 300, 1_800_000_000_000L, INDEX, 3, BASE + 2499)),
        Map.entry("CarryOverStarted", new ManifestEvent.CarryOverStarted(-7)),
        Map.entry("ChannelOpened", new ChannelOpened(new ChannelName("a"), BASE + 7, 0)),
        Map.entry("ChannelClosed", new ChannelClosed(new ChannelName("a"), 0)),
        Map.entry("MessagesHeld", new MessagesHeld(BASE + 9)),
        Map.entry("CompressionChanged", new ManifestEvent.CompressionChanged(true)),
        Map.entry("MessagesReleased", MessagesReleased.INSTANCE),
        Map.entry(
            "KeyBlocksChanged", new ManifestEvent.KeyBlocksChanged(KeyBlocks.NONE.with(KEYS))),
        Map.entry(
            "BacklogChanged",
            new ManifestEvent.BacklogChanged(WaitingBacklog.NONE.keeping(BASE, BASE + 9))),
        Map.entry("MarksKept", MARKS_KEPT),
        Map.entry("MarkersMoved", MARKERS_MOVED),
        Map.entry("PublishKeysKept", new PublishKeysKept(KEYS)),
        Map.entry(
            "MessagesDiscarded", new ManifestEvent.MessagesDiscarded(BASE + 9, 1_800_000_000_000L)),
        Map.entry("MessagesDropped", new MessagesDropped(BASE + 2500)),
        Map.entry(
            "ManifestState",
            new ManifestState(
                BASE,
                List.of(
                    new Segment(
                        3,
                        BASE,
                        BASE + 2500,
                        300_000,
                        SegmentTimes.NONE.sealed(1_800_000_000_000L, 0),
                        INDEX),
                    Segment.open(4, BASE + 2500)),
                new TreeMap<>(Map.of(new ChannelName("a"), BASE, new ChannelName("b"), BASE + 7)),
                -1,
                KEYS,
                BASE,
                List.of(),
                0,
                Restores.NONE,
                0,
                false,
                Map.of(),
                Audiences.NONE,
                KeyBlocks.NONE,
                WaitingBacklog.NONE,
                SealedMarks.NONE)),
        Map.entry(
            "SegmentState",
            new SegmentState(
                BASE + 2500,
                300_000,
                25,
                INDEX,
                1234,
                6,
                KEYS,
                1_799_999_000_000L,
                1_800_000_000_000L,
                1_800_000_060_000L,
                Audiences.NONE,
                SegmentMarks.NONE)));
  }

  ManifestRecordsTest() {
    super("partition", samples());
  }

  @Test
  void everyEventHasASample() {
    assertThat(samples().values().stream().map(Object::getClass))
        .contains(ManifestEvent.class.getPermittedSubclasses());
  }

  @Test
  void theMarksOfAManifestMatchTheirGoldenFile() throws IOException {
    ManifestState state =
        ManifestState.EMPTY.apply(MARKS_KEPT).apply(MARKERS_MOVED).apply(MARKERS_MOVED);
    assertThat(state.marks().markers()).containsOnlyKeys(SealedMarks.MERGED, 3L);
    byte[] golden = GoldenFile.bytes("partition", "ManifestWithMarks");
    assertThat(serializer.toBinary(state)).isEqualTo(golden);
    assertThat(serializer.fromBinary(golden, "ManifestState@8")).isEqualTo(state);
  }

  @Test
  void initialStatesRoundTrip() throws NotSerializableException {
    assertThat(serializer.fromBinary(serializer.toBinary(ManifestState.EMPTY), "ManifestState"))
        .isEqualTo(ManifestState.EMPTY);
    assertThat(serializer.fromBinary(serializer.toBinary(SegmentState.EMPTY), "SegmentState"))
        .isEqualTo(SegmentState.EMPTY);
  }
}
