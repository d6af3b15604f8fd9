package io.herald.spark;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how a trigger's row limit is divided among partitions. */
@Tag("long")
class TopicStreamTest {
  @Test
  void aTriggerReadsUpToItsRowLimit() {
    assertThat(TopicStream.shares(Map.of(0, 5L, 1, 0L, 2, 900L, 3, 1_000L), 1_000))
        .isEqualTo(Map.of(0, 5L, 1, 0L, 2, 497L, 3, 498L));
    assertThat(TopicStream.shares(Map.of(0, 0L, 1, 900L), 1_000)).isEqualTo(Map.of(0, 0L, 1, 900L));
    assertThat(TopicStream.shares(Map.of(0, 7L, 1, 8L, 2, 9L), 1))
        .isEqualTo(Map.of(0, 0L, 1, 0L, 2, 1L));
  }
}
