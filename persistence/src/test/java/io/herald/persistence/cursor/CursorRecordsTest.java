package io.herald.persistence.cursor;

import static io.herald.persistence.cursor.PendingMessagesTest.pending;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorLeased;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorRewound;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.DeferredSpan.Changes;
import io.herald.persistence.serialization.GoldenFilesTest;
import io.herald.testkit.Volume;
import java.io.NotSerializableException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class CursorRecordsTest extends GoldenFilesTest {
  private static final OffsetRanges FINISHED =
      OffsetRanges.of(1_000_001, 1_000_129, 1_000_500, 1_000_501);
  private static final PendingMessages PENDING =
      pending(1_000_000, 1_800_000_000_000L, 0, 1_000_200, 0, 65_535, 1_000_300, 1, 3);
  private static final OffsetRanges DEAD = OffsetRanges.of(999_000, 999_001, 1_000_128, 1_000_129);
  private static final OffsetRanges EXPIRED = OffsetRanges.of(999_001, 1_000_000);
  private static final OffsetRanges SKIPPED = OffsetRanges.of(998_000, 998_500);

  /** Manifest → the object that its golden file contains. */
  static Map<String, Object> samples() {
    Map<String, Object> samples = new TreeMap<>();
    samples.put("CursorOpened", new CursorOpened(123_456_789, 0, 0));
    samples.put(
        "CursorAdvanced",
        new CursorAdvanced(
            1_000_000,
            FINISHED,
            1_005_000,
            PENDING,
            DEAD,
            EXPIRED,
            70_000,
            SKIPPED,
            1_004_000,
            Counters.ZERO,
            Changes.NONE));
    samples.put("CursorEmptied", new CursorEmptied(Long.MAX_VALUE));
    samples.put(
        "CursorLeased",
        new CursorLeased(
            List.of(new Lease(1_000_000, 77, 1_800_000_000_000L, 1_800_000_060_000L, 60_000))));
    samples.put("CursorRewound", new CursorRewound(300));
    samples.put("CursorSeeked", new CursorSeeked(246_000_000_001L, 0, false));
    samples.put(
        "CursorState",
        new CursorState(
            1_000_000,
            FINISHED,
            1_005_000,
            PENDING,
            new CursorState.RetiredMessages(
                new OffsetTally(7, 500_000, DEAD),
                new OffsetTally(0, 0, EXPIRED),
                70_000,
                new OffsetTally(9, 600_000, SKIPPED)),
            0));
    return samples;
  }

  CursorRecordsTest() {
    super("cursor", samples());
  }

  @Test
  void everyEventHasASample() {
    assertThat(samples().values().stream().map(Object::getClass))
        .contains(CursorEvent.class.getPermittedSubclasses());
  }

  @Test
  void randomBytesAreEitherReadOrRejected() {
    Random random = new Random(7);
    for (int i = 0; i < Volume.reduced(20_000); i++) {
      byte[] bytes = new byte[random.nextInt(30)];
      random.nextBytes(bytes);
      bytes = random.nextBoolean() ? lowered(bytes) : bytes;
      try {
        Object read = serializer.fromBinary(bytes, "CursorAdvanced");
        assertThat(read).isInstanceOf(CursorAdvanced.class);
      } catch (NotSerializableException expected) {
        assertThat(expected).hasMessageStartingWith("cannot read CursorAdvanced");
      }
    }
  }

  @Test
  void parkedMessagesKeepTheirLayout() throws NotSerializableException {
    var span = new DeferredSpan(10, 20, 500, 12, 600, 7, true, OffsetRanges.of(15, 16));
    OffsetRanges none = OffsetRanges.EMPTY;
    var changes =
        new DeferredSpan.Changes(OffsetRanges.of(8, 20), List.of(span), OffsetRanges.of(8, 9));
    var flush =
        new CursorAdvanced(
            8,
            none,
            20,
            PendingMessages.EMPTY,
            none,
            none,
            0,
            none,
            0,
            CursorEvent.Counters.ZERO,
            changes);
    CursorState state = CursorState.startingAt(0).apply(flush);
    assertThat(state.parked()).containsExactly(span);
    assertThat(state.unfinished()).isEqualTo(OffsetRanges.of(8, 9));
    assertThat(HexFormat.of().formatHex(serializer.toBinary(flush)))
        .isEqualTo("850810280701080c01ff011428e80718b0090e01010f01010801");
    assertThat(HexFormat.of().formatHex(serializer.toBinary(state)))
        .isEqualTo("87011001090b2801ff011428e80718b0090e01010f01");
    assertThat(serializer.fromBinary(serializer.toBinary(state), "CursorState")).isEqualTo(state);
  }

  @Test
  void aFlushOfAThousandFinishedMessagesIsAFewBytes() {
    CursorAdvanced flush =
        new CursorAdvanced(
            5_000_000,
            OffsetRanges.EMPTY,
            5_001_000,
            PendingMessages.EMPTY,
            OffsetRanges.EMPTY,
            OffsetRanges.EMPTY,
            0,
            OffsetRanges.EMPTY,
            0,
            Counters.ZERO,
            Changes.NONE);
    assertThat(serializer.toBinary(flush)).hasSizeLessThan(10);
  }

  private static byte[] lowered(byte[] bytes) {
    for (int i = 0; i < bytes.length; i++) {
      bytes[i] &= 0x07; // small numbers get further into the layout
    }
    return bytes;
  }
}
