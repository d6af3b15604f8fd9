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
    "1795685400, 2026-11-26T09:30:00Z",
    "@1795685400, 2026-11-26T09:30:00Z",
    "timestamp:1795685400, 2026-11-26T09:30:00Z",
    "1795685400.25, 2026-11-26T09:30:00.250Z",
    "1795685400250000, 2026-11-26T09:30:00.250Z",
    "1795685400250000001, 2026-11-26T09:30:00.250000001Z",
    "946684800000, 2000-01-01T00:00:00Z",
    "timestamp:1000, 1970-01-01T00:00:01Z",
    "9:00 UTC, 2026-12-19T09:00:00Z",
    "2026-10-25 02:30+02:00, 2026-10-25T00:30:00Z",
    "Sun Oct 25 02:30:00 CEST 2026, 2026-10-25T00:30:00Z",
    "Sun Oct 25 02:30:00 CET 2026, 2026-10-25T01:30:00Z",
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

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Fri Nov  6 13:00:00 UTC 2026",
        "Fri Nov  6 02:00:00 PM CET 2026",
        "Fri 06 Nov 2026 02:00:00\u202fPM CET",
        "Fri  6 Nov 13:00:00 GMT 2026",
        "Fri Nov  6 10:00:00 -03 2026",
        "Fri, 06 Nov 2026 08:00:00 -0500",
        "Fri Nov  6 14:00:00 2026",
        "Fri Nov 06 14:00:00.000 2026 CET",
        "Fri Nov 6 15:00:00 2026 +0200",
        "2026-11-06T13+00:00",
        "2026-11-06T13:00:00,000000000+00:00",
        "2026-11-06T15:00:00+0200",
        "2026-11-06t13:00:00z",
        "2026-11-06 14:00:00,000",
        "2026-11-06 13:00:00.000000+00:00",
        "2026-11-06 13:00:00+00",
        "2026-11-06 18:30:00+05:30",
        "2026-11-06 13:00:00.000 UTC",
        "2026-11-06 08:00:00 -0500 EST",
        " 2026-11-06 22:00 Asia/Tokyo\r\n"
      })
  void timesAreReadAsOtherProgramsPrintThem(String text) {
    assertThat(TimeText.parse(text, NOW)).isEqualTo("2026-11-06T13:00:00Z");
  }

  @ParameterizedTest
  @CsvSource({
    "2026-10-25 02:30, add +02:00 for the first or +01:00 for the second",
    "2026-03-29 02:30, does not exist in Europe/Berlin",
    "2026-11-06 14:00 CST, the time zone CST is ambiguous",
    "2026-07-06 14:00 CET, the time zone CET is ambiguous",
    "3600, this number is ambiguous",
    "20261106, this number is ambiguous",
    "2026110614, this number is ambiguous",
    "202611061400, this number is ambiguous",
    "20261106140000, this number is ambiguous",
    "0001795685400250, this number is ambiguous",
    "01/02/2026 14:00, must be a time",
    "Mon Nov  6 14:00:00 2026, must be a time",
    "2026-11-06T14:00:00 01:00, must be a time",
    "2026-11-06 14:00:00 0100, must be a time",
    "+10m, must be a time"
  })
  void aDoubtfulTimeIsRejectedWithItsCause(String text, String cause) {
    assertThatThrownBy(() -> TimeText.parse(text, NOW)).hasMessageContaining(cause);
  }

  @Test
  void longInputIsAlsoRejected() {
    assertThatThrownBy(() -> TimeText.parse("1s".repeat(100_000), NOW))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
