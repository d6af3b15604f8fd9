package io.herald.persistence.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.RecordSerializer;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ManifestEvent.PartitionCreated;
import io.herald.persistence.partition.ManifestEvent.SegmentOpened;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.partition.ManifestEvent.SegmentsCarriedOver;
import io.herald.protocol.name.ChannelName;
import java.io.NotSerializableException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AudiencesTest {
  private static final ChannelName A = new ChannelName("a");
  private static final ChannelName B = new ChannelName("b");

  private static Audiences of(ChannelName channel, long... bounds) {
    return new Audiences(Map.of(channel, OffsetRanges.of(bounds)));
  }

  @Test
  void theManifestListsThemUntilTheirSegmentIsDeleted() throws NotSerializableException {
    ManifestState state =
        ManifestState.EMPTY
            .apply(new PartitionCreated(0))
            .apply(new SegmentOpened(1, 0))
            .apply(new SegmentSealed(10, 1, 1, 0, OffsetIndex.EMPTY, of(A, 5, 10).and(of(B, 0, 2))))
            .apply(new SegmentOpened(2, 10))
            .apply(new SegmentSealed(20, 1, 1, 0, OffsetIndex.EMPTY, of(A, 10, 15)))
            .apply(new SegmentOpened(3, 20));
    assertThat(state.audiences()).isEqualTo(of(A, 5, 15).and(of(B, 0, 2)));
    var serializer = new RecordSerializer();
    assertThat(serializer.fromBinary(serializer.toBinary(state), "ManifestState")).isEqualTo(state);

    assertThat(state.apply(SegmentsCarriedOver.removal(0, 10)).audiences())
        .isEqualTo(of(A, 10, 15));
  }

  @Test
  void theShortestRangesAreLeftOutAtTheLimit() {
    var singles = new OffsetRanges.Builder(0);
    for (long n = 0; n < Audiences.RANGES_MAX; n++) {
      singles.append(100 + 2 * n, 101 + 2 * n);
    }
    Audiences full = new Audiences(Map.of(A, singles.build()));
    Audiences bounded = full.and(of(B, 0, 50));

    assertThat(bounded.all().rangeCount())
        .isBetween(Audiences.RANGES_MAX / 2, Audiences.RANGES_MAX);
    assertThat(bounded.of(B)).isEqualTo(OffsetRanges.of(0, 50));
    assertThat(bounded.of(A).without(full.of(A))).isEqualTo(OffsetRanges.EMPTY);
  }
}
