package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FirstOffsetTest {
  private static long startOf(int year) {
    return Instant.parse(year + "-01-01T00:00:00Z").toEpochMilli();
  }

  @ParameterizedTest
  @ValueSource(ints = {2024, 2026, 2060})
  void aLaterIncarnationOfATopicStartsAfterTheEarlierOne(int year) {
    long first = startOf(year);
    assertThat(FirstOffset.of(first + 16) - FirstOffset.of(first)).isEqualTo(4096);
  }

  @ParameterizedTest
  @ValueSource(ints = {1969, 1970, 2023, 2041, 2058, 2060, 2261})
  void halfOfTheOffsetsRemainWhateverTheClockShows(int year) {
    assertThat(FirstOffset.of(startOf(year))).isBetween(0L, 1L << 47);
    assertThat(FirstOffset.afterRestore(5, startOf(year))).isBetween(6L, 1L << 47);
  }

  @Test
  void aClockThatWasNeverSetDoesNotRepeatOffsets() {
    assertThat(FirstOffset.of(100_000)).isNotEqualTo(FirstOffset.of(100_000));
  }
}
