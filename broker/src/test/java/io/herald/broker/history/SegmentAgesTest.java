package io.herald.broker.history;

import static io.herald.persistence.partition.SegmentTimes.UNKNOWN_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent.SegmentOpened;
import io.herald.persistence.partition.ManifestEvent.SegmentSealed;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.SegmentState;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SegmentAgesTest {
  private static final long NOW = 9_000;
  private static final long ASSUMED_DELAY = 500;

  @ParameterizedTest
  @CsvSource({
    "1000, 0, 1000",
    "1000, 1200, 1200",
    "1000, " + UNKNOWN_MILLIS + ", 1500",
    UNKNOWN_MILLIS + ", " + UNKNOWN_MILLIS + ", 9500"
  })
  void theTtlStartsAtTheLastDueTimeOrAfterTheAssumedDelay(long written, long due, long starts) {
    ManifestState manifest =
        ManifestState.EMPTY
            .apply(new SegmentOpened(1, 0))
            .apply(new SegmentSealed(5, 100, written, due, OffsetIndex.EMPTY, Audiences.NONE));
    var ages = new SegmentAges(manifest, SegmentState.EMPTY, 0, NOW, age -> true);

    assertThat(ages.lastDueMillis(manifest.segments().get(0), ASSUMED_DELAY)).isEqualTo(starts);
  }
}
