package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Instant;
import java.time.ZonedDateTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TimeTextTest {
  private static final ZonedDateTime NOW =
      ZonedDateTime.parse("2026-12-20T09:15:00+01:00[Europe/Berlin]");

  @ParameterizedTest
  @CsvSource({
    "now, 2026-12-20T08:15:00Z",
    "10m, 2026-12-20T08:05:00Z",
    "1h30m, 2026-12-20T06:45:00Z",
    "2d, 2026-12-18T08:15:00Z",
    "1d12h, 2026-12-18T20:15:00Z",
    "9:00, 2026-12-20T08:00:00Z",
    "14:30, 2026-12-19T13:30:00Z",
    "14:30:05.25, 2026-12-19T13:30:05.250Z",
    "today, 2026-12-19T23:00:00Z",
    "yesterday, 2026-12-18T23:00:00Z",
    "yesterday 8:05, 2026-12-19T07:05:00Z",
    "2026-07-01, 2026-06-30T22:00:00Z",
    "2026-07-01 14:30, 2026-07-01T12:30:00Z",
    "2026-07-01T14:30, 2026-07-01T12:30:00Z",
    "2026-11-26T09:30:00.250Z, 2026-11-26T09:30:00.250Z",
    "2026-11-26T10:30:00.25+01:00, 2026-11-26T09:30:00.250Z",
    "1795685400250, 2026-11-26T09:30:00.250Z",
    "0, 1970-01-01T00:00:00Z",
  })
  void humanFriendlyTimesAreParsed(String text, Instant time) {
    assertThat(TimeText.parse(text, NOW)).isEqualTo(time);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", " ", "-1", "1x", "10m ago", "25:00", "14:60", "tomorrow", "2026-13-01"})
  void anythingElseIsRejected(String text) {
    assertThatThrownBy(() -> TimeText.parse(text, NOW))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void longInputIsAlsoRejected() {
    assertThatThrownBy(() -> TimeText.parse("1s".repeat(100_000), NOW))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
